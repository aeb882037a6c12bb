//! The `[roles]` table of a file, which stands for the policies that `tessera admin role set` writes.
//!
//! Unlike that command, a file needs no local account to exist, because accounts are not in it, and it never binds a stored
//! role to another account.

use serde_json::{Value, json};

use super::account;
use super::item::{Item, ItemId, Kind, Targets};
use crate::decide::admins::roles::{
    RoleHolder, RoleParams, add_to_admin_realm, bindings, identify, renamed_users, store,
};
use crate::decide::prelude::*;
use crate::policy::role::{Assignment, Holder, Role};
use crate::record::{BoundAccount, GroupV1};
use crate::resolver::resolver_name::LOCAL_ADMIN_RESOLVER;

/// One holder of a role.
pub(super) struct Entry {
    role: String,
    fields: Item,
}

impl Entry {
    /// A group without an `id` still has to be looked up.
    fn read(
        &self,
        configuration: &Configuration,
    ) -> Result<(Assignment, Vec<RealmName>, Option<BoundAccount>), Refusal> {
        const FIELDS: [&str; 6] = ["login", "resolver", "group", "id", "key_name", "realms"];
        let mut fields = self.fields.clone();
        let account =
            if fields.has("login") && fields.has("resolver") { account::take(&mut fields)? } else { None };
        fields.allow_only(&FIELDS)?;
        let [username, resolver, group, id, api_key, realms] = FIELDS.map(|field| fields.given(field));
        let role = RoleParams { name: Some(self.role.clone()), realms: realms.map(|list| vec![list]) };
        let (role, realms) = role.parse(configuration)?;
        let holder = match (Holder::try_from(&RoleHolder { username, group, resolver, api_key })?, id) {
            (holder, None) => Some(holder),
            (Holder::Group { resolver, group, .. }, Some(id)) => Holder::of_group(&GroupV1 {
                resolver: resolver.as_str().into(),
                id: id.into(),
                name: group.into(),
            }),
            (_, Some(_)) => None,
        };
        let holder = holder.ok_or_else(|| Refusal::invalid("id", "expected the ID of a group"))?;
        Ok((Assignment { holder, role }, realms, account))
    }
}

pub(super) fn parse(table: Value) -> Result<Vec<Entry>, Refusal> {
    let invalid = || Refusal::Invalid("roles: expected a list of logins or tables for each role".into());
    let mut entries = Vec::new();
    for (role, holders) in
        serde_json::from_value::<BTreeMap<String, Vec<Value>>>(table).map_err(|_| invalid())?
    {
        for holder in holders {
            let fields = match holder {
                Value::String(login) => Item::default().with("login", login),
                Value::Object(fields) if !fields.values().any(Value::is_object) => Item(fields),
                Value::Null | Value::Bool(_) | Value::Number(_) | Value::Array(_) | Value::Object(_) => {
                    return Err(invalid());
                }
            };
            entries.push(Entry { role: role.clone(), fields });
        }
    }
    if entries.is_empty() {
        return Err(Refusal::Invalid("roles: name a holder, or remove the table".into()));
    }
    Ok(entries)
}

/// Takes from `items` what the returned table stands for. A role whose policies differ from those that the table would
/// write stays among the policies.
pub(super) fn take(configuration: &Configuration, items: &mut BTreeMap<ItemId, Item>) -> Option<Value> {
    let mut table: BTreeMap<&str, Vec<Value>> = BTreeMap::new();
    let mut directories = BTreeSet::from([LOCAL_ADMIN_RESOLVER]);
    for (assignment @ Assignment { holder, role }, account) in configuration.policies.roles() {
        let stored: BTreeMap<_, _> = (configuration.policies.for_holder(holder))
            .map(|policy| (policy.name.clone(), (*policy.record).clone()))
            .collect();
        let realms = stored.values().next().map(|policy| &*policy.realm).filter(|realms| *realms != "*");
        let RoleHolder { username, resolver, api_key, .. } = holder.into();
        let mut fields = Item::default()
            .with("login", username)
            .with("resolver", resolver)
            .with("key_name", api_key)
            .with("realms", realms.map(|list| Value::from_iter(list.split(", "))));
        if let Holder::Group { group, id: Some(id), .. } = holder {
            fields = fields.with("group", group.as_str()).with("id", id.as_str());
        }
        let entry = Entry {
            role: role.name().to_owned(),
            fields: account::add(fields, account.filter(|_| holder.directory().is_some())),
        };
        if entry.read(configuration).is_ok_and(|(read, realms, _)| {
            read == *assignment && BTreeMap::from_iter(read.policies(&realms)) == stored
        }) {
            for name in stored.keys() {
                items.remove(&ItemId::new(Kind::Policy, name.as_str()));
            }
            directories.extend(holder.directory());
            let only_login = entry.fields.0.get("login").filter(|_| entry.fields.0.len() == 1).cloned();
            table.entry(role.name()).or_default().push(only_login.unwrap_or(entry.fields.0.into()));
        }
    }
    // Only with one directory does the table imply the order of the admin realm.
    let admin_realm = ItemId::new(Kind::Realm, ADMIN_REALM);
    let others = directories.iter().copied().filter(|name| *name != LOCAL_ADMIN_RESOLVER);
    let implied =
        Item::default().with("resolvers", Value::from_iter([LOCAL_ADMIN_RESOLVER].into_iter().chain(others)));
    if directories.len() <= 2 && items.get(&admin_realm) == Some(&implied) {
        items.remove(&admin_realm);
    }
    (!table.is_empty()).then(|| json!(table))
}

