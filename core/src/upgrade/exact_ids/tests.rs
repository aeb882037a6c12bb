use super::*;
use crate::decide::directory::user::KnownUser;
use crate::decide::fixtures::{add_token, exists, owner_of};
use crate::decide::person::enrollment::Enrollment;
use crate::decide::system::doctor::check_tokens;
use crate::decide::test_state::TestState;
use crate::record::{BlockV1, Record, RequiredFactorV1, TokenTrustV1};

/// Alice and Bob share the damaged ID `u?`, and Dave has `v?` to himself.
fn state() -> TestState {
    let mut state = TestState::with_users();
    state.add_user("staff", "Dave", "v1");
    for (position, former) in [(0, "u?"), (1, "u?"), (3, "v?")] {
        Arc::make_mut(&mut state.directory[position].entry).former_id = Some(former.into());
    }
    state
}

fn add(state: &mut TestState, serial: &str, id: &str, login: Option<&str>) {
    add_token(state, serial, Some(("staff", id)), &["corp"]);
    let trust = TokenTrustV1 { login: login.map(Into::into), ..TokenTrustV1::default() };
    state.put(Key::TokenTrust(serial.into()), Record::TokenTrust(Arc::new(trust)));
}

/// The audit log contradicts the recorded logins of the `disputed` tokens.
fn migrate(state: &mut TestState, disputed: &[&str]) {
    for mut repair in state.run(&FindDamagedIds(TestState::spec("staff"))).unwrap() {
        repair.claims.retain(|serial, (_, query)| query.is_none() || !disputed.contains(&serial.as_str()));
        state.run(&repair).unwrap();
    }
}

fn owner(state: &TestState, serial: &str) -> String {
    state.token(serial).owner.as_ref().unwrap().user_id.to_string()
}

fn suspended(state: &TestState) -> Vec<String> {
    match &check_tokens(state, true)[..] {
        [] => Vec::new(),
        [finding] if finding.code == "token_owner_unknown" => finding.names.clone(),
        other => panic!("{other:?}"),
    }
}

#[derive(Debug)]
struct Standing(Arc<UserEntry>);

impl Request for Standing {
    type Reply = &'static str;

    fn decide(&self, cx: &mut Context<'_>) -> Result<&'static str, Stop> {
        let owner = self.0.account_in(&TestState::spec("staff"));
        let user = KnownUser::new(Arc::clone(&self.0), owner, "corp".into(), "");
        if block::find(cx, &user)?.is_some() {
            return Ok("blocked");
        }
        Ok(if Enrollment::load(cx, &user)?.needs_factor() { "needs a factor" } else { "new" })
    }
}

/// Returns the standing of Alice, Bob and Dave.
fn standings(state: &mut TestState) -> [&'static str; 3] {
    [0, 1, 3].map(|position| {
        let entry = Arc::clone(&state.directory[position].entry);
        state.run(&Standing(entry)).unwrap()
    })
}

#[test]
fn tokens_follow_their_recorded_login_and_others_are_suspended() {
    let mut state = state();
    let tokens = [
        ("ALICE", "u?", Some("alice"), "u1"),
        ("BOB", "u?", Some("bob"), "u2"),
        ("DAVE", "v?", Some("dave"), "v1"),
        ("DISPUTED", "u?", Some("bob"), "u?"),
        ("LEAVER", "v?", Some("erin"), "v?"),
        ("NAMELESS", "u?", None, "u?"),
        ("ORPHAN", "w?", Some("alice"), "w?"),
    ];
    for (serial, id, login, _) in tokens {
        add(&mut state, serial, id, login);
    }
    migrate(&mut state, &["DISPUTED"]);
    let rows = state.audit.len();
    // A second run changes nothing, even if the audit rows have expired since.
    migrate(&mut state, &[]);
    assert_eq!(state.audit.len(), rows);
    for (serial, _, _, expected) in tokens {
        assert_eq!(owner(&state, serial), expected, "{serial}");
    }
    assert_eq!(suspended(&state), ["DISPUTED", "LEAVER", "NAMELESS"]);
}

#[test]
fn possible_owners_need_a_factor_until_the_token_has_moved() {
    let mut state = state();
    add(&mut state, "ALICE", "u?", Some("alice"));
    add(&mut state, "NAMELESS", "v?", None);
    assert_eq!(standings(&mut state), ["needs a factor"; 3]);
    migrate(&mut state, &[]);
    assert_eq!(standings(&mut state), ["needs a factor", "new", "needs a factor"]);
}

#[test]
fn the_real_holder_of_a_damaged_id_keeps_only_their_own_tokens() {
    let mut state = state();
    state.add_user("staff", "erin", "v?");
    for (serial, login) in [("DAVE", "dave"), ("ERIN", "erin"), ("LEAVER", "frank")] {
        add(&mut state, serial, "v?", Some(login));
    }
    migrate(&mut state, &[]);
    assert_eq!(["DAVE", "ERIN"].map(|serial| owner(&state, serial)), ["v1", "v?"]);
    assert_eq!(suspended(&state), ["LEAVER"]);
}

#[test]
fn blocks_and_required_factors_continue_to_apply() {
    let mut state = state();
    let (shared, single) = (owner_of("staff", "u?"), owner_of("staff", "v?"));
    let realms = [("corp".into(), BlockV1 { at: state.now, by: "root".into() })].into();
    let blocks = BlocksV1 { owner: shared.clone(), login: "alice".into(), realms };
    state.put(Key::Blocks(shared.key_text()), Record::Blocks(Arc::new(blocks)));
    state.put(Key::Suspensions, Record::Increment);
    let factor = RequiredFactorV1 {
        owner: single.clone(),
        login: "".into(),
        removed_in: vec!["corp".into()],
        upstream_in: Vec::new(),
        blocked_in: Vec::new(),
    };
    state.put(Key::RequiredFactor(single.key_text()), Record::RequiredFactor(Arc::new(factor)));
    assert_eq!(standings(&mut state), ["blocked", "blocked", "needs a factor"]);
    migrate(&mut state, &[]);
    assert_eq!(standings(&mut state), ["blocked", "blocked", "needs a factor"]);
    assert!(!exists(&state, &Key::Blocks(shared.key_text())));
    assert!(!exists(&state, &Key::RequiredFactor(single.key_text())));
}
