//! Takes the rows out of a token list while it arrives, because the whole list may not fit in memory.

/// The number of objects around the array of rows, which is `result.value.data`. No other array of objects is as deep.
const ROWS_DEPTH: usize = 3;

/// Finds where each row ends. Whether the parts are valid JSON is left to their parser.
#[derive(Default)]
pub(super) struct RowSplitter {
    /// The reply so far, with an empty array of rows.
    pub(super) envelope: Vec<u8>,
    /// The row that is not complete yet.
    row: Vec<u8>,
    /// The number of open objects and arrays.
    depth: usize,
    is_in_rows: bool,
    is_in_string: bool,
    is_escaped: bool,
}

impl RowSplitter {
    /// Returns the rows that this part of the reply completes.
    pub(super) fn push(&mut self, chunk: &[u8]) -> Vec<Vec<u8>> {
        let mut rows = Vec::new();
        for &byte in chunk {
            let before = self.depth;
            self.follow(byte);
            if before.min(self.depth) <= ROWS_DEPTH {
                self.is_in_rows = byte == b'[' && self.depth > ROWS_DEPTH;
            }
            if !self.is_in_rows || before == ROWS_DEPTH {
                self.envelope.push(byte);
            } else if before.max(self.depth) > ROWS_DEPTH + 1 {
                self.row.push(byte);
                if self.depth == ROWS_DEPTH + 1 {
                    rows.push(std::mem::take(&mut self.row));
                }
            }
        }
        rows
    }

    pub(super) const fn buffered_bytes(&self) -> usize {
        self.envelope.len() + self.row.len()
    }

    const fn follow(&mut self, byte: u8) {
        match byte {
            _ if self.is_escaped => self.is_escaped = false,
            b'\\' => self.is_escaped = true,
            b'"' => self.is_in_string = !self.is_in_string,
            b'{' | b'[' if !self.is_in_string => self.depth += 1,
            b'}' | b']' if !self.is_in_string => self.depth = self.depth.saturating_sub(1),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_found_wherever_the_chunks_end() {
        let rows = [r#"{"a": "}]\"\\", "realms": ["x"], "info": {"b": [{}]}}"#, "{}"];
        let reply = |rows: &str| {
            let value = format!(r#"{{"resultset": {{"tokens": 2}}, "data": [{rows}], "x": "["}}"#);
            format!(r#"{{"result": {{"value": {value}}}, "detail": {{"warnings": ["{{"]}}}}"#)
        };
        let whole = reply(&format!("\n {} ", rows.join(",\n")));
        for size in 1..=whole.len() {
            let mut splitter = RowSplitter::default();
            let found = Vec::from_iter(whole.as_bytes().chunks(size).flat_map(|chunk| splitter.push(chunk)));
            assert_eq!(found, rows.map(str::as_bytes));
            assert_eq!(String::from_utf8(splitter.envelope).unwrap(), reply(""));
        }
    }
}
