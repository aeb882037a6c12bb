//! Adds the admin realm to the tokens with which administrators signed in at 0.4.0: those without realms, or else the
//! trusted ones of other realms.
//!
//! A directory's user list shows who is an administrator. Where it cannot, the token is marked as deferred, and the node
//! converts it while it serves, as soon as the directory answers.

use std::sync::Arc;

use super::batch::Batch;
use super::progress::is_complete;
use crate::audit::AuditRowV1;
use crate::context::Context;
use crate::decide::directory::known_logins::required_factor;
use crate::decide::directory::roster_search::roster;
use crate::decide::directory::user::{KnownUser, UserLookup, realms_of, user_by_id};
use crate::decide::person::accounts::Person;
use crate::decide::person::factor::{is_factor, stored_factors};
use crate::decide::rights::grants::Grants;
use crate::decide::tokens::ownership::{store, stored};
use crate::decision::Stop;
use crate::decision::availability::Availability;
use crate::policy::Scope;
use crate::record::{Key, Record, TokenIssuer, TokenTrustV1, TokenV1, TrustLevel, key};
use crate::resolver::resolver_name::{ADMIN_REALM, is_local_admin_resolver};
use crate::resolver::roster::Freshness;
use crate::settings::parse_bool;
use crate::state::StateRead;
use crate::user::{Owner, RealmName, Serial};

pub(super) const NAME: &str = "admin-tokens";

/// Marks a token in its record's `home`, where 0.4.0 takes it for a realm that no help desk manages.
const DEFERRED: &str = ":deferred";

/// A later run would find the tokens of those who have become administrators since.
pub(super) fn find(state: &dyn StateRead) -> Vec<Key> {
    if is_complete(state, NAME) { Vec::new() } else { find_where(state, |_| true) }
}

#[must_use]
pub fn find_deferred(state: &dyn StateRead) -> Vec<Key> {
    find_where(state, is_deferred)
}

fn find_where(state: &dyn StateRead, is_due: fn(&TokenTrustV1) -> bool) -> Vec<Key> {
    let all = state.records(key::TokenTrust("".into()));
    all.filter_map(|(key, record)| is_due(&record).then(|| key.into())).collect()
}

fn is_deferred(record: &TokenTrustV1) -> bool {
    record.home.contains(&DEFERRED.into())
}

pub fn convert(cx: &mut Context<'_>, batch: &Batch) -> Result<(), Stop> {
    cx.skip_commit();
    let required =
        cx.view.configuration().settings.text("security.admin_token_required").and_then(parse_bool);
    let may_count = |record: &TokenTrustV1| required != Some(true) || !record.issuer.is_owner();
    for key in &batch.keys {
        let (Key::TokenTrust(serial), Some(Record::TokenTrust(record))) = (key, cx.view.get(key)) else {
            continue;
        };
        let was_deferred = is_deferred(&record);
        let token = cx.view.token(serial).filter(|token| is_factor(token) && may_count(&record));
        let mut is_open = false;
        for account in token.iter().flat_map(|token| admin_accounts(cx, token)).collect::<Vec<_>>() {
            let standing = standing(cx, batch, &account, was_deferred)?;
            is_open |= matches!(standing, Standing::Unknown);
            let Standing::Administrator(login) = standing else { continue };
            for (serial, token) in sign_in_tokens(cx, &account, &login) {
                // The setting may be gone by now, so the mark says which tokens it allowed.
                if stored(cx, &serial)
                    .is_some_and(|own| if was_deferred { is_deferred(&own) } else { may_count(&own) })
                {
                    admit(cx, &serial, &token);
                }
            }
        }
        if is_open != was_deferred
            && let Some(Record::TokenTrust(record)) = cx.view.get(key)
        {
            let mut record = Arc::unwrap_or_clone(record);
            record.home.retain(|realm| realm.as_str() != DEFERRED);
            record.home.extend(is_open.then(|| DEFERRED.into()));
            store(cx, serial, record);
        }
    }
    Ok(())
}

/// Returns the accounts in the admin realm that may be those of the token's owner.
fn admin_accounts(cx: &mut Context<'_>, token: &TokenV1) -> Vec<Owner> {
    let (Some(owner), configuration) = (&token.owner, cx.view.configuration()) else { return Vec::new() };
    if is_local_admin_resolver(&owner.resolver) {
        return vec![owner.clone()];
    }
    let directories = configuration.admin_resolvers().iter().filter(|spec| !is_local_admin_resolver(spec));
    directories.map(|spec| owner.in_resolver(spec)).collect()
}

enum Standing {
    /// With the login. The account is local, or has a permission.
    Administrator(String),
    User,
    Unknown,
}

