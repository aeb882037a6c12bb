//! `qrtanurl` and `qrtanurl_init`: the URL to which the app sends its answer.

use tessera_core::decide::challenge::ChallengeReply;
use tessera_core::decide::login::validate::{Check, CheckSerial, Verdict};
use tessera_core::decision::Refusal;
use tessera_core::token::Attribute;
use tessera_core::token::init::{CallbackParams, EnrollmentDetail, Init, OcraParams, SeedSource};
use tessera_core::user::RealmName;

use super::cases;
use super::site::{Site, init_request, init_request_with_type, policy_with_action};

const CALLBACK_URL_1: &str = "https://s.example/validate/check_t";

/// Enrolls an unassigned OCRA2 token in these realms.
fn add_unassigned_token(site: &mut Site, realms: &[&str]) {
    let request = init_request("O1", "1234", "", "r1");
    site.init(&Init { token_type: Some("ocra2".to_owned()), ..request }).unwrap();
    site.state.change_token("O1", |token| {
        token.realms = realms.iter().map(|realm| RealmName::from(*realm)).collect();
    });
}

fn trigger(site: &mut Site, options: &[(&str, &str)]) -> Result<Verdict, Refusal> {
    let mut all = vec![("data", "10 EUR")];
    all.extend(options);
    let options = all.iter().map(|(name, text)| ((*name).to_owned(), (*text).to_owned())).collect();
    site.state.run(&CheckSerial(Check { serial: Some("O1".to_owned()), options, ..Check::default() }))
}

/// Triggers a challenge and returns its transaction id, app URL and callback URL.
#[track_caller]
fn challenge(site: &mut Site, options: &[(&str, &str)]) -> (String, String, String) {
    let Some(ChallengeReply::One(token)) = trigger(site, options).unwrap().challenge else {
        panic!("no challenge")
    };
    let url = token.attributes.iter().find(|(name, _)| name == "url").map(|(_, url)| url.clone());
    let Some(Attribute::Text(url)) = url else { panic!("no url") };
    (token.transaction_id.to_string(), token.message, url)
}

#[track_caller]
fn callback(site: &mut Site, options: &[(&str, &str)]) -> String {
    challenge(site, options).2
}

fn detail_field(detail: &[(&'static str, EnrollmentDetail)], name: &str) -> String {
    match detail.iter().find(|(known, _)| *known == name) {
        Some((_, EnrollmentDetail::Text(text) | EnrollmentDetail::Code(text))) => text.expose().to_owned(),
        Some((_, EnrollmentDetail::Json(text) | EnrollmentDetail::Pairing(_, _, text))) => text.clone(),
        None => panic!("{name} is missing"),
    }
}

cases! {
    the_app_gets_the_url_of_the_tokens_realm(site) {
        site.init(&init_request_with_type("ocra2", "O1", "1234", "hans")).unwrap();
        let (_, message, url) = challenge(&mut site, &[]);
        assert!(url.is_empty() && !message.contains("&u="), "{message}");
        site.policy(policy_with_action(&format!("qrtanurl={CALLBACK_URL_1}")).realm("r1"));
        let (_, message, url) = challenge(&mut site, &[]);
        assert_eq!(url, CALLBACK_URL_1);
        assert!(message.contains("&u=https%3A%2F%2Fs.example%2Fvalidate%2Fcheck_t&si="), "{message}");
        site.policy(policy_with_action(&format!("qrtanurl={CALLBACK_URL_1}")).realm("r2"));
        assert_eq!(callback(&mut site, &[]), "");
    }

    placeholders_in_the_url_are_filled(site) {
        site.init(&init_request_with_type("ocra2", "O1", "1234", "hans")).unwrap();
        site.policy(policy_with_action("qrtanurl=https://s.example/<serial>/<transactionid>?u=<user>&p=<password>"));
        let (id, _, url) = challenge(&mut site, &[("callback.user", "a b"), ("callback.password", "x")]);
        assert_eq!(url, format!("https://s.example/O1/{id}?u=a%20b&p=x"));
    }

    a_request_can_suppress_the_url(site) {
        site.init(&init_request_with_type("ocra2", "O1", "1234", "hans")).unwrap();
        site.policy(policy_with_action(&format!("qrtanurl={CALLBACK_URL_1}")));
        assert_eq!(callback(&mut site, &[("no_callback", "")]), "");
    }

    a_request_can_choose_among_several_urls(site) {
        site.init(&init_request_with_type("ocra2", "O1", "1234", "hans")).unwrap();
        site.policy(policy_with_action("qrtanurl.app2=https://two/, qrtanurl=https://one/"));
        assert_eq!(callback(&mut site, &[("callback.id", "app2")]), "https://two/");
        assert_eq!(callback(&mut site, &[]), "https://one/");
        assert_eq!(callback(&mut site, &[("callback.id", "nope")]), "");
    }

    enrollment_has_its_own_url(site) {
        site.policy(policy_with_action("qrtanurl_init=https://init/<serial>, qrtanurl=https://one/"));
        let ocra = OcraParams { shared_secret: true, ..OcraParams::default() };
        let seed = SeedSource { provided: None, generate: true };
        let request = Init { token_type: Some("ocra2".to_owned()), seed, ocra, ..init_request("O1", "1234", "hans", "") };
        let detail = site.state.run(&request).unwrap().detail;
        assert_eq!(detail_field(&detail, "url"), "https://init/O1");
        assert!(detail_field(&detail, "app_import").ends_with("&u=https%3A%2F%2Finit%2FO1"));
        let suppressed = CallbackParams { callback_disabled: true, ..CallbackParams::default() };
        let ocra = OcraParams { shared_secret: true, callback: suppressed, ..OcraParams::default() };
        let detail = site.state.run(&Init { ocra, ..request.clone() }).unwrap().detail;
        assert_eq!(detail_field(&detail, "url"), "");
        // The activation code is the base32 encoding of "foobar" (RFC 4648 section 10), followed by the checksum 0x17,
        // which is the XOR of the bytes of "foobar".
        let code = OcraParams { activation_code: Some("MZXW6YTBOI17".into()), ..OcraParams::default() };
        let activated = site.state.run(&Init { ocra: code, ..request }).unwrap().detail;
        assert_eq!(detail_field(&activated, "url"), "https://one/");
        assert!(detail_field(&activated, "app_import").contains("&u=https%3A%2F%2Fone%2F&si="));
    }

    a_policy_with_other_actions_does_not_hide_the_url(site) {
        site.init(&init_request_with_type("ocra2", "O1", "1234", "hans")).unwrap();
        site.policy(policy_with_action(&format!("qrtanurl={CALLBACK_URL_1}")).name("A")).policy(policy_with_action("otppin=1").name("B").realm("r1"));
        assert_eq!(callback(&mut site, &[]), CALLBACK_URL_1);
    }

    an_unowned_token_needs_the_same_url_in_all_its_realms(site) {
        add_unassigned_token(&mut site, &["r1", "r2"]);
        site.policy(policy_with_action(&format!("qrtanurl={CALLBACK_URL_1}")));
        assert_eq!(callback(&mut site, &[]), CALLBACK_URL_1);
        site.policy(policy_with_action("qrtanurl=https://two/").name("B").realm("r2"));
        let refusal = trigger(&mut site, &[]).unwrap_err().to_string();
        assert!(refusal.contains(CALLBACK_URL_1) && refusal.contains("https://two/ in r2"), "{refusal}");
        add_unassigned_token(&mut site, &[]);
        assert_eq!(callback(&mut site, &[]), CALLBACK_URL_1, "only * matches a token without realm");
    }
}
