//! The server that issues a challenge checks its answer, and only for the login that opened it.

use serde_json::{Value, json};
use tessera_core::decide::login::privacyidea::{PollTransaction, TriggerChallenge};
use tessera_core::decide::login::transaction::{CheckStatus, CheckTransaction, TransactionVerdict};
use tessera_core::decide::login::validate::Check;
use tessera_core::decision::facts::{Answer, ForwardedLogin, Question, RemoteReply};
use tessera_core::decision::upstream_request::{Endpoint, PluginRequest};

use super::forwarding::FORWARD;
use super::*;
use crate::policies::site::{HOTP_CODES, answer, request, with_option};

const ID: &str = "01234567890123456789";

fn forwarding_site() -> Site {
    let mut site = site();
    site.policy(policy_with_action(FORWARD));
    site
}

fn reply(value: bool, detail: &Value) -> Value {
    json!({ "result": { "status": true, "value": value }, "detail": detail })
}

/// Runs `step` during an outage to learn what it forwards, and again with the server's reply.
fn exchange<T>(site: &mut Site, reply: &Value, step: impl Fn(&mut Site) -> T) -> Option<(ForwardedLogin, T)> {
    site.state.questions.clear();
    step(site);
    let question =
        site.state.questions.drain(..).find(|asked| matches!(asked, Question::ForwardLogin { .. }))?;
    site.state.answers.push((question.clone(), Answer::Remote(RemoteReply::Http(reply.to_string()))));
    let result = step(site);
    site.state.answers.pop();
    let Question::ForwardLogin { login, .. } = question else { return None };
    Some((*login, result))
}

fn is_forwarded<T>(site: &mut Site, step: impl Fn(&mut Site) -> T) -> bool {
    exchange(site, &reply(false, &json!({})), step).is_some()
}

fn open_challenge(site: &mut Site, entry: EntryPoint, check: &Check) {
    let challenge = reply(false, &json!({ "transactionid": ID }));
    exchange(site, &challenge, |site| site.log_in_at(entry, check.clone())).unwrap();
}

#[test]
fn challenge_that_was_triggered_here_is_answered_here_once() {
    let mut site = forwarding_site();
    let id =
        transaction(&site.as_admin("superadmin").state.run(&TriggerChallenge(request("hans", ""))).unwrap());
    site.state.caller.administrator = None;
    for (entry, user, accepted) in [
        (EntryPoint::Validate, "hans", false),
        (EntryPoint::Plugin, "eva", false),
        (EntryPoint::Plugin, "hans", true),
        (EntryPoint::Plugin, "hans", false),
    ] {
        assert_eq!(
            site.log_in_at(entry, answer(user, HOTP_CODES[0], &id)).accepted(),
            accepted,
            "{entry:?} {user}"
        );
    }
}

#[test]
fn challenge_that_was_requested_by_serial_does_not_avoid_the_server() {
    let mut site = forwarding_site();
    site.init(&device_init_request("sms", "S1", "r1")).unwrap();
    let id = site.challenge(&Check {
        serial: Some("S1".to_owned()),
        user: UserParams::default(),
        ..request("", PIN)
    });
    let check = answer("hans", &site.received_code(), &id);
    assert!(is_forwarded(&mut site, |site| site.state.run(&check)));
}

#[test]
fn resolver_outage_does_not_let_a_login_by_serial_avoid_the_server() {
    let mut site = forwarding_site();
    site.state.set("privacyidea_login_names", "True");
    site.init(&init_request("H1", PIN, "hans", "r1")).unwrap();
    let check = Check {
        serial: Some("H1".to_owned()),
        user: UserParams::default(),
        ..request("", &format!("{PIN}{}", HOTP_CODES[0]))
    };
    let login = PrivacyideaCheck { credential: Credential::UserOrSerial(check), supports_offline: false };
    assert!(is_forwarded(&mut site, |site| site.state.run(&login)));
    site.state.unavailable_resolvers.insert(TestState::spec("res1"));
    assert!(matches!(site.state.run(&login), Err(Refusal::Unavailable(_))));
}

#[test]
fn service_account_goes_only_to_its_own_server_and_a_failure_is_an_error() {
    let mut site = site();
    site.policy(policy_with_action(
        "forward_server=https://other/ https://old/?service_account=a&secret=geheim",
    ));
    let trigger =
        |site: &mut Site| site.as_admin("superadmin").state.run(&TriggerChallenge(request("hans", "")));
    assert!(matches!(trigger(&mut site), Err(Refusal::Unavailable(_))));
    let asked = format!("{:?}", site.state.questions);
    assert!(asked.contains("//old/") && !asked.contains("//other/") && !asked.contains("geheim"), "{asked}");
    let denied = json!({ "result": { "status": false, "error": { "code": 303 } } });
    assert!(matches!(exchange(&mut site, &denied, trigger), Some((_, Err(Refusal::Unavailable(_))))));
}

#[test]
fn assertion_is_forwarded_only_for_the_user_who_was_challenged() {
    let mut site = forwarding_site();
    open_challenge(&mut site, EntryPoint::Plugin, &request("hans", PIN));
    // A rejection that repeats the transaction does not hand it over.
    open_challenge(&mut site, EntryPoint::Plugin, &answer("eva", "x", ID));
    let webauthn = vec![("credentialid".to_owned(), "AA".to_owned())];
    let plugin = Some(Box::new(PluginRequest { webauthn, ..PluginRequest::default() }));
    for (user, id, expected) in [("hans", ID, true), ("", ID, true), ("eva", ID, false), ("hans", "7", false)]
    {
        let check = Check { plugin: plugin.clone(), ..answer(user, "", id) };
        assert_eq!(
            is_forwarded(&mut site, |site| site.log_in_at(EntryPoint::Plugin, check.clone())),
            expected,
            "{user} {id}"
        );
    }
}

