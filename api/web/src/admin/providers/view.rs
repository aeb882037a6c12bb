//! Renders the message providers in failover order.

use serde_json::Value;
use tessera_core::decide::system::provider::ListedProvider;
use tessera_core::message::provider_class::ProviderClass;
use tessera_core::record::Channel;

use super::fields::{channel_label, class_label, fields_of, icon, purpose};
use crate::admin::context::AdminContext;
use crate::components::item_url::item_url;
use crate::components::more;
use crate::prelude::*;

pub(crate) fn url(channel: Channel, name: &str) -> String {
    item_url(&format!("/manage/messages/{}", channel.name()), name)
}

pub(crate) fn render(ctx: &AdminContext, providers: &[ListedProvider]) -> Html {
    html! {
        div.work.person {
            div.head { h1 { (ctx.say(msg::common_messages)) } }
            p.soft { (ctx.say(msg::provider_providers_deliver_codes_for)) }
            @for channel in Channel::ALL {
                // Only LinOTP's app needs a push provider.
                @if channel != Channel::Push || ctx.has_linotp_callers || providers.iter().any(|row| row.channel == channel) {
                    (section(ctx, providers, channel))
                } @else { (more(ctx.language, false, &section(ctx, providers, channel))) }
            }
        }
    }
}

fn section(ctx: &AdminContext, providers: &[ListedProvider], channel: Channel) -> Html {
    let rows: Vec<_> = providers.iter().filter(|row| row.channel == channel).collect();
    let add = html! {
        @if ctx.may_write() {
            (button("", &format!("/manage/messages/{}/new", channel.name()), Some(Icon::PLUS), ctx.say(msg::common_add)))
        }
    };
    html! {
        section aria-labelledby=(channel.name()) {
            div.head { h2 id=(channel.name()) { (channel_label(channel, ctx.language)) } (add) }
            @if rows.is_empty() {
                p.soft { (ctx.say(msg::provider_none_yet)) (purpose(channel, ctx.language)) }
            } @else {
                ol.card.items.providers { @for row in rows { (item(ctx.language, row)) } }
            }
        }
    }
}

fn item(language: Language, row: &ListedProvider) -> Html {
    let location =
        kind(row).zip(config(row)).map(|(kind, config)| location(kind, &config)).unwrap_or_default();
    let (style, usage) = match (row.view.is_default, row.used_by.is_empty()) {
        (true, _) => (StatusStyle::Healthy, msg::common_default),
        (false, false) => (StatusStyle::Healthy, msg::provider_used_by_policy),
        (false, true) => (StatusStyle::Off, msg::provider_not_used),
    };
    html! {
        li {
            (icon(row.channel))
            div {
                h3 { a href=(url(row.channel, row.name.as_str())) { (row.name.as_str()) } }
                p.soft {
                    @if let Some(kind) = kind(row) { (class_label(kind, language)) }
                    @if !location.is_empty() { ", " (location) }
                }
                @for usage in &row.used_by {
                    p.soft.small {
                        (language.say(msg::provider_policy)) (usage.policy)
                        @if let Some(after) = &usage.predecessor { (say!(language, provider_if_after_cannot_reached, after)) }
                    }
                }
            }
            (style.badge(&language.say(usage)))
        }
    }
}

pub(super) fn kind(provider: &ListedProvider) -> Option<ProviderClass> {
    ProviderClass::find(provider.channel, &provider.view.class)
}

pub(super) fn config(provider: &ListedProvider) -> Option<Value> {
    serde_json::from_str(provider.view.config.as_ref()?).ok()
}

/// Returns the provider's host or path, taken from its first setting. URLs are reduced to host and port.
fn location(kind: ProviderClass, config: &Value) -> String {
    let first = fields_of(kind)
        .next()
        .map(|field| config.get(field.key).and_then(Value::as_str).unwrap_or(field.default_value()));
    let first = first.unwrap_or_default();
    let Some((_, rest)) = first.split_once("://") else { return first.to_owned() };
    let host = rest.split(['/', '?']).next().unwrap_or_default();
    host.rsplit('@').next().unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tessera_core::decide::system::provider::{ProviderUsage, ProviderView};

    use super::*;

    #[test]
    fn channel_without_providers_shows_an_explanation() {
        let config = Some(r#"{"URL": "https://sms.example.com/"}"#.to_owned());
        let row = ListedProvider {
            channel: Channel::Sms,
            name: "gateway".into(),
            view: ProviderView {
                class: "HttpSMSProvider".to_owned(),
                timeout: String::new(),
                config,
                is_default: false,
            },
            used_by: vec![ProviderUsage { policy: "texts".into(), predecessor: Some("main".into()) }],
        };
        let page = render(&AdminContext::with_rights(Language::En, &[]), &[row]).into_string();
        assert!(page.contains("Policy texts, if main cannot be reached"), "{page}");
        assert!(page.contains(purpose(Channel::Voice, Language::En)));
        assert!(!page.contains(purpose(Channel::Sms, Language::En)) && !page.contains("/new"));
    }

    #[test]
    fn list_shows_hosts_without_credentials() {
        for (kind, config, expected) in [
            (
                ProviderClass::HttpSms,
                json!({"URL": "https://me:x@sms.example:8443/send?key=1"}),
                "sms.example:8443",
            ),
            (ProviderClass::SmtpEmail, json!({"SMTP_SERVER": "mail.example"}), "mail.example"),
            (ProviderClass::TwilioSms, json!({}), "api.twilio.com"),
            (ProviderClass::FileSms, json!({}), ""),
        ] {
            assert_eq!(location(kind, &config), expected);
        }
    }
}
