//! Renders an application's connection, and the settings to enter on its devices.

use tessera_core::configuration::radius_client::RadiusClientEntry;
use tessera_core::decide::system::applications::{ApplicationEntry, key_id};
use tessera_core::record::ApplicationKind;

use super::labels::{kind_label, warning};
use super::{LIST_URL, oidc, saml, task_page, url};
use crate::admin::context::AdminContext;
use crate::admin::forms::Editor;
use crate::components::copyable_secret;
use crate::prelude::*;

const KEY_FILE: &str = "/etc/security/tessera.key";

pub(super) struct Connection<'a> {
    pub(super) call: &'a Call,
    pub(super) ctx: &'a AdminContext,
    pub(super) entry: &'a ApplicationEntry,
}

impl Connection<'_> {
    pub(super) fn secret_page(&self, secret: &SecretText) -> Reply {
        let (kind, name) = (self.kind(), self.entry.application.name.as_str());
        secret_page(self.ctx, kind, name, secret, &self.device_settings(self.ctx.language, true), &url(name))
    }

    /// An application with LinOTP's rules can be connected by RADIUS, too.
    fn kind(&self) -> ApplicationKind {
        let record = &self.entry.application.record;
        if record.is_radius() { ApplicationKind::Radius } else { record.kind }
    }

    pub(super) fn render(&self, language: Language) -> Html {
        let (application, may_write) = (&self.entry.application, self.ctx.may_write());
        let (record, page) = (&application.record, url(application.name.as_str()));
        let (keys, addresses) = (&record.connection.keys, self.entry.addresses());
        html! {
            dl.facts {
                dt { (language.say(msg::common_type)) } dd { (kind_label(language, record.kind)) }
                @if !record.is_linotp() { dt { (language.say(msg::common_realm)) } dd { (record.realm) } }
                @if !addresses.is_empty() { dt { (language.say(msg::common_addresses)) } dd { (addresses.join(", ")) } }
                @for client in &self.entry.radius_clients {
                    dt { (language.say(msg::app_radius_client)) }
                    dd {
                        (client.name)
                        @if client.addresses() != addresses { " · " (client.addresses().join(", ")) }
                        @if let Some(identifier) = &client.options.nas_identifier { " · NAS-Identifier " (identifier) }
                        @if let Some(host) = client.certificate() { " · TLS, " (host) }
                        @if let Some(realm) = client.record.realm.as_ref().filter(|_| record.is_linotp()) { " · Realm " (realm) }
                        @if client.options.records_accounting { " · " (language.say(msg::app_sessions_recorded)) }
                        @if client.record.allows_unsigned { " " (StatusStyle::Warn.badge(&language.say(msg::app_unsigned))) }
                        @if may_write {
                            @let id = url_encode(client.name.as_str());
                            " · " a href={ (page) "?ask=client&id=" (id) } { (language.say(msg::app_secret_and_options)) }
                            " · " a href={ (page) "?ask=remove-client&id=" (id) } { (language.say(msg::common_remove)) }
                            @if record.is_linotp() {
                                " · " a href={ (LIST_URL) "?ask=create&radius_clients=" (id) } { (language.say(msg::app_give_own_rules)) }
                            }
                        }
                    }
                }
                @if let Some(client) = application.oidc() { (oidc::facts(language, client)) }
                @if let Some((client, service)) = application.saml() { (saml::facts(language, client, service)) }
                @for key in keys {
                    dt { (language.say(msg::app_key_id)) }
                    dd {
                        span.code { (key_id(key)) } " · " (self.ctx.time(key.created_at))
                        @if may_write { " · " a href={ (page) "?ask=revoke&id=" (key_id(key)) } { (language.say(msg::common_revoke)) } }
                    }
                }
                @for reply in &record.replies {
                    dt { (language.say(msg::app_reply_for)) (reply.group.as_ref().map_or(language.say(msg::app_all), |group| &group.name)) }
                    dd.code { (reply.attributes) }
                }
            }
            @if may_write && !record.is_radius() && !record.needs_no_key() && keys.len() < 2 {
                (Editor::open(self.call).form(&page, "", &html! { button.button name="action" value="add-key" { (language.say(msg::app_add_key)) } }))
            }
        }
    }

    pub(super) fn device_settings(&self, language: Language, has_key: bool) -> Html {
        let (kind, urls) = (self.kind(), node_urls(self.call));
        let is_tls = self.entry.radius_clients.first().and_then(RadiusClientEntry::certificate).is_some();
        html! {
            h2 { (language.say(msg::app_settings_for_client)) }
            @if kind != ApplicationKind::Radius && !kind.is_web() && urls.iter().any(|url| url.starts_with("http:")) {
                (warning(language.say(msg::app_use_https_or_attacker)))
            }
            @match kind {
                ApplicationKind::Radius => { (radius_settings(self.call, language, is_tls)) }
                ApplicationKind::Oidc => { (oidc::client_settings(language, self.entry)) }
                ApplicationKind::Saml => { (saml::service_settings(language, self.entry)) }
                ApplicationKind::Pam => {
                    pre.code { "auth required pam_tessera.so url=" (urls.join(",")) " timeout=15" @if has_key { " key_file=" (KEY_FILE) } }
                    p.soft.small {
                        @if has_key { (language.say(msg::app_save_key_in_file)) }
                        (language.say(msg::app_for_private_ca_add))
                    }
                }
                ApplicationKind::Api | ApplicationKind::Linotp => {
                    dl.facts {
                        dt { "URL" } dd.code { @for url in &urls { div { (url) "/validate/check" } } }
                        @if has_key { dt { (language.say(msg::app_header_for_key)) } dd.code { "X-Tessera-Application-Key" } }
                        dt { (language.say(msg::app_post_parameters)) } dd.code { "user, pass" }
                    }
                }
            }
        }
    }
}

