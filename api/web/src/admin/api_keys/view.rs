//! Renders API keys, which applications use instead of a username and password.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::admin::settings::view::Tab;
use crate::components::form::{alert, checkbox, dialog_buttons, dropdown, url_encode};
use crate::components::status::StatusStyle;
use crate::components::{Form, Icon, Note, Timestamp, Tone, button, copyable_secret, field, hidden_input};

const PAGE: &str = "/manage/keys";

/// Each scope with its English and German description.
const SCOPES: [(&str, [&str; 2]); 11] = [
    (
        "admin",
        [
            "View, enroll, edit and delete tokens, and view their owners",
            "Token ansehen, ausrollen, ändern und löschen, Besitzer ansehen",
        ],
    ),
    (
        "system",
        [
            "Settings, policies, resolvers, realms and message providers",
            "Einstellungen, Richtlinien, Resolver, Realms und Anbieter",
        ],
    ),
    ("audit", ["Audit log", "Audit-Log"]),
    ("monitoring", ["Monitoring data and /metrics", "Monitoring-Daten und /metrics"]),
    ("reporting", ["Token count reports", "Berichte zur Token-Anzahl"]),
    ("backup", ["Backups only", "Nur Sicherungen"]),
    ("cluster", ["Nodes, backups and cluster keys", "Knoten, Sicherungen und Cluster-Schlüssel"]),
    (
        "tools",
        [
            "Import users and move tokens to another resolver",
            "Benutzer importieren und Token zu einem anderen Resolver verschieben",
        ],
    ),
    ("gettoken", ["Retrieve future codes, if enabled", "Künftige Codes abrufen, falls aktiviert"]),
    ("manage", ["Lists used by LinOTP’s web interface", "Listen für die Oberfläche von LinOTP"]),
    ("maintenance", ["Log level of the nodes", "Log-Level der Knoten"]),
];

/// Selectable lifetimes in days, with their labels.
const LIFETIMES: [(&str, [&str; 2]); 5] = [
    ("30", ["30 days", "30 Tage"]),
    ("90", ["90 days", "90 Tage"]),
    ("365", ["1 year", "1 Jahr"]),
    ("1095", ["3 years", "3 Jahre"]),
    ("", ["No expiry", "Unbefristet"]),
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
                        (button("main", &format!("{PAGE}?ask=create"), Some(Icon::Plus), language.say("New key", "Neuer Schlüssel")))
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
                            h2 { (language.say("No keys yet", "Noch keine Schlüssel")) }
                            p.soft { (language.say("Applications use an API key instead of a username and password. Give each key only the scopes it needs.",
                                "Anwendungen verwenden einen API-Schlüssel statt Benutzername und Passwort. \
                                 Vergeben Sie nur die nötigen Berechtigungen.")) }
                        }
                    }
                } @else {
                    ul.card.items.lines { @for key in self.keys { (self.key_row(language, key)) } }
                    p.soft.small { (language.say("Policies treat a key as an administrator with the same name.",
                        "Richtlinien behandeln einen Schlüssel wie einen gleichnamigen Administrator.")) }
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
                        (language.say("Created ", "Erstellt ")) (key.created.render_short(language))
                        @if !key.created_by.is_empty() { (say!(language, " by {0}", " von {0}", key.created_by)) }
                        @match (&key.last_used, self.lookback_days) {
                            (Some(last), _) => { " · " (language.say("last used ", "zuletzt benutzt ")) (last.render_long(language)) }
                            (None, Some(days)) => { " · " (say!(language, "not used for {days} days", "seit {days} Tagen nicht benutzt")) }
                            (None, None) => {}
                        }
                    }
                }
                (key.expiry_badge(language))
                @if self.may_write {
                    (button("stop", &format!("{PAGE}?ask=revoke&about={}", url_encode(&key.name)), None, language.say("Revoke…", "Widerrufen…")))
                }
            }
        }
    }

    fn create_dialog(&self, language: Language, draft: &Draft) -> Html {
        let say = |[english, german]: [&'static str; 2]| language.say(english, german);
        let lifetimes = LIFETIMES.map(|(days, text)| (days, say(text)));
        let name = html! {
            input.input name="name" id="name" value=(draft.name) autocomplete="off" autocapitalize="none" spellcheck="false" autofocus;
        };
        let content = html! {
            h2 { (language.say("New key", "Neuer Schlüssel")) }
            (alert(self.problem))
            (field("name", language.say("Name", "Name"), language.say("Identifies the application in policies and in the audit log.",
                "Bezeichnet die Anwendung in Richtlinien und im Audit-Log."), None, &name))
            fieldset.scopes {
                legend.label { (language.say("Scopes", "Bereiche")) }
                @for (scope, text) in SCOPES {
                    label.tick {
                        input type="checkbox" name="scope[]" value=(scope) checked[draft.scopes.iter().any(|known| known == scope)];
                        span { (say(text)) " " span.code.soft { (scope) } }
                    }
                }
            }
            (checkbox("read", "1", draft.read_only, language.say("Read-only", "Nur Lesezugriff")))
            (field("days", language.say("Valid for", "Gültig für"), "", None, &dropdown("days", &lifetimes, &draft.lifetime_days)))
            (dialog_buttons(language, "main", "create", language.say("Create key", "Schlüssel erstellen"), PAGE))
        };
        Form { action: PAGE, csrf: self.csrf }.wrap("question card ask", &content)
    }

    fn revoke_dialog(&self, language: Language, name: &str) -> Html {
        let content = html! {
            h2 { (say!(language, "Revoke {name}?", "{name} widerrufen?")) }
            p.soft { (language.say("Applications that use this key lose access immediately. This cannot be undone.",
                "Anwendungen mit diesem Schlüssel verlieren sofort den Zugriff. Das lässt sich nicht rückgängig \
                 machen.")) }
            (alert(self.problem))
            (hidden_input("name", name))
            (dialog_buttons(language, "stop", "revoke", language.say("Revoke", "Widerrufen"), PAGE))
        };
        Form { action: PAGE, csrf: self.csrf }.wrap("question card ask", &content)
    }
}

