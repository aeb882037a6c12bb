//! Fuzzes U2F registration and login. No login may succeed without a valid signature.

#![no_main]

use libfuzzer_sys::fuzz_target;
use tessera_core::algo::u2f::{ExpectedClientData, from_webauthn, verify_assertion, verify_registration};

const APP_ID: &str = "https://example.org";

fuzz_target!(|parts: (&[u8], &[u8])| {
    let (client_data, message) = parts;
    let client = ExpectedClientData { challenge: "AAAA", facets: &[], app_id: APP_ID };
    let _ = client.check(client_data, &["navigator.id.getAssertion"]);
    if let Ok(registered) = verify_registration(message, APP_ID, client_data) {
        assert!(registered.handle.len() < 256 && registered.public_key.len() == 65);
    }
    let _ = from_webauthn(APP_ID, message, client_data);
    assert!(verify_assertion(&[4; 65], APP_ID, client_data, message).is_err());
});
