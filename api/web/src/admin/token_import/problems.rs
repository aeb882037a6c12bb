//! Renders the parts of a token file that are invalid, ignored or ambiguous.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::import::notes::{ImportNotes, ImportWarning};
use tessera_core::import::{ImportError, ImportProblem};

use crate::components::field;
use crate::components::form::{dropdown, text};

const MAX_LISTED_ERRORS: usize = 50;

/// Translates a parser error, falling back to English.
fn reason(language: Language, problem: &ImportProblem) -> Html {
    match (language, problem, german_message(problem)) {
        // The API's message names a request parameter, so use this page's label for that option instead.
        (Language::English, ImportProblem::UnknownOwnerWithDomain { login, realm }, _) => html! {
            "user " (login) " not found in realm " (realm) "; try “Assign tokens, ignoring @domain”"
        },
        (_, ImportProblem::OtherParameters(differences), _) => html! {
            (language.say("the token already exists with ", "das Token existiert bereits mit ")) span lang="en" { (differences) }
        },
        (Language::English, ImportProblem::OtherSeed, _) => {
            html! { "the token already exists with another seed" }
        }
        (Language::English, ..) => html! { (problem) },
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
                h2 { (language.say("Invalid lines", "Ungültige Zeilen")) }
                ul.lines.card {
                    @for (line, problem) in errors.iter().take(MAX_LISTED_ERRORS) {
                        li { (say!(language, "Line {line}: ", "Zeile {line}: ")) (reason(language, problem)) }
                    }
                    @if more > 0 { li.soft { (say!(language, "and {more} more", "und {more} weitere")) } }
                }
            }
        }
    }
}

/// Describes an error that concerns a whole file, with the names of [`table_fields`] instead of the CLI's options.
pub(crate) fn file_error(language: Language, error: &ImportError) -> String {
    let problem = if let ImportProblem::UnknownColumn { name, fields } = &error.problem {
        say!(
            language,
            "the column “{name}” is unknown. Under Columns, enter ignore={name}, or FIELD={name} with one of {fields}.",
            "die Spalte „{name}“ ist unbekannt. Geben Sie unter Spalten ignore={name} ein, oder FELD={name} mit einem von {fields}."
        )
    } else if let ImportProblem::MissingColumn(field) = &error.problem {
        say!(
            language,
            "no column is named {field}. Under Columns, enter {field}=NAME.",
            "keine Spalte heißt {field}. Geben Sie unter Spalten {field}=NAME ein."
        )
    } else if let ImportProblem::NoHeader(order) = &error.problem {
        say!(
            language,
            "the row is neither a known header nor in the order {order}. Add a header with such names.",
            "die Zeile ist weder eine bekannte Kopfzeile noch in der Reihenfolge {order}. Ergänzen Sie eine Kopfzeile mit solchen Namen."
        )
    } else if matches!(error.problem, ImportProblem::AmbiguousDelimiter(..)) {
        language
            .say(
                "the delimiter is ambiguous. Select one.",
                "das Trennzeichen ist mehrdeutig. Wählen Sie eines.",
            )
            .to_owned()
    } else {
        let german = german_message(&error.problem).filter(|_| language == Language::German);
        german.unwrap_or_else(|| error.problem.to_string())
    };
    say!(language, "Line {0}: {problem}", "Zeile {0}: {problem}", error.line_number)
}

/// Renders the options that settle what a CSV file leaves open.
pub(crate) fn table_fields(language: Language, columns: &str, delimiter: &str) -> Html {
    let help = language
        .say("For example: ignore=Batch, ignore=column 7", "Zum Beispiel: ignore=Charge, ignore=column 7");
    let delimiters =
        [("", language.say("Detect", "Erkennen")), (",", ","), (";", ";"), ("\t", "Tab"), ("|", "|")];
    html! {
        (field("columns", language.say("Columns", "Spalten"), help, None, &text("columns", "text", columns)))
        (field("delimiter", language.say("Delimiter", "Trennzeichen"), "", None, &dropdown("delimiter", &delimiters, delimiter)))
    }
}

pub(super) fn notes(language: Language, notes: &ImportNotes) -> Html {
    let ignored: Vec<&str> = notes.ignored.iter().map(String::as_str).collect();
    html! {
        @for warning in &notes.warnings { p { b { (warning_text(language, warning)) } } }
        @if !ignored.is_empty() {
            p.soft { (language.say("Ignored in this file: ", "In dieser Datei ignoriert: ")) (ignored.join(", ")) }
        }
    }
}

fn warning_text(language: Language, warning: &ImportWarning) -> &'static str {
    match warning {
        ImportWarning::CountersAhead => language.say(
            "Some seeds were used before, so their counters stay ahead of the file’s. If the file is right, import it with “tessera token import --reset-counter”.",
            "Einige Schlüssel wurden schon verwendet, daher bleiben ihre Zähler höher als in der Datei. Stimmt die Datei, importieren Sie sie mit „tessera token import --reset-counter“.",
        ),
        ImportWarning::AssumedPublicIdLength => language.say(
            "The file has no public IDs, so codes of 44 characters are assumed.",
            "Die Datei nennt keine öffentlichen IDs, daher werden Codes mit 44 Zeichen angenommen.",
        ),
        ImportWarning::AssumedTotp => language.say(
            "The third column is read as the time step of TOTP tokens.",
            "Die dritte Spalte wird als Zeitschritt von TOTP-Token gelesen.",
        ),
        ImportWarning::AssumedHotp => language.say(
            "The third column is read as the counter of HOTP tokens.",
            "Die dritte Spalte wird als Zähler von HOTP-Token gelesen.",
        ),
        ImportWarning::AssumedSixDigits => language.say(
            "The file does not state the code length, so 6 digits are assumed.",
            "Die Datei nennt keine Code-Länge, daher werden 6 Ziffern angenommen.",
        ),
        ImportWarning::NoCountersOrHashes => language.say(
            "This export has no counters or hash algorithms, so used codes become valid again. Use the PSKC \
             export if you can.",
            "Dieser Export enthält weder Zähler noch Hash-Algorithmen, daher werden benutzte Codes wieder \
             gültig. Verwenden Sie möglichst den PSKC-Export.",
        ),
    }
}
