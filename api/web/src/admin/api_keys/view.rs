//! Renders API keys, which applications use instead of a username and password.

use maud::{Html, html};
use tessera_texts::{Label, Language, msg, say};

use crate::admin::settings::view::Tab;
use crate::components::form::{alert, checkbox, dialog_buttons, dropdown, url_encode};
use crate::components::status::StatusStyle;
use crate::components::{Form, Icon, Note, Timestamp, Tone, button, copyable_secret, field, hidden_input};

const PAGE: &str = "/manage/keys";

/// Each scope with its description.
const SCOPES: [(&str, Label); 11] = [
    ("admin", msg::api_key_view_enroll_edit_and),
    ("system", msg::api_key_settings_policies_resolvers_realms),
    ("audit", msg::common_audit_log),
    ("monitoring", msg::api_key_monitoring_data_and_metrics),
    ("reporting", msg::api_key_token_count_reports),
    ("backup", msg::api_key_backups_only),
    ("cluster", msg::api_key_nodes_backups_and_cluster),
    ("tools", msg::api_key_import_users_and_move),
    ("gettoken", msg::api_key_retrieve_future_codes_if),
    ("manage", msg::api_key_lists_used_by_linotps),
    ("maintenance", msg::api_key_log_level_nodes),
];

/// Selectable lifetimes in days, with their labels.
const LIFETIMES: [(&str, Label); 5] = [
    ("30", msg::common_30_days),
    ("90", msg::api_key_90_days),
    ("365", msg::api_key_1_year),
    ("1095", msg::api_key_3_years),
    ("", msg::api_key_no_expiry),
];

#[derive(Clone, Debug)]
pub(crate) struct Key {
    pub(crate) name: String,
    pub(crate) scopes: Vec<String>,
    pub(crate) created: Timestamp,
    pub(crate) created_by: String,
    pub(crate) expires_at: Option<Timestamp>,
    pub(crate) expiry: Expiry,
    /// `None` if the key was not used within the lookback period.
    pub(crate) last_used: Option<Timestamp>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Expiry {
    NotExpiringSoon,
    /// Expires within two weeks.
    Soon,
    Expired,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Draft {
    pub(crate) name: String,
    /// Scope names without the `:read` suffix.
    pub(crate) scopes: Vec<String>,
    pub(crate) read_only: bool,
    /// Lifetime in days; empty for no expiry.
    pub(crate) lifetime_days: String,
}

#[derive(Clone, Debug, Default)]
pub(crate) enum Dialog {
    #[default]
    Closed,
    Create(Draft),
    Revoke(String),
}

#[derive(Clone, Debug)]
pub(crate) struct ApiKeysPage<'a> {
    pub(crate) keys: &'a [Key],
    /// How many days of the audit log were searched for each key's last use, or `None` if the caller may not view the
    /// log.
    pub(crate) lookback_days: Option<u64>,
    pub(crate) dialog: &'a Dialog,
    pub(crate) problem: Option<&'a str>,
    pub(crate) may_write: bool,
    pub(crate) csrf: &'a str,
}

impl ApiKeysPage<'_> {
    pub(crate) fn render(&self, language: Language) -> Html {
        let has_dialog = !matches!(self.dialog, Dialog::Closed);
        html! {
            div.work.person.settings {
                div.head {
                    h1 { (Tab::Keys.name(language)) }
                    @if self.may_write && !has_dialog {
                        (button("main", &format!("{PAGE}?ask=create"), Some(Icon::Plus), language.say(msg::api_key_new_key)))
                    }
                }
                (Tab::Keys.links(language))
                @match self.dialog {
                    Dialog::Closed => { (alert(self.problem)) }
                    Dialog::Create(draft) => { (self.create_dialog(language, draft)) }
                    Dialog::Revoke(name) => { (self.revoke_dialog(language, name)) }
                }
                @if self.keys.is_empty() {
                    @if !has_dialog {
                        div.empty {
                            h2 { (language.say(msg::api_key_no_keys_yet)) }
                            p.soft { (language.say(msg::api_key_applications_use_api_key)) }
                        }
                    }
                } @else {
                    ul.card.items.lines { @for key in self.keys { (self.key_row(language, key)) } }
                    p.soft.small { (language.say(msg::api_key_policies_treat_key_as)) }
                }
            }
        }
    }

