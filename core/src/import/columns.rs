//! The names of a table's columns, and the operator's mapping of other names.

use std::collections::BTreeMap;
use std::str::FromStr;

use super::ImportProblem;
use super::normalize::column_name;
use super::notes::printable;

const MAPPED_COLUMNS_MAX: usize = 100;

/// What a column holds.
#[derive(Clone, Copy)]
pub(super) struct Field {
    pub(super) name: &'static str,
    /// The other headers, in lowercase letters and digits. A unit is part of the header, so `Counter (hex)` is unknown.
    aliases: &'static str,
    pub(super) is_secret: bool,
}

pub(super) const SERIAL: Field =
    Field::new("serial", "serialnumber serialno serialnr tokenserial tokenserialnumber seriennummer");
pub(super) const KEY: Field = Field::new(
    "key",
    "secret secretkey seed otpkey tokenseed schlüssel keyhex secrethex secretkeyhex seedhex keybase32 secretbase32 \
     secretkeybase32 seedbase32",
);
pub(super) const TYPE: Field = Field::new("type", "tokentype otptype typ");
/// The OTP length or OCRA suite.
pub(super) const DIGITS: Field =
    Field::new("digits", "otplen otplength length otpdigits digitsorsuite digitsorocrasuite suite stellen");
pub(super) const STEP: Field = Field::new(
    "step",
    "timestep timeinterval interval period timesteps timeintervals intervals periods timestepsec timeintervalsec \
     timestepseconds timeintervalseconds intervalseconds periodseconds",
);
pub(super) const HASH: Field = Field::new("hash", "hashlib hashfunction hashalgorithm");
/// Vendors use this column for either the hash or the token type.
pub(super) const ALGORITHM: Field = Field::new("algorithm", "");
pub(super) const COUNTER: Field = Field::new("counter", "count movingfactor eventcounter");
pub(super) const USER: Field = Field::new(
    "user",
    "upn userprincipalname username login loginname owner assignedto samaccountname benutzer benutzername besitzer",
);
pub(super) const PIN: Field = Field::secret("pin", "otppin tokenpin");

impl Field {
    pub(super) const fn new(name: &'static str, aliases: &'static str) -> Self {
        Self { name, aliases, is_secret: false }
    }

    pub(super) const fn secret(name: &'static str, aliases: &'static str) -> Self {
        Self { name, aliases, is_secret: true }
    }

    pub(super) fn has_name(self, header: &str) -> bool {
        let name = column_name(header);
        self.name == name || self.aliases.split_whitespace().any(|alias| alias == name)
    }

    pub(super) fn named(fields: &[Self], header: &str) -> Option<Self> {
        fields.iter().copied().find(|field| field.has_name(header))
    }

    pub(super) fn list(fields: &[Self]) -> String {
        fields.iter().map(|field| field.name).collect::<Vec<_>>().join(", ")
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Column {
    /// A normalized header.
    Named(String),
    /// Counts from 0.
    At(usize),
}

/// The operator's choices, such as `step=Takt,ignore=Batch,ignore=column 7`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ColumnMapping {
    /// A dismissed column has no field.
    entries: Vec<(Option<String>, Column)>,
    /// `ignore=*`
    dismisses_others: bool,
    is_positional: bool,
}

impl FromStr for ColumnMapping {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const INVALID: &str = "invalid column mapping; expected FIELD=NAME or ignore=NAME";
        let mut mapping = Self::default();
        for entry in text.split(',').filter(|entry| !entry.trim().is_empty()) {
            let (field, column) = entry.split_once('=').ok_or(INVALID)?;
            let (field, name) =
                (Some(column_name(field)).filter(|field| field != "ignore"), column_name(column));
            if field.is_none() && column.trim() == "*" {
                mapping.dismisses_others = true;
            } else if name.is_empty() || mapping.entries.len() == MAPPED_COLUMNS_MAX {
                return Err(INVALID);
            } else {
                let index = name
                    .strip_prefix("column")
                    .and_then(|number| number.parse::<usize>().ok()?.checked_sub(1));
                mapping.entries.push((field, index.map_or(Column::Named(name), Column::At)));
            }
        }
        Ok(mapping)
    }
}

impl ColumnMapping {
    /// Adds LinOTP's `column_mapping`, which counts from 0 and lists every column that is read.
    pub fn add_positions(&mut self, positions: BTreeMap<String, usize>) {
        self.is_positional = !positions.is_empty();
        self.entries.extend(positions.into_iter().map(|(field, index)| (Some(field), Column::At(index))));
    }

    pub(super) const fn is_positional(&self) -> bool {
        self.is_positional
    }

    pub(super) const fn dismisses_others(&self) -> bool {
        self.dismisses_others || self.is_positional
    }

    pub(super) fn has_fields(&self) -> bool {
        self.entries.iter().any(|(field, _)| field.is_some())
    }

    pub(super) fn has_names(&self) -> bool {
        self.entries.iter().any(|(_, column)| matches!(column, Column::Named(_)))
    }

    /// Returns the field, if any, and the index of each mapped column.
    pub(super) fn resolve(
        &self,
        fields: &[Field],
        header: &[String],
    ) -> Result<Vec<(Option<Field>, usize)>, ImportProblem> {
        let mut resolved: Vec<(Option<Field>, usize)> = Vec::new();
        for (name, column) in &self.entries {
            let unknown =
                |name| format!("unknown field '{name:.60}'; expected {} or ignore", Field::list(fields));
            let field = name.as_ref().map(|name| Field::named(fields, name).ok_or_else(|| unknown(name)));
            let field = field.transpose()?;
            let index = match column {
                Column::At(index) => *index,
                Column::Named(name) => header
                    .iter()
                    .position(|cell| column_name(cell) == *name)
                    .ok_or_else(|| format!("the header has no column '{name:.60}'"))?,
            };
            // Two fields may share a column, as a login that is also the ID does.
            if resolved
                .iter()
                .any(|(other, at)| other.zip(field).map_or(*at == index, |(a, b)| a.name == b.name))
            {
                return Err("the column mapping names a field or a column twice".into());
            }
            resolved.push((field, index));
        }
        Ok(resolved)
    }
}

/// Returns a column's header, or `column N` if that is empty or repeats an earlier one.
pub(super) fn column_label(header: &[String], index: usize) -> String {
    let is_own = |cell: &&String| {
        let name = column_name(cell);
        !name.is_empty() && header.iter().take(index).all(|other| column_name(other) != name)
    };
    header.get(index).filter(is_own).map_or_else(|| format!("column {}", index + 1), |cell| printable(cell))
}