#[test]
fn options_that_skip_a_factor_are_withheld() {
    for option in ["otponly", "cancel_enrollment", "credentialid"] {
        let check = with_option(request("hans", "x"), option, "1");
        let (sent, _) = exchange(&mut forwarding_site(), &json!({}), |site| site.state.run(&check)).unwrap();
        assert_eq!(sent.parameters, [("realm".to_owned(), "r1".to_owned())]);
    }
}

#[test]
fn browser_polls_the_server_that_the_logins_client_selected() {
    let mut site = site();
    site.policy(policy_with_action(FORWARD).client("10.0.0.1")).with_client("10.0.0.1");
    let poll = |site: &mut Site| site.state.run(&PollTransaction(ID.to_owned()));
    assert!(!is_forwarded(&mut site, poll));
    open_challenge(&mut site, EntryPoint::Plugin, &request("hans", PIN));
    assert!(matches!(poll(site.with_client("203.0.113.9")), Err(Refusal::Unavailable(_))));
    for (status, expected) in [("pending", None), ("accept", Some(true)), ("declined", Some(false))] {
        let reply = reply(status == "accept", &json!({ "challenge_status": status }));
        assert_eq!(exchange(&mut site, &reply, poll).unwrap().1, Ok(expected));
    }
}

#[test]
fn check_t_answers_for_the_user_who_opened_the_challenge_at_validate() {
    let check = CheckTransaction(Check {
        transaction_id: Some(format!("{ID}.01")),
        pass: Some("1".into()),
        ..Check::default()
    });
    let (mut site, check_t) = (forwarding_site(), |site: &mut Site| site.state.run(&check).unwrap());
    open_challenge(&mut site, EntryPoint::Radius, &request("hans", PIN));
    assert!(!is_forwarded(&mut site, check_t));
    open_challenge(&mut site, EntryPoint::Validate, &request("hans", PIN));
    for value in [false, true] {
        let (sent, result) = exchange(&mut site, &reply(value, &json!({})), check_t).unwrap();
        assert_eq!((sent.user.as_str(), &sent.transaction), ("hans", &check.0.transaction_id));
        assert!(matches!(result, TransactionVerdict::Checked { verdict, .. } if verdict.accepted() == value));
    }
}

#[test]
fn setrealm_forwards_no_answer_to_a_challenge_from_before_a_block() {
    let mut site = forwarding_site();
    site.policy(policy_with_action("setrealm=r12").name("S").scope("authorization").realm("r1"));
    open_challenge(&mut site, EntryPoint::Validate, &request("hans", PIN));
    let respond = |site: &mut Site| site.state.run(&answer("hans", "1", ID));
    assert!(is_forwarded(&mut site, respond));
    blocks::set_blocked(&mut site, "hans@r1", true);
    assert!(!is_forwarded(&mut site, respond));
}

#[test]
fn answered_challenge_is_hidden_from_other_users_and_for_disabled_tokens() {
    let mut site = forwarding_site();
    open_challenge(&mut site, EntryPoint::Validate, &request("hans", PIN));
    let status = |user: &str| CheckStatus {
        transaction_id: Some(ID.to_owned()),
        pass: Some(PIN.into()),
        user: UserParams::login(user),
        ..CheckStatus::default()
    };
    assert!(!is_forwarded(&mut site, |site| site.state.run(&status("eva"))));
    let answered =
        reply(true, &json!({ "transactions": { ID: { "valid_tan": true, "token": { "serial": "H1" } } } }));
    for is_active in [true, false] {
        site.state.change_token("H1", |token| token.active = is_active);
        let (sent, found) = exchange(&mut site, &answered, |site| site.state.run(&status("hans"))).unwrap();
        assert_eq!((sent.http.endpoint, found.unwrap().detail.is_some()), (Endpoint::CheckStatus, is_active));
    }
}

#[test]
fn only_privacyidea_can_accept_a_cancelled_enrollment() {
    let mut site = forwarding_site();
    open_challenge(&mut site, EntryPoint::Plugin, &request("hans", PIN));
    let plugin = Some(Box::new(PluginRequest { cancels_enrollment: true, ..PluginRequest::default() }));
    let check = Check { plugin, serial: Some("OTHER".to_owned()), ..answer("hans", "x", ID) };
    let privacyidea = json!({ "result": { "status": true, "value": true, "authentication": "ACCEPT" } });
    for (reply, accepted) in [(reply(true, &json!({})), false), (privacyidea, true)] {
        let (sent, verdict) =
            exchange(&mut site, &reply, |site| site.log_in_at(EntryPoint::Plugin, check.clone())).unwrap();
        assert_eq!(verdict.accepted(), accepted);
        assert!(sent.parameters.iter().all(|(name, _)| name != "serial"));
    }
}

#[test]
fn service_account_can_challenge_a_yubico_token() {
    let mut site = forwarding_site();
    site.state.change_token("H1", |token| token.token_type = tessera_core::record::TokenType::Yubico);
    let check = Check { serial: Some("H1".to_owned()), ..request("hans", "") };
    assert!(site.as_admin("superadmin").state.run(&TriggerChallenge(check)).unwrap().challenge.is_some());
}