/// Renders a newly generated secret or key. This is the only time that it is shown.
pub(super) fn secret_page(
    ctx: &AdminContext,
    kind: ApplicationKind,
    name: &str,
    secret: &SecretText,
    settings: &Html,
    next_url: &str,
) -> Reply {
    let language = ctx.language;
    let title = match kind {
        ApplicationKind::Radius => say!(language, app_shared_secret_for_name, name),
        ApplicationKind::Oidc | ApplicationKind::Saml => say!(language, app_client_secret_for_name, name),
        ApplicationKind::Pam | ApplicationKind::Api | ApplicationKind::Linotp => {
            say!(language, app_key_for_name, name)
        }
    };
    let content = html! {
        div.note.good {
            (Icon::KEY)
            h2 { (language.say(msg::app_copy_now_will_not)) }
            (copyable_secret(language, secret.expose()))
        }
        div.question { (settings) }
        p { (button("main", next_url, None, language.say(msg::common_done))) }
    };
    task_page(ctx, &title, &content)
}

/// Ports are not replicated, so only this node's are known.
pub(super) fn radius_settings(call: &Call, language: Language, is_tls: bool) -> Html {
    let (node, radius, urls) = (call.shared.node.name(), &call.shared.node.config().radius, node_urls(call));
    let (listener, transport, option) = match is_tls {
        true => (radius.tls.as_ref().map(|(address, _)| *address), "TLS", "radius.tls_listen"),
        false => (radius.listen, "UDP", "radius.listen"),
    };
    let mut hosts: Vec<&str> = urls.iter().map(|url| host_of(url)).collect();
    hosts.dedup();
    html! {
        @if listener.is_none() {
            (warning(&say!(language, app_radius_not_enabled_on, node, option)))
        }
        dl.facts {
            dt { (language.say(msg::common_servers)) } dd { (hosts.join(", ")) }
            @if let Some(listener) = listener {
                dt { (language.say(msg::field_port)) } dd { (listener.port()) " (" (transport) ")" @if urls.len() > 1 { span.soft { (say!(language, app_on_node, node)) } } }
            }
            dt { (language.say(msg::app_authentication)) } dd { "PAP" }
            dt { (language.say(msg::field_timeout_label)) } dd { (language.say(msg::app_at_least_15_seconds)) }
        }
    }
}

fn node_urls(call: &Call) -> Vec<String> {
    call.shared.node.store().status().members.into_values().map(|member| member.api_url).collect()
}

fn host_of(url: &str) -> &str {
    let authority = url.split('/').nth(2).unwrap_or(url);
    let host =
        authority.rsplit_once(':').filter(|_| !authority.ends_with(']')).map_or(authority, |(host, _)| host);
    host.trim_matches(['[', ']'])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_host_of_a_node() {
        let urls =
            ["https://otp1.example:7480/otp", "https://otp1.example", "http://[::1]:7480", "http://[::1]"];
        assert_eq!(urls.map(host_of), ["otp1.example", "otp1.example", "::1", "::1"]);
    }
}