/// Looking up thousands of users one by one would keep the cluster closed, so that needs `may_look_up`.
fn standing(
    cx: &mut Context<'_>,
    batch: &Batch,
    account: &Owner,
    may_look_up: bool,
) -> Result<Standing, Stop> {
    if is_local_admin_resolver(&account.resolver) {
        return Ok(Standing::Administrator(account.user_id.to_string()));
    }
    if batch.unavailable.contains(&account.resolver) {
        return Ok(Standing::Unknown);
    }
    let configuration = cx.view.configuration();
    let policies = configuration.policies.iter();
    let conditions = policies.filter(|policy| policy.scope.is_some_and(Scope::applies_to_administrators));
    let conditions = conditions.filter_map(|policy| policy.user().ok());
    let attributes: Vec<Box<str>> = conditions.flat_map(|users| users.attributes().map(Into::into)).collect();
    let listed = match roster(cx, &account.resolver, Freshness::Cached)? {
        Availability::Available(roster) => {
            roster.find(account.user_id.as_str()).and_then(|(at, _)| roster.login_entry(at, &attributes))
        }
        Availability::Unavailable(_) => None,
    };
    let found = cx.isolating_outages(|cx| {
        let entry = match listed {
            Some(entry) => Arc::new(entry),
            None if !may_look_up => return Ok(Standing::Unknown),
            None => match user_by_id(cx, account)? {
                UserLookup::Entry(entry) => entry,
                UserLookup::Absent => return Ok(Standing::User),
                UserLookup::Unavailable(_) => return Ok(Standing::Unknown),
            },
        };
        let user = KnownUser::new(entry, account.clone(), ADMIN_REALM.into(), "");
        let grants = Grants::upper_bound(cx, &configuration.policies, user.identity())?;
        Ok(if grants.is_empty() { Standing::User } else { Standing::Administrator(user.login) })
    });
    match found {
        Ok((_, true)) | Err(Stop::Refuse(_)) => Ok(Standing::Unknown),
        found => Ok(found?.0),
    }
}

/// Returns the tokens that 0.4.0 accepted at this administrator's sign-in.
fn sign_in_tokens(cx: &mut Context<'_>, account: &Owner, login: &str) -> Vec<(Serial, Arc<TokenV1>)> {
    let (realm, accounts) = (RealmName::from(ADMIN_REALM), Person::recorded(cx, account, login));
    let mut tokens = Vec::from_iter(stored_factors(cx, accounts));
    let mut here = tokens.clone();
    here.retain(|(_, token)| {
        let can_sign_in = token.owner.as_ref().is_some_and(|owner| realms_of(cx, owner).contains(&realm));
        token.realms.contains(&realm) || (token.realms.is_empty() && can_sign_in)
    });
    if !here.is_empty() || required_factor(cx, account).is_some_and(|lost| lost.removed_in.contains(&realm)) {
        return here;
    }
    tokens.sort_by_key(|(_, token)| token.created_at);
    let level = |serial: &Serial| stored(cx, serial).unwrap_or_default().level;
    let oldest =
        [TrustLevel::Primary, TrustLevel::Undecided, TrustLevel::Reserve].into_iter().find_map(|trusted| {
            Some((trusted, tokens.iter().find(|(serial, _)| level(serial) == trusted)?.1.clone()))
        });
    let Some((trusted, oldest)) = oldest else { return Vec::new() };
    tokens.retain(|(serial, token)| {
        let is_near = *token == oldest || token.realms.iter().any(|realm| oldest.realms.contains(realm));
        // Before 0.3.0 no level was stored, and a token was as trusted as the oldest one if they shared a realm.
        (level(serial) == trusted && trusted != TrustLevel::Undecided && token.owner == oldest.owner)
            || ([trusted, TrustLevel::Undecided].contains(&level(serial)) && is_near)
    });
    tokens
}

