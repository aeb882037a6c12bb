//! Error kinds and warnings.

use std::sync::Mutex;

use tessera_client::{ClientError, ErrorKind, Method};

use crate::server::{Server, builder, error, mock_server, ok, status};

#[tokio::test]
async fn errors_have_details_and_tolerate_new_kinds() {
    for (name, expected) in [("not_found", Some(ErrorKind::NotFound)), ("newer", None)] {
        let error = format!(r#"{{"code": -311, "message": "no", "kind": "{name}", "parameter": "serial"}}"#);
        let (_server, client) = mock_server(ok(&format!(r#"{{"result": {{"error": {error}}}}}"#))).await;
        let error = client.unassign_token("X").await.unwrap_err();
        assert_eq!(error.kind(), expected);
        assert!(
            matches!(error, ClientError::Api { code: -311, parameter: Some(name), .. } if name == "serial")
        );
    }
}

#[tokio::test]
async fn a_request_for_an_otp_is_recognized_in_any_wording() {
    let body = r#"{"detail": {"message": "reworded", "reason": "otp_required"}}"#;
    let (_server, client) = mock_server(status(401, body)).await;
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
    let client = builder().url(&server.url).url(Server::closed_port_url()).build().unwrap();
    let failure = client.run(&tessera_client::GetAuditStatus).await.unwrap_err();
    assert!(failure.to_string().contains("rows are missing"), "{failure}");
}
