//! Warns about entries that a request stores although they will not work as written.

use super::conditional_update::MANAGED_KEYS;
use super::{LegacyProviderKey, public_url, writable_key};
use crate::configuration::Configuration;
use crate::context::Context;
use crate::record::{Channel, Key, Record, SettingValue};
use crate::settings::branding::is_branding_key;
use crate::settings::organizations::organization_resolver;
use crate::settings::{DEFAULT_REALM, PATH_WARNING, check, find, has_path, nearest_key, needs_plaintext};
use crate::user::RealmName;

const WARNINGS_MAX: usize = 20;

/// Prefixes of the pairing keys, and of the entries in which `tessera migrate` keeps its state.
const INTERNAL_PREFIXES: [&str; 3] = ["SecretKey.Partition.", "PublicKey.Partition.", "Migrated"];

pub(crate) fn write_warnings(cx: &mut Context<'_>) -> Vec<String> {
    let keys: Vec<Key> = cx.view.written_keys().cloned().collect();
    let mut all = keys.iter().filter_map(|key| {
        let (Key::Setting(name), Record::Setting(entry)) = (key, cx.view.get(key)?) else { return None };
        Some(format!("{name} {}", problem(cx, name.as_str(), &entry.value)?))
    });
    let mut warnings: Vec<String> = all.by_ref().take(WARNINGS_MAX).collect();
    warnings.extend(all.next().map(|_| "further warnings about settings are omitted".to_owned()));
    warnings.extend(public_url_warnings(cx));
    warnings.extend(organization_warnings(cx, &keys));
    warnings
}

fn organization_warnings(cx: &mut Context<'_>, keys: &[Key]) -> Vec<String> {
    let settings =
        keys.iter().filter_map(|key| if let Key::Setting(name) = key { Some(name.as_str()) } else { None });
    let written: Vec<_> = settings.filter_map(|key| Some((key, organization_resolver(key)?))).collect();
    if written.is_empty() {
        return Vec::new();
    }
    let before = cx.view.configuration();
    let after = cx.view.pending_configuration(Some(before.policies.clone()));
    let warnings = written.into_iter().filter_map(|(key, resolver)| {
        let others = after
            .settings
            .separated_organizations(resolver, before.settings.text(key).unwrap_or_default())?;
        Some(format!(
            "exemptions for users of {resolver} ignore the tokens of these other organizations: {others}"
        ))
    });
    warnings.take(WARNINGS_MAX).collect()
}

pub(super) fn public_url_warnings(cx: &mut Context<'_>) -> Vec<String> {
    let before = cx.view.configuration();
    if !cx
        .view
        .written_keys()
        .any(|key| matches!(key, Key::Setting(name) if name.as_str() == "selfservice.url"))
    {
        return Vec::new();
    }
    let after = cx.view.pending_configuration(Some(before.policies.clone()));
    let (old, new) = (before.settings.selfservice_url(), after.settings.selfservice_url());
    let dependents = public_url::dependents(cx, old, new);
    issuer_warning(&before, &after).into_iter().chain(dependents).collect()
}

fn issuer_warning(before: &Configuration, after: &Configuration) -> Option<String> {
    let issuer = after.oidc_issuer();
    if issuer == before.oidc_issuer() || !before.has_oidc_applications() || !after.has_oidc_applications() {
        return None;
    }
    let effect = issuer.map_or_else(
        || "nobody can sign in to them until it is an https URL".to_owned(),
        |issuer| format!("each of them must now be configured with {issuer}"),
    );
    Some(format!("selfservice.url is the issuer for OpenID Connect applications, so {effect}"))
}

fn problem(cx: &mut Context<'_>, name: &str, value: &SettingValue) -> Option<String> {
    // Lookups strip one prefix, and a stored name may have a second one.
    let key = &format!("linotp.{name}");
    let channel = Channel::ALL.into_iter().find(|channel| channel.default_provider_key() == name);
    let is_known = find(key).is_some()
        || channel.is_some()
        || is_branding_key(name)
        || MANAGED_KEYS.contains(&name)
        || INTERNAL_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
        || LegacyProviderKey::parse(key).is_some()
        || writable_key(key).is_err();
    if !is_known {
        let hint = nearest_key(key).map(|known| format!(" (did you mean {known}?)")).unwrap_or_default();
        return Some(format!("is not a Tessera setting, so it has no effect{hint}"));
    }
    let SettingValue::Plain(text) = value else {
        return needs_plaintext(key).then(|| "is encrypted, so it cannot be read".to_owned());
    };
    if name == "selfservice.url" && has_path(text) {
        return Some(PATH_WARNING.to_owned());
    }
    if organization_resolver(name)
        .is_some_and(|resolver| !text.is_empty() && cx.view.peek(&Key::Resolver(resolver.into())).is_none())
    {
        return Some("names a resolver that does not exist".to_owned());
    }
    // Other values are valid, because they work for imported tokens and for codes that are sent.
    let app_values = match name {
        "DefaultOtpLen" => Some([6, 8]),
        "totp.timeStep" => Some([30, 60]),
        _ => None,
    };
    if let Some(values @ [first, second]) = app_values
        && text.trim().parse().is_ok_and(|value: u32| !values.contains(&value))
    {
        return Some(format!("must be {first} or {second} to enroll authenticator apps"));
    }
    let (noun, target) = match channel {
        Some(channel) => ("provider", Key::Provider(channel, (&**text).into())),
        None if name == DEFAULT_REALM => ("realm", Key::Realm(RealmName::normalized(text))),
        None => return check(key, text).err().map(|problem| format!("has an invalid value: {problem}")),
    };
    (!text.is_empty() && cx.view.get(&target).is_none())
        .then(|| format!("names a {noun} that does not exist"))
}
