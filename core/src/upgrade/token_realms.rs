//! Fixes the realms of tokens.
//!
//! In 0.1.0, a token was added to every realm that shares its owner's resolver, not just the realm in which
//! the owner was found. It could therefore be used and modified in unrelated realms. The correct realm is taken from
//! the audit row of the enrollment or assignment.
//!
//! Realms set explicitly with `admin/tokenrealm` are kept. If the audit row is missing, as in a restored cluster, all
//! realms are kept, because a wrong guess could lock the owner out. A token is never removed from a realm whose
//! policies accept users without a token.

use std::collections::{BTreeMap, BTreeSet};

use crate::audit::AuditRowV1;
use crate::configuration::Configuration;
use crate::context::{Context, Request};
use crate::decide::directory::user::realms_of;
use crate::decide::reports::recorded_counts::record_count_changes;
use crate::decision::Stop;
use crate::policy::PolicySet;
use crate::policy::catalogue::authentication::{PASS_ON_NO_TOKEN, PASSTHRU};
use crate::record::TokenV1;
use crate::state::StateRead;
use crate::user::{RealmName, Serial};

/// API actions whose audit rows identify a token's realm.
pub const REALM_ACTIONS: [&str; 5] =
    ["admin/init", "admin/assign", "admin/tokenrealm", "admin/copyTokenUser", "admin/losttoken"];

/// Patterns that match the audit detail of a login that assigned or enrolled a token. `%` is a wildcard.
pub const AUTO_ASSIGN_PATTERNS: [&str; 2] = ["token % was assigned to user %", "%enrolled automatically%"];

/// Returns the tokens that are in more than one of their owner's realms. Scans all tokens.
#[must_use]
pub fn multi_realm_tokens(state: &dyn StateRead) -> BTreeSet<Serial> {
    let configuration = Configuration::load(state);
    let mut found = BTreeSet::new();
    state.for_each_token(|serial, token| {
        if token.realms.len() > 1
            && let Some(owner) = token.owner
        {
            let is_owner_realm = |realm: &&str| {
                let realm = configuration.realms.get(&RealmName::from(*realm));
                realm.is_some_and(|realm| {
                    realm.resolvers.iter().any(|resolver| owner.resolver == *resolver.as_str())
                })
            };
            if token.realms.iter().map(|realm| realm.as_str()).filter(is_owner_realm).count() > 1 {
                found.insert(Serial::from(serial));
            }
        }
    });
    found
}

/// How a token got its realms, according to the audit log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RealmOrigin {
    /// The owner was found in this realm.
    OwnerRealm(RealmName),
    Explicit,
}

/// Determines from audit rows how each token got its realms.
#[derive(Clone, Debug, Default)]
pub struct RealmEvidence {
    serials: BTreeSet<Serial>,
    origins: BTreeMap<Serial, RealmOrigin>,
}

impl RealmEvidence {
    #[must_use]
    pub const fn for_tokens(tokens: BTreeSet<Serial>) -> Self {
        Self { serials: tokens, origins: BTreeMap::new() }
    }

    /// Processes the next audit row, oldest first. Rows that say nothing about a token's realm are ignored.
    pub fn add_row(&mut self, row: &AuditRowV1) {
        // A login that enrolls a token is audited as failed, because it only issues a challenge.
        let is_enrollment = row.action_detail.contains("enrolled automatically");
        if !row.success && !is_enrollment {
            return;
        }
        let mut serials = row.serial.split_whitespace().map(Serial::from);
        let origin = match &*row.action {
            "admin/tokenrealm" => RealmOrigin::Explicit,
            "admin/copyTokenUser" => {
                if let (Some(from), Some(to)) = (serials.next(), serials.next()) {
                    self.copy(&from, to);
                }
                return;
            }
            "admin/losttoken" => {
                if let Some(lost) = serials.next() {
                    self.copy(&lost, Serial::from(format!("lost{lost}").as_str()));
                }
                return;
            }
            "admin/init" | "admin/assign" => RealmOrigin::OwnerRealm(RealmName::normalized(&row.realm)),
            // Other logins matter only if they assigned the token.
            _ if is_enrollment || row.action_detail.contains("was assigned to user") => {
                RealmOrigin::OwnerRealm(RealmName::normalized(&row.realm))
            }
            _ => return,
        };
        for serial in serials {
            self.origins.insert(serial, origin.clone());
        }
    }

    /// Records that token `to` inherited the realms of token `from`. Token `from` may have been deleted since.
    fn copy(&mut self, from: &Serial, to: Serial) {
        match self.origins.get(from).cloned() {
            Some(origin) => self.origins.insert(to, origin),
            None => self.origins.remove(&to),
        };
    }

