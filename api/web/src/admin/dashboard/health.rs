//! Renders the health of nodes, resolvers and providers, and the doctor's findings.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::system::doctor::Finding;
use tessera_core::record::Channel;

use super::card::{card, empty_note};
use crate::admin::doctor::view::severity_badge;
use crate::admin::providers;
use crate::admin::resolvers::view::resolver_url;
use crate::admin::settings::view::Tab;
use crate::components::Icon;
use crate::components::loaded::{Loaded, pending_link};
use crate::components::status::StatusStyle;
use crate::layout::{Health, Section};

const FINDINGS_MAX: usize = 4;

pub(super) struct ProviderHealth {
    pub(super) channel: Channel,
    pub(super) name: String,
    /// Whether the last delivery succeeded. `None` if this node has not used the provider since the node started or the
    /// provider changed.
    pub(super) last_delivery_succeeded: Option<bool>,
}

/// The services that the administrator may see.
pub(super) struct Services {
    pub(super) cluster: Option<Health>,
    /// Each resolver's name and whether it is reachable, or `None` while it is being probed.
    pub(super) resolvers: Vec<(String, Option<bool>)>,
    pub(super) providers: Vec<ProviderHealth>,
}

impl Services {
    pub(super) fn render(&self, language: Language) -> Html {
        let has_external = !self.resolvers.is_empty() || !self.providers.is_empty();
        if self.cluster.is_none() && !has_external {
            return html! {};
        }
        let item = |icon: Icon, name: &str, url: &str, state: Html| html! { li.entry { a.kind href=(url) { (icon) (name) } (state) } };
        let badge = |style: StatusStyle, english, german| style.badge(&language.say(english, german));
        let resolver_state = |is_reachable| match is_reachable {
            Some(true) => badge(StatusStyle::Healthy, "Reachable", "Erreichbar"),
            Some(false) => badge(StatusStyle::Error, "Unreachable", "Nicht erreichbar"),
            None => pending_link(language),
        };
        let provider_state = |succeeded| match succeeded {
            Some(true) => badge(StatusStyle::Healthy, "Delivering", "Versand läuft"),
            Some(false) => badge(StatusStyle::Error, "Last delivery failed", "Versand fehlgeschlagen"),
            None => badge(StatusStyle::Off, "Not used here yet", "Hier noch ungenutzt"),
        };
        let content = html! {
            ul.divided {
                @if let Some(health) = self.cluster {
                    (item(Icon::Cluster, language.say("Nodes", "Knoten"), Section::Cluster.url(), node_state(language, health)))
                }
                @for (name, is_reachable) in &self.resolvers {
                    (item(Icon::Database, name, &resolver_url(name), resolver_state(*is_reachable)))
                }
                @for provider in &self.providers {
                    @let url = providers::view::url(provider.channel, &provider.name);
                    (item(Icon::Message, &provider.name, &url, provider_state(provider.last_delivery_succeeded)))
                }
            }
            @if has_external { p.soft.small { (language.say("As seen from this node.", "Aus Sicht dieses Knotens.")) } }
        };
        card("health", language.say("System health", "Systemzustand"), &content)
    }
}

fn node_state(language: Language, health: Health) -> Html {
    let Health { nodes, reachable_nodes, .. } = health;
    let style = match health.failure_tolerance {
        None => StatusStyle::Error,
        Some(_) if health.has_warnings || reachable_nodes < nodes => StatusStyle::Warn,
        Some(_) => StatusStyle::Healthy,
    };
    let warnings = if health.has_warnings { language.say(", warnings", ", Warnungen") } else { "" };
    style.badge(&say!(
        language,
        "{reachable_nodes} of {nodes} online{warnings}",
        "{reachable_nodes} von {nodes} online{warnings}"
    ))
}

pub(super) fn findings_card(language: Language, findings: &Loaded<Vec<Finding>>) -> Html {
    let content = findings.render(language, |findings| {
        if findings.is_empty() {
            return empty_note(language.say("No weaknesses found.", "Keine Schwachstellen gefunden."));
        }
        let count = findings.len();
        html! {
            ul.divided {
                @for finding in findings.iter().take(FINDINGS_MAX) {
                    li.finding {
                        (severity_badge(language, finding))
                        p { (language.localize(&finding.message)) }
                    }
                }
            }
            p { a href=(Tab::Doctor.url()) { (say!(language, "All findings and their fixes ({count})", "Alle Befunde mit Lösung ({count})")) } }
        }
    });
    card("findings", language.say("Doctor findings", "Befunde der Diagnose"), &content)
}
