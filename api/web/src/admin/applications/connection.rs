//! Renders an application's connection, and the settings to enter on its devices.

use maud::{Html, html};
use tessera_api_http::call::Call;
use tessera_api_http::language::Language;
use tessera_api_http::reply::Reply;
use tessera_api_http::say;
use tessera_core::configuration::radius_client::RadiusClientEntry;
use tessera_core::decide::system::applications::{ApplicationEntry, key_id};
use tessera_core::record::ApplicationKind;
use tessera_core::secret::SecretText;

use super::labels::{kind_label, warning};
use super::{LIST_URL, WRITE, oidc, task_page, url};
use crate::admin::context::AdminContext;
use crate::admin::forms::Editor;
use crate::components::form::url_encode;
use crate::components::status::StatusStyle;
use crate::components::{Icon, button, copyable_secret};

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
        let (application, may_write) = (&self.entry.application, self.ctx.has_right(WRITE));
        let (record, page) = (&application.record, url(application.name.as_str()));
        let (keys, addresses) = (&record.connection.keys, self.entry.addresses());
        html! {
            dl.facts {
                dt { (language.say("Type", "Typ")) } dd { (kind_label(language, record.kind)) }
                @if !record.is_linotp() { dt { "Realm" } dd { (record.realm) } }
                @if !addresses.is_empty() { dt { (language.say("Addresses", "Adressen")) } dd { (addresses.join(", ")) } }
                @for client in &self.entry.radius_clients {
                    dt { (language.say("RADIUS client", "RADIUS-Client")) }
                    dd {
                        (client.name)
                        @if client.addresses() != addresses { " · " (client.addresses().join(", ")) }
                        @if let Some(identifier) = &client.options.nas_identifier { " · NAS-Identifier " (identifier) }
                        @if let Some(host) = client.certificate() { " · TLS, " (host) }
                        @if let Some(realm) = client.record.realm.as_ref().filter(|_| record.is_linotp()) { " · Realm " (realm) }
                        @if client.options.records_accounting { " · " (language.say("Sessions recorded", "Sitzungen protokolliert")) }
                        @if client.record.allows_unsigned { " " (StatusStyle::Warn.badge(&language.say("Unsigned", "Unsigniert"))) }
                        @if may_write {
                            @let id = url_encode(client.name.as_str());
                            " · " a href={ (page) "?ask=client&id=" (id) } { (language.say("Secret and options…", "Secret und Optionen…")) }
                            " · " a href={ (page) "?ask=remove-client&id=" (id) } { (language.say("Remove…", "Entfernen…")) }
                            @if record.is_linotp() {
                                " · " a href={ (LIST_URL) "?ask=create&radius_clients=" (id) } { (language.say("Give it its own rules…", "Eigene Regeln festlegen…")) }
                            }
                        }
                    }
                }
                @if let Some(client) = application.oidc() { (oidc::facts(language, client)) }
                @for key in keys {
                    dt { (language.say("Key ID", "Schlüssel-ID")) }
                    dd {
                        span.code { (key_id(key)) } " · " (self.ctx.timestamp(self.call, key.created_at).render_long(language))
                        @if may_write { " · " a href={ (page) "?ask=revoke&id=" (key_id(key)) } { (language.say("Revoke…", "Widerrufen…")) } }
                    }
                }
                @for reply in &record.replies {
                    dt { (language.say("Reply for ", "Antwort für ")) (reply.group.as_ref().map_or(language.say("all", "alle"), |group| &group.name)) }
                    dd.code { (reply.attributes) }
                }
            }
            @if may_write && !record.is_radius() && !record.connection.is_public() && keys.len() < 2 {
                (Editor::open(self.call).form(&page, "", &html! { button.button name="action" value="add-key" { (language.say("Add a key", "Schlüssel hinzufügen")) } }))
            }
        }
    }

    pub(super) fn device_settings(&self, language: Language, has_key: bool) -> Html {
        let (kind, urls) = (self.kind(), node_urls(self.call));
        let is_tls = self.entry.radius_clients.first().and_then(RadiusClientEntry::certificate).is_some();
        html! {
            h2 { (language.say("Settings for the client", "Einstellungen für den Client")) }
            @if !matches!(kind, ApplicationKind::Radius | ApplicationKind::Oidc) && urls.iter().any(|url| url.starts_with("http:")) {
                (warning(language.say("Use HTTPS, or an attacker on the network can bypass authentication.",
                    "Verwenden Sie HTTPS, sonst kann ein Angreifer im Netz die Anmeldung umgehen.")))
            }
            @match kind {
                ApplicationKind::Radius => { (radius_settings(self.call, language, is_tls)) }
                ApplicationKind::Oidc => { (oidc::client_settings(language, self.entry)) }
                ApplicationKind::Pam => {
                    pre.code { "auth required pam_tessera.so url=" (urls.join(",")) " timeout=15" @if has_key { " key_file=" (KEY_FILE) } }
                    p.soft.small {
                        @if has_key { (language.say("Save the key in that file, readable only by root. ", "Speichern Sie den Schlüssel in dieser Datei, nur für root lesbar. ")) }
                        (language.say("For a private CA, add CA_file=. Keep a root session open until a login works.",
                            "Ergänzen Sie CA_file= für eine eigene CA. Lassen Sie eine root-Sitzung offen, bis die Anmeldung funktioniert."))
                    }
                }
                ApplicationKind::Api | ApplicationKind::Linotp => {
                    dl.facts {
                        dt { "URL" } dd.code { @for url in &urls { div { (url) "/validate/check" } } }
                        @if has_key { dt { (language.say("Header for the key", "Header für den Schlüssel")) } dd.code { "X-Tessera-Application-Key" } }
                        dt { (language.say("POST parameters", "POST-Parameter")) } dd.code { "user, pass" }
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
        ApplicationKind::Radius => say!(language, "Shared secret for {name}", "Shared Secret für {name}"),
        ApplicationKind::Oidc => say!(language, "Client secret for {name}", "Client-Secret für {name}"),
        ApplicationKind::Pam | ApplicationKind::Api | ApplicationKind::Linotp => {
            say!(language, "Key for {name}", "Schlüssel für {name}")
        }
    };
    let content = html! {
        div.note.good {
            (Icon::Key)
            h2 { (language.say("Copy it now. It will not be shown again.", "Jetzt kopieren. Der Wert wird nicht erneut angezeigt.")) }
            (copyable_secret(language, secret.expose()))
        }
        div.question { (settings) }
        p { (button("main", next_url, None, language.say("Done", "Fertig"))) }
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
            (warning(&say!(language, "RADIUS is not enabled on {node}. Set {option} in each node’s configuration.",
                "RADIUS ist auf {node} nicht aktiviert. Setzen Sie {option} in der Konfiguration jedes Knotens.")))
        }
        dl.facts {
            dt { (language.say("Servers", "Server")) } dd { (hosts.join(", ")) }
            @if let Some(listener) = listener {
                dt { "Port" } dd { (listener.port()) " (" (transport) ")" @if urls.len() > 1 { span.soft { (say!(language, " on {node}", " auf {node}")) } } }
            }
            dt { (language.say("Authentication", "Verfahren")) } dd { "PAP" }
            dt { "Timeout" } dd { (language.say("At least 15 seconds", "Mindestens 15 Sekunden")) }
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
