//! RADIUS replies without a Message-Authenticator (CVE-2024-3596).

#![expect(clippy::indexing_slicing, reason = "a malformed packet from our own client should fail the test")]

use std::net::SocketAddr;
use std::path::PathBuf;

use hmac::{Hmac, KeyInit as _, Mac as _};
use md5::{Digest as _, Md5};
use tessera_connectors::Connectors;
use tessera_core::decision::facts::{Answer, Question, RemoteReply};
use tokio::net::UdpSocket;

use super::clock::Clock;
use super::radius::{question, server};
use super::support::keyring;

const SECRET: &[u8] = b"geheim";
const ACCESS_ACCEPT: u8 = 2;

/// A mock server that accepts every login. It signs the reply if the user name starts with `s`.
struct Server {
    address: SocketAddr,
}

impl Server {
    async fn start() -> Self {
        let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
        let server = Self { address: socket.local_addr().unwrap() };
        tokio::spawn(async move {
            let mut buffer = [0; 4096];
            while let Ok((length, client)) = socket.recv_from(&mut buffer).await {
                let request = &buffer[..length];
                let reply = reply(ACCESS_ACCEPT, request, user_name(request).starts_with('s'));
                socket.send_to(&reply, client).await.unwrap();
            }
        });
        server
    }

    fn question(&self, user: &str, must_sign: bool) -> Question {
        question(vec![server(self.address.port(), "geheim", must_sign)], user, "x", None)
    }
}

/// Returns the value of the User-Name attribute (RFC 2865 section 5.1).
fn user_name(request: &[u8]) -> String {
    let mut attributes = &request[20..];
    loop {
        let length = usize::from(attributes[1]);
        if attributes[0] == 1 {
            return String::from_utf8(attributes[2..length].to_vec()).unwrap();
        }
        attributes = &attributes[length..];
    }
}

/// Builds a reply (RFC 2865 section 3) with an optional Message-Authenticator (RFC 3579 section 3.2).
pub(crate) fn reply(code: u8, request: &[u8], is_signed: bool) -> Vec<u8> {
    let mut attributes = if is_signed { vec![0; 18] } else { Vec::new() };
    let length = u8::try_from(20 + attributes.len()).unwrap();
    let header = [code, request[1], 0, length];
    if is_signed {
        attributes[..2].copy_from_slice(&[80, 18]);
        let packet = [&header, &request[4..20], &attributes].concat();
        let mac = Hmac::<Md5>::new_from_slice(SECRET).unwrap().chain_update(packet).finalize().into_bytes();
        attributes[2..].copy_from_slice(&mac);
    }
    let signed = Md5::new().chain_update([&header, &request[4..20], &attributes, SECRET].concat()).finalize();
    [&header, &signed[..], &attributes].concat()
}

fn accepted() -> Answer {
    Answer::Remote(RemoteReply::Accepted)
}

#[track_caller]
fn check_unsigned(answer: Answer) {
    let Answer::Unavailable(problem) = answer else { panic!("{answer:?}") };
    assert!(problem.contains("has no Message-Authenticator"), "{problem}");
}

#[tokio::test]
async fn unsigned_replies_count_only_if_they_are_allowed() {
    let clock = Clock::stop();
    let server = Server::start().await;
    let connectors = Connectors::new(PathBuf::new());
    check_unsigned(
        clock.fast_forward_through(connectors.answer(&server.question("eva", true), &keyring())).await,
    );
    assert_eq!(connectors.answer(&server.question("signed", true), &keyring()).await, accepted());
    assert_eq!(connectors.answer(&server.question("eva", false), &keyring()).await, accepted());
}
