//! The Windows console.

use std::io::{Read as _, stdin};

use anyhow::Context as _;
use tessera_client::Secret;
pub(crate) use winapi_util::AsHandleRef as Stream;
use winapi_util::console::{mode, screen_buffer_info, set_mode};
use zeroize::Zeroizing;

use crate::exit::Interrupted;

// The flags of `SetConsoleMode`.
const ENABLE_PROCESSED_INPUT: u32 = 0x1;
const ENABLE_LINE_INPUT: u32 = 0x2;
const ENABLE_ECHO_INPUT: u32 = 0x4;
const ENABLE_VIRTUAL_TERMINAL_INPUT: u32 = 0x200;
const ENABLE_VIRTUAL_TERMINAL_PROCESSING: u32 = 0x4;

const CTRL_C: u8 = 0x03;
const BACKSPACE: u8 = 0x08;
const CTRL_U: u8 = 0x15;
const ESCAPE: u8 = 0x1b;
const CTRL_BACKSPACE: u8 = 0x7f;

pub(crate) fn columns(stream: &impl Stream) -> Option<usize> {
    let window = screen_buffer_info(stream).ok()?.window_rect();
    Some(usize::from(window.right.abs_diff(window.left)) + 1)
}

/// Makes the console interpret escape sequences. Returns false for a legacy console, which cannot.
pub(crate) fn enable_escape_sequences(stream: &impl Stream) -> bool {
    // A terminal without a console mode is an emulator such as mintty, which always interprets them.
    mode(stream).ok().is_none_or(|mode| set_mode(stream, mode | ENABLE_VIRTUAL_TERMINAL_PROCESSING).is_ok())
}

/// Disables echo, calls `prompt` and reads a line. Returns [`Interrupted`] on Ctrl-C.
pub(crate) fn read_hidden(prompt: impl FnOnce()) -> anyhow::Result<Secret> {
    let original_mode = mode(stdin()).context(
        "cannot hide input in this terminal; use a Windows console, or `winpty tessera` in Git Bash",
    )?;
    // Ctrl-C would kill the process before it can restore echo, so the console must pass on every key unprocessed.
    let disabled =
        ENABLE_ECHO_INPUT | ENABLE_LINE_INPUT | ENABLE_PROCESSED_INPUT | ENABLE_VIRTUAL_TERMINAL_INPUT;
    set_mode(stdin(), original_mode & !disabled).context("cannot disable console echo")?;
    prompt();
    let answer = read_keys();
    set_mode(stdin(), original_mode).context("cannot restore console echo")?;
    answer
}

/// Reads keys up to Enter. The standard library delivers them as UTF-8, regardless of the code page.
fn read_keys() -> anyhow::Result<Secret> {
    let mut line = Zeroizing::new(Vec::new());
    for byte in stdin().lock().bytes() {
        match byte.context("cannot read the input")? {
            b'\r' => return Ok(Secret::new(str::from_utf8(&line).context("the input is not valid UTF-8")?)),
            // The rest of a pasted line break must not answer the next prompt.
            b'\n' => {}
            CTRL_C => return Err(Interrupted.into()),
            BACKSPACE => while line.pop().is_some_and(is_continuation_byte) {},
            CTRL_U | ESCAPE | CTRL_BACKSPACE => line.clear(),
            byte => line.push(byte),
        }
    }
    anyhow::bail!("unexpected end of input")
}

const fn is_continuation_byte(byte: u8) -> bool {
    byte & 0xc0 == 0x80
}