    /// Returns each token with its origin. Tokens of unknown origin come last, so that an interrupted and restarted
    /// conversion is unlikely to report them twice.
    #[must_use]
    pub fn tokens(mut self) -> Vec<(Serial, Option<RealmOrigin>)> {
        let with_origin = |serial: &Serial| (serial.clone(), self.origins.remove(serial));
        let mut tokens: Vec<_> = self.serials.iter().map(with_origin).collect();
        tokens.sort_by_key(|(_, origin)| origin.is_none());
        tokens
    }
}

/// Removes tokens from realms they do not belong to and audits the result for each token.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FixTokenRealms {
    pub tokens: Vec<(Serial, Option<RealmOrigin>)>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RealmFixCounts {
    /// Number of tokens removed from at least one realm.
    pub moved: usize,
    /// Number of tokens left in several realms for an administrator to resolve.
    pub ambiguous: usize,
}

impl Request for FixTokenRealms {
    type Reply = RealmFixCounts;
    const AUDITED: bool = false;
    const IS_CONVERSION: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<RealmFixCounts, Stop> {
        let mut counts = RealmFixCounts::default();
        for (serial, origin) in &self.tokens {
            let Some(token) = cx.view.token(serial) else { continue };
            let Some(owner) = &token.owner else { continue };
            let mut shared = realms_of(cx, owner);
            shared.retain(|realm| token.realms.contains(realm));
            if shared.len() < 2 || *origin == Some(RealmOrigin::Explicit) {
                continue;
            }
            let home_realm = match origin {
                Some(RealmOrigin::OwnerRealm(realm)) if shared.contains(realm) => realm,
                Some(RealmOrigin::OwnerRealm(_) | RealmOrigin::Explicit) | None => {
                    let text = format!("in the realms {}: {SET_REALMS_HINT}", join_realms(&shared));
                    cx.rows.push(row(serial, &token, &text, false));
                    counts.ambiguous += 1;
                    continue;
                }
            };
            shared.retain(|realm| realm != home_realm);
            let policies = &cx.view.configuration().policies;
            let (kept, removed): (Vec<_>, Vec<_>) =
                shared.into_iter().partition(|realm| accepts_tokenless_users(policies, realm));
            let mut changed = TokenV1::clone(&token);
            changed.realms.retain(|realm| !removed.contains(realm));
            if !removed.is_empty() {
                let text =
                    format!("removed from realms {}; it belongs to {home_realm}", join_realms(&removed));
                cx.rows.push(row(serial, &changed, &text, true));
                counts.moved += 1;
            }
            if !kept.is_empty() {
                let text = format!(
                    "belongs to {home_realm}, but stays in {}, which accepts users without a token: {SET_REALMS_HINT}",
                    join_realms(&kept)
                );
                cx.rows.push(row(serial, &changed, &text, false));
                counts.ambiguous += 1;
            }
            if !removed.is_empty() {
                cx.view.put_token(serial, changed);
            }
        }
        record_count_changes(cx)?;
        Ok(counts)
    }
}

/// Hint for tokens that stay in several realms.
const SET_REALMS_HINT: &str = "set its realms with `tessera token set-realms`";

/// Returns true if the realm's policies let users log in without a token in that realm, whether or not a password is
/// required.
fn accepts_tokenless_users(policies: &PolicySet, realm: &RealmName) -> bool {
    [&PASSTHRU, &PASS_ON_NO_TOKEN].iter().any(|action| policies.mentions_realm(action, realm.as_str()))
}

fn join_realms(realms: &[RealmName]) -> String {
    realms.iter().map(RealmName::as_str).collect::<Vec<_>>().join(", ")
}

