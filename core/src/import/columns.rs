//! The meaning of a token file's columns, from their headers and the operator's mapping.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::str::FromStr;

use super::csv_reader::column_name;

pub(super) const SERIAL_HEADERS: [&str; 7] =
    ["serial", "serialnumber", "serialno", "serialnr", "tokenserial", "tokenserialnumber", "seriennummer"];

pub(super) const OWNER_COLUMN_HEADERS: [&str; 12] = [
    "upn",
    "userprincipalname",
    "user",
    "username",
    "login",
    "loginname",
    "owner",
    "assignedto",
    "samaccountname",
    "benutzer",
    "benutzername",
    "besitzer",
];

pub(super) const PIN_HEADERS: [&str; 3] = ["pin", "otppin", "tokenpin"];

const MAPPED_COLUMNS_MAX: usize = 100;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Field {
    Serial,
    Key,
    Type,
    /// The OTP length or OCRA suite.
    Digits,
    Step,
    Hash,
    Counter,
    User,
    Pin,
}

impl Field {
    pub const ALL: [Self; 9] = [
        Self::Serial,
        Self::Key,
        Self::Type,
        Self::Digits,
        Self::Step,
        Self::Hash,
        Self::Counter,
        Self::User,
        Self::Pin,
    ];
    /// The fields that change a token's OTPs, apart from its key.
    pub(super) const OTP_PARAMETERS: [Self; 5] =
        [Self::Type, Self::Digits, Self::Step, Self::Hash, Self::Counter];
    /// The layout of files without a header.
    pub(super) const DEFAULT_ORDER: [Self; 6] =
        [Self::Serial, Self::Key, Self::Type, Self::Digits, Self::Step, Self::Hash];

    /// Returns the field's name in a mapping.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Serial => "serial",
            Self::Key => "key",
            Self::Type => "type",
            Self::Digits => "digits",
            Self::Step => "step",
            Self::Hash => "hash",
            Self::Counter => "counter",
            Self::User => "user",
            Self::Pin => "pin",
        }
    }

    #[must_use]
    pub const fn label(self) -> &'static str {
        match self {
            Self::Type => "token type",
            Self::Digits => "OTP length",
            Self::Step => "time step",
            Self::Serial | Self::Key | Self::Hash | Self::Counter | Self::User | Self::Pin => self.name(),
        }
    }

    pub(super) fn of_header(cell: &str) -> Option<Self> {
        let name = name_without_unit(cell);
        let found = Self::ALL.into_iter().find(|field| field.headers().contains(&name.as_str()));
        let is_hex = || cell.to_lowercase().contains("hex");
        found.filter(|field| {
            !(*field == Self::Step && has_other_time_unit(cell) || *field == Self::Counter && is_hex())
        })
    }

    const fn headers(self) -> &'static [&'static str] {
        match self {
            Self::Serial => &SERIAL_HEADERS,
            Self::Key => {
                &["key", "secret", "secretkey", "seed", "otpkey", "tokenseed", "secretkeybase32", "schlüssel"]
            }
            Self::Type => &["type", "tokentype", "otptype", "typ"],
            Self::Digits => {
                &["digits", "otplen", "otplength", "length", "otpdigits", "digitsorsuite", "suite", "stellen"]
            }
            Self::Step => &[
                "timestep",
                "timeinterval",
                "interval",
                "period",
                "step",
                "timeintervalseconds",
                "timestepseconds",
            ],
            Self::Hash => &["hash", "hashlib", "hashfunction", "hashalgorithm"],
            Self::Counter => &["counter", "count", "movingfactor", "eventcounter"],
            Self::User => &OWNER_COLUMN_HEADERS,
            Self::Pin => &PIN_HEADERS,
        }
    }
}

/// Units are often given in brackets, as in `Time Step (s)`.
fn name_without_unit(cell: &str) -> String {
    column_name(cell.split(['(', '[']).next().unwrap_or_default())
}

/// Returns true for a header such as `Period (months)`, whose values are not seconds.
fn has_other_time_unit(cell: &str) -> bool {
    const UNITS: [&str; 15] = [
        "ms", "milli", "min", "hour", "hr", "day", "week", "month", "year", "yr", "stunde", "tag", "woche",
        "monat", "jahr",
    ];
    let bracket = cell.split_once(['(', '[']).map_or("", |(_, unit)| unit).to_lowercase();
    bracket.split(|c: char| !c.is_alphabetic()).any(|word| UNITS.iter().any(|unit| word.starts_with(unit)))
}

/// The operator's choices, such as `step=Takt,ignore=Batch`, by normalized header. An ignored column has no field.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ColumnMapping(BTreeMap<String, Option<Field>>);

