//! Interactive prompts: questions, confirmations and hidden input.

use std::io::{IsTerminal as _, stdin};

use tessera_core::configuration::fields::{Field, FieldType};
use tessera_core::text::charset::decode_text;
use tessera_core::user::user_input::trim_secret_line;

use crate::command::prelude::*;
use crate::{input, terminal};

/// Returns true if standard input and standard error are both terminals.
pub(super) fn is_interactive() -> bool {
    stdin().is_terminal() && output::stderr_is_terminal()
}

/// Returns the flag's value, or prompts for it.
///
/// # Errors
/// Fails if the value is missing and there is no terminal to prompt on.
pub(super) fn value_or_prompt(
    value: Option<String>,
    flag: &str,
    question: &str,
    suggestion: &str,
) -> anyhow::Result<String> {
    match value {
        Some(value) => Ok(value),
        None if is_interactive() => ask(question, suggestion),
        None => Err(usage(format!("{flag} is missing: {}", question.to_lowercase()))),
    }
}

/// Prompts for a resolver or provider field, after printing its help. Fails without a terminal.
pub(super) fn prompt_field(field: &Field, flag: &str, suggestion: &str) -> anyhow::Result<String> {
    if is_interactive() && !field.help.english().is_empty() {
        output::note(field.help.english());
    }
    let question = if let FieldType::Choice(values) = field.value_type {
        format!("{} ({})", field.label.english(), values.join(", "))
    } else {
        field.label.english().to_owned()
    };
    value_or_prompt(None, flag, &question, suggestion)
}

/// The answer that leaves an optional field empty.
pub(super) const EMPTY_FIELD_ANSWER: &str = "-";

/// Reads a secret field from `--secret-file` or a hidden prompt. `suffix` follows the label in the prompt.
pub(super) fn secret_field(field: &Field, file: Option<&str>, suffix: &str) -> anyhow::Result<Secret> {
    match file {
        Some(path) => read_secret(path),
        None if is_interactive() => prompt_secret(&format!("{}{suffix}", field.label.english())),
        None => Err(usage("the account requires a password; pass --secret-file")),
    }
}

/// Reads a secret from a file, or from standard input if `path` is `-`.
pub(super) fn read_secret(path: &str) -> anyhow::Result<Secret> {
    let input =
        if path == "-" { secret_from_stdin("Account password")? } else { Secret::new(read_text(path)?) };
    let secret = trim_secret_line(input.expose());
    warn_about_whitespace(secret);
    Ok(Secret::new(secret))
}

/// Warns if a secret starts or ends with whitespace. That is valid in a password, but rarely intended.
pub(super) fn warn_about_whitespace(secret: &str) {
    if secret.trim().len() < secret.len() {
        output::note("warning: the secret starts or ends with whitespace, which is kept as part of it");
    }
}

/// Reads a user-specified text file in UTF-8 or UTF-16, which is what `>` writes in Windows PowerShell.
pub(super) fn read_text(path: impl AsRef<Path>) -> anyhow::Result<String> {
    let name = path.as_ref().display();
    let bytes = input::read(path.as_ref(), input::TEXT_BYTES_MAX)?;
    let text = decode_text(bytes, "").ok();
    text.with_context(|| format!("cannot read {name}: it is not valid UTF-8 or UTF-16"))
}

/// Reads a secret from one line of standard input. On a terminal, prompts and hides the input.
pub(super) fn secret_from_stdin(description: &str) -> anyhow::Result<Secret> {
    if stdin().is_terminal() {
        return prompt_secret(description);
    }
    let line = input::line(stdin().lock())
        .with_context(|| format!("cannot read the {} from standard input", description.to_lowercase()))?;
    Ok(Secret::new(trim_secret_line(&line.unwrap_or_default())))
}

/// Like [`secret_from_stdin`], but asks twice on a terminal to catch typos in a new secret.
pub(super) fn prompt_for_new_secret(description: &str) -> anyhow::Result<Secret> {
    if !stdin().is_terminal() {
        return secret_from_stdin(description);
    }
    loop {
        let secret = prompt_secret(description)?;
        if prompt_secret(&format!("{description} (repeat)"))?.expose() == secret.expose() {
            return Ok(secret);
        }
        output::note("The entries do not match. Try again.");
    }
}

/// Asks a yes/no question that defaults to no.
pub(super) fn ask_yes_no(question: &str) -> anyhow::Result<bool> {
    output::print_prompt(&format!("{question} [y/N] "));
    let answer = input::line(stdin().lock()).context("cannot read the input")?.unwrap_or_default();
    Ok(matches!(answer.trim().to_ascii_lowercase().as_str(), "y" | "yes"))
}

/// Asks a yes/no question, and returns an error if the user declines.
pub(super) fn confirm(question: &str) -> anyhow::Result<()> {
    anyhow::ensure!(ask_yes_no(question)?, "cancelled; nothing was changed");
    Ok(())
}

/// The `--yes` flag for commands that cannot be undone.
#[derive(Args, Clone, Copy, Debug, Default)]
pub(super) struct Confirmation {
    /// Skip the confirmation prompt
    #[arg(long, short)]
    yes: bool,
}

impl Confirmation {
    /// Returns true if a prompt is needed. There is no prompt without a terminal, so scripts do not need `--yes`.
    pub(super) fn needs_prompt(self) -> bool {
        !self.yes && is_interactive()
    }

    /// Returns true if `--yes` was passed.
    pub(super) const fn is_confirmed(self) -> bool {
        self.yes
    }

    /// Asks for confirmation if necessary, and returns an error if the user declines.
    pub(super) fn confirm(self, question: &str) -> anyhow::Result<()> {
        if self.needs_prompt() { confirm(question) } else { Ok(()) }
    }
}

/// Prompts until the user enters a value. Empty input selects `suggestion`, if there is one.
pub(super) fn ask(question: &str, suggestion: &str) -> anyhow::Result<String> {
    loop {
        output::print_prompt(&if suggestion.is_empty() {
            format!("{question}: ")
        } else {
            format!("{question} [{suggestion}]: ")
        });
        let line = input::line(stdin().lock()).context("cannot read the input")?;
        let answer = line.as_deref().context("unexpected end of input")?.trim();
        if !answer.is_empty() {
            return Ok(answer.to_owned());
        }
        if !suggestion.is_empty() {
            return Ok(suggestion.to_owned());
        }
    }
}

/// Prompts for a secret with echo disabled. The secret may be empty.
///
/// # Errors
/// Returns [`crate::exit::Interrupted`] on Ctrl-C, or another error if reading fails.
pub(super) fn prompt_secret(question: &str) -> anyhow::Result<Secret> {
    let answer = terminal::read_hidden(|| output::print_prompt(&format!("{question}: ")));
    output::note("");
    answer
}
