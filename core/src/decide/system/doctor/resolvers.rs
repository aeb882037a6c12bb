//! Checks resolvers.

use super::finding::Finding;
use crate::configuration::Configuration;
use crate::context::{Context, Request as _};
use crate::decide::users::resolver_overview::GetResolverOverview;
use crate::decision::Stop;
use crate::record::{Parameter, ResolverKind};
use crate::resolver::resolver_name::name_of;

/// The values of `UIDTYPE` that select the DN.
const DN_NAMES: [&str; 4] = ["", "DN", "entryDN", "distinguishedName"];

pub(super) fn unstable_user_ids(configuration: &Configuration) -> impl Iterator<Item = Finding> {
    let directories =
        configuration.resolvers.iter().filter(|(_, resolver)| resolver.kind == ResolverKind::Ldap);
    directories
        .filter(|(_, resolver)| match resolver.parameters.get("UIDTYPE") {
            Some(Parameter::Plain(id)) => DN_NAMES.iter().any(|name| name.eq_ignore_ascii_case(id.trim())),
            Some(Parameter::Secret(_)) => false,
            None => true,
        })
        .map(|(name, _)| Finding::UserIdIsDn(name.clone()))
}

pub(super) fn unavailable(cx: &mut Context<'_>) -> Result<Vec<Finding>, Stop> {
    let configuration = cx.view.configuration();
    let failed = GetResolverOverview::default().decide(cx)?.unavailable_resolvers.into_keys();
    let used = failed.filter(|spec| {
        configuration.settings.organization(spec).is_some()
            || configuration.realms.values().any(|realm| realm.resolvers.contains(spec))
    });
    Ok(used.map(|spec| Finding::ResolverUnavailable(name_of(&spec).into())).collect())
}
