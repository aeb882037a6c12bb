//! Migration that fixes the realms of tokens.
//!
//! At format level 1, a token was added to every realm that shares its owner's resolver, not just the realm in which
//! the owner was found. It could therefore be used and modified in unrelated realms. The correct realm is taken from
//! the audit row of the enrollment or assignment.
//!
//! Realms set explicitly with `admin/tokenrealm` are kept. If the audit row is missing, as in a restored cluster, all
//! realms are kept, because a wrong guess could lock the owner out. A token is never removed from a realm whose
//! policies accept users without a token.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use crate::audit::AuditRowV1;
use crate::configuration::Configuration;
use crate::context::{Context, Request};
use crate::decide::directory::user::realms_of;
use crate::decision::Stop;
use crate::policy::PolicySet;
use crate::policy::catalogue::authentication::{PASS_ON_NO_TOKEN, PASSTHRU};
use crate::record::TokenV1;
use crate::state::StateRead;
use crate::user::{RealmName, Serial};

/// Calls whose audit rows identify a token's realm.
pub const CALLS: [&str; 5] =
    ["admin/init", "admin/assign", "admin/tokenrealm", "admin/copyTokenUser", "admin/losttoken"];

/// Audit detail patterns of logins that assigned or enrolled a token. `%` is a wildcard.
pub const GIVEN_BY_LOGIN: [&str; 2] = ["token % was assigned to user %", "%enrolled automatically%"];

/// Returns the tokens that are in more than one of their owner's realms. Scans all tokens.
#[must_use]
pub fn in_several_realms(state: &dyn StateRead) -> BTreeSet<Serial> {
    let configuration = Configuration::load(state);
    let mut found = BTreeSet::new();
    state.tokens("", &mut |serial, _, token, _| {
        if token.realms.len() > 1
            && let Some(owner) = token.owner
        {
            let is_his = |realm: &&str| {
                let realm = configuration.realms.get(&RealmName::from(*realm));
                realm.is_some_and(|realm| {
                    realm.resolvers.iter().any(|resolver| owner.resolver == *resolver.as_str())
                })
            };
            if token.realms.iter().map(|realm| realm.as_str()).filter(is_his).count() > 1 {
                found.insert(Serial::from(serial));
            }
        }
        ControlFlow::Continue(())
    });
    found
}

/// How a token got its realms, according to the audit log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Place {
    /// The owner was found in this realm.
    Of(RealmName),
    /// An administrator set the realms explicitly.
    Chosen,
}

/// Collects the origin of token realms from audit rows.
#[derive(Clone, Debug, Default)]
pub struct Evidence {
    about: BTreeSet<Serial>,
    places: BTreeMap<Serial, Place>,
}

impl Evidence {
    #[must_use]
    pub const fn about(tokens: BTreeSet<Serial>) -> Self {
        Self { about: tokens, places: BTreeMap::new() }
    }

    /// Processes the next audit row, oldest first. Only rows matching [`CALLS`] or `ASSIGNING_LOGIN_PATTERNS` matter.
    pub fn learn(&mut self, row: &AuditRowV1) {
        // A login that enrolls a token is audited as failed, because it only issues a challenge.
        let is_enrolled = row.action_detail.contains("enrolled automatically");
        if !row.success && !is_enrolled {
            return;
        }
        let mut serials = row.serial.split_whitespace().map(Serial::from);
        let place = match &*row.action {
            "admin/tokenrealm" => Place::Chosen,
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
            "admin/init" | "admin/assign" => Place::Of(RealmName::folded(&row.realm)),
            // Other logins matter only if they assigned the token.
            _ if is_enrolled || row.action_detail.contains("was assigned to user") => {
                Place::Of(RealmName::folded(&row.realm))
            }
            _ => return,
        };
        for serial in serials {
            self.places.insert(serial, place.clone());
        }
    }

    /// Records that `to` inherited the realms of `from`, which may have been deleted since.
    fn copy(&mut self, from: &Serial, to: Serial) {
        match self.places.get(from).cloned() {
            Some(place) => self.places.insert(to, place),
            None => self.places.remove(&to),
        };
    }

    /// Returns each token with its origin. Unknown origins come last, so an interrupted migration has not yet reported
    /// them.
    #[must_use]
    pub fn tokens(mut self) -> Vec<(Serial, Option<Place>)> {
        let place = |serial: Serial| {
            let place = self.places.remove(&serial);
            (serial, place)
        };
        let mut tokens: Vec<_> = self.about.into_iter().map(place).collect();
        tokens.sort_by_key(|(_, place)| place.is_none());
        tokens
    }
}

/// Removes tokens from realms they do not belong to and audits the result for each token.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PlaceTokens {
    pub tokens: Vec<(Serial, Option<Place>)>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Placed {
    /// Number of tokens removed from at least one realm.
    pub moved: u64,
    /// Number of tokens left in several realms for an administrator to resolve.
    pub doubtful: u64,
}

