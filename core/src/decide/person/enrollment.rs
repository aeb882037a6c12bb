//! Whether a person has, had or might have a second factor, under any of their accounts.

use super::accounts::{Match, Person};
use super::factor::{awaits_first_use, confirmed_tokens, has_completed_enrollment, is_withdrawn};
use super::{block, coverage, required};
use crate::decide::directory::known_logins::required_factor;
use crate::decide::directory::user::{KnownUser, realms_of};
use crate::decide::policy_lookup::{PolicyTarget, has_explicit_realm};
use crate::decide::prelude::*;
use crate::named_enum;
use crate::policy::catalogue::Action;
use crate::policy::value::ActionValue;

/// Where a person has tokens, relative to the current realm. Variants are ordered from least to most restrictive.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum TokenOwnership {
    #[default]
    NoTokens,
    OtherRealms,
    /// A resolver is unavailable, or another user with this name in the realm has a token. MFA stays required.
    Unknown,
    /// At least one token is in this realm, or in a realm where its owner cannot log in. The latter case is included
    /// because moving a token to another realm must never exempt its owner from the second factor.
    ThisRealm,
}

impl TokenOwnership {
    /// Returns true if the settings for tokenless users apply to this user. They never apply to administrators.
    pub(crate) fn is_tokenless(self, user: &KnownUser) -> bool {
        self == Self::NoTokens && !user.is_administrator()
    }

    /// Returns true if the given policy action, which is intended for users without a token, applies to this user.
    ///
    /// If the person has a token in another realm, the policy must name this realm explicitly. Otherwise the token
    /// could be bypassed through any realm that has the same users.
    pub(crate) fn permits<T: ActionValue>(
        self,
        cx: &mut Context<'_>,
        user: &KnownUser,
        action: &Action<T>,
    ) -> Result<bool, Stop> {
        Ok(self.is_tokenless(user)
            || (self == Self::OtherRealms
                && !user.is_administrator()
                && has_explicit_realm(cx, action, PolicyTarget::user(user))?))
    }
}

named_enum! {
    /// Why a person is in their state. Of several that reach equally far, the one declared last is shown.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
    pub enum Reason {
        #[default]
        NeverEnrolled = "never_enrolled",
        /// A device awaits its first pairing.
        SetupUnfinished = "setup_unfinished",
        /// An administrator or the user removed the last token on purpose.
        TokensRemoved = "tokens_removed",
        Outage = "outage",
        /// Another server has verified the person's second factor, or a policy could forward them to one.
        Forwarded = "forwarded",
        Namesake = "namesake",
        TokenElsewhere = "token_elsewhere",
        /// The last token was reassigned, or removed automatically.
        TokenLost = "token_lost",
        /// A possible account has a token or a block.
        LinkedToken = "linked_token",
        Token = "token",
        Departed = "departed",
        /// All tokens were disabled while the user had only one on another server.
        ForwardingBlocked = "forwarding_blocked",
        Blocked = "blocked",
    }
}

/// A person's second factors across all resolvers and realms.
#[derive(Clone, Debug, Default)]
pub(crate) struct Enrollment {
    /// Takes all confirmed tokens into account. Used for logins.
    pub(crate) any: TokenOwnership,
    /// Like `any`, but excludes devices that await their first pairing. Used for self-service, because that is where users
    /// pair their devices.
    pub(crate) completed: TokenOwnership,
    /// Where a policy could forward the person's logins, so that their token may be on another server.
    forwarded: TokenOwnership,
    /// Where another server has verified the person's second factor.
    verified_upstream: TokenOwnership,
    pub(crate) reason: Reason,
    /// The resolver that the reason is about, unless it is the user's own.
    pub(crate) resolver: Option<ResolverSpec>,
    reach: TokenOwnership,
    /// Whether a second factor is required because of a token that the person cannot use here.
    pub(crate) has_former_factor: bool,
    /// Whether the person has had a device that could log in.
    has_history: bool,
    has_withdrawn_device: bool,
    /// The only tokens that prove the person's identity here: those of certain accounts that are valid in this realm.
    pub(crate) serials_in_realm: Vec<Serial>,
}

