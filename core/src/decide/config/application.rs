//! Applications as items.
//!
//! The history lists the IDs of keys, but no file or rollback changes a key, so neither can revive a revoked one.

use std::sync::Arc;

use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::item::{Item, ItemChange, ItemId, Kind};
use crate::configuration::Configuration;
use crate::configuration::application::Application;
use crate::configuration::radius_client::format_network;
use crate::context::Context;
use crate::decide::system::applications::{
    ApplicationWarning, OidcChange, SetApplication, WarningKind, format_last_day, key_id, parse_last_day,
    parse_methods, status,
};
use crate::decision::{Refusal, Stop, required};
use crate::record::{ApplicationKind, FirstFactor, GroupReplyV1, Key, OidcOptionsV1, SigningAlgorithm};

const KEYS: &str = "keys";
const FIELDS: [&str; 22] = [
    "type",
    "title",
    "instructions",
    "enabled",
    "realm",
    "groups",
    "first_factor",
    "otp_prompt",
    "methods",
    "grace_until",
    "replies",
    "radius_clients",
    "addresses",
    "redirect_uris",
    "logout_uris",
    "public",
    "algorithm",
    "email_verified",
    "refresh_tokens",
    "token_lifetime",
    "claim_groups",
    "claim_email",
];

pub(super) fn describe(Application { record, networks, .. }: &Application) -> Item {
    let reply = |reply: &GroupReplyV1| {
        Item::default().with("group", json!(reply.group)).with("attributes", &*reply.attributes).0
    };
    let oidc = record.connection.oidc.as_ref();
    let options = oidc.map(|client| client.options.clone()).unwrap_or_default();
    Item::default()
        .with("type", record.kind.name())
        .with("title", Some(&*record.wording.title).filter(|text| !text.is_empty()))
        .with("instructions", Some(&*record.wording.instructions).filter(|text| !text.is_empty()))
        .with("enabled", record.enabled)
        .with("realm", (!record.is_linotp()).then(|| record.realm.as_str()))
        .with("groups", json!(record.groups))
        .with("first_factor", (!record.is_linotp()).then(|| record.first_factor.name()))
        .with("otp_prompt", record.prompts_for_otp.then_some(true))
        .with("methods", Value::from_iter(record.methods.iter().flatten().map(|method| method.name())))
        .with("grace_until", record.grace_until.map(format_last_day))
        .with("replies", Value::from_iter(record.replies.iter().map(reply)))
        .with("radius_clients", json!(record.connection.radius_clients))
        .with("addresses", Value::from_iter(networks.iter().map(format_network)))
        .with("redirect_uris", oidc.map(|client| json!(client.redirect_uris)))
        .with("logout_uris", oidc.map(|client| json!(client.logout_uris)))
        .with("public", oidc.map(|client| client.is_public))
        .with("algorithm", oidc.map(|client| client.algorithm.name()))
        .with("email_verified", oidc.map(|client| client.email_verified))
        .with("refresh_tokens", options.has_refresh_tokens.then_some(true))
        .with("token_lifetime", options.token_seconds)
        // An empty list would be left out.
        .with(
            "claim_groups",
            options.claimed_groups.map(|groups| if groups.is_empty() { json!(false) } else { json!(groups) }),
        )
        .with("claim_email", options.omits_email.then_some(false))
        .with(KEYS, Value::from_iter(record.connection.keys.iter().map(key_id)))
        .with_implied_values()
}

