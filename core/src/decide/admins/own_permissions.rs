//! `manage/context`: the administrator's identity and permissions. The admin UI uses them to hide controls; each call
//! still does its own permission check.

use crate::decide::directory::user::{UserLookup, user_by_login};
use crate::decide::policy_lookup::PolicyTarget;
use crate::decide::prelude::*;
use crate::decide::rights::has_cluster_right;
use crate::policy::Subject;
use crate::policy::catalogue::definitions;
use crate::policy::query::{Lookup, Precedence};

const REALM_SCOPES: [Scope; 2] = [Scope::Admin, Scope::ReportingAccess];
const GLOBAL_SCOPES: [Scope; 5] =
    [Scope::Audit, Scope::Cluster, Scope::Monitoring, Scope::System, Scope::Tools];

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AdminContext;

/// Like [`AdminContext`], but skips the potentially slow resolver lookup. Used by the admin UI.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct GetOwnRights;

/// An administrator's identity and permissions. Permissions have the form `scope/action`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AdminView {
    pub attributes: BTreeMap<String, String>,
    pub realm: String,
    pub resolver: String,
    /// Permissions by realm. Every realm has an entry.
    pub by_realm: BTreeMap<RealmName, BTreeSet<String>>,
    /// Permissions that apply in all realms.
    pub permissions_in_all_realms: BTreeSet<String>,
    pub global_permissions: BTreeSet<String>,
}

impl Request for AdminContext {
    type Reply = AdminView;
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<AdminView, Stop> {
        let facts = cx.facts;
        let Some(administrator) = &facts.caller.administrator else { return Ok(AdminView::default()) };
        let mut attributes = BTreeMap::new();
        if let UserLookup::Entry(entry) = user_by_login(cx, &administrator.resolver, &administrator.login)? {
            attributes.clone_from(&entry.attributes);
        }
        attributes.insert("username".to_owned(), administrator.login.clone());
        Ok(AdminView { attributes, ..GetOwnRights.decide(cx)? })
    }
}

impl Request for GetOwnRights {
    type Reply = AdminView;
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<AdminView, Stop> {
        let facts = cx.facts;
        let Some(administrator) = &facts.caller.administrator else { return Ok(AdminView::default()) };
        let mut view = AdminView {
            realm: administrator.realm.clone(),
            resolver: name_of(&administrator.resolver).to_owned(),
            ..AdminView::default()
        };
        let configuration = cx.view.configuration();
        view.by_realm = configuration.realms.keys().map(|realm| (realm.clone(), BTreeSet::new())).collect();
        for scope in REALM_SCOPES.into_iter().chain(GLOBAL_SCOPES) {
            for action in definitions(scope) {
                if let Some(realms) = allowed_realms(cx, scope, action.name)? {
                    view.allow(scope, action.name, &realms);
                }
            }
        }
        Ok(view)
    }
}

impl AdminView {
    /// Returns true if the permission is granted globally or in at least one realm.
    #[must_use]
    pub fn has_right_in_any_realm(&self, right: &str) -> bool {
        let mut in_realms = self.by_realm.values();
        self.global_permissions.contains(right)
            || self.permissions_in_all_realms.contains(right)
            || in_realms.any(|rights| rights.contains(right))
    }

    /// Returns true if the permission is granted in one of `realms`. An empty list requires the permission for all
    /// realms.
    #[must_use]
    pub fn has_right_in_realms(&self, right: &str, realms: &[RealmName]) -> bool {
        let has = |realm| self.by_realm.get(realm).is_some_and(|rights| rights.contains(right));
        self.permissions_in_all_realms.contains(right) || realms.iter().any(has)
    }

    fn allow(&mut self, scope: Scope, action: &str, allowed: &BTreeSet<Box<str>>) {
        let name = format!("{}/{action}", scope.name());
        if GLOBAL_SCOPES.contains(&scope) {
            self.global_permissions.insert(name);
            return;
        }
        // Any token permission in a realm implies permission to list its tokens.
        let implied = (scope == Scope::Admin).then(|| "admin/show".to_owned());
        let names: Vec<String> = [name].into_iter().chain(implied).collect();
        for (realm, rights) in &mut self.by_realm {
            if allowed.contains("*") || allowed.contains(realm.as_str()) {
                rights.extend(names.iter().cloned());
            }
        }
        if allowed.contains("*") {
            self.permissions_in_all_realms.extend(names);
        }
    }
}

/// Returns the realms in which the caller may perform an action, or `None` if there are none.
fn allowed_realms(
    cx: &mut Context<'_>,
    scope: Scope,
    action: &str,
) -> Result<Option<BTreeSet<Box<str>>>, Stop> {
    if scope == Scope::Cluster {
        return Ok(has_cluster_right(cx, action)?.then(|| ["*".into()].into()));
    }
    let configuration = cx.view.configuration();
    if !configuration.policies.has_active_policy(scope) {
        return Ok(Some(["*".into()].into()));
    }
    let caller = cx.facts.caller.administrator.as_ref();
    let identity = caller.and_then(|caller| PolicyTarget::administrator(caller).user);
    let subject = Subject { user: identity, ..Subject::default() };
    let lookup =
        Lookup { skip_false_actions: true, precedence: Precedence::Lazy, ..Lookup::strict(scope, action) };
    let found = configuration.policies.select(&lookup, &subject, cx)?;
    let realms = found.iter().flat_map(|found| found.policy.realm().covered(configuration.realms.keys()));
    Ok((!found.is_empty()).then(|| realms.map(Box::from).collect()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::{add_policy, as_root};

    #[test]
    fn reports_permissions_per_realm() {
        let mut state = as_root();
        let all = state.run(&AdminContext).unwrap();
        assert_eq!((all.attributes["username"].as_str(), &*all.realm), ("root", "linotp_admins"));
        assert!(all.permissions_in_all_realms.contains("admin/initHMAC"));
        assert!(
            all.global_permissions.contains("system/write")
                && all.global_permissions.contains("cluster/backup")
        );
        assert!(all.by_realm[&RealmName::from("lab")].contains("reporting.access/show"));

        add_policy(&mut state, "p", "admin", "enable", "lab");
        let some = state.run(&AdminContext).unwrap();
        let lab: Vec<&str> = some.by_realm[&RealmName::from("lab")]
            .iter()
            .map(String::as_str)
            .filter(|name| name.starts_with("admin/"))
            .collect();
        assert_eq!(lab, ["admin/enable", "admin/show"]);
        assert!(
            some.global_permissions.contains("system/write")
                && !some.global_permissions.contains("cluster/backup")
        );
        assert!(!some.permissions_in_all_realms.iter().any(|name| name.starts_with("admin/")));
        assert!(!some.by_realm[&RealmName::from("corp")].contains("admin/show"));
    }
}
