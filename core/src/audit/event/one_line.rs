//! JSON without any character that a receiver could take for the end of a line.

use std::io::{self, Write};

use serde::Serialize;
use serde_json::ser::{Formatter, Serializer};

use super::UNICODE_LINE_BREAKS;

pub(super) fn write_json(value: &impl Serialize, out: &mut Vec<u8>) {
    // Serializing strings and numbers to a `Vec` cannot fail.
    let _ = value.serialize(&mut Serializer::with_formatter(out, OneLine));
}

struct OneLine;

impl Formatter for OneLine {
    fn write_string_fragment<W: ?Sized + Write>(&mut self, writer: &mut W, fragment: &str) -> io::Result<()> {
        if fragment.is_ascii() {
            return writer.write_all(fragment.as_bytes());
        }
        fragment.chars().try_for_each(|character| {
            if UNICODE_LINE_BREAKS.contains(&character) {
                write!(writer, "\\u{:04x}", u32::from(character))
            } else {
                write!(writer, "{character}")
            }
        })
    }
}
