//! The account that a role of a directory's user means, as a field of the role's policies and of its entry in `[roles]`.
//!
//! The login may be someone else's by now. As a field, the account is part of every version, difference and export.

use super::item::{Item, ItemId, Kind};
use crate::decide::admins::roles::bindings;
use crate::decide::prelude::*;
use crate::policy::role::{Assignment, Holder};
use crate::record::{BoundAccount, RoleBindingsV1};

const ID: &str = "id";
const ENDED: &str = "ended";

/// Returns the role of a directory's user to which a policy belongs.
fn role_of(id: &ItemId, item: &Item) -> Option<Assignment> {
    let scope = (id.kind == Kind::Policy).then(|| Scope::named(&item.text("scope")))??;
    let role = Assignment::from_policy(&id.name.as_str().into(), scope, &item.text("user"))?;
    matches!(role.holder, Holder::User { .. }).then_some(role)
}

pub(super) fn add(item: Item, account: Option<&BoundAccount>) -> Item {
    match account {
        Some(BoundAccount::DirectoryUser(id)) => item.with(ID, id.as_str()),
        Some(BoundAccount::Removed) => item.with(ENDED, true),
        None => item,
    }
}

pub(super) fn take(item: &mut Item) -> Result<Option<BoundAccount>, Refusal> {
    let user = item.given(ID).map(|id| BoundAccount::DirectoryUser(id.as_str().into()));
    let account = item.flag(ENDED)?.then_some(BoundAccount::Removed).or(user);
    item.0.retain(|field, _| field != ID && field != ENDED);
    Ok(account)
}

/// Gives a role's policy that names no account the one that it is bound to.
pub(super) fn complete(
    id: &ItemId,
    item: Item,
    bindings: impl FnOnce() -> Option<Arc<RoleBindingsV1>>,
) -> Item {
    let role = role_of(id, &item).filter(|_| !item.has(ID) && !item.has(ENDED));
    let binding = role.and_then(|role| bindings()?.roles.get(&role.binding_key()?).cloned());
    add(item, binding.as_ref().map(|binding| &binding.account))
}

/// Binds a role's policy to the account that it names. Returns its other fields.
pub(super) fn bind(cx: &mut Context<'_>, id: &ItemId, mut item: Item) -> Result<Item, Stop> {
    if let Some(role) = role_of(id, &item)
        && let Some(account) = take(&mut item)?
    {
        bindings::declare(cx, &role, account)?;
    }
    Ok(item)
}
