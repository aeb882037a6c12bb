//! `forward_server` and `forward_on_no_token`. The connector and API tests cover real replies.

use tessera_core::decide::login::detail::LoginDetail;
use tessera_core::decide::login::validate::Check;
use tessera_core::decide::system::policy::{GetPolicy, ImportPolicy};
use tessera_core::decision::facts::{Answer, ForwardedLogin, Question, RemoteReply, RemoteServer};
use tessera_core::policy::import_export::export;
use tessera_core::record::{Key, Record};
use tessera_core::state::StateRead as _;
use tessera_core::user::PolicyName;

use super::cases;
use super::site::{Site, policy_with_action, request, with_option};

const ACCEPTED: &str = r#"{"result":{"status":true,"value":true}}"#;

/// Builds the forwarded login of a user in realm r1.
fn login(user: &str, pass: &str) -> ForwardedLogin {
    let parameters = vec![("realm".to_owned(), "r1".to_owned())];
    ForwardedLogin {
        client: Some([127, 0, 0, 1].into()),
        user: user.to_owned(),
        pass: pass.into(),
        transaction: None,
        parameters,
        timeout_seconds: None,
        http: Default::default(),
    }
}

fn http_forward_question(url: &str, login: ForwardedLogin) -> Question {
    let servers = vec![RemoteServer::Http { url: url.to_owned(), verify_tls: true }];
    Question::ForwardLogin { servers, login: Box::new(login) }
}

fn radius_forward_question(host: &str, secret: &str, login: ForwardedLogin) -> Question {
    let server = RemoteServer::Radius {
        host: host.to_owned(),
        port: 1812,
        secret: secret.into(),
        nas_identifier: "LinOTP".to_owned(),
        require_message_authenticator: host != "127.0.0.1",
    };
    Question::ForwardLogin { servers: vec![server], login: Box::new(login) }
}

fn http_reply(body: &str) -> Answer {
    Answer::Remote(RemoteReply::Http(body.to_owned()))
}

/// Sets the mock [`Answer`] for a [`Question`], replacing any previous answer.
fn answer(site: &mut Site, question: &Question, answer: Answer) {
    site.state.answers.retain(|(prepared, _)| prepared != question);
    site.state.answers.push((question.clone(), answer));
}

/// Returns the action of a policy as administrators see it.
fn displayed_action(site: &mut Site, name: &str) -> String {
    let request = GetPolicy { name: Some(name.to_owned()), ..GetPolicy::default() };
    site.state.run(&request).unwrap()[0].fields.action.to_string()
}

/// Returns everything that is stored, shown, exported or audited.
fn all_output(site: &mut Site) -> String {
    let policies = site.state.run(&GetPolicy::default()).unwrap();
    let file = export(policies.iter().map(AsRef::as_ref));
    let Some(Record::Policy(record)) =
        site.state.record(&Key::Policy(PolicyName::from("P"))).map(|slot| slot.record)
    else {
        panic!("no policy P")
    };
    format!("{file} {record:?} {:?}", site.state.audit)
}

