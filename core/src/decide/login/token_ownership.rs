//! Determines whether a person has a second factor. Every rule that waives a factor or issues a token relies on this
//! module.
//!
//! Accounts in different resolvers belong to the same person if both the user ID and the login name match. A globally
//! unique ID is enough on its own. Disabled and locked tokens count as a second factor; otherwise an attacker who knows
//! the password could lock the token and enroll another.

use std::sync::Arc;

use crate::context::Context;
use crate::decide::directory::user::{KnownUser, UserLookup, realms_of};
use crate::decide::directory::{LoginMatch, match_login};
use crate::decide::policy_lookup::{PolicyTarget, has_explicit_realm};
use crate::decide::reports::enrollment::{awaits_first_use, is_withdrawn};
use crate::decide::tokens::trust::aliases::alias_has_tokens;
use crate::decide::tokens::trust::upstream::forwarded_realms;
use crate::decide::tokens::trust::{
    Factors, by_resolver, confirmed_tokens, coverage, has_completed_enrollment, linked_accounts, required,
};
use crate::decision::Stop;
use crate::policy::catalogue::Action;
use crate::policy::value::ActionValue;
use crate::record::TokenV1;
use crate::resolver::resolver_name::is_local_admin_resolver;
use crate::user::{Owner, RealmName, ResolverSpec, Serial};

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

/// A person's tokens across all resolvers and realms.
#[derive(Clone, Debug, Default)]
pub(crate) struct Enrollment {
    /// The user's token ownership status, taking all confirmed tokens into account. Used for logins.
    pub(crate) any: TokenOwnership,
    /// Like `any`, but excludes devices that await their first pairing. Used for self-service, because that is where users
    /// pair their devices.
    pub(crate) completed: TokenOwnership,
    /// Where a policy could forward the person's logins, so that their token may be on another server.
    pub(crate) forwarded: TokenOwnership,
    /// Where another server has verified the person's second factor.
    verified_upstream: TokenOwnership,
    /// Whether a second factor is required because of a token that the person no longer has here.
    pub(crate) has_former_factor: bool,
    /// The resolver of a linked account that has a token.
    pub(crate) linked_resolver: Option<ResolverSpec>,
    /// A resolver of the person's organization that could not say whether they have an account there.
    pub(crate) unchecked_resolver: Option<ResolverSpec>,
    /// Whether the person has a device that can log in, but does not count as `completed` yet.
    pub(crate) has_unused_device: bool,
    has_withdrawn_device: bool,
    trusted_elsewhere: Vec<Serial>,
    in_other_realms: Vec<(Serial, Arc<TokenV1>)>,
    serials_in_realm: Vec<Serial>,
}

