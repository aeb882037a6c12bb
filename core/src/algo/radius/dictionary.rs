//! RADIUS attributes used by the protocol itself, and those that policies can add to an Access-Accept.

use std::net::Ipv4Addr;

use super::VALUE_MAX;

pub const USER_NAME: u8 = 1;
pub const USER_PASSWORD: u8 = 2;
pub const REPLY_MESSAGE: u8 = 18;
/// Links a response to its challenge.
pub const STATE: u8 = 24;
const VENDOR_SPECIFIC: u8 = 26;
/// The user's location, usually an IP address.
pub const CALLING_STATION_ID: u8 = 31;
pub const NAS_IDENTIFIER: u8 = 32;
/// Opaque data that must be echoed back to a proxy.
pub const PROXY_STATE: u8 = 33;
pub const EAP_MESSAGE: u8 = 79;
/// An HMAC over the packet.
pub const MESSAGE_AUTHENTICATOR: u8 = 80;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ValueType {
    /// Text that may occur more than once in a reply.
    RepeatedText,
    Text,
    Number,
    Address,
}

/// Name, vendor, attribute number and value type, as in the FreeRADIUS dictionaries.
const ATTRIBUTES: [(&str, u32, u8, ValueType); 26] = [
    ("User-Name", 0, USER_NAME, ValueType::Text),
    ("Service-Type", 0, 6, ValueType::Number),
    ("Framed-Protocol", 0, 7, ValueType::Number),
    ("Framed-IP-Address", 0, 8, ValueType::Address),
    ("Framed-IP-Netmask", 0, 9, ValueType::Address),
    ("Filter-Id", 0, 11, ValueType::RepeatedText),
    ("Framed-MTU", 0, 12, ValueType::Number),
    ("Reply-Message", 0, REPLY_MESSAGE, ValueType::RepeatedText),
    ("Framed-Route", 0, 22, ValueType::RepeatedText),
    ("Class", 0, 25, ValueType::RepeatedText),
    ("Session-Timeout", 0, 27, ValueType::Number),
    ("Idle-Timeout", 0, 28, ValueType::Number),
    ("Tunnel-Type", 0, 64, ValueType::Number),
    ("Tunnel-Medium-Type", 0, 65, ValueType::Number),
    ("Tunnel-Private-Group-Id", 0, 81, ValueType::Text),
    ("Acct-Interim-Interval", 0, 85, ValueType::Number),
    ("Framed-Pool", 0, 88, ValueType::Text),
    ("Cisco-AVPair", 9, 1, ValueType::RepeatedText),
    ("Juniper-Local-User-Name", 2636, 1, ValueType::Text),
    ("ASA-Group-Policy", 3076, 25, ValueType::Text),
    ("SonicWall-User-Group", 8741, 3, ValueType::RepeatedText),
    ("Fortinet-Group-Name", 12356, 1, ValueType::RepeatedText),
    ("Aruba-User-Role", 14823, 1, ValueType::Text),
    ("Mikrotik-Group", 14988, 3, ValueType::Text),
    ("PaloAlto-Admin-Role", 25461, 1, ValueType::Text),
    ("PaloAlto-User-Group", 25461, 5, ValueType::RepeatedText),
];

/// An attribute that can be added to an Access-Accept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplyAttribute {
    /// The vendor ID, or 0 for standard attributes.
    vendor: u32,
    kind: u8,
    value_type: ValueType,
}

impl ReplyAttribute {
    /// Looks up an attribute by name (ignoring case) or in the numeric form `26.vendor.type`. The numeric form has a
    /// string value unless it ends in `:integer` or `:ipaddr`.
    #[must_use]
    pub fn find(name: &str) -> Option<Self> {
        if let Some(&(_, vendor, kind, form)) =
            ATTRIBUTES.iter().find(|(known, ..)| known.eq_ignore_ascii_case(name))
        {
            return Some(Self { vendor, kind, value_type: form });
        }
        let (numbers, form) = match name.split_once(':') {
            None => (name, ValueType::RepeatedText),
            Some((numbers, "integer")) => (numbers, ValueType::Number),
            Some((numbers, "ipaddr")) => (numbers, ValueType::Address),
            Some(_) => return None,
        };
        let (vendor, kind) = numbers.strip_prefix("26.")?.split_once('.')?;
        Some(Self {
            vendor: vendor.parse().ok().filter(|vendor| *vendor > 0)?,
            kind: kind.parse().ok()?,
            value_type: form,
        })
    }

    pub fn names() -> impl Iterator<Item = &'static str> {
        ATTRIBUTES.iter().map(|(name, ..)| *name)
    }

    #[must_use]
    pub fn is_repeatable(self) -> bool {
        self.value_type == ValueType::RepeatedText
    }

    /// Returns the attribute number and encoded value. The error describes the expected input.
    pub fn encode(self, text: &str) -> Result<(u8, Vec<u8>), &'static str> {
        const EXPECTED_SHORTER: &str = "a shorter string";
        let value = match self.value_type {
            ValueType::RepeatedText | ValueType::Text if text.is_empty() => return Err("a non-empty string"),
            ValueType::RepeatedText | ValueType::Text => text.as_bytes().to_vec(),
            ValueType::Number => text.parse::<u32>().map_err(|_| "a number")?.to_be_bytes().into(),
            ValueType::Address => text.parse::<Ipv4Addr>().map_err(|_| "an IPv4 address")?.octets().into(),
        };
        let length = u8::try_from(value.len() + 2).map_err(|_| EXPECTED_SHORTER)?;
        if self.vendor == 0 {
            return Ok((self.kind, value));
        }
        let wrapped = [&self.vendor.to_be_bytes()[..], &[self.kind, length], &value].concat();
        if wrapped.len() <= VALUE_MAX { Ok((VENDOR_SPECIFIC, wrapped)) } else { Err(EXPECTED_SHORTER) }
    }
}
