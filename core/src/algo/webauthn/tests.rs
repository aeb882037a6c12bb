//! Tests that replay one registration and one login per algorithm, recorded with Chromium 156's virtual authenticator.

use data_encoding::BASE64URL_NOPAD;
use proptest::prelude::*;

use super::*;

struct Ceremony {
    algorithm: Algorithm,
    id: &'static str,
    /// The challenge consists of 32 copies of this byte.
    challenge: u8,
    create: &'static str,
    attestation_object: &'static str,
    get: &'static str,
    data: &'static str,
    signature: &'static str,
}

const CEREMONIES: [Ceremony; 3] = [
    Ceremony {
        algorithm: Algorithm::Es256,
        id: "t4KE0xEZiYhklQLcjkyV2WMhgVoL3QPhGmKHsRaxbHs",
        challenge: 0,
        create: r#"{"type":"webauthn.create","challenge":"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA","origin":"https://login.example.org","crossOrigin":false}"#,
        get: r#"{"type":"webauthn.get","challenge":"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA","origin":"https://login.example.org","crossOrigin":false,"other_keys_can_be_added_here":"do not compare clientDataJSON against a template. See https://goo.gl/yabPex"}"#,
        attestation_object: concat!(
            "o2NmbXRkbm9uZWdhdHRTdG10oGhhdXRoRGF0YVikv6vDdDKViwYzYNOtZGHJxHNa5_jt1GWSpeDwFFKy5LVdAAAAAQECAwQFBgcIAQIDBAUG",
            "BwgAILeChNMRGYmIZJUC3I5MldljIYFaC90D4Rpih7EWsWx7pQECAyYgASFYIFjBKKBPY6rGoMHoLe0h1fuQqoPVweL4JqLrCW9kq5QXIlgg",
            "pps-LTU-T7OTJcr7BSo6RuhBt8dAgAT7irTC93NronU",
        ),
        data: "v6vDdDKViwYzYNOtZGHJxHNa5_jt1GWSpeDwFFKy5LUdAAAAAg",
        signature: "MEQCIDoM1Cmbpf-oxf1XJafKoLVGvm-ZFyP6TfPx1YxZVbDbAiBE09b5ST2XPQgtWXk0aoaM3l16J0-Rni1C34Fsx3BVhg",
    },
    Ceremony {
        algorithm: Algorithm::EdDsa,
        id: "PLRv7rbqWcUxJ6XwPRmhgzDm0JfAxL-OEeVpfcjAgg0",
        challenge: 1,
        create: r#"{"type":"webauthn.create","challenge":"AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE","origin":"https://login.example.org","crossOrigin":false}"#,
        get: r#"{"type":"webauthn.get","challenge":"AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE","origin":"https://login.example.org","crossOrigin":false}"#,
        attestation_object: concat!(
            "o2NmbXRkbm9uZWdhdHRTdG10oGhhdXRoRGF0YViBv6vDdDKViwYzYNOtZGHJxHNa5_jt1GWSpeDwFFKy5LVdAAAAAQECAwQFBgcIAQIDBAUG",
            "BwgAIDy0b-626lnFMSel8D0ZoYMw5tCXwMS_jhHlaX3IwIINpAEBAycgBiFYIGyw-P_LS-Ar4PlHOxv538SbEUb-_PSBdBuX--4rRCv2",
        ),
        data: "v6vDdDKViwYzYNOtZGHJxHNa5_jt1GWSpeDwFFKy5LUdAAAAAg",
        signature: "WbG1zzWWqOnknf_GT91CvlQgpmtRI2kQCB9bjaHIjX4MDKYuZjxrFUIP9rZrzJoiccmjw47JRAMRvH1eKsgiBw",
    },
    Ceremony {
        algorithm: Algorithm::Rs256,
        id: "Pv7R1q7F4R9Lh450nIuYMOyUKMgqF7JqkfLf1Mk6B3c",
        challenge: 2,
        create: r#"{"type":"webauthn.create","challenge":"AgICAgICAgICAgICAgICAgICAgICAgICAgICAgICAgI","origin":"https://login.example.org","crossOrigin":false,"other_keys_can_be_added_here":"do not compare clientDataJSON against a template. See https://goo.gl/yabPex"}"#,
        get: r#"{"type":"webauthn.get","challenge":"AgICAgICAgICAgICAgICAgICAgICAgICAgICAgICAgI","origin":"https://login.example.org","crossOrigin":false}"#,
        attestation_object: concat!(
            "o2NmbXRkbm9uZWdhdHRTdG10oGhhdXRoRGF0YVkBZ7-rw3QylYsGM2DTrWRhycRzWuf47dRlkqXg8BRSsuS1XQAAAAEBAgMEBQYHCAECAwQF",
            "BgcIACA-_tHWrsXhH0uHjnSci5gw7JQoyCoXsmqR8t_UyToHd6QBAwM5AQAgWQEAmAQ-iCxm5nUQy4zS-WK45gvKR9qGPqz1WYDKClMkOCXj",
            "Sq002MYkSyVJ2DN_oHd3K5LYLL6MhDQ6_5KQmgwASwen9Qgz0VG3aff_Z4K6C_l7uhNFMVtxF-Y8NoPZrJKU-BXWRX7nbZRt6LlLFkIjThlS",
            "GF85Vch81EEmLrcg_Da7G4d53ieNKlC71Sj6KFHVkK0fXu1Y8uphu3WMB_A9Ng0FdGrGbxBalFKReLj1fgyWoWofItOIpqOCum29lUOYZk7d",
            "smQpRkzCnTnTIWbURCFl9gxyPXgKmwyNi9SVE9-eqP0-t1FJ8nYg76DwrjJmeRfxKMID90DWDFyuayTkDyFDAQAB",
        ),
        data: "v6vDdDKViwYzYNOtZGHJxHNa5_jt1GWSpeDwFFKy5LUdAAAAAg",
        signature: concat!(
            "kZwiDhOeArXcskUI6WEiypr6_f0oSESiTt5LBinmeLXNyoBNchATRoMKw3GZ-OUdWkoDQ6-Y93qPMuUYzmq2zGJZS7fRtqg6soYIgMZenyyG",
            "uPVXojC3Ibtbw0wDOfiC9Yl838xTJL3vxo8Ky-mli8lq-0rkRiS8peAEzAVDP-BVuZkIV6AJ61r6WraHtbCQf120joyCAM4OcyBrAwzywuFR",
            "w0Q7USJUn1ANBnjRQ9oqOCYyKHbqgB6m96COzpKyQBMlPHvaJJGE2worWhGBj0YTLV1mSuZ94EkbCn3RUmXw5rl62r9pHIKrk6ldQVEc8GC7",
            "YDuZOmN3rABs_1YMGA",
        ),
    },
];

