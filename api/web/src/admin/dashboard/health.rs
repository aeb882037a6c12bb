//! Renders the health of nodes, resolvers and providers, and the doctor's findings.

use tessera_core::decide::system::doctor::Finding;
use tessera_core::record::Channel;

use super::card::{card, empty_note};
use crate::admin::doctor::severity_badge;
use crate::admin::providers;
use crate::admin::resolvers::view::resolver_url;
use crate::admin::settings::view::Tab;
use crate::components::loaded::{Loaded, pending_link};
use crate::layout::{Health, Section};
use crate::prelude::*;

const FINDINGS_MAX: usize = 4;

/// The services that the administrator may see.
pub(super) struct Services {
    pub(super) cluster: Option<Health>,
    /// Each resolver's name and whether it is reachable, or `None` while it is being probed.
    pub(super) resolvers: Vec<(String, Option<bool>)>,
    /// Each provider and whether its last delivery succeeded. `None` if this node has not used the provider since the
    /// node started or the provider changed.
    pub(super) providers: Vec<(Channel, String, Option<bool>)>,
}

impl Services {
    pub(super) fn render(&self, language: Language) -> Html {
        let has_external = !self.resolvers.is_empty() || !self.providers.is_empty();
        if self.cluster.is_none() && !has_external {
            return html! {};
        }
        let item = |icon: Icon, name: &str, url: &str, state: Html| html! { li.entry { a.kind href=(url) { (icon) (name) } (state) } };
        let badge = |style: StatusStyle, text| style.badge(&language.say(text));
        let resolver_state = |is_reachable| match is_reachable {
            Some(true) => badge(StatusStyle::Healthy, msg::common_reachable),
            Some(false) => badge(StatusStyle::Error, msg::common_unreachable),
            None => pending_link(language),
        };
        let provider_state = |succeeded| match succeeded {
            Some(true) => badge(StatusStyle::Healthy, msg::dashboard_delivering),
            Some(false) => badge(StatusStyle::Error, msg::dashboard_last_delivery_failed),
            None => badge(StatusStyle::Off, msg::dashboard_not_used_here_yet),
        };
        let content = html! {
            ul.divided {
                @if let Some(health) = self.cluster {
                    (item(Icon::CLUSTER, language.say(msg::common_nodes), Section::Cluster.url(), node_state(language, health)))
                }
                @for (name, is_reachable) in &self.resolvers {
                    (item(Icon::DATABASE, name, &resolver_url(name), resolver_state(*is_reachable)))
                }
                @for (channel, name, succeeded) in &self.providers {
                    (item(Icon::MESSAGE, name, &providers::view::url(*channel, name), provider_state(*succeeded)))
                }
            }
            @if has_external { p.soft.small { (language.say(msg::dashboard_as_seen_from_node)) } }
        };
        card("health", language.say(msg::dashboard_system_health), &content)
    }
}

fn node_state(language: Language, health: Health) -> Html {
    let Health { nodes, reachable_nodes, .. } = health;
    let style = match health.failure_tolerance {
        None => StatusStyle::Error,
        Some(_) if health.has_warnings || reachable_nodes < nodes => StatusStyle::Warn,
        Some(_) => StatusStyle::Healthy,
    };
    let warnings = if health.has_warnings { language.say(msg::dashboard_warnings) } else { "" };
    style.badge(&say!(language, dashboard_reachable_nodes_nodes_online, reachable_nodes, nodes, warnings))
}

pub(super) fn findings_card(language: Language, findings: &Loaded<Vec<Finding>>) -> Html {
    let content = findings.render(language, |findings| {
        if findings.is_empty() {
            return empty_note(language.say(msg::common_no_weaknesses_found));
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
            p { a href=(Tab::Doctor.url()) { (say!(language, dashboard_all_findings_and_their, count)) } }
        }
    });
    card("findings", language.say(msg::dashboard_doctor_findings), &content)
}
