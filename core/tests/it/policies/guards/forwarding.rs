//! Forwarding a login must not weaken it.

use tessera_core::decide::tokens::losttoken::LostToken;
use tessera_core::decision::facts::{Answer, ForwardedLogin, Question, RemoteReply};
use tessera_core::record::{FirstFactor, TokenType};

use super::applications::application;
use super::*;
use crate::policies::site::{HOTP_CODES, pin_and_otp, request, with_option};
use crate::policies::undo::remove;
use crate::tokens::serial_request;

pub(super) const FORWARD: &str = "forward_server=https://old.example.org/";

fn forwarded(site: &mut Site, entry: EntryPoint, check: Check) -> ForwardedLogin {
    site.state.questions.clear();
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

impl Site {
    /// Runs a login while the old server accepts the inputs that `accepts` likes, and rejects all others.
    pub(super) fn with_old_server(
        &mut self,
        accepts: impl Fn(&str) -> bool,
        log_in: impl Fn(&mut Self) -> bool,
    ) -> bool {
        let known = self.state.answers.len();
        loop {
            self.state.questions.clear();
            let is_accepted = log_in(self);
            let is_new = |asked: &&Question| {
                matches!(asked, Question::ForwardLogin { .. })
                    && self.state.answers.iter().all(|(old, _)| old != *asked)
            };
            let Some(question) = self.state.questions.iter().find(is_new).cloned() else {
                self.state.answers.truncate(known);
                return is_accepted;
            };
            let is_liked =
                matches!(&question, Question::ForwardLogin { login, .. } if accepts(login.pass.expose()));
            let reply = if is_liked { RemoteReply::Accepted } else { RemoteReply::Rejected };
            self.state.answers.push((question, Answer::Remote(reply)));
        }
    }

    fn passes_any_server(&mut self, user: &str, pass: &str) -> bool {
        self.with_old_server(|_| true, |site| site.verdict(user, pass).accepted())
    }
}

#[test]
fn an_application_gets_both_of_its_factors_whatever_the_old_server_accepts() {
    for (factor, right, wrong) in [(FirstFactor::Password, PASSWORD, PIN), (FirstFactor::Pin, PIN, PASSWORD)]
    {
        for policy in [FORWARD, &format!("{FORWARD}, forward_learn")] {
            let mut site = site();
            application(site.policy(policy_with_action(policy)), "vpn", |vpn| vpn.first_factor = factor);
            for pass in ["", right, HOTP_CODES[0], &[wrong, HOTP_CODES[1]].concat()] {
                assert!(!site.passes_any_server("hans", pass), "{factor:?} {pass}");
            }
            let both = [right, HOTP_CODES[2]].concat();
            assert!(!site.with_old_server(|_| false, |site| site.verdict("hans", &both).accepted()));
            assert!(
                site.passes_any_server("hans", &both) && !site.passes_any_server("hans", &both),
                "{factor:?}"
            );
        }
    }
}

#[test]
fn an_application_that_checks_the_password_gets_a_code() {
    let mut site = site();
    application(site.policy(policy_with_action(FORWARD)), "ssh", |ssh| {
        ssh.first_factor = FirstFactor::Application;
    });
    for (pass, is_accepted) in [("", false), (PASSWORD, false), (HOTP_CODES[0], true)] {
        assert_eq!(site.passes_any_server("hans", pass), is_accepted, "{pass}");
    }
}

#[test]
fn an_old_server_without_pins_gets_the_code_alone() {
    let mut site = site();
    application(site.policy(policy_with_action(FORWARD)), "vpn", |_| ());
    for (password, is_accepted) in [("wrong", false), (PASSWORD, true)] {
        let log_in = |site: &mut Site| site.verdict("hans", &[password, HOTP_CODES[0]].concat()).accepted();
        assert_eq!(site.with_old_server(|pass| pass == HOTP_CODES[0], log_in), is_accepted);
    }
}

#[test]
fn a_forwarded_code_must_be_known_to_be_of_a_chosen_method() {
    for (method, code, is_accepted) in [
        (Some(TokenType::Totp), HOTP_CODES[0], false),
        (Some(TokenType::Hmac), "000000", false),
        (Some(TokenType::Hmac), HOTP_CODES[0], true),
        (None, "000000", true),
    ] {
        let mut site = site();
        application(site.policy(policy_with_action(FORWARD)), "vpn", |vpn| {
            vpn.methods = method.map(|one| vec![one]);
        });
        assert_eq!(
            site.passes_any_server("hans", &[PASSWORD, code].concat()),
            is_accepted,
            "{method:?} {code}"
        );
    }
}

#[test]
fn removing_the_last_token_stops_the_forwarding_except_under_linotps_rules() {
    let mut site = site();
    application(site.policy(policy_with_action(FORWARD)), "vpn", |_| ());
    trust::by_admin(&mut site, &remove("H1"));
    let key = site.state.caller.application_key;
    for (counter, key, is_accepted) in [(0, key, false), (1, None, true), (2, key, false)] {
        site.state.caller.application_key = key;
        assert_eq!(site.passes_any_server("hans", &[PASSWORD, HOTP_CODES[counter]].concat()), is_accepted);
    }
    assert!(site.passes_any_server("eva", "pw-eva123456"), "she has never had a token here");
}

#[test]
fn an_applications_login_by_serial_is_forwarded_for_the_owner() {
    let mut site = site();
    application(site.policy(policy_with_action(FORWARD)), "vpn", |_| ());
    let log_in = |site: &mut Site| site.check_s("H1", &[PASSWORD, HOTP_CODES[0]].concat()).unwrap();
    assert!(!site.with_old_server(|_| false, log_in) && site.with_old_server(|_| true, log_in));
    let by_serial = serial_request("H1", &[PASSWORD, HOTP_CODES[1]].concat()).0;
    assert_eq!(forwarded(&mut site, EntryPoint::Validate, by_serial).user, "hans");
}

const DUO: &str = "forward_server=https://duo.example.org/, forward_on_no_token, forward_push";

#[test]
fn a_service_that_pushes_gets_the_right_password_with_any_answer() {
    let mut site = site();
    application(site.policy(policy_with_action(DUO)), "vpn", |_| ());
    let yubikey = format!(",{}", "cb".repeat(22));
    for answer in ["", ",push", ",Phone2", ",123456", ",123456789", &yubikey] {
        let (right, wrong) = (format!("pw-eva{answer}"), format!("wrong{answer}"));
        let sent = forwarded(&mut site, EntryPoint::Validate, request("eva", &right));
        assert_eq!((sent.pass.expose(), sent.timeout_seconds), (right.as_str(), Some(60)));
        assert!(site.passes_any_server("eva", &right) && !site.passes_any_server("eva", &wrong), "{answer}");
        assert!(!site.with_old_server(|_| false, |site| site.verdict("eva", &right).accepted()), "{answer}");
    }
    for input in ["pw-eva,anything", ",push", "pw-eva123456"] {
        assert!(!site.passes_any_server("eva", input), "{input}");
    }
    assert!(!site.passes_any_server("hans", PASSWORD), "he has a token here");
}

#[test]
fn a_service_that_pushes_gets_two_fields_joined_by_a_comma() {
    let mut site = site();
    application(site.policy(policy_with_action(DUO)), "vpn", |_| ());
    for (answer, expected) in [("", "pw-eva"), ("phone", "pw-eva,phone"), ("1234567", "pw-eva,1234567")] {
        let check = request("eva", &static_challenge("pw-eva", answer));
        assert_eq!(forwarded(&mut site, EntryPoint::Validate, check).pass.expose(), expected);
    }
}

#[test]
fn only_the_server_of_the_policy_with_forward_push_may_accept_a_password() {
    for general in [DUO, "forward_push"] {
        let mut site = site();
        site.policy(policy_with_action(general))
            .policy(policy_with_action(FORWARD).name("personal").user("eva"));
        application(&mut site, "vpn", |_| ());
        assert!(!site.passes_any_server("eva", "pw-eva"), "{general}");
        assert!(site.passes_any_server("eva", "pw-eva123456"), "{general}");
    }
}
