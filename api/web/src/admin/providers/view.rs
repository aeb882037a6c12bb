//! Renders the message providers in failover order.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::system::provider::Need;
use tessera_core::message::class::ProviderClass;
use tessera_core::record::Channel;

use super::fields::channel_label;
use super::fields::class_label;
use super::fields::icon;
use super::fields::purpose;
use crate::components::form::encoded;
use crate::components::status::StatusStyle;
use crate::components::{Icon, button};

#[derive(Clone, Debug)]
pub(crate) struct Row {
    pub(crate) channel: Channel,
    pub(crate) name: String,
    /// `None` if this version does not support the class.
    pub(crate) kind: Option<ProviderClass>,
    pub(crate) place: String,
    pub(crate) is_default: bool,
    pub(crate) needs: Vec<Need>,
}

impl Row {
    fn use_of(&self, language: Language) -> Markup {
        match (self.is_default, self.needs.is_empty()) {
            (true, _) => StatusStyle::Well.state(&language.say("Default", "Standard")),
            (false, false) => StatusStyle::Well.state(&language.say("Used by policy", "Per Richtlinie")),
            (false, true) => StatusStyle::Off.state(&language.say("Not used", "Unbenutzt")),
        }
    }
}

pub(crate) fn address(channel: Channel, name: &str) -> String {
    format!("/manage/messages/{}/{}", channel.name(), encoded(name))
}

#[derive(Clone, Debug)]
pub(crate) struct ProvidersPage<'a> {
    pub(crate) rows: &'a [Row],
    pub(crate) may_write: bool,
}

impl ProvidersPage<'_> {
    pub(crate) fn show(&self, language: Language) -> Markup {
        html! {
            div.work.person {
                div.head { h1 { (language.say("Messages", "Nachrichten")) } }
                p.soft { (language.say("Providers that deliver codes. For each channel, the first provider is tried first.",
                    "Anbieter für den Versand von Codes. Je Kanal wird der oberste zuerst verwendet.")) }
                @for channel in Channel::ALL { (self.section(language, channel)) }
            }
        }
    }

    fn section(&self, language: Language, channel: Channel) -> Markup {
        let rows: Vec<&Row> = self.rows.iter().filter(|row| row.channel == channel).collect();
        let add = html! {
            @if self.may_write {
                (button("", &format!("/manage/messages/{}/new", channel.name()), Some(Icon::Plus), language.say("Add", "Hinzufügen")))
            }
        };
        html! {
            section aria-labelledby=(channel.name()) {
                div.head { h2 id=(channel.name()) { (channel_label(channel, language)) } (add) }
                @if rows.is_empty() {
                    p.soft { (language.say("None yet. ", "Noch keiner. ")) (purpose(channel, language)) }
                } @else {
                    ol.card.items.providers { @for row in rows { (item(language, row)) } }
                }
            }
        }
    }
}

fn item(language: Language, row: &Row) -> Markup {
    html! {
        li {
            (icon(row.channel))
            div {
                h3 { a href=(address(row.channel, &row.name)) { (row.name) } }
                p.soft {
                    @if let Some(kind) = row.kind { (class_label(kind, language)) }
                    @if !row.place.is_empty() { ", " (row.place) }
                }
                @for need in &row.needs {
                    p.soft.small { (language.say("Policy ", "Richtlinie ")) (need.policy) (condition(language, need)) }
                }
            }
            (row.use_of(language))
        }
    }
}

/// Describes when a policy falls back to this provider.
fn condition(language: Language, need: &Need) -> String {
    let text =
        |after| say!(language, ", if {after} cannot be reached", ", falls {after} nicht erreichbar ist");
    need.after.as_ref().map(text).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_type_without_provider_says_what_one_is_good_for() {
        let row = Row {
            channel: Channel::Sms,
            name: "gateway".to_owned(),
            kind: Some(ProviderClass::HttpSms),
            place: "sms.example.com".to_owned(),
            is_default: false,
            needs: vec![Need { policy: "texts".into(), after: Some("main".into()) }],
        };
        let page = ProvidersPage { rows: &[row], may_write: false }.show(Language::English).into_string();
        assert!(page.contains("Policy texts, if main cannot be reached"), "{page}");
        assert!(page.contains(purpose(Channel::Voice, Language::English)));
        assert!(!page.contains(purpose(Channel::Sms, Language::English)) && !page.contains("/new"));
    }
}
