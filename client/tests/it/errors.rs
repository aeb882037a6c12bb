//! Error kinds and warnings.

use std::sync::Mutex;

use tessera_client::{ClientError, ErrorKind, Method};

use crate::server::{Server, builder, error, mock_server, ok, status};

#[tokio::test]
async fn detailed_errors_are_opt_in_and_tolerate_new_kinds() {
    for (name, expected) in [("not_found", Some(ErrorKind::NotFound)), ("newer", None)] {
        let error = format!(r#"{{"code": -311, "message": "no", "kind": "{name}", "parameter": "serial"}}"#);
        let (server, plain) = mock_server(ok(&format!(r#"{{"result": {{"error": {error}}}}}"#))).await;
        assert!(matches!(plain.unassign_token("X").await, Err(ClientError::Api { code: -311, .. })));
        let client = builder().url(&server.url).detailed_errors(true).build().unwrap();
        let error = client.unassign_token("X").await.unwrap_err();
        assert_eq!(error.kind(), expected);
        assert!(matches!(error, ClientError::Detailed { parameter: Some(name), .. } if name == "serial"));
    }
}

#[tokio::test]
async fn a_request_for_an_otp_is_recognized_in_any_wording() {
    let body = r#"{"detail": {"message": "reworded", "reason": "otp_required"}}"#;
    let (server, plain) = mock_server(status(401, body)).await;
    assert!(matches!(plain.login("a", "b").await, Err(ClientError::NotAuthenticated { .. })));
    let client = builder().url(&server.url).detailed_errors(true).build().unwrap();
    assert!(matches!(client.login("a", "b").await, Err(ClientError::OtpRequired { .. })));
}

#[tokio::test]
async fn typed_and_untyped_calls_report_warnings() {
    static SEEN: Mutex<String> = Mutex::new(String::new());
    let body = r#"{"result": {"status": true, "value": true}, "detail": {"warnings": ["a", "b"]}}"#;
    let (server, _) = mock_server(ok(body)).await;
    let client =
        builder().url(&server.url).on_warning(|text| SEEN.lock().unwrap().push_str(text)).build().unwrap();
    client.unassign_token("X").await.unwrap();
    client.call(Method::Get, "/x", &[]).await.unwrap();
    assert_eq!(*SEEN.lock().unwrap(), "abab");
}

#[tokio::test]
async fn the_cause_of_a_503_survives_the_failover() {
    let server = Server::start(|_| status(503, &error(-311, "rows are missing"))).await;
    for (is_detailed, expected) in [(true, "rows are missing"), (false, "503")] {
        let urls = builder().url(&server.url).url(Server::closed_port_url());
        let failure = urls.detailed_errors(is_detailed).build().unwrap().audit_status().await.unwrap_err();
        assert!(failure.to_string().contains(expected), "{failure}");
    }
}
