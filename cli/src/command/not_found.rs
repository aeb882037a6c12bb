//! Tells the user when a list is empty because the requested object does not exist.

use crate::output::{self, Format};

/// Reports a missing object. In scripts, this only prints a warning to standard error, so that the caller can still
/// print its empty list.
///
/// # Errors
/// Returns the message as an error when printing text to a terminal.
pub(super) fn report(format: Format, text: &str) -> anyhow::Result<()> {
    anyhow::ensure!(format == Format::Json || output::terminal_width().is_none(), "{text}");
    output::note(text);
    Ok(())
}
