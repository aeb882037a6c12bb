//! Zero-copy decoder for the hot paths: logins, token listings and applying commands.
//!
//! The general decoder is several times slower, because it tracks a size limit and builds detailed errors. Input here
//! was encoded by a node and protected by a checksum or TLS, so errors are unexpected and carry no details.

use std::fmt;

use serde::de::{self, DeserializeSeed, Deserializer, IntoDeserializer as _, Visitor};
use serde::forward_to_deserialize_any;
use tessera_core::encoding::OCTETS;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Unreadable;

impl fmt::Display for Unreadable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("invalid encoding for the expected type")
    }
}

impl std::error::Error for Unreadable {}

impl de::Error for Unreadable {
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
    pub(crate) fn next<T: de::Deserialize<'de>>(&mut self) -> Result<T, Unreadable> {
        T::deserialize(self)
    }

    /// Decodes a value that must consume all remaining input.
    pub(crate) fn whole<T: de::Deserialize<'de>>(mut self) -> Result<T, Unreadable> {
        let value = self.next()?;
        if self.0.is_empty() { Ok(value) } else { Err(Unreadable) }
    }

    /// Skips the next value and returns its encoded bytes.
    pub(crate) fn encoded<T: de::Deserialize<'de>>(&mut self) -> Result<&'de [u8], Unreadable> {
        let before = self.0;
        self.next::<T>()?;
        before.get(..before.len() - self.0.len()).ok_or(Unreadable)
    }

    /// Returns the unread input.
    pub(crate) const fn rest(self) -> &'de [u8] {
        self.0
    }

    #[inline]
    fn byte(&mut self) -> Result<u8, Unreadable> {
        let (byte, rest) = self.0.split_first().ok_or(Unreadable)?;
        self.0 = rest;
        Ok(*byte)
    }

    #[inline]
    fn array<const N: usize>(&mut self) -> Result<[u8; N], Unreadable> {
        let (array, rest) = self.0.split_first_chunk().ok_or(Unreadable)?;
        self.0 = rest;
        Ok(*array)
    }

    /// Reads a varint. Values below 251 take one byte; otherwise the first byte gives the width.
    #[inline]
    fn number(&mut self) -> Result<u64, Unreadable> {
        Ok(match self.byte()? {
            251 => u16::from_le_bytes(self.array()?).into(),
            252 => u32::from_le_bytes(self.array()?).into(),
            253 => u64::from_le_bytes(self.array()?),
            254.. => return Err(Unreadable),
            small => small.into(),
        })
    }

    /// Reads a zigzag-encoded varint.
    #[inline]
    fn signed(&mut self) -> Result<i64, Unreadable> {
        let number = self.number()?;
        let half = (number >> 1).cast_signed();
        Ok(if number & 1 == 0 { half } else { !half })
    }

    #[inline]
    fn length(&mut self) -> Result<usize, Unreadable> {
        usize::try_from(self.number()?).map_err(|_| Unreadable)
    }

    #[inline]
    fn bytes(&mut self) -> Result<&'de [u8], Unreadable> {
        let length = self.length()?;
        let (bytes, rest) = self.0.split_at_checked(length).ok_or(Unreadable)?;
        self.0 = rest;
        Ok(bytes)
    }
}

macro_rules! integers {
    ($($method:ident: $read:ident as $type:ty => $visit:ident;)*) => {$(
        #[inline]
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Unreadable> {
            visitor.$visit(<$type>::try_from(self.$read()?).map_err(|_| Unreadable)?)
        }
    )*};
}

impl<'de> Deserializer<'de> for &mut Reader<'de> {
    type Error = Unreadable;

    integers! {
        deserialize_u8: byte as u8 => visit_u8;
        deserialize_u16: number as u16 => visit_u16;
        deserialize_u32: number as u32 => visit_u32;
        deserialize_u64: number as u64 => visit_u64;
        deserialize_i16: signed as i16 => visit_i16;
        deserialize_i32: signed as i32 => visit_i32;
        deserialize_i64: signed as i64 => visit_i64;
    }

    // Unsupported: the state does not use these types, and the format is not self-describing.
    forward_to_deserialize_any! { i8 i128 u128 f32 f64 char identifier ignored_any }

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Unreadable> {
        Err(Unreadable)
    }

    #[inline]
    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Unreadable> {
        match self.byte()? {
            0 => visitor.visit_bool(false),
            1 => visitor.visit_bool(true),
            _ => Err(Unreadable),
        }
    }

    #[inline]
    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Unreadable> {
        visitor.visit_borrowed_str(std::str::from_utf8(self.bytes()?).map_err(|_| Unreadable)?)
    }

    #[inline]
    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Unreadable> {
        self.deserialize_str(visitor)
    }

    #[inline]
    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Unreadable> {
        visitor.visit_borrowed_bytes(self.bytes()?)
    }

    #[inline]
    fn deserialize_byte_buf<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Unreadable> {
        self.deserialize_bytes(visitor)
    }

    #[inline]
    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Unreadable> {
        match self.byte()? {
            0 => visitor.visit_none(),
            1 => visitor.visit_some(self),
            _ => Err(Unreadable),
        }
    }

    #[inline]
    fn deserialize_unit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Unreadable> {
        visitor.visit_unit()
    }

    #[inline]
    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Unreadable> {
        visitor.visit_unit()
    }

    #[inline]
    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Unreadable> {
        visitor.visit_newtype_struct(self)
    }

    #[inline]
    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Unreadable> {
        let left = self.length()?;
        visitor.visit_seq(Elements { reader: self, left })
    }

    #[inline]
    fn deserialize_tuple<V: Visitor<'de>>(self, left: usize, visitor: V) -> Result<V::Value, Unreadable> {
        visitor.visit_seq(Elements { reader: self, left })
    }

    #[inline]
    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        left: usize,
        visitor: V,
    ) -> Result<V::Value, Unreadable> {
        if name != OCTETS {
            return self.deserialize_tuple(left, visitor);
        }
        let (octets, rest) = self.0.split_at_checked(left).ok_or(Unreadable)?;
        self.0 = rest;
        visitor.visit_borrowed_bytes(octets)
    }

    #[inline]
    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Unreadable> {
        let left = self.length()?;
        visitor.visit_map(Elements { reader: self, left })
    }

    #[inline]
    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Unreadable> {
        self.deserialize_tuple(fields.len(), visitor)
    }

    #[inline]
    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Unreadable> {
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
    left: usize,
}

