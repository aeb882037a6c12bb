//! Webhook payloads and their signatures, as specified by Standard Webhooks.

use data_encoding::{BASE64, BASE64_NOPAD};
use zeroize::Zeroizing;

use super::one_line::write_json;
use super::{Event, SCHEMA_VERSION, Timestamp, append};
use crate::record::SinkFormat;
use crate::secret::{SecretText, hmac_sha256};

const SECRET_PREFIX: &str = "whsec_";

/// A request's `webhook-id` and body. `Debug` omits the body, to keep audit data out of the application log.
#[derive(derive_more::Debug)]
#[debug("Payload({id})")]
pub struct Payload {
    pub id: String,
    pub body: Vec<u8>,
}

impl Payload {
    /// Returns a payload that consists of the event itself.
    #[must_use]
    pub fn single(event: &Event<'_>) -> Self {
        let mut body = Vec::new();
        event.write(SinkFormat::Json, &mut body);
        Self { id: message_id(event, event, 1), body }
    }

    /// Returns a payload of type `batch`, or `None` if there are no events.
    #[must_use]
    pub fn batch(events: &[Event<'_>]) -> Option<Self> {
        let (first, last) = (events.first()?, events.last()?);
        let (mut body, time) = (Vec::new(), Timestamp(last.row.at));
        append(
            &mut body,
            format_args!(r#"{{"version":{SCHEMA_VERSION},"type":"batch","timestamp":"{time}","data":["#),
        );
        for (index, event) in events.iter().enumerate() {
            body.extend((index > 0).then_some(b','));
            event.write(SinkFormat::Json, &mut body);
        }
        body.extend(b"]}");
        Some(Self { id: message_id(first, last, events.len()), body })
    }

    /// Returns a payload for Splunk's HTTP Event Collector, or `None` if there are no events. It leaves the index and
    /// the source type to the collector's token.
    #[must_use]
    pub fn splunk(events: &[Event<'_>]) -> Option<Self> {
        let mut body = Vec::new();
        for event in events {
            let (seconds, millis) = (event.row.at.seconds(), event.row.at.0 % 1000);
            append(&mut body, format_args!(r#"{{"time":{seconds}.{millis:03},"source":"tessera","#));
            if !event.row.server.is_empty() {
                body.extend(br#""host":"#);
                write_json(&event.row.server, &mut body);
                body.push(b',');
            }
            body.extend(br#""event":"#);
            event.write(SinkFormat::Splunk, &mut body);
            body.extend(b"}\n");
        }
        Some(Self { id: message_id(events.first()?, events.last()?, events.len()), body })
    }

    /// Returns the `webhook-signature` for a request sent at `timestamp`, in Unix seconds.
    #[must_use]
    pub fn signature(&self, key: &[u8], timestamp: u64) -> String {
        let prefix = format!("{}.{timestamp}.", self.id);
        format!("v1,{}", BASE64.encode(&hmac_sha256(key, &[prefix.as_bytes(), &self.body])))
    }
}

/// Receivers drop a request whose ID they have seen, so only a repeat of the same events may have the same ID. The
/// time distinguishes test events, which all have sequence number 0.
fn message_id(first: &Event<'_>, last: &Event<'_>, count: usize) -> String {
    format!("msg_{}_{}_{}_{count}_{}", first.cluster, first.sequence, last.sequence, first.row.at.0)
}

/// Decodes a signing secret. Returns `None` unless it is 24 to 64 bytes in Base64, optionally after `whsec_`.
#[must_use]
pub fn signing_key(secret: &str) -> Option<Zeroizing<Vec<u8>>> {
    let encoded = secret.strip_prefix(SECRET_PREFIX).unwrap_or(secret).trim_end_matches('=');
    let key = Zeroizing::new(BASE64_NOPAD.decode(encoded.as_bytes()).ok()?);
    (24..=64).contains(&key.len()).then_some(key)
}

pub(crate) fn encode_secret(key: &[u8; 32]) -> SecretText {
    SecretText::new(format!("{SECRET_PREFIX}{}", BASE64.encode(key)))
}