    fn key_row(&self, language: Language, key: &Key) -> Html {
        html! {
            li {
                (Icon::Key)
                div {
                    h3 { (key.name) " " span.code.soft { (key.scopes.join(", ")) } }
                    p.soft {
                        (language.say(msg::api_key_created)) (key.created.render_short(language))
                        @if !key.created_by.is_empty() { (say!(language, api_key_by_created_by, created_by = key.created_by)) }
                        @match (&key.last_used, self.lookback_days) {
                            (Some(last), _) => { " · " (language.say(msg::common_last_used)) (last.render_long(language)) }
                            (None, Some(days)) => { " · " (say!(language, api_key_not_used_for_days, days)) }
                            (None, None) => {}
                        }
                    }
                }
                (key.expiry_badge(language))
                @if self.may_write {
                    (button("stop", &format!("{PAGE}?ask=revoke&about={}", url_encode(&key.name)), None, language.say(msg::common_revoke)))
                }
            }
        }
    }

    fn create_dialog(&self, language: Language, draft: &Draft) -> Html {
        let say = |text| language.say(text);
        let lifetimes = LIFETIMES.map(|(days, text)| (days, say(text)));
        let name = html! {
            input.input name="name" id="name" value=(draft.name) autocomplete="off" autocapitalize="none" spellcheck="false" autofocus;
        };
        let content = html! {
            h2 { (language.say(msg::api_key_new_key)) }
            (alert(self.problem))
            (field("name", language.say(msg::common_name), language.say(msg::api_key_identifies_application_in_policies), None, &name))
            fieldset.scopes {
                legend.label { (language.say(msg::api_key_scopes)) }
                @for (scope, text) in SCOPES {
                    label.tick {
                        input type="checkbox" name="scope[]" value=(scope) checked[draft.scopes.iter().any(|known| known == scope)];
                        span { (say(text)) " " span.code.soft { (scope) } }
                    }
                }
            }
            (checkbox("read", "1", draft.read_only, language.say(msg::api_key_read_only)))
            (field("days", language.say(msg::api_key_valid_for), "", None, &dropdown("days", &lifetimes, &draft.lifetime_days)))
            (dialog_buttons(language, "main", "create", language.say(msg::api_key_create_key), PAGE))
        };
        Form { action: PAGE, csrf: self.csrf }.wrap("question card ask", &content)
    }

    fn revoke_dialog(&self, language: Language, name: &str) -> Html {
        let content = html! {
            h2 { (say!(language, api_key_revoke_name, name)) }
            p.soft { (language.say(msg::api_key_applications_use_key_lose)) }
            (alert(self.problem))
            (hidden_input("name", name))
            (dialog_buttons(language, "stop", "revoke", language.say(msg::common_revoke_label), PAGE))
        };
        Form { action: PAGE, csrf: self.csrf }.wrap("question card ask", &content)
    }
}

impl Key {
    fn expiry_badge(&self, language: Language) -> Html {
        let Some(expires_at) = &self.expires_at else {
            if matches!(self.expiry, Expiry::Expired) {
                let text = language.say(msg::api_key_ended_by_restore);
                return StatusStyle::Error.badge(&html! { (text) });
            }
            return html! { span.soft { (language.say(msg::api_key_never_expires)) } };
        };
        let (style, prefix) = match self.expiry {
            Expiry::NotExpiringSoon => {
                return html! { span.soft { (language.say(msg::api_key_until)) (expires_at.render_short(language)) } };
            }
            Expiry::Soon => (StatusStyle::Warn, language.say(msg::api_key_expires)),
            Expiry::Expired => (StatusStyle::Error, language.say(msg::api_key_expired)),
        };
        style.badge(&html! { (prefix) (expires_at.render_short(language)) })
    }
}

/// Renders a newly created key. This is the only time that the key is shown.
pub(crate) fn new_key_page(language: Language, name: &str, key: &str) -> Html {
    let note = Note {
        tone: Tone::Success,
        title: &say!(language, common_api_key_name, name),
        text: language.say(msg::api_key_copy_key_now_shown),
        buttons: None,
    };
    html! {
        div.work.person.settings {
            (note.banner())
            (copyable_secret(language, key))
            p.soft { (language.say(msg::api_key_send_with_every_request))
                " " span.code { "Authorization: Bearer …" } }
            p { (button("main", PAGE, None, language.say(msg::common_done))) }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shows_new_key_exactly_once() {
        let page = new_key_page(Language::En, "deploy", "tsk.deploy.secret").into_string();
        assert_eq!(page.matches("tsk.deploy.secret").count(), 1);
    }
}
