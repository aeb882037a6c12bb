//! JSON formatting that matches LinOTP: three-space indentation and escaped non-ASCII characters, or a single line for
//! streamed replies.

use std::io;

use serde::Serialize;
use serde_json::ser::{Formatter, PrettyFormatter, Serializer};
use tessera_core::text::ascii_json::escape_non_ascii;

const INDENT: &[u8] = b"   ";

pub(super) fn to_pretty_json<T: Serialize>(value: &T) -> Vec<u8> {
    to_bytes(value, PrettyFormatter::with_indent(INDENT), 512)
}

pub(super) fn write_pretty<T: Serialize>(out: &mut dyn io::Write, value: &T) -> io::Result<()> {
    let formatter = PrettyFormatter::with_indent(INDENT);
    Ok(value.serialize(&mut Serializer::with_formatter(AsciiWriter(out), formatter))?)
}

/// Serializes to a single line with spaces after `,` and `:`.
pub fn to_single_line_json<T: Serialize>(value: &T) -> Vec<u8> {
    to_bytes(value, SingleLineFormatter, 128)
}

/// Serializes `value`, or returns an empty buffer on error. Serialization fails only for maps with non-string keys, and
/// no reply contains one.
fn to_bytes<T: Serialize, F: Formatter>(value: &T, formatter: F, capacity: usize) -> Vec<u8> {
    let mut out = Vec::with_capacity(capacity);
    if value.serialize(&mut Serializer::with_formatter(AsciiWriter(&mut out), formatter)).is_err() {
        out.clear();
    }
    out
}

struct SingleLineFormatter;

impl Formatter for SingleLineFormatter {
    fn begin_array_value<W: io::Write + ?Sized>(&mut self, out: &mut W, first: bool) -> io::Result<()> {
        if first { Ok(()) } else { out.write_all(b", ") }
    }

    fn begin_object_key<W: io::Write + ?Sized>(&mut self, out: &mut W, first: bool) -> io::Result<()> {
        if first { Ok(()) } else { out.write_all(b", ") }
    }

    fn begin_object_value<W: io::Write + ?Sized>(&mut self, out: &mut W) -> io::Result<()> {
        out.write_all(b": ")
    }
}

/// Escapes the characters above `~`. They occur only in strings, and `serde_json` writes only whole characters.
struct AsciiWriter<W>(W);

impl<W: io::Write> io::Write for AsciiWriter<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if bytes.iter().all(|byte| *byte <= b'~') {
            return self.0.write(bytes);
        }
        let text = str::from_utf8(bytes).map_err(io::Error::other)?;
        self.0.write_all(escape_non_ascii(text).as_bytes()).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn output_matches_python_json_dumps() {
        // The expected output was generated with: python3 -c 'import json; print(json.dumps({"a": [1, "é\x7f\n\"\x01"],
        // "b": {}, "c": []}, indent=3))'
        let value = serde_json::json!({"a": [1, "\u{e9}\u{7f}\n\"\u{1}"], "b": {}, "c": []});
        let expected = "{\n   \"a\": [\n      1,\n      \"\\u00e9\\u007f\\n\\\"\\u0001\"\n   ],\n   \"b\": {},\n   \"c\": []\n}";
        assert_eq!(String::from_utf8(to_pretty_json(&value)).unwrap(), expected);
        let line = "{\"a\": [1, \"\\u00e9\\u007f\\n\\\"\\u0001\"], \"b\": {}, \"c\": []}";
        assert_eq!(String::from_utf8(to_single_line_json(&value)).unwrap(), line);
    }
}
