//! The subscription: who holds it, what it covers, when it ends. Nothing depends on it.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::licence::Volume;

use crate::admin::settings::view::Tab;
use crate::components::{Form, Note, Timestamp, Tone, button, hidden};

/// The page.
const PAGE: &str = "/manage/subscription";

/// A subscription.
#[derive(Clone, Debug)]
pub(crate) struct Subscription<'a> {
    /// Who holds it.
    pub(crate) holder: &'a str,
    /// The volume it covers and the number in use; `None` if it names no number.
    pub(crate) usage: Option<(Volume, u64)>,
    /// Its last day; `None` without end.
    pub(crate) ends: Option<Timestamp>,
    /// Why it is not valid, as the server says it.
    pub(crate) problem: Option<&'a str>,
    /// All that the file says.
    pub(crate) entries: &'a [(String, String)],
}

/// What the page shows.
#[derive(Clone, Debug)]
pub(crate) struct Page<'a> {
    /// The subscription, if there is one.
    pub(crate) subscription: Option<&'a Subscription<'a>>,
    /// Whether the page asks if the subscription shall be removed.
    pub(crate) asks_removal: bool,
    /// Why a file was refused.
    pub(crate) problem: Option<&'a str>,
    /// Whether the administrator may change anything.
    pub(crate) may_write: bool,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

impl Page<'_> {
    /// The page.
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
            Some(_) => language.say("New file", "Neue Datei"),
            None => language.say("Install a file", "Datei einspielen"),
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
                        span.help #license-help { (language.say("The text file that came with it.", "Die Textdatei, die Sie dazu bekommen haben.")) }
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
            p.soft { (language.say("Everything goes on working. To have it back, you need the file.",
                "Alles funktioniert weiter. Um sie zurückzuhaben, brauchen Sie die Datei.")) }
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
        title: language.say("No subscription, and none is needed", "Keine Subskription, und es braucht auch keine"),
        text: language.say(
            "Everything works without one. If you have a subscription of LinOTP, you can keep an eye on it here.",
            "Alles funktioniert ohne. Wenn Sie eine Subskription von LinOTP haben, können Sie sie hier im Auge behalten.",
        ),
        buttons: None,
    };
    note.answer()
}

impl Subscription<'_> {
    fn show(&self, language: Language) -> Markup {
        let usage = self.usage.map(|usage| usage_text(language, usage));
        let goes_on =
            language.say("Logins and new tokens go on.", "Anmeldungen und neue Token gehen weiter.");
        let note = match self.problem {
            Some(problem) => Note {
                tone: Tone::Warn,
                title: language.say("The subscription is not valid", "Die Subskription ist nicht gültig"),
                text: &say!(language, "The reason: {problem}. {goes_on}", "Der Grund: {problem}. {goes_on}"),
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
                dt { (language.say("Held by", "Gehört")) } dd { (self.holder) }
                @if let Some(usage) = &usage { dt { (language.say("Covers", "Deckt ab")) } dd { (usage) } }
                dt { (language.say("Ends", "Endet")) }
                dd { @match &self.ends { Some(ends) => { (ends.short(language)) } None => { (language.say("never", "nie")) } } }
            }
            details {
                summary { (language.say("All that the file says", "Alles, was in der Datei steht")) }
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
