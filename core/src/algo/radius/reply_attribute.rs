//! The attributes that policies can add to an Access-Accept.

use std::ops::RangeInclusive;

use super::VALUE_MAX;
use super::attribute_names::{Cardinality, RESERVED, STANDARD_ATTRIBUTES, VENDOR_ATTRIBUTES};
use super::data_type::DataType;
use super::dictionary::VENDOR_SPECIFIC;
use super::value_names::value_names;

/// The highest valid tag. If the first byte is greater than this, it is part of the value rather than a tag (RFC 2868
/// section 3.3).
const TAG_MAX: u8 = 0x1f;
const NON_EXTENDED_ATTRIBUTE_TYPES: RangeInclusive<u8> = 1..=240;
/// Extended attribute types, whose value starts with an Extended-Type byte (RFC 6929 section 2.1).
const EXTENDED_NUMBERS: RangeInclusive<u8> = 241..=244;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum AttributeId {
    Standard(u8),
    Extended(u8, u8),
    Vendor(u32, u8),
}

impl AttributeId {
    /// Parses `11`, `241.5` or `26.9.1`.
    fn parse(text: &str) -> Option<Self> {
        if let Some(numbers) = text.strip_prefix("26.") {
            let (vendor, number) = numbers.split_once('.')?;
            return Some(Self::Vendor(vendor.parse().ok()?, number.parse().ok()?));
        }
        Some(match text.split_once('.') {
            Some((outer, inner)) => Self::Extended(outer.parse().ok()?, inner.parse().ok()?),
            None => Self::Standard(text.parse().ok()?),
        })
    }

