//! Finds columns that an import does not read, although their values would change the OTPs.

use std::borrow::Cow;
use std::collections::BTreeMap;

use super::columns::{Columns, Field, own_name};
use super::csv_reader::column_name;
use super::notes::printable;
use super::{ImportProblem, Row, normalize};

/// Later columns are not examined, which bounds the work per row.
const COLUMNS_MAX: usize = 256;

/// How well a value suits a field.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Fit {
    Impossible,
    /// Counts only if the column's name or position suggests the field too.
    Possible,
    Typical,
}

#[derive(Default)]
struct Evidence {
    values: usize,
    possible: usize,
    typical: usize,
    changes_otps: bool,
}

/// A column that probably holds an OTP parameter.
pub(super) struct Suspect {
    pub(super) index: usize,
    pub(super) name: String,
    pub(super) field: Field,
    /// Whether both its position and its values are those of a file without a header.
    pub(super) has_default_layout: bool,
}

#[derive(Default)]
pub(super) struct UnreadColumns(BTreeMap<(usize, Field), Evidence>);

impl UnreadColumns {
    /// Compares a row's unread cells with the token that was parsed without them.
    pub(super) fn observe(&mut self, columns: &Columns, cells: &[Cow<'_, str>], row: Option<&Row>) {
        let states_type =
            |index: Option<usize>| index.and_then(|index| normalize::oath_type(cells.get(index)?)).is_some();
        for (index, value) in cells.iter().enumerate().take(COLUMNS_MAX) {
            if value.is_empty() || columns.is_read(index) || columns.chosen.contains(&index) {
                continue;
            }
            let has_type = columns.of(Field::Type).is_some() || states_type(columns.algorithm);
            for field in Field::OTP_PARAMETERS {
                let (evidence, fit) = (self.0.entry((index, field)).or_default(), fit(field, value));
                evidence.values += 1;
                if fit != Fit::Impossible {
                    evidence.possible += 1;
                    evidence.typical += usize::from(fit == Fit::Typical);
                    // An OCRA row cannot be parsed without its suite.
                    evidence.changes_otps = evidence.changes_otps
                        || row.map_or(is_suite(value), |row| differs(field, value, row, has_type));
                }
            }
        }
    }

    /// Returns the first suspect. Half of the values suffice, so that a typo does not hide a column.
    pub(super) fn suspect(&self, columns: &Columns, header: &[Cow<'_, str>]) -> Option<Suspect> {
        let starts_in_order = [Field::Serial, Field::Key, Field::Type].map(|field| columns.of(field))
            == [Some(0), Some(1), Some(2)];
        let mut relevant = self.0.iter().filter(|(_, evidence)| evidence.changes_otps);
        relevant.find_map(|(&(index, field), evidence)| {
            let title = header.get(index).map_or("", |cell| cell.as_ref());
            let has_name = Field::of_header(title) == Some(field);
            let is_open = columns.of(field).is_none_or(|read| has_name && !columns.chosen.contains(&read));
            let is_in_position = starts_in_order
                && columns.of(field).is_none()
                && Field::DEFAULT_ORDER.get(index) == Some(&field);
            let is_typical = 2 * evidence.typical >= evidence.values;
            let is_suggested = has_name || suggests(field, title) || is_in_position;
            (is_open && (is_typical || (is_suggested && 2 * evidence.possible >= evidence.values))).then(
                || Suspect {
                    index,
                    name: own_name(header, index).map_or_else(|| format!("column {}", index + 1), printable),
                    field,
                    has_default_layout: is_in_position && evidence.typical == evidence.values,
                },
            )
        })
    }
}

fn suggests(field: Field, title: &str) -> bool {
    let words: &[&str] = match field {
        // Only keys in Yubico's AES mode have a private ID.
        Field::Type => &["privateid"],
        Field::Digits => &["digit", "length", "ziffer", "stellen", "länge"],
        Field::Step => &["step", "interval", "second", "sekunde", "schritt", "takt"],
        Field::Hash => &["hash", "algo", "digest"],
        Field::Counter => &["counter", "zähler", "movingfactor", "eventcount"],
        Field::Serial | Field::Key | Field::User | Field::Pin => &[],
    };
    let name = column_name(title);
    words.iter().any(|word| name.contains(word))
}

fn number(field: Field, value: &str) -> Option<u64> {
    let value = if field == Field::Step { normalize::strip_seconds(value) } else { value };
    normalize::number(value, ImportProblem::InvalidCounter).ok().flatten()
}

fn is_suite(value: &str) -> bool {
    value.starts_with("OCRA-")
}

fn fit(field: Field, value: &str) -> Fit {
    match (field, number(field, value)) {
        (Field::Type, _) if normalize::oath_type(value).is_some() => Fit::Typical,
        (Field::Hash, _) if normalize::hash(value).is_some() => Fit::Typical,
        (Field::Digits, _) if is_suite(value) => Fit::Typical,
        (Field::Digits, Some(6 | 8)) | (Field::Step, Some(30 | 60)) => Fit::Typical,
        (Field::Type, _) if normalize::is_hex(value, 12) => Fit::Possible,
        (Field::Digits, Some(4..=10))
        | (Field::Step, Some(10..=600 | 60_000))
        | (Field::Hash, Some(256 | 512))
        | (Field::Counter, Some(_)) => Fit::Possible,
        _ => Fit::Impossible,
    }
}

/// Returns true if reading `value` would give the token other OTPs.
fn differs(field: Field, value: &str, Row { token, counter, .. }: &Row, has_type: bool) -> bool {
    let number = number(field, value);
    match field {
        Field::Type => normalize::oath_type(value) != Some(&*token.token_type),
        Field::Digits => number != token.otplen.map(u64::from),
        Field::Step => token.time_step.map_or(!has_type, |step| number != Some(step)),
        Field::Hash => normalize::hash(value) != token.hashlib.as_deref(),
        Field::Counter => token.token_type == "hmac" && number != counter.or(Some(0)),
        Field::Serial | Field::Key | Field::User | Field::Pin => false,
    }
}

/// Returns the columns that hold T0 of RFC 6238, unless the operator has dismissed them.
pub(super) fn start_time_columns(columns: &Columns, header: &[Cow<'_, str>]) -> Vec<(usize, String)> {
    const NAMES: [&str; 7] = ["t0", "totpt0", "time0", "epoch", "timeorigin", "initialtime", "timeoffset"];
    let open =
        header.iter().enumerate().take(COLUMNS_MAX).filter(|(index, _)| !columns.chosen.contains(index));
    open.filter(|(_, title)| NAMES.contains(&column_name(title).as_str()))
        .map(|(index, title)| (index, printable(title)))
        .collect()
}

/// Returns true for a start time other than the Unix epoch.
pub(super) fn shifts_time(value: &str) -> bool {
    value.trim_start_matches("1970-01-01").contains(|digit| matches!(digit, '1'..='9'))
}
