//! Temporary failures of HTTP providers.

use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde_json::json;
use tessera_connectors::Connectors;
use tessera_core::message::ProviderRef;
use tessera_core::message::template::{MessageBody, SmsText, VoiceCallText};
use tessera_core::record::Channel;
use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpListener;
use tokio::time::Instant;

use super::clock::Clock;
use super::forward::{read_request, reply, unreachable_url};
use super::json_server::delay;
use super::message::{OTP, deliver, deliver_with, provider, send_test_sms};

const CLASSES: [(Channel, &str); 4] = [
    (Channel::Sms, "HttpSMSProvider"),
    (Channel::Sms, "RestSMSProvider"),
    (Channel::Voice, "CustomVoiceProvider"),
    (Channel::Push, "DefaultPushProvider"),
];

/// An HTTP server that sends the given replies in order, and then repeats the last one.
pub(crate) struct Gateway {
    pub(crate) url: String,
    requests: Arc<Mutex<Vec<String>>>,
}

impl Gateway {
    pub(crate) async fn start(replies: Vec<String>) -> Self {
        let (last, mut replies) = (replies.last().unwrap().clone(), replies.into_iter());
        Self::serve(Duration::ZERO, move |_| replies.next().unwrap_or_else(|| last.clone())).await
    }

    /// Computes each reply from the request, and sends it after `latency`.
    pub(crate) async fn serve(
        latency: Duration,
        mut respond: impl FnMut(&str) -> String + Send + 'static,
    ) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let gateway =
            Self { url: format!("http://{}", listener.local_addr().unwrap()), requests: Arc::default() };
        let requests = Arc::clone(&gateway.requests);
        tokio::spawn(async move {
            loop {
                let (mut stream, _) = listener.accept().await.unwrap();
                let request = read_request(&mut stream).await;
                let reply = respond(&request);
                requests.lock().unwrap().push(request);
                tokio::spawn(async move {
                    delay(latency).await;
                    stream.write_all(reply.as_bytes()).await
                });
            }
        });
        gateway
    }

    pub(crate) fn requests(&self) -> Vec<String> {
        self.requests.lock().unwrap().clone()
    }
}

/// Builds a provider with settings that are valid for every provider class.
pub(crate) fn provider_at((channel, class): (Channel, &str), name: &str, url: &str) -> ProviderRef {
    let config = json!({
        "URL": url, "server_url": url, "push_url": url, "SMS_PHONENUMBER_KEY": "to", "SMS_TEXT_KEY": "text",
        "twilioConfig": {"accountSid": "a", "authToken": "t", "callerNumber": "+1"},
    });
    provider(channel, name, class, &config)
}

async fn send(node: &Connectors, class: (Channel, &str), urls: &[&str]) -> Result<(), String> {
    let body = match class.0 {
        Channel::Voice => MessageBody::Call(VoiceCallText { message: "{otp}".into(), language: None }),
        Channel::Push => MessageBody::Push,
        Channel::Sms | Channel::Email => MessageBody::Sms(SmsText::new("")),
    };
    let providers = ["A", "B"].iter().zip(urls).map(|(name, url)| provider_at(class, name, url)).collect();
    deliver_with(node, class.0, providers, "555", body).await
}

fn node() -> Connectors {
    Connectors::new(PathBuf::new())
}

#[tokio::test]
async fn temporary_failures_are_retried() {
    let clock = Clock::stop();
    for class in CLASSES {
        let statuses = ["429 Slow Down", "500 Oops", "503 Down", "408 Timeout", "200 OK"];
        let gateway = Gateway::start(statuses.map(|status| reply(status, "")).into()).await;
        assert_eq!(
            clock.fast_forward_through(send(&node(), class, &[&gateway.url])).await,
            Ok(()),
            "{class:?}"
        );
        assert_eq!(gateway.requests().iter().filter(|request| request.contains(OTP)).count(), 5);
    }
}

#[tokio::test]
async fn busy_provider_leaves_time_for_the_next_and_is_not_blocked() {
    let clock = Clock::stop();
    for class in CLASSES {
        let busy = Gateway::start(vec![reply("502 Bad Gateway", "")]).await;
        let backup = Gateway::start(vec![reply("429 Wait\r\nretry-after: 3", ""), reply("200 OK", "")]).await;
        let node = node();
        assert_eq!(
            clock.fast_forward_through(send(&node, class, &[&busy.url, &backup.url])).await,
            Ok(()),
            "{class:?}"
        );
        assert!((2..10).contains(&busy.requests().len()));
        assert_eq!((backup.requests().len(), node.status().blocked_servers), (2, 0));
    }
}

