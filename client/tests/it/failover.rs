//! Failover: which requests are retried on another node.

use std::time::Duration;

use tessera_client::{CheckRequest, Client, ClientError, TokenSelector, UrlChoice};

use crate::server::{MockResponse, Server, TEST_TIMEOUT, builder, ok, status, value};

const SUCCESS_BODY: &str = r#"{"result": {"status": true, "value": true}, "id": 0}"#;

fn client(urls: &[&str]) -> Client {
    builder().urls(urls.iter().copied()).build().unwrap()
}

#[tokio::test]
async fn validate_fails_over_after_a_refused_connection() {
    let down = Server::closed_port_url();
    let up = Server::start(|_| ok(SUCCESS_BODY)).await;
    let client = client(&[&down, &up.url]);
    for _ in 0..4 {
        assert!(client.check(&CheckRequest::user("alice", "755224")).await.unwrap().is_accepted());
    }
    assert_eq!(up.received().len(), 4);
}

#[tokio::test]
async fn a_connect_error_names_the_node_but_not_the_otp() {
    let down = Server::closed_port_url();
    let error = client(&[&down]).check(&CheckRequest::user("alice", "755224")).await.unwrap_err();
    assert!(matches!(&error, ClientError::Connect { url, .. } if *url == down), "{error}");
    assert!(!error.outcome_is_unknown());
    assert!(!format!("{error:?}").contains("755224"), "{error:?}");
}

/// The outcome of the first attempt is unknown, and retrying the same OTP could report a successful login as
/// rejected.
#[tokio::test]
async fn validate_is_not_retried_after_503_or_a_broken_connection() {
    for answer in [status(503, ""), MockResponse::HangUp] {
        let first = Server::start(move |_| answer.clone()).await;
        let second = Server::start(|_| ok(SUCCESS_BODY)).await;
        let client = client(&[&first.url, &second.url]);
        let error = client.check(&CheckRequest::user("alice", "755224")).await.unwrap_err();
        assert!(error.outcome_is_unknown(), "{error}");
        assert!(!format!("{error:?}").contains("755224"), "{error:?}");
        assert_eq!((first.received().len(), second.received().len()), (1, 0));
    }
}

#[tokio::test]
async fn validate_with_an_idempotency_key_is_retried_with_the_same_key() {
    for answer in [status(503, ""), MockResponse::HangUp] {
        let first = Server::start(move |_| answer.clone()).await;
        let second = Server::start(|_| ok(SUCCESS_BODY)).await;
        let client = client(&[&first.url, &second.url]);
        let request = CheckRequest {
            idempotency_key: Some("login-4711".to_owned()),
            ..CheckRequest::user("alice", "755224")
        };
        assert!(client.check(&request).await.unwrap().is_accepted());
        for server in [&first, &second] {
            let received = server.received();
            assert_eq!(received.len(), 1);
            assert_eq!(received[0].header("idempotency-key"), Some("login-4711"));
            assert_eq!(received[0].body, "user=alice&pass=755224");
        }
    }
}

#[tokio::test]
async fn reads_are_retried_after_503_and_a_broken_connection() {
    for answer in [status(503, ""), MockResponse::HangUp] {
        let first = Server::start(move |_| answer.clone()).await;
        let second = Server::start(|_| value("{}")).await;
        let client = client(&[&first.url, &second.url]);
        assert_eq!(client.list_realms().await.unwrap(), Vec::new());
        assert_eq!((first.received().len(), second.received().len()), (1, 1));
    }
}

#[tokio::test]
async fn changes_are_not_retried_after_503() {
    let first = Server::start(|_| status(503, "")).await;
    let second = Server::start(|_| value("1")).await;
    let client = client(&[&first.url, &second.url]);
    let error = client.remove_tokens(&TokenSelector::serial("A1")).await.unwrap_err();
    assert!(matches!(error, ClientError::Status { code: 503 }), "{error}");
    assert_eq!(second.received().len(), 0);
}

#[tokio::test]
async fn a_503_takes_precedence_over_a_refused_connection() {
    let first = Server::start(|_| status(503, "")).await;
    let down = Server::closed_port_url();
    let error = client(&[&first.url, &down]).list_realms().await.unwrap_err();
    assert!(matches!(error, ClientError::Status { code: 503 }), "{error}");
}

