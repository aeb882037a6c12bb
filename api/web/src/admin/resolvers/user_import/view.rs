//! Renders the user import form and its preview.

use std::collections::BTreeMap;

use maud::{Html, html};
use tessera_core::import::managed_users::UserDiff;
use tessera_core::resolver::failure::ResolverFailure;
use tessera_texts::{Language, msg, say};

use crate::admin::resolvers::test_result::{NameAndRealm, SampleUser, render_failure, table};
use crate::admin::resolvers::view::user_count;
use crate::admin::token_import::problems::table_fields;
use crate::components::{checkbox, dropdown, field, hidden_input};

/// Maximum number of usernames listed per group.
const MAX_LISTED: usize = 12;

#[derive(Clone, Debug)]
pub(crate) enum ImportPreview {
    Valid {
        changes: UserDiff,
        sample: Vec<SampleUser>,
        /// Number of users in the file who have a password.
        password_count: u64,
        ignored_columns: Vec<String>,
    },
    Invalid(String),
}

#[derive(Clone, Debug)]
pub(crate) struct Import<'a> {
    pub(crate) address: &'a str,
    pub(crate) is_stored: bool,
    pub(crate) plaintext_passwords: bool,
    pub(crate) encoding: &'a str,
    pub(crate) columns: &'a str,
    pub(crate) delimiter: &'a str,
    pub(crate) preview: Option<&'a ImportPreview>,
    /// Whether the file must be selected again after a full page load.
    pub(crate) must_reselect_file: bool,
    pub(crate) name_and_realm: &'a NameAndRealm,
    pub(crate) csrf: &'a str,
}

impl Import<'_> {
    pub(crate) fn render(&self, language: Language) -> Html {
        let encodings =
            [("", language.say(msg::resolver_unicode_default)), ("windows-1252", "Windows (windows-1252)")];
        let columns = language.say(msg::resolver_one_user_per_line);
        let file = html! { input.input type="file" name="file" id="file" accept=".csv,.txt,text/*" autofocus[self.must_reselect_file]; };
        html! {
            form.question.store method="post" enctype="multipart/form-data" action=(self.address) {
                (hidden_input("csrf_token", self.csrf))
                (field("file", language.say(msg::resolver_full_user_list), columns, None, &file))
                (checkbox("passwords_in_plaintext", "true", self.plaintext_passwords, language.say(msg::resolver_passwords_in_plain_text)))
                details open[[self.encoding, self.columns, self.delimiter] != [""; 3]] {
                    summary { (language.say(msg::common_advanced_options)) }
                    (field("encoding", language.say(msg::common_file_encoding), "", None, &dropdown("encoding", &encodings, self.encoding)))
                    (table_fields(language, self.columns, self.delimiter))
                }
                (self.footer(language))
            }
        }
    }

    /// Renders the preview and the buttons. The script replaces only this part, which preserves the selected file.
    fn footer(&self, language: Language) -> Html {
        let is_valid = matches!(self.preview, Some(ImportPreview::Valid { .. }));
        let has_name_problem = !self.is_stored && self.name_and_realm.problem.is_some();
        html! {
            div.end #end tabindex="-1" {
                @match self.preview {
                    Some(ImportPreview::Valid { changes, sample: first, password_count: passwords, ignored_columns }) => {
                        (render_changes(language, changes, *passwords))
                        @if !ignored_columns.is_empty() {
                            p { (language.say(msg::resolver_ignored_columns))
                                (ignored_columns.join(", ")) }
                        }
                        @if !first.is_empty() { (table(language, first)) }
                        @if !self.is_stored { (self.name_and_realm.fields(language)) }
                    }
                    Some(ImportPreview::Invalid(_)) if has_name_problem => (self.name_and_realm.fields(language)),
                    Some(ImportPreview::Invalid(message)) => { (render_failure(language, &ResolverFailure::other(message))) }
                    None => {}
                }
                @if self.must_reselect_file && (is_valid || has_name_problem) {
                    p.problem { (language.say(msg::resolver_select_file_again_import)) }
                }
                div.buttons {
                    @if is_valid || has_name_problem { button.button.main name="action" value="import" { (language.say(msg::common_import)) } }
                    button.button.main[!is_valid] name="action" value="look" data-end="end" {
                        (if self.preview.is_some() { language.say(msg::common_refresh_preview) } else { language.say(msg::common_preview) })
                    }
                }
                @if self.preview.is_none() {
                    p.soft.small { (language.say(msg::resolver_shows_which_users_would)) }
                }
            }
        }
    }
}

fn render_changes(language: Language, changes: &UserDiff, passwords: u64) -> Html {
    let count = |logins: &BTreeMap<String, String>| {
        user_count(language, u64::try_from(logins.len()).unwrap_or(u64::MAX))
    };
    html! {
        dl.facts.changes {
            (render_login_group(language, &say!(language, resolver_count_added, count = count(&changes.created)), &changes.created))
            (render_login_group(language, &say!(language, resolver_count_changed, count = count(&changes.modified)), &changes.modified))
            @if !changes.deleted.is_empty() {
                dt.going { (say!(language, resolver_count_removed, count = count(&changes.deleted))) }
                dd {
                    (names(language, &changes.deleted))
                    span.help { (language.say(msg::resolver_these_users_not_in)) }
                }
            }
            @if !changes.updated.is_empty() { dt { (count(&changes.updated)) } dd { (language.say(msg::resolver_unchanged)) } }
            dt { (user_count(language, passwords)) } dd { (language.say(msg::resolver_with_password_in_file)) }
        }
    }
}

fn render_login_group(language: Language, title: &str, logins: &BTreeMap<String, String>) -> Html {
    html! { @if !logins.is_empty() { dt { (title) } dd { (names(language, logins)) } } }
}

fn names(language: Language, logins: &BTreeMap<String, String>) -> String {
    let visible = logins.values().take(MAX_LISTED).map(String::as_str).collect::<Vec<_>>().join(", ");
    match logins.len().saturating_sub(MAX_LISTED) {
        0 => visible,
        more => say!(language, resolver_visible_and_more_more, visible, more),
    }
}