    fn is_allowed(self) -> bool {
        match self {
            Self::Standard(number) => {
                NON_EXTENDED_ATTRIBUTE_TYPES.contains(&number)
                    && RESERVED.iter().all(|(_, reserved)| *reserved != number)
            }
            // These control fragmentation and packet sizes (RFC 7499, RFC 7930).
            Self::Extended(241, 1..=4) => false,
            Self::Extended(outer, inner) => {
                EXTENDED_NUMBERS.contains(&outer) && NON_EXTENDED_ATTRIBUTE_TYPES.contains(&inner)
            }
            Self::Vendor(vendor, _) => vendor > 0,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplyAttribute {
    id: AttributeId,
    pub(crate) data_type: DataType,
    cardinality: Cardinality,
    /// The tunnel that the attribute belongs to, or 0.
    tag: u8,
}

impl ReplyAttribute {
    /// Looks up an attribute by name (ignoring case) or number. The name or number may be followed by a colon and a tag
    /// or data type.
    #[must_use]
    pub fn find(text: &str) -> Option<Self> {
        let name = text.split_once(':').map_or(text, |(name, _)| name);
        let attribute = Self::by_name(name).or_else(|| Self::by_number(name))?;
        let Some((_, suffix)) = text.split_once(':') else { return Some(attribute) };
        if attribute.cardinality == Cardinality::PerTag
            && let Ok(tag @ ..=TAG_MAX) = suffix.parse::<u8>()
        {
            return Some(Self { tag, ..attribute });
        }
        let data_type = DataType::named(suffix)?;
        let is_single = attribute.data_type.is_string() && !data_type.is_string();
        Some(Self {
            data_type,
            cardinality: if is_single { Cardinality::Once } else { attribute.cardinality },
            ..attribute
        })
    }

    const fn new(id: AttributeId, data_type: DataType, cardinality: Cardinality) -> Self {
        Self { id, data_type, cardinality, tag: 0 }
    }

    fn standard_attributes() -> impl Iterator<Item = (&'static str, Self)> {
        STANDARD_ATTRIBUTES.iter().map(|&(name, number, data_type, cardinality)| {
            (name, Self::new(AttributeId::Standard(number), data_type, cardinality))
        })
    }

    fn vendor_specific() -> impl Iterator<Item = (&'static str, Self)> {
        VENDOR_ATTRIBUTES.iter().map(|&(name, vendor, number, data_type, cardinality)| {
            (name, Self::new(AttributeId::Vendor(vendor, number), data_type, cardinality))
        })
    }

    fn by_name(name: &str) -> Option<Self> {
        let mut all = Self::standard_attributes().chain(Self::vendor_specific());
        all.find_map(|(known, attribute)| known.eq_ignore_ascii_case(name).then_some(attribute))
    }

    fn by_number(text: &str) -> Option<Self> {
        let id = AttributeId::parse(text).filter(|id| id.is_allowed())?;
        let known =
            Self::standard_attributes().find_map(|(_, attribute)| (attribute.id == id).then_some(attribute));
        Some(known.unwrap_or(Self::new(id, DataType::Text, Cardinality::Many)))
    }

    pub fn vendor_names() -> impl Iterator<Item = &'static str> {
        Self::vendor_specific().map(|(name, _)| name)
    }

    /// Returns a hint describing the expected attribute name, for a name that [`Self::find`] rejects.
    pub(crate) fn expected_name(text: &str) -> String {
        let name = text.split_once(':').map_or(text, |(name, _)| name);
        if RESERVED
            .iter()
            .any(|(known, number)| known.eq_ignore_ascii_case(name) || name.parse() == Ok(*number))
        {
            format!("another attribute instead of {text}, which is reserved for the RADIUS protocol")
        } else if Self::find(name).is_some() {
            format!(
                "a data type such as integer, or a tunnel attribute's tag up to {TAG_MAX}, after the colon in {text}"
            )
        } else {
            let vendors = Self::vendor_names().collect::<Vec<_>>().join(", ");
            format!(
                "a standard attribute's name or number, 26.VENDOR.TYPE or one of {vendors} instead of {text}"
            )
        }
    }

    #[must_use]
    pub fn is_repeatable(self) -> bool {
        self.cardinality == Cardinality::Many
    }

    /// Returns the attribute number and encoded value. The error describes the expected input.
    pub fn encode(self, text: &str) -> Result<(u8, Vec<u8>), String> {
        let value = self.with_tag(self.encode_value(text)?)?;
        let (number, header) = match self.id {
            AttributeId::Standard(number) => (number, Vec::new()),
            AttributeId::Extended(outer, inner) => (outer, vec![inner]),
            AttributeId::Vendor(vendor, number) => {
                let length = u8::try_from(value.len() + 2).unwrap_or(u8::MAX);
                (VENDOR_SPECIFIC, vendor.to_be_bytes().into_iter().chain([number, length]).collect())
            }
        };
        let bytes_max = VALUE_MAX - header.len();
        if value.len() > bytes_max {
            return Err(format!("a shorter string (at most {bytes_max} bytes)"));
        }
        Ok((number, [header, value].concat()))
    }

    fn encode_value(self, text: &str) -> Result<Vec<u8>, String> {
        let names = if let (AttributeId::Standard(number), DataType::Integer) = (self.id, self.data_type) {
            value_names(number)
        } else {
            &[]
        };
        if let Some((_, number)) = names.iter().find(|(name, _)| is_spelling_of(name, text)) {
            return Ok(number.to_be_bytes().into());
        }
        self.data_type.encode(text).ok_or_else(|| {
            let names: Vec<&str> = names.iter().map(|(name, _)| *name).collect();
            let expected = self.data_type.expected();
            if names.is_empty() {
                expected.to_owned()
            } else {
                format!("{expected} or one of {}", names.join(", "))
            }
        })
    }

    /// Adds the tag to an encoded value. The tag replaces the first byte of an integer value and is prepended to a
    /// string value.
    fn with_tag(self, mut value: Vec<u8>) -> Result<Vec<u8>, String> {
        match (self.cardinality, self.data_type, value.first_mut()) {
            (Cardinality::PerTag, DataType::Integer, Some(first)) if self.tag > 0 => {
                if *first != 0 {
                    return Err("a number of at most 24 bits".to_owned());
                }
                *first = self.tag;
            }
            (Cardinality::PerTag, DataType::Text, _) if self.tag > 0 => value.insert(0, self.tag),
            _ => {}
        }
        Ok(value)
    }
}

/// Also accepts the spelling of RFC 2865, such as `NAS Prompt` for `NAS-Prompt-User`.
fn is_spelling_of(name: &str, text: &str) -> bool {
    let text = text.replace(' ', "-");
    [name, name.trim_end_matches("-User")].iter().any(|name| name.eq_ignore_ascii_case(&text))
}
