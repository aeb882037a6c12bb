//! The reader of all CSV files: tokens, assignments and users.
//!
//! A column is read if its header is known in full, if the operator maps it, or if the file has no header and fits
//! the format's default order. A value in any other column stops the import until the operator dismisses the column.

pub(super) mod rows;

use std::collections::BTreeSet;

use self::rows::{Line, Rows};
use super::columns::{ColumnMapping, Field, column_label};
use super::normalize::column_name;
use super::notes::ImportNotes;
use super::{ImportError, ImportProblem, ParsedTokens, Row, numbered_lines};

/// The columns of files for Microsoft Entra that say nothing about a token's OTPs or state.
const DESCRIPTIVE_HEADERS: [&str; 2] = ["manufacturer", "model"];

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TableOptions {
    /// An ASCII character. If `None`, it is taken from the file.
    pub delimiter: Option<u8>,
    /// An ASCII character. If `None`, it is the double quote.
    pub quote: Option<u8>,
    /// Whether the file starts with a header, even if its names are unknown.
    pub has_header: bool,
    pub columns: ColumnMapping,
    /// Whether the caller is a client of LinOTP, which reads the default order from a file of any width.
    pub is_linotp: bool,
}

impl TableOptions {
    /// The options under which a format is recognized, whatever else its columns need.
    pub(super) fn lenient() -> Self {
        Self { is_linotp: true, ..Self::default() }
    }

    fn quote(&self) -> u8 {
        self.quote.unwrap_or(b'"')
    }
}

/// The columns of a format.
pub(super) struct Schema {
    pub(super) fields: &'static [Field],
    pub(super) required: [Field; 2],
    /// The columns of a file without a header.
    pub(super) order: &'static [Field],
    /// Whether the rows of a file without a header may differ in width.
    pub(super) is_ragged: bool,
    /// Checks that the first row of a file without a header can be in the default order.
    pub(super) fits_order: fn(&[String], &TableOptions) -> bool,
}

/// A row below the header.
pub(super) struct Record<'r> {
    pub(super) line: usize,
    pub(super) layout: &'r Layout,
    pub(super) has_prose_comma: bool,
    cells: &'r [String],
}

impl Record<'_> {
    /// Returns a field's value, which is empty if the file lacks the column.
    pub(super) fn get(&self, field: Field) -> &str {
        self.layout.index_of(field).and_then(|index| self.cells.get(index)).map_or("", String::as_str)
    }

    /// Two stray quotes make one value of the rows between them. Only a dismissed column may have several lines, unless
    /// they hold the cells of another row.
    fn has_swallowed_rows(&self, delimiter: char) -> bool {
        self.cells.iter().enumerate().any(|(index, cell)| {
            cell.split_once(['\r', '\n']).is_some_and(|(_, below)| {
                self.layout.is_read(index)
                    || (below.split(['\r', '\n']).any(|line| line.matches(delimiter).count() >= index)
                        && cell.split(delimiter).count() >= self.cells.len())
            })
        })
    }
}

#[derive(Default)]
pub(super) struct Layout {
    /// Empty if the file has no header.
    pub(super) header: Vec<String>,
    fields: Vec<(Field, usize)>,
    dismissed: Vec<usize>,
    dismisses_others: bool,
}

impl Layout {
    fn new(schema: &Schema, header: &[String], mapping: &ColumnMapping) -> Result<Self, ImportProblem> {
        let (header, dismisses_others) = (header.to_vec(), mapping.dismisses_others());
        let mut layout = Self { header, dismisses_others, ..Self::default() };
        for (field, index) in mapping.resolve(schema.fields, &layout.header)? {
            match field {
                Some(field) => layout.fields.push((field, index)),
                None => layout.dismissed.push(index),
            }
        }
        for (index, name) in layout.header.clone().iter().enumerate().filter(|_| !mapping.is_positional()) {
            match Field::named(schema.fields, name) {
                Some(field) => layout.fill(field, index),
                None if DESCRIPTIVE_HEADERS.contains(&column_name(name).as_str()) => {
                    layout.dismissed.push(index);
                }
                None => {}
            }
        }
        Ok(layout)
    }