cases! {
    the_secret_is_stored_and_shown_encrypted(site) {
        site.policy(policy_with_action("forward_server=radius://127.0.0.1:1812/?secret=geheim1"));
        let all = all_output(&mut site);
        assert!(all.contains("encsecret="), "{all}");
        assert!(!all.contains("geheim1"), "{all}");
    }

    the_whole_secret_is_sealed(site) {
        site.policy(policy_with_action("forward_server=radius://radius_server:1812/?secret=kjD28fSER9cW#SS1VlsCCE$#SAGH#$RRVE"));
        let all = all_output(&mut site);
        assert!(!all.contains("kjD28f") && !all.contains("SAGH") && !all.contains("RRVE"), "{all}");
    }

    secret_is_sealed_despite_spaces(site) {
        site.policy(policy_with_action("forward_server = radius://h/?secret=abc"));
        let action = displayed_action(&mut site, "P");
        assert!(action.starts_with("forward_server=radius://h/?encsecret=1%3A"), "{action}");
    }

    sealing_a_secret_leaves_other_actions_alone(site) {
        site.policy(policy_with_action("smstext=\"a,b <otp>\", forward_server=radius://h/?secret=x"));
        assert!(displayed_action(&mut site, "P").starts_with("smstext=\"a,b <otp>\", forward_server=radius://h/?encsecret="));
    }

    displayed_policy_can_be_saved_again(site) {
        site.policy(policy_with_action("forward_server=radius://h/?secret=abc"));
        let before = displayed_action(&mut site, "P");
        site.policy(policy_with_action(&before));
        assert_eq!(displayed_action(&mut site, "P"), before);
        let file = export(site.state.run(&GetPolicy::default()).unwrap().iter().map(AsRef::as_ref));
        site.state.run(&ImportPolicy { file: Some(file), dry_run: false, is_strict: false }).unwrap();
        assert_eq!(displayed_action(&mut site, "P"), before);
    }

    /// The upstream password is stored only in the policy, encrypted.
    the_password_in_a_url_is_sealed_and_sent(site) {
        site.policy(policy_with_action("forward_server=https://me:geheim%40@one/check?x=1").realm("r1"));
        let all = all_output(&mut site);
        assert!(all.contains("https://me@one/check?x=********&encsecret=") && !all.contains("geheim"), "{all}");
        let question = http_forward_question("https://me:geheim%40@one/check", login("hans", "x"));
        answer(&mut site, &question, http_reply(ACCEPTED));
        site.check("hans", "x", true);
        let refusal = site.set(policy_with_action("forward_server=https://me:a,geheim2@one/")).unwrap_err().to_string();
        assert!(refusal.contains("%2C") && !refusal.contains("geheim2"), "{refusal}");
    }

    message_authenticator_is_required_unless_the_url_waives_it(site) {
        for (parameter, expected) in [("", true), ("&allow_unsigned=true", false), ("", false), ("&allow_unsigned=false", true)] {
            site.policy(policy_with_action(&format!("forward_server=radius://h/?secret=x{parameter}")));
            site.state.questions.clear();
            site.check("hans", "x", false);
            let signs = site.state.questions.iter().find_map(|question| {
                let Question::ForwardLogin { servers, .. } = question else { return None };
                let [RemoteServer::Radius { require_message_authenticator: signs, .. }] = &servers[..] else { return None };
                Some(*signs)
            });
            assert_eq!(signs, Some(expected), "{parameter}");
        }
    }

    /// A comma splits the secret during parsing. The part after it must not appear in the error.
    errors_never_contain_the_secret(site) {
        let refusal = site.set(policy_with_action("forward_server=radius://h/?secret=abc,geheim2")).unwrap_err().to_string();
        assert!(refusal.contains("%2C") && !refusal.contains("geheim2"), "{refusal}");
        assert!(!format!("{:?}", site.state.audit).contains("geheim2"));
        let refusal = site.set(policy_with_action("forward_server=radius://h/?secret=\"geheim3")).unwrap_err().to_string();
        assert!(!refusal.contains("geheim3"), "{refusal}");
    }

    /// Sends exactly one upstream request and leaves the local token untouched.
    a_forwarded_login_counts_no_failure_on_the_local_token(site) {
        site.policy(policy_with_action("forward_server=https://remote.example/validate/check").realm("r1"));
        let question = http_forward_question("https://remote.example/validate/check", login("hans", "1234755224"));
        answer(&mut site, &question, http_reply(ACCEPTED));
        site.check("hans", "1234755224", true);
        assert_eq!(site.state.questions.iter().filter(|asked| **asked == question).count(), 1);
        assert_eq!((site.failures("H1"), site.state.usage("H1").next_counter), (0, 1));
        let question = http_forward_question("https://remote.example/validate/check", login("hans", "1234287082"));
        answer(&mut site, &question, http_reply(r#"{"result":{"status":true,"value":false}}"#));
        site.check("hans", "1234287082", false);
        assert_eq!((site.failures("H1"), site.state.usage("H1").next_counter), (0, 1));
        assert_eq!(site.reason(), "Forwarded, result False");
    }

    users_of_other_realms_are_checked_locally(site) {
        site.policy(policy_with_action("forward_server=https://remote.example/validate/check").realm("r2"));
        site.check("hans", "1234755224", true);
    }

    a_radius_server_decides_the_login(site) {
        site.policy(policy_with_action("forward_server=radius://127.0.0.1:1812/?secret=geheim1"));
        let question = radius_forward_question("127.0.0.1", "geheim1", login("hans", "x"));
        for (reply, accepted) in [(RemoteReply::Accepted, true), (RemoteReply::Rejected, false)] {
            answer(&mut site, &question, Answer::Remote(reply));
            site.check("hans", "x", accepted);
        }
        site.state.answers.clear();
        site.check("hans", "x", false);
        assert_eq!(site.reason(), "no answer from the server the login was forwarded to");
        assert_eq!(site.failures("H1"), 0);
    }

    forwarding_can_be_restricted_by_client(site) {
        let secret = "kjD28fSER9cW#SS1VlsCCE$#SAGH#$RRVE";
        let action = format!("forward_server=radius://radius_server:1812/?secret={secret}");
        site.policy(policy_with_action(&action).client("10.1.1.0/24"));
        let login = ForwardedLogin { client: Some([10, 1, 1, 7].into()), ..login("hans", "x") };
        answer(&mut site, &radius_forward_question("radius_server", secret, login), Answer::Remote(RemoteReply::Accepted));
        site.with_client("10.1.1.7").check("hans", "x", true);
        site.with_client("10.1.2.7").check("hans", "x", false).check("hans", "1234755224", true);
    }

    a_policy_that_was_saved_again_still_works(site) {
        site.policy(policy_with_action("forward_server=radius://h/?secret=abc"));
        let shown = displayed_action(&mut site, "P");
        site.policy(policy_with_action(&shown));
        answer(&mut site, &radius_forward_question("h", "abc", login("hans", "x")), Answer::Remote(RemoteReply::Accepted));
        site.check("hans", "x", true);
    }

    user_specific_server_takes_precedence(site) {
        site.policy(policy_with_action("forward_server=https://one/").name("B"));
        site.policy(policy_with_action("forward_server=https://two/").name("A").user("hans"));
        let yes = || http_reply(ACCEPTED);
        answer(&mut site, &http_forward_question("https://two/", login("hans", "x")), yes());
        answer(&mut site, &http_forward_question("https://one/", login("eva", "x")), yes());
        site.check("hans", "x", true).check("eva", "x", true);
    }

    a_radius_challenge_is_passed_on_and_answered(site) {
        site.policy(policy_with_action("forward_server=radius://h/?secret=abc"));
        let challenged = RemoteReply::Challenged { state: "abc".to_owned(), message: "Enter code".to_owned() };
        answer(&mut site, &radius_forward_question("h", "abc", login("hans", "x")), Answer::Remote(challenged));
        let verdict = site.verdict("hans", "x");
        let Some(LoginDetail::Remote(remote_detail)) = verdict.detail.clone() else { panic!("{verdict:?}") };
        assert!(!verdict.accepted());
        assert_eq!(remote_detail, r#"{"message":"Enter code","transactionid":"abc"}"#);
        let mut second = login("hans", "code");
        second.transaction = Some("abc".to_owned());
        second.parameters.extend(["transactionid", "state"].map(|name| (name.to_owned(), "abc".to_owned())));
        answer(&mut site, &radius_forward_question("h", "abc", second), Answer::Remote(RemoteReply::Accepted));
        assert!(site.state.run(&super::site::answer("hans", "code", "abc")).unwrap().accepted());
    }

    details_are_passed_on(site) {
        site.policy(policy_with_action("forward_server=https://one/"));
        site.policy(policy_with_action("detail_on_fail, detail_on_success").name("D").scope("authorization"));
        let question = http_forward_question("https://one/", login("hans", "x"));
        for (value, accepted) in [("false", false), ("true", true)] {
            let body = format!(r#"{{"detail":{{"transactionid":"7"}},"result":{{"status":true,"value":{value}}}}}"#);
            answer(&mut site, &question, http_reply(&body));
            let verdict = site.verdict("hans", "x");
            let remote_detail = Some(LoginDetail::Remote(r#"{"transactionid":"7"}"#.to_owned()));
            assert_eq!((verdict.accepted(), verdict.detail), (accepted, remote_detail));
        }
        let mut second = login("hans", "y");
        second.transaction = Some("7".to_owned());
        for (name, text) in [("transactionid", "7"), ("state", "7"), ("data", "x")] {
            second.parameters.push((name.to_owned(), text.to_owned()));
        }
        answer(&mut site, &http_forward_question("https://one/", second), http_reply(ACCEPTED));
        let request = with_option(super::site::answer("hans", "y", "7"), "data", "x");
        assert!(site.state.run(&with_option(request, "init", "1")).unwrap().accepted());
    }

    a_missing_or_malformed_reply_refuses_the_login(site) {
        site.policy(policy_with_action("forward_server=https://one/"));
        let question = http_forward_question("https://one/", login("hans", "x"));
        for body in ["", "true", "{}", r#"{"result":true}"#, r#"{"result":{"status":false,"value":true}}"#,
            r#"{"result":{"status":true,"value":"true"}}"#, r#"{"result":{"status":true,"value":1}}"#, "<html>"] {
            answer(&mut site, &question, http_reply(body));
            let verdict = site.verdict("hans", "x");
            assert_eq!((verdict.accepted(), verdict.detail), (false, None), "{body}");
        }
        answer(&mut site, &question, Answer::Unavailable("no server can be reached".to_owned()));
        site.check("hans", "x", false);
        assert_eq!(&*site.state.last_audit().info, "application linotp; no server can be reached");
    }

    an_outage_behind_the_server_is_not_a_rejection(site) {
        site.policy(policy_with_action("forward_server=https://one/"));
        for (body, expected) in [
            (r#"{"result":{"status":false,"error":{"code":-311}}}"#, "forward_unavailable"),
            (r#"{"result":{"value":false},"detail":{"reason":"resolver_unavailable"}}"#, "forward_unavailable"),
            (r#"{"result":{"value":false},"detail":{"reason":"wrong_otp"}}"#, "forward_rejected"),
            (r#"{"result":{"status":false,"error":{"code":410}}}"#, "forward_rejected"),
        ] {
            answer(&mut site, &http_forward_question("https://one/", login("hans", "x")), http_reply(body));
            site.check("hans", "x", false);
            assert_eq!(site.state.last_audit().failure_reason().unwrap().code(), expected, "{body}");
        }
    }

    certificates_are_verified_unless_the_policy_says_otherwise(site) {
        for (url, verifies) in [("https://one/", true), ("https://one/?verify_ssl_certificate=false", false)] {
            site.policy(policy_with_action(&format!("forward_server={url}")));
            let server = RemoteServer::Http { url: "https://one/".to_owned(), verify_tls: verifies };
            let question = Question::ForwardLogin { servers: vec![server], login: login("hans", "x").into() };
            site.check("hans", "x", false);
            assert_eq!(site.state.questions.last(), Some(&question), "the query itself is not sent");
        }
    }

    credentials_are_forwarded_as_received(site) {
        site.policy(policy_with_action("forward_server=https://one/, otppin=1"));
        answer(&mut site, &http_forward_question("https://one/", login("hans", "a b+c")), http_reply(ACCEPTED));
        site.check("hans", "a b+c", true);
        assert_eq!(site.password_checks(), 0);
    }

    forwarding_needs_a_password(site) {
        site.policy(policy_with_action("forward_server=https://one/"));
        let check = Check { pass: None, ..request("hans", "") };
        assert!(!site.state.run(&check).unwrap().accepted());
        assert!(!site.state.questions.iter().any(|asked| matches!(asked, Question::ForwardLogin { .. })));
    }

    servers_with_an_undecryptable_secret_are_skipped(site) {
        let foreign = format!("1%3A{}%3A{}", "00".repeat(12), "00".repeat(20));
        let action = format!("forward_server=radius://one/?encsecret={foreign} radius://two https://three/");
        site.policy(policy_with_action(&action)).check("hans", "x", false);
        assert_eq!(site.state.questions.last(), Some(&http_forward_question("https://three/", login("hans", "x"))));
        let info = &site.state.last_audit().info;
        assert!(info.contains("decrypt the secret of RADIUS server one") && info.contains("server two has no secret"), "{info}");
    }

    unknown_users_are_not_forwarded(site) {
        site.policy(policy_with_action("forward_server=radius://h/?secret=x")).check("nobody", "x", false);
        assert_eq!(site.reason(), "User not found");
    }

    forwarding_does_not_consult_passthru(site) {
        site.policy(policy_with_action("forward_server=radius://h/?secret=x, passthru")).check("eva", "pw-eva", false);
        assert_eq!(site.password_checks(), 0);
    }

    a_server_with_an_unknown_scheme_refuses_the_login(site) {
        site.policy(policy_with_action("forward_server=ftp://x")).check("hans", "1234755224", false);
    }

    a_user_with_a_token_is_checked_locally(site) {
        site.policy(policy_with_action("forward_server=radius://127.0.0.1:1812/?secret=geheim1, forward_on_no_token"));
        site.check("hans", "1234755224", true);
    }

    a_user_with_a_disabled_token_is_not_forwarded(site) {
        site.policy(policy_with_action("forward_server=radius://127.0.0.1:1812/?secret=geheim1, forward_on_no_token"));
        site.state.change_token("H1", |token| token.active = false);
        site.check("hans", "1234755224", false);
        assert_eq!(site.reason(), "Token inactive");
    }

    a_user_without_a_token_is_forwarded(site) {
        site.policy(policy_with_action("forward_server=radius://h/?secret=x, forward_on_no_token"));
        answer(&mut site, &radius_forward_question("h", "x", login("eva", "x")), Answer::Remote(RemoteReply::Accepted));
        site.check("eva", "x", true).check("eva", "y", false);
    }

    forward_on_no_token_set_to_false_forwards_all_users(site) {
        site.policy(policy_with_action("forward_server=radius://h/?secret=x, forward_on_no_token=0"));
        answer(&mut site, &radius_forward_question("h", "x", login("hans", "x")), Answer::Remote(RemoteReply::Accepted));
        site.check("hans", "x", true).check("hans", "1234755224", false);
    }

    forward_on_no_token_can_be_restricted_by_user(site) {
        site.enroll("E1", "1234", "eva", "");
        site.policy(policy_with_action("forward_server=radius://h/?secret=x")).policy(policy_with_action("forward_on_no_token").name("B").user("hans"));
        answer(&mut site, &radius_forward_question("h", "x", login("eva", "x")), Answer::Remote(RemoteReply::Accepted));
        site.check("hans", "1234755224", true).check("eva", "x", true).check("eva", "1234755224", false);
    }

    server_and_condition_can_be_in_separate_policies(site) {
        site.policy(policy_with_action("forward_on_no_token=1")).policy(policy_with_action("forward_server=radius://h/?secret=x").name("B"));
        answer(&mut site, &radius_forward_question("h", "x", login("eva", "x")), Answer::Remote(RemoteReply::Accepted));
        site.check("hans", "1234755224", true).check("eva", "x", true);
    }

    authorize_comes_before_forwarding(site) {
        site.policy(policy_with_action("forward_server=radius://h/?secret=x"));
        site.policy(policy_with_action("authorize").name("A").scope("authorization").client("10.0.0.0/8"));
        site.check("hans", "1234755224", false);
        assert!(site.reason().contains("not authorized"), "{}", site.reason());
    }

    without_a_server_nothing_is_forwarded(site) {
        site.policy(policy_with_action("forward_on_no_token")).check("eva", "x", false);
        assert_eq!(site.reason(), "User has no tokens assigned");
    }

    forward_on_no_token_beats_passthru(site) {
        site.policy(policy_with_action("forward_on_no_token, passthru, forward_server=radius://h/?secret=x"));
        answer(&mut site, &radius_forward_question("h", "x", login("eva", "pw-eva")), Answer::Remote(RemoteReply::Rejected));
        site.check("eva", "pw-eva", false);
        assert_eq!(site.reason(), "Forwarded, result False");
    }
}
