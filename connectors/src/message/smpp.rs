//! SMS delivery over SMPP 3.4, the protocol used by mobile operators.

#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzz;
mod session;

use zeroize::Zeroizing;

use tessera_core::secret::SecretText;

use self::session::{ENQUIRE_LINK, SUBMIT_SM};
use super::settings::Settings;
use super::{Concern, ProviderError, recipient_error, refused_error, rejection};

pub(crate) use self::session::Sessions;

/// UDHI flag: the text starts with a header that identifies the segment.
const HAS_USER_DATA_HEADER: u8 = 0x40;

/// Payload bytes per SMS; a segment header takes 6 of them (3GPP TS 23.040, section 9.2.3.24). Fitting more characters
/// would require the 7-bit alphabet (TS 23.038), but not every SMSC converts ISO 8859-1 to that alphabet.
const TEXT_MAX: usize = 140;
const SEGMENT_BYTES_MAX: usize = 134;
/// `data_coding` for ISO 8859-1 (SMPP 3.4, section 5.2.19).
const LATIN_1: u8 = 3;
/// `data_coding` for text that ISO 8859-1 cannot represent. Uses two bytes per character.
const UCS_2: u8 = 8;

/// Sends an SMS, in several parts if it is long.
pub(super) async fn submit(
    sessions: &Sessions,
    settings: &Settings,
    to: &str,
    text: &SecretText,
) -> Result<(), ProviderError> {
    let (coding, text) = encode_text(settings, text)?;
    let addresses = Addresses::new(settings, to)?;
    if text.len() <= TEXT_MAX {
        return sessions.request(settings, SUBMIT_SM, &addresses.message(0, coding, &text)).await;
    }
    let parts = split_segments(coding, &text);
    let count = u8::try_from(parts.len()).map_err(|_| recipient_error("the message is too long for SMS"))?;
    let mut reference = [0];
    getrandom::fill(&mut reference)
        .map_err(|_| refused_error("failed to generate a random message reference"))?;
    for (number, part) in (1..=count).zip(parts) {
        let [reference] = reference;
        let text = Zeroizing::new([&[5, 0, 3, reference, count, number], part].concat());
        sessions
            .request(settings, SUBMIT_SM, &addresses.message(HAS_USER_DATA_HEADER, coding, &text))
            .await?;
    }
    Ok(())
}

/// Classifies the status of a rejected message (SMPP 3.4, section 5.1.3). Carriers use their own codes for credit.
fn status_error(status: u32) -> ProviderError {
    let concern = match status {
        // The bind state, a system error, the credentials, the service type, and the sender with its TON and NPI.
        0x04 | 0x08 | 0x0e | 0x0f | 0x15 | 0x0a | 0x48 | 0x49 => Concern::Account,
        0x0b => Concern::Recipient,
        _ => Concern::Unclear,
    };
    rejection(concern, format!("the SMSC rejected the message (status {status:#x})"))
}

/// Checks that the SMSC is reachable and accepts the credentials.
pub(super) async fn probe(sessions: &Sessions, settings: &Settings) -> Result<(), ProviderError> {
    sessions.request(settings, ENQUIRE_LINK, &Zeroizing::default()).await
}

/// Encodes the text as ISO 8859-1 if possible, otherwise as UCS-2.
fn encode_text(settings: &Settings, text: &SecretText) -> Result<(u8, Zeroizing<Vec<u8>>), ProviderError> {
    let encoding = settings.text_or_default("target_encoding");
    let name: String = encoding.chars().filter(char::is_ascii_alphanumeric).collect();
    if !["iso88591", "latin1"].contains(&name.to_lowercase().as_str()) {
        return Err(refused_error(format!(
            "target_encoding is '{encoding}', but only ISO8859-1 is supported"
        )));
    }
    let chars = text.expose().chars().map(|ch| u8::try_from(u32::from(ch)));
    if let Ok(chars) = chars.collect::<Result<Vec<u8>, _>>() {
        return Ok((LATIN_1, chars.into()));
    }
    Ok((UCS_2, text.expose().encode_utf16().flat_map(u16::to_be_bytes).collect::<Vec<u8>>().into()))
}

/// Splits a long text into segments without breaking a surrogate pair (RFC 2781).
fn split_segments(coding: u8, text: &[u8]) -> Vec<&[u8]> {
    let (mut parts, mut rest) = (Vec::new(), text);
    while !rest.is_empty() {
        let mut end = SEGMENT_BYTES_MAX.min(rest.len());
        let is_high_surrogate = |byte: &u8| (0xd8..0xdc).contains(byte);
        if coding == UCS_2
            && end < rest.len()
            && rest.get(end.saturating_sub(2)).is_some_and(is_high_surrogate)
        {
            end -= 2;
        }
        let (part, tail) = rest.split_at(end);
        parts.push(part);
        rest = tail;
    }
    parts
}

/// Appends a NUL-terminated string.
fn put_c_string(body: &mut Vec<u8>, text: &str) -> Result<(), ProviderError> {
    if text.contains('\0') {
        return Err(refused_error("a setting contains a NUL byte"));
    }
    body.extend_from_slice(text.as_bytes());
    body.push(0);
    Ok(())
}

/// The encoded fields that precede the text in each segment.
struct Addresses(Vec<u8>);

impl Addresses {
    fn new(settings: &Settings, to: &str) -> Result<Self, ProviderError> {
        let kind = |key: &str| {
            settings
                .port(key)
                .map_or(Ok(1), u8::try_from)
                .map_err(|_| refused_error(format!("{key} must be a number from 0 to 255")))
        };
        // The leading zero byte selects the SMSC's default service type.
        let mut body = vec![0, kind("source_addr_ton")?, kind("source_addr_npi")?];
        put_c_string(&mut body, settings.text("source_addr").unwrap_or_default())?;
        body.extend([kind("dest_addr_ton")?, kind("dest_addr_npi")?]);
        put_c_string(&mut body, to).map_err(|_| recipient_error("the phone number contains a NUL byte"))?;
        Ok(Self(body))
    }

    fn message(&self, class: u8, coding: u8, text: &[u8]) -> Zeroizing<Vec<u8>> {
        // Default protocol ID, priority, delivery time, validity period, receipt flag and replace flag.
        let middle = [class, 0, 0, 0, 0, 0, 0, coding, 0];
        let length = u8::try_from(text.len()).unwrap_or(u8::MAX);
        [&self.0, &middle[..], &[length], text].concat().into()
    }
}
