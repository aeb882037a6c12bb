//! Terminal features that depend on the operating system: width, escape sequences and hidden input.

#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(unix)]
pub(crate) use self::unix::{Stream, columns, enable_escape_sequences, read_hidden};
#[cfg(windows)]
pub(crate) use self::windows::{Stream, columns, enable_escape_sequences, read_hidden};

/// Returns the terminal width, or `None` if `stream` is not a terminal.
pub(crate) fn width(stream: &(impl std::io::IsTerminal + Stream)) -> Option<usize> {
    // Assume 80 columns if the terminal does not report its width.
    stream.is_terminal().then(|| columns(stream).filter(|columns| *columns > 0).unwrap_or(80))
}
