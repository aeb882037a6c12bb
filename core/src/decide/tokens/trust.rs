//! Which tokens prove their owner's identity outside their own realms, and who needs a second factor.
//!
//! A person's first factor is *primary*, and the realms of the primary tokens are the person's *home*. A later token is
//! primary only if its issuer could have taken over those tokens anyway. The level is stored when the token is issued,
//! so removing other tokens never raises it.
//!
//! Trust is derived from a decision's writes, and stored beside each assigned token. An owner who loses their last
//! token keeps needing one, unless the request states a `TokenIntent` that says otherwise. The records also hold each
//! owner's login, which identifies namesakes and moved users when the directory cannot.

pub(crate) mod changes;
mod first_token;
pub mod owner_logins;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::context::Context;
use crate::decide::directory::known_logins::required_factor;
use crate::decide::directory::user::realms_of;
use crate::decide::person::accounts::Person;
use crate::decide::person::enrollment::Enrollment;
use crate::decide::person::factor::is_factor;
use crate::decide::person::required;
use crate::policy::NO_REALM;
use crate::record::{IndexKey, Key, Record, TokenIssuer, TokenTrustV1, TokenV1, TrustLevel};
use crate::resolver::resolver_name::ADMIN_REALM;
use crate::user::user_input::to_nfc;
use crate::user::{Owner, RealmName, Serial, UserEntry};

pub(crate) fn stored(cx: &Context<'_>, serial: &Serial) -> Option<TokenTrustV1> {
    cx.view.stored_trust(serial).map(Arc::unwrap_or_clone)
}

pub(crate) fn store(cx: &mut Context<'_>, serial: &Serial, trust: TokenTrustV1) {
    cx.view.put(Key::TokenTrust(serial.clone()), Record::TokenTrust(Arc::new(trust)));
}

/// Follows a renamed owner.
pub(crate) fn update_login(cx: &mut Context<'_>, serial: &Serial, login: &str) {
    let Some(trust) = stored(cx, serial) else { return };
    let login = login.to_lowercase();
    if trust.login.as_deref() != Some(&login) {
        store(cx, serial, TokenTrustV1 { login: Some(login.into()), ..trust });
    }
}

/// Updates the logins in the records that this request has moved to `users`. They identify the owners while the
/// new resolver is unavailable.
pub(crate) fn update_moved_logins(cx: &mut Context<'_>, users: &[Arc<UserEntry>]) {
    let logins: BTreeMap<_, _> = users.iter().map(|user| (&user.user_id, user.login.as_str())).collect();
    let login_of = |owner: &Owner| logins.get(&owner.user_id).map(|login| to_nfc(login));
    let written: Vec<_> =
        cx.view.pending_records().map(|(key, record)| (key.clone(), record.clone())).collect();
    for (key, record) in written {
        if let (Key::Token(serial), Record::Token(token)) = (&key, &record)
            && let Some(login) = token.owner.as_ref().and_then(login_of)
        {
            update_login(cx, serial, &login);
        } else if let Record::RequiredFactor(required) = record
            && let Some(login) = login_of(&required.owner)
        {
            required::store(cx, Arc::unwrap_or_clone(required), &login);
        }
    }
}

/// Returns the realms in which an assigned token is valid, without the admin realm unless the token names it.
fn realms_of_token(cx: &mut Context<'_>, token: &TokenV1) -> Vec<RealmName> {
    let mut realms = token.realms.clone();
    if let Some(owner) = token.owner.as_ref().filter(|_| realms.is_empty() && token.active) {
        realms.extend(realms_of(cx, owner).into_iter().filter(|realm| realm.as_str() != ADMIN_REALM));
    }
    if realms.is_empty() { vec![NO_REALM.into()] } else { realms }
}

/// One person's tokens and their levels.
#[derive(Debug, Default)]
pub(crate) struct Factors {
    tokens: BTreeMap<Serial, (Arc<TokenV1>, TokenTrustV1)>,
    /// The realms of the oldest primary token.
    first_realms: Vec<RealmName>,
    home: BTreeSet<RealmName>,
    /// The home that applies when no primary token is left.
    former_home: BTreeSet<RealmName>,
    /// The lowest level among each realm's tokens, any of which may have verified a session there.
    weakest: BTreeMap<RealmName, TrustLevel>,
}

/// Returns the tokens that can prove a user's identity: those in this realm, or else the trusted ones elsewhere.
pub(crate) fn proving_tokens(cx: &mut Context<'_>, enrollment: &Enrollment) -> Vec<Serial> {
    match enrollment.tokens_elsewhere() {
        Some(tokens) => Factors::new(cx, tokens.to_vec()).trusted(),
        None => enrollment.serials_in_realm.clone(),
    }
}

impl Factors {
    fn new(cx: &mut Context<'_>, tokens: Vec<(Serial, Arc<TokenV1>)>) -> Self {
        let mut tokens: Vec<_> =
            tokens.into_iter().map(|(serial, token)| (stored(cx, &serial), serial, token)).collect();
        tokens.sort_by_key(|(trust, _, token)| (trust.is_none(), token.created_at));
        let mut factors = Self::default();
        for (trust, serial, token) in tokens {
            factors.add(cx, serial, token, trust.unwrap_or_default());
        }
        factors
    }

