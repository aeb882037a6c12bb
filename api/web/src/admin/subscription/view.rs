//! Renders the subscription's licensee, usage and expiry. No feature depends on a subscription.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::licence::Volume;

use crate::admin::settings::view::Tab;
use crate::components::{Form, Note, Timestamp, Tone, button, hidden};

const PAGE: &str = "/manage/subscription";

#[derive(Clone, Debug)]
pub(crate) struct Subscription<'a> {
    pub(crate) holder: &'a str,
    /// The licensed volume and current usage; `None` if the file sets no limit.
    pub(crate) usage: Option<(Volume, u64)>,
    /// The last valid day; `None` if the subscription never expires.
    pub(crate) ends: Option<Timestamp>,
    pub(crate) problem: Option<&'a str>,
    pub(crate) entries: &'a [(String, String)],
}

#[derive(Clone, Debug)]
pub(crate) struct Page<'a> {
    pub(crate) subscription: Option<&'a Subscription<'a>>,
    pub(crate) asks_removal: bool,
    pub(crate) problem: Option<&'a str>,
    pub(crate) may_write: bool,
    pub(crate) csrf: &'a str,
}

impl Page<'_> {
    pub(crate) fn show(&self, language: Language) -> Markup {
        html! {
            div.work.person.settings {
                div.head { h1 { (Tab::Subscription.name(language)) } }
                (Tab::Subscription.links(language))
                @if self.asks_removal { (self.removal(language)) }
                @match self.subscription {
                    Some(subscription) => { (subscription.show(language)) }
                    None => { (none(language)) }
                }
                @if self.may_write { (self.upload(language)) }
            }
        }
    }

    fn upload(&self, language: Language) -> Markup {
        let title = match self.subscription {
            Some(_) => language.say("Replace the subscription", "Subskription ersetzen"),
            None => language.say("Install a subscription", "Datei einspielen"),
        };
        html! {
            section {
                form.question.card.ask method="post" action=(PAGE) enctype="multipart/form-data" {
                    (hidden("csrf_token", self.csrf))
                    h2 { (title) }
                    @if let Some(problem) = self.problem { p.problem role="alert" { (problem) } }
                    div.field {
                        label for="license" { (language.say("Subscription file", "Subskriptionsdatei")) }
                        input.input type="file" name="license" id="license" accept=".pem,.txt,.lic" aria-describedby="license-help";
                        span.help #license-help { (language.say("The text file that came with your subscription.", "Die Textdatei, die Sie dazu bekommen haben.")) }
                    }
                    div.buttons {
                        button.button name="action" value="install" { (language.say("Install", "Einspielen")) }
                        @if self.subscription.is_some() && !self.asks_removal {
                            (button("stop", &format!("{PAGE}?ask=remove"), None, language.say("Remove the subscription…", "Subskription entfernen…")))
                        }
                    }
                }
            }
        }
    }

    fn removal(&self, language: Language) -> Markup {
        let content = html! {
            h2 { (language.say("Remove the subscription?", "Subskription entfernen?")) }
            p.soft { (language.say("No features are affected. To reinstall the subscription, you will need the file.",
                "Alle Funktionen bleiben verfügbar. Um die Subskription erneut einzuspielen, brauchen Sie die Datei.")) }
            div.buttons {
                button.button.stop name="action" value="remove" { (language.say("Remove", "Entfernen")) }
                a.button href=(PAGE) { (language.say("Cancel", "Abbrechen")) }
            }
        };
        Form { action: PAGE, csrf: self.csrf }.around("question card ask", &content)
    }
}

fn none(language: Language) -> Markup {
    let note = Note {
        tone: Tone::Good,
        title: language.say("No subscription required", "Keine Subskription erforderlich"),
        text: language.say(
            "All features work without one. If you have a LinOTP subscription, you can track its usage here.",
            "Alle Funktionen sind auch ohne verfügbar. Wenn Sie eine LinOTP-Subskription haben, sehen Sie hier \
             deren Nutzung.",
        ),
        buttons: None,
    };
    note.answer()
}

impl Subscription<'_> {
    fn show(&self, language: Language) -> Markup {
        let usage = self.usage.map(|usage| usage_text(language, usage));
        let goes_on =
            language.say("Logins and enrollment are not affected.", "Anmeldungen und neue Token sind weiter möglich.");
        let note = match self.problem {
            Some(problem) => Note {
                tone: Tone::Warn,
                title: language.say("The subscription is not valid", "Die Subskription ist nicht gültig"),
                text: &say!(language, "Reason: {problem}. {goes_on}", "Grund: {problem}. {goes_on}"),
                buttons: None,
            },
            None => Note {
                tone: Tone::Good,
                title: language.say("The subscription is valid", "Die Subskription ist gültig"),
                text: usage.as_deref().unwrap_or_default(),
                buttons: None,
            },
        };
        html! {
            (note.answer())
            dl.facts {
                dt { (language.say("Licensee", "Lizenznehmer")) } dd { (self.holder) }
                @if let Some(usage) = &usage { dt { (language.say("Usage", "Nutzung")) } dd { (usage) } }
                dt { (language.say("Expires", "Endet")) }
                dd { @match &self.ends { Some(ends) => { (ends.short(language)) } None => { (language.say("never", "nie")) } } }
            }
            details {
                summary { (language.say("File contents", "Inhalt der Datei")) }
                dl.facts.entries { @for (name, value) in self.entries { dt.code { (name) } dd { (value) } } }
            }
        }
    }
}

fn usage_text(language: Language, (volume, used): (Volume, u64)) -> String {
    let (Volume::Tokens(covered) | Volume::Users(covered)) = volume;
    let (there, covered) = (language.number(used), language.number(covered));
    match volume {
        Volume::Tokens(_) => {
            say!(language, "{there} of {covered} active tokens", "{there} von {covered} aktiven Token")
        }
        Volume::Users(_) => say!(
            language,
            "{there} of {covered} users with a token",
            "{there} von {covered} Benutzern mit Token"
        ),
    }
}
