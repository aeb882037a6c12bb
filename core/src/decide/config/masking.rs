//! Masks the secrets of items, and restores those inside URLs when a file contains the mask.

use std::collections::BTreeMap;

use serde_json::Value;

use super::describe::{USER_DIGEST, current};
use super::item::{Item, ItemId, Kind};
use crate::context::Context;
use crate::decision::Refusal;
use crate::fields::{FieldType, by_key, resolver, secret_masking};
use crate::record::{Record, ResolverKind, SinkSecret};
use crate::resolver_name::KINDS;
use crate::settings::is_always_secret;
use crate::url_password::{SECRET_MASK, with_masked_password};

/// The characters that surround a URL in a list or a policy action.
const DELIMITERS: [char; 6] = [' ', '\t', '\n', ',', '"', '\''];
/// Query parameters that hold a secret, in addition to the names that providers use.
const SECRET_PARAMETERS: [&str; 6] = ["key", "code", "pass", "pwd", "sig", "signature"];

pub(super) fn resolver_kind(item: &Item) -> Option<ResolverKind> {
    let name = item.text("type");
    KINDS.iter().find(|known| known.1 == name).map(|known| known.0)
}

/// Returns true for an encrypted setting or a managed provider, whose whole content is hidden.
pub(super) fn is_confidential(id: &ItemId, item: &Item) -> bool {
    if id.kind == Kind::Setting {
        item.text("type") == "password" || is_always_secret(&id.name)
    } else {
        item.has("managed")
    }
}

pub(super) fn masked(id: &ItemId, item: &Item) -> Item {
    masked_as(id, item, is_confidential(id, item))
}

pub(super) fn masked_as(id: &ItemId, item: &Item, is_confidential: bool) -> Item {
    let mut item = mask_fields(id, item, is_confidential);
    item.0.values_mut().for_each(mask_urls);
    item
}

/// Masks what the single calls hide. Those calls also decide whether such a secret may be kept.
fn mask_fields(id: &ItemId, item: &Item, is_confidential: bool) -> Item {
    let is_secret = |field: &str| match id.kind {
        Kind::Setting => is_confidential && field == "value",
        Kind::Resolver => match resolver_kind(item) {
            Some(_) if matches!(field, "type" | "readonly") => false,
            Some(kind) => by_key(resolver::fields(kind), field)
                .is_none_or(|field| field.value_type == FieldType::Secret),
            None => field == USER_DIGEST,
        },
        Kind::Provider(_) => is_confidential && matches!(field, "config" | "managed"),
        Kind::RadiusClient => field == "secret",
        Kind::Sink => SinkSecret::ALL.iter().any(|secret| secret.name() == field),
        Kind::Realm | Kind::Alias | Kind::Policy => false,
    };
    let mut masked = item.clone();
    for (field, value) in &mut masked.0 {
        if is_secret(field) {
            *value = SECRET_MASK.into();
        } else if field == "config" {
            secret_masking::mask(value);
        }
    }
    masked
}

fn mask_urls(value: &mut Value) {
    match value {
        Value::String(text) => *text = mask_text(text),
        Value::Array(elements) => elements.iter_mut().for_each(mask_urls),
        Value::Object(members) => members.values_mut().for_each(mask_urls),
        Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

pub(super) fn mask_text(text: &str) -> String {
    let mask_password = |word: &str| with_masked_password(word).unwrap_or_else(|| word.to_owned());
    // The first pass finds passwords that contain a comma or a quote.
    let text = map_words(text, &[' '], mask_password);
    map_words(&text, &DELIMITERS, |word| {
        let word = mask_password(word);
        let Some((base, query)) = word.find(['?', '&']).and_then(|start| word.split_at_checked(start)) else {
            return word;
        };
        format!("{base}{}", map_words(query, &['?', '&'], |pair| mask_parameter(pair, base.contains("://"))))
    })
}

fn mask_parameter(pair: &str, is_url: bool) -> String {
    let is_secret =
        |name: &str| secret_masking::is_secret(name) || SECRET_PARAMETERS.contains(&&*name.to_lowercase());
    match pair.split_once('=') {
        // A decrypted `forward_server` secret must be masked even if its URL is malformed.
        Some(("secret" | "encsecret", _)) => format!("secret={SECRET_MASK}"),
        Some((name, _)) if is_url && is_secret(name) => format!("{name}={SECRET_MASK}"),
        Some(_) | None => pair.to_owned(),
    }
}

fn map_words(text: &str, delimiters: &[char], mut change: impl FnMut(&str) -> String) -> String {
    let mut result = String::with_capacity(text.len());
    for piece in text.split_inclusive(delimiters) {
        let word = piece.trim_end_matches(delimiters);
        result.push_str(&change(word));
        result.push_str(piece.strip_prefix(word).unwrap_or_default());
    }
    result
}

/// Restores the secrets of masked URLs that are otherwise unchanged, so a secret never moves to another host.
pub(super) fn unmask_urls(cx: &mut Context<'_>, id: &ItemId, target: &Item) -> Result<Item, Refusal> {
    let stored = current(cx, id).unwrap_or_default();
    let mut stored = mask_fields(id, &stored, is_confidential(id, &stored));
    // Restore only ciphertext: the URL may have been moved to an action that is stored in plaintext.
    if let Some(Record::Policy(policy)) = cx.view.get(&id.key()) {
        stored = stored.with("action", &*policy.action);
    }
    let mut target = target.clone();
    for (field, value) in &mut target.0 {
        unmask_value(value, stored.0.get(field).unwrap_or(&Value::Null))
            .ok_or_else(|| secret_required(field))?;
    }
    Ok(target)
}

fn unmask_value(value: &mut Value, stored: &Value) -> Option<()> {
    match value {
        Value::String(text) if text.contains(SECRET_MASK) => {
            *text = unmask_text(text, stored.as_str().unwrap_or_default())?;
        }
        Value::Array(elements) => {
            for (index, element) in elements.iter_mut().enumerate() {
                // A list in a file may be stored as one string.
                unmask_value(element, stored.get(index).unwrap_or(stored))?;
            }
        }
        Value::Object(members) => {
            for (name, member) in members {
                unmask_value(member, stored.get(name).unwrap_or(&Value::Null))?;
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
    Some(())
}

fn unmask_text(text: &str, stored: &str) -> Option<String> {
    if mask_text(stored) == text {
        return Some(stored.to_owned());
    }
    let urls: BTreeMap<String, &str> = stored.split(DELIMITERS).map(|word| (mask_text(word), word)).collect();
    let mut is_complete = true;
    let restored = map_words(text, &DELIMITERS, |word| {
        if !(word.contains(SECRET_MASK) && (word.contains("://") || word.contains("secret="))) {
            return word.to_owned();
        }
        is_complete &= urls.contains_key(word);
        urls.get(word).copied().unwrap_or_default().to_owned()
    });
    is_complete.then_some(restored)
}

pub(super) fn secret_required(field: &str) -> Refusal {
    Refusal::Other(format!(
        "'{field}' needs its secret, because none is stored or the connection settings have changed"
    ))
}
