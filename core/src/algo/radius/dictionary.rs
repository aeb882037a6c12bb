//! RADIUS attributes used by the protocol itself, and those that policies can add to an Access-Accept.

use std::net::Ipv4Addr;

use super::VALUE_MAX;

pub const USER_NAME: u8 = 1;
pub const USER_PASSWORD: u8 = 2;
pub const REPLY_MESSAGE: u8 = 18;
/// Ties an answer to its challenge.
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
enum Form {
    /// Text that may occur more than once in a reply.
    Texts,
    Text,
    Number,
    Address,
}

/// Name, vendor, attribute number and value type, as in the FreeRADIUS dictionaries.
const KNOWN: [(&str, u32, u8, Form); 26] = [
    ("User-Name", 0, USER_NAME, Form::Text),
    ("Service-Type", 0, 6, Form::Number),
    ("Framed-Protocol", 0, 7, Form::Number),
    ("Framed-IP-Address", 0, 8, Form::Address),
    ("Framed-IP-Netmask", 0, 9, Form::Address),
    ("Filter-Id", 0, 11, Form::Texts),
    ("Framed-MTU", 0, 12, Form::Number),
    ("Reply-Message", 0, REPLY_MESSAGE, Form::Texts),
    ("Framed-Route", 0, 22, Form::Texts),
    ("Class", 0, 25, Form::Texts),
    ("Session-Timeout", 0, 27, Form::Number),
    ("Idle-Timeout", 0, 28, Form::Number),
    ("Tunnel-Type", 0, 64, Form::Number),
    ("Tunnel-Medium-Type", 0, 65, Form::Number),
    ("Tunnel-Private-Group-Id", 0, 81, Form::Text),
    ("Acct-Interim-Interval", 0, 85, Form::Number),
    ("Framed-Pool", 0, 88, Form::Text),
    ("Cisco-AVPair", 9, 1, Form::Texts),
    ("Juniper-Local-User-Name", 2636, 1, Form::Text),
    ("ASA-Group-Policy", 3076, 25, Form::Text),
    ("SonicWall-User-Group", 8741, 3, Form::Texts),
    ("Fortinet-Group-Name", 12356, 1, Form::Texts),
    ("Aruba-User-Role", 14823, 1, Form::Text),
    ("Mikrotik-Group", 14988, 3, Form::Text),
    ("PaloAlto-Admin-Role", 25461, 1, Form::Text),
    ("PaloAlto-User-Group", 25461, 5, Form::Texts),
];

/// An attribute that can be added to an Access-Accept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplyAttribute {
    /// 0 for standard attributes.
    vendor: u32,
    kind: u8,
    form: Form,
}

impl ReplyAttribute {
    /// Looks up an attribute by case-insensitive name, or parses `26.vendor.type`. The latter is a string unless
    /// followed by `:integer` or `:ipaddr`.
    #[must_use]
    pub fn find(name: &str) -> Option<Self> {
        if let Some(&(_, vendor, kind, form)) =
            KNOWN.iter().find(|(known, ..)| known.eq_ignore_ascii_case(name))
        {
            return Some(Self { vendor, kind, form });
        }
        let (numbers, form) = match name.split_once(':') {
            None => (name, Form::Texts),
            Some((numbers, "integer")) => (numbers, Form::Number),
            Some((numbers, "ipaddr")) => (numbers, Form::Address),
            Some(_) => return None,
        };
        let (vendor, kind) = numbers.strip_prefix("26.")?.split_once('.')?;
        Some(Self {
            vendor: vendor.parse().ok().filter(|vendor| *vendor > 0)?,
            kind: kind.parse().ok()?,
            form,
        })
    }

    pub fn names() -> impl Iterator<Item = &'static str> {
        KNOWN.iter().map(|(name, ..)| *name)
    }

    /// Returns true if the attribute may occur more than once in a reply.
    #[must_use]
    pub fn repeats(self) -> bool {
        self.form == Form::Texts
    }

    /// Returns the attribute number and encoded value. The error describes the expected input.
    pub fn encode(self, text: &str) -> Result<(u8, Vec<u8>), &'static str> {
        const SHORTER: &str = "a shorter string";
        let value = match self.form {
            Form::Texts | Form::Text if text.is_empty() => return Err("a non-empty string"),
            Form::Texts | Form::Text => text.as_bytes().to_vec(),
            Form::Number => text.parse::<u32>().map_err(|_| "a number")?.to_be_bytes().into(),
            Form::Address => text.parse::<Ipv4Addr>().map_err(|_| "an IPv4 address")?.octets().into(),
        };
        let length = u8::try_from(value.len() + 2).map_err(|_| SHORTER)?;
        if self.vendor == 0 {
            return Ok((self.kind, value));
        }
        let wrapped = [&self.vendor.to_be_bytes()[..], &[self.kind, length], &value].concat();
        if wrapped.len() <= VALUE_MAX { Ok((VENDOR_SPECIFIC, wrapped)) } else { Err(SHORTER) }
    }
}
