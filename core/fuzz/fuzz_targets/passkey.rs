//! Fuzzes passkey registration and login. No login may succeed without a valid signature.

#![no_main]

use libfuzzer_sys::fuzz_target;
use tessera_core::algo::webauthn::Expected;

const CLIENT_DATA: &[u8] = br#"{"type":"webauthn.create","challenge":"AAAA","origin":"https://example.org"}"#;

fuzz_target!(|parts: (&[u8], &[u8])| {
    let expected = Expected {
        rp_id: "example.org",
        origins: &[],
        allows_subdomains: true,
        challenge: &[0; 3],
        is_verification_needed: false,
    };
    let (client_data, object) = parts;
    let _ = expected.registration(client_data, object);
    let Ok(credential) = expected.registration(CLIENT_DATA, object) else { return };
    assert!(credential.id.len() <= object.len());
    assert!(expected.login(credential.public_key, client_data, object, &[]).is_err());
});
