//! Renders the subscription's licensee, usage and expiry. No feature depends on a subscription.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::configuration::subscription_file::Volume;
use tessera_core::decide::system::subscription::Subscription;
use tessera_core::time::UnixMillis;
use tessera_core::time::time_zone::Zone;

use crate::admin::settings::view::Tab;
use crate::components::form::{alert, dialog_buttons};
use crate::components::{Form, Note, Tone, button, hidden_input};
use crate::local_time::localize;

const PAGE: &str = "/manage/subscription";

pub(crate) struct SubscriptionPage<'a> {
    pub(crate) now: UnixMillis,
    pub(crate) subscription: Option<&'a Subscription>,
    pub(crate) confirm_removal: bool,
    pub(crate) problem: Option<&'a str>,
    pub(crate) may_write: bool,
    pub(crate) csrf: &'a str,
}

impl SubscriptionPage<'_> {
    pub(crate) fn render(&self, language: Language) -> Html {
        html! {
            div.work.person.settings {
                div.head { h1 { (Tab::Subscription.name(language)) } }
                (Tab::Subscription.links(language))
                @if self.confirm_removal { (self.removal_dialog(language)) }
                @match self.subscription {
                    Some(subscription) => { (details(language, subscription, self.now)) }
                    None => { (empty_state(language)) }
                }
                @if self.may_write { (self.render_upload_form(language)) }
            }
        }
    }

    fn render_upload_form(&self, language: Language) -> Html {
        let title = match self.subscription {
            Some(_) => language.say("Replace the subscription", "Subskription ersetzen"),
            None => language.say("Install a subscription", "Datei einspielen"),
        };
        html! {
            section {
                form.question.card.ask method="post" action=(PAGE) enctype="multipart/form-data" {
                    (hidden_input("csrf_token", self.csrf))
                    h2 { (title) }
                    (alert(self.problem))
                    div.field {
                        label for="license" { (language.say("Subscription file", "Subskriptionsdatei")) }
                        input.input type="file" name="license" id="license" accept=".pem,.txt,.lic" aria-describedby="license-help";
                        span.help #license-help { (language.say("The text file that came with your subscription.", "Die Textdatei, die Sie mit Ihrer Subskription erhalten haben.")) }
                    }
                    div.buttons {
                        button.button name="action" value="install" { (language.say("Install", "Einspielen")) }
                        @if self.subscription.is_some() && !self.confirm_removal {
                            (button("stop", &format!("{PAGE}?ask=remove"), None, language.say("Remove the subscription…", "Subskription entfernen…")))
                        }
                    }
                }
            }
        }
    }

    fn removal_dialog(&self, language: Language) -> Html {
        let content = html! {
            h2 { (language.say("Remove the subscription?", "Subskription entfernen?")) }
            p.soft { (language.say("No features are affected. To reinstall the subscription, you will need the file.",
                "Alle Funktionen bleiben verfügbar. Um die Subskription erneut einzuspielen, brauchen Sie die Datei.")) }
            (dialog_buttons(language, "stop", "remove", language.say("Remove", "Entfernen"), PAGE))
        };
        Form { action: PAGE, csrf: self.csrf }.wrap("question card ask", &content)
    }
}

fn empty_state(language: Language) -> Html {
    let note = Note {
        tone: Tone::Success,
        title: language.say("No subscription required", "Keine Subskription erforderlich"),
        text: language.say(
            "All features work without one. If you have a LinOTP subscription, you can track its usage here.",
            "Alle Funktionen sind frei verfügbar. Wenn Sie eine LinOTP-Subskription haben, sehen Sie hier \
             deren Nutzung.",
        ),
        buttons: None,
    };
    note.banner()
}

fn details(language: Language, subscription: &Subscription, now: UnixMillis) -> Html {
    let usage = subscription.volume_usage.map(|usage| usage_text(language, usage));
    let impact = language.say(
        "Logins and enrollment are not affected.",
        "Anmeldungen und das Ausrollen von Token sind weiterhin möglich.",
    );
    let note = match &subscription.problem {
        Some(problem) => Note {
            tone: Tone::Warn,
            title: language.say("The subscription is not valid", "Die Subskription ist nicht gültig"),
            text: &say!(language, "Reason: {problem}. {impact}", "Grund: {problem}. {impact}"),
            buttons: None,
        },
        None => Note {
            tone: Tone::Success,
            title: language.say("The subscription is valid", "Die Subskription ist gültig"),
            text: usage.as_deref().unwrap_or_default(),
            buttons: None,
        },
    };
    html! {
        (note.banner())
        dl.facts {
            dt { (language.say("Licensee", "Lizenznehmer")) } dd { (subscription.license.get("licensee").unwrap_or("–")) }
            @if let Some(usage) = &usage { dt { (language.say("Usage", "Nutzung")) } dd { (usage) } }
            dt { (language.say("Expires", "Endet")) }
            dd { @match subscription.last_day { Some(ends) => { (localize(&Zone::default(), now, ends).render_short(language)) } None => { (language.say("never", "nie")) } } }
        }
        details {
            summary { (language.say("File contents", "Inhalt der Datei")) }
            dl.facts.entries { @for (name, value) in &subscription.license.entries { dt.code { (name) } dd { (value) } } }
        }
    }
}

fn usage_text(language: Language, (volume, used): (Volume, u64)) -> String {
    let (Volume::Tokens(limit) | Volume::Users(limit)) = volume;
    let (used_text, limit) = (language.number(used), language.number(limit));
    match volume {
        Volume::Tokens(_) => {
            say!(language, "{used_text} of {limit} active tokens", "{used_text} von {limit} aktiven Token")
        }
        Volume::Users(_) => say!(
            language,
            "{used_text} of {limit} users with a token",
            "{used_text} von {limit} Benutzern mit Token"
        ),
    }
}
