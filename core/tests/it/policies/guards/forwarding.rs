//! Forwarding a login must not weaken it.

use tessera_core::decide::tokens::losttoken::LostToken;
use tessera_core::decision::facts::{ForwardedLogin, Question, RemoteReply};

use super::*;
use crate::policies::site::{HOTP_CODES, pin_and_otp, request, with_option};

pub(super) const FORWARD: &str = "forward_server=https://old.example.org/";

fn forwarded(site: &mut Site, entry: EntryPoint, check: Check) -> ForwardedLogin {
    site.log_in_at(entry, check);
    let mut asked = site.state.questions.drain(..);
    asked
        .find_map(
            |question| if let Question::ForwardLogin { login, .. } = question { Some(*login) } else { None },
        )
        .unwrap()
}

#[test]
fn method_that_the_user_types_is_not_forwarded() {
    let mut site = site();
    site.policy(policy_with_action(FORWARD));
    for entry in LOGIN_ENTRY_POINTS {
        for method in ["phone", "sms", "email", "push"] {
            let login = forwarded(&mut site, entry, request("hans", &static_challenge(PASSWORD, method)));
            assert_eq!(login.parameters, [("realm".to_owned(), "r1".to_owned())], "{entry:?} {method}");
        }
    }
}

#[test]
fn real_client_address_is_forwarded_instead_of_a_claimed_one() {
    let mut site = site();
    site.policy(policy_with_action(FORWARD)).with_client("203.0.113.9");
    for entry in LOGIN_ENTRY_POINTS {
        let login = forwarded(&mut site, entry, with_option(request("hans", PASSWORD), "client", "10.0.0.1"));
        assert_eq!((login.client, login.parameters.len()), (Some([203, 0, 113, 9].into()), 1), "{entry:?}");
    }
}

#[test]
fn otp_that_was_used_here_is_not_forwarded() {
    let mut site = site();
    site.policy(policy_with_action(FORWARD)).allow(RECOMMENDED_POLICY);
    let (mut session, _) = site.start_sign_in(SessionKind::Userservice, "hans", "", false).unwrap();
    assert!(site.step(&mut session, VerifyStep::Answer(HOTP_CODES[0].into()), Some("H1"), None).accepted);
    assert_eq!(site.check_s("H1", &pin_and_otp(1)), Ok(true));
    for (counter, accepted) in [(0, false), (1, false), (2, true)] {
        site.mock_old_server(("hans", "r1"), &pin_and_otp(counter), RemoteReply::Accepted);
        site.check("hans", &pin_and_otp(counter), accepted);
    }
}

#[test]
fn token_that_is_disabled_here_does_not_work_through_the_old_server() {
    let mut site = site();
    site.policy(policy_with_action(FORWARD)).init(&device_init_request("sms", "S1", "r1")).unwrap();
    for pass in [&pin_and_otp(0), "another token"] {
        site.mock_old_server(("hans", "r1"), pass, RemoteReply::Accepted);
    }
    site.state.change_token("H1", |token| token.active = false);
    site.check("hans", &pin_and_otp(0), false).check("hans", "another token", true);
    site.state.change_token("S1", |token| token.active = false);
    site.check("hans", "another token", false);
}

#[test]
fn disabled_token_is_recognized_beyond_its_window() {
    let mut site = site();
    site.policy(policy_with_action(FORWARD)).init(&device_init_request("sms", "S1", "r1")).unwrap();
    site.state.change_token("H1", |token| (token.active, token.count_window) = (false, 1));
    site.mock_old_server(("hans", "r1"), &pin_and_otp(3), RemoteReply::Accepted);
    site.check("hans", &pin_and_otp(3), false);
}

#[test]
fn loss_during_a_migration_switches_the_user_to_local_tokens() {
    let mut site = site();
    site.policy(policy_with_action(&format!("{FORWARD}, forward_learn")));
    site.mock_old_server(("hans", "r1"), "1234000000", RemoteReply::Accepted);
    site.check("hans", "1234000000", true);
    let lost = LostToken { serial: Some("H1".to_owned()), ..LostToken::default() };
    let replacement = site.as_admin("superadmin").state.run(&lost).unwrap();
    site.state.caller.administrator = None;
    site.check("hans", "1234000000", false).check(
        "hans",
        &[PIN, replacement.password.expose()].concat(),
        true,
    );
}