impl Enrollment {
    pub(crate) fn load(cx: &mut Context<'_>, user: &KnownUser) -> Result<Self, Stop> {
        let mut found = Self::of_own_accounts(cx, user);
        // An enrolled user's login waits for no other directory.
        if found.completed == TokenOwnership::ThisRealm {
            return Ok(found);
        }
        let person = Person::find(cx, user)?;
        found.add_tokens_of(cx, user, &person);
        for (account, matched) in &person.accounts {
            found.add_records(cx, user, account, *matched);
        }
        for (resolver, may_cover) in person.outages(cx, user) {
            let reach = if may_cover { TokenOwnership::Unknown } else { TokenOwnership::OtherRealms };
            found.count(reach, Reason::Outage, Some(resolver));
        }
        if !user.is_administrator() {
            // A blocked user must not enroll with a password.
            if found.has_withdrawn_device {
                found.count(TokenOwnership::ThisRealm, Reason::Token, None);
            }
            // Administrators' sign-ins are never forwarded, so a token on another server would lock them out.
            found.forwarded = locate(&person.forwarded_realms(cx, user)?, user);
            found.explain(found.upstream(), Reason::Forwarded, None);
        }
        Ok(found)
    }

    /// Like [`Self::load`], for the time when nothing is forwarded any more.
    pub(crate) fn without_forwarding(cx: &mut Context<'_>, user: &KnownUser) -> Result<Self, Stop> {
        Ok(Self { forwarded: TokenOwnership::NoTokens, ..Self::load(cx, user)? })
    }

    fn upstream(&self) -> TokenOwnership {
        self.forwarded.max(self.verified_upstream)
    }

    /// Like `any`, but includes tokens on other servers. Used for the rules that ask for no token at all.
    pub(crate) fn anywhere(&self) -> TokenOwnership {
        self.any.max(self.upstream())
    }

    /// Returns true if the person has, had or might have a fully enrolled token, here or on another server.
    pub(crate) fn needs_factor(&self) -> bool {
        self.completed.max(self.upstream()) != TokenOwnership::NoTokens
    }

    /// Returns true if the person has never had a second factor, and so may get a grace period.
    pub(crate) fn is_new(&self) -> bool {
        !self.needs_factor() && !self.has_history
    }

    pub(super) fn is_elsewhere(&self) -> bool {
        self.anywhere() == TokenOwnership::OtherRealms
    }

    fn of_own_accounts(cx: &mut Context<'_>, user: &KnownUser) -> Self {
        let mut found = Self::default();
        user.owners().for_each(|own| found.add_tokens(cx, user, own, Match::SameId));
        found
    }

    fn add_tokens_of(&mut self, cx: &mut Context<'_>, user: &KnownUser, person: &Person) {
        for (account, matched) in person.accounts.iter().filter(|(account, _)| !user.matches_owner(account)) {
            self.add_tokens(cx, user, account, *matched);
        }
        if person.is_ambiguous {
            self.count(TokenOwnership::Unknown, Reason::Namesake, None);
        }
        // Local administrators must be able to sign in while a directory in their realm is down.
        if cx.resolver_unavailable && !user.is_administrator() {
            self.count(TokenOwnership::Unknown, Reason::Outage, None);
        }
    }

