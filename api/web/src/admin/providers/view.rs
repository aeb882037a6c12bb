//! Renders the message providers in failover order.

use maud::{Html, html};
use tessera_core::decide::system::provider::ProviderUsage;
use tessera_core::message::provider_class::ProviderClass;
use tessera_core::record::Channel;
use tessera_texts::{Language, msg, say};

use super::fields::{channel_label, class_label, icon, purpose};
use crate::components::item_url::item_url;
use crate::components::status::StatusStyle;
use crate::components::{Icon, button};

#[derive(Clone, Debug)]
pub(crate) struct Row {
    pub(crate) channel: Channel,
    pub(crate) name: String,
    /// The provider class, or `None` if this version does not support the class.
    pub(crate) kind: Option<ProviderClass>,
    pub(crate) location: String,
    pub(crate) is_default: bool,
    pub(crate) used_by: Vec<ProviderUsage>,
}

impl Row {
    fn usage_badge(&self, language: Language) -> Html {
        match (self.is_default, self.used_by.is_empty()) {
            (true, _) => StatusStyle::Healthy.badge(&language.say(msg::common_default)),
            (false, false) => StatusStyle::Healthy.badge(&language.say(msg::provider_used_by_policy)),
            (false, true) => StatusStyle::Off.badge(&language.say(msg::provider_not_used)),
        }
    }
}

pub(crate) fn url(channel: Channel, name: &str) -> String {
    item_url(&format!("/manage/messages/{}", channel.name()), name)
}

#[derive(Clone, Debug)]
pub(crate) struct ProvidersPage<'a> {
    pub(crate) rows: &'a [Row],
    pub(crate) may_write: bool,
}

impl ProvidersPage<'_> {
    pub(crate) fn render(&self, language: Language) -> Html {
        html! {
            div.work.person {
                div.head { h1 { (language.say(msg::common_messages)) } }
                p.soft { (language.say(msg::provider_providers_deliver_codes_for)) }
                @for channel in Channel::ALL { (self.section(language, channel)) }
            }
        }
    }

    fn section(&self, language: Language, channel: Channel) -> Html {
        let rows: Vec<&Row> = self.rows.iter().filter(|row| row.channel == channel).collect();
        let add = html! {
            @if self.may_write {
                (button("", &format!("/manage/messages/{}/new", channel.name()), Some(Icon::Plus), language.say(msg::common_add)))
            }
        };
        html! {
            section aria-labelledby=(channel.name()) {
                div.head { h2 id=(channel.name()) { (channel_label(channel, language)) } (add) }
                @if rows.is_empty() {
                    p.soft { (language.say(msg::provider_none_yet)) (purpose(channel, language)) }
                } @else {
                    ol.card.items.providers { @for row in rows { (item(language, row)) } }
                }
            }
        }
    }
}

fn item(language: Language, row: &Row) -> Html {
    html! {
        li {
            (icon(row.channel))
            div {
                h3 { a href=(url(row.channel, &row.name)) { (row.name) } }
                p.soft {
                    @if let Some(kind) = row.kind { (class_label(kind, language)) }
                    @if !row.location.is_empty() { ", " (row.location) }
                }
                @for usage in &row.used_by {
                    p.soft.small { (language.say(msg::provider_policy)) (usage.policy) (usage_condition_label(language, usage)) }
                }
            }
            (row.usage_badge(language))
        }
    }
}

/// Describes when a policy falls back to this provider.
fn usage_condition_label(language: Language, usage: &ProviderUsage) -> String {
    usage
        .predecessor
        .as_ref()
        .map(|after| say!(language, provider_if_after_cannot_reached, after))
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn channel_without_providers_shows_an_explanation() {
        let row = Row {
            channel: Channel::Sms,
            name: "gateway".to_owned(),
            kind: Some(ProviderClass::HttpSms),
            location: "sms.example.com".to_owned(),
            is_default: false,
            used_by: vec![ProviderUsage { policy: "texts".into(), predecessor: Some("main".into()) }],
        };
        let page = ProvidersPage { rows: &[row], may_write: false }.render(Language::En).into_string();
        assert!(page.contains("Policy texts, if main cannot be reached"), "{page}");
        assert!(page.contains(purpose(Channel::Voice, Language::En)));
        assert!(!page.contains(purpose(Channel::Sms, Language::En)) && !page.contains("/new"));
    }
}
