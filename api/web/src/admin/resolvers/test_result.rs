//! Renders the result of a resolver test, and the name and realm fields.

use maud::{Html, html};
use tessera_core::decision::Refusal;
use tessera_core::resolver::failure::ResolverFailure;
use tessera_texts::{Language, msg, say};

use super::view::{ResolverType, user_count};
use super::{error_advice, fields};
use crate::components::{Note, Tone, alert, dropdown, field, text};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SampleUser {
    pub(crate) name: String,
    pub(crate) login: String,
    pub(crate) email: String,
    /// The mobile number, falling back to the landline.
    pub(crate) phone: String,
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

#[derive(Clone, Debug, Default)]
pub(crate) struct NameAndRealm {
    pub(crate) name: String,
    /// The realms that the resolver can be added to, or `None` if it already belongs to a realm.
    pub(crate) realms: Option<Vec<String>>,
    /// The selected realm: [`NEW_REALM`], a name, or empty for none.
    pub(crate) realm: String,
    pub(crate) new_realm: String,
    pub(crate) problem: Option<String>,
}

/// The form value that means "create a new realm". It cannot clash with an existing realm, because it is not a valid
/// realm name.
pub(crate) const NEW_REALM: &str = ":new";

impl NameAndRealm {
    pub(crate) fn fields(&self, language: Language) -> Html {
        let new_realm_label = language.say(msg::resolver_new_realm);
        let none = language.say(msg::common_none_yet);
        html! {
            (alert(self.problem.as_deref()))
            @if let Some(realms) = &self.realms {
                @let known = realms.iter().map(|name| (name.as_str(), name.as_str()));
                @let all: Vec<(&str, &str)> = known.chain([(NEW_REALM, new_realm_label), ("", none)]).collect();
                div.pair.placement {
                    (field("realm", language.say(msg::common_realm),
                        language.say(msg::resolver_realm_groups_users_who),
                        None, &dropdown("realm", &all, &self.realm)))
                    div.new-realm {
                        (field("new_realm", language.say(msg::resolver_name_new_realm),
                            language.say(msg::resolver_for_example_office), None, &text("new_realm", "text", &self.new_realm)))
                    }
                }
            }
            (field("name", language.say(msg::resolver_resolver_name),
                language.say(msg::resolver_at_least_four_letters),
                None, &text("name", "text", &self.name)))
        }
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
                let found = user_count(language, *count);
                html! {
                    (Note {
                        tone: Tone::Success,
                        title: &say!(language, resolver_connected_found_found, found),
                        text: language.say(msg::resolver_check_these_entries_look),
                        buttons: None,
                    }.inline())
                    (table(language, sample))
                    @if !note.is_empty() { (incomplete_result_warning(language, note)) }
                    @if *is_unencrypted { (unencrypted_warning(language)) }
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

fn incomplete_result_warning(language: Language, note: &str) -> Html {
    html! {
        div.note.warn {
            (Tone::Warn.icon())
            h3 { (language.say(msg::resolver_incomplete_result)) }
            p lang="en" { (note) }
        }
    }
}

fn unencrypted_warning(language: Language) -> Html {
    Note {
        tone: Tone::Warn,
        title: language.say(msg::resolver_connection_not_encrypted),
        text: language.say(msg::resolver_user_passwords_sent_in),
        buttons: None,
    }
    .inline()
}

pub(crate) fn table(language: Language, sample: &[SampleUser]) -> Html {
    html! {
        table.table.nodes.sample {
            thead {
                tr {
                    th { (language.say(msg::common_name)) }
                    th { (language.say(msg::common_username)) }
                    th { (language.say(msg::common_email)) }
                    th { (language.say(msg::resolver_phone)) }
                }
            }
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