/// The roles of a file, with each holder named as the commands would name it.
#[derive(Default)]
struct Listed {
    roles: BTreeMap<Holder, (Role, Vec<RealmName>)>,
    /// Other names under which the same users and groups have a role, which would add to the listed one.
    other_names: BTreeSet<Holder>,
    warnings: Vec<String>,
}

impl Listed {
    /// Looks the holder up like the command. If that fails, only a role that cannot add to another is written unchecked:
    /// one that is stored already, or one of a directory's first, so that a new cluster can be set up during an outage.
    fn add(&mut self, cx: &mut Context<'_>, entry: &Entry, before: &Configuration) -> Result<(), Stop> {
        let (Assignment { holder: written, role }, realms, account) = entry.read(&cx.view.configuration())?;
        let is_other =
            |bound: Option<&BoundAccount>| account.as_ref().zip(bound).is_some_and(|(a, b)| a != b);
        let lacks_id = matches!(written, Holder::Group { id: None, .. });
        let has_label = |known: &Holder| matches!(known, Holder::Group { group, .. } if lacks_id && group.eq_ignore_ascii_case(written.name()));
        let mut stored = before.policies.roles();
        stored.retain(|known, _| known.holder.resolver() == written.resolver());
        let mut with_role = stored
            .iter()
            .filter(|(known, bound)| known.role == role && !is_other(**bound))
            .map(|(known, _)| &known.holder);
        let unchanged = with_role.find(|known| **known == written || has_label(known)).cloned();
        let identified = match &account {
            Some(account) => renamed_users::identify(cx, &written, account),
            None => identify(cx, &written, role),
        };
        let holder = match identified {
            // The stored role is bound to an account that no longer has this name.
            Ok((_, names)) if unchanged.as_ref() == Some(&written) && !names.contains(&written) => written,
            Ok((found, names)) => {
                let holder = unchanged.filter(|name| names.contains(name)).unwrap_or(found);
                if account.is_some() && holder != written {
                    self.warnings
                        .push(format!("roles: the ID of {written} belongs to {holder}, who gets the role"));
                }
                self.other_names.extend(names.into_iter().filter(|name| *name != holder));
                holder
            }
            Err(Stop::Refuse(refusal)) if unchanged.is_some() || (stored.is_empty() && !lacks_id) => {
                self.warnings.push(format!("roles: {written} was not checked: {refusal}"));
                unchanged.unwrap_or(written)
            }
            Err(stop) => return Err(stop),
        };
        if stored.iter().any(|(known, bound)| known.holder == holder && is_other(*bound)) {
            return Err(Refusal::Conflict(
                format!("{holder} has a role as another account; export again").into(),
            )
            .into());
        }
        if let Some(account) = account {
            bindings::declare(cx, &Assignment { holder: holder.clone(), role }, account)?;
        }
        let is_repeated = self.roles.insert(holder.clone(), (role, realms)).is_some();
        if is_repeated || self.other_names.iter().any(|name| self.roles.contains_key(name)) {
            return Err(Refusal::Invalid(format!("{holder} is listed twice").into()).into());
        }
        Ok(())
    }
}

/// Writes the roles after the file's items, which may create their resolvers and realms. Returns warnings.
pub(super) fn write(
    cx: &mut Context<'_>,
    entries: &[Entry],
    targets: &Targets,
    before: &Configuration,
) -> Result<Vec<String>, Stop> {
    // Pruning has deleted the earlier roles by now, among which a holder's other names are found.
    let configuration = Arc::new(cx.view.pending_configuration(Some(before.policies.clone())));
    cx.view.override_configuration(configuration);
    let mut listed = Listed::default();
    for entry in entries {
        listed.add(cx, entry, before)?;
    }
    let Listed { roles, other_names, mut warnings } = listed;

    let configuration = Arc::new(cx.view.pending_configuration(None));
    cx.view.override_configuration(configuration.clone());
    for holder in roles.keys().chain(&other_names) {
        for policy in configuration.policies.for_holder(holder) {
            if matches!(targets.get(&ItemId::new(Kind::Policy, policy.name.as_str())), Some(Some(_))) {
                let problem =
                    format!("{holder} also has the policy {} in this file; remove one", policy.name);
                return Err(Refusal::Invalid(problem.into()).into());
            }
            cx.view.delete(Key::Policy(policy.name.clone()));
        }
    }
    let mut is_changed = false;
    for (holder, (role, realms)) in roles {
        if let Some(resolver) = holder.directory()
            && !targets.contains_key(&ItemId::new(Kind::Realm, ADMIN_REALM))
        {
            add_to_admin_realm(cx, resolver)?;
        }
        let assignment = Assignment { holder, role };
        if !before.policies.roles().contains_key(&assignment) {
            is_changed = true;
            if assignment.holder.account_key().is_some_and(|key| cx.view.get(&key).is_none()) {
                warnings.push(format!("roles: {} does not exist", assignment.holder));
            }
        }
        store::put_policies(cx, assignment.policies(&realms));
    }
    // A scope without a policy is open to every administrator.
    if is_changed && cx.view.pending_configuration(None).policies.open_permission_scopes().next().is_some() {
        return Err(Refusal::Invalid("name an owner, or the other roles would limit no one".into()).into());
    }
    Ok(warnings)
}
