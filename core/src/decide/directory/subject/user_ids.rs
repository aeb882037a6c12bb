//! Rejects user IDs that are names, because the next holder of a name has the same ID.

use crate::context::Context;
use crate::decide::directory::user::KnownUser;
use crate::record::{ResolverKind, ResolverV1};
use crate::resolver::resolver_name::{mapped_column, name_of, plain_text};

/// An empty `UIDTYPE` selects the DN.
const NAME_ATTRIBUTES: [&str; 9] =
    ["", "DN", "entryDN", "distinguishedName", "cn", "uid", "mail", "sAMAccountName", "userPrincipalName"];

/// Explains why none of the resolver's users can have a subject.
#[must_use]
pub fn resolver_problem(name: &str, definition: &ResolverV1) -> Option<String> {
    let uses_names = match definition.kind {
        ResolverKind::Ldap => {
            let mut names = NAME_ATTRIBUTES.into_iter().chain([plain_text(definition, "LOGINNAMEATTRIBUTE")]);
            names.any(|attribute| attribute.eq_ignore_ascii_case(plain_text(definition, "UIDTYPE").trim()))
        }
        ResolverKind::Sql => mapped_column(definition, "userid")
            .zip(mapped_column(definition, "username"))
            .is_some_and(|(id, login)| id.eq_ignore_ascii_case(&login)),
        ResolverKind::Passwd | ResolverKind::Scim | ResolverKind::Entra => false,
    };
    uses_names.then(|| describe(name, definition.kind))
}

/// Explains why this user cannot have a subject.
pub(crate) fn user_problem(cx: &mut Context<'_>, user: &KnownUser) -> Option<String> {
    let configuration = cx.view.configuration();
    let definition = &configuration.sources.get(&user.owner.resolver)?.definition;
    // An import shows every deletion, so any ID will do.
    if definition.kind == ResolverKind::Sql && definition.readonly {
        return None;
    }
    let (name, id) = (name_of(&user.owner.resolver), user.owner.user_id.as_str());
    let is_name = id.to_lowercase() == user.login.to_lowercase()
        || user.entry.attributes.get("email").is_some_and(|email| email.eq_ignore_ascii_case(id));
    resolver_problem(name, definition).or_else(|| is_name.then(|| describe(name, definition.kind)))
}

fn describe(resolver: &str, kind: ResolverKind) -> String {
    let remedy = match kind {
        ResolverKind::Ldap => "set its unique ID attribute (UIDTYPE) to entryUUID, nsUniqueId or objectGUID",
        ResolverKind::Sql => "map userid to a column whose values are never reused",
        ResolverKind::Passwd | ResolverKind::Scim | ResolverKind::Entra => {
            "give each user an ID that is never reused"
        }
    };
    format!(
        "resolver {resolver} identifies users by name, so with OpenID Connect a name's next holder would inherit \
         the account; {remedy}"
    )
}
