//! Only the phone that has read a token's pairing URL can pair with it, and only until the URL expires.

use data_encoding::BASE64URL_NOPAD;
use tessera_core::decide::login::phone_app::Pair;
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::selfservice::account::ListTokens;
use tessera_core::decide::tokens::lifecycle::SetActive;
use tessera_core::decide::tokens::unpair::Unpair;

use super::applications::application;
use super::trust::by_admin;
use super::*;
use crate::phone::{PushPhone, QrPhone};
use crate::policies::site::{HOTP_CODES, answer};
use crate::policies::undo::remove;
use crate::tokens::{pairing_url_of, some_string};

const PHONE: QrPhone = QrPhone([1; 32]);

fn site_with_urls() -> Site {
    let mut site = site();
    let names = ["qrtoken_pairing", "qrtoken_challenge", "pushtoken_pairing", "pushtoken_challenge"];
    site.policy(policy_with_action(
        &names.map(|name| format!("{name}_callback_url=https://otp.example.com/")).join(", "),
    ));
    site
}

/// Returns `url` with the key and partition taken from `other`.
fn url_with_key_from(url: &str, other: &str) -> String {
    let read =
        |url: &str| BASE64URL_NOPAD.decode(url.strip_prefix("lseqr://pair/").unwrap().as_bytes()).unwrap();
    format!("lseqr://pair/{}", BASE64URL_NOPAD.encode(&[&read(other)[..42], &read(url)[42..]].concat()))
}

impl Site {
    fn pairing_url(&mut self, request: &Init) -> String {
        pairing_url_of(&mut self.state, request)
    }

    fn try_pair(&mut self, token_type: &str, url: &str) -> bool {
        let response =
            if token_type == "qr" { PHONE.pair(url) } else { PushPhone([3; 32]).pair(url, "address") };
        self.state.run(&Pair { response: Some(response) }).is_ok()
    }

    /// Gives hans the working token `Q1`, and returns its pairing URL.
    fn add_qr_phone(&mut self) -> String {
        let url = self.pairing_url(&device_init_request("qr", "Q1", "r1"));
        assert!(self.try_pair("qr", &url));
        let verdict = self.verdict("hans", PIN);
        let code = PHONE.read(&verdict.challenges()[0].message, 8).2;
        assert!(self.state.run(&answer("hans", &code, &transaction(&verdict))).unwrap().accepted());
        url
    }
}

#[test]
fn pairing_fails_with_another_tokens_url() {
    for token_type in ["qr", "push"] {
        let mut site = site_with_urls();
        let own = site.pairing_url(&device_init_request(token_type, "T1", "r1"));
        let other = site.pairing_url(&Init {
            user: UserParams::login("eva"),
            ..device_init_request(token_type, "T2", "")
        });
        assert!(!site.try_pair(token_type, &url_with_key_from(&own, &other)), "{token_type}");
        assert!(site.try_pair(token_type, &own));
    }
}

#[test]
fn pairing_url_expires_after_an_hour_or_when_replaced() {
    for token_type in ["qr", "push"] {
        let mut site = site_with_urls();
        let [replaced, late] =
            [(); 2].map(|()| site.pairing_url(&device_init_request(token_type, "T1", "r1")));
        assert!(!site.try_pair(token_type, &replaced));
        site.wait(3601);
        assert!(!site.try_pair(token_type, &late));
        let fresh = site.pairing_url(&device_init_request(token_type, "T1", "r1"));
        site.wait(3600);
        assert!(site.try_pair(token_type, &fresh));
    }
}

#[test]
fn unpaired_token_with_a_shared_key_requires_reenrollment() {
    let mut site = site_with_urls();
    site.invalid_policy(policy_with_action("partition=0").name("shared").scope("enrollment"));
    let url = site.add_qr_phone();
    site.state.run(&Unpair { selection: Selection::serial("Q1") }).unwrap();
    assert!(!site.try_pair("qr", &url));
    site.add_qr_phone();
}

#[test]
fn an_unpaired_token_is_still_a_second_factor() {
    let mut site = site_with_urls();
    site.state.delete(Key::Token("H1".into()));
    site.add_qr_phone();
    site.allow(RECOMMENDED_POLICY);
    site.state.run(&Unpair { selection: Selection::serial("Q1") }).unwrap();
    assert_eq!(site.start_sign_in(SessionKind::Portal, "hans", "", false).unwrap().1, SessionStage::Password);
}

