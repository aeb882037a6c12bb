//! Terminals of Linux and macOS.

use std::io::{BufRead as _, ErrorKind, stdin};
pub(crate) use std::os::fd::AsFd as Stream;

use anyhow::Context as _;
use rustix::termios::{LocalModes, OptionalActions, SpecialCodeIndex, tcgetattr, tcgetwinsize, tcsetattr};
use tessera_client::Secret;
use zeroize::Zeroizing;

use crate::exit::Interrupted;

pub(crate) fn columns(stream: &impl Stream) -> Option<usize> {
    Some(tcgetwinsize(stream).ok()?.ws_col.into())
}

/// Returns true, because these terminals always interpret escape sequences.
pub(crate) const fn enable_escape_sequences(_: &impl Stream) -> bool {
    true
}

/// Disables echo, calls `prompt` and reads a line. Returns [`Interrupted`] on Ctrl-C.
pub(crate) fn read_hidden(prompt: impl FnOnce()) -> anyhow::Result<Secret> {
    let original_mode = tcgetattr(stdin()).context("cannot disable terminal echo")?;
    let code = |index| original_mode.special_codes[index];
    let interrupt_chars = [code(SpecialCodeIndex::VINTR), code(SpecialCodeIndex::VQUIT)];
    let mut hidden = original_mode.clone();
    // A signal would kill the process before it can restore echo, so Ctrl-C is delivered as a line terminator
    // instead.
    hidden.local_modes.remove(LocalModes::ECHO | LocalModes::ISIG);
    [hidden.special_codes[SpecialCodeIndex::VEOL], hidden.special_codes[SpecialCodeIndex::VEOL2]] =
        interrupt_chars;
    tcsetattr(stdin(), OptionalActions::Flush, &hidden).context("cannot disable terminal echo")?;
    // Disable echo before prompting; otherwise, input typed right away would be displayed and then discarded.
    prompt();
    let answer = read_hidden_line(interrupt_chars, code(SpecialCodeIndex::VSUSP));
    let restored = tcsetattr(stdin(), OptionalActions::Now, &original_mode);
    restored.context("cannot restore terminal echo; run `stty echo`")?;
    answer
}

/// Reads a line without its terminator, dropping any suspend characters.
fn read_hidden_line(interrupts: [u8; 2], suspend_char: u8) -> anyhow::Result<Secret> {
    let mut input = stdin().lock();
    let mut line = Zeroizing::new(Vec::new());
    // A value of 0 means that the control character is disabled.
    let interrupts = |byte: u8| byte != 0 && interrupts.contains(&byte);
    loop {
        let chunk = match input.fill_buf() {
            Err(error) if error.kind() == ErrorKind::Interrupted => continue,
            chunk => chunk.context("cannot read the input")?,
        };
        let end = chunk.iter().position(|byte| *byte == b'\n' || interrupts(*byte));
        let length = end.map_or(chunk.len(), |end| end + 1);
        anyhow::ensure!(length > 0 || !line.is_empty(), "unexpected end of input");
        line.extend(chunk.iter().take(length).filter(|byte| suspend_char == 0 || **byte != suspend_char));
        input.consume(length);
        if line.last().is_some_and(|last| interrupts(*last)) {
            return Err(Interrupted.into());
        }
        if end.is_some() || length == 0 {
            let text = std::str::from_utf8(&line).context("the input is not valid UTF-8")?;
            return Ok(Secret::new(text.trim_end_matches(['\r', '\n'])));
        }
    }
}
