//! Layout of plain-text tables, at their natural width or fitted to a terminal.
//!
//! `comfy-table` would replace only the choice of widths. It cannot print a cell underneath its row, and it wraps cells
//! of more than 65,535 characters even for scripts.

use unicode_width::{UnicodeWidthChar as _, UnicodeWidthStr as _};

/// Spaces between two columns.
const GAP: usize = 2;
/// Cells up to this width are wrapped only as a last resort.
const NOWRAP_WIDTH_MAX: usize = 16;
/// Indentation of long text that is printed underneath its row.
const INDENT: usize = 4;

/// A header and rows. Cells must not contain control characters.
pub(super) struct Table {
    rows: Vec<Vec<String>>,
}

impl Table {
    pub(super) fn new(header: &[&str], rows: impl IntoIterator<Item = Vec<String>>) -> Self {
        let header = header.iter().map(|name| (*name).to_owned()).collect();
        Self { rows: std::iter::once(header).chain(rows).collect() }
    }

    /// Renders each row on one line, for scripts.
    pub(super) fn lines(&self) -> Vec<String> {
        let widths: Vec<usize> =
            self.column_widths().iter().map(|column_width| column_width.natural).collect();
        self.rows.iter().flat_map(|row| row_lines(row, &widths, GAP)).collect()
    }

    /// Renders the table for a terminal of `max_width` columns, wrapping cells and omitting empty columns.
    pub(super) fn fit_to_width(mut self, max_width: usize) -> Vec<String> {
        self.drop_empty_columns();
        self.wrap_rows(max_width).concat()
    }

    /// Like [`Self::fit_to_width`], but prints the last cell underneath each row if that avoids splitting words.
    pub(super) fn fit_with_text_below(mut self, max_width: usize) -> Vec<String> {
        let has_text = self.rows.iter().skip(1).any(|row| row.last().is_some_and(|text| !text.is_empty()));
        self.drop_empty_columns();
        // If the text column was empty, it has just been dropped, so there is nothing to move.
        if !has_text || min_width(&self.column_widths(), GAP) <= max_width {
            return self.wrap_rows(max_width).concat();
        }
        let texts: Vec<Option<String>> = self.rows.iter_mut().map(Vec::pop).collect();
        // Omit the header of the column that is printed underneath the rows.
        let below = texts
            .iter()
            .skip(1)
            .map(|text| wrap(text.as_deref().unwrap_or_default(), max_width.saturating_sub(INDENT)));
        let below = std::iter::once(Vec::new()).chain(below);
        let indent = |line: &String| format!("{:INDENT$}{line}", "");
        let rows = self.wrap_rows(max_width).into_iter().zip(below);
        rows.flat_map(|(row, text)| {
            row.into_iter().chain(text.iter().filter(|line| !line.is_empty()).map(indent)).collect::<Vec<_>>()
        })
        .collect()
    }

    /// Returns the wrapped lines of each row.
    fn wrap_rows(&self, max_width: usize) -> Vec<Vec<String>> {
        let column_widths = self.column_widths();
        // If the table is too wide, reduce the gap between columns before resorting to splitting words.
        let gap = if min_width(&column_widths, GAP) <= max_width { GAP } else { 1 };
        let widths = distribute_width(
            &column_widths,
            max_width.saturating_sub(gap * column_widths.len().saturating_sub(1)),
        );
        self.rows.iter().map(|row| row_lines(row, &widths, gap)).collect()
    }

    /// Drops columns whose cells are all empty, unless the table has no rows.
    fn drop_empty_columns(&mut self) {
        if self.rows.len() < 2 {
            return;
        }
        let columns = self.rows.first().map_or(0, Vec::len);
        let cells = |column: usize| self.rows.iter().skip(1).filter_map(move |row| row.get(column));
        let is_used: Vec<bool> =
            (0..columns).map(|column| cells(column).any(|cell| !cell.is_empty())).collect();
        for row in &mut self.rows {
            let mut used = is_used.iter();
            row.retain(|_| used.next().copied().unwrap_or(true));
        }
    }

