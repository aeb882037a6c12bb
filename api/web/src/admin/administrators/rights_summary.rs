//! Describes an administrator's permissions in one sentence.

use std::collections::BTreeSet;

use tessera_core::decide::admins::own_permissions::AdminView;
use tessera_core::policy::Scope;
use tessera_core::policy::catalogue::definitions;
use tessera_core::resolver::resolver_name::ADMIN_REALM;

use crate::prelude::*;

/// The scopes that together make up full access.
const SCOPES: [Scope; 5] = [Scope::Admin, Scope::Audit, Scope::Cluster, Scope::System, Scope::Tools];
/// Read-only token permissions.
const READ_ONLY_RIGHTS: [&str; 5] =
    ["admin/show", "admin/userlist", "admin/tokenowner", "admin/checkstatus", "admin/getserial"];

pub(super) fn rights_summary(language: Language, rights: &AdminView) -> String {
    let has = |name: &str| rights.global_permissions.contains(name);
    let has_all = |scope: Scope| {
        let mut all = definitions(scope).map(|action| format!("{}/{}", scope.name(), action.name));
        all.all(|name| rights.permissions_in_all_realms.contains(&name) || has(&name))
    };
    if SCOPES.into_iter().all(has_all) {
        return language.say(msg::admin_full_access).to_owned();
    }
    let may = |right, text| has(right).then(|| language.say(text).to_owned());
    let all = [
        token_access(language, rights),
        may("system/write", msg::common_change_settings_and_policies)
            .or_else(|| may("system/read", msg::common_view_settings_and_policies)),
        may("audit/view", msg::common_view_audit_log),
        may("cluster/members", msg::common_add_and_remove_nodes),
    ];
    let all: Vec<String> = all.into_iter().flatten().collect();
    if all.is_empty() {
        return language.say(msg::admin_no_permissions).to_owned();
    }
    say!(language, admin_may_all, all = language.list(&all))
}

fn token_access(language: Language, rights: &AdminView) -> Option<String> {
    let is_token_right = |right: &&String| right.starts_with("admin/");
    let has_any = |all: &BTreeSet<String>| all.iter().any(|right| is_token_right(&right));
    let realms = rights.by_realm.iter().filter(|(realm, all)| realm.as_str() != ADMIN_REALM && has_any(all));
    let names: Vec<String> = realms.clone().map(|(realm, _)| realm.to_string()).collect();
    let tokens = match (has_any(&rights.permissions_in_all_realms), names.is_empty()) {
        (true, _) => language.say(msg::admin_all_tokens).to_owned(),
        (false, false) => say!(language, admin_tokens_in_names, names = language.list(&names)),
        (false, true) => return None,
    };
    let all = realms.flat_map(|(_, all)| all).chain(&rights.permissions_in_all_realms);
    Some(match all.filter(is_token_right).all(|right| READ_ONLY_RIGHTS.contains(&right.as_str())) {
        true => say!(language, admin_view_tokens, tokens),
        false => say!(language, admin_manage_tokens, tokens),
    })
}

#[cfg(test)]
mod tests {
    use tessera_core::user::RealmName;

    use super::*;

    fn set(names: &[&str]) -> BTreeSet<String> {
        names.iter().map(|name| (*name).to_owned()).collect()
    }

    fn rights(realms: &[&str], in_realms: &[&str], global: &[&str]) -> AdminView {
        let by_realm = realms.iter().map(|realm| (RealmName::from(*realm), set(in_realms)));
        AdminView {
            by_realm: by_realm.chain([(RealmName::from("other"), BTreeSet::new())]).collect(),
            global_permissions: set(global),
            ..AdminView::default()
        }
    }

    #[test]
    fn describes_rights_in_one_sentence() {
        let names =
            |scope: Scope| definitions(scope).map(move |action| format!("{}/{}", scope.name(), action.name));
        let full = AdminView {
            global_permissions: SCOPES.into_iter().flat_map(names).collect(),
            ..AdminView::default()
        };
        let reader = AdminView {
            permissions_in_all_realms: set(&["admin/show"]),
            ..rights(&[], &[], &["system/read", "cluster/members"])
        };
        for (rights, english, german) in [
            (full, "Has full access.", "Hat Vollzugriff."),
            (
                rights(&["lab", "office", "shop"], &["admin/show", "admin/enable"], &["audit/view"]),
                "May manage tokens in lab, office and shop and view the audit log.",
                "Darf Token in lab, office und shop verwalten und das Audit-Log sehen.",
            ),
            (rights(&["lab"], &["admin/show"], &[]), "May view tokens in lab.", "Darf Token in lab sehen."),
            (
                reader,
                "May view all tokens, view settings and policies and add and remove nodes.",
                "Darf alle Token sehen, Einstellungen und Richtlinien sehen und Knoten hinzufügen und entfernen.",
            ),
            (rights(&["lab"], &[], &[]), "Has no permissions.", "Hat keine Berechtigungen."),
        ] {
            assert_eq!(rights_summary(Language::En, &rights), english);
            assert_eq!(rights_summary(Language::De, &rights), german);
        }
    }
}
