//! Writes metric families that may have no samples, which the encoder of `prometheus` refuses.
//!
//! Write errors are ignored, because writing to a `String` cannot fail.

use std::fmt::{Display, Write as _};

pub(super) fn write_family_header(text: &mut String, name: &str, kind: &str, help: &str) {
    let _ = writeln!(text, "# HELP tessera_{name} {help}\n# TYPE tessera_{name} {kind}");
}

pub(super) fn write_sample(
    text: &mut String,
    name: &str,
    labels: &[(&str, &dyn Display)],
    value: impl Display,
) {
    let labels: Vec<String> = labels.iter().map(|(label, value)| format!("{label}=\"{value}\"")).collect();
    let _ = if labels.is_empty() {
        writeln!(text, "tessera_{name} {value}")
    } else {
        writeln!(text, "tessera_{name}{{{}}} {value}", labels.join(","))
    };
}

pub(super) fn gauge(text: &mut String, name: &str, help: &str, value: impl Display) {
    write_family_header(text, name, "gauge", help);
    write_sample(text, name, &[], value);
}