impl<'de> Elements<'_, 'de> {
    #[inline]
    fn next<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, Unreadable> {
        let Some(left) = self.left.checked_sub(1) else { return Ok(None) };
        self.left = left;
        seed.deserialize(&mut *self.reader).map(Some)
    }
}

impl<'de> de::SeqAccess<'de> for Elements<'_, 'de> {
    type Error = Unreadable;

    #[inline]
    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, Unreadable> {
        self.next(seed)
    }

    #[inline]
    fn size_hint(&self) -> Option<usize> {
        Some(self.left)
    }
}

impl<'de> de::MapAccess<'de> for Elements<'_, 'de> {
    type Error = Unreadable;

    #[inline]
    fn next_key_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, Unreadable> {
        self.next(seed)
    }

    #[inline]
    fn next_value_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<T::Value, Unreadable> {
        seed.deserialize(&mut *self.reader)
    }

    #[inline]
    fn size_hint(&self) -> Option<usize> {
        Some(self.left)
    }
}

impl<'de> de::EnumAccess<'de> for &mut Reader<'de> {
    type Error = Unreadable;
    type Variant = Self;

    #[inline]
    fn variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<(T::Value, Self), Unreadable> {
        let number = u32::try_from(self.number()?).map_err(|_| Unreadable)?;
        let variant: de::value::U32Deserializer<Unreadable> = number.into_deserializer();
        Ok((seed.deserialize(variant)?, self))
    }
}

impl<'de> de::VariantAccess<'de> for &mut Reader<'de> {
    type Error = Unreadable;

    #[inline]
    fn unit_variant(self) -> Result<(), Unreadable> {
        Ok(())
    }

    #[inline]
    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, Unreadable> {
        seed.deserialize(self)
    }

    #[inline]
    fn tuple_variant<V: Visitor<'de>>(self, left: usize, visitor: V) -> Result<V::Value, Unreadable> {
        self.deserialize_tuple(left, visitor)
    }

    #[inline]
    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Unreadable> {
        self.deserialize_tuple(fields.len(), visitor)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;
    use serde::{Deserialize, Serialize};

    use super::*;
    use crate::codec::{decode_plain, encode_plain};

    /// Covers every data type used in records.
    #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
    enum Form {
        Unit,
        Numbers(u8, u16, u32, u64),
        Signed { small: i16, middle: i32, large: i64 },
        Text(Box<str>),
        Many(Vec<(bool, Option<u64>)>),
        Map(BTreeMap<String, [u8; 3]>),
    }

    fn any_form() -> impl Strategy<Value = Form> {
        prop_oneof![
            Just(Form::Unit),
            any::<(u8, u16, u32, u64)>().prop_map(|(a, b, c, d)| Form::Numbers(a, b, c, d)),
            any::<(i16, i32, i64)>().prop_map(|(small, middle, large)| Form::Signed { small, middle, large }),
            "\\PC{0,9}".prop_map(|text| Form::Text(text.into())),
            proptest::collection::vec(any::<(bool, Option<u64>)>(), 0..4).prop_map(Form::Many),
            proptest::collection::btree_map("[a-c]{0,2}", any::<[u8; 3]>(), 0..4).prop_map(Form::Map),
        ]
    }

    proptest! {
        #[test]
        fn what_was_encoded_is_read_as_by_the_general_decoder(
            forms in proptest::collection::vec(any_form(), 0..5)
        ) {
            let bytes = encode_plain(&forms).unwrap();
            let mut reader = Reader::new(&bytes);
            prop_assert_eq!(reader.next::<Vec<Form>>(), Ok(forms.clone()));
            prop_assert!(reader.rest().is_empty());
            prop_assert_eq!(decode_plain::<Vec<Form>>(&bytes).unwrap(), forms);
            for end in 0..bytes.len() {
                prop_assert_eq!(Reader::new(&bytes[..end]).next::<Vec<Form>>(), Err(Unreadable));
            }
        }

        #[test]
        fn foreign_bytes_are_refused_or_read_but_never_a_panic(bytes in any::<Vec<u8>>()) {
            let own = Reader::new(&bytes).next::<Vec<Form>>();
            if let Ok(general) = decode_plain::<Vec<Form>>(&bytes) {
                prop_assert_eq!(own, Ok(general));
            }
        }
    }

    #[test]
    fn numbers_at_the_borders_of_their_forms_are_read() {
        for number in [0, 250, 251, 65_535, 65_536, u64::from(u32::MAX), u64::from(u32::MAX) + 1, u64::MAX] {
            let bytes = encode_plain(&number).unwrap();
            assert_eq!(Reader::new(&bytes).next::<u64>(), Ok(number));
            let signed = number.cast_signed();
            let bytes = encode_plain(&(signed, -(signed / 2))).unwrap();
            assert_eq!(Reader::new(&bytes).next::<(i64, i64)>(), Ok((signed, -(signed / 2))));
        }
    }
}
