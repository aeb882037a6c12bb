//! Chooses what pruning removes. It keeps what Tessera wrote itself, unless the file has an item for the same purpose.

use super::item::{Item, ItemId, Kind, Targets};
use crate::decide::prelude::*;
use crate::decide::system::provider::LegacyProviderKey;
use crate::decide::system::self_enrollment::PORTAL_POLICY;
use crate::policy::catalogue::{authentication, enrollment, selfservice};
use crate::record::PolicyV1;
use crate::settings::branding::{HIDE_CHECKLIST_KEY, NAME_KEY};

/// What a policy is for, if commands other than `policy set` write such policies.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Purpose {
    /// Belongs to an account or an API key, which are not in the file.
    Role,
    /// Lets an administrator's account sign in without a token.
    Exemption,
    Portal,
    PasskeyDomain,
}

pub(super) fn purpose(id: &ItemId, item: &Item) -> Option<Purpose> {
    if id.kind != Kind::Policy {
        return None;
    }
    let [scope, action, user] = ["scope", "action", "user"].map(|field| item.text(field).into());
    let record = PolicyV1 { scope, action, user, ..PolicyV1::default() };
    let policy = &Policy::compile(id.name.as_str().into(), Arc::new(record));
    let is_on = |action| policy.explicit_value(action) == Some(true);
    if policy.role.is_some() {
        Some(Purpose::Role)
    } else if policy.explicit_value(&authentication::MFA_LOGIN) == Some(false) {
        Some(Purpose::Exemption)
    } else if is_on(&selfservice::MFA_LOGIN) && !is_on(&selfservice::MFA_PASS_ON_NO_TOKEN) {
        Some(Purpose::Portal)
    } else {
        policy.explicit_value(&enrollment::FIDO2_RP_ID).map(|_| Purpose::PasskeyDomain)
    }
}

/// `has_roles` says whether the file has a `[roles]` table, which is written after the removals.
pub(super) fn add_removals(
    targets: &mut Targets,
    has_roles: bool,
    stored: Vec<(ItemId, Item)>,
) -> Result<(), Refusal> {
    if targets.is_empty() && !has_roles {
        return Err(Refusal::Invalid(
            "the file is empty, so pruning would remove the whole configuration".into(),
        ));
    }
    let purposes = targets.iter().filter_map(|(id, item)| purpose(id, item.as_ref()?));
    let managed: BTreeSet<Purpose> = purposes.chain(has_roles.then_some(Purpose::Role)).collect();
    for (id, item) in stored {
        let is_unmanaged =
            purpose(&id, &item).filter(|purpose| !managed.contains(purpose)).is_some_and(|purpose| {
                matches!(purpose, Purpose::Role | Purpose::Exemption)
                    || [PORTAL_POLICY, "self_enrollment_passkeys"].contains(&id.name.as_str())
            });
        if !(is_unmanaged || id.has_default(&item) || is_built_in(&id) || id.is_retention()) {
            targets.entry(id).or_default();
        }
    }
    Ok(())
}

/// Returns true for items that exist without anyone having defined them.
fn is_built_in(id: &ItemId) -> bool {
    let name = id.name.as_str();
    let is_automatic = [NAME_KEY, HIDE_CHECKLIST_KEY].contains(&name)
        || name.starts_with("Migrated")
        || LegacyProviderKey::parse(name).is_some();
    id.selects_default()
        || (id.kind == Kind::Setting && is_automatic)
        || (id.kind == Kind::Realm && name == ADMIN_REALM)
}
