//! One provider: a form in words, and a test of what it says.

use std::collections::BTreeMap;

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::system::provider::Need;
use tessera_core::message::class::ProviderClass;
use tessera_core::record::Channel;

use super::fields::channel_label;
use super::fields::class_label;
use super::fields::class_name;
use super::fields::classes;
use super::fields::fields_of;
use super::fields::has_own_times;
use super::fields::recipient;
use super::fields::{ENCRYPTION, Field, Input, TIMEOUT, TIMEOUT_HELP};
use super::view::address;
use crate::components::breadcrumbs::breadcrumbs;
use crate::components::form::{choice, encoded, text, tick};
use crate::components::status::StatusStyle;
use crate::components::{Form, Note, Tone, button, field, hidden};
use crate::layout::Section;

/// What a form shows of a setting. Passwords themselves never get here.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Value {
    /// The setting as text.
    Text(String),
    /// A password that is stored.
    Stored,
    /// A password that was typed and is not sent back.
    TypeAgain,
}

/// What a form is filled with.
#[derive(Clone, Debug, Default)]
pub(crate) struct Filled {
    /// The settings by their names.
    pub(crate) values: BTreeMap<&'static str, Value>,
    /// How long it may take.
    pub(crate) timeout: String,
    /// All settings as JSON.
    pub(crate) json: String,
    /// The JSON that the form began with. Whoever changes the other one means that.
    pub(crate) seen: String,
    /// Whom a test goes to.
    pub(crate) to: String,
}

/// Why nothing was stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Problem {
    /// In the words of whoever refused it.
    Refused(String),
    /// Another provider has the name.
    Taken,
    /// Somebody else has changed the provider since the form was opened.
    Changed,
}

impl Problem {
    fn text(&self, language: Language) -> &str {
        match self {
            Self::Refused(text) => text,
            Self::Taken => language.say("There is a provider with this name already.", "Einen Anbieter mit diesem Namen gibt es schon."),
            Self::Changed => language.say(
                "Somebody else has changed this provider meanwhile. Saving again replaces their settings by yours.",
                "Jemand anders hat diesen Anbieter inzwischen geändert. Noch einmal Speichern ersetzt dessen Einstellungen durch Ihre.",
            ),
        }
    }
}

/// What came of a test.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Tested {
    /// Why it failed.
    pub(crate) problem: Option<String>,
    /// What the server said, word for word.
    pub(crate) said: String,
    /// Whether a message was sent.
    pub(crate) with_message: bool,
}

/// What the page shows.
#[derive(Clone, Debug)]
pub(crate) struct Provider<'a> {
    /// What it sends.
    pub(crate) channel: Channel,
    /// What it speaks.
    pub(crate) kind: ProviderClass,
    /// Its name.
    pub(crate) name: &'a str,
    /// Whether it is still to be stored.
    pub(crate) is_new: bool,
    /// Whether it is used where no policy names one.
    pub(crate) is_default: bool,
    /// Whether it is the only one of its type.
    pub(crate) is_only: bool,
    /// The policies that name it.
    pub(crate) needs: &'a [Need],
    /// The form; `None` if a password protects the definition.
    pub(crate) form: Option<&'a Filled>,
    /// Why nothing was stored.
    pub(crate) problem: Option<&'a Problem>,
    /// What came of the last test.
    pub(crate) tested: Option<&'a Tested>,
    /// Whether it is asked if the provider is to be deleted.
    pub(crate) asks_removal: bool,
    /// Whether the administrator may change it.
    pub(crate) may_write: bool,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

