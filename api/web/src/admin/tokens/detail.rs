//! One token: its story, its settings, and what can be done with it.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use super::view::{Owner, TokenPermissions};
use crate::components::event::{self, Event};
use crate::components::form::{choice, encoded, text, tick};
use crate::components::token::{State, TokenTypeLabel};
use crate::components::{Form, Icon, Note, Timestamp, Tone, button, field, hidden};

/// What the page asks before it does something.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Dialog {
    /// Nothing.
    #[default]
    Nothing,
    /// A new PIN.
    Pin,
    /// Other settings.
    Edit,
    /// How to replace the token.
    Lost,
    /// A code, to see whether it is right.
    Try,
    /// Two codes, to put it right.
    Resync,
    /// A new owner.
    Assign,
    /// Whether to delete it.
    Remove,
}

impl Dialog {
    const ALL: [(Self, &'static str); 7] = [
        (Self::Pin, "pin"),
        (Self::Edit, "edit"),
        (Self::Lost, "lost"),
        (Self::Try, "try"),
        (Self::Resync, "resync"),
        (Self::Assign, "assign"),
        (Self::Remove, "remove"),
    ];

    /// The question with this name in an address.
    pub(crate) fn of(name: &str) -> Self {
        Self::ALL.into_iter().find(|(_, known)| *known == name).map_or(Self::Nothing, |(ask, _)| ask)
    }
}

/// The settings that can be changed, as fields show them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Settings {
    /// Description.
    pub(crate) description: String,
    /// Realms, with commas.
    pub(crate) realms: String,
    /// Digits of a code.
    pub(crate) digits: u32,
    /// Wrong codes until it is locked.
    pub(crate) fails_max: u32,
    /// How far a login looks ahead.
    pub(crate) window: u32,
    /// How far resynchronisation looks.
    pub(crate) sync_window: u32,
    /// Logins until it ends; empty without limit.
    pub(crate) logins_max: String,
    /// Successful logins until it ends; empty without limit.
    pub(crate) successes_max: String,
    /// `YYYY-MM-DDTHH:MM` in UTC; empty without limit.
    pub(crate) starts: String,
    /// As `starts`.
    pub(crate) ends: String,
    /// Seconds between two codes, for tokens with a clock.
    pub(crate) step: Option<String>,
    /// Where codes are sent to: the name of the field, and the number or address.
    pub(crate) target: Option<(String, String)>,
}

/// What the page shows.
#[derive(Clone, Debug)]
pub(crate) struct Token<'a> {
    /// Serial number.
    pub(crate) serial: &'a str,
    /// The owner.
    pub(crate) owner: Option<&'a Owner>,
    /// What it is.
    pub(crate) kind: TokenTypeLabel,
    /// How it is.
    pub(crate) state: State,
    /// Whether it is enabled.
    pub(crate) active: bool,
    /// When the lock ends by itself.
    pub(crate) locked_until: Option<Timestamp>,
    /// Wrong codes since the last right one.
    pub(crate) fails: u32,
    /// When it was made.
    pub(crate) created: Timestamp,
    /// What happened with it; `None` for those who may not see the audit trail.
    pub(crate) events: Option<&'a [Event]>,
    /// The settings.
    pub(crate) settings: &'a Settings,
    /// What is asked.
    pub(crate) ask: Dialog,
    /// Why the answer was refused.
    pub(crate) problem: Option<&'a str>,
    /// Realms to choose from.
    pub(crate) realms: &'a [String],
    /// What the administrator may do.
    pub(crate) may: TokenPermissions,
    /// The page to go back to; the list if it is empty.
    pub(crate) back: &'a str,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

/// What can take the place of a lost token.
fn substitutes(language: Language) -> Markup {
    field(
        "type",
        language.say("Until then", "Bis dahin"),
        "",
        None,
        &choice(
            "type",
            &[
                (
                    "password",
                    language.say("A password that you pass on", "Ein Passwort, das Sie weitergeben"),
                ),
                ("sms", language.say("Codes by SMS", "Codes per SMS")),
                ("email", language.say("Codes by e-mail", "Codes per E-Mail")),
            ],
            "password",
        ),
    )
}