    fn column_widths(&self) -> Vec<ColumnWidth> {
        let columns = self.rows.iter().map(Vec::len).max().unwrap_or_default();
        (0..columns)
            .map(|column| ColumnWidth::measure(self.rows.iter().filter_map(|row| row.get(column))))
            .collect()
    }
}

/// A column's natural width, and the minimum width that keeps its words whole.
#[derive(Clone, Copy)]
struct ColumnWidth {
    natural: usize,
    minimum: usize,
}

impl ColumnWidth {
    fn measure(cells: impl Iterator<Item = impl AsRef<str>>) -> Self {
        let mut column_width = Self { natural: 0, minimum: 0 };
        for cell in cells {
            let cell = cell.as_ref();
            column_width.natural = column_width.natural.max(cell.width());
            column_width.minimum =
                column_width.minimum.max(cell.split(' ').map(str::width).max().unwrap_or_default());
        }
        // Short values such as times and names stay on one line.
        column_width.minimum = column_width.minimum.max(column_width.natural.min(NOWRAP_WIDTH_MAX));
        column_width
    }
}

/// Returns the minimum table width that keeps all words whole.
fn min_width(column_widths: &[ColumnWidth], gap: usize) -> usize {
    column_widths.iter().map(|column_width| column_width.minimum).sum::<usize>()
        + gap * column_widths.len().saturating_sub(1)
}

/// Distributes the available width. The widest columns shrink first, and words are split only as a last
/// resort.
fn distribute_width(column_widths: &[ColumnWidth], max_width: usize) -> Vec<usize> {
    let mut widths: Vec<usize> = column_widths.iter().map(|column_width| column_width.natural).collect();
    while widths.iter().sum::<usize>() > max_width {
        let widest = |can_shrink: fn(usize, &ColumnWidth) -> bool| {
            let all = widths.iter().zip(column_widths).enumerate();
            let candidates = all.filter(|(_, (width, column_width))| can_shrink(**width, column_width));
            candidates.max_by_key(|(_, (width, _))| **width).map(|(at, _)| at)
        };
        let chosen = widest(|width, column_width| width > column_width.minimum)
            .or_else(|| widest(|width, _| width > 1));
        match chosen.and_then(|at| widths.get_mut(at)) {
            Some(width) => *width -= 1,
            None => break,
        }
    }
    widths
}

/// Renders a row on as many lines as its tallest cell needs.
fn row_lines(row: &[String], widths: &[usize], gap: usize) -> Vec<String> {
    let cells: Vec<Vec<String>> = row.iter().zip(widths).map(|(cell, width)| wrap(cell, *width)).collect();
    let height = cells.iter().map(Vec::len).max().unwrap_or_default();
    let line = |at: usize| {
        let mut line = String::new();
        for (cell, width) in cells.iter().zip(widths) {
            let text = cell.get(at).map_or("", String::as_str);
            line.push_str(text);
            line.extend(std::iter::repeat_n(' ', width.saturating_sub(text.width()) + gap));
        }
        line.trim_end().to_owned()
    };
    (0..height).map(line).collect()
}