#[tokio::test]
async fn an_unresponsive_node_times_out_without_a_retry() {
    let unresponsive = Server::start(|_| MockResponse::NoReply).await;
    let second = Server::start(|_| value("{}")).await;
    let client =
        builder().urls([&unresponsive.url, &second.url]).timeout(Duration::from_millis(200)).build().unwrap();
    let error = client.list_realms().await.unwrap_err();
    assert!(matches!(error, ClientError::Timeout { .. }) && error.outcome_is_unknown(), "{error}");
    assert_eq!(second.received().len(), 0);
}

/// A frozen node keeps connections open without responding. It must not consume the caller's whole timeout.
#[tokio::test]
async fn retryable_requests_are_hedged_when_a_node_freezes() {
    let frozen = Server::start(|_| MockResponse::NoReply).await;
    let second = Server::start(|_| value("{}")).await;
    let client = builder().urls([&frozen.url, &second.url]).timeout(100 * TEST_TIMEOUT).build().unwrap();
    let realms = tokio::time::timeout(TEST_TIMEOUT, client.list_realms()).await;
    assert_eq!(realms.expect("the request should be hedged").unwrap(), Vec::new());
    assert_eq!((frozen.received().len(), second.received().len()), (1, 1));
}

#[tokio::test]
async fn requests_go_round_robin_or_stay_with_one_node() {
    for (choice, expected) in [(UrlChoice::RoundRobin, (2, 2)), (UrlChoice::Pinned, (4, 0))] {
        let (first, second) =
            (Server::start(|_| ok(SUCCESS_BODY)).await, Server::start(|_| ok(SUCCESS_BODY)).await);
        let client = builder().urls([&first.url, &second.url]).url_choice(choice).build().unwrap();
        for _ in 0..4 {
            client.check(&CheckRequest::user("alice", "1")).await.unwrap();
        }
        assert_eq!((first.received().len(), second.received().len()), expected, "{choice:?}");
    }
}

#[tokio::test]
async fn a_pinned_client_fails_over_and_pins_the_new_node() {
    let down = Server::closed_port_url();
    let (second, third) =
        (Server::start(|_| ok(SUCCESS_BODY)).await, Server::start(|_| ok(SUCCESS_BODY)).await);
    let client =
        builder().urls([&down, &second.url, &third.url]).url_choice(UrlChoice::Pinned).build().unwrap();
    for _ in 0..3 {
        client.check(&CheckRequest::user("alice", "1")).await.unwrap();
    }
    assert_eq!((second.received().len(), third.received().len()), (3, 0));
}

#[tokio::test]
async fn health_checks_probe_every_node() {
    let ready = Server::start(|_| ok("ok")).await;
    let learner = Server::start(|_| status(503, "no leader\n")).await;
    let down = Server::closed_port_url();
    let found = client(&[&ready.url, &learner.url, &down]).readyz().await;
    let summary: Vec<_> =
        found.iter().map(|node| (node.healthy, node.message.as_str(), node.error.is_some())).collect();
    assert_eq!(summary, [(true, "ok", false), (false, "no leader", false), (false, "", true)]);
    assert_eq!(ready.received()[0].target, "/readyz");
}

#[tokio::test]
async fn connect_retry_never_repeats_a_request_that_was_sent() {
    for answer in [status(503, ""), MockResponse::HangUp] {
        let server = Server::start(move |_| answer.clone()).await;
        let client = builder()
            .url(&server.url)
            .url(Server::closed_port_url())
            .connect_retry(TEST_TIMEOUT)
            .build()
            .unwrap();
        let error = client.check(&CheckRequest::user("alice", "755224")).await.unwrap_err();
        assert!(error.outcome_is_unknown(), "{error}");
        assert_eq!(server.received().len(), 1);
    }
}

#[tokio::test]
async fn connect_retry_gives_up_after_its_period() {
    let (period, started) = (Duration::from_millis(600), std::time::Instant::now());
    let client = builder().url(Server::closed_port_url()).connect_retry(period).build().unwrap();
    let error = client.check(&CheckRequest::user("alice", "755224")).await.unwrap_err();
    assert!(matches!(error, ClientError::Connect { .. }), "{error}");
    assert!(started.elapsed() >= period);
}
