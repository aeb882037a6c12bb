//! The `[roles]` table of a file, which stands for the policies that `tessera admin role set` writes.
//!
//! Unlike that command, a file needs no holder to exist, because accounts are not in it, and it never binds a role to
//! another account.

use serde_json::{Value, json};

use super::item::{Item, ItemId, Kind, Targets};
use crate::decide::admins::roles::renamed_users::all_names;
use crate::decide::admins::roles::{RoleHolder, RoleParams, add_to_admin_realm, groups, store};
use crate::decide::directory::user_by_login;
use crate::decide::prelude::*;
use crate::policy::role::{Assignment, Holder, Role};
use crate::record::GroupV1;
use crate::resolver::resolver_name::LOCAL_ADMIN_RESOLVER;

/// One holder of a role.
pub(super) struct Entry {
    role: String,
    fields: Item,
}

impl Entry {
    /// A group without an `id` still has to be looked up.
    fn read(&self, configuration: &Configuration) -> Result<(Assignment, Vec<RealmName>), Refusal> {
        self.fields.allow_only(&["login", "resolver", "group", "id", "key_name", "realms"])?;
        let [username, resolver, group, id, api_key, realms] =
            ["login", "resolver", "group", "id", "key_name", "realms"].map(|field| self.fields.given(field));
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
        Ok((Assignment { holder, role }, realms))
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
    for assignment @ Assignment { holder, role } in configuration.policies.roles().into_keys() {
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
        let entry = Entry { role: role.name().to_owned(), fields };
        if entry.read(configuration).is_ok_and(|(read, realms)| {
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
    /// Asks a directory about every role that is new, and about no other, so that an unchanged file applies during an outage.
    fn add(&mut self, cx: &mut Context<'_>, entry: &Entry, before: &Configuration) -> Result<(), Stop> {
        let (assignment, realms) = entry.read(&cx.view.configuration())?;
        let stored = before.policies.roles();
        let is_new = !stored.contains_key(&assignment);
        let Assignment { mut holder, role } = assignment;
        if let Holder::Group { resolver, group, id: None } = &holder {
            holder = groups::find(cx, resolver, group)?;
        } else if is_new {
            // A directory's first roles cannot add to any other, so a new cluster can be set up without it.
            let is_first = stored.keys().all(|other| other.holder.directory() != holder.directory());
            match self.look_up(cx, &holder, before) {
                Err(Stop::Refuse(refusal)) if is_first => {
                    self.warnings.push(format!("roles: {holder} was not checked: {refusal}"));
                }
                found => holder = found?,
            }
        }
        let is_repeated = self.roles.insert(holder.clone(), (role, realms)).is_some();
        if is_repeated || self.other_names.iter().any(|name| self.roles.contains_key(name)) {
            return Err(Refusal::Invalid(format!("{holder} is listed twice").into()).into());
        }
        Ok(())
    }

    /// Returns the holder as its directory names it, and notes its other names.
    fn look_up(
        &mut self,
        cx: &mut Context<'_>,
        holder: &Holder,
        before: &Configuration,
    ) -> Result<Holder, Stop> {
        let (found, names) = match holder {
            Holder::Group { resolver, group, id } => {
                groups::identify(cx, resolver, id.as_ref().unwrap_or(group))?
            }
            Holder::User { resolver, login } => {
                let spec = cx.view.configuration().resolver_spec(resolver);
                let spec = spec.ok_or_else(|| Refusal::UnknownResolver(resolver.clone()))?;
                match cx.uncached(|cx| user_by_login(cx, &spec, login))?.answered_by(resolver)? {
                    Some(user) if !user.login.is_empty() => (
                        Holder::User { resolver: resolver.clone(), login: user.login.clone() },
                        all_names(&before.policies, resolver, &user),
                    ),
                    Some(_) | None => {
                        self.warnings.push(format!("roles: {holder} does not exist"));
                        return Ok(holder.clone());
                    }
                }
            }
            Holder::Local(_) | Holder::Resolver(_) | Holder::ApiKey(_) => return Ok(holder.clone()),
        };
        self.other_names.extend(names.into_iter().filter(|name| *name != found));
        Ok(found)
    }
}

/// Writes the roles after the file's items, which may create their resolvers and realms. Returns warnings.
pub(super) fn write(
    cx: &mut Context<'_>,
    entries: &[Entry],
    targets: &Targets,
    before: &Configuration,
) -> Result<Vec<String>, Stop> {
    // Pruning has deleted the earlier roles by now, which say what a group's name means.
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
