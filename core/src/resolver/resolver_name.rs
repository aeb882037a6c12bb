//! Resolver specifications, which consist of a class and a name.

use std::sync::Arc;

use crate::record::{Parameter, ResolverKind, ResolverV1};
pub use crate::user::ADMIN_REALM;
use crate::user::{Owner, ResolverSpec};

/// The resolver for local administrators. It is created on first startup and cannot be changed or deleted.
pub const LOCAL_ADMIN_RESOLVER: &str = "LinOTP_local_admins";

pub(crate) const PASSWD_PARAMETER: &str = "fileName";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResolverRef {
    pub spec: ResolverSpec,
    /// The resolver definition. It might not be stored yet, because `setResolver` tests a definition before saving it.
    pub definition: Arc<ResolverV1>,
    /// Maximum age in seconds of a cached user. 0 forces a lookup and caches the result; `None` disables caching.
    pub max_age: Option<u64>,
    /// The attributes that policy conditions need, sorted by name. This avoids fetching all attributes.
    pub attributes: Arc<[Box<str>]>,
}

impl Owner {
    /// SCIM (RFC 7643 section 3.1) and Entra ID promise never to reassign an ID, whatever its form. A binary GUID, such as
    /// `objectGUID`, is 32 hex digits.
    pub(crate) fn has_permanent_id(&self) -> bool {
        let id = self.user_id.as_str();
        let is_guid = id.len() == 32 && id.bytes().all(|byte| byte.is_ascii_hexdigit());
        self.user_id.class().is_permanent
            || parse_spec(self.resolver.as_str())
                .is_some_and(|(kind, _)| kind.is_http() || (kind == ResolverKind::Ldap && is_guid))
    }
}

impl ResolverRef {
    pub(crate) fn new(spec: ResolverSpec, definition: Arc<ResolverV1>) -> Self {
        Self { spec, definition, max_age: None, attributes: Arc::default() }
    }
}

/// Each resolver kind with its API `type`, its class name and aliases for that class.
pub(crate) const KINDS: [(ResolverKind, &str, &str, &[&str]); 5] = [
    (
        ResolverKind::Passwd,
        "passwdresolver",
        "useridresolver.PasswdIdResolver.IdResolver",
        &["useridresolveree.PasswdIdResolver.IdResolver", "useridresolver.passwdresolver", "passwdresolver"],
    ),
    (
        ResolverKind::Ldap,
        "ldapresolver",
        "useridresolver.LDAPIdResolver.IdResolver",
        &["useridresolveree.LDAPIdResolver.IdResolver", "useridresolver.ldapresolver", "ldapresolver"],
    ),
    (
        ResolverKind::Sql,
        "sqlresolver",
        "useridresolver.SQLIdResolver.IdResolver",
        &["useridresolveree.SQLIdResolver.IdResolver", "useridresolver.sqlresolver", "sqlresolver"],
    ),
    (ResolverKind::Scim, "scimresolver", "useridresolver.SCIMIdResolver.IdResolver", &["scimresolver"]),
    (ResolverKind::Entra, "entraresolver", "useridresolver.EntraIdResolver.IdResolver", &["entraresolver"]),
];

/// Returns the `type` used in the API and in configuration keys.
#[must_use]
pub fn type_name(kind: ResolverKind) -> &'static str {
    KINDS.iter().find(|known| known.0 == kind).map_or("", |known| known.1)
}

/// The inverse of [`type_name`].
#[must_use]
pub fn kind_named(name: &str) -> Option<ResolverKind> {
    KINDS.iter().find(|known| known.1 == name).map(|known| known.0)
}

/// Builds the specification `<class>.<name>`.
#[must_use]
pub fn spec(kind: ResolverKind, name: &str) -> ResolverSpec {
    let class = KINDS.iter().find(|known| known.0 == kind).map_or("", |known| known.2);
    ResolverSpec::from(format!("{class}.{name}"))
}

/// Parses a specification, accepting class aliases. Returns `None` if the class is unknown or the name is missing.
#[must_use]
pub fn parse_spec(text: &str) -> Option<(ResolverKind, &str)> {
    let (class, name) = text.rsplit_once('.')?;
    let known = KINDS.iter().find(|known| known.2 == class || known.3.contains(&class))?;
    (!name.is_empty()).then_some((known.0, name))
}

#[must_use]
pub fn name_of(spec: &ResolverSpec) -> &str {
    name_from_spec(spec.as_str())
}

/// Like [`name_of`], for a borrowed string.
pub(crate) fn name_from_spec(spec: &str) -> &str {
    // For short names, a byte scan is faster than `rsplit_once`, which has some setup overhead.
    spec.bytes().rposition(|byte| byte == b'.').and_then(|dot| spec.get(dot + 1..)).unwrap_or(spec)
}

/// Returns true for the local administrators' resolver, whose users are stored in the cluster.
#[must_use]
pub fn is_local_admin_resolver(spec: &ResolverSpec) -> bool {
    name_of(spec) == LOCAL_ADMIN_RESOLVER
}

/// Returns the informational `LinOtp.IdResolver` value: the file of a passwd resolver, otherwise the short class and
/// name.
#[must_use]
pub fn resolver_id(resolver: &ResolverRef) -> String {
    let name = name_of(&resolver.spec);
    match resolver.definition.kind {
        ResolverKind::Passwd => plain_text(&resolver.definition, PASSWD_PARAMETER).to_owned(),
        ResolverKind::Ldap => format!("LDAPIdResolver.IdResolver.{name}"),
        ResolverKind::Sql => format!("SQLIdResolver.IdResolver.{name}"),
        ResolverKind::Scim => format!("SCIMIdResolver.IdResolver.{name}"),
        ResolverKind::Entra => format!("EntraIdResolver.IdResolver.{name}"),
    }
}

/// Returns true if a resolver is for Active Directory.
///
/// The definition has no flag for this, so it is detected from attribute names specific to Active Directory.
#[must_use]
pub fn is_active_directory(definition: &ResolverV1) -> bool {
    const AD_ATTRIBUTES: [&str; 3] = ["objectGUID", "sAMAccountName", "userPrincipalName"];
    let has_ad_attribute = |parameter: &str| {
        let mut words =
            plain_text(definition, parameter).split(|letter: char| !letter.is_ascii_alphanumeric());
        words.any(|word| AD_ATTRIBUTES.iter().any(|attribute| attribute.eq_ignore_ascii_case(word)))
    };
    definition.kind == ResolverKind::Ldap
        && ["UIDTYPE", "LOGINNAMEATTRIBUTE", "LDAPFILTER", "LDAPSEARCHFILTER"]
            .into_iter()
            .any(has_ad_attribute)
}

/// Returns an empty string if the parameter is absent or secret.
pub(crate) fn plain_text<'a>(definition: &'a ResolverV1, parameter: &str) -> &'a str {
    match definition.parameters.get(parameter) {
        Some(Parameter::Plain(text)) => text,
        Some(Parameter::Secret(_)) | None => "",
    }
}

/// Returns the column from which an SQL resolver reads a field.
pub(crate) fn mapped_column(definition: &ResolverV1, field: &str) -> Option<String> {
    let map = plain_text(definition, "Map").trim().trim_matches(['\'', '"']);
    Some(serde_json::from_str::<serde_json::Value>(map).ok()?.get(field)?.as_str()?.to_owned())
}
