//! Zero-copy decoder for the hot paths: logins, token listings and applying commands.
//!
//! The general decoder is several times slower, because it tracks a size limit and builds detailed errors. Input here
//! was encoded by a node and protected by a checksum or TLS, so errors are unexpected and carry no details.

use std::fmt;

use serde::de::{self, DeserializeSeed, Deserializer, IntoDeserializer as _, Visitor};
use serde::forward_to_deserialize_any;
use tessera_core::text::deserializers::FIXED_BYTES_MARKER;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid encoding for the expected type")]
pub(crate) struct MalformedInput;

impl de::Error for MalformedInput {
    #[cold]
    fn custom<T: fmt::Display>(_: T) -> Self {
        Self
    }
}

/// Decodes consecutive values from a byte slice.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Reader<'de>(&'de [u8]);

impl<'de> Reader<'de> {
    pub(crate) const fn new(bytes: &'de [u8]) -> Self {
        Self(bytes)
    }

    /// Decodes the next value, which may borrow from the input.
    pub(crate) fn next<T: de::Deserialize<'de>>(&mut self) -> Result<T, MalformedInput> {
        T::deserialize(self)
    }

    /// Decodes a value that must consume all remaining input.
    pub(crate) fn decode_exact<T: de::Deserialize<'de>>(mut self) -> Result<T, MalformedInput> {
        let value = self.next()?;
        if self.0.is_empty() { Ok(value) } else { Err(MalformedInput) }
    }

    /// Skips the next value and returns its encoded bytes.
    pub(crate) fn next_raw<T: de::Deserialize<'de>>(&mut self) -> Result<&'de [u8], MalformedInput> {
        let before = self.0;
        self.next::<T>()?;
        before.get(..before.len() - self.0.len()).ok_or(MalformedInput)
    }

    /// Returns the unread input.
    pub(crate) const fn rest(self) -> &'de [u8] {
        self.0
    }

    #[inline]
    fn read_byte(&mut self) -> Result<u8, MalformedInput> {
        let (byte, rest) = self.0.split_first().ok_or(MalformedInput)?;
        self.0 = rest;
        Ok(*byte)
    }

    #[inline]
    fn array<const N: usize>(&mut self) -> Result<[u8; N], MalformedInput> {
        let (array, rest) = self.0.split_first_chunk().ok_or(MalformedInput)?;
        self.0 = rest;
        Ok(*array)
    }

    /// Reads a varint. Values below 251 take one byte; otherwise the first byte gives the width.
    #[inline]
    fn varint(&mut self) -> Result<u64, MalformedInput> {
        Ok(match self.read_byte()? {
            251 => u16::from_le_bytes(self.array()?).into(),
            252 => u32::from_le_bytes(self.array()?).into(),
            253 => u64::from_le_bytes(self.array()?),
            254.. => return Err(MalformedInput),
            small => small.into(),
        })
    }

    /// Reads a zigzag-encoded varint.
    #[inline]
    fn signed(&mut self) -> Result<i64, MalformedInput> {
        let number = self.varint()?;
        let half = (number >> 1).cast_signed();
        Ok(if number & 1 == 0 { half } else { !half })
    }

    #[inline]
    fn length(&mut self) -> Result<usize, MalformedInput> {
        usize::try_from(self.varint()?).map_err(|_| MalformedInput)
    }

    #[inline]
    fn bytes(&mut self) -> Result<&'de [u8], MalformedInput> {
        let length = self.length()?;
        let (bytes, rest) = self.0.split_at_checked(length).ok_or(MalformedInput)?;
        self.0 = rest;
        Ok(bytes)
    }
}

macro_rules! integers {
    ($($method:ident: $read:ident as $type:ty => $visit:ident;)*) => {$(
        #[inline]
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, MalformedInput> {
            visitor.$visit(<$type>::try_from(self.$read()?).map_err(|_| MalformedInput)?)
        }
    )*};
}

