//! The data types of RADIUS attributes (RFC 8044).

use std::net::{Ipv4Addr, Ipv6Addr};

use data_encoding::HEXLOWER_PERMISSIVE;
use ipnet::{Ipv4Net, Ipv6Net};

use crate::named_enum;

named_enum! {
    /// The names are those of FreeRADIUS dictionaries.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub(crate) enum DataType {
        Text = "string",
        /// Raw bytes, written either as `0x` followed by hex digits or as plain text.
        Octets = "octets",
        Integer = "integer",
        Integer16 = "short",
        Integer64 = "integer64",
        Ipv4Address = "ipaddr",
        Ipv4Prefix = "ipv4prefix",
        Ipv6Address = "ipv6addr",
        Ipv6Prefix = "ipv6prefix",
        /// The lower half of an IPv6 address.
        InterfaceId = "ifid",
    }
}

impl DataType {
    pub(crate) const fn is_string(self) -> bool {
        matches!(self, Self::Text | Self::Octets)
    }

    /// Describes valid input, for error messages.
    pub(super) const fn expected(self) -> &'static str {
        match self {
            Self::Text => "a non-empty string",
            Self::Octets => "a non-empty string, or pairs of hex digits after 0x",
            Self::Integer | Self::Integer64 => "a number",
            Self::Integer16 => "a number up to 65535",
            Self::Ipv4Address => "an IPv4 address",
            Self::Ipv4Prefix => "an IPv4 prefix such as 192.0.2.0/24",
            Self::Ipv6Address => "an IPv6 address",
            Self::Ipv6Prefix => "an IPv6 prefix such as 2001:db8::/64",
            Self::InterfaceId => "an interface ID such as 0:0:0:1",
        }
    }

    pub(super) fn encode(self, text: &str) -> Option<Vec<u8>> {
        let bytes: Vec<u8> = match self {
            Self::Text => text.into(),
            Self::Octets => match text.strip_prefix("0x") {
                Some(digits) => HEXLOWER_PERMISSIVE.decode(digits.as_bytes()).ok()?,
                None => text.into(),
            },
            Self::Integer => match text.strip_prefix("0x") {
                Some(digits) => u32::from_str_radix(digits, 16).ok()?.to_be_bytes().into(),
                None => text.parse::<u32>().ok()?.to_be_bytes().into(),
            },
            Self::Integer16 => text.parse::<u16>().ok()?.to_be_bytes().into(),
            Self::Integer64 => text.parse::<u64>().ok()?.to_be_bytes().into(),
            Self::Ipv4Address => text.parse::<Ipv4Addr>().ok()?.octets().into(),
            Self::Ipv6Address => text.parse::<Ipv6Addr>().ok()?.octets().into(),
            Self::Ipv4Prefix => {
                let prefix: Ipv4Net = text.parse().ok()?;
                [0, prefix.prefix_len()].into_iter().chain(prefix.network().octets()).collect()
            }
            Self::Ipv6Prefix => {
                let prefix: Ipv6Net = text.parse().ok()?;
                [0, prefix.prefix_len()].into_iter().chain(prefix.network().octets()).collect()
            }
            Self::InterfaceId => {
                let address = text.parse::<Ipv6Addr>().or_else(|_| format!("0:0:0:0:{text}").parse()).ok()?;
                u64::try_from(address.to_bits()).ok()?.to_be_bytes().into()
            }
        };
        (!bytes.is_empty()).then_some(bytes)
    }
}
