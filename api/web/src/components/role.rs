//! Labels for roles and their holders.

use tessera_core::policy::role::{Holder, Role};
use tessera_texts::{Language, msg, say};

pub(crate) const fn role_label(language: Language, role: Role) -> &'static str {
    language.say(match role {
        Role::Owner => msg::role_owner,
        Role::Administrator => msg::common_administrator,
        Role::HelpDesk => msg::role_help_desk,
        Role::Auditor => msg::role_auditor,
        Role::Custom => msg::role_custom,
    })
}

pub(crate) fn holder_label(language: Language, holder: &Holder) -> String {
    match holder {
        Holder::Local(login) => login.clone(),
        Holder::User { resolver, login: name } | Holder::Group { resolver, group: name, .. } => {
            format!("{name} ({resolver})")
        }
        Holder::Resolver(resolver) => say!(language, role_all_users_resolver, resolver),
        Holder::ApiKey(name) => say!(language, common_api_key_name, name),
    }
}