impl Provider<'_> {
    fn address(&self) -> String {
        match self.is_new {
            true => format!("/manage/messages/{}/new?kind={}", self.channel.name(), class_name(self.kind)),
            false => address(self.channel, self.name),
        }
    }

    /// The page's title.
    pub(crate) fn title(&self, language: Language) -> &str {
        match (self.is_new, self.channel) {
            (false, _) => self.name,
            (true, Channel::Sms) => language.say("New SMS provider", "Neuer SMS-Anbieter"),
            (true, Channel::Email) => language.say("New mail server", "Neuer Mailserver"),
            (true, Channel::Voice) => language.say("New voice service", "Neuer Sprachdienst"),
            (true, Channel::Push) => language.say("New push service", "Neuer Push-Dienst"),
        }
    }

    /// The page.
    pub(crate) fn show(&self, language: Language) -> Markup {
        html! {
            div.work.person.provider {
                (breadcrumbs(&[("/manage/messages", Section::Messages.name(language))], channel_label(self.channel, language)))
                div.head {
                    h1 { (self.title(language)) @if !self.is_new { " " span.soft.small { (class_label(self.kind, language)) } } }
                    @if self.is_default { (StatusStyle::Well.state(&language.say("Default", "Standard"))) }
                    @if self.may_write && !self.is_new && !self.is_default {
                        (self.act("default", language.say("Make default", "Zum Standard machen")))
                    }
                }
                @if self.is_new { (self.kinds(language)) }
                @if self.asks_removal { (self.removal(language)) }
                @if let Some(problem) = self.problem { p.problem role="alert" { (problem.text(language)) } }
                (self.form(language))
                @if !self.is_new { (self.fate(language)) }
            }
        }
    }

    fn act(&self, action: &str, text: &str) -> Markup {
        Form { action: &self.address(), csrf: self.csrf }.button("", "action", action, text)
    }

    /// The kinds to choose from.
    fn kinds(&self, language: Language) -> Markup {
        let all = classes(self.channel);
        html! {
            @if all.len() > 1 {
                nav.chips aria-label=(language.say("What it speaks", "Was er spricht")) {
                    @for kind in all {
                        a.chip href={ "/manage/messages/" (self.channel.name()) "/new?kind=" (class_name(*kind)) }
                            aria-current=[(*kind == self.kind).then_some("true")] { (class_label(*kind, language)) }
                    }
                }
            }
        }
    }

    fn form(&self, language: Language) -> Markup {
        let content = html! {
            @if let Some(form) = self.form {
                fieldset disabled[!self.may_write] { (self.fields(language, form)) }
                @if self.may_write {
                    div.buttons {
                        button.button.main name="action" value="save" { (language.say("Save", "Speichern")) }
                        (button("", "/manage/messages", None, language.say("Cancel", "Abbrechen")))
                    }
                }
            } @else {
                p { (language.say("A password protects this definition, so its settings are not shown and can be changed only with that password, by the call system/setProvider.",
                    "Ein Passwort schützt diese Definition. Ihre Einstellungen werden deshalb nicht gezeigt und lassen sich nur mit dem Passwort ändern, mit dem Aufruf system/setProvider.")) }
            }
            (self.trial(language))
        };
        Form { action: &self.address(), csrf: self.csrf }.around("", &content)
    }

    fn fields(&self, language: Language, form: &Filled) -> Markup {
        let show = |is_rare: bool| {
            let fields = fields_of(self.kind).iter().filter(move |field| field.is_rare == is_rare);
            html! { @for setting in fields { (entry(language, setting, form.values.get(setting.name))) } }
        };
        let again = form.values.values().any(|value| *value == Value::TypeAgain);
        let [seconds, seconds_german] = TIMEOUT;
        let [help, help_german] = TIMEOUT_HELP;
        html! {
            (hidden("seen", &form.seen))
            @if again {
                p.problem { (language.say("Passwords are never sent back: type yours again before you go on.",
                    "Passwörter werden nie zurückgeschickt: Geben Sie Ihres noch einmal ein, bevor es weitergeht.")) }
            }
            div.settings {
                @if self.is_new {
                    (field("name", language.say("Name", "Name"), language.say("Letters, digits, _ and -", "Buchstaben, Ziffern, _ und -"), None,
                        &html! { input.input name="name" id="name" value=(self.name) required pattern="[A-Za-z0-9_\\-]+" autocomplete="off" autocapitalize="none" autofocus[self.name.is_empty()]; }))
                }
                (show(false))
            }
            details {
                summary { (language.say("More settings", "Weitere Einstellungen")) }
                div.settings {
                    @if has_own_times(self.kind) {
                        (hidden("timeout", &form.timeout))
                    } @else {
                        (field("timeout", language.say(seconds, seconds_german), language.say(help, help_german), None, &text("timeout", "text", &form.timeout)))
                    }
                    (show(true))
                }
            }
            details {
                summary { (language.say("As text", "Als Text")) }
                (field("config", language.say("All settings as JSON", "Alle Einstellungen als JSON"),
                    language.say("If you change something here, this counts and the fields above do not. Stars stand for the passwords there are.",
                        "Wenn Sie hier etwas ändern, gilt dies und nicht die Felder oben. Sterne stehen für die vorhandenen Passwörter."),
                    None, &area("config", &form.json, true)))
            }
        }
    }

    /// The end of the form: whether it works.
    fn trial(&self, language: Language) -> Markup {
        let (label, example) = recipient(self.channel, language);
        let to = self.form.map_or("", |form| form.to.as_str());
        html! {
            section.trial aria-label=(language.say("Test", "Test")) {
                @if self.may_write {
                    div.field {
                        label for="to" { (label) }
                        div.row {
                            input.input #to name="to" value=(to) placeholder=(example) autocomplete="off";
                            button.button name="action" value="test" data-part="tested" { (language.say("Test", "Testen")) }
                        }
                        span.help {
                            (language.say("What stands above is tested, saved or not. Without a recipient nothing is sent: it only connects and logs in.",
                                "Getestet wird, was oben steht, gespeichert oder nicht. Ohne Empfänger wird nichts gesendet, nur verbunden und angemeldet."))
                        }
                    }
                } @else {
                    button.button name="action" value="test" data-part="tested" { (language.say("Test the connection", "Verbindung testen")) }
                }
                div role="status" {
                    div #tested {
                        p.wait.soft { (language.say("Waiting for the answer…", "Warte auf die Antwort …")) }
                        @if let Some(tested) = self.tested { (tested.show(language)) }
                    }
                }
            }
        }
    }

    /// Deleting it, or why that is not possible.
    fn fate(&self, language: Language) -> Markup {
        html! {
            @if !self.needs.is_empty() {
                p.soft {
                    (language.say("It cannot be deleted because policies name it: ", "Er kann nicht gelöscht werden, weil Richtlinien ihn nennen: "))
                    @for (place, need) in self.needs.iter().enumerate() {
                        @if place > 0 { ", " }
                        a href={ "/manage/policies/" (encoded(need.policy.as_str())) } { (need.policy) }
                    }
                    "."
                }
            } @else if self.is_default && !self.is_only {
                p.soft {
                    (language.say("It cannot be deleted because it is the default one. Make another one the default first.",
                        "Er kann nicht gelöscht werden, weil er der Standard ist. Machen Sie zuerst einen anderen dazu."))
                }
            } @else if self.may_write && !self.asks_removal {
                p { (button("stop", &format!("{}?ask=remove", self.address()), None, language.say("Delete…", "Löschen…"))) }
            }
        }
    }

    fn removal(&self, language: Language) -> Markup {
        let form = Form { action: &self.address(), csrf: self.csrf };
        let content = html! {
            @if self.form.is_none() {
                (field("managed", language.say("Password of the definition", "Passwort der Definition"), "", None,
                    &html! { input.input type="password" name="managed" id="managed" autocomplete="off" required; }))
            }
            div.buttons {
                button.button name="action" value="remove" { (language.say("Delete", "Löschen")) }
                (button("", &self.address(), None, language.say("Cancel", "Abbrechen")))
            }
        };
        let what_is_lost = match (self.is_only, self.channel) {
            (false, _) => language.say(
                "Its settings are lost, its password too.",
                "Seine Einstellungen sind dann verloren, auch das Passwort.",
            ),
            (true, Channel::Sms) => {
                language.say("Nobody gets codes by SMS then.", "Dann bekommt niemand mehr Codes per SMS.")
            }
            (true, Channel::Email) => language
                .say("Nobody gets codes by e-mail then.", "Dann bekommt niemand mehr Codes per E-Mail."),
            (true, Channel::Voice) => language
                .say("Nobody is called with codes then.", "Dann wird niemand mehr mit Codes angerufen."),
            (true, Channel::Push) => language.say(
                "Nobody is asked by LinOTP’s app then.",
                "Dann fragt die App von LinOTP niemanden mehr.",
            ),
        };
        Note {
            tone: Tone::Warn,
            title: &say!(language, "Delete {0}?", "{0} löschen?", self.name),
            text: what_is_lost,
            buttons: Some(form.around("question", &content)),
        }
        .small()
    }
}

