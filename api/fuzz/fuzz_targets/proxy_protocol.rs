//! Fuzzes the PROXY protocol parser. The parser must not panic, and must not return an address if the input has no
//! PROXY header.
#![no_main]

use libfuzzer_sys::fuzz_target;
use tessera_api_http::proxy_protocol::read;

fuzz_target!(|input: &[u8]| {
    let mut rest = input;
    // Reading from a slice never blocks, so the future completes on the first poll.
    let mut reading = std::pin::pin!(read(&mut rest));
    let mut context = std::task::Context::from_waker(std::task::Waker::noop());
    let std::task::Poll::Ready(found) = reading.as_mut().poll(&mut context) else { panic!("pending") };
    if let Ok(Some(_)) = found {
        assert!(input.starts_with(b"PROXY TCP") || input.starts_with(b"\r\n\r\n\0\r\nQUIT\n"));
    }
});
