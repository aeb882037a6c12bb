//! Reads files and standard input within size limits, because a mistyped path may name a disk image or a device.

use std::fs::File;
use std::io::{self, BufRead, Read};
use std::path::Path;

use anyhow::Context as _;

const MIB: usize = 1024 * 1024;
/// The limit for secrets, keys, certificates and single lines.
pub(crate) const TEXT_BYTES_MAX: usize = 16 * MIB;

/// Reads a file of at most `limit` bytes.
pub(crate) fn read(path: &Path, limit: usize) -> anyhow::Result<Vec<u8>> {
    let content = File::open(path).and_then(|file| {
        check_size(file.metadata()?.len(), limit)?;
        // Pipes and devices report no size.
        read_from(file, limit)
    });
    content.with_context(|| format!("cannot read {}", path.display()))
}

pub(crate) fn read_from(source: impl Read, limit: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let length = source.take(limit as u64 + 1).read_to_end(&mut bytes)?;
    check_size(length as u64, limit).map(|()| bytes)
}

/// Reads a line with its line break. Returns `None` at the end of the input.
pub(crate) fn line(source: impl BufRead) -> io::Result<Option<String>> {
    let mut line = String::new();
    let length = source.take(TEXT_BYTES_MAX as u64 + 1).read_line(&mut line)?;
    check_size(length as u64, TEXT_BYTES_MAX).map(|()| (length > 0).then_some(line))
}

fn check_size(length: u64, limit: usize) -> io::Result<()> {
    if length > limit as u64 {
        return Err(io::Error::other(format!("the input is larger than {} MiB", limit / MIB)));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endless_input_is_rejected() {
        assert_eq!(read_from(io::repeat(0).take(MIB as u64), MIB).unwrap().len(), MIB);
        assert_eq!(read_from(io::repeat(0), MIB).unwrap_err().to_string(), "the input is larger than 1 MiB");
        assert!(line(io::BufReader::new(io::repeat(b'x'))).is_err());
        assert_eq!(line(&b"a\nb"[..]).unwrap().as_deref(), Some("a\n"));
    }
}
