//! Applies [`crate::settings::masking`] to policy actions, one at a time, so that a mask never hides another action.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::action_syntax::{RawValue, parse_items, quoted, split};
use super::catalogue::authentication::FORWARD_SERVER;
use super::catalogue::selfservice::{IMPRINT_URL, PRIVACY_NOTICE_URL};
use super::set::{Policy, PolicySet};
use crate::decision::Refusal;
use crate::record::PolicyV1;
use crate::secret::url_password::SECRET_MASK;
use crate::settings::masking::{Syntax, has_mask, is_masked_form, mask, secret_required};
use crate::user::PolicyName;

/// The portal shows its links to everyone.
pub(crate) fn action_syntax(key: &str) -> Syntax {
    if [IMPRINT_URL.name, PRIVACY_NOTICE_URL.name].contains(&key) { Syntax::Public } else { Syntax::Text }
}

pub(crate) fn mask_actions(actions: &str) -> String {
    let Ok(items) = split(actions) else { return mask(actions, Syntax::Text) };
    let mask_item = |text: &str| match text.split_once('=') {
        Some((key, value)) => format!("{key}={}", mask(value, action_syntax(key.trim()))),
        None => mask(text, Syntax::Text),
    };
    items.into_iter().map(mask_item).collect::<Vec<_>>().join(",")
}

/// Returns the policy as administrators see it.
pub(crate) fn masked(policy: &Arc<Policy>) -> Arc<Policy> {
    with_actions(policy, &mask_actions(&policy.record.action))
}

pub(crate) fn with_actions(policy: &Arc<Policy>, actions: &str) -> Arc<Policy> {
    if *actions == *policy.record.action {
        return policy.clone();
    }
    let record = PolicyV1 { action: actions.into(), ..PolicyV1::clone(&policy.record) };
    Arc::new(Policy::compile(policy.name.clone(), Arc::new(record)))
}

/// Restores masked values from the same action of the stored policy or, for a copy, of another policy.
pub(crate) fn unmask_actions(
    actions: &str,
    name: &PolicyName,
    stored: &PolicySet,
) -> Result<String, Refusal> {
    let Some(items) = split(actions).ok().filter(|_| actions.contains(SECRET_MASK)) else {
        return Ok(actions.to_owned());
    };
    let restore_item = |text: &str| match parse_items(text).ok()?.pop() {
        Some((key, RawValue::Text(value))) if has_mask(&value, action_syntax(&key)) => {
            let value = restore(&key, &value, stored.get(name).into_iter())
                .or_else(|| restore(&key, &value, stored.iter()))?;
            Some(format!("{}={}", text.split_once('=')?.0, quoted(&value)))
        }
        Some(_) | None => Some(text.to_owned()),
    };
    let restored: Option<Vec<String>> = items.into_iter().map(restore_item).collect();
    Ok(restored.ok_or_else(|| secret_required("action"))?.join(","))
}

fn restore<'a>(key: &str, value: &str, policies: impl Iterator<Item = &'a Arc<Policy>>) -> Option<String> {
    let text = |policy: &'a Arc<Policy>| match policy.raw_value(key)? {
        RawValue::Text(text) => Some(&**text),
        RawValue::On | RawValue::Off => None,
    };
    let stored: Vec<&str> = policies.filter_map(text).collect();
    let whole = only_match(value, stored.iter().copied());
    if whole.is_some() || key != FORWARD_SERVER.name {
        return whole.map(str::to_owned);
    }
    // These URLs are used one by one, so servers can be added, removed and reordered.
    let urls = value.split_whitespace().map(|url| match has_mask(url, Syntax::Text) {
        true => only_match(url, stored.iter().flat_map(|urls| urls.split_whitespace())),
        false => Some(url),
    });
    Some(urls.collect::<Option<Vec<_>>>()?.join(" "))
}

fn only_match<'a>(submitted: &str, stored: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let is_match = |text: &str| is_masked_form(submitted, text, Syntax::Text);
    let mut matches: BTreeSet<&str> =
        stored.filter(|text| is_match(text) || is_match(&as_exported(text))).collect();
    matches.pop_first().filter(|_| matches.is_empty())
}

/// Configuration files show an encrypted secret like any other.
pub(crate) fn as_exported(actions: &str) -> String {
    actions.replace("encsecret=", "secret=")
}
