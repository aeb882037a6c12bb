//! Fuzzes U2F registration and login. No login may succeed without a valid signature.

#![no_main]

use libfuzzer_sys::fuzz_target;
use tessera_core::algo::u2f::{Client, log_in, of_browser, register};

const APP_ID: &str = "https://example.org";

fuzz_target!(|parts: (&[u8], &[u8])| {
    let (client_data, message) = parts;
    let client = Client { challenge: "AAAA", facets: &[], app_id: APP_ID };
    let _ = client.check(client_data, &["navigator.id.getAssertion"]);
    if let Ok(registered) = register(message, APP_ID, client_data) {
        assert!(registered.handle.len() < 256 && registered.public_key.len() == 65);
    }
    let _ = of_browser(APP_ID, message, client_data);
    assert!(log_in(&[4; 65], APP_ID, client_data, message).is_err());
});
