//! Examples from "FIDO U2F Raw Message Formats", and a Web Authentication assertion made by Chromium.

use data_encoding::HEXLOWER;
use proptest::prelude::*;

use super::*;

const REGISTER_CLIENT_DATA: &str = r#"{"typ":"navigator.id.finishEnrollment","challenge":"vqrS6WXDe1JUs5_c3i4-LkKIHRr-3XVb3azuA5TifHo","cid_pubkey":{"kty":"EC","crv":"P-256","x":"HzQwlfXX7Q4S5MtCCnZUNBw3RMzPO9tOyWjBqRl4tJ8","y":"XVguGFLIZx1fXg3wNqfdbn75hi4-_7-BxhMljw42Ht4"},"origin":"http://example.com"}"#;
const REGISTRATION: &str = "0504b174bc49c7ca254b70d2e5c207cee9cf174820ebd77ea3c65508c26da51b657c1cc6b952f8621697936482da0a6d3d3826a59095daf6cd7c03e2e60385d2f6d9402a552dfdb7477ed65fd84133f86196010b2215b57da75d315b7b9e8fe2e3925a6019551bab61d16591659cbaf00b4950f7abfe6660e2e006f76868b772d70c253082013c3081e4a003020102020a47901280001155957352300a06082a8648ce3d0403023017311530130603550403130c476e756262792050696c6f74301e170d3132303831343138323933325a170d3133303831343138323933325a3031312f302d0603550403132650696c6f74476e756262792d302e342e312d34373930313238303030313135353935373335323059301306072a8648ce3d020106082a8648ce3d030107034200048d617e65c9508e64bcc5673ac82a6799da3c1446682c258c463fffdf58dfd2fa3e6c378b53d795c4a4dffb4199edd7862f23abaf0203b4b8911ba0569994e101300a06082a8648ce3d0403020347003044022060cdb6061e9c22262d1aac1d96d8c70829b2366531dda268832cb836bcd30dfa0220631b1459f09e6330055722c8d89b7f48883b9089b88d60d1d9795902b30410df304502201471899bcc3987e62e8202c9b39c33c19033f7340352dba80fcab017db9230e402210082677d673d891933ade6f617e5dbde2e247e70423fd5ad7804a6d3d3961ef871";
const LOGIN_CLIENT_DATA: &str = r#"{"typ":"navigator.id.getAssertion","challenge":"opsXqUifDriAAmWclinfbS0e-USY0CgyJHe_Otd7z8o","cid_pubkey":{"kty":"EC","crv":"P-256","x":"HzQwlfXX7Q4S5MtCCnZUNBw3RMzPO9tOyWjBqRl4tJ8","y":"XVguGFLIZx1fXg3wNqfdbn75hi4-_7-BxhMljw42Ht4"},"origin":"http://example.com"}"#;
const LOGIN_RESPONSE_HEX: &str = "0100000001304402204b5f0cd17534cedd8c34ee09570ef542a353df4436030ce43d406de870b847780220267bb998fac9b7266eb60e7cb0b5eabdfd5ba9614f53c7b22272ec10047a923f";
const LOGIN_KEY: &str = "04d368f1b665bade3c33a20f1e429c7750d5033660c019119d29aa4ba7abc04aa7c80a46bbe11ca8cb5674d74f31f8a903f6bad105fb6ab74aefef4db8b0025e1d";
const BROWSER_CLIENT_DATA: &str = "eyJ0eXBlIjoid2ViYXV0aG4uZ2V0IiwiY2hhbGxlbmdlIjoiQUFBQUFBQUFBQUFBQUFBQUFBQUFBQUFBQUFBQUFBQUFBQUFBQUFBQUFBQSIsIm9yaWdpbiI6Imh0dHBzOi8vcG9ydGFsLmV4YW1wbGUub3JnIiwiY3Jvc3NPcmlnaW4iOmZhbHNlfQ";
const BROWSER_ASSERTION: &str =
    "AQAAACowRAIgL37OyfUThbeKNlQj_V7sHvUareIeuoQatrV2HBxPXv0CIBOZrQILfUCVSWO4OES_9t_W0rndEqOd0HCyoAKj5864";
const BROWSER_KEY: &str =
    "BFFcPW6545a5BNP-yn9U_c0MwemXvzddylFa0KbDtANfRTa-OlDzGPv5pUdZAqIhUCvvDVfgjFOyzApW8X2fk1Q=";
const BROWSER_CHALLENGE: &str = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA";

fn hex(text: &str) -> Vec<u8> {
    HEXLOWER.decode(text.as_bytes()).unwrap()
}

