//! Renders the subscription's licensee, usage and expiry. No feature depends on a subscription.

use maud::{Html, html};
use tessera_core::configuration::subscription_file::Volume;
use tessera_core::decide::system::subscription::Subscription;
use tessera_core::time::UnixMillis;
use tessera_core::time::time_zone::Zone;
use tessera_texts::{Language, msg, say};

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
            Some(_) => language.say(msg::subscription_replace_subscription),
            None => language.say(msg::subscription_install_subscription),
        };
        html! {
            section {
                form.question.card.ask method="post" action=(PAGE) enctype="multipart/form-data" {
                    (hidden_input("csrf_token", self.csrf))
                    h2 { (title) }
                    (alert(self.problem))
                    div.field {
                        label for="license" { (language.say(msg::subscription_subscription_file)) }
                        input.input type="file" name="license" id="license" accept=".pem,.txt,.lic" aria-describedby="license-help";
                        span.help #license-help { (language.say(msg::subscription_text_file_came_with)) }
                    }
                    div.buttons {
                        button.button name="action" value="install" { (language.say(msg::subscription_install)) }
                        @if self.subscription.is_some() && !self.confirm_removal {
                            (button("stop", &format!("{PAGE}?ask=remove"), None, language.say(msg::subscription_remove_subscription)))
                        }
                    }
                }
            }
        }
    }

    fn removal_dialog(&self, language: Language) -> Html {
        let content = html! {
            h2 { (language.say(msg::subscription_remove_subscription_sentence)) }
            p.soft { (language.say(msg::subscription_no_features_affected_reinstall)) }
            (dialog_buttons(language, "stop", "remove", language.say(msg::common_remove_label), PAGE))
        };
        Form { action: PAGE, csrf: self.csrf }.wrap("question card ask", &content)
    }
}

fn empty_state(language: Language) -> Html {
    let note = Note {
        tone: Tone::Success,
        title: language.say(msg::subscription_no_subscription_required),
        text: language.say(msg::subscription_all_features_work_without),
        buttons: None,
    };
    note.banner()
}

fn details(language: Language, subscription: &Subscription, now: UnixMillis) -> Html {
    let usage = subscription.volume_usage.map(|usage| usage_text(language, usage));
    let impact = language.say(msg::subscription_logins_and_enrollment_not);
    let note = match &subscription.problem {
        Some(problem) => Note {
            tone: Tone::Warn,
            title: language.say(msg::subscription_subscription_not_valid),
            text: &say!(language, subscription_reason_problem_impact, problem, impact),
            buttons: None,
        },
        None => Note {
            tone: Tone::Success,
            title: language.say(msg::subscription_subscription_valid),
            text: usage.as_deref().unwrap_or_default(),
            buttons: None,
        },
    };
    html! {
        (note.banner())
        dl.facts {
            dt { (language.say(msg::subscription_licensee)) } dd { (subscription.license.get("licensee").unwrap_or("–")) }
            @if let Some(usage) = &usage { dt { (language.say(msg::subscription_usage)) } dd { (usage) } }
            dt { (language.say(msg::subscription_expires)) }
            dd { @match subscription.last_day { Some(ends) => { (localize(&Zone::default(), now, ends).render_short(language)) } None => { (language.say(msg::subscription_never)) } } }
        }
        details {
            summary { (language.say(msg::subscription_file_contents)) }
            dl.facts.entries { @for (name, value) in &subscription.license.entries { dt.code { (name) } dd { (value) } } }
        }
    }
}

fn usage_text(language: Language, (volume, used): (Volume, u64)) -> String {
    let (Volume::Tokens(limit) | Volume::Users(limit)) = volume;
    let (used_text, limit) = (language.number(used), language.number(limit));
    match volume {
        Volume::Tokens(_) => {
            say!(language, subscription_used_text_limit_active, used_text, limit)
        }
        Volume::Users(_) => say!(language, subscription_used_text_limit_users, used_text, limit),
    }
}
