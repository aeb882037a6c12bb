//! Renders the parts of a token file that are invalid, ignored or ambiguous.

use tessera_core::import::notes::{ImportNotes, ImportWarning};
use tessera_core::import::{ImportError, ImportProblem};

use crate::components::{select_field, text_field};
use crate::prelude::*;

const MAX_LISTED_ERRORS: usize = 50;

/// Translates a parser error, falling back to English.
/// Describes a problem with the names of this page's fields instead of the CLI's options.
#[expect(clippy::wildcard_enum_match_arm, reason = "the other problems name no option")]
fn reason(language: Language, problem: &ImportProblem) -> String {
    match problem {
        ImportProblem::UnknownOwnerWithDomain { login, realm } => {
            say!(language, import_user_login_not_found_in, login, realm)
        }
        ImportProblem::OtherParameters(differences) => {
            say!(language, import_token_already_exists_with_inline, differences)
        }
        ImportProblem::OtherSeed => say!(language, import_token_already_exists_with_another_seed),
        ImportProblem::UnknownColumn { name, fields } => {
            say!(language, import_column_name_unknown_under, name, fields)
        }
        ImportProblem::MissingColumn(field) => say!(language, import_no_column_named_field, field),
        ImportProblem::NoHeader(order) => say!(language, import_row_neither_known_header, order),
        ImportProblem::AmbiguousDelimiter(..) => say!(language, import_delimiter_ambiguous_select_one),
        _ => language.localize(&problem.into()),
    }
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

/// Describes an error that concerns a whole file.
pub(crate) fn file_error(language: Language, error: &ImportError) -> String {
    let problem = reason(language, &error.problem);
    say!(language, import_line_line_number_problem, line_number = error.line_number, problem)
}

/// Renders the options that settle what a CSV file leaves open.
pub(crate) fn table_fields(language: Language, columns: &str, delimiter: &str) -> Html {
    let help = language.say(msg::import_for_example_ignore_batch);
    let delimiters = [
        ("", language.say(msg::import_detect)),
        (",", ","),
        (";", ";"),
        ("\t", language.say(msg::import_tab)),
        ("|", "|"),
    ];
    html! {
        (text_field("columns", language.say(msg::import_columns), help, columns))
        (select_field("delimiter", language.say(msg::import_delimiter), &delimiters, delimiter))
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
    language.say(match warning {
        ImportWarning::CountersAhead => msg::import_some_seeds_used_before,
        ImportWarning::AssumedPublicIdLength => msg::import_file_no_public_ids,
        ImportWarning::AssumedTotp => msg::import_third_column_read_as,
        ImportWarning::AssumedHotp => msg::import_third_column_read_as_counter,
        ImportWarning::AssumedSixDigits => msg::import_file_does_not_state,
        ImportWarning::NoCountersOrHashes => msg::import_export_no_counters_or,
    })
}
