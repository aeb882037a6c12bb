//! Programs and enrolls hardware tokens one at a time.
//!
//! Vendor tools write to the devices. They receive secrets on standard input, never on the command line, where other
//! users of the machine could read them. The only exception is `--print`, which outputs command lines containing
//! secrets, for use on another machine.

mod etoken;
mod yubikey;

use std::io::Write as _;
use std::process::{Command, Stdio};

pub(super) use etoken::EXAMPLES as ETOKEN_EXAMPLES;
pub(crate) use etoken::ProgramETokens;
pub(super) use yubikey::EXAMPLES as YUBIKEY_EXAMPLES;
pub(crate) use yubikey::ProgramYubikeys;
use zeroize::Zeroizing;

use crate::command::prelude::*;

/// Generates random bytes for a device secret.
fn random<const N: usize>() -> anyhow::Result<Zeroizing<[u8; N]>> {
    let mut bytes = Zeroizing::new([0; N]);
    getrandom::fill(&mut *bytes)
        .map_err(|_| anyhow::anyhow!("failed to get random bytes from the operating system"))?;
    Ok(bytes)
}

/// Maps each byte to a character of the alphabet. Unbiased if the alphabet's length divides 256.
fn to_alphabet(bytes: &[u8], alphabet: &str) -> String {
    let alphabet: Vec<char> = alphabet.chars().collect();
    bytes.iter().filter_map(|byte| alphabet.get(usize::from(*byte) % alphabet.len().max(1))).collect()
}

fn hex(bytes: &[u8]) -> String {
    data_encoding::HEXLOWER.encode(bytes)
}

/// Waits until the operator has inserted the next device. Returns `false` if the operator quits.
fn prompt_for_next_device(description: &str) -> anyhow::Result<bool> {
    output::note(&format!("Insert the next {description} and press Enter, or type x and Enter to quit."));
    let line = crate::input::line(std::io::stdin().lock()).context("cannot read standard input")?;
    Ok(line.is_some_and(|line| !line.trim().eq_ignore_ascii_case("x")))
}

/// Runs a vendor tool with the given input and returns its output.
fn run(program: &Path, arguments: &[String], input: &str) -> anyhow::Result<String> {
    let name = program.display();
    let mut child = Command::new(program)
        .args(arguments)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::inherit())
        .spawn()
        .with_context(|| format!("cannot run {name}; install it, or pass its path with --program"))?;
    if let Some(mut stdin) = child.stdin.take() {
        // Ignore write errors: if the tool exits without reading its input, it reports the problem itself.
        let _ = stdin.write_all(input.as_bytes());
    }
    let result = child.wait_with_output().with_context(|| format!("failed to wait for {name}"))?;
    anyhow::ensure!(result.status.success(), "{name} failed ({})", result.status);
    String::from_utf8(result.stdout).with_context(|| format!("the output of {name} is not valid UTF-8"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_map_to_an_alphabet() {
        assert_eq!(to_alphabet(&[0, 1, 15, 16, 255], "cbdefghijklnrtuv"), "cbvcv");
        assert_eq!(hex(&[0, 10, 255]), "000aff");
    }

    #[test]
    fn run_pipes_input_and_reports_failures() {
        assert_eq!(run(Path::new("cat"), &[], "secret").unwrap(), "secret");
        let failed = run(Path::new("false"), &[], "secret").unwrap_err().to_string();
        assert!(failed.contains("false failed") && !failed.contains("secret"), "{failed}");
        let missing = run(Path::new("/nonexistent/tool"), &[], "").unwrap_err().to_string();
        assert!(missing.contains("--program"), "{missing}");
    }
}
