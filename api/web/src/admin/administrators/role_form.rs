//! The form fields that select a role, its realms and a holder from a directory.

use tessera_core::configuration::Configuration;
use tessera_core::decide::admins::roles::{RoleEntry, RoleHolder, RoleParams};
use tessera_core::policy::role::Role;
use tessera_core::resolver::resolver_name::{ADMIN_REALM, LOCAL_ADMIN_RESOLVER};

use crate::components::role::role_label;
use crate::components::{GroupPicker, checkbox, select_field, text_field};
use crate::prelude::*;

const ALL_REALMS: &str = "*";

#[derive(Clone, Debug)]
pub(crate) struct RoleForm {
    pub(super) holder: RoleHolder,
    pub(super) groups: GroupPicker,
    role: Option<Role>,
    realms: Vec<String>,
    available_realms: Vec<String>,
    pub(super) available_resolvers: Vec<String>,
}

impl RoleForm {
    pub(super) fn read(params: &Params, configuration: &Configuration) -> Self {
        let realms = configuration.realms.keys().map(ToString::to_string);
        let resolvers = configuration.resolvers.keys().map(ToString::to_string);
        Self {
            groups: GroupPicker::default(),
            holder: RoleHolder {
                username: params.get_owned("username"),
                group: params.get_owned("group"),
                resolver: params.get_owned("resolver"),
                api_key: params.get_owned("api_key"),
            },
            role: Role::ASSIGNABLE.into_iter().find(|role| params.text("role") == Some(role.name())),
            realms: params.list("realms"),
            available_realms: realms.filter(|name| name != ADMIN_REALM).collect(),
            available_resolvers: resolvers.filter(|name| name != LOCAL_ADMIN_RESOLVER).collect(),
        }
    }

    pub(super) fn preselect(&mut self, entry: &RoleEntry) {
        self.role = Some(entry.role);
        self.realms = entry.realms.iter().map(ToString::to_string).collect();
        if self.realms.is_empty() {
            self.realms.push(ALL_REALMS.to_owned());
        }
    }

    /// Returns the selection. No field has a default, so that an incomplete form grants nothing.
    pub(super) fn selection(&self, language: Language) -> Result<RoleParams, Refusal> {
        let problem = |text| Refusal::Invalid(language.say(text).into());
        let role = self.role.ok_or_else(|| problem(msg::admin_choose_role))?;
        let has_all = self.realms.iter().any(|realm| realm == ALL_REALMS);
        if role != Role::Owner && (self.realms.is_empty() || (has_all && self.realms.len() > 1)) {
            return Err(problem(msg::admin_choose_either_all_realms));
        }
        Ok(RoleParams {
            name: Some(role.name().to_owned()),
            realms: (role != Role::Owner).then(|| self.realms.clone()),
        })
    }

    pub(super) fn role_fields(&self, language: Language) -> Html {
        let realm = |name: &str, label| {
            checkbox("realms[]", name, self.realms.iter().any(|realm| realm == name), label)
        };
        html! {
            fieldset.roles {
                legend.label { (language.say(msg::common_role)) }
                @for (role, text) in DESCRIPTIONS {
                    label.tick {
                        input type="radio" name="role" value=(role.name()) checked[self.role == Some(role)] required;
                        span { b { (role_label(language, role)) } " " span.soft { (language.say(text)) } }
                    }
                }
            }
            fieldset {
                legend.label { (language.say(msg::common_realms)) }
                (realm(ALL_REALMS, language.say(msg::common_all_realms)))
                @for name in &self.available_realms { (realm(name, name)) }
                p.soft.small { (language.say(msg::admin_audit_log_settings_and)) }
            }
        }
    }

    pub(super) fn directory_fields(&self, language: Language) -> Html {
        let RoleHolder { username, group, resolver, .. } = &self.holder;
        let options: Vec<(&str, &str)> =
            self.available_resolvers.iter().map(|name| (&**name, &**name)).collect();
        let alternative = language.say(msg::admin_for_single_user_instead);
        html! {
            (select_field("resolver", language.say(msg::admin_resolver), &options, resolver.as_deref().unwrap_or_default()))
            (field("group", language.say(msg::common_group), "", None,
                &self.groups.input(language, "group", group.as_deref().unwrap_or_default())))
            (text_field("username", language.say(msg::common_username), alternative, username.as_deref().unwrap_or_default()))
        }
    }
}

const DESCRIPTIONS: [(Role, Label); 4] = [
    (Role::Owner, msg::admin_can_do_everything_in),
    (Role::Administrator, msg::admin_manages_and_imports_tokens),
    (Role::HelpDesk, msg::admin_unlocks_replaces_and_enrolls),
    (Role::Auditor, msg::admin_views_tokens_users_reports),
];
