//! Fuzzes the RADIUS packet parser. No input may pass signature verification, and every reply must be well-formed.

#![no_main]

use libfuzzer_sys::fuzz_target;
use tessera_core::algo::radius::accounting::AccountingEvent;
use tessera_core::algo::radius::dictionary::PROXY_STATE;
use tessera_core::algo::radius::{ACCESS_REJECT, Packet, PacketBuilder, Signature};

const SECRET: &[u8] = b"unknown to the fuzzer";

fuzz_target!(|bytes: &[u8]| {
    let Some(request) = Packet::read(bytes) else { return };
    assert_ne!(request.request_signature(SECRET), Signature::Valid);
    let user = AccountingEvent::read(&request).and_then(|event| event.user);
    assert!(user.is_none_or(|user| !user.contains(char::is_control)));
    assert!(request.password(SECRET).is_none_or(|password| password.len() <= 128));
    let mut draft = PacketBuilder::new(ACCESS_REJECT, request.identifier, request.authenticator, SECRET);
    if request.get_all(PROXY_STATE).all(|state| draft.add(PROXY_STATE, state).is_ok()) {
        let sent = draft.finish();
        let reply = Packet::read(&sent).unwrap();
        assert!(reply.is_reply_to(&request.authenticator, SECRET));
        assert_eq!(reply.signature(&request.authenticator, SECRET), Signature::Valid);
        assert!(reply.get_all(PROXY_STATE).eq(request.get_all(PROXY_STATE)));
    }
});
