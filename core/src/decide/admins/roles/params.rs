//! The request parameters that select a role and its holder.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::configuration::Configuration;
use crate::context::Context;
use crate::decide::directory::groups::find_existing;
use crate::decide::directory::roster_search::roster;
use crate::decide::directory::{UserLookup, user_by_login};
use crate::decision::{Refusal, Stop, required};
use crate::policy::condition::user::UserCondition;
use crate::policy::role::{Holder, Role};
use crate::record::{Key, ResolverKind};
use crate::resolver::resolver_name::{LOCAL_ADMIN_RESOLVER, spec};
use crate::resolver::roster::Freshness;
use crate::user::{RealmName, ResolverName, ResolverSpec, UserEntry};

const NAME_BYTES_MAX: usize = 1024;
/// The username that selects all users of a resolver.
const ALL_USERS: &str = "*";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RoleParams {
    pub name: Option<String>,
    /// Realm names or comma-separated lists of them. `None` or `*` means all realms.
    pub realms: Option<Vec<String>>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HolderParams {
    /// A local administrator or, with `resolver`, a directory user. `*` selects all users of the resolver.
    pub username: Option<String>,
    pub group: Option<String>,
    pub resolver: Option<String>,
    pub api_key: Option<String>,
}

impl RoleParams {
    /// Returns the role and its realms. An empty list means all realms.
    pub(super) fn parse(&self, configuration: &Configuration) -> Result<(Role, Vec<RealmName>), Refusal> {
        let name = required(self.name.as_deref(), "role")?.trim();
        let role = Role::ASSIGNABLE.into_iter().find(|role| role.name().eq_ignore_ascii_case(name));
        let role = role
            .ok_or_else(|| Refusal::invalid("role", "expected owner, administrator, helpdesk or auditor"))?;
        let Some(lists) = &self.realms else { return Ok((role, Vec::new())) };
        let names = lists.iter().flat_map(|list| list.split(',')).map(str::trim);
        let names: Vec<&str> = names.filter(|name| !name.is_empty()).collect();
        let invalid = |problem: &str| Refusal::invalid("realms", problem);
        match names.as_slice() {
            ["*"] => return Ok((role, Vec::new())),
            [] => return Err(invalid("name at least one realm, or * for all")),
            _ if role == Role::Owner => return Err(invalid("an Owner cannot be limited to realms")),
            _ => {}
        }
        let find = |name| {
            configuration.find_realm(name).ok_or_else(|| invalid(&format!("realm {name:.64} not found")))
        };
        let realms: BTreeSet<RealmName> = names.into_iter().map(find).collect::<Result<_, _>>()?;
        Ok((role, realms.into_iter().collect()))
    }
}

impl From<&Holder> for HolderParams {
    fn from(holder: &Holder) -> Self {
        let name = Some(holder.name().to_owned());
        let params = Self { resolver: holder.directory().map(str::to_owned), ..Self::default() };
        match holder {
            Holder::Local(_) | Holder::User { .. } => Self { username: name, ..params },
            Holder::Group { .. } => Self { group: name, ..params },
            Holder::Resolver(_) => Self { username: Some(ALL_USERS.to_owned()), ..params },
            Holder::ApiKey(_) => Self { api_key: name, ..params },
        }
    }
}

fn read_name(parameter: &str, value: Option<&str>) -> Result<Option<String>, Refusal> {
    let name = value.unwrap_or_default().trim();
    if name.len() > NAME_BYTES_MAX || name.contains(char::is_control) {
        return Err(Refusal::invalid(
            parameter,
            format!("must be one line of at most {NAME_BYTES_MAX} bytes"),
        ));
    }
    Ok((!name.is_empty()).then(|| name.to_owned()))
}

impl HolderParams {
    /// Returns the holder without checking that it exists.
    pub fn parse(&self) -> Result<Holder, Refusal> {
        let resolver =
            read_name("resolver", self.resolver.as_deref())?.filter(|name| name != LOCAL_ADMIN_RESOLVER);
        let username = read_name("username", self.username.as_deref())?;
        let group = read_name("group", self.group.as_deref())?;
        match (username, group, read_name("api_key", self.api_key.as_deref())?, resolver) {
            (Some(login), None, None, None) => Ok(Holder::Local(login)),
            (Some(login), None, None, Some(resolver)) if login == ALL_USERS => Ok(Holder::Resolver(resolver)),
            (Some(login), None, None, Some(resolver)) => Ok(Holder::User { resolver, login }),
            (None, Some(group), None, Some(resolver)) => Ok(Holder::Group { resolver, group }),
            (None, Some(_), None, None) => Err(Refusal::MissingParameter("resolver")),
            (None, None, Some(name), None) => Ok(Holder::ApiKey(name)),
            _ => Err(Refusal::Invalid("specify exactly one user, group or API key".to_owned())),
        }
    }

    /// Returns the holder, with a username spelled as in its resolver, and a directory user's entry. Fails if the holder
    /// does not exist.
    pub(super) fn find(&self, cx: &mut Context<'_>) -> Result<(Holder, Option<Arc<UserEntry>>), Stop> {
        let configuration = cx.view.configuration();
        let mut holder = self.parse()?;
        if let Holder::Group { resolver, group } = &mut holder {
            let own = find_resolver(&configuration, resolver)?;
            let is_ldap_name = own == spec(ResolverKind::Ldap, resolver) && !group.contains('=');
            if is_ldap_name || group.starts_with(&format!("{resolver}/")) {
                *group = member_of_value(cx, &own, group)?;
            }
        }
        let condition = holder.condition();
        let mut user = None;
        let exists = match &mut holder {
            Holder::Local(login) => cx.view.get(&Key::Admin(login.as_str().into())).is_some(),
            Holder::ApiKey(name) => cx.view.get(&Key::ApiKey(name.as_str().into())).is_some(),
            Holder::Resolver(resolver) => find_resolver(&configuration, resolver).map(|_| true)?,
            Holder::Group { resolver, .. } => {
                find_resolver(&configuration, resolver)?;
                // Text such as `cn=a,*` would add a second entry to the user column.
                let is_one_entry = UserCondition::parse(&condition).is_ok_and(|users| users.has_one_entry());
                if !is_one_entry {
                    let problem = "expected the name or DN of one group";
                    return Err(Refusal::invalid("group", problem).into());
                }
                true
            }
            Holder::User { resolver, login } => {
                match user_by_login(cx, &find_resolver(&configuration, resolver)?, login)? {
                    UserLookup::Entry(entry) => {
                        login.clone_from(&entry.login);
                        user = Some(entry);
                        !login.is_empty()
                    }
                    UserLookup::Absent => false,
                    UserLookup::Unavailable(_) => {
                        return Err(
                            Refusal::Unavailable(format!("resolver {resolver} is unavailable")).into()
                        );
                    }
                }
            }
        };
        if exists { Ok((holder, user)) } else { Err(Refusal::NotFound(format!("{holder} not found")).into()) }
    }
}

/// Looks up a group. Fails if its members would not get the role, because their `memberOf` omits it.
fn member_of_value(cx: &mut Context<'_>, spec: &ResolverSpec, name: &str) -> Result<String, Stop> {
    let (_, group) = find_existing(cx, std::slice::from_ref(spec), name)?;
    let roster = roster(cx, spec, Freshness::Cached)?.needed_to("list the group's members")?;
    let mut members = roster.users().iter().filter(|user| user.groups.contains(&group)).peekable();
    if members.peek().is_some()
        && !members.any(|user| user.member_of.iter().any(|own| own.full_name == group.full_name))
    {
        let problem =
            format!("roles need memberOf, which the directory does not set for the members of {name}");
        return Err(Refusal::invalid("group", problem).into());
    }
    Ok(group.full_name.to_string())
}

pub(super) fn find_resolver(configuration: &Configuration, name: &str) -> Result<ResolverSpec, Refusal> {
    let definition = configuration.resolvers.get(&ResolverName::from(name));
    definition
        .map(|definition| spec(definition.kind, name))
        .ok_or_else(|| Refusal::UnknownResolver(name.to_owned()))
}
