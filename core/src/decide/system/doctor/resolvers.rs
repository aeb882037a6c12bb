//! Checks resolvers.

use tessera_texts::text;

use super::finding::{AffectedObject, Finding};
use crate::configuration::Configuration;
use crate::context::{Context, Request as _};
use crate::decide::users::resolver_overview::GetResolverOverview;
use crate::decision::Stop;
use crate::record::{Parameter, ResolverKind};
use crate::resolver::resolver_name::name_of;
use crate::user::ResolverName;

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
        .map(|(name, _)| user_id_is_dn(name))
}

pub(super) fn user_id_is_dn(name: &ResolverName) -> Finding {
    let message = text!(doctor_resolver_name_identifies_users, name);
    let fix = text!(doctor_set_resolvers_unique_id);
    Finding::warning("user_id_is_dn", message, fix).about(AffectedObject::Resolver, &[name])
}

pub(super) fn unavailable(cx: &mut Context<'_>) -> Result<Vec<Finding>, Stop> {
    let configuration = cx.view.configuration();
    let failed = GetResolverOverview::default().decide(cx)?.unavailable_resolvers.into_keys();
    let used = failed.filter(|spec| {
        configuration.settings.organization(spec).is_some()
            || configuration.realms.values().any(|realm| realm.resolvers.contains(spec))
    });
    Ok(used.map(|spec| resolver_unavailable(name_of(&spec))).collect())
}

pub(super) fn resolver_unavailable(name: &str) -> Finding {
    let message = text!(doctor_resolver_name_unavailable_on, name);
    let fix = text!(doctor_test_resolver_see_cause);
    Finding::warning("resolver_unavailable", message, fix).about(AffectedObject::Resolver, &[name])
}

/// Reports that a check needed all users and groups of a resolver.
pub(super) fn unchecked(resolver: &ResolverName) -> Finding {
    let message = text!(doctor_resolver_resolver_did_not, resolver);
    let fix = text!(doctor_if_persists_test_resolver);
    Finding::warning("logins_unchecked", message, fix).about(AffectedObject::Resolver, &[resolver])
}