impl Tested {
    fn show(&self, language: Language) -> Markup {
        let title = match (&self.problem, self.with_message) {
            (None, true) => language.say("It took the message", "Er hat die Nachricht angenommen"),
            (None, false) => language.say("It can be reached", "Er ist erreichbar"),
            (Some(_), true) => {
                language.say("It did not take the message", "Er hat die Nachricht nicht angenommen")
            }
            (Some(_), false) => language.say("It does not work like this", "So geht es nicht"),
        };
        let tone = if self.problem.is_some() { Tone::Stop } else { Tone::Good };
        let said = html! {
            details {
                summary { (language.say("What the server said", "Was der Server sagte")) }
                pre.said { (self.said) }
            }
        };
        Note {
            tone,
            title,
            text: self.problem.as_deref().unwrap_or_default(),
            buttons: (!self.said.is_empty()).then_some(said),
        }
        .small()
    }
}

/// A field of several lines; `is_code` for what programs read.
fn area(name: &str, value: &str, is_code: bool) -> Markup {
    let rows = value.lines().count().clamp(2, 16);
    html! {
        // A line break at the beginning is not part of the text.
        textarea.input.code[is_code] name=(name) id=(name) rows=(rows) spellcheck="false" { "\n" (value) }
    }
}

/// A setting with its label.
fn entry(language: Language, setting: &Field, value: Option<&Value>) -> Markup {
    let (label, help) = setting.words(language);
    let name = setting.name;
    let shown = match value {
        Some(Value::Text(text)) => text.as_str(),
        Some(Value::Stored | Value::TypeAgain) | None => "",
    };
    let options = |all: &[(&'static str, [&'static str; 2])]| {
        let options: Vec<(&str, &str)> =
            all.iter().map(|(value, [english, german])| (*value, language.say(english, german))).collect();
        choice(name, &options, shown)
    };
    let input = match setting.input {
        Input::Tick => return tick(name, "true", shown == "true", label),
        Input::Line => {
            html! { input.input name=(name) id=(name) value=(shown) autocomplete="off" autocapitalize="none" spellcheck="false"; }
        }
        Input::Number => {
            html! { input.input name=(name) id=(name) value=(shown) inputmode="numeric" autocomplete="off"; }
        }
        Input::Secret(_) => secret(language, name, value),
        Input::Pairs | Input::Json => area(name, shown, true),
        Input::Lines => area(name, shown, false),
        Input::Choice(all) => options(all),
        Input::Encryption(_) => options(ENCRYPTION),
    };
    let help = match value {
        Some(Value::Stored) => language.say("Empty: the stored one stays", "Leer: Das gespeicherte bleibt"),
        _ => help,
    };
    field(name, label, help, None, &input)
}

