//! Checks resolvers.

use super::finding::{AffectedObject, Finding};
use crate::configuration::Configuration;
use crate::context::{Context, Request as _};
use crate::decide::users::resolver_overview::GetResolverOverview;
use crate::decision::Stop;
use crate::record::{Parameter, ResolverKind};
use crate::resolver::resolver_name::name_of;
use crate::text::localized::text;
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
    let message = text!(
        "Resolver {name} identifies users by their DN. A user who is moved or renamed loses their tokens, and \
         the next user with that DN inherits them.",
        "Der Resolver {name} erkennt Benutzer an ihrem DN. Wer verschoben oder umbenannt wird, verliert seine \
         Token, und der nächste Benutzer mit diesem DN erbt sie."
    );
    let fix = text!(
        "Set the resolver's unique ID attribute (UIDTYPE) to entryUUID, nsUniqueId or objectGUID. \
         The tokens move to the new IDs.",
        "Setzen Sie das ID-Attribut des Resolvers (UIDTYPE) auf entryUUID, nsUniqueId oder objectGUID. \
         Die Token werden auf die neuen IDs übertragen."
    );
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
    let message = text!(
        "Resolver {name} is unavailable on this node.",
        "Der Resolver {name} ist auf diesem Knoten nicht verfügbar."
    );
    let fix =
        text!("Test the resolver to see the cause.", "Testen Sie den Resolver, um die Ursache zu sehen.");
    Finding::warning("resolver_unavailable", message, fix).about(AffectedObject::Resolver, &[name])
}

/// Reports that a check needed all users and groups of a resolver.
pub(super) fn unchecked(resolver: &ResolverName) -> Finding {
    let message = text!(
        "Resolver {resolver} did not list all users and groups, so the rules for them were not checked.",
        "Der Resolver {resolver} hat nicht alle Benutzer und Gruppen aufgelistet; die Regeln für sie wurden nicht geprüft."
    );
    let fix = text!(
        "If this persists, test the resolver and check its size limit. For Entra ID, add the groups to `GROUP_NAMES`.",
        "Bleibt es dabei, testen Sie den Resolver und prüfen Sie sein Größenlimit. Tragen Sie bei Entra ID die Gruppen in `GROUP_NAMES` ein."
    );
    Finding::warning("logins_unchecked", message, fix).about(AffectedObject::Resolver, &[resolver])
}
