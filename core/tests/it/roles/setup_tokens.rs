//! Setup tokens end with their issuer.

use tessera_core::decide::cluster::key_rotation::SwitchKey;
use tessera_core::decide::cluster::node_registry::{InitNodeRegistry, RegisterNode, RetireNode};
use tessera_core::decide::cluster::setup_issuers::keys_without_node;
use tessera_core::decide::cluster::setup_token::RedeemSetupToken;
use tessera_core::decide::system::doctor::Severity;
use tessera_core::secret::{KeyId, SecretText};

use super::*;

fn register(node: u64, token: Option<SecretText>) -> RegisterNode {
    RegisterNode {
        node,
        incarnation: [1; 16],
        token,
        raft_addr: format!("otp{node}:7580"),
        api_url: String::new(),
    }
}

/// The local administrator `eve` and the members of [`GROUP`] are Owners.
fn issued_by(login: &str, password: &str) -> (TestState, SecretText) {
    let mut state = cluster();
    state.run(&InitNodeRegistry { bootstrap_node: register(1, None), expected: vec![] }).unwrap();
    add(&mut state, "eve", role("owner", "*")).unwrap();
    assign(&mut state, &group(GROUP), "owner", "*").unwrap();
    sign_in(&mut state, login, password).unwrap();
    let token = state.run(&IssueSetupToken::default()).unwrap().token;
    as_local(&mut state, "admin");
    (state, token)
}

fn redeem(state: &mut TestState, token: &SecretText) -> Result<u64, Refusal> {
    state.caller.administrator = None;
    state.run(&RedeemSetupToken { token: token.clone(), raft_addr: "otp2:7580".into() })
}

#[test]
fn a_token_stays_revoked_when_its_issuer_is_recreated_or_promoted_again() {
    let (mut state, token) = issued_by("eve", LOCAL_PASSWORD);
    remove_admin(&mut state, "eve").unwrap();
    add(&mut state, "eve", role("owner", "*")).unwrap();
    assert_fails(redeem(&mut state, &token), "revoked");
    for (interim_role, is_valid) in [("administrator", false), ("owner", true)] {
        let (mut state, token) = issued_by("eve", LOCAL_PASSWORD);
        for name in [interim_role, "owner"] {
            assign(&mut state, &Holder::Local("eve".into()), name, "*").unwrap();
        }
        assert_eq!(redeem(&mut state, &token).is_ok(), is_valid);
    }
}

#[test]
fn a_directory_issuer_is_checked_at_redemption() {
    let (mut state, token) = issued_by("alice", "alice-password");
    state.unavailable_resolvers.insert(TestState::spec("staff"));
    remove_admin(&mut state, "eve").unwrap();
    assert_fails(redeem(&mut state, &token), "unavailable");
    state.unavailable_resolvers.clear();

    let alice = state.directory[0].clone();
    Arc::make_mut(&mut state.directory[0].entry).user_id = "u9".into();
    assert_fails(redeem(&mut state, &token), "no longer an Owner");
    state.directory[0] = alice.clone();
    state.directory[0].set_groups(&[]);
    assert_fails(redeem(&mut state, &token), "no longer an Owner");
    state.directory[0] = alice;
    assert_eq!(redeem(&mut state, &token), Ok(2));
}

#[test]
fn released_keys_are_reported_until_the_node_joins_or_the_key_is_rotated() {
    let reported = |state: &TestState| {
        keys_without_node(state, state.now).iter().map(|finding| finding.severity).collect::<Vec<_>>()
    };
    for joins in [true, false] {
        let (mut state, token) = issued_by("eve", LOCAL_PASSWORD);
        assert_eq!(reported(&state), []);
        redeem(&mut state, &token).unwrap();
        assert_eq!(reported(&state), [Severity::Warning]);
        if joins {
            state.run(&register(2, Some(token))).unwrap();
        } else {
            state.run(&RetireNode { node: 2 }).unwrap();
            assert_eq!(reported(&state), [Severity::Serious]);
            state.keyring.add(KeyId(2), &[8; 32]);
            state.run(&SwitchKey { to: KeyId(2) }).unwrap();
        }
        assert_eq!(reported(&state), []);
    }
}