    /// Reads a column as a field, unless either is already taken.
    fn fill(&mut self, field: Field, index: usize) {
        if !self.has(field) && !self.is_read(index) && !self.dismissed.contains(&index) {
            self.fields.push((field, index));
        }
    }

    fn index_of(&self, field: Field) -> Option<usize> {
        self.fields.iter().find(|(read, _)| read.name == field.name).map(|(_, index)| *index)
    }

    fn is_read(&self, index: usize) -> bool {
        self.fields.iter().any(|(_, read)| *read == index)
    }

    pub(super) fn has(&self, field: Field) -> bool {
        self.index_of(field).is_some()
    }

    /// Returns the header of a field's column, or an empty string.
    pub(super) fn header_of(&self, field: Field) -> &str {
        self.index_of(field).and_then(|index| self.header.get(index)).map_or("", String::as_str)
    }
}

pub(super) struct Table<'t> {
    pub(super) layout: Layout,
    schema: &'static Schema,
    rows: Rows<'t>,
    /// The line that sets the number of cells per row, and that number.
    width: Option<(usize, usize)>,
}

impl<'t> Table<'t> {
    /// Reads up to the first record. Rows with a single value above a header are titles.
    pub(super) fn open(
        text: &'t str,
        schema: &'static Schema,
        options: &TableOptions,
    ) -> Result<Self, ImportError> {
        let (mut rows, mapping) = (Rows::open(text, options)?, &options.columns);
        let is_title = |row: &Line| row.cells.iter().filter(|cell| !cell.is_empty()).count() == 1;
        let first = rows.find(|row| !row.as_ref().is_ok_and(is_title)).transpose()?;
        let comment = first
            .as_ref()
            .filter(|row| !is_header(schema, &row.cells, mapping))
            .and_then(|row| commented_header(text, row.number, rows.delimiter, schema, options));
        if let Some(header) = &comment {
            rows = Rows::open(text, options)?;
            rows.skip_through(header.number);
        }
        let first = comment.or(first);
        let (line, cells) = first.as_ref().map_or((1, &[][..]), |row| (row.number, row.cells.as_slice()));
        let fail = |problem| ImportError::new(line, problem);
        let has_header = options.has_header || mapping.has_names() || is_header(schema, cells, mapping);
        let mut layout = Layout::new(schema, if has_header { cells } else { &[] }, mapping).map_err(fail)?;
        if !has_header {
            rows = Rows::open(text, options)?;
        }
        let is_named = schema.required.iter().all(|field| layout.has(*field));
        if !is_named && !mapping.has_fields() && (!has_header || (options.has_header && options.is_linotp)) {
            if !has_header && first.is_some() && !(schema.fits_order)(cells, options) {
                let order: Vec<_> = schema.order.iter().map(|field| field.name).collect();
                return Err(fail(ImportProblem::NoHeader(order.join(", "))));
            }
            // Below an unknown name, the value could be one that others know, such as a department.
            for (index, field) in
                schema.order.iter().enumerate().filter(|(_, field)| !has_header || !field.is_secret)
            {
                layout.fill(*field, index);
            }
            layout.dismisses_others |= options.is_linotp;
        }
        if let Some(field) = schema.required.iter().find(|field| !layout.has(**field)) {
            return Err(fail(ImportProblem::MissingColumn(field.name)));
        }
        let width = first.as_ref().filter(|_| has_header || !schema.is_ragged).map(|_| (line, cells.len()));
        if schema.required.iter().all(|field| layout.index_of(*field) != Some(0)) {
            rows.ambiguous_comment_width = width.map(|(_, width)| width);
        }
        Ok(Self { layout, schema, rows, width })
    }

