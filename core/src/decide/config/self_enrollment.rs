//! The `[self_enrollment]` table of a file, which stands for the policies that `tessera self-enrollment` writes.

use serde_json::{Value, json};

use super::item::{Item, ItemId, Kind, Targets};
use crate::decide::prelude::*;
use crate::decide::system::self_enrollment::{
    FIRST_TOKEN_ACTIONS, FIRST_TOKEN_POLICY, PORTAL_POLICY, new_portal_actions,
};
use crate::policy::catalogue::selfservice::FRESH_FACTOR;

/// Returns the policy for a first token and that of the portal, as they are beside the file's other `items`.
fn policies<'a>(mut items: impl Iterator<Item = (&'a ItemId, &'a Item)>) -> [(ItemId, Item); 2] {
    let has_fresh_factor =
        items.any(|(id, item)| id.name != PORTAL_POLICY && item.text("action").contains(FRESH_FACTOR.name));
    [(FIRST_TOKEN_POLICY, FIRST_TOKEN_ACTIONS), (PORTAL_POLICY, &new_portal_actions(has_fresh_factor))].map(
        |(name, action)| {
            let item = Item::default().with("scope", Scope::Selfservice.name()).with("realm", "*");
            (ItemId::new(Kind::Policy, name), item.with("action", action))
        },
    )
}

/// A file may have a portal policy of its own.
pub(super) fn add(targets: &mut Targets, table: &Value) -> Result<(), Refusal> {
    let invalid = |problem: &str| Refusal::Invalid(format!("self_enrollment: {problem}").into());
    let is_enabled = *table == json!({ "mode": "enable" });
    if !is_enabled && *table != json!({ "mode": "invite-only" }) {
        return Err(invalid(r#"expected mode = "enable" or mode = "invite-only""#));
    }
    let [first_token, portal] = policies(targets.iter().filter_map(|(id, item)| Some((id, item.as_ref()?))));
    if targets.insert(first_token.0, is_enabled.then_some(first_token.1)).is_some() {
        return Err(invalid("the file also has the policy self_enrollment; remove one"));
    }
    targets.entry(portal.0).or_insert(Some(portal.1));
    Ok(())
}

/// Takes from `items` what the returned table stands for. An edited policy stays among the policies.
pub(super) fn take(items: &mut BTreeMap<ItemId, Item>) -> Option<Value> {
    let [first_token, portal] = policies(items.iter());
    if !items.contains_key(&portal.0) || items.get(&first_token.0).is_some_and(|own| *own != first_token.1) {
        return None;
    }
    if items.get(&portal.0) == Some(&portal.1) {
        items.remove(&portal.0);
    }
    Some(json!({ "mode": if items.remove(&first_token.0).is_some() { "enable" } else { "invite-only" } }))
}
