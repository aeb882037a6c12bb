//! The CSV tokenizer (RFC 4180) for token files and user files.

use std::borrow::Cow;

pub(crate) struct CsvField<'a> {
    /// The value, without quotation marks.
    pub(crate) value: Cow<'a, str>,
    /// Whether text follows the closing quotation mark. That text is part of the value.
    pub(crate) has_trailing_text: bool,
    /// The remaining input: empty, or starting with the delimiter or a line break.
    pub(crate) rest: &'a str,
}

/// Parses the first field. Returns `None` for an unclosed quote. Whitespace may precede the opening quote.
pub(crate) fn field(text: &str, delimiter: char, quote: char) -> Option<CsvField<'_>> {
    let is_end = |c: char| c == delimiter || matches!(c, '\r' | '\n');
    let is_padding = |c: char| c.is_whitespace() && c != quote && !is_end(c);
    let (mut value, mut rest, mut quoted_parts) = (Cow::Borrowed(""), text, 0_usize);
    while value.trim().is_empty()
        && let Some(quoted) = rest.trim_start_matches(is_padding).strip_prefix(quote)
    {
        (value, rest) = unquote(quoted, quote)?;
        quoted_parts += 1;
    }
    let (tail, rest) = rest.split_at(rest.find(is_end).unwrap_or(rest.len()));
    value += tail;
    let has_trailing_text = quoted_parts > 1 || (quoted_parts == 1 && !tail.trim().is_empty());
    Some(CsvField { value, has_trailing_text, rest })
}

/// Splits `text` at the closing quote and unescapes doubled quotes.
fn unquote(mut text: &str, quote: char) -> Option<(Cow<'_, str>, &str)> {
    let mut value = Cow::Borrowed("");
    loop {
        let (part, rest) = text.split_once(quote)?;
        value += part;
        let Some(rest) = rest.strip_prefix(quote) else { return Some((value, rest)) };
        value.to_mut().push(quote);
        text = rest;
    }
}
