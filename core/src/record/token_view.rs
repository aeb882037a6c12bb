//! Zero-copy views of token records, for list requests that may scan a million tokens to return one page.

use std::ops::Deref;
use std::{fmt, slice};

use serde::de::{MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};

use super::token_info::LOST;
use super::{InfoValue, TokenType, TokenV1, UNVERIFIED_KEY, UsageV1};
use crate::secret::{KeyId, PinHash};
use crate::text::deserializers;
use crate::time::UnixMillis;
use crate::user::Owner;

/// A borrowed string with deferred UTF-8 validation. When tokens are listed, most strings are only compared, which is
/// cheaper than validating them.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, derive_more::Debug)]
#[debug("{:?}", self.as_str())]
pub struct RawStr<'a>(&'a [u8]);

impl<'a> RawStr<'a> {
    pub(super) const fn new(encoding: &'a [u8]) -> Self {
        Self(encoding)
    }

    /// Validates and returns the string. It was valid UTF-8 when stored.
    #[must_use]
    pub fn as_str(self) -> &'a str {
        str::from_utf8(self.0).unwrap_or_default()
    }

    /// Returns the bytes, which sort in the same order as the string.
    #[must_use]
    pub const fn as_bytes(self) -> &'a [u8] {
        self.0
    }
}

impl<'a> From<&'a str> for RawStr<'a> {
    fn from(text: &'a str) -> Self {
        Self(text.as_bytes())
    }
}

impl PartialEq<str> for RawStr<'_> {
    fn eq(&self, text: &str) -> bool {
        self.0 == text.as_bytes()
    }
}

impl<'de: 'a, 'a> Deserialize<'de> for RawStr<'a> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Deserialize::deserialize(deserializer).map(Self)
    }
}

/// The leading fields of an encoded [`super::Record::Token`]. Other record types cannot be decoded this way.
#[derive(Debug, Deserialize)]
pub enum TokenRecord<'a> {
    /// The leading fields of the token. Decoding stops after the last field that token lists need.
    #[serde(borrow)]
    Token(TokenHead<'a>),
}

/// An encoded [`super::Record::Usage`]. Other record types cannot be decoded this way.
#[derive(Debug, Deserialize)]
pub enum UsageRecord {
    /// Placeholder that keeps the variant indexes aligned.
    Token,
    Usage(UsageV1),
}

/// The fields needed to list tokens. They are decoded from a serialized [`TokenV1`], so the field order must match.
/// Skipped fields have type `()`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct TokenHead<'a> {
    pub token_type: TokenType,
    #[serde(deserialize_with = "skip_sealed")]
    seed: (),
    #[serde(deserialize_with = "skip_pin")]
    pin: (),
    #[serde(deserialize_with = "skip_sealed")]
    user_pin: (),
    #[serde(borrow)]
    pub owner: Option<OwnerHead<'a>>,
    /// The names of the realms, in order.
    #[serde(borrow)]
    pub realms: NameList<'a>,
    #[serde(borrow)]
    pub description: RawStr<'a>,
    /// Number of failures after which the token is locked.
    #[serde(deserialize_with = "read_fail_count_max")]
    pub fail_count_max: u32,
    pub active: bool,
    pub created_at: UnixMillis,
    #[serde(borrow, deserialize_with = "read_info")]
    pub info: InfoHead<'a>,
}

/// The parts of the token info that lists need.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct InfoHead<'a> {
    /// The unparsed `validity_period_end`.
    pub validity_end: Option<RawStr<'a>>,
    /// Whether the token is waiting for its first valid OTP.
    pub is_unverified: bool,
    pub is_marked_lost: bool,
    /// Whether there is a start date, a usage limit or a scope, which only the whole token has.
    pub has_limits: bool,
}

impl InfoHead<'_> {
    fn note_key(&mut self, key: &[u8]) {
        self.is_unverified |= key == UNVERIFIED_KEY.as_bytes();
        self.is_marked_lost |= key == LOST.as_bytes();
        self.has_limits |= matches!(
            key,
            b"validity_period_start" | b"count_auth_max" | b"count_auth_success_max" | b"scope"
        );
    }
}

/// A borrowed [`Owner`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
pub struct OwnerHead<'a> {
    #[serde(borrow)]
    pub resolver: RawStr<'a>,
    #[serde(borrow)]
    pub user_id: RawStr<'a>,
}

/// A list of borrowed realm names. Avoids allocating in the common case of at most one realm.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NameList<'a> {
    One(RawStr<'a>),
    /// Zero names, or more than one.
    Several(Vec<RawStr<'a>>),
}

impl<'a> Deref for NameList<'a> {
    type Target = [RawStr<'a>];

    fn deref(&self) -> &[RawStr<'a>] {
        match self {
            Self::One(name) => slice::from_ref(name),
            Self::Several(names) => names,
        }
    }
}

impl<'a> FromIterator<RawStr<'a>> for NameList<'a> {
    fn from_iter<I: IntoIterator<Item = RawStr<'a>>>(names: I) -> Self {
        let mut names = names.into_iter();
        match (names.next(), names.next()) {
            (Some(name), None) => Self::One(name),
            (first, second) => Self::Several(first.into_iter().chain(second).chain(names).collect()),
        }
    }
}

