//! Fuzz targets for recipients and the replies of HTTP providers.

use reqwest::header::{DATE, HeaderMap, HeaderValue, RETRY_AFTER};
use serde_json::Value;

use super::ProviderError;
use super::digest_auth::{self, Credentials, authorization_header, parse_challenges};
use super::http_client::Reply;
use super::mime::mailbox;
use super::sms_presets::{twilio_body, worst_vonage_status};
use crate::fuzz::{Target, json, utf8};
use crate::{http, oauth};

pub(crate) const TARGETS: &[Target] = &[
    Target {
        name: "digest_challenge",
        seeds: &[
            br#"Basic realm="a", Digest realm="b,\"c", qop="auth,auth-int", nonce="n", opaque="o""#,
            br#"Digest realm="r", nonce=n, algorithm=SHA-256-sess"#,
        ],
        check: digest_challenge,
    },
    Target {
        name: "mail_address",
        seeds: &[b"ann@example.com", b"\"Lee, Ann\" <ann@m\xc3\xbcller.example>", br#""a.b"@example.com"#],
        check: mail_address,
    },
    Target {
        name: "oauth_reply",
        seeds: &[
            br#"{"access_token":"t","expires_in":"3599","error":"invalid_grant","error_codes":[50126]}"#,
        ],
        check: oauth_reply,
    },
    Target {
        name: "retry_after",
        seeds: &[b"120", b"1.5", b"Sun, 06 Nov 1994 08:49:37 GMT"],
        check: retry_after,
    },
    Target {
        name: "twilio_error",
        seeds: &[br#"{"code":21211,"message":"OTP 755224"}"#],
        check: twilio_error,
    },
    Target {
        name: "vonage_reply",
        seeds: &[
            br#"{"messages":[{"status":"0"},{"status":0}]}"#,
            br#"{"messages":[{"status":"1"},{"status":"0"}]}"#,
        ],
        check: vonage_reply,
    },
];

/// The server's values cannot break out of their quotes in the answer.
fn digest_challenge(input: &[u8]) -> Option<()> {
    let header = utf8(input)?;
    let login = Credentials { user: "ann", password: "secret" };
    let answer =
        authorization_header(&[header], login, digest_auth::Target { method: "GET", uri: "/sms" }, "c")?;
    let answers = parse_challenges(&answer);
    assert_eq!(answers.len(), 1);
    let answer = answers.first()?;
    assert_eq!((answer.get("username"), answer.get("uri")), (Some("ann"), Some("/sms")));
    assert!(parse_challenges(header).iter().any(|challenge| {
        ["realm", "nonce", "opaque"].iter().all(|name| challenge.get(name) == answer.get(name))
    }));
    Some(())
}

/// An address cannot add an SMTP command or a header.
fn mail_address(input: &[u8]) -> Option<()> {
    let parsed = mailbox(utf8(input)?).ok()?;
    assert!(!parsed.email.to_string().contains(['\r', '\n', '\0']));
    // lettre panics if it is given a header that it cannot format.
    assert!(!parsed.to_string().contains(['\r', '\n']));
    Some(())
}

fn oauth_reply(input: &[u8]) -> Option<()> {
    let reply = json(input)?;
    assert!(oauth::error_codes(&reply, str::to_owned).is_none_or(|codes| codes.chars().count() < 80));
    let (token, lifetime) = oauth::parse_grant(&reply)?;
    assert!(!token.expose().is_empty() && lifetime.as_secs() <= 86_400);
    Some(())
}

/// The pause is never shorter than the requested number of seconds.
fn retry_after(input: &[u8]) -> Option<()> {
    let date = HeaderValue::from_static("Sun, 06 Nov 1994 08:00:00 GMT");
    let headers = HeaderMap::from_iter([(DATE, date), (RETRY_AFTER, HeaderValue::from_bytes(input).ok()?)]);
    let pause = http::retry_after(&headers)?;
    assert!(utf8(input)?.split('.').next()?.parse::<u64>().unwrap_or(0) <= pause.as_secs());
    Some(())
}

/// No body turns an error into a success, and its text stays out of the description.
fn twilio_error(input: &[u8]) -> Option<()> {
    let reply = Reply { status: 400, body: utf8(input)?.to_owned(), redirect: None, retry_after: None };
    let result = twilio_body(reply, Some("+15550100"));
    assert!(matches!(result, Err(ProviderError::ErrorReply { problem, .. }) if !problem.contains("OTP")));
    Some(())
}

/// A message counts as sent only if each of its parts was.
fn vonage_reply(input: &[u8]) -> Option<()> {
    if worst_vonage_status(utf8(input)?)? == 0 {
        let reply = json(input)?;
        let parts = reply.get("messages")?.as_array()?;
        assert!(!parts.is_empty());
        for status in parts.iter().map(|part| part.get("status").unwrap_or(&Value::Null)) {
            let text = status.as_str().map_or_else(|| status.to_string(), str::to_owned);
            assert_eq!(text.trim().parse(), Ok(0_u16));
        }
    }
    Some(())
}