#[tokio::test]
async fn persistent_server_error_fails_the_delivery() {
    let clock = Clock::stop();
    let gateway = Gateway::start(vec![reply("500 Oops", OTP)]).await;
    let error = clock.fast_forward_through(send(&node(), CLASSES[0], &[&gateway.url])).await.unwrap_err();
    assert!(error.contains("status 500") && !error.contains(OTP), "{error}");
}

#[tokio::test]
async fn retry_after_delays_the_retry() {
    let clock = Clock::stop();
    let date = "Sun, 06 Nov 1994 08:49:39 GMT\r\ndate: Sun, 06 Nov 1994 08:49:37 GMT";
    for (value, seconds) in [("2", 2), (date, 2), ("soon", 0), ("-1", 0)] {
        let busy = reply(&format!("429 Wait\r\nretry-after: {value}"), "");
        let gateway = Gateway::start(vec![busy, reply("200 OK", "")]).await;
        let started = Instant::now();
        assert_eq!(clock.fast_forward_through(send(&node(), CLASSES[0], &[&gateway.url])).await, Ok(()));
        assert!(started.elapsed() >= Duration::from_secs(seconds), "{value}");
    }
}

#[tokio::test]
async fn long_retry_after_fails_over_without_waiting() {
    let _clock = Clock::stop();
    for value in ["5", "18446744073709551615", "Fri, 31 Dec 9999 23:59:59 GMT"] {
        let busy = Gateway::start(vec![reply(&format!("503 Down\r\nretry-after: {value}"), "")]).await;
        let backup = Gateway::start(vec![reply("200 OK", "")]).await;
        assert_eq!(send(&node(), CLASSES[0], &[&busy.url, &backup.url]).await, Ok(()));
        assert_eq!((busy.requests().len(), backup.requests().len()), (1, 1), "{value}");
    }
}

#[tokio::test]
async fn request_is_retried_after_a_digest_auth_challenge() {
    let clock = Clock::stop();
    let challenge = reply("401 No\r\nwww-authenticate: Digest realm=\"gw\", nonce=\"n1\"", "");
    let gateway = Gateway::start(vec![reply("503 Down", ""), challenge, reply("200 OK", "")]).await;
    let config = json!({"URL": gateway.url, "USERNAME": "me", "PASSWORD": "x", "AUTH_TYPE": "digest"});
    assert_eq!(
        clock
            .fast_forward_through(send_test_sms(vec![provider(
                Channel::Sms,
                "A",
                "HttpSMSProvider",
                &config
            )]))
            .await,
        Ok(())
    );
    assert!(gateway.requests()[2].contains("authorization: Digest"));
}

#[tokio::test]
async fn push_retries_a_busy_url_if_the_other_is_down() {
    let clock = Clock::stop();
    let gateway = Gateway::start(vec![reply("503 Down", ""), reply("200 OK", "")]).await;
    let config = json!({"push_url": [gateway.url, unreachable_url()]});
    let push = provider(Channel::Push, "A", "DefaultPushProvider", &config);
    assert_eq!(
        clock.fast_forward_through(deliver(Channel::Push, vec![push], "phone", MessageBody::Push)).await,
        Ok(())
    );
}

#[tokio::test]
async fn blocked_voice_providers_are_a_last_resort_and_do_not_affect_sms() {
    let _clock = Clock::stop();
    let (node, down) = (node(), unreachable_url());
    assert!(send(&node, CLASSES[2], &[&down, &down]).await.is_err());
    assert_eq!(node.status().blocked_servers, 2);
    let gateway = Gateway::start(vec![reply("200 OK", "")]).await;
    assert_eq!(send(&node, CLASSES[0], &[&gateway.url]).await, Ok(()));
    assert_eq!(send(&node, CLASSES[2], &[&down, &gateway.url]).await, Ok(()));
    assert_eq!(node.status().blocked_servers, 1);
}

#[tokio::test]
async fn the_first_message_after_a_gateway_returns_is_sent() {
    let _clock = Clock::stop();
    let (node, down) = (node(), unreachable_url());
    let gateway = Gateway::start(vec![reply("200 OK", "")]).await;
    for providers in [1, 2] {
        assert!(send(&node, CLASSES[0], &vec![down.as_str(); providers]).await.is_err());
        assert_eq!(node.status().blocked_servers, providers as u64);
        assert_eq!(send(&node, CLASSES[0], &vec![gateway.url.as_str(); providers]).await, Ok(()));
    }
}
