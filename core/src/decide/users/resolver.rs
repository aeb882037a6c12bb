//! Resolver definitions.

mod application_groups;
mod config_keys;
mod connection_test;
mod import_users;
mod migrate_tokens;
mod parameters;
mod replace;
mod save;

pub use tessera_proto::{ReplaceResolver, ResolverReplacement};

use crate::configuration::fields::resolver::implied_values;
use crate::configuration::fields::secret_masking::resolver_syntax;
use crate::decide::directory::links::Links;
use crate::decide::directory::replaced_groups;
use crate::decide::directory::subject;
use crate::resolver::resolver_name::{LOCAL_ADMIN_RESOLVER, spec, type_name};
use crate::settings::masking::mask;

use crate::decide::prelude::*;
use crate::decide::stored::settings::mark_modified;
use crate::record::{Parameter, ResolverV1};
use crate::user::ResolverName;

pub(crate) use self::config_keys::ResolverField;
pub use self::connection_test::{
    TestDraftConnection, TestResolver, TestResolverDraft, TestResolverReply, UserSample,
};
pub use self::import_users::{ImportUsers, stored_users};
pub use self::migrate_tokens::{MigrateResolver, MigrationSummary};

pub(crate) use self::connection_test::draft_resolver;
pub use self::save::SetResolver;
pub(crate) use self::save::check_loadable;

fn is_valid_name(text: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-');
    text.chars().count() >= 4 && text.chars().all(is_allowed)
}

/// `system/getResolvers`: lists all resolver definitions by name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct GetResolvers;

/// `system/getResolver`: returns a single resolver definition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GetResolver {
    pub resolver: Option<String>,
}

/// `system/delResolver`: deletes a definition that no realm uses.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DelResolver {
    pub resolver: Option<String>,
}

/// A resolver definition, without its secrets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ResolverView {
    pub name: String,
    pub kind: &'static str,
    pub spec: ResolverSpec,
    /// The resolver's first configuration key, with the `linotp.` prefix.
    pub entry: String,
    /// All parameters as text; secret ones are empty.
    pub data: BTreeMap<String, String>,
    /// Whether this resolver holds the local administrators.
    pub admin: bool,
    /// Whether the resolver can neither be changed nor deleted.
    pub immutable: bool,
    /// Whether this is a managed resolver, whose users are stored in the cluster. Omitted from replies if false.
    pub readonly: bool,
    /// The resolvers that hold the same people because of a replacement. Plain lists leave it empty.
    pub linked: Vec<String>,
}

impl ResolverView {
    fn new(name: &ResolverName, resolver: &ResolverV1) -> Self {
        let kind = type_name(resolver.kind);
        let admin = name.as_str() == LOCAL_ADMIN_RESOLVER;
        let first = resolver.parameters.keys().next().map_or("readonly", |key| key);
        let parameters = resolver
            .parameters
            .iter()
            .map(|(key, parameter)| (key.to_string(), display_parameter(key, parameter)));
        let implied =
            implied_values(resolver.kind).iter().map(|&(key, value)| (key.to_owned(), value.to_owned()));
        Self {
            name: name.to_string(),
            kind,
            spec: spec(resolver.kind, name.as_str()),
            entry: format!("linotp.{kind}.{first}.{name}"),
            data: implied.chain(parameters).collect(),
            admin,
            immutable: admin,
            readonly: resolver.readonly,
            linked: Vec::new(),
        }
    }
}

/// Formats a parameter for display. Encrypted secrets become empty strings.
pub(crate) fn display_parameter(key: &str, parameter: &Parameter) -> String {
    match parameter {
        Parameter::Plain(text) => mask(text, resolver_syntax(key)),
        Parameter::Secret(_) => String::new(),
    }
}

impl Request for GetResolvers {
    type Reply = Vec<ResolverView>;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<ResolverView>, Stop> {
        cx.audit.success = true;
        let configuration = cx.view.configuration();
        Ok(configuration.resolvers.iter().map(|(name, resolver)| ResolverView::new(name, resolver)).collect())
    }
}

impl Request for GetResolver {
    /// `None` for an unknown name, which is not an error.
    type Reply = Option<ResolverView>;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Option<ResolverView>, Stop> {
        let Some(name) = self.resolver.as_deref() else {
            return Err(Refusal::MissingParameter("resolver").into());
        };
        if name.is_empty() {
            return Err(Refusal::Invalid("the 'resolver' parameter is empty".into())
                .about("resolver")
                .into());
        }
        cx.audit.success = true;
        cx.audit.info = name.into();
        let name = ResolverName::from(name);
        let configuration = cx.view.configuration();
        let view = configuration.resolvers.get(&name).map(|resolver| ResolverView::new(&name, resolver));
        Ok(view.map(|view| ResolverView {
            linked: Links::load(cx, &configuration.settings).replacements_of(&view.spec),
            ..view
        }))
    }
}

impl Request for DelResolver {
    /// Whether the resolver existed.
    type Reply = bool;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        let name = required(self.resolver.as_deref(), "resolver")?;
        cx.audit.info = name.into();
        if name == LOCAL_ADMIN_RESOLVER {
            return Err(Refusal::Denied(text!(error_resolver_name_cannot_deleted, name)).into());
        }
        let name = ResolverName::from(name);
        let configuration = cx.view.configuration();
        let Some(resolver) = configuration.resolvers.get(&name) else { return Ok(false) };
        let spec = spec(resolver.kind, name.as_str());
        let realm_names: Vec<&str> = configuration.realms_with(&spec).map(RealmName::as_str).collect();
        if !realm_names.is_empty() {
            let text = text!(error_resolver_name_still_used, name, realm_names = realm_names.join(", "));
            return Err(Refusal::Conflict(text).into());
        }
        replaced_groups::check_deletion(cx, name.as_str())?;
        subject::follow_deleted_resolver(cx, &spec);
        cx.view.delete(Key::Resolver(name));
        mark_modified(cx);
        cx.audit.success = true;
        Ok(true)
    }
}

#[cfg(test)]
mod tests;
