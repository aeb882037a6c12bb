//! Helpers for the generated reference pages.

/// Escapes the characters that Markdown would read as HTML or emphasis. Code spans are left unchanged.
pub(crate) fn escape(text: &str) -> String {
    let mut escaped = String::new();
    let mut is_code = false;
    for character in text.chars() {
        is_code ^= character == '`';
        if !is_code && matches!(character, '<' | '*') {
            escaped.push('\\');
        }
        escaped.push(character);
    }
    escaped
}

/// Formats one table row, including its line break.
pub(crate) fn table_row(cells: &[&str]) -> String {
    let cells: Vec<String> = cells.iter().map(|cell| escape(cell).replace('|', "\\|")).collect();
    format!("| {} |\n", cells.join(" | "))
}