/// Wraps `text` at spaces. Only words longer than `width` are split.
pub(crate) fn wrap(text: &str, width: usize) -> Vec<String> {
    if text.width() <= width {
        return vec![text.to_owned()];
    }
    let mut lines = Vec::new();
    let mut line = String::new();
    for word in text.split(' ') {
        if !line.is_empty() && line.width() + 1 + word.width() > width {
            lines.push(std::mem::take(&mut line));
        } else if !line.is_empty() {
            line.push(' ');
        }
        for character in word.chars() {
            if !line.is_empty() && line.width() + character.width().unwrap_or_default() > width {
                lines.push(std::mem::take(&mut line));
            }
            line.push(character);
        }
    }
    lines.push(line);
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(rows: &[&[&str]]) -> Table {
        let row = |row: &&[&str]| row.iter().map(|cell| (*cell).to_owned()).collect();
        Table { rows: rows.iter().map(row).collect() }
    }

    #[test]
    fn scripts_get_one_line_per_row() {
        let long = "x ".repeat(200);
        let lines = table(&[&["ID", "NAME", "NOTE"], &["1", "李", "a"], &["20", "", long.trim()]]).lines();
        assert_eq!(lines, ["ID  NAME  NOTE", "1   李    a", &format!("20        {}", long.trim())]);
    }

    #[test]
    fn terminal_layout_keeps_words_whole_and_drops_empty_columns() {
        let header = ["ROW", "TIME (UTC)", "ACTION", "OK", "USER", "ADMINISTRATOR", "DETAIL"];
        let row = [
            "27",
            "2026-11-21 20:33",
            "validate/check",
            "no",
            "alice@office",
            "",
            "wrong otp value; Failcounter exceeded",
        ];
        assert_eq!(
            table(&[&header, &row]).fit_to_width(80),
            [
                "ROW  TIME (UTC)        ACTION          OK  USER          DETAIL",
                "27   2026-11-21 20:33  validate/check  no  alice@office  wrong otp value;",
                "                                                         Failcounter exceeded",
            ]
        );
        assert_eq!(table(&[&["ID", "NAME"]]).fit_to_width(80), ["ID  NAME"]);
    }

    #[test]
    fn column_gaps_shrink_before_words_are_split() {
        let cluster = || table(&[&["ID", "ROLE", "REACHABLE"], &["1", "follower", "yes"]]);
        assert_eq!(cluster().fit_to_width(23), ["ID  ROLE      REACHABLE", "1   follower  yes"]);
        assert_eq!(cluster().fit_to_width(21), ["ID ROLE     REACHABLE", "1  follower yes"]);
        assert_eq!(cluster().fit_to_width(20), ["ID ROLE     REACHABL", "            E", "1  follower yes"]);
    }

    #[test]
    fn long_text_moves_below_its_row() {
        let rows = || {
            table(&[&["ACTION", "DETAIL"], &["system/setRealm", "useridresolver.demo"], &["admin/show", ""]])
        };
        assert_eq!(rows().fit_with_text_below(40)[1], "system/setRealm  useridresolver.demo");
        let below = ["ACTION", "system/setRealm", "    useridresolver.demo", "admin/show"];
        assert_eq!(rows().fit_with_text_below(30), below);
    }

    #[test]
    fn only_the_text_column_moves_below_its_row() {
        let rows = table(&[&["USER", "SERIAL", "DETAIL"], &["alice@example.com", "OATH0001", ""]]);
        assert_eq!(rows.fit_with_text_below(20), ["USER        SERIAL", "alice@examp OATH0001", "le.com"]);
    }

    #[test]
    fn long_values_are_not_truncated() {
        let value = "0123456789".repeat(30);
        for fit in [Table::fit_to_width, Table::fit_with_text_below] {
            let lines = fit(table(&[&["KEY", "VALUE"], &["DefaultOtpLen", &value]]), 80);
            let displayed: String = lines.iter().skip(1).flat_map(|line| line.split(' ')).collect();
            assert_eq!(displayed, format!("DefaultOtpLen{value}"));
            assert!(lines.iter().all(|line| line.len() <= 80), "{lines:?}");
        }
    }

    #[test]
    fn words_are_cut_only_when_they_do_not_fit() {
        assert_eq!(wrap("one two three", 8), ["one two", "three"]);
        assert_eq!(wrap("one useridresolver", 8), ["one", "useridre", "solver"]);
        assert_eq!(wrap("李李李", 4), ["李李", "李"]);
        assert_eq!(wrap("a", 0), ["a"]);
    }
}
