//! API keys: programs use them instead of login and password.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::admin::settings::view::Tab;
use crate::components::form::{choice, encoded, tick};
use crate::components::status::StatusStyle;
use crate::components::{Form, Icon, Note, Timestamp, Tone, button, field, hidden};

/// The page.
const PAGE: &str = "/manage/keys";

/// What a key can be for: the scope, and what it opens in English and German.
const SCOPES: [(&str, [&str; 2]); 10] = [
    (
        "admin",
        [
            "Tokens and their owners: look, set up, change, delete",
            "Token und ihre Besitzer: ansehen, einrichten, ändern, löschen",
        ],
    ),
    (
        "system",
        [
            "Settings, policies, user stores, realms and message providers",
            "Einstellungen, Richtlinien, Benutzerquellen, Realms und Nachrichtendienste",
        ],
    ),
    ("audit", ["The audit trail", "Das Protokoll"]),
    ("monitoring", ["Numbers for monitoring, and /metrics", "Zahlen für die Überwachung, und /metrics"]),
    ("reporting", ["Reports of how many tokens there were", "Berichte, wie viele Token es gab"]),
    ("cluster", ["Nodes, backups and cluster keys", "Knoten, Sicherungen und Cluster-Schlüssel"]),
    (
        "tools",
        [
            "Import of users, and moving tokens to another user store",
            "Import von Benutzern und Umzug von Token in eine andere Benutzerquelle",
        ],
    ),
    (
        "gettoken",
        [
            "Codes before they are due, if that is allowed at all",
            "Codes vor ihrer Zeit, falls das überhaupt erlaubt ist",
        ],
    ),
    (
        "manage",
        [
            "The lists that LinOTP’s own web interface shows",
            "Die Listen, die LinOTPs eigene Oberfläche zeigt",
        ],
    ),
    ("maintenance", ["How much the nodes log", "Wie viel die Knoten loggen"]),
];

/// How long a key can be valid: days, and the words for it.
const LIFETIMES: [(&str, [&str; 2]); 5] = [
    ("30", ["30 days", "30 Tage"]),
    ("90", ["90 days", "90 Tage"]),
    ("365", ["1 year", "1 Jahr"]),
    ("1095", ["3 years", "3 Jahre"]),
    ("", ["until it is revoked", "bis er widerrufen wird"]),
];

/// A key.
#[derive(Clone, Debug)]
pub(crate) struct Key {
    /// Its name.
    pub(crate) name: String,
    /// Its scopes.
    pub(crate) scopes: Vec<String>,
    /// When it was made.
    pub(crate) created: Timestamp,
    /// Who made it.
    pub(crate) by: String,
    /// When it ends; `None` for never.
    pub(crate) ends: Option<Timestamp>,
    /// Whether it has ended, or ends within two weeks.
    pub(crate) end: Expiry,
    /// Its last use; `None` if there was none within the time that is looked at.
    pub(crate) last: Option<Timestamp>,
}

/// How near the end of a key is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Expiry {
    /// Far away, or there is none.
    Far,
    /// Within two weeks.
    Near,
    /// It has ended.
    Over,
}

/// What was typed about a new key.
#[derive(Clone, Debug, Default)]
pub(crate) struct Draft {
    /// Its name.
    pub(crate) name: String,
    /// Its scopes, without `:read`.
    pub(crate) scopes: Vec<String>,
    /// Whether it only reads.
    pub(crate) only_reads: bool,
    /// The days that it is valid for; empty without end.
    pub(crate) days: String,
}

/// What the page asks.
#[derive(Clone, Debug, Default)]
pub(crate) enum Dialog {
    /// Nothing.
    #[default]
    Nothing,
    /// What a new key is for.
    Create(Draft),
    /// Whether to revoke the key with this name.
    Revoke(String),
}

/// What the page shows.
#[derive(Clone, Debug)]
pub(crate) struct Keys<'a> {
    /// The keys.
    pub(crate) keys: &'a [Key],
    /// For how many days uses were looked up; `None` for those who may not see the audit trail.
    pub(crate) looked_back: Option<u64>,
    /// What is asked.
    pub(crate) ask: &'a Dialog,
    /// Why the answer was refused.
    pub(crate) problem: Option<&'a str>,
    /// Whether the administrator may change anything.
    pub(crate) may_write: bool,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