impl<'de> Deserializer<'de> for &mut Reader<'de> {
    type Error = MalformedInput;

    integers! {
        deserialize_u8: read_byte as u8 => visit_u8;
        deserialize_u16: varint as u16 => visit_u16;
        deserialize_u32: varint as u32 => visit_u32;
        deserialize_u64: varint as u64 => visit_u64;
        deserialize_i16: signed as i16 => visit_i16;
        deserialize_i32: signed as i32 => visit_i32;
        deserialize_i64: signed as i64 => visit_i64;
    }

    // Unsupported: the state does not use these types, and the format is not self-describing.
    forward_to_deserialize_any! { i8 i128 u128 f32 f64 char identifier ignored_any }

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, MalformedInput> {
        Err(MalformedInput)
    }

    #[inline]
    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, MalformedInput> {
        match self.read_byte()? {
            0 => visitor.visit_bool(false),
            1 => visitor.visit_bool(true),
            _ => Err(MalformedInput),
        }
    }

    #[inline]
    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, MalformedInput> {
        visitor.visit_borrowed_str(std::str::from_utf8(self.bytes()?).map_err(|_| MalformedInput)?)
    }

    #[inline]
    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, MalformedInput> {
        self.deserialize_str(visitor)
    }

    #[inline]
    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, MalformedInput> {
        visitor.visit_borrowed_bytes(self.bytes()?)
    }

    #[inline]
    fn deserialize_byte_buf<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, MalformedInput> {
        self.deserialize_bytes(visitor)
    }

    #[inline]
    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, MalformedInput> {
        match self.read_byte()? {
            0 => visitor.visit_none(),
            1 => visitor.visit_some(self),
            _ => Err(MalformedInput),
        }
    }

    #[inline]
    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, MalformedInput> {
        visitor.visit_unit()
    }

    #[inline]
    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, MalformedInput> {
        visitor.visit_unit()
    }

    #[inline]
    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, MalformedInput> {
        visitor.visit_newtype_struct(self)
    }

    #[inline]
    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, MalformedInput> {
        let left = self.length()?;
        visitor.visit_seq(Elements { reader: self, remaining: left })
    }

    #[inline]
    fn deserialize_tuple<V: Visitor<'de>>(self, left: usize, visitor: V) -> Result<V::Value, MalformedInput> {
        visitor.visit_seq(Elements { reader: self, remaining: left })
    }

    #[inline]
    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        left: usize,
        visitor: V,
    ) -> Result<V::Value, MalformedInput> {
        if name != FIXED_BYTES_MARKER {
            return self.deserialize_tuple(left, visitor);
        }
        let (octets, rest) = self.0.split_at_checked(left).ok_or(MalformedInput)?;
        self.0 = rest;
        visitor.visit_borrowed_bytes(octets)
    }

    #[inline]
    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, MalformedInput> {
        let left = self.length()?;
        visitor.visit_map(Elements { reader: self, remaining: left })
    }

    #[inline]
    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, MalformedInput> {
        self.deserialize_tuple(fields.len(), visitor)
    }

    #[inline]
    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, MalformedInput> {
        visitor.visit_enum(self)
    }

    #[inline]
    fn is_human_readable(&self) -> bool {
        false
    }
}

/// The elements of a sequence or the entries of a map.
struct Elements<'a, 'de> {
    reader: &'a mut Reader<'de>,
    remaining: usize,
}

impl<'de> Elements<'_, 'de> {
    #[inline]
    fn next<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, MalformedInput> {
        let Some(left) = self.remaining.checked_sub(1) else { return Ok(None) };
        self.remaining = left;
        seed.deserialize(&mut *self.reader).map(Some)
    }
}

impl<'de> de::SeqAccess<'de> for Elements<'_, 'de> {
    type Error = MalformedInput;

    #[inline]
    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, MalformedInput> {
        self.next(seed)
    }

    #[inline]
    fn size_hint(&self) -> Option<usize> {
        Some(self.remaining)
    }
}

impl<'de> de::MapAccess<'de> for Elements<'_, 'de> {
    type Error = MalformedInput;

    #[inline]
    fn next_key_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, MalformedInput> {
        self.next(seed)
    }

    #[inline]
    fn next_value_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<T::Value, MalformedInput> {
        seed.deserialize(&mut *self.reader)
    }

