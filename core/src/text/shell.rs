//! Words for shell commands that users paste or source.

/// Quotes `text` so that a POSIX shell reads it as one literal word.
#[must_use]
pub fn shell_quote(text: &str) -> String {
    let is_plain = !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "_-.@".contains(c));
    if is_plain { text.to_owned() } else { format!("'{}'", text.replace('\'', r"'\''")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_cannot_inject_commands_or_vanish() {
        for (name, word) in
            [("eve@example.org", "eve@example.org"), ("a; b", "'a; b'"), ("$(a)'", r"'$(a)'\'''"), ("", "''")]
        {
            assert_eq!(shell_quote(name), word);
        }
    }
}
