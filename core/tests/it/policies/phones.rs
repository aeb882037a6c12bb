//! `qrtoken_*`, `pushtoken_*` and `support_offline`: callback URLs and offline use.

use data_encoding::BASE64URL_NOPAD;
use tessera_core::decide::login::phone_app::Pair;
use tessera_core::decide::login::validate::{Check, CheckSerial};
use tessera_core::record::Key;
use tessera_core::token::init::{Init, SeedSource};

use super::cases;
use super::site::{Site, answer, init_request, policy_with_action, request, with_option};
use crate::phone::{PushPhone, QrPhone};
use crate::tokens::pairing_url_of;

const DEFAULT_URL: &str = "https://here.example/validate/pair";
const OTHER_URL: &str = "https://there.example/validate/pair";
pub(super) const PHONE: QrPhone = QrPhone([1; 32]);

fn phone_init_request(token_type: &str, serial: &str, user: &str, realm: &str) -> Init {
    let token_type = Some(token_type.to_owned());
    Init { token_type, seed: SeedSource::default(), ..init_request(serial, "1234", user, realm) }
}

/// Sets one callback URL for all users.
fn url(site: &mut Site, name: &str, url: &str) {
    site.policy(policy_with_action(&format!("{name}_callback_url={url}")).name(name));
}

/// Returns true if the pairing data contains this callback URL.
#[track_caller]
fn pairing_data_contains_url(site: &mut Site, request: &Init, url: &str) -> bool {
    let code = pairing_url_of(&mut site.state, request);
    let data = BASE64URL_NOPAD.decode(code.strip_prefix("lseqr://pair/").unwrap().as_bytes()).unwrap();
    String::from_utf8_lossy(&data).contains(url)
}

/// Enrolls and pairs a QR token. An empty `user` leaves it unassigned.
#[track_caller]
pub(super) fn pair(site: &mut Site, serial: &str, user: &str) {
    url(site, "qrtoken_pairing", DEFAULT_URL);
    url(site, "qrtoken_challenge", DEFAULT_URL);
    let code = pairing_url_of(&mut site.state, &phone_init_request("qr", serial, user, ""));
    site.state.run(&Pair { response: Some(PHONE.pair(&code)) }).unwrap();
    let first = Check { serial: Some(serial.to_owned()), ..request("", "1234") };
    let verdict = site.state.run(&CheckSerial(first)).unwrap();
    let challenged = &verdict.challenges()[0];
    let code = PHONE.read(&challenged.message, 8).2;
    let check =
        Check { serial: Some(serial.to_owned()), ..answer("", &code, challenged.transaction_id.as_str()) };
    assert!(site.state.run(&CheckSerial(check)).unwrap().accepted());
}

/// Returns true if hans receives offline data at login.
#[track_caller]
fn gets_offline_data(site: &mut Site) -> bool {
    let verdict = site.verdict("hans", "1234");
    let challenged = &verdict.challenges()[0];
    let check = answer("hans", &PHONE.read(&challenged.message, 8).2, challenged.transaction_id.as_str());
    let verdict = site.state.run(&with_option(check, "use_offline", "true")).unwrap();
    assert!(verdict.accepted());
    verdict.offline.is_some()
}

