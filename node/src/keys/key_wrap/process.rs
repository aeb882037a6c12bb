//! Runs a child process as a filter, with limits on its time and output.

use std::io;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, ExitStatus, Stdio};
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process_group};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::process::{Child, ChildStderr};
use tokio::time::timeout;
use zeroize::Zeroizing;

use super::WrapError;

const OUTPUT_BYTES_MAX: u16 = 16 * 1024;
const MESSAGE_CHARS_MAX: usize = 600;
/// How long to wait for a killed process, or for the end of an error message. A daemon that the command started may
/// keep the pipe open forever.
const CLEANUP_TIMEOUT: Duration = Duration::from_secs(2);
/// The length of a data key in Base64, without its padding.
const ENCODED_KEY_CHARS: usize = 43;

type Output = Zeroizing<Vec<u8>>;
type Outcome = Result<Output, WrapError>;

/// Returns the command's standard output. Errors call it `name`, and quote its standard error if that is piped.
pub(super) fn run(mut command: Command, name: &str, input: &[u8], limit: Duration) -> Outcome {
    // With its own process group, a script's children can be killed along with it.
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).current_dir("/").process_group(0);
    // Our own variables may hold passwords.
    for (variable, _) in std::env::vars_os() {
        if variable.as_encoded_bytes().starts_with(b"TESSERA_") {
            command.env_remove(variable);
        }
    }
    // The caller may already be inside a runtime, where it could not start another.
    let result = std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().spawn_scoped(scope, || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            runtime.block_on(supervise(command, name, input, limit))
        })?;
        thread.join().unwrap_or_else(|_| Err(io::Error::other("the supervising thread panicked")))
    });
    result.map_err(|source| WrapError::Run { program: name.to_owned(), source })?
}

/// The outer error means that the command could not be run.
async fn supervise(command: Command, name: &str, input: &[u8], limit: Duration) -> io::Result<Outcome> {
    let mut child = tokio::process::Command::from(command).spawn()?;
    let message = tokio::spawn(read_message(child.stderr.take()));
    let result = timeout(limit, exchange(&mut child, input)).await;
    // A child has an ID only until it has been reaped, so this cannot hit an unrelated process.
    if let Some(group) = child.id().and_then(|id| Pid::from_raw(id.try_into().ok()?)) {
        // The call has already failed, and that is the error to report.
        let _ = kill_process_group(group, Signal::KILL);
        let _ = timeout(CLEANUP_TIMEOUT, child.wait()).await;
    }
    let program = name.to_owned();
    let Ok(result) = result else { return Ok(Err(WrapError::Timeout { program, timeout: limit })) };
    let (status, output) = result?;
    if status.success() {
        return Ok(Ok(output));
    }
    let message = timeout(CLEANUP_TIMEOUT, message).await.ok().and_then(Result::ok);
    Ok(Err(WrapError::Failed { program, status, message: message.unwrap_or_default() }))
}

async fn exchange(child: &mut Child, input: &[u8]) -> io::Result<(ExitStatus, Output)> {
    if let Some(mut stdin) = child.stdin.take() {
        // If the command exits without reading, its status says more than the broken pipe.
        let _ = stdin.write_all(input).await;
    }
    // Allocated once, because growing would leave copies of the key behind.
    let mut output = Zeroizing::new(Vec::with_capacity(usize::from(OUTPUT_BYTES_MAX) + 1));
    if let Some(stdout) = child.stdout.take() {
        stdout.take(u64::from(OUTPUT_BYTES_MAX) + 1).read_to_end(&mut output).await?;
    }
    if output.len() > usize::from(OUTPUT_BYTES_MAX) {
        return Err(io::Error::other(format!("its output exceeds {OUTPUT_BYTES_MAX} bytes")));
    }
    Ok((child.wait().await?, output))
}

/// Returns the start of a command's error output as one line that is safe to log.
async fn read_message(stderr: Option<ChildStderr>) -> String {
    let Some(mut stderr) = stderr else { return String::new() };
    let mut bytes = Zeroizing::new(Vec::new());
    // After a read error, a partial message is still useful. The rest is drained so that the command does not block.
    let _ = (&mut stderr).take(OUTPUT_BYTES_MAX.into()).read_to_end(&mut bytes).await;
    let _ = tokio::io::copy(&mut stderr, &mut tokio::io::sink()).await;
    let text = String::from_utf8_lossy(&bytes);
    let words: Vec<&str> =
        text.split_whitespace().map(|word| if may_contain_key(word) { "[redacted]" } else { word }).collect();
    words.join(" ").chars().filter(|c| !c.is_control()).take(MESSAGE_CHARS_MAX).collect()
}

/// A script that runs with `set -x`, for example, prints the data key.
fn may_contain_key(word: &str) -> bool {
    word.split(|c: char| !c.is_ascii_alphanumeric() && c != '+' && c != '/')
        .any(|run| run.len() >= ENCODED_KEY_CHARS)
}
