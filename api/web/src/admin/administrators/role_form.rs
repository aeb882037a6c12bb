//! The form fields that select a role, its realms and a holder from a directory.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::params::Params;
use tessera_api_ops::role_params::holder;
use tessera_core::configuration::Configuration;
use tessera_core::decide::admins::roles::{HolderParams, RoleEntry, RoleParams};
use tessera_core::decision::Refusal;
use tessera_core::policy::role::Role;
use tessera_core::resolver::resolver_name::{ADMIN_REALM, LOCAL_ADMIN_RESOLVER};

use crate::components::field;
use crate::components::form::{checkbox, dropdown, text};
use crate::components::group_picker::GroupPicker;
use crate::components::role::role_label;

const ALL_REALMS: &str = "*";

#[derive(Clone, Debug)]
pub(crate) struct RoleForm {
    pub(super) holder: HolderParams,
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
            holder: holder(params),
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
        let problem = |english, german| Refusal::Invalid(language.say(english, german).to_owned());
        let role = self.role.ok_or_else(|| problem("Choose a role.", "Wählen Sie eine Rolle."))?;
        let has_all = self.realms.iter().any(|realm| realm == ALL_REALMS);
        if role != Role::Owner && (self.realms.is_empty() || (has_all && self.realms.len() > 1)) {
            return Err(problem(
                "Choose either “All realms” or individual realms.",
                "Wählen Sie entweder „Alle Realms“ oder einzelne Realms.",
            ));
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
                legend.label { (language.say("Role", "Rolle")) }
                @for (role, english, german) in DESCRIPTIONS {
                    label.tick {
                        input type="radio" name="role" value=(role.name()) checked[self.role == Some(role)] required;
                        span { b { (role_label(language, role)) } " " span.soft { (language.say(english, german)) } }
                    }
                }
            }
            fieldset {
                legend.label { "Realms" }
                (realm(ALL_REALMS, language.say("All realms", "Alle Realms")))
                @for name in &self.available_realms { (realm(name, name)) }
                p.soft.small { (language.say("The audit log, settings and cluster status are visible only with “All realms”.",
                    "Audit-Log, Einstellungen und Cluster-Status sind nur mit „Alle Realms“ sichtbar.")) }
            }
        }
    }

    pub(super) fn directory_fields(&self, language: Language) -> Html {
        let HolderParams { username, group, resolver, .. } = &self.holder;
        let options: Vec<(&str, &str)> =
            self.available_resolvers.iter().map(|name| (&**name, &**name)).collect();
        let alternative = language
            .say("For a single user instead of a group.", "Für einen einzelnen Benutzer statt einer Gruppe.");
        html! {
            (field("resolver", "Resolver", "", None, &dropdown("resolver", &options, resolver.as_deref().unwrap_or_default())))
            (field("group", language.say("Group", "Gruppe"), "", None,
                &self.groups.input(language, "group", group.as_deref().unwrap_or_default())))
            (field("username", language.say("Username", "Benutzername"), alternative, None,
                &text("username", "text", username.as_deref().unwrap_or_default())))
        }
    }
}

const DESCRIPTIONS: [(Role, &str, &str); 4] = [
    (
        Role::Owner,
        "Can do everything in every realm, including changing settings, policies and roles.",
        "Darf in jedem Realm alles, auch Einstellungen, Richtlinien und Rollen ändern.",
    ),
    (
        Role::Administrator,
        "Manages and imports tokens. Views reports, the audit log and settings.",
        "Verwaltet und importiert Token. Sieht Berichte, Audit-Log und Einstellungen.",
    ),
    (
        Role::HelpDesk,
        "Unlocks, replaces and enrolls tokens, and sends enrollment links.",
        "Entsperrt und ersetzt Token, rollt neue aus und sendet Einrichtungslinks.",
    ),
    (
        Role::Auditor,
        "Views tokens, users, reports, the audit log and settings. Changes nothing.",
        "Sieht Token, Benutzer, Berichte, Audit-Log und Einstellungen. Ändert nichts.",
    ),
];