impl Key {
    fn expiry_badge(&self, language: Language) -> Html {
        let Some(expires_at) = &self.expires_at else {
            if matches!(self.expiry, Expiry::Expired) {
                let text = language.say("Ended by a restore", "Durch Wiederherstellung beendet");
                return StatusStyle::Error.badge(&html! { (text) });
            }
            return html! { span.soft { (language.say("Never expires", "Unbefristet")) } };
        };
        let (style, prefix) = match self.expiry {
            Expiry::NotExpiringSoon => {
                return html! { span.soft { (language.say("Until ", "Bis ")) (expires_at.render_short(language)) } };
            }
            Expiry::Soon => (StatusStyle::Warn, language.say("Expires ", "Gültig bis ")),
            Expiry::Expired => (StatusStyle::Error, language.say("Expired ", "Abgelaufen ")),
        };
        style.badge(&html! { (prefix) (expires_at.render_short(language)) })
    }
}

/// Renders a newly created key. This is the only time that the key is shown.
pub(crate) fn new_key_page(language: Language, name: &str, key: &str) -> Html {
    let note = Note {
        tone: Tone::Success,
        title: &say!(language, "API key {name}", "API-Schlüssel {name}"),
        text: language.say(
            "Copy the key now. It is shown only once and cannot be recovered.",
            "Kopieren Sie den Schlüssel jetzt. Er wird nur einmal angezeigt und lässt sich nicht wiederherstellen.",
        ),
        buttons: None,
    };
    html! {
        div.work.person.settings {
            (note.banner())
            (copyable_secret(language, key))
            p.soft { (language.say("Send it with every request in this header:", "Senden Sie ihn bei jeder Anfrage in diesem Header:"))
                " " span.code { "Authorization: Bearer …" } }
            p { (button("main", PAGE, None, language.say("Done", "Fertig"))) }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shows_new_key_exactly_once() {
        let page = new_key_page(Language::English, "deploy", "tsk.deploy.secret").into_string();
        assert_eq!(page.matches("tsk.deploy.secret").count(), 1);
    }
}
