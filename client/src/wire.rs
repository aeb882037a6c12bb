//! Encodes and decodes authentication checks without any I/O, for programs that cannot run a Tokio runtime.

use std::collections::BTreeMap;

use reqwest::header::HeaderMap;

pub use crate::builder::{APPLICATION_KEY_HEADER, application_key, base_url};
use crate::error::ClientError;
pub use crate::reply::CAUSE_HEADER;
use crate::reply::{RawReply, Reply, Reporting};
pub use crate::tls::config_without_host_name_check;
use crate::validate::{self, CheckRequest, TransactionStatus, Verdict};

/// The endpoint that checks a user's PIN and OTP.
pub const CHECK_PATH: &str = "/validate/check";
/// The endpoint that reports the state of a transaction's challenges.
pub const CHECK_STATUS_PATH: &str = "/validate/check_status";

/// Returns the request as an `application/x-www-form-urlencoded` body, which contains the password.
pub fn encode(request: &CheckRequest) -> String {
    form_urlencoded::Serializer::new(String::new()).extend_pairs(request.parameters()).finish()
}

/// Decodes a response from [`CHECK_PATH`].
pub fn decode_check(status: u16, body: Vec<u8>) -> Result<Verdict, ClientError> {
    validate::parse_verdict(parse(CHECK_PATH, status, body)?)
}

/// Decodes a response from [`CHECK_STATUS_PATH`].
pub fn decode_check_status(
    status: u16,
    body: Vec<u8>,
) -> Result<BTreeMap<String, TransactionStatus>, ClientError> {
    validate::parse_transactions(&parse(CHECK_STATUS_PATH, status, body)?)
}

fn parse(path: &str, status: u16, body: Vec<u8>) -> Result<Reply, ClientError> {
    Reply::parse(
        path,
        &RawReply {
            url: String::new(),
            status,
            headers: HeaderMap::new(),
            body,
            reporting: Reporting::default(),
        },
    )
}
