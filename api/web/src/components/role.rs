//! Labels for roles and their holders.

use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::policy::role::{Holder, Role};

pub(crate) const fn role_label(language: Language, role: Role) -> &'static str {
    match role {
        Role::Owner => language.say("Owner", "Inhaber"),
        Role::Administrator => "Administrator",
        Role::HelpDesk => language.say("Help desk", "Helpdesk"),
        Role::Auditor => "Auditor",
        Role::Custom => language.say("Custom", "Individuell"),
    }
}

pub(crate) fn holder_label(language: Language, holder: &Holder) -> String {
    match holder {
        Holder::Local(login) => login.clone(),
        Holder::User { resolver, login: name } | Holder::Group { resolver, group: name, .. } => {
            format!("{name} ({resolver})")
        }
        Holder::Resolver(resolver) => {
            say!(language, "All users of {resolver}", "Alle Benutzer aus {resolver}")
        }
        Holder::ApiKey(name) => say!(language, "API key {name}", "API-Schlüssel {name}"),
    }
}