#[test]
fn phone_token_serials_are_unguessable() {
    let mut site = site_with_urls();
    for token_type in ["qr", "push"] {
        let serial = site.init(&Init { serial: None, ..device_init_request(token_type, "", "r1") }).unwrap();
        assert_eq!(serial.len(), "LSQR0001".len() + 20, "{serial}");
    }
}

#[test]
fn unpaired_tokens_are_listed_only_after_the_second_factor() {
    for action in ["mfa_login, verify", "verify"] {
        let mut site = site_with_urls();
        site.pairing_url(&device_init_request("qr", "Q1", "r1"));
        site.allow(action);
        let (mut session, stage) = site.start_sign_in(SessionKind::Userservice, "hans", "", false).unwrap();
        assert_eq!(site.run_action(&session, ListTokens).unwrap().len(), 1, "{action}");
        if stage == SessionStage::Password {
            site.step(&mut session, VerifyStep::Answer(HOTP_CODES[0].into()), None, None);
        } else {
            let test = VerifyFactor::new(
                VerifyPurpose::Test,
                VerifyStep::Answer(HOTP_CODES[0].into()),
                some_string("H1"),
            );
            site.run_action(&session, test).unwrap();
        }
        assert_eq!(site.run_action(&session, ListTokens).unwrap().len(), 2, "{action}");
    }
}

/// A challenge that cannot be sent counts as a rejection.
fn accepts_password(site: &mut Site) -> bool {
    site.state.run(&crate::policies::site::request("hans", PASSWORD)).is_ok_and(|verdict| verdict.accepted())
}

fn site_in_grace() -> Site {
    let mut site = site_with_urls();
    site.state.delete(Key::Token("H1".into()));
    let end = site.state.now.plus_seconds(600);
    application(&mut site, "vpn", |vpn| vpn.grace_until = Some(end));
    site
}

#[test]
fn pairing_ends_the_grace_period_for_good() {
    for (token_type, removes) in [("qr", false), ("qr", true), ("push", false), ("push", true)] {
        let mut site = site_in_grace();
        let url = site.pairing_url(&device_init_request(token_type, "T1", "r1"));
        site.check("hans", PASSWORD, true);
        assert!(site.try_pair(token_type, &url));
        assert!(!accepts_password(&mut site), "{token_type}");
        if removes {
            site.state.run(&remove("T1")).unwrap();
        } else {
            site.state.run(&Unpair { selection: Selection::serial("T1") }).unwrap();
        }
        site.check("hans", PASSWORD, false);
    }
}

#[test]
fn activating_an_ocra_app_ends_the_grace_period() {
    use tessera_core::record::{InfoValue, TokenType};
    let mut site = site_in_grace();
    site.pairing_url(&device_init_request("qr", "T1", "r1"));
    for (phase, is_activated) in [("1", false), ("2", true)] {
        site.state.change_token("T1", |token| {
            (token.token_type, token.active) = (TokenType::Ocra2, is_activated);
            token.info.insert("rollout".into(), InfoValue::Text(phase.into()));
        });
        assert_eq!(accepts_password(&mut site), !is_activated);
    }
}

#[test]
fn a_device_that_was_disabled_before_its_pairing_closes_the_portal() {
    for token_type in ["qr", "push", "ocra2"] {
        let mut site = site_with_urls();
        site.state.delete(Key::Token("H1".into()));
        site.allow(RECOMMENDED_POLICY);
        let mut request = device_init_request(token_type, "D1", "r1");
        request.seed.generate = true;
        request.ocra.shared_secret = true;
        by_admin(&mut site, &request);
        let opens_with_password = |site: &mut Site| {
            site.start_sign_in(SessionKind::Portal, "hans", "", false).unwrap().1 == SessionStage::Complete
        };
        assert!(opens_with_password(&mut site), "{token_type}");
        for active in [false, true] {
            let selection = Selection { user: UserParams::login("hans"), ..Selection::default() };
            by_admin(&mut site, &SetActive { selection, active });
            assert_eq!(opens_with_password(&mut site), active, "{token_type}");
        }
    }
}