impl Enrollment {
    pub(crate) fn load(cx: &mut Context<'_>, user: &KnownUser) -> Result<Self, Stop> {
        let mut found = Self::from_tokens(cx, user)?;
        if found.completed == TokenOwnership::ThisRealm {
            return Ok(found);
        }
        let linked = linked_accounts::find(cx, user)?;
        let records = required::find_with(cx, user, &linked)?;
        let locate = |realms: &[RealmName]| match realms {
            [] => TokenOwnership::NoTokens,
            _ if realms.contains(&user.realm) => TokenOwnership::ThisRealm,
            _ => TokenOwnership::OtherRealms,
        };
        for record in &records {
            if !record.removed_in.is_empty() {
                let is_here = coverage::loss_covers(cx, record, &user.realm);
                found.merge_ownership(
                    if is_here { TokenOwnership::ThisRealm } else { TokenOwnership::OtherRealms },
                    true,
                );
            }
            found.has_former_factor |= !record.removed_in.is_empty() || !record.upstream_in.is_empty();
            let is_namesake =
                record.owner.resolver != user.owner.resolver && record.owner.user_id != user.owner.user_id;
            if is_namesake && !record.removed_in.is_empty() && !confirmed_tokens(cx, &record.owner).is_empty()
            {
                found.linked_resolver = Some(record.owner.resolver.clone());
            }
        }
        for account in &linked.accounts {
            found.add_linked_tokens(cx, user, account);
        }
        for resolver in &linked.unchecked {
            found.add_unchecked(cx, user, resolver);
        }
        // The token is in a resolver that this realm does not use. No link records that if an earlier version caused it.
        let is_stranded = |(_, token): &(Serial, Arc<TokenV1>)| {
            token.owner.as_ref().is_some_and(|owner| {
                coverage::token_covers(cx, owner, token, &user.realm)
                    || (token.realms.is_empty() && coverage::related_realms(cx, owner).is_empty())
            })
        };
        if found.in_other_realms.iter().any(is_stranded) {
            found.merge_ownership(TokenOwnership::ThisRealm, true);
            found.has_former_factor = true;
        }
        // A blocked user must not enroll with a password. An administrator must still be able to use other realms' tokens.
        if found.has_withdrawn_device && !user.is_administrator() {
            found.completed = TokenOwnership::ThisRealm;
        }
        // Administrators' sign-ins are never forwarded, so a token on another server would lock them out.
        if !user.is_administrator() {
            found.verified_upstream =
                records.iter().map(|record| locate(&record.upstream_in)).max().unwrap_or_default();
            found.forwarded = locate(&forwarded_realms(cx, user, &linked)?);
        }
        if found.completed.max(found.upstream()) == TokenOwnership::OtherRealms {
            found.trusted_elsewhere = Factors::new(cx, found.in_other_realms.clone()).trusted();
        }
        Ok(found)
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

    fn from_tokens(cx: &mut Context<'_>, user: &KnownUser) -> Result<Self, Stop> {
        let mut found = Self::default();
        for owner in user.owners() {
            found.add_owner_tokens(cx, user, owner);
        }
        if found.completed == TokenOwnership::ThisRealm {
            return Ok(found);
        }
        found.search_realm(cx, user)?;
        // Local administrators must be able to sign in while a directory in their realm is down.
        if cx.resolver_unavailable && !user.is_administrator() {
            found.merge_ownership(TokenOwnership::Unknown, true);
        }
        found.search_other_realms(cx, user)?;
        Ok(found)
    }

    /// Returns the tokens that can prove the user's identity: those in this realm, or else the trusted ones elsewhere.
    pub(crate) fn trusted_tokens(&self) -> Vec<Serial> {
        if self.completed == TokenOwnership::OtherRealms {
            self.trusted_elsewhere.clone()
        } else {
            self.serials_in_realm.clone()
        }
    }

    /// Searches the realm's other resolvers, which the request may have excluded with `resConf`.
    fn search_realm(&mut self, cx: &mut Context<'_>, user: &KnownUser) -> Result<(), Stop> {
        let configuration = cx.view.configuration();
        let resolvers = configuration.realms.get(&user.realm).into_iter().flat_map(|realm| &realm.resolvers);
        // A role adds a whole directory to the admin realm. Its users must not lock out a local administrator.
        let ignores_namesakes =
            is_local_admin_resolver(&user.owner.resolver) && configuration.policies.has_roles();
        for resolver in resolvers.filter(|spec| user.owners().all(|owner| owner.resolver != **spec)) {
            let same_id = Owner { resolver: resolver.clone(), user_id: user.owner.user_id.clone() };
            if user.precedes(&configuration, resolver) {
                // Joining the group that an earlier resolver selects must not waive the user's second factor.
                if alias_has_tokens(cx, user, &same_id)? {
                    self.add_owner_tokens(cx, user, &same_id);
                }
                continue;
            }
            let mut found = match_login(cx, resolver, &user.submitted_login)?;
            if matches!(found, LoginMatch::One(UserLookup::Entry(_)))
                && configuration.settings.prefers_first_resolver(user.realm.as_str())
            {
                // The request skipped the preferred resolver, whose policies may require a token.
                self.merge_ownership(TokenOwnership::Unknown, true);
            }
            // Other resolvers do not know a name such as `CORP\anna`, but may have a user `anna`, so retry with the
            // plain login.
            if found == LoginMatch::One(UserLookup::Absent) && user.submitted_login.contains(['\\', '@']) {
                found = match_login(cx, resolver, &user.login)?;
            }
            match found {
                LoginMatch::One(UserLookup::Entry(entry)) if entry.user_id == same_id.user_id => {
                    self.add_owner_tokens(cx, user, &same_id);
                    continue;
                }
                _ if ignores_namesakes => {}
                LoginMatch::One(UserLookup::Entry(entry)) => {
                    let same_name = Owner { resolver: resolver.clone(), user_id: entry.user_id.clone() };
                    confirmed_tokens(cx, &same_name).iter().for_each(|(_, token)| {
                        self.merge_token(TokenOwnership::Unknown, token);
                    });
                }
                LoginMatch::Ambiguous => self.merge_ownership(TokenOwnership::Unknown, true),
                LoginMatch::One(UserLookup::Absent | UserLookup::Unavailable(_)) => {}
            }
            if alias_has_tokens(cx, user, &same_id)? {
                self.add_owner_tokens(cx, user, &same_id);
            }
        }
        Ok(())
    }

    fn search_other_realms(&mut self, cx: &mut Context<'_>, user: &KnownUser) -> Result<(), Stop> {
        let configuration = cx.view.configuration();
        let own = configuration.realms.get(&user.realm).map_or(&[][..], |realm| &realm.resolvers);
        for resolver in configuration.sources.keys().filter(|spec| !own.contains(spec)) {
            let same_id = Owner { resolver: resolver.clone(), user_id: user.owner.user_id.clone() };
            if alias_has_tokens(cx, user, &same_id)? {
                confirmed_tokens(cx, &same_id)
                    .into_iter()
                    .for_each(|token| self.add(TokenOwnership::OtherRealms, token));
            }
        }
        Ok(())
    }

    /// Adds the tokens that the user has through an account in one of this realm's resolvers.
    fn add_owner_tokens(&mut self, cx: &mut Context<'_>, user: &KnownUser, owner: &Owner) {
        let owner_realms = realms_of(cx, owner);
        for (serial, token) in confirmed_tokens(cx, owner) {
            let in_other_realm = !token.realms.contains(&user.realm)
                && token.realms.iter().any(|realm| owner_realms.contains(realm));
            if token.realms.is_empty() || token.realms.contains(&user.realm) {
                self.serials_in_realm.push(serial.clone());
            }
            self.add(
                if in_other_realm { TokenOwnership::OtherRealms } else { TokenOwnership::ThisRealm },
                (serial, token),
            );
        }
    }

    fn add_linked_tokens(&mut self, cx: &mut Context<'_>, user: &KnownUser, account: &Owner) {
        for (serial, token) in confirmed_tokens(cx, account) {
            let is_here = coverage::token_covers(cx, account, &token, &user.realm);
            let is_counted = self.in_other_realms.iter().any(|(other, _)| *other == serial);
            self.has_former_factor |= is_here || !is_counted;
            self.linked_resolver = Some(account.resolver.clone());
            self.merge_token(
                if is_here { TokenOwnership::ThisRealm } else { TokenOwnership::OtherRealms },
                &token,
            );
        }
    }

    /// Assumes that the user has a token in the resolver. A link that is only inferred does not justify that.
    fn add_unchecked(&mut self, cx: &mut Context<'_>, user: &KnownUser, resolver: &ResolverSpec) {
        if !linked_accounts::shares_organization(&cx.view.configuration().settings, user, resolver) {
            return;
        }
        let Some(may_cover) = by_resolver::may_cover(cx, resolver, &user.realm) else { return };
        // Administrators get no exemptions anyway, and must still be able to use their tokens of other realms.
        let is_here = may_cover && !user.is_administrator();
        self.merge_ownership(
            if is_here { TokenOwnership::Unknown } else { TokenOwnership::OtherRealms },
            true,
        );
        self.unchecked_resolver = Some(resolver.clone());
    }

    fn add(&mut self, ownership: TokenOwnership, (serial, token): (Serial, Arc<TokenV1>)) {
        self.merge_token(ownership, &token);
        if ownership == TokenOwnership::OtherRealms && has_completed_enrollment(&token) {
            self.in_other_realms.push((serial, token));
        }
    }

    fn merge_token(&mut self, ownership: TokenOwnership, token: &TokenV1) {
        self.merge_ownership(ownership, has_completed_enrollment(token));
        self.has_withdrawn_device |= ownership == TokenOwnership::ThisRealm && is_withdrawn(token);
        self.has_unused_device |= awaits_first_use(token);
    }

    fn merge_ownership(&mut self, ownership: TokenOwnership, is_finished: bool) {
        self.any = self.any.max(ownership);
        if is_finished {
            self.completed = self.completed.max(ownership);
        }
    }
}

/// Returns true if the user has, or might have, a fully enrolled token in the user's current realm.
pub(crate) fn has_factor_in_realm(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    Ok(Enrollment::from_tokens(cx, user)?.completed >= TokenOwnership::Unknown)
}
