//! Renders the result of a resolver test.

use std::collections::BTreeMap;

use tessera_core::resolver::failure::ResolverFailure;

use super::view::{ResolverType, user_count};
use super::{error_advice, fields};
use crate::components::table_head;
use crate::prelude::*;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SampleUser {
    pub(crate) name: String,
    pub(crate) login: String,
    pub(crate) email: String,
    /// The mobile number, falling back to the landline.
    pub(crate) phone: String,
}

impl SampleUser {
    pub(super) fn new(login: &str, attributes: &BTreeMap<String, String>) -> Self {
        let text = |name: &str| attributes.get(name).map_or("", String::as_str);
        let name = format!("{} {}", text("givenname"), text("surname")).trim().to_owned();
        let phone = if text("mobile").is_empty() { text("phone") } else { text("mobile") };
        Self { name, login: login.to_owned(), email: text("email").to_owned(), phone: phone.to_owned() }
    }
}

#[derive(Clone, Debug)]
pub(crate) enum TestResult {
    Success {
        sample: Vec<SampleUser>,
        count: u64,
        /// The server's warning if the result is incomplete.
        note: String,
        is_unencrypted: bool,
    },
    Failure(ResolverFailure),
    /// The server or account changed, so the stored password must not be reused.
    PasswordRequired,
}

impl From<&Refusal> for TestResult {
    fn from(refusal: &Refusal) -> Self {
        if matches!(refusal, Refusal::MissingParameter(name) if fields::is_secret(name)) {
            return Self::PasswordRequired;
        }
        if let Refusal::ResolverFailed(error) = refusal {
            return Self::Failure(error.clone());
        }
        Self::Failure(ResolverFailure::other(refusal.to_string()))
    }
}

impl TestResult {
    /// Returns true if the resolver can be saved. Only LDAP resolvers may be saved after a failed test.
    pub(crate) const fn allows_saving(&self, kind: ResolverType) -> bool {
        match self {
            Self::Success { .. } => true,
            Self::PasswordRequired => false,
            Self::Failure(_) => matches!(
                kind,
                ResolverType::ActiveDirectory
                    | ResolverType::Directory
                    | ResolverType::Entra
                    | ResolverType::Scim
            ),
        }
    }

    pub(crate) fn render(&self, language: Language) -> Html {
        match self {
            Self::Failure(error) => render_failure(language, error),
            Self::PasswordRequired => error_note(
                language.say(msg::resolver_enter_password_again),
                language.say(msg::resolver_server_or_account_changed),
                "",
            ),
            Self::Success { count: 0, .. } => Note::new(
                Tone::Warn,
                language.say(msg::resolver_connected_but_no_users),
                language.say(msg::resolver_check_base_dn_or),
            )
            .inline(),
            Self::Success { sample, count, note, is_unencrypted } => {
                let title =
                    say!(language, resolver_connected_found_found, found = user_count(language, *count));
                html! {
                    (Note::new(Tone::Success, &title, language.say(msg::resolver_check_these_entries_look)).inline())
                    (table(language, sample))
                    @if !note.is_empty() {
                        div.note.warn { (Tone::Warn.icon()) h3 { (language.say(msg::resolver_incomplete_result)) } p lang="en" { (note) } }
                    }
                    @if *is_unencrypted {
                        @let title = language.say(msg::resolver_connection_not_encrypted);
                        (Note::new(Tone::Warn, title, language.say(msg::resolver_user_passwords_sent_in)).inline())
                    }
                }
            }
        }
    }
}

pub(crate) fn render_failure(
    language: Language,
    ResolverFailure { cause, message }: &ResolverFailure,
) -> Html {
    error_note(error_advice::title(language, cause), &error_advice::advice(language, cause), message)
}

fn error_note(title: &str, help: &str, details: &str) -> Html {
    html! {
        div.note.stop role="alert" {
            (Tone::Warn.icon())
            h3 { (title) }
            p { (help) }
            @if !details.is_empty() { p.soft.small lang="en" { (details) } }
        }
    }
}

pub(crate) fn table(language: Language, sample: &[SampleUser]) -> Html {
    html! {
        table.table.nodes.sample {
            (table_head(language, &[msg::common_name, msg::common_username, msg::common_email, msg::resolver_phone], &[]))
            tbody {
                @for user in sample {
                    tr {
                        td { b { (or_dash(&user.name)) } }
                        td { (user.login) }
                        td { (or_dash(&user.email)) }
                        td { (or_dash(&user.phone)) }
                    }
                }
            }
        }
    }
}

const fn or_dash(text: &str) -> &str {
    if text.is_empty() { "–" } else { text }
}