impl FromStr for ColumnMapping {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let invalid = || {
            let fields = Field::ALL.map(Field::name).join(", ");
            format!("invalid column mapping; expected FIELD=NAME, where FIELD is {fields} or ignore")
        };
        let mut mapping = BTreeMap::new();
        for entry in text.split(',').filter(|entry| !entry.trim().is_empty()) {
            let (field, name) = entry.split_once('=').ok_or_else(invalid)?;
            let field = match column_name(field).as_str() {
                "ignore" => None,
                _ => Some(Field::of_header(field).ok_or_else(invalid)?),
            };
            let name = column_name(name);
            if name.is_empty() || mapping.len() == MAPPED_COLUMNS_MAX {
                return Err(invalid());
            }
            if (field.is_some() && mapping.values().any(|other| *other == field))
                || mapping.insert(name, field).is_some()
            {
                return Err("the column mapping names a field or a column twice".to_owned());
            }
        }
        Ok(Self(mapping))
    }
}

impl ColumnMapping {
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns a mapped name that the header lacks.
    pub(super) fn missing_from(&self, header: &[Cow<'_, str>]) -> Option<&str> {
        self.0.keys().map(String::as_str).find(|name| position(header, name).is_none())
    }
}

/// Finds a column by its normalized name. A column without a name of its own is called `column N`.
fn position(header: &[Cow<'_, str>], name: &str) -> Option<usize> {
    header.iter().position(|cell| column_name(cell) == name).or_else(|| {
        let index = name.strip_prefix("column")?.parse::<usize>().ok()?.checked_sub(1)?;
        own_name(header, index).is_none().then_some(index)
    })
}

/// Returns a column's header, unless it is empty or repeats an earlier one.
pub(super) fn own_name<'h>(header: &'h [Cow<'_, str>], index: usize) -> Option<&'h str> {
    let cell: &str = header.get(index)?;
    let name = column_name(cell);
    (!name.is_empty() && header.iter().take(index).all(|other| column_name(other) != name)).then_some(cell)
}

#[derive(Clone, Default)]
pub(super) struct Columns {
    pub(super) fields: BTreeMap<Field, usize>,
    /// Vendors use this column for either the hash or the token type.
    pub(super) algorithm: Option<usize>,
    /// The columns that the operator has mapped or dismissed.
    pub(super) chosen: Vec<usize>,
    pub(super) has_header: bool,
    /// Whether all keys are in base32, even those that could be hexadecimal.
    pub(super) is_base32: bool,
    /// Whether the file is for Microsoft Entra, where the hash defaults to SHA-1 regardless of key length.
    pub(super) is_entra: bool,
    pub(super) count: usize,
}

impl Columns {
    pub(super) fn without_header() -> Self {
        Self {
            fields: Field::DEFAULT_ORDER.into_iter().zip(0..).collect(),
            count: Field::DEFAULT_ORDER.len(),
            ..Self::default()
        }
    }

    /// Parses a header row. Returns `None` unless it names the serial and the key.
    pub(super) fn from_header(cells: &[Cow<'_, str>], mapping: &ColumnMapping) -> Option<Self> {
        let mut columns = Self { has_header: true, count: cells.len(), ..Self::default() };
        for (name, field) in &mapping.0 {
            let index = position(cells, name);
            columns.chosen.extend(index);
            columns.fields.extend(field.zip(index));
        }
        for (index, cell) in cells.iter().enumerate() {
            let name = name_without_unit(cell);
            // A UPN column identifies Microsoft's format, which always uses base32 keys.
            columns.is_entra |= matches!(name.as_str(), "upn" | "userprincipalname");
            if columns.chosen.contains(&index) {
                continue;
            }
            if name == "algorithm" {
                columns.algorithm.get_or_insert(index);
            } else if let Some(field) = Field::of_header(cell) {
                columns.fields.entry(field).or_insert(index);
            }
        }
        let key = cells.get(columns.of(Field::Serial).and(columns.of(Field::Key))?)?;
        columns.is_base32 = columns.is_entra || column_name(key).contains("base32");
        Some(columns)
    }

    pub(super) fn of(&self, field: Field) -> Option<usize> {
        self.fields.get(&field).copied()
    }

    pub(super) fn is_read(&self, index: usize) -> bool {
        self.algorithm == Some(index) || self.fields.values().any(|used| *used == index)
    }

    /// Returns true if a format with a fixed layout would misread this header's columns, or miss an OTP parameter that
    /// is not `given` as an option.
    pub(super) fn contradicts(&self, layout: &[Field], given: &[Field]) -> bool {
        self.fields.iter().any(|(field, index)| match layout.get(*index) {
            Some(expected) => expected != field,
            None => !matches!(field, Field::User | Field::Pin) && !given.contains(field),
        })
    }
}
