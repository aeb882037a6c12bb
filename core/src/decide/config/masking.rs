//! Applies [`crate::settings::masking`] to items. The single calls restore the secrets when a file contains the mask.

use serde_json::Value;

use super::describe::USER_DIGEST;
use super::item::{Item, ItemId, Kind, resolver_kind};
use crate::configuration::fields::{FieldType, by_key, resolver, secret_masking};
use crate::decide::system::settings::setting_syntax;
use crate::policy::masking::{as_exported, mask_actions};
use crate::record::SinkSecret;
use crate::secret::url_password::SECRET_MASK;
use crate::settings::is_always_secret;
use crate::settings::masking::{Syntax, mask};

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
        Kind::Realm | Kind::Alias | Kind::Policy | Kind::Application => false,
    };
    let mut masked = item.clone();
    for (field, value) in &mut masked.0 {
        if is_secret(field) {
            *value = SECRET_MASK.into();
        } else if field == "config" {
            secret_masking::mask(value);
        } else if let Value::String(text) = value {
            *text = match (id.kind, field.as_str()) {
                (Kind::Setting, "value") => mask(text, setting_syntax(&id.name)),
                (Kind::Resolver, _) => mask(text, secret_masking::resolver_syntax(field)),
                (Kind::Policy, "action") => mask_actions(&as_exported(text)),
                (Kind::Sink, "url") => mask(text, Syntax::Endpoint),
                _ => continue,
            };
        }
    }
    masked
}