const RP_ID: &str = "example.org";

fn bytes(text: &str) -> Vec<u8> {
    BASE64URL_NOPAD.decode(text.as_bytes()).unwrap()
}

const fn requirements(challenge: &[u8]) -> Requirements<'_> {
    Requirements {
        rp_id: RP_ID,
        origins: &[],
        allows_subdomains: true,
        challenge,
        requires_user_verification: true,
    }
}

/// Registers the credential and returns its public key and status.
fn register(ceremony: &Ceremony) -> (Vec<u8>, AuthenticatorStatus) {
    let object = bytes(ceremony.attestation_object);
    let challenge = [ceremony.challenge; 32];
    let credential =
        requirements(&challenge).verify_registration(ceremony.create.as_bytes(), &object).unwrap();
    assert_eq!(BASE64URL_NOPAD.encode(&credential.id), ceremony.id);
    assert_eq!((credential.algorithm, credential.format.as_str()), (ceremony.algorithm, "none"));
    assert_eq!(credential.aaguid, [1, 2, 3, 4, 5, 6, 7, 8, 1, 2, 3, 4, 5, 6, 7, 8]);
    (credential.public_key, credential.status)
}

#[test]
fn accepts_browser_responses() {
    for ceremony in &CEREMONIES {
        let (key, report) = register(ceremony);
        let expected = AuthenticatorStatus {
            counter: 1,
            user_verified: true,
            may_be_backed_up: true,
            is_backed_up: true,
        };
        assert_eq!(report, expected);
        let (data, signature) = (bytes(ceremony.data), bytes(ceremony.signature));
        let challenge = [ceremony.challenge; 32];
        let login =
            requirements(&challenge).verify_assertion(&key, ceremony.get.as_bytes(), &data, &signature);
        assert_eq!(login, Ok(AuthenticatorStatus { counter: 2, ..expected }));
    }
}