    fn add_tokens(&mut self, cx: &mut Context<'_>, user: &KnownUser, account: &Owner, matched: Match) {
        let is_linked = matches!(matched, Match::Organization | Match::Moved | Match::Earlier);
        // The admin realm may have a resolver of its own for the directory in which the tokens are assigned.
        let can_log_in =
            matched.is_certain() && (user.is_administrator() || realms_of(cx, account).contains(&user.realm));
        for (serial, token) in confirmed_tokens(cx, account) {
            let is_here = (is_linked && token.realms.is_empty())
                || coverage::token_covers(cx, account, &token, &user.realm);
            let place = if is_here { TokenOwnership::ThisRealm } else { TokenOwnership::OtherRealms };
            let (reach, reason) = match matched {
                Match::Namesake => (TokenOwnership::Unknown, Reason::Namesake),
                Match::UncheckedId => (place, Reason::Outage),
                Match::SameId if !is_here => (place, Reason::TokenElsewhere),
                Match::SameId if can_log_in => (place, Reason::Token),
                Match::SameId | Match::Organization | Match::Moved | Match::Earlier => {
                    (place, Reason::LinkedToken)
                }
            };
            self.any = self.any.max(reach);
            self.has_former_factor |= reason == Reason::LinkedToken;
            self.has_withdrawn_device |= reach == TokenOwnership::ThisRealm && is_withdrawn(&token);
            self.has_history |= awaits_first_use(&token);
            let resolver = (!user.matches_owner(account)).then_some(&account.resolver);
            if has_completed_enrollment(&token) {
                self.count(reach, reason, resolver);
            } else if awaits_first_use(&token) {
                self.explain(reach, reason, resolver);
            } else {
                self.explain(TokenOwnership::NoTokens, Reason::SetupUnfinished, resolver);
            }
            if can_log_in && token.is_valid_in(&user.realm) {
                self.serials_in_realm.push(serial);
            }
        }
    }

    fn add_records(&mut self, cx: &mut Context<'_>, user: &KnownUser, account: &Owner, matched: Match) {
        let resolver = (!user.matches_owner(account)).then_some(&account.resolver);
        if block::of_account(cx, account, Some(&user.realm)).is_some() {
            self.count(TokenOwnership::ThisRealm, Reason::LinkedToken, resolver);
        }
        let record = required::read(cx, account);
        if required_factor(cx, account).is_some() {
            self.has_history = true;
            self.explain(TokenOwnership::NoTokens, Reason::TokensRemoved, resolver);
        }
        if !record.removed_in.is_empty() {
            let is_here = coverage::loss_covers(cx, &record, &user.realm);
            let reason = if matched == Match::UncheckedId { Reason::Outage } else { Reason::TokenLost };
            self.count(
                if is_here { TokenOwnership::ThisRealm } else { TokenOwnership::OtherRealms },
                reason,
                resolver,
            );
        }
        self.has_former_factor |= !record.removed_in.is_empty() || !record.upstream_in.is_empty();
        if !user.is_administrator() {
            self.verified_upstream = self.verified_upstream.max(locate(&record.upstream_in, user));
        }
    }

    /// Counts a second factor that the person has, had or might have.
    fn count(&mut self, reach: TokenOwnership, reason: Reason, resolver: Option<&ResolverSpec>) {
        (self.any, self.completed) = (self.any.max(reach), self.completed.max(reach));
        self.explain(reach, reason, resolver);
    }

    /// Keeps the reason that reaches furthest.
    fn explain(&mut self, reach: TokenOwnership, reason: Reason, resolver: Option<&ResolverSpec>) {
        let applies = reach != TokenOwnership::NoTokens || reason <= Reason::TokensRemoved;
        if applies && (reach, reason) > (self.reach, self.reason) {
            (self.reach, self.reason, self.resolver) = (reach, reason, resolver.cloned());
        }
    }
}

fn locate(realms: &[RealmName], user: &KnownUser) -> TokenOwnership {
    match realms {
        [] => TokenOwnership::NoTokens,
        _ if realms.contains(&user.realm) => TokenOwnership::ThisRealm,
        _ => TokenOwnership::OtherRealms,
    }
}

/// Returns true if the user has, or might have, a fully enrolled token in one of the realm's resolvers.
pub(crate) fn has_factor_in_realm(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    let mut found = Enrollment::of_own_accounts(cx, user);
    if found.completed < TokenOwnership::Unknown {
        let person = Person::in_realm(cx, user)?;
        found.add_tokens_of(cx, user, &person);
    }
    Ok(found.completed >= TokenOwnership::Unknown)
}