pub(super) fn set(cx: &mut Context<'_>, id: &ItemId, item: &Item) -> Result<(), Stop> {
    item.allow_only(&FIELDS)?;
    let kind = item.parse("type", "radius, pam, api, oidc or linotp", ApplicationKind::find)?;
    let first_factor = item.parse("first_factor", "password, pin or application", FirstFactor::find)?;
    let algorithm = item.parse("algorithm", "RS256 or ES256", SigningAlgorithm::find)?;
    let (realm, is_linotp) = (item.text("realm"), kind == Some(ApplicationKind::Linotp));
    let request = SetApplication {
        name: id.name.clone(),
        kind: Some(kind.ok_or(Refusal::MissingParameter("type"))?),
        enabled: Some(item.flag("enabled", true)?),
        realm: Some(if is_linotp { realm } else { required(Some(&realm), "realm")?.to_owned() }),
        groups: Some(list(item, "groups", "names, or tables with name, resolver and id")?),
        first_factor: first_factor.or_else(|| (!is_linotp).then(FirstFactor::default)),
        prompts_for_otp: Some(item.flag("otp_prompt", false)?),
        title: Some(item.text("title")),
        instructions: Some(item.text("instructions")),
        methods: Some(parse_methods(&item.text("methods"))?),
        grace_until: Some(parse_last_day(&item.text("grace_until"))?),
        replies: Some(list(item, "replies", "tables with attributes and an optional group")?),
        radius_clients: Some(list(item, "radius_clients", "names")?),
        addresses: Some(item.text("addresses")),
        oidc: OidcChange {
            redirect_uris: Some(list(item, "redirect_uris", "URLs")?),
            logout_uris: Some(list(item, "logout_uris", "URLs")?),
            is_public: Some(item.flag("public", false)?),
            algorithm: algorithm
                .or_else(|| (kind == Some(ApplicationKind::Oidc)).then(SigningAlgorithm::default)),
            email_verified: Some(item.flag("email_verified", false)?),
            has_refresh_tokens: Some(item.flag("refresh_tokens", false)?),
            token_seconds: item
                .parse("token_lifetime", "a number of seconds", |text| text.parse().ok())?
                .or_else(|| {
                    (kind == Some(ApplicationKind::Oidc))
                        .then_some(OidcOptionsV1::DEFAULT_TOKEN_SECONDS.into())
                }),
            claims_email: item.has("claim_email").then(|| item.flag("claim_email", false)).transpose()?,
        },
        claimed_groups: match item.0.get("claim_groups") {
            None => None,
            Some(Value::Bool(claims_all)) => Some((!claims_all).then(Vec::new)),
            Some(_) => Some(Some(list(item, "claim_groups", "names, or tables with name, resolver and id")?)),
        },
        ..SetApplication::default()
    };
    request.store(cx)
}

fn list<T: DeserializeOwned>(item: &Item, field: &str, expected: &str) -> Result<Vec<T>, Refusal> {
    let Some(value) = item.0.get(field) else { return Ok(Vec::new()) };
    serde_json::from_value(value.clone())
        .map_err(|_| Refusal::invalid(field, format!("expected a list of {expected}")))
}

/// Removes the key IDs if the item is an application, and returns them.
pub(super) fn take_keys(id: &ItemId, item: &mut Item) -> Option<Value> {
    if id.kind == Kind::Application { item.0.remove(KEYS) } else { None }
}

/// Warns about changed applications that users cannot reach, such as one with the group IDs of another directory.
pub(super) fn warnings(
    cx: &mut Context<'_>,
    after: &Arc<Configuration>,
    changes: &[ItemChange],
) -> Result<Vec<String>, Stop> {
    let before = cx.view.configuration();
    let mut texts = Vec::new();
    for ItemChange { id, .. } in changes {
        let Key::Application(name) = id.key() else { continue };
        let Some(application) = after.applications.get(&name) else { continue };
        cx.view.override_configuration(after.clone());
        let found = status::warnings(cx, application);
        cx.view.override_configuration(before.clone());
        texts.extend(found?.iter().filter_map(|warning| warning_text(id, application.record.kind, warning)));
    }
    Ok(texts)
}

fn warning_text(id: &ItemId, kind: ApplicationKind, warning: &ApplicationWarning) -> Option<String> {
    Some(match warning.kind {
        WarningKind::NoConnection if kind == ApplicationKind::Radius => format!("{id} has no RADIUS client"),
        WarningKind::NoConnection => {
            format!("{id} has no key; add one separately, because files and rollbacks never set keys")
        }
        WarningKind::Problem | WarningKind::RenamedGroup { .. } => format!("{id}: {}", warning.message),
        WarningKind::Reminder => return None,
    })
}