impl Keys<'_> {
    /// The page.
    pub(crate) fn show(&self, language: Language) -> Markup {
        let asks = !matches!(self.ask, Dialog::Nothing);
        html! {
            div.work.person.settings {
                div.head {
                    h1 { (Tab::Keys.name(language)) }
                    @if self.may_write && !asks {
                        (button("main", &format!("{PAGE}?ask=create"), Some(Icon::Plus), language.say("New key", "Neuer Schlüssel")))
                    }
                }
                (Tab::Keys.links(language))
                @match self.ask {
                    Dialog::Nothing => { @if let Some(problem) = self.problem { p.problem role="alert" { (problem) } } }
                    Dialog::Create(draft) => { (self.create(language, draft)) }
                    Dialog::Revoke(name) => { (self.revoke(language, name)) }
                }
                @if self.keys.is_empty() {
                    @if !asks {
                        div.empty {
                            h2 { (language.say("No keys yet", "Noch keine Schlüssel")) }
                            p.soft { (language.say("Programs use a key instead of login and password. Each gets only what it needs.",
                                "Programme verwenden einen Schlüssel statt Login und Passwort. Jedes bekommt nur, was es braucht.")) }
                        }
                    }
                } @else {
                    ul.card.items.lines { @for key in self.keys { (self.key(language, key)) } }
                    p.soft.small { (language.say("Policies treat a key like an administrator of its name.",
                        "Richtlinien behandeln einen Schlüssel wie einen Administrator seines Namens.")) }
                }
            }
        }
    }

    fn key(&self, language: Language, key: &Key) -> Markup {
        html! {
            li {
                (Icon::Key)
                div {
                    h3 { (key.name) " " span.code.soft { (key.scopes.join(", ")) } }
                    p.soft {
                        (language.say("Made ", "Erstellt ")) (key.created.short(language))
                        @if !key.by.is_empty() { (say!(language, " by {0}", " von {0}", key.by)) }
                        @match (&key.last, self.looked_back) {
                            (Some(last), _) => { " · " (language.say("last used ", "zuletzt benutzt ")) (last.long(language)) }
                            (None, Some(days)) => { " · " (say!(language, "not used for {days} days", "seit {days} Tagen nicht benutzt")) }
                            (None, None) => {}
                        }
                    }
                }
                (key.state(language))
                @if self.may_write {
                    (button("stop", &format!("{PAGE}?ask=revoke&about={}", encoded(&key.name)), None, language.say("Revoke…", "Widerrufen…")))
                }
            }
        }
    }

    fn create(&self, language: Language, draft: &Draft) -> Markup {
        let say = |[english, german]: [&'static str; 2]| language.say(english, german);
        let lifetimes = LIFETIMES.map(|(days, words)| (days, say(words)));
        let name = html! {
            input.input name="name" id="name" value=(draft.name) autocomplete="off" autocapitalize="none" spellcheck="false" autofocus;
        };
        let content = html! {
            h2 { (language.say("New key", "Neuer Schlüssel")) }
            @if let Some(problem) = self.problem { p.problem role="alert" { (problem) } }
            (field("name", language.say("Name", "Name"), language.say("Of the program. It stands in policies and in the audit trail.",
                "Des Programms. Er steht in Richtlinien und im Protokoll."), None, &name))
            fieldset.scopes {
                legend.label { (language.say("What it is for", "Wofür er ist")) }
                @for (scope, words) in SCOPES {
                    label.tick {
                        input type="checkbox" name="scope[]" value=(scope) checked[draft.scopes.iter().any(|known| known == scope)];
                        span { (say(words)) " " span.code.soft { (scope) } }
                    }
                }
            }
            (tick("read", "1", draft.only_reads, language.say("It only reads, and changes nothing", "Er liest nur und ändert nichts")))
            (field("days", language.say("Valid for", "Gültig für"), "", None, &choice("days", &lifetimes, &draft.days)))
            div.buttons {
                button.button.main name="action" value="create" { (language.say("Show the key", "Schlüssel zeigen")) }
                a.button href=(PAGE) { (language.say("Cancel", "Abbrechen")) }
            }
        };
        Form { action: PAGE, csrf: self.csrf }.around("question card ask", &content)
    }

    fn revoke(&self, language: Language, name: &str) -> Markup {
        let content = html! {
            h2 { (say!(language, "Revoke {name}?", "{name} widerrufen?")) }
            p.soft { (language.say("Programs with this key are refused at once. It cannot be brought back.",
                "Programme mit diesem Schlüssel werden sofort abgewiesen. Er lässt sich nicht zurückholen.")) }
            @if let Some(problem) = self.problem { p.problem role="alert" { (problem) } }
            (hidden("name", name))
            div.buttons {
                button.button.stop name="action" value="revoke" { (language.say("Revoke", "Widerrufen")) }
                a.button href=(PAGE) { (language.say("Cancel", "Abbrechen")) }
            }
        };
        Form { action: PAGE, csrf: self.csrf }.around("question card ask", &content)
    }
}

impl Key {
    fn state(&self, language: Language) -> Markup {
        let Some(ends) = &self.ends else {
            return html! { span.soft { (language.say("Without end", "Ohne Ende")) } };
        };
        let (look, before) = match self.end {
            Expiry::Far => {
                return html! { span.soft { (language.say("Until ", "Bis ")) (ends.short(language)) } };
            }
            Expiry::Near => (StatusStyle::Warn, language.say("Ends ", "Endet ")),
            Expiry::Over => (StatusStyle::Stop, language.say("Ended ", "Abgelaufen ")),
        };
        look.state(&html! { (before) (ends.short(language)) })
    }
}

/// The new key, in the only reply that has it.
pub(crate) fn created(language: Language, name: &str, key: &str) -> Markup {
    let note = Note {
        tone: Tone::Good,
        title: &say!(language, "The key {name}", "Der Schlüssel {name}"),
        text: language.say(
            "Copy it now. It is shown only this once; the cluster keeps nothing that it could be made from.",
            "Kopieren Sie ihn jetzt. Er wird nur dieses eine Mal gezeigt; der Cluster behält nichts, woraus er sich machen ließe.",
        ),
        buttons: None,
    };
    html! {
        div.work.person.settings {
            (note.answer())
            p.secret.code { (key) }
            p.soft { (language.say("A program sends it with each request, in this header:", "Ein Programm sendet ihn mit jeder Anfrage, in diesem Header:"))
                " " span.code { "Authorization: Bearer …" } }
            p { (button("main", PAGE, None, language.say("Done", "Fertig"))) }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_in_the_reply_once() {
        let page = created(Language::English, "deploy", "tsk.deploy.secret").0;
        assert_eq!(page.matches("tsk.deploy.secret").count(), 1);
    }
}