    /// Loads the committed tokens of the accounts that are certainly this person's.
    pub(crate) fn load(cx: &mut Context<'_>, owner: &Owner, login: Option<&str>) -> Self {
        let (state, mut tokens, mut removed_in) = (cx.view.untracked_state(), Vec::new(), Vec::new());
        for account in Person::recorded(cx, owner, login.unwrap_or_default()) {
            removed_in
                .extend(required_factor(cx, &account).into_iter().flat_map(|found| found.removed_in.clone()));
            for key in state.index(&IndexKey::TokensOfOwner(account)).1 {
                if let (Some(Record::Token(token)), Key::Token(serial)) =
                    (state.record(&key).map(|slot| slot.record), key)
                {
                    tokens.push((serial, token));
                }
            }
        }
        let mut factors = Self::new(cx, tokens);
        factors.former_home.extend(removed_in);
        factors
    }

    pub(crate) fn trust(&self, serial: &Serial) -> Option<&TokenTrustV1> {
        self.tokens.get(serial).map(|(_, trust)| trust)
    }

    /// Returns the tokens that count in realms where the person has none.
    pub(crate) fn trusted(&self) -> Vec<Serial> {
        let level = if self.home.is_empty() { TrustLevel::Reserve } else { TrustLevel::Primary };
        let candidates = self.tokens.iter().filter(|(_, (_, trust))| trust.level == level);
        // Two accounts each have a first factor if they were not known to be one person. The older one counts.
        let oldest = candidates.clone().map(|(_, (token, _))| token).min_by_key(|token| token.created_at);
        let is_related = |token: &TokenV1| {
            oldest.is_some_and(|oldest| {
                token.owner == oldest.owner || token.realms.iter().any(|realm| oldest.realms.contains(realm))
            })
        };
        candidates.filter(|(_, (token, _))| is_related(token)).map(|(serial, _)| serial.clone()).collect()
    }

    /// Adds a token, and decides its level if that is due.
    fn add(
        &mut self,
        cx: &mut Context<'_>,
        serial: Serial,
        token: Arc<TokenV1>,
        mut trust: TokenTrustV1,
    ) -> TokenTrustV1 {
        if is_factor(&token) {
            let realms = realms_of_token(cx, &token);
            self.decide_level(&mut trust, &realms, TrustLevel::Primary);
            for realm in &realms {
                let weakest = self.weakest.entry(realm.clone()).or_insert(trust.level);
                *weakest = trust.level.min(*weakest);
            }
            self.former_home.extend(trust.home.iter().cloned());
            if trust.level == TrustLevel::Primary {
                if self.home.is_empty() {
                    self.first_realms.clone_from(&realms);
                }
                self.home.extend(realms);
            }
        }
        self.tokens.insert(serial, (token, trust.clone()));
        trust
    }

    /// Leaves a level that has already been decided.
    fn decide_level(&self, trust: &mut TokenTrustV1, realms: &[RealmName], ceiling: TrustLevel) {
        if trust.level == TrustLevel::Undecided {
            let home = if self.home.is_empty() { &self.former_home } else { &self.home };
            trust.level = self.level_for(&trust.issuer, realms, home).min(ceiling);
            trust.home = home.iter().filter(|_| trust.level != TrustLevel::Primary).cloned().collect();
        }
    }

    fn level_for(
        &self,
        issuer: &TokenIssuer,
        realms: &[RealmName],
        home: &BTreeSet<RealmName>,
    ) -> TrustLevel {
        let is_at_home = realms.iter().any(|realm| home.contains(realm));
        let weakest = realms.iter().filter_map(|realm| self.weakest.get(realm)).min().copied();
        // A password must not outrank the tokens that remain after the home has lost its trusted ones.
        let is_home_vacated =
            self.home.is_empty() && !self.weakest.is_empty() && weakest < Some(TrustLevel::Reserve);
        match issuer {
            _ if home.is_empty() => TrustLevel::Primary,
            TokenIssuer::RealmAdministrator(granted) if home.iter().any(|realm| !granted.contains(realm)) => {
                TrustLevel::OwnRealms
            }
            TokenIssuer::Administrator | TokenIssuer::RealmAdministrator(_) => {
                if is_at_home {
                    TrustLevel::Primary
                } else {
                    TrustLevel::Reserve
                }
            }
            TokenIssuer::SecondFactor if is_at_home => weakest.unwrap_or(TrustLevel::Primary),
            // The home realm lets a password manage its tokens, as LinOTP's self-service does.
            TokenIssuer::Password if is_at_home && !is_home_vacated => TrustLevel::Reserve,
            // With no record of its issuer, a token is as trusted as the oldest one if they share a realm.
            TokenIssuer::Unknown if realms.iter().any(|realm| self.first_realms.contains(realm)) => {
                TrustLevel::Primary
            }
            TokenIssuer::SecondFactor | TokenIssuer::Password | TokenIssuer::Unknown => TrustLevel::OwnRealms,
        }
    }
}