fn admit(cx: &mut Context<'_>, serial: &Serial, token: &TokenV1) {
    // The token has counted although its owner enrolled it, and must go on counting.
    if let Some(record) = cx.view.get(&key::TokenTrust(serial.clone()))
        && record.issuer.is_owner()
    {
        store(cx, serial, TokenTrustV1 { issuer: TokenIssuer::Unknown, ..Arc::unwrap_or_clone(record) });
    }
    let realm = RealmName::from(ADMIN_REALM);
    if cx.view.token(serial).is_none_or(|current| current.realms.contains(&realm)) {
        return;
    }
    let mut token = token.clone();
    if let Some(owner) = token.owner.as_ref().filter(|_| token.realms.is_empty()) {
        token.realms = realms_of(cx, owner).into_iter().filter(|other| *other != realm).collect();
    }
    token.realms.push(realm);
    cx.rows.push(AuditRowV1 {
        success: true,
        serial: serial.as_str().into(),
        token_type: token.token_type.stored_name().into(),
        action_detail: format!("added to the realm {ADMIN_REALM}, in which its owner signs in with it")
            .into(),
        ..AuditRowV1::default()
    });
    cx.view.put_token(serial, token);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::{add_policy_for, add_token};
    use crate::decide::test_state::TestState;
    use crate::policy::role::PERMISSION_SCOPES;
    use crate::record::TokenIssuer::{Administrator, Password};
    use crate::record::TrustLevel::{OwnRealms, Primary, Reserve};

    /// The owner's resolver and ID, and the token's realms, level and issuer.
    type Token<'a> = ((&'a str, &'a str), &'a [&'a str], TrustLevel, TokenIssuer);
    const ALICE: (&str, &str) = ("staff", "u1");

    /// The admin realm has all of `staff`, where only alice has permissions. The serials count from 0.
    fn cluster(tokens: &[Token<'_>]) -> TestState {
        let mut state = TestState::with_users();
        state.add_realm(ADMIN_REALM, &["staff"]);
        state.add_user("guests", "alice", "u1");
        for scope in PERMISSION_SCOPES {
            add_policy_for(&mut state, &scope.name().replace('.', "_"), scope.name(), "*", "alice");
        }
        for (serial, (owner, realms, level, issuer)) in tokens.iter().cloned().enumerate() {
            add_token(&mut state, &serial.to_string(), Some(owner), realms);
            let login = Some(if owner.1 == "u1" { "alice" } else { "bob" }.into());
            let record = TokenTrustV1 { issuer, level, login, ..TokenTrustV1::default() };
            state.put(Key::TokenTrust(serial.to_string().into()), Record::TokenTrust(record.into()));
        }
        state
    }

    fn run(state: &mut TestState, find: fn(&dyn StateRead) -> Vec<Key>) -> usize {
        state.run(&Batch::new(convert, find(state))).unwrap().0
    }

    fn admitted(state: &TestState, count: usize) -> Vec<usize> {
        (0..count)
            .filter(|serial| state.token(&serial.to_string()).is_valid_in(&ADMIN_REALM.into()))
            .collect()
    }

    #[test]
    fn exactly_the_tokens_that_opened_the_sign_in_get_the_realm() {
        let token = |realms: &'static [&'static str], level| (ALICE, realms, level, Administrator);
        let cases: [(&[Token<'_>], &[usize]); 7] = [
            (&[token(&["corp"], Primary), token(&["corp"], Reserve), token(&["corp"], Primary)], &[0, 2]),
            (&[token(&["corp"], OwnRealms), token(&["lab"], Reserve)], &[1]),
            (&[token(&["corp"], OwnRealms)], &[]),
            (&[token(&["corp"], Primary), token(&[ADMIN_REALM], Reserve)], &[1]),
            (&[token(&["corp"], Primary), token(&[], OwnRealms)], &[1]),
            (
                &[
                    (("staff", "u2"), &["corp"], Primary, Administrator),
                    (("staff", "u2"), &[], Primary, Password),
                ],
                &[],
            ),
            (&[(("guests", "u1"), &["lab"], Primary, Administrator)], &[0]),
        ];
        for (tokens, expected) in cases {
            let mut state = cluster(tokens);
            run(&mut state, find);
            assert_eq!(admitted(&state, tokens.len()), expected, "{tokens:?}");
            assert_eq!((run(&mut state, find), find_deferred(&state)), (0, vec![]));
        }
    }

    #[test]
    fn a_token_without_realms_keeps_those_of_its_owner() {
        let mut state = cluster(&[(ALICE, &[], Primary, Administrator)]);
        run(&mut state, find);
        assert_eq!(state.token("0").realms, ["corp".into(), ADMIN_REALM.into()]);
    }

    #[test]
    fn a_self_enrolled_token_counts_as_it_did_also_after_an_outage() {
        for (is_required, is_down) in [(false, false), (false, true), (true, false), (true, true)] {
            let bob = (("staff", "u2"), &["corp"][..], Primary, Administrator);
            let mut state = cluster(&[
                (ALICE, &["corp"], Primary, Administrator),
                (ALICE, &["corp"], Primary, Password),
                bob,
            ]);
            state.set("security.admin_token_required", &is_required.to_string());
            state.unavailable_resolvers.extend(is_down.then(|| TestState::spec("staff")));
            run(&mut state, find);
            assert_eq!(admitted(&state, 3).is_empty(), is_down);
            assert_eq!(run(&mut state, find_deferred), 0);
            state.unavailable_resolvers.clear();
            state.delete(Key::Setting("security.admin_token_required".into()));
            run(&mut state, find_deferred);
            assert_eq!(admitted(&state, 3), if is_required { vec![0] } else { vec![0, 1] });
            assert_eq!(find_deferred(&state), []);
            let record = state.record(&Key::TokenTrust("1".into())).unwrap().record;
            assert!(matches!(record, Record::TokenTrust(record) if record.issuer.is_owner() == is_required));
        }
    }
}