impl<'de: 'a, 'a> Deserialize<'de> for NameList<'a> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_seq(NamesVisitor)
    }
}

struct NamesVisitor;

impl<'de> Visitor<'de> for NamesVisitor {
    type Value = NameList<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("names")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut names: A) -> Result<NameList<'de>, A::Error> {
        let Some(first) = names.next_element()? else { return Ok(NameList::Several(Vec::new())) };
        let Some(second) = names.next_element()? else { return Ok(NameList::One(first)) };
        let mut all = vec![first, second];
        while let Some(name) = names.next_element()? {
            all.push(name);
        }
        Ok(NameList::Several(all))
    }
}

impl OwnerHead<'_> {
    #[must_use]
    pub fn to_owner(self) -> Owner {
        Owner { resolver: self.resolver.as_str().into(), user_id: self.user_id.as_str().into() }
    }
}

impl<'a> From<&'a Owner> for OwnerHead<'a> {
    fn from(owner: &'a Owner) -> Self {
        Self { resolver: owner.resolver.as_str().into(), user_id: owner.user_id.as_str().into() }
    }
}

impl<'a> From<&'a TokenV1> for TokenHead<'a> {
    fn from(token: &'a TokenV1) -> Self {
        let mut info = InfoHead::default();
        token.info.keys().for_each(|key| info.note_key(key.as_bytes()));
        if let Some(InfoValue::Text(text)) = token.info.get(VALIDITY_END_KEY) {
            info.validity_end = Some((&**text).into());
        }
        Self {
            token_type: token.token_type,
            seed: (),
            pin: (),
            user_pin: (),
            owner: token.owner.as_ref().map(OwnerHead::from),
            realms: token.realms.iter().map(|realm| realm.as_str().into()).collect(),
            description: (&*token.description).into(),
            fail_count_max: token.fail_count_max,
            active: token.active,
            created_at: token.created_at,
            info,
        }
    }
}

/// Mirrors the encoding of [`crate::secret::Sealed`].
#[derive(Deserialize)]
#[expect(dead_code, reason = "decoded only to be skipped")]
struct SealedLayout<'a> {
    key: KeyId,
    #[serde(deserialize_with = "deserializers::octets")]
    nonce: [u8; 12],
    ciphertext: &'a [u8],
}

/// Mirrors the encoding of [`super::Pin`].
#[derive(Deserialize)]
#[expect(dead_code, reason = "decoded only to be skipped")]
enum PinLayout<'a> {
    Unset,
    Hashed(PinHash),
    #[serde(borrow)]
    Reversible(SealedLayout<'a>),
    Foreign([u8; 16], #[serde(borrow)] SealedLayout<'a>),
}

fn skip_sealed<'de, D: Deserializer<'de>>(deserializer: D) -> Result<(), D::Error> {
    Option::<SealedLayout<'de>>::deserialize(deserializer).map(drop)
}

fn skip_pin<'de, D: Deserializer<'de>>(deserializer: D) -> Result<(), D::Error> {
    PinLayout::deserialize(deserializer).map(drop)
}

const VALIDITY_END_KEY: &str = "validity_period_end";

/// Mirrors the encoding of [`super::InfoValue`].
#[derive(Deserialize)]
#[expect(dead_code, reason = "only string values are read")]
enum InfoLayout<'a> {
    #[serde(borrow)]
    Text(RawStr<'a>),
    Integer(i64),
    #[serde(borrow)]
    Json(RawStr<'a>),
}

fn read_info<'de: 'a, 'a, D: Deserializer<'de>>(de: D) -> Result<InfoHead<'a>, D::Error> {
    de.deserialize_map(InfoVisitor)
}

struct InfoVisitor;

impl<'de> Visitor<'de> for InfoVisitor {
    type Value = InfoHead<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("token information")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut info: A) -> Result<Self::Value, A::Error> {
        let mut head = InfoHead::default();
        while let Some((key, value)) = info.next_entry::<RawStr<'de>, InfoLayout<'de>>()? {
            if let (true, InfoLayout::Text(text)) = (key == *VALIDITY_END_KEY, value) {
                head.validity_end = Some(text);
            }
            head.note_key(key.as_bytes());
        }
        Ok(head)
    }
}

/// Skips `digits` and both windows, then reads `fail_count_max`.
fn read_fail_count_max<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u32, D::Error> {
    <[u32; 4]>::deserialize(deserializer).map(|[.., last]| last)
}