    /// Like [`Self::read`], for a file of tokens. `parse` returns `None` for a row that it has skipped.
    pub(super) fn read_tokens(
        self,
        text: &str,
        mut parse: impl FnMut(&Record<'_>, &mut ParsedTokens) -> Result<Option<Row>, ImportProblem>,
    ) -> Result<ParsedTokens, ImportError> {
        let mut parsed = ParsedTokens::with_capacity_for(text);
        let notes = self.read(|record| {
            let row = parse(record, &mut parsed).map_err(|problem| ImportError::new(record.line, problem));
            row.transpose().map_or(Ok(()), |row| parsed.add_result(row))
        })?;
        parsed.notes.ignored = notes.ignored;
        Ok(parsed)
    }

    /// Visits the records. Returns the dismissed columns that have values.
    pub(super) fn read(
        self,
        mut visit: impl FnMut(&Record<'_>) -> Result<(), ImportError>,
    ) -> Result<ImportNotes, ImportError> {
        let Self { layout, schema, rows, width } = self;
        let (mut ignored, delimiter) = (BTreeSet::new(), rows.delimiter);
        for row in rows {
            let Line { number: line, cells, has_prose_comma } = row?;
            let record = Record { line, layout: &layout, cells: &cells, has_prose_comma };
            if *cells == layout.header {
                continue;
            }
            // Comparing every row with the known names would be slow.
            let has_number = schema.required.iter().any(|field| has_digit(record.get(*field)));
            if !has_number
                && schema.required.iter().all(|field| cells.iter().any(|cell| field.has_name(cell)))
            {
                return Err(ImportError::new(
                    line,
                    "a header must come first; remove the rows above it, or import them separately",
                ));
            }
            if record.has_swallowed_rows(delimiter) {
                return Err(ImportError::new(line, "a value contains a line break; look for a stray quote"));
            }
            // Even an empty surplus cell counts, because an unquoted delimiter shifts the values after it.
            if let Some((first_line, expected)) = width.filter(|(_, expected)| *expected != cells.len()) {
                return Err(ImportError::new(
                    line,
                    ImportProblem::Width { found: cells.len(), expected, first_line },
                ));
            }
            for (index, _) in
                cells.iter().enumerate().filter(|(at, cell)| !cell.is_empty() && !layout.is_read(*at))
            {
                if !layout.dismisses_others && !layout.dismissed.contains(&index) {
                    let (name, fields) = (column_label(&layout.header, index), Field::list(schema.fields));
                    return Err(ImportError::new(line, ImportProblem::UnknownColumn { name, fields }));
                }
                ignored.insert(index);
            }
            visit(&record)?;
        }
        let mut notes = ImportNotes::default();
        for index in ignored.into_iter().take(ImportNotes::NAMES_MAX) {
            notes.ignore(&column_label(&layout.header, index));
        }
        Ok(notes)
    }
}

/// Returns the last comment above line `end` that names the required fields. LinOTP's files have a legend instead, which
/// repeats the default order or has optional columns in brackets, and which says nothing about the width of the rows.
fn commented_header(
    text: &str,
    end: usize,
    delimiter: char,
    schema: &Schema,
    options: &TableOptions,
) -> Option<Line> {
    let is_margin = |c: char| c == '#' || c == char::from(options.quote()) || c.is_whitespace();
    let is_legend = |cells: &[String]| {
        cells.iter().any(|cell| cell.starts_with('['))
            || (cells.len() <= schema.order.len()
                && cells
                    .iter()
                    .zip(schema.order)
                    .all(|(cell, field)| cell.is_empty() || field.has_name(cell)))
    };
    let above = numbered_lines(text).map_while(Result::ok).take_while(|(number, _)| *number < end);
    above
        .map(|(number, line)| {
            let cells = line.split(delimiter).map(|cell| cell.trim_matches(is_margin).to_owned());
            Line { number, cells: cells.collect::<Vec<_>>().into(), has_prose_comma: false }
        })
        .filter(|row| schema.required.iter().all(|field| row.cells.iter().any(|cell| field.has_name(cell))))
        .filter(|row| options.has_header || !schema.is_ragged || !is_legend(&row.cells))
        .last()
}

/// Returns true if a row names both required fields, or one of them where a record would have a number.
fn is_header(schema: &Schema, cells: &[String], mapping: &ColumnMapping) -> bool {
    let named = schema.required.iter().filter(|field| cells.iter().any(|cell| field.has_name(cell))).count();
    named == schema.required.len()
        || (named > 0 && !mapping.has_fields() && !cells.iter().take(2).any(|cell| has_digit(cell)))
}

pub(super) fn has_digit(cell: &str) -> bool {
    cell.contains(char::is_numeric)
}
