//! The request parameters that select a role and its holder.

use tessera_proto::RoleHolder;
use tessera_texts::Text;

use crate::decide::directory::user_by_login;
use crate::decide::prelude::*;
use crate::policy::role::{Holder, Role};
use crate::resolver::resolver_name::LOCAL_ADMIN_RESOLVER;

const NAME_BYTES_MAX: usize = 1024;
/// The username that selects all users of a resolver.
const ALL_USERS: &str = "*";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RoleParams {
    pub name: Option<String>,
    /// Realm names or comma-separated lists of them. `None` or `*` means all realms.
    pub realms: Option<Vec<String>>,
}

impl RoleParams {
    /// Returns the role and its realms. An empty list means all realms.
    pub(crate) fn parse(&self, configuration: &Configuration) -> Result<(Role, Vec<RealmName>), Refusal> {
        let name = required(self.name.as_deref(), "role")?.trim();
        let role = Role::ASSIGNABLE.into_iter().find(|role| role.name().eq_ignore_ascii_case(name));
        let role =
            role.ok_or_else(|| Refusal::invalid("role", text!(error_expected_owner_administrator_helpdesk)))?;
        let Some(lists) = &self.realms else { return Ok((role, Vec::new())) };
        let names = lists.iter().flat_map(|list| list.split(',')).map(str::trim);
        let names: Vec<&str> = names.filter(|name| !name.is_empty()).collect();
        let invalid = |problem: Text| Refusal::invalid("realms", problem);
        match names.as_slice() {
            ["*"] => return Ok((role, Vec::new())),
            [] => return Err(invalid(text!(error_name_at_least_one))),
            _ if role == Role::Owner => return Err(invalid(text!(error_owner_cannot_limited_realms))),
            _ => {}
        }
        let find = |name| {
            configuration
                .find_realm(name)
                .ok_or_else(|| invalid(text!(realm_realm_name_not_found, name = format!("{name:.64}"))))
        };
        let realms: BTreeSet<RealmName> = names.into_iter().map(find).collect::<Result<_, _>>()?;
        Ok((role, realms.into_iter().collect()))
    }
}

impl From<&Holder> for RoleHolder {
    fn from(holder: &Holder) -> Self {
        let name = Some(holder.name().to_owned());
        let params = Self { resolver: holder.directory().map(str::to_owned), ..Self::default() };
        match holder {
            Holder::Local(_) | Holder::User { .. } => Self { username: name, ..params },
            Holder::Group { id: Some(_), .. } => Self { group: Some(holder.condition()), ..params },
            Holder::Group { id: None, .. } => Self { group: name, ..params },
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
            text!(error_must_one_line_at, name_bytes_max = NAME_BYTES_MAX),
        ));
    }
    Ok((!name.is_empty()).then(|| name.to_owned()))
}

/// Does not check that the holder exists. A group may also be given as the user column of its role.
impl TryFrom<&RoleHolder> for Holder {
    type Error = Refusal;

    fn try_from(sent: &RoleHolder) -> Result<Self, Refusal> {
        let resolver =
            read_name("resolver", sent.resolver.as_deref())?.filter(|name| name != LOCAL_ADMIN_RESOLVER);
        let username = read_name("username", sent.username.as_deref())?;
        let group = read_name("group", sent.group.as_deref())?;
        match (username, group, read_name("api_key", sent.api_key.as_deref())?, resolver) {
            (Some(login), None, None, None) => Ok(Holder::Local(login)),
            (Some(login), None, None, Some(resolver)) if login == ALL_USERS => Ok(Holder::Resolver(resolver)),
            (Some(login), None, None, Some(resolver)) => Ok(Holder::User { resolver, login }),
            (None, Some(group), None, Some(resolver)) => {
                let stored = Holder::from_condition(&group).filter(|stored| {
                    matches!(stored, Holder::Group { resolver: own, id: Some(_), .. } if *own == resolver)
                });
                Ok(stored.unwrap_or(Holder::Group { resolver, group, id: None }))
            }
            (None, Some(_), None, None) => Err(Refusal::MissingParameter("resolver")),
            (None, None, Some(name), None) => Ok(Holder::ApiKey(name)),
            _ => Err(Refusal::Invalid(text!(error_specify_exactly_one_user))),
        }
    }
}

/// Returns the holder, with a username spelled as in its resolver, and a directory user's entry. Fails if the holder
/// does not exist, but does not look up a group.
pub(super) fn find_holder(
    cx: &mut Context<'_>,
    sent: &RoleHolder,
) -> Result<(Holder, Option<Arc<UserEntry>>), Stop> {
    let configuration = cx.view.configuration();
    let mut holder = Holder::try_from(sent)?;
    let mut user = None;
    let exists = match &mut holder {
        Holder::Local(_) | Holder::ApiKey(_) => {
            holder.account_key().is_some_and(|key| cx.view.get(&key).is_some())
        }
        Holder::Resolver(resolver) | Holder::Group { resolver, .. } => {
            find_resolver(&configuration, resolver).map(|_| true)?
        }
        Holder::User { resolver, login } => {
            let spec = find_resolver(&configuration, resolver)?;
            user = user_by_login(cx, &spec, login)?.answered_by(resolver)?;
            if let Some(entry) = &user {
                login.clone_from(&entry.login);
            }
            user.is_some() && !login.is_empty()
        }
    };
    if exists {
        Ok((holder, user))
    } else {
        Err(Refusal::NotFound(text!(error_holder_not_found, holder)).into())
    }
}

pub(super) fn find_resolver(configuration: &Configuration, name: &str) -> Result<ResolverSpec, Refusal> {
    configuration.resolver_spec(name).ok_or_else(|| Refusal::UnknownResolver(name.to_owned()))
}