impl Token<'_> {
    /// The address of the token.
    fn address(&self) -> String {
        format!("/manage/tokens/{}", encoded(self.serial))
    }

    fn ask_link(&self, class: &str, ask: &str, text: &str) -> Markup {
        let back = if self.back.is_empty() { String::new() } else { format!("&back={}", encoded(self.back)) };
        button(class, &format!("{}?ask={ask}{back}", self.address()), None, text)
    }

    fn form(&self, class: &str, content: &Markup) -> Markup {
        let whole = html! { (hidden("back", self.back)) (content) };
        Form { action: &self.address(), csrf: self.csrf }.around(class, &whole)
    }

    fn act(&self, class: &str, action: &str, text: &str) -> Markup {
        self.form("", &html! { button.button.(class) name="action" value=(action) { (text) } })
    }

    /// The pane beside the list.
    pub(crate) fn pane(&self, language: Language) -> Markup {
        let title = match self.owner {
            Some(owner) => owner.name.as_str(),
            None => language.say("Nobody’s token", "Token ohne Besitzer"),
        };
        html! {
            aside.pane.open #token aria-label=(self.serial) {
                header.title {
                    div {
                        h2 { (title) }
                        p.soft {
                            @if let Some(owner) = self.owner.filter(|owner| !owner.address.is_empty()) {
                                a href=(owner.address) { (language.say("Everything about this person", "Alles zu dieser Person")) } " · "
                            }
                            (self.kind.name(language))
                        }
                    }
                    a.button.round href=(if self.back.is_empty() { "/manage/tokens" } else { self.back })
                        aria-label=(language.say("Close", "Schließen")) { (Icon::Cross) }
                }
                @if let Some(problem) = self.problem { p.problem role="alert" { (problem) } }
                @if self.ask == Dialog::Nothing {
                    (self.answer(language))
                    (self.story(language))
                    (self.facts(language))
                    (self.buttons(language))
                } @else {
                    (self.question(language))
                }
            }
        }
    }

    /// What is wrong with it, and what puts it right.
    fn answer(&self, language: Language) -> Markup {
        let TokenPermissions { reset, enable, .. } = self.may;
        let state = self.state.text(language);
        let (text, buttons) = match self.state {
            State::Locked => (
                match &self.locked_until {
                    Some(until) => html! {
                        (say!(language, "{0} wrong codes in a row. The lock ends by itself: ", "{0} falsche Codes in Folge. Die Sperre endet von selbst: ", self.fails))
                        (until.long(language))
                    },
                    None => {
                        html! { (say!(language, "{0} wrong codes in a row.", "{0} falsche Codes in Folge.", self.fails)) }
                    }
                },
                html! { @if reset { (self.act("main", "unlock", language.say("Unlock", "Entsperren"))) } },
            ),
            State::Disabled => (
                html! { (language.say("It lets nobody in until it is enabled.", "Damit kommt niemand hinein, bis es aktiviert wird.")) },
                html! { @if enable { (self.act("main", "enable", language.say("Enable", "Aktivieren"))) } },
            ),
            State::InStock => (
                html! { (language.say("Give it to somebody.", "Geben Sie es jemandem.")) },
                html! { @if self.may.assign { (self.ask_link("main", "assign", language.say("Assign…", "Zuweisen…"))) } },
            ),
            State::Ended | State::EndsIn(_) | State::NotYet | State::Damaged => (
                html! { (language.say("Its limits are among the settings.", "Die Grenzen stehen in den Einstellungen.")) },
                html! { @if self.may.edit { (self.ask_link("main", "edit", language.say("Change…", "Ändern…"))) } },
            ),
            State::Unconnected => (
                html! { (language.say("Its phone or key was never connected: set up a new token.", "Das Handy oder der Schlüssel dazu wurde nie verbunden: Richten Sie ein neues Token ein.")) },
                html! {},
            ),
            State::Ready | State::NeverUsed | State::Forbidden => return html! {},
        };
        let tone = match self.state {
            State::Locked | State::Ended | State::Damaged => Tone::Stop,
            State::EndsIn(_) => Tone::Warn,
            State::Ready
            | State::Disabled
            | State::NotYet
            | State::Unconnected
            | State::NeverUsed
            | State::InStock
            | State::Forbidden => Tone::Plain,
        };
        html! {
            div.note.(tone.class()) {
                (tone.icon())
                h3 { (state) }
                p { (text) }
                div.buttons { (buttons) }
            }
        }
    }

    fn story(&self, language: Language) -> Markup {
        let Some(events) = self.events else { return html! {} };
        html! {
            section {
                h3 { (language.say("What happened", "Was geschah")) }
                @if events.is_empty() { p.soft { (language.say("Nothing yet.", "Noch nichts.")) } }
                (event::list(language, events))
                @if !events.is_empty() {
                    p { a href={ "/manage/audit?q=" (encoded(self.serial)) } { (language.say("All events", "Alle Ereignisse")) } }
                }
            }
        }
    }

    fn facts(&self, language: Language) -> Markup {
        let Settings { description, realms, digits, fails_max, step, target, ends, .. } = self.settings;
        let codes = match step {
            Some(step) => say!(
                language,
                "{digits} digits every {step} seconds",
                "{digits} Ziffern alle {step} Sekunden"
            ),
            None => say!(language, "{digits} digits", "{digits} Ziffern"),
        };
        let fact = |name: &str, value: &str| html! { @if !value.is_empty() { dt { (name) } dd { (value) } } };
        html! {
            section {
                h3 { (language.say("Settings", "Einstellungen")) }
                dl.facts {
                    (fact(language.say("Serial", "Seriennummer"), self.serial))
                    (fact(language.say("Description", "Beschreibung"), description))
                    (fact(language.say("Realms", "Realms"), realms))
                    (fact(language.say("Codes", "Codes"), &codes))
                    @if let Some((_, target)) = target { (fact(language.say("Sent to", "Gesendet an"), target)) }
                    (fact(language.say("Valid until", "Gültig bis"), &ends.replace('T', " ")))
                    (fact(language.say("Locks after", "Sperrt nach"), &say!(language, "{fails_max} wrong codes", "{fails_max} falschen Codes")))
                    dt { (language.say("Made", "Angelegt")) } dd { (self.created.long(language)) }
                }
            }
        }
    }

    fn buttons(&self, language: Language) -> Markup {
        let TokenPermissions {
            edit, set_pin, try_code, resync, lost, assign, disable, unassign, remove, ..
        } = self.may;
        let owned = self.owner.is_some();
        html! {
            div.buttons {
                @if edit { (self.ask_link("", "edit", language.say("Edit…", "Bearbeiten…"))) }
                @if set_pin { (self.ask_link("", "pin", language.say("Set PIN…", "PIN setzen…"))) }
                @if lost && owned { (self.ask_link("", "lost", language.say("Lost…", "Verloren…"))) }
                @if try_code && self.kind.shows_codes { (self.ask_link("", "try", language.say("Try a code…", "Code ausprobieren…"))) }
                @if resync { (self.ask_link("", "resync", language.say("Codes refused…", "Codes abgelehnt…"))) }
                @if disable && self.active { (self.act("", "disable", language.say("Disable", "Deaktivieren"))) }
                @if assign && self.state != State::InStock { (self.ask_link("", "assign", language.say("Other owner…", "Anderer Besitzer…"))) }
                @if unassign && owned { (self.act("", "unassign", language.say("Take from owner", "Dem Besitzer entziehen"))) }
                @if remove { (self.ask_link("stop", "remove", language.say("Delete…", "Löschen…"))) }
            }
        }
    }

    fn question(&self, language: Language) -> Markup {
        let cancel = html! {
            a.button href=(if self.back.is_empty() { self.address() } else { self.back.to_owned() }) { (language.say("Cancel", "Abbrechen")) }
        };
        let ask = |title: &str, text: &str, fields: &Markup, (class, action, verb): (&str, &str, &str)| {
            self.form(
                "question",
                &html! {
                    h3 { (title) }
                    @if !text.is_empty() { p.soft { (text) } }
                    (fields)
                    div.buttons { button.button.(class) name="action" value=(action) { (verb) } (cancel) }
                },
            )
        };
        match self.ask {
            Dialog::Nothing => html! {},
            Dialog::Pin => ask(
                language.say("New PIN", "Neue PIN"),
                language.say("It is typed in front of the code.", "Sie wird vor dem Code eingegeben."),
                &field("pin", "PIN", "", None, &html! { input.input type="password" name="pin" id="pin" autocomplete="new-password" autofocus; }),
                ("main", "pin", language.say("Save", "Speichern")),
            ),
            Dialog::Edit => ask(language.say("Settings", "Einstellungen"), "", &self.fields(language), ("main", "edit", language.say("Save", "Speichern"))),
            Dialog::Lost => ask(
                language.say("Replace the lost token", "Das verlorene Token ersetzen"),
                language.say(
                    "The lost one is disabled at once. Until a new one is there, a password for some days takes its place.",
                    "Das verlorene wird sofort deaktiviert. Bis ein neues da ist, tritt für einige Tage ein Passwort an seine Stelle.",
                ),
                &substitutes(language),
                ("main", "lost", language.say("Replace", "Ersetzen")),
            ),
            Dialog::Try => ask(
                language.say("Is the code right?", "Stimmt der Code?"),
                language.say(
                    "Type the code that the device shows now. Nobody is logged in, and no failure counts.",
                    "Geben Sie den Code ein, den das Gerät jetzt zeigt. Niemand wird angemeldet, und kein Fehler zählt.",
                ),
                &field("code", "Code", "", None, &html! { input.input name="code" id="code" inputmode="numeric" autocomplete="off" autofocus; }),
                ("main", "try", language.say("Try", "Ausprobieren")),
            ),
            Dialog::Resync => ask(
                language.say("Two codes put it right", "Zwei Codes stellen es nach"),
                language.say("Type two codes that the device shows one after the other.", "Geben Sie zwei Codes ein, die das Gerät nacheinander zeigt."),
                &html! {
                    (field("otp1", language.say("First code", "Erster Code"), "", None, &html! { input.input name="otp1" id="otp1" inputmode="numeric" autocomplete="off" autofocus; }))
                    (field("otp2", language.say("Next code", "Nächster Code"), "", None, &html! { input.input name="otp2" id="otp2" inputmode="numeric" autocomplete="off"; }))
                },
                ("main", "resync", language.say("Put right", "Nachstellen")),
            ),
            Dialog::Assign => ask(
                language.say("Who gets it?", "Wer bekommt es?"),
                "",
                &html! {
                    (field("user", language.say("Login", "Login"), "", None, &html! { input.input name="user" id="user" autocomplete="off" autocapitalize="none" autofocus; }))
                    (field("realm", "Realm", "", None, &choice("realm", &self.realm_options(), "")))
                },
                ("main", "assign", language.say("Assign", "Zuweisen")),
            ),
            Dialog::Remove => ask(
                &say!(language, "Delete {0}?", "{0} löschen?", self.serial),
                match self.owner {
                    Some(_) => language.say("Its owner cannot log in with it any more. This cannot be undone.", "Damit kann sich niemand mehr anmelden. Das lässt sich nicht rückgängig machen."),
                    None => language.say("This cannot be undone.", "Das lässt sich nicht rückgängig machen."),
                },
                &html! {},
                ("stop", "remove", language.say("Delete", "Löschen")),
            ),
        }
    }

    fn realm_options(&self) -> Vec<(&str, &str)> {
        self.realms.iter().map(|realm| (realm.as_str(), realm.as_str())).collect()
    }

    fn fields(&self, language: Language) -> Markup {
        let settings = self.settings;
        let number = |name: &str, label: &str, help: &str, value: &str| {
            field(name, label, help, None, &text(name, "number", value))
        };
        let moment = |name: &str, label: &str, value: &str| {
            field(name, label, "", None, &text(name, "datetime-local", value))
        };
        let chosen: Vec<&str> = settings.realms.split(',').map(str::trim).collect();
        html! {
            (field("description", language.say("Description", "Beschreibung"), "", None, &text("description", "text", &settings.description)))
            fieldset {
                legend.label { "Realms" }
                @for realm in self.realms { (tick("realms[]", realm, chosen.contains(&realm.as_str()), realm)) }
            }
            @if let Some((name, target)) = &settings.target {
                (field(name, language.say("Send codes to", "Codes senden an"), "", None, &text(name, "text", target)))
            }
            div.pair {
                (moment("starts", language.say("Valid from (UTC)", "Gültig ab (UTC)"), &settings.starts))
                (moment("ends", language.say("Valid until (UTC)", "Gültig bis (UTC)"), &settings.ends))
            }
            details {
                summary { (language.say("Limits and windows", "Grenzen und Fenster")) }
                (number("maxfailcount", language.say("Locks after this many wrong codes", "Sperrt nach so vielen falschen Codes"), "", &settings.fails_max.to_string()))
                (number("otplen", language.say("Digits of a code", "Ziffern eines Codes"), "", &settings.digits.to_string()))
                (number("counterwindow", language.say("How many codes a login looks ahead", "So viele Codes schaut eine Anmeldung voraus"), "", &settings.window.to_string()))
                (number("syncwindow", language.say("How many codes putting right looks ahead", "So viele Codes schaut das Nachstellen voraus"), "", &settings.sync_window.to_string()))
                (number("countauthmax", language.say("Ends after this many logins", "Endet nach so vielen Anmeldungen"), language.say("Empty: never", "Leer: nie"), &settings.logins_max))
                (number("countauthsuccessmax", language.say("Ends after this many successful logins", "Endet nach so vielen erfolgreichen Anmeldungen"), language.say("Empty: never", "Leer: nie"), &settings.successes_max))
                @if let Some(step) = &settings.step { (number("timestep", language.say("Seconds between codes", "Sekunden zwischen Codes"), "", step)) }
            }
        }
    }
}

/// The password that stands in for a lost token: shown once.
pub(crate) fn replacement(
    language: Language,
    serial: &str,
    password: &str,
    until: &str,
    back: &str,
) -> Markup {
    let note = Note {
        tone: Tone::Good,
        title: language.say("The lost token is disabled", "Das verlorene Token ist deaktiviert"),
        text: &if password.is_empty() {
            say!(
                language,
                "Until {until}, codes are sent instead ({serial}).",
                "Bis {until} werden stattdessen Codes gesendet ({serial})."
            )
        } else {
            say!(
                language,
                "Until {until}, this password takes the place of the code ({serial}). It is shown only now.",
                "Bis {until} tritt dieses Passwort an die Stelle des Codes ({serial}). Es wird nur jetzt angezeigt."
            )
        },
        buttons: None,
    };
    html! {
        div.work.person {
            (note.answer())
            @if !password.is_empty() { p.secret.code { (password) } }
            p { (button("main", back, None, language.say("Done", "Fertig"))) }
        }
    }
}
