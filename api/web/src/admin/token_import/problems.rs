//! Renders the parts of a token file that are invalid, ignored or ambiguous.

use maud::{Html, html};
use tessera_core::import::notes::{ImportNotes, ImportWarning};
use tessera_core::import::{ImportError, ImportProblem};
use tessera_texts::{Language, msg, say};

use crate::components::field;
use crate::components::form::{dropdown, text};

const MAX_LISTED_ERRORS: usize = 50;

/// Translates a parser error, falling back to English.
fn reason(language: Language, problem: &ImportProblem) -> Html {
    match (language, problem, german_message(problem)) {
        // The API's message names a request parameter, so use this page's label for that option instead.
        (Language::En, ImportProblem::UnknownOwnerWithDomain { login, realm }, _) => html! {
            "user " (login) " not found in realm " (realm) "; try “Assign tokens, ignoring @domain”"
        },
        (_, ImportProblem::OtherParameters(differences), _) => html! {
            (language.say(msg::import_token_already_exists_with)) span lang="en" { (differences) }
        },
        (Language::En, ImportProblem::OtherSeed, _) => {
            html! { "the token already exists with another seed" }
        }
        (Language::En, ..) => html! { (problem) },
        (.., Some(text)) => html! { (text) },
        (.., None) => html! { span lang="en" { (problem) } },
    }
}

fn german_message(problem: &ImportProblem) -> Option<String> {
    let text = match problem {
        ImportProblem::UnknownOwnerWithDomain { login, realm } => {
            return Some(format!(
                "Benutzer {login} nicht im Realm {realm} gefunden; versuchen Sie „Token zuweisen, ohne @Domain“"
            ));
        }
        ImportProblem::NoKey => "kein Schlüssel",
        ImportProblem::NoSerial => "keine Seriennummer",
        ImportProblem::NoSerialOrSeed => "keine Seriennummer oder kein Schlüssel",
        ImportProblem::TooFewColumns => "weniger als sechs Spalten",
        ImportProblem::StaticPassword => "ein statisches Passwort ist kein Token",
        ImportProblem::InvalidOtpLength => "die Code-Länge ist keine Zahl",
        ImportProblem::InvalidTimeStep => "der Zeitschritt ist keine Zahl",
        ImportProblem::UnknownTokenType => "unbekannter Token-Typ; erwartet wird hotp, totp oder ocra2",
        ImportProblem::UnknownHash => "unbekannter Hash-Algorithmus; erwartet wird sha1, sha256 oder sha512",
        ImportProblem::SeedNotHex => "der Schlüssel besteht nicht aus Hexadezimalziffern",
        ImportProblem::SlotOverwritten => "eine spätere Zeile überschreibt denselben Slot",
        ImportProblem::BrokenQuotes => {
            "ein Anführungszeichen ist nicht geschlossen oder steht mitten im Wert"
        }
        ImportProblem::OtherSeed => "das Token existiert bereits mit einem anderen Seed",
        ImportProblem::Width { found, expected, first_line } => {
            return Some(format!("die Zeile hat {found} Spalten, Zeile {first_line} aber {expected}"));
        }
        ImportProblem::InvalidCounter => "der Zähler ist keine Zahl",
        ImportProblem::NoTokens => "die Datei enthält keine Token",
        ImportProblem::WrongFormat(name) => {
            return Some(format!("die Datei hat offenbar das Format {name}; wählen Sie dieses Format"));
        }
        ImportProblem::UnknownColumn { .. }
        | ImportProblem::MissingColumn(_)
        | ImportProblem::NoHeader(_)
        | ImportProblem::AmbiguousDelimiter(..)
        | ImportProblem::OtherParameters(_)
        | ImportProblem::OtherPin
        | ImportProblem::Other(_) => {
            return None;
        }
    };
    Some(text.to_owned())
}

pub(super) fn line_errors(language: Language, errors: &[(usize, ImportProblem)], unlisted: usize) -> Html {
    let more = errors.len().saturating_sub(MAX_LISTED_ERRORS) + unlisted;
    html! {
        @if !errors.is_empty() {
            section {
                h2 { (language.say(msg::import_invalid_lines)) }
                ul.lines.card {
                    @for (line, problem) in errors.iter().take(MAX_LISTED_ERRORS) {
                        li { (say!(language, import_line_line, line)) (reason(language, problem)) }
                    }
                    @if more > 0 { li.soft { (say!(language, import_and_more_more, more)) } }
                }
            }
        }
    }
}

/// Describes an error that concerns a whole file, with the names of [`table_fields`] instead of the CLI's options.
pub(crate) fn file_error(language: Language, error: &ImportError) -> String {
    let problem = if let ImportProblem::UnknownColumn { name, fields } = &error.problem {
        say!(language, import_column_name_unknown_under, name, fields)
    } else if let ImportProblem::MissingColumn(field) = &error.problem {
        say!(language, import_no_column_named_field, field)
    } else if let ImportProblem::NoHeader(order) = &error.problem {
        say!(language, import_row_neither_known_header, order)
    } else if matches!(error.problem, ImportProblem::AmbiguousDelimiter(..)) {
        language.say(msg::import_delimiter_ambiguous_select_one).to_owned()
    } else {
        let german = german_message(&error.problem).filter(|_| language == Language::De);
        german.unwrap_or_else(|| error.problem.to_string())
    };
    say!(language, import_line_line_number_problem, line_number = error.line_number, problem)
}

/// Renders the options that settle what a CSV file leaves open.
pub(crate) fn table_fields(language: Language, columns: &str, delimiter: &str) -> Html {
    let help = language.say(msg::import_for_example_ignore_batch);
    let delimiters =
        [("", language.say(msg::import_detect)), (",", ","), (";", ";"), ("\t", "Tab"), ("|", "|")];
    html! {
        (field("columns", language.say(msg::import_columns), help, None, &text("columns", "text", columns)))
        (field("delimiter", language.say(msg::import_delimiter), "", None, &dropdown("delimiter", &delimiters, delimiter)))
    }
}

pub(super) fn notes(language: Language, notes: &ImportNotes) -> Html {
    let ignored: Vec<&str> = notes.ignored.iter().map(String::as_str).collect();
    html! {
        @for warning in &notes.warnings { p { b { (warning_text(language, warning)) } } }
        @if !ignored.is_empty() {
            p.soft { (language.say(msg::import_ignored_in_file)) (ignored.join(", ")) }
        }
    }
}

fn warning_text(language: Language, warning: &ImportWarning) -> &'static str {
    match warning {
        ImportWarning::CountersAhead => language.say(msg::import_some_seeds_used_before),
        ImportWarning::AssumedPublicIdLength => language.say(msg::import_file_no_public_ids),
        ImportWarning::AssumedTotp => language.say(msg::import_third_column_read_as),
        ImportWarning::AssumedHotp => language.say(msg::import_third_column_read_as_counter),
        ImportWarning::AssumedSixDigits => language.say(msg::import_file_does_not_state),
        ImportWarning::NoCountersOrHashes => language.say(msg::import_export_no_counters_or),
    }
}
