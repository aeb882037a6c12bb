use super::*;
use crate::decide::directory::user::{UserParams, UserResolution, identify_user};
use crate::decide::fixtures::{add_token, exists};
use crate::decide::test_state::TestState;
use crate::record::PREVIOUS_LEVEL;

/// Stands for a login, which succeeds if the user is found and the credential is right.
struct Login {
    user: &'static str,
    is_right: bool,
}

impl Request for Login {
    type Reply = &'static str;

    fn decide(&self, cx: &mut Context<'_>) -> Result<&'static str, Stop> {
        Ok(match identify_user(cx, &UserParams::login(self.user))? {
            UserResolution::Known(_) => {
                cx.audit.success = self.is_right;
                "found"
            }
            UserResolution::Unavailable(..) => "unavailable",
            UserResolution::Ambiguous(_) => "ambiguous",
            UserResolution::NoUser | UserResolution::Unknown(_) => "unknown",
        })
    }
}

/// The default realm has `staff`, with alice and bob, and then `guests`, with carol.
fn site() -> TestState {
    let mut state = TestState::with_users();
    state.add_realm("corp", &["staff", "guests"]);
    state
}

fn log_in(state: &mut TestState, user: &'static str) -> &'static str {
    state.run(&Login { user, is_right: true }).unwrap()
}

fn without_staff(state: &mut TestState, user: &'static str) -> &'static str {
    state.unavailable_resolvers.insert(TestState::spec("staff"));
    let result = log_in(state, user);
    state.unavailable_resolvers.clear();
    result
}

fn run_job(state: &mut TestState) -> Vec<String> {
    let resolvers = ["staff", "guests"].map(TestState::spec).to_vec();
    let (resolvers, names) = state.run(&FindOutdatedNames { resolvers }).unwrap();
    assert!(state.run(&LookUpNames { resolvers, names: names.clone() }).unwrap());
    names
}

#[test]
fn an_outage_admits_only_those_whom_the_silent_resolver_did_not_have() {
    let mut state = site();
    state.add_user("guests", "m\u{fc}ller", "g1");
    // A namesake, and the same person, whom `staff` may have disabled.
    state.add_user("guests", "alice", "g2");
    state.add_user("guests", "bob", "u2");
    for (user, usually, in_outage) in [
        ("carol", "found", "found"),
        ("m\u{fc}ller", "found", "found"),
        ("alice", "ambiguous", "unavailable"),
        ("bob", "found", "unavailable"),
        ("nobody", "unknown", "unavailable"),
    ] {
        assert_eq!(without_staff(&mut state, user), "unavailable", "{user}'s first login");
        assert_eq!(log_in(&mut state, user), usually, "{user}");
        assert_eq!(without_staff(&mut state, user), in_outage, "{user}");
    }
}

#[test]
fn a_new_namesake_ends_the_absence() {
    let mut state = site();
    log_in(&mut state, "carol");
    state.add_user("staff", "carol", "u7");
    assert_eq!(log_in(&mut state, "carol"), "ambiguous");
    assert_eq!(without_staff(&mut state, "carol"), "unavailable");
}

/// The full name is tried first, and may be the principal name of someone else.
#[test]
fn every_spelling_that_is_tried_must_have_been_absent() {
    for has_principal in [false, true] {
        let mut state = site();
        state.set("splitAtSign", "false");
        if has_principal {
            state.add_user("staff", "carol@lab", "u7");
        }
        log_in(&mut state, "carol");
        assert_eq!(without_staff(&mut state, "carol@lab"), "unavailable");
        assert_eq!(log_in(&mut state, "carol@lab"), "found");
        let expected = if has_principal { "unavailable" } else { "found" };
        assert_eq!(without_staff(&mut state, "carol@lab"), expected);
    }
}

#[test]
fn only_a_first_success_and_a_renewal_write() {
    let mut state = site();
    let writes =
        |state: &mut TestState, user, is_right| state.decide(&Login { user, is_right }).txn.writes.len();
    assert_eq!([writes(&mut state, "nobody", true), writes(&mut state, "carol", false)], [0, 0]);
    assert_eq!(writes(&mut state, "carol", true), 1);
    log_in(&mut state, "carol");
    assert_eq!(writes(&mut state, "carol", true), 0);
    state.now = state.now.plus_seconds(30 * 86_400);
    assert_eq!([writes(&mut state, "carol", false), writes(&mut state, "carol", true)], [0, 1]);
}

#[test]
fn the_leader_records_token_owners_and_notices_new_namesakes() {
    let mut state = site();
    add_token(&mut state, "T", Some(("guests", "u3")), &["corp"]);
    assert_eq!(run_job(&mut state), ["carol"]);
    assert!(run_job(&mut state).is_empty() && !exists(&state, &Key::Absence("alice".into())));
    assert_eq!(without_staff(&mut state, "carol"), "found");

    state.add_user("staff", "carol", "u7");
    assert_eq!(run_job(&mut state), ["carol"]);
    assert!(run_job(&mut state).is_empty());
    assert_eq!(without_staff(&mut state, "carol"), "unavailable");
}

#[test]
fn nothing_is_stored_while_a_member_could_not_read_it() {
    let mut state = site();
    state.set_format_level(PREVIOUS_LEVEL);
    assert_eq!([log_in(&mut state, "carol"), without_staff(&mut state, "carol")], ["found", "unavailable"]);
}