/// Covers each field that an attacker or a phishing site would have to change.
#[test]
fn rejects_tampered_responses() {
    for ceremony in &CEREMONIES {
        let (key, _) = register(ceremony);
        let (data, signature) = (bytes(ceremony.data), bytes(ceremony.signature));
        let challenge = [ceremony.challenge; 32];
        let expected = requirements(&challenge);
        let login = |expected: Requirements<'_>, client: &str, data: &[u8]| {
            expected.verify_assertion(&key, client.as_bytes(), data, &signature).unwrap_err()
        };
        let changed = |index: usize, bits: u8| {
            let mut data = data.clone();
            data[index] ^= bits;
            data
        };
        let client = ceremony.get;
        assert_eq!(login(expected, client, &changed(36, 1)), WebauthnError::InvalidSignature);
        assert_eq!(
            login(Requirements { rp_id: "ample.org", ..expected }, client, &data),
            WebauthnError::OriginMismatch
        );
        assert_eq!(
            login(Requirements { rp_id: "login.example.org", ..expected }, client, &data),
            WebauthnError::WrongRelyingParty
        );
        assert_eq!(
            login(Requirements { challenge: &[9; 32], ..expected }, client, &data),
            WebauthnError::Challenge
        );
        assert_eq!(login(expected, ceremony.create, &data), WebauthnError::WrongOperation);
        assert_eq!(login(expected, &client.replace("false", "true"), &data), WebauthnError::OriginMismatch);
        assert_eq!(login(expected, &client.replace("https", "http"), &data), WebauthnError::OriginMismatch);
        assert_eq!(login(expected, "{}", &data), WebauthnError::InvalidClientData);
        assert_eq!(login(expected, client, &changed(32, USER_PRESENT)), WebauthnError::UserNotPresent);
        assert_eq!(login(expected, client, &changed(32, USER_VERIFIED)), WebauthnError::UserNotVerified);
        assert_eq!(login(expected, client, &changed(32, HAS_EXTENSIONS)), WebauthnError::MalformedData);
        assert_eq!(login(expected, client, &[&data[..], &[0]].concat()), WebauthnError::MalformedData);
        let others =
            Requirements { rp_id: "example.org", origins: &["https://portal.example.net"], ..expected };
        let elsewhere = client.replace("login.example.org", "portal.example.net");
        assert_eq!(login(expected, &elsewhere, &data), WebauthnError::OriginMismatch);
        assert_eq!(
            login(others, &elsewhere, &data),
            WebauthnError::InvalidSignature,
            "the origin is allowed, but the signature covers it"
        );
    }
}

#[test]
fn cbor_maps_are_bounded_by_their_input() {
    let read = |hex: &str| {
        CborMap::read(&mut &*data_encoding::HEXLOWER.decode(hex.as_bytes()).unwrap()).map(|map| map.0.len())
    };
    // From RFC 8949, appendix A. privacyIDEA's Windows credential provider sends the second form.
    assert_eq!((read("a26161016162820203"), read("bf6346756ef563416d7421ff")), (Some(2), Some(2)));
    let too_deep = format!("a100{}00", "81".repeat(1000));
    let too_long = [
        "bb7fffffffffffffff0101",
        "a1009b7fffffffffffffff01",
        "a1005b7fffffffffffffff01",
        "a1007b7fffffffffffffff61",
    ];
    for hex in ["", "01", "bf6346756ef5", "bf6346756eff", "a2616101ff", &too_deep].into_iter().chain(too_long)
    {
        assert_eq!(read(hex), None, "{hex}");
    }
}

#[test]
fn origin_must_be_domain_or_subdomain() {
    for (origin, rp_id, expected) in [
        ("https://example.org", "example.org", true),
        ("https://vpn.example.org:8443", "example.org", true),
        ("https://badexample.org", "example.org", false),
        ("https://example.org.evil.net", "example.org", false),
        ("http://example.org", "example.org", false),
        ("http://localhost:7480", "localhost", true),
        ("http://a.localhost", "localhost", true),
        ("https://example.org", "", false),
        ("example.org", "example.org", false),
    ] {
        assert_eq!(origin::is_within_domain(origin, rp_id), expected, "{origin} for {rp_id}");
    }
}

proptest! {
    /// Corrupted input must not cause a panic or be accepted.
    #[test]
    fn rejects_corrupted_input(index in 0_usize..2000, bits in 1_u8.., case in 0_usize..3, cut in 0_usize..2000) {
        let ceremony = &CEREMONIES[case];
        let challenge = [ceremony.challenge; 32];
        let (key, _) = register(ceremony);
        let mut object = bytes(ceremony.attestation_object);
        let length = object.len();
        object[index % length] ^= bits;
        let _ = requirements(&challenge).verify_registration(ceremony.create.as_bytes(), &object);
        let complete = requirements(&challenge).verify_registration(ceremony.create.as_bytes(), &bytes(ceremony.attestation_object)[..cut % length]).is_err();
        prop_assert!(complete);
        let (mut data, signature) = (bytes(ceremony.data), bytes(ceremony.signature));
        let length = data.len();
        data[index % length] ^= bits;
        prop_assert!(requirements(&challenge).verify_assertion(&key, ceremony.get.as_bytes(), &data, &signature).is_err());
    }
}