#[test]
fn verifies_registration() {
    let (message, app_id, client) =
        (hex(REGISTRATION), "http://example.com", REGISTER_CLIENT_DATA.as_bytes());
    let registered = verify_registration(&message, app_id, client).unwrap();
    assert_eq!((registered.public_key.len(), registered.handle.len()), (65, 64));
    assert_eq!(verify_registration(&message, "http://example.org", client), Err(U2fError::InvalidSignature));
    assert_eq!(verify_registration(&message, app_id, b"{}"), Err(U2fError::InvalidSignature));
    for cut in 0..message.len() {
        assert!(verify_registration(&message[..cut], app_id, client).is_err(), "{cut}");
    }
}

#[test]
fn verifies_assertion() {
    let (key, message, client) = (hex(LOGIN_KEY), hex(LOGIN_RESPONSE_HEX), LOGIN_CLIENT_DATA.as_bytes());
    let app_id = "https://gstatic.com/securitykey/a/example.com";
    assert_eq!(verify_assertion(&key, app_id, client, &message), Ok(1));
    assert_eq!(
        verify_assertion(&key, "http://example.com", client, &message),
        Err(U2fError::InvalidSignature)
    );
    let mut untouched = message.clone();
    untouched[0] = 0;
    assert_eq!(verify_assertion(&key, app_id, client, &untouched), Err(U2fError::UserNotPresent));
    assert_eq!(verify_assertion(&key, app_id, client, &message[..4]), Err(U2fError::Malformed));
}

#[test]
fn verifies_webauthn_assertion() {
    let (client, message) =
        (base64url::decode(BROWSER_CLIENT_DATA).unwrap(), base64url::decode(BROWSER_ASSERTION).unwrap());
    let (key, app_id) = (base64url::decode(BROWSER_KEY).unwrap(), "https://portal.example.org");
    assert_eq!(verify_assertion(&key, app_id, &client, &message), Ok(42));
    let data = [&Sha256::digest(app_id)[..], &message[..5]].concat();
    assert_eq!(from_webauthn(app_id, &data, &message[5..]), Some(message.clone()));
    assert_eq!(from_webauthn("https://example.org", &data, &message[5..]), None);
    let expected = ExpectedClientData { challenge: BROWSER_CHALLENGE, facets: &[], app_id };
    assert_eq!(expected.check(&client, &["webauthn.get"]), Ok(()));
    assert_eq!(expected.check(&client, &["webauthn.create"]), Err(U2fError::WrongOperation));
    assert_eq!(
        ExpectedClientData { challenge: "AA", ..expected }.check(&client, &["webauthn.get"]),
        Err(U2fError::Challenge)
    );
}

#[test]
fn origin_must_match_app_id_or_facets() {
    let client = LOGIN_CLIENT_DATA.as_bytes();
    let challenge = "opsXqUifDriAAmWclinfbS0e-USY0CgyJHe_Otd7z8o=";
    let from = |app_id: &str, facets: &[&str]| {
        let facets: Vec<String> = facets.iter().map(|facet| (*facet).to_owned()).collect();
        ExpectedClientData { challenge, facets: &facets, app_id }
            .check(client, &["navigator.id.getAssertion"])
    };
    assert_eq!(from("http://example.com", &[]), Ok(()));
    assert_eq!(from("http://example.com/app", &[]), Ok(()), "an app ID may include a path");
    assert_eq!(from("http://example.community", &[]), Err(U2fError::Origin));
    assert_eq!(from("https://gstatic.com/securitykey/a/example.com", &[]), Err(U2fError::Origin));
    assert_eq!(from("https://gstatic.com/securitykey/a/example.com", &["http://example.com"]), Ok(()));
    assert_eq!(from("http://example.com", &["http://example.org"]), Err(U2fError::Origin));
}

proptest! {
    /// Corrupted input must not cause a panic or be accepted.
    #[test]
    fn rejects_corrupted_input(index in 0_usize..2000, bits in 1_u8.., noise in proptest::collection::vec(any::<u8>(), 0..200)) {
        let (mut message, client) = (hex(REGISTRATION), REGISTER_CLIENT_DATA.as_bytes());
        let length = message.len();
        message[index % length] ^= bits;
        // The certificate is not validated, so only its public key and the signed data affect the result.
        if let Ok(registered) = verify_registration(&message, "http://example.com", client) {
            let complete = hex(REGISTRATION);
            prop_assert_eq!(verify_registration(&complete, "http://example.com", client), Ok(registered));
        }
        prop_assert!(verify_registration(&noise, "http://example.com", client).is_err());
        let (key, mut answer) = (hex(LOGIN_KEY), hex(LOGIN_RESPONSE_HEX));
        let length = answer.len();
        answer[index % length] ^= bits;
        let app_id = "https://gstatic.com/securitykey/a/example.com";
        prop_assert!(verify_assertion(&key, app_id, LOGIN_CLIENT_DATA.as_bytes(), &answer).is_err());
        let expected = ExpectedClientData { challenge: "AA", facets: &[], app_id };
        prop_assert!(expected.check(&noise, &["navigator.id.getAssertion"]).is_err());
    }
}