fn secret(language: Language, name: &str, value: Option<&Value>) -> Markup {
    let stored = value == Some(&Value::Stored);
    html! {
        input.input type="password" name=(name) id=(name) autocomplete="new-password" required[value == Some(&Value::TypeAgain)]
            placeholder=[stored.then(|| language.say("stored", "gespeichert"))];
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(provider: &Provider<'_>) -> String {
        provider.show(Language::English).into_string()
    }

    fn provider(form: Option<&Filled>) -> Provider<'_> {
        Provider {
            channel: Channel::Sms,
            kind: ProviderClass::HttpSms,
            name: "gateway",
            is_new: false,
            is_default: true,
            is_only: false,
            needs: &[],
            form,
            problem: None,
            tested: None,
            asks_removal: false,
            may_write: true,
            csrf: "c",
        }
    }

    #[test]
    fn what_cannot_be_deleted_says_why() {
        let needs = [Need { policy: "texts".into(), after: None }];
        let provider = provider(None);
        assert!(page(&provider).contains("because it is the default one"));
        let named = Provider { needs: &needs, ..provider.clone() };
        assert!(page(&named).contains("/manage/policies/texts") && !page(&named).contains("ask=remove"));
        let only = Provider { is_only: true, ..provider.clone() };
        assert!(page(&only).contains("ask=remove"));
        assert!(!page(&Provider { may_write: false, ..only }).contains("ask=remove"));
    }

    #[test]
    fn a_typed_password_has_to_be_typed_again() {
        let of = |value| Filled { values: BTreeMap::from([("PASSWORD", value)]), ..Filled::default() };
        let (stored, typed) = (of(Value::Stored), of(Value::TypeAgain));
        let page = |form: &Filled| page(&provider(Some(form)));
        let mark = r#"autocomplete="new-password" required"#;
        assert!(page(&stored).contains("the stored one stays") && !page(&stored).contains(mark));
        assert!(page(&typed).contains("type yours again") && page(&typed).contains(mark));
    }

    #[test]
    fn every_setting_of_every_kind_is_in_its_form() {
        let form = Filled::default();
        for channel in Channel::ALL {
            for kind in classes(channel) {
                let page = page(&Provider { channel, kind: *kind, ..provider(Some(&form)) });
                for field in fields_of(*kind) {
                    assert!(page.contains(&format!(r#"name="{}""#, field.name)), "{kind:?}: {}", field.name);
                }
            }
        }
    }
}