impl Request for PlaceTokens {
    type Reply = Placed;
    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Placed, Stop> {
        let mut placed = Placed::default();
        for (serial, place) in &self.tokens {
            let Some(token) = cx.view.token(serial) else { continue };
            let Some(owner) = &token.owner else { continue };
            let mut shared = realms_of(cx, owner);
            shared.retain(|realm| token.realms.contains(realm));
            if shared.len() < 2 || *place == Some(Place::Chosen) {
                continue;
            }
            let known = match place {
                Some(Place::Of(realm)) if shared.contains(realm) => realm,
                Some(Place::Of(_) | Place::Chosen) | None => {
                    let text = format!("in the realms {}: {CHOOSE}", listed(&shared));
                    cx.rows.push(row(serial, &token, &text, false));
                    placed.doubtful += 1;
                    continue;
                }
            };
            shared.retain(|realm| realm != known);
            let policies = &cx.view.configuration().policies;
            let (kept, left): (Vec<_>, Vec<_>) =
                shared.into_iter().partition(|realm| lets_in_without(policies, realm));
            let mut changed = TokenV1::clone(&token);
            changed.realms.retain(|realm| !left.contains(realm));
            if !left.is_empty() {
                let text = format!("removed from realms {}; it belongs to {known}", listed(&left));
                cx.rows.push(row(serial, &changed, &text, true));
                placed.moved += 1;
            }
            if !kept.is_empty() {
                let text = format!(
                    "belongs to {known}, but stays in {}, which accepts users without a token: {CHOOSE}",
                    listed(&kept)
                );
                cx.rows.push(row(serial, &changed, &text, false));
                placed.doubtful += 1;
            }
            if !left.is_empty() {
                cx.view.put_token(serial, changed);
            }
        }
        Ok(placed)
    }
}

/// Hint for tokens that stay in several realms.
const CHOOSE: &str = "choose with `tessera token set-realms`";

/// Returns true if the realm's policies accept users who have no token there, with or without their password.
fn lets_in_without(policies: &PolicySet, realm: &RealmName) -> bool {
    [&PASSTHRU, &PASS_ON_NO_TOKEN].iter().any(|action| policies.mentions_realm(action, realm.as_str()))
}

fn listed(realms: &[RealmName]) -> String {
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
    use crate::decide::sample::{add_policy, add_token};
    use crate::test_state::TestState;

    /// `staff` is in the default realm corp, in `second` and in `third`; `guests` in lab alone.
    fn state() -> TestState {
        let mut state = TestState::with_users();
        state.add_realm("second", &["staff"]);
        state.add_realm("third", &["staff"]);
        state
    }

    fn told(action: &str, serial: &str, realm: &str) -> AuditRowV1 {
        AuditRowV1 {
            action: action.into(),
            serial: serial.into(),
            realm: realm.into(),
            success: true,
            ..AuditRowV1::default()
        }
    }

    /// Returns a login in `third`.
    fn by_login(serial: &str, detail: &str, success: bool) -> AuditRowV1 {
        AuditRowV1 { success, action_detail: detail.into(), ..told("validate/check", serial, "third") }
    }

    #[test]
    fn tokens_go_back_to_the_realm_their_owner_was_found_in() {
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
        let found = in_several_realms(&state);
        let expected = [
            "ASSIGNED", "CHOSEN", "COPIED", "ENROLLED", "GAVE", "INIT", "MORE", "NOWHERE", "UNKNOWN",
            "lostGONE",
        ];
        assert_eq!(found, expected.map(Serial::from).into());

        let mut evidence = Evidence::about(found);
        for row in [
            told("admin/init", "INIT", "second"),
            told("admin/init", "CHOSEN", "second"),
            told("admin/tokenrealm", "CHOSEN", "corp,second,third"),
            told("admin/init", "ASSIGNED MORE", "corp"),
            told("admin/assign", "ASSIGNED MORE", "Second"),
            // The source token of the copy and the lost token has been deleted.
            told("admin/init", "GONE", "second"),
            told("admin/copyTokenUser", "GONE COPIED", "second"),
            told("admin/losttoken", "GONE", ""),
            by_login("ENROLLED", "enrolled automatically, challenge created", false),
            told("validate/check", "INIT", "third"),
            AuditRowV1 { success: false, ..told("admin/init", "INIT", "third") },
            by_login("GAVE", "token GAVE was assigned to user 'alice'@'third'", true),
        ] {
            evidence.learn(&row);
        }
        let request = PlaceTokens { tokens: evidence.tokens() };
        assert_eq!(state.run(&request), Ok(Placed { moved: 7, doubtful: 2 }));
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
            // The row is gone.
            ("UNKNOWN", &all),
            ("lostGONE", &["second"]),
        ] {
            let found: Vec<String> = state.token(serial).realms.iter().map(ToString::to_string).collect();
            assert_eq!(found, realms, "{serial}");
        }
        assert_eq!(state.run(&request), Ok(Placed { moved: 0, doubtful: 2 }), "nothing is left to do");
    }

    /// Otherwise the password alone would be enough in `second` from now on.
    #[test]
    fn a_token_stays_where_its_lack_would_open_the_door() {
        for (action, realm, stays) in [
            ("passthru", "second", true),
            ("passOnNoToken", "corp,Second", true),
            ("passthru=false", "second", false),
            ("otppin=1", "second", false),
            // Counts the tokens of all realms.
            ("passthru", "*", false),
        ] {
            let mut state = state();
            add_policy(&mut state, "open", "authentication", action, realm);
            add_token(&mut state, "A", Some(("staff", "u1")), &["corp", "second", "third"]);
            let tokens = vec![("A".into(), Some(Place::Of("corp".into())))];
            let placed = Placed { moved: 1, doubtful: stays.into() };
            assert_eq!(state.run(&PlaceTokens { tokens }), Ok(placed), "{action} {realm}");
            let expected: &[&str] = if stays { &["corp", "second"] } else { &["corp"] };
            let token = state.token("A");
            assert!(
                token.realms.iter().map(RealmName::as_str).eq(expected.iter().copied()),
                "{action} {realm}"
            );
            assert_eq!(&*state.last_audit().realm, expected.join(" "), "the row has the realms it is in now");
        }
    }
}
