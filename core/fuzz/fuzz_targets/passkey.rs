//! Fuzzes passkey registration and login. No login may succeed without a valid signature.

#![no_main]

use libfuzzer_sys::fuzz_target;
use tessera_core::algo::webauthn::Requirements;

const CLIENT_DATA: &[u8] = br#"{"type":"webauthn.create","challenge":"AAAA","origin":"https://example.org"}"#;

fuzz_target!(|parts: (&[u8], &[u8])| {
    let expected = Requirements {
        rp_id: "example.org",
        origins: &[],
        allows_subdomains: true,
        challenge: &[0; 3],
        requires_user_verification: false,
    };
    let (client_data, object) = parts;
    let _ = expected.verify_registration(client_data, object);
    let Ok(credential) = expected.verify_registration(CLIENT_DATA, object) else { return };
    assert!(credential.id.len() <= object.len());
    assert!(expected.verify_assertion(&credential.public_key, client_data, object, &[]).is_err());
});