cases! {
    sms_callbacks_can_replace_urls(site) {
        site.policy(policy_with_action("qrtoken_pairing_callback_sms=+49170111, qrtoken_challenge_callback_sms=+49170111"));
        pairing_url_of(&mut site.state, &phone_init_request("qr", "Q1", "hans", ""));
    }

    realm_url_overrides_the_global_one(site) {
        for (token_type, prefix) in [("qr", "qrtoken"), ("push", "pushtoken")] {
            let pairing = format!("{prefix}_pairing");
            url(&mut site, &pairing, DEFAULT_URL);
            url(&mut site, &format!("{prefix}_challenge"), DEFAULT_URL);
            site.policy(policy_with_action(&format!("{pairing}_callback_url={OTHER_URL}")).name("r1").realm("r1"));
            assert!(pairing_data_contains_url(&mut site, &phone_init_request(token_type, &format!("{prefix}1"), "hans", ""), OTHER_URL));
            assert!(pairing_data_contains_url(&mut site, &phone_init_request(token_type, &format!("{prefix}2"), "max", "r2"), DEFAULT_URL));
        }
    }

    url_can_depend_on_the_client(site) {
        url(&mut site, "qrtoken_pairing", DEFAULT_URL);
        url(&mut site, "qrtoken_challenge", DEFAULT_URL);
        let inside = format!("qrtoken_pairing_callback_url={OTHER_URL}");
        site.policy(policy_with_action(&inside).name("inside").client("192.168.0.0/16"));
        for (client, expected) in [("192.168.13.14", OTHER_URL), ("172.16.1.14", DEFAULT_URL)] {
            site.with_client(client);
            assert!(pairing_data_contains_url(&mut site, &phone_init_request("qr", "Q1", "hans", ""), expected), "{client}");
        }
    }

    /// The unassigned QR token is the target of a forward token that belongs to user `hans`.
    token_in_two_realms_needs_the_same_url_in_both(site) {
        pair(&mut site, "Q1", "");
        site.state.delete(Key::Token("H1".into()));
        let forward_serial = Some("Q1".to_owned());
        site.state.run(&Init { forward_serial, ..phone_init_request("forward", "F1", "hans", "") }).unwrap();
        site.state.delete(Key::Policy("qrtoken_challenge".into()));
        site.state.change_token("Q1", |token| token.realms = ["r1", "r2"].map(Into::into).into());
        let of = |url: &str| format!("qrtoken_challenge_callback_url={url}");
        site.policy(policy_with_action(&of(DEFAULT_URL)).name("one").realm("r1"));
        site.challenge(&request("hans", "1234"));
        site.policy(policy_with_action(&of(OTHER_URL)).name("two").realm("r2"));
        let refusal = site.state.run(&request("hans", "1234")).unwrap_err().to_string();
        assert!(refusal.contains(DEFAULT_URL) && refusal.contains(OTHER_URL), "{refusal}");
        site.policy(policy_with_action(&of(DEFAULT_URL)).name("two").realm("r2"));
        site.challenge(&request("hans", "1234"));
    }

    push_token_without_a_challenge_url_pairs_but_is_not_challenged(site) {
        url(&mut site, "pushtoken_pairing", DEFAULT_URL);
        site.add_provider("push", "vendor");
        let code = pairing_url_of(&mut site.state, &phone_init_request("push", "P1", "hans", ""));
        site.state.run(&Pair { response: Some(PushPhone([3; 32]).pair(&code, "DEADBEEF")) }).unwrap();
        let refusal = site.check_s("P1", "1234").unwrap_err().to_string();
        assert!(refusal.contains("pushtoken_challenge_callback_url"), "{refusal}");
        url(&mut site, "pushtoken_challenge", DEFAULT_URL);
        assert_eq!(site.check_s("P1", "1234"), Ok(false));
        assert_eq!(site.reason(), "challenge created");
    }

    token_without_a_realm_needs_a_global_url(site) {
        pair(&mut site, "Q1", "");
        site.check_s("Q1", "1234").unwrap();
        site.state.delete(Key::Policy("qrtoken_challenge".into()));
        site.policy(policy_with_action(&format!("qrtoken_challenge_callback_url={DEFAULT_URL}")).name("one").realm("r1"));
        site.check_s("Q1", "1234").unwrap_err();
    }

    offline_data_follows_policy_conditions(site) {
        pair(&mut site, "Q1", "hans");
        site.state.delete(Key::Token("H1".into()));
        assert!(!gets_offline_data(&mut site));
        let offline = policy_with_action("support_offline=qr").name("offline");
        for (policy, expected) in [
            (offline, true),
            (offline.realm("r2"), false),
            (offline.user("eva"), false),
            (offline.user("hans"), true),
            (offline.client("10.1.0.0/16"), false),
            (offline.client("127.0.0.1"), true),
            (policy_with_action("support_offline=u2f").name("offline"), false),
        ] {
            site.policy(policy);
            assert_eq!(gets_offline_data(&mut site), expected, "{policy:?}");
        }
        // LinOTP also rejects `hmac`, which Tessera allows for privacyIDEA's offline clients.
        site.set(policy_with_action("support_offline=totp")).unwrap_err();
    }
}