fn row(serial: &Serial, token: &TokenV1, text: &str, success: bool) -> AuditRowV1 {
    AuditRowV1 {
        success,
        serial: serial.as_str().into(),
        token_type: token.token_type.stored_name().into(),
        realm: token.realms.iter().map(RealmName::as_str).collect::<Vec<_>>().join(" ").into(),
        action_detail: text.into(),
        ..AuditRowV1::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::{add_policy, add_token};
    use crate::decide::test_state::TestState;

    /// Puts the resolver `staff` in the realms `corp` (default), `second` and `third`, and `guests` only in `lab`.
    fn state() -> TestState {
        let mut state = TestState::with_users();
        state.add_realm("second", &["staff"]);
        state.add_realm("third", &["staff"]);
        state
    }

    fn audit_row(action: &str, serial: &str, realm: &str) -> AuditRowV1 {
        AuditRowV1 {
            action: action.into(),
            serial: serial.into(),
            realm: realm.into(),
            success: true,
            ..AuditRowV1::default()
        }
    }

    /// Returns the audit row of a login in realm `third`.
    fn login_row(serial: &str, detail: &str, success: bool) -> AuditRowV1 {
        AuditRowV1 { success, action_detail: detail.into(), ..audit_row("validate/check", serial, "third") }
    }

    #[test]
    fn migration_restricts_tokens_to_their_owners_realm() {
        let mut state = state();
        let all = ["corp", "second", "third"];
        let owner = Some(("staff", "u1"));
        for (serial, owner, realms) in [
            ("ALONE", owner, &["second"][..]),
            ("ASSIGNED", owner, &all),
            ("CHOSEN", owner, &all),
            ("COPIED", owner, &all),
            ("ENROLLED", owner, &all),
            ("FREE", None, &all),
            ("GAVE", owner, &all),
            ("INIT", owner, &all),
            ("MORE", owner, &["corp", "lab", "second"]),
            ("NOWHERE", owner, &["second", "third"]),
            ("OTHER", owner, &["corp", "lab"]),
            ("UNKNOWN", owner, &all),
            ("lostGONE", owner, &all),
        ] {
            add_token(&mut state, serial, owner, realms);
        }
        let found = multi_realm_tokens(&state);
        let expected = [
            "ASSIGNED", "CHOSEN", "COPIED", "ENROLLED", "GAVE", "INIT", "MORE", "NOWHERE", "UNKNOWN",
            "lostGONE",
        ];
        assert_eq!(found, expected.map(Serial::from).into());

        let mut evidence = RealmEvidence::for_tokens(found);
        for row in [
            audit_row("admin/init", "INIT", "second"),
            audit_row("admin/init", "CHOSEN", "second"),
            audit_row("admin/tokenrealm", "CHOSEN", "corp,second,third"),
            audit_row("admin/init", "ASSIGNED MORE", "corp"),
            audit_row("admin/assign", "ASSIGNED MORE", "Second"),
            // `GONE` has since been deleted. It was the source of both the copied token and the lost-token replacement.
            audit_row("admin/init", "GONE", "second"),
            audit_row("admin/copyTokenUser", "GONE COPIED", "second"),
            audit_row("admin/losttoken", "GONE", ""),
            login_row("ENROLLED", "enrolled automatically, challenge created", false),
            audit_row("validate/check", "INIT", "third"),
            AuditRowV1 { success: false, ..audit_row("admin/init", "INIT", "third") },
            login_row("GAVE", "token GAVE was assigned to user 'alice'@'third'", true),
        ] {
            evidence.add_row(&row);
        }
        let request = FixTokenRealms { tokens: evidence.tokens() };
        assert_eq!(state.run(&request), Ok(RealmFixCounts { moved: 7, ambiguous: 2 }));
        for (serial, realms) in [
            ("ALONE", &["second"][..]),
            ("ASSIGNED", &["second"]),
            ("CHOSEN", &all),
            ("COPIED", &["second"]),
            ("ENROLLED", &["third"]),
            ("FREE", &all),
            ("GAVE", &["third"]),
            ("INIT", &["second"]),
            ("MORE", &["lab", "second"]),
            ("NOWHERE", &["second", "third"]),
            ("OTHER", &["corp", "lab"]),
            // This token has no audit row.
            ("UNKNOWN", &all),
            ("lostGONE", &["second"]),
        ] {
            let found: Vec<String> = state.token(serial).realms.iter().map(ToString::to_string).collect();
            assert_eq!(found, realms, "{serial}");
        }
        assert_eq!(
            state.run(&request),
            Ok(RealmFixCounts { moved: 0, ambiguous: 2 }),
            "nothing is left to do"
        );
    }

    /// Removing the token from the realm `second` would let its owner log in there with only a password.
    #[test]
    fn token_stays_in_realm_that_accepts_tokenless_users() {
        for (action, realm, stays) in [
            ("passthru", "second", true),
            ("passOnNoToken", "corp,Second", true),
            ("passthru=false", "second", false),
            ("otppin=1", "second", false),
            // A wildcard policy considers the user's tokens in all realms.
            ("passthru", "*", false),
        ] {
            let mut state = state();
            add_policy(&mut state, "open", "authentication", action, realm);
            add_token(&mut state, "A", Some(("staff", "u1")), &["corp", "second", "third"]);
            let tokens = vec![("A".into(), Some(RealmOrigin::OwnerRealm("corp".into())))];
            let counts = RealmFixCounts { moved: 1, ambiguous: stays.into() };
            assert_eq!(state.run(&FixTokenRealms { tokens }), Ok(counts), "{action} {realm}");
            let expected: &[&str] = if stays { &["corp", "second"] } else { &["corp"] };
            let token = state.token("A");
            assert!(
                token.realms.iter().map(RealmName::as_str).eq(expected.iter().copied()),
                "{action} {realm}"
            );
            assert_eq!(&*state.last_audit().realm, expected.join(" "), "the row lists the new realms");
        }
    }
}