    #[inline]
    fn size_hint(&self) -> Option<usize> {
        Some(self.remaining)
    }
}

impl<'de> de::EnumAccess<'de> for &mut Reader<'de> {
    type Error = MalformedInput;
    type Variant = Self;

    #[inline]
    fn variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<(T::Value, Self), MalformedInput> {
        let number = u32::try_from(self.varint()?).map_err(|_| MalformedInput)?;
        let variant: de::value::U32Deserializer<MalformedInput> = number.into_deserializer();
        Ok((seed.deserialize(variant)?, self))
    }
}

impl<'de> de::VariantAccess<'de> for &mut Reader<'de> {
    type Error = MalformedInput;

    #[inline]
    fn unit_variant(self) -> Result<(), MalformedInput> {
        Ok(())
    }

    #[inline]
    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, MalformedInput> {
        seed.deserialize(self)
    }

    #[inline]
    fn tuple_variant<V: Visitor<'de>>(self, left: usize, visitor: V) -> Result<V::Value, MalformedInput> {
        self.deserialize_tuple(left, visitor)
    }

    #[inline]
    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, MalformedInput> {
        self.deserialize_tuple(fields.len(), visitor)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;
    use serde::{Deserialize, Serialize};

    use super::*;
    use crate::format::codec::{decode_plain, encode_plain};

    /// Covers every data type used in records.
    #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
    enum Sample {
        Unit,
        Numbers(u8, u16, u32, u64),
        Signed { small: i16, middle: i32, large: i64 },
        Text(Box<str>),
        Many(Vec<(bool, Option<u64>)>),
        Map(BTreeMap<String, [u8; 3]>),
    }

    fn arbitrary_sample() -> impl Strategy<Value = Sample> {
        prop_oneof![
            Just(Sample::Unit),
            any::<(u8, u16, u32, u64)>().prop_map(|(a, b, c, d)| Sample::Numbers(a, b, c, d)),
            any::<(i16, i32, i64)>().prop_map(|(small, middle, large)| Sample::Signed {
                small,
                middle,
                large
            }),
            "\\PC{0,9}".prop_map(|text| Sample::Text(text.into())),
            proptest::collection::vec(any::<(bool, Option<u64>)>(), 0..4).prop_map(Sample::Many),
            proptest::collection::btree_map("[a-c]{0,2}", any::<[u8; 3]>(), 0..4).prop_map(Sample::Map),
        ]
    }

    proptest! {
        #[test]
        fn matches_general_decoder(
            samples in proptest::collection::vec(arbitrary_sample(), 0..5)
        ) {
            let bytes = encode_plain(&samples).unwrap();
            let mut reader = Reader::new(&bytes);
            prop_assert_eq!(reader.next::<Vec<Sample>>(), Ok(samples.clone()));
            prop_assert!(reader.rest().is_empty());
            prop_assert_eq!(decode_plain::<Vec<Sample>>(&bytes).unwrap(), samples);
            for end in 0..bytes.len() {
                prop_assert_eq!(Reader::new(&bytes[..end]).next::<Vec<Sample>>(), Err(MalformedInput));
            }
        }

        #[test]
        fn arbitrary_input_never_panics(bytes in any::<Vec<u8>>()) {
            let actual = Reader::new(&bytes).next::<Vec<Sample>>();
            if let Ok(general) = decode_plain::<Vec<Sample>>(&bytes) {
                prop_assert_eq!(actual, Ok(general));
            }
        }
    }

    #[test]
    fn decodes_varint_boundaries() {
        for number in [0, 250, 251, 65_535, 65_536, u64::from(u32::MAX), u64::from(u32::MAX) + 1, u64::MAX] {
            let bytes = encode_plain(&number).unwrap();
            assert_eq!(Reader::new(&bytes).next::<u64>(), Ok(number));
            let signed = number.cast_signed();
            let bytes = encode_plain(&(signed, -(signed / 2))).unwrap();
            assert_eq!(Reader::new(&bytes).next::<(i64, i64)>(), Ok((signed, -(signed / 2))));
        }
    }
}
