//! Disabled tokens for users who would otherwise have no token in a realm, and so fall under rules such as `passthru`.

use std::collections::BTreeSet;

use data_encoding::HEXUPPER;
use sha2::{Digest as _, Sha256};
use tessera_core::decide::migration::source::{SourceOwner, SourceToken};

use crate::keys::Key;
use crate::plan::Plan;
use crate::policies::turns_on;
use crate::report::Kind;

pub(crate) fn add(key: &Key, plan: &mut Plan) {
    let is_needed = plan.policies.allows_tokenless_users()
        || plan.is_enabled("PassOnUserNoToken")
        || plan.policies.iter().any(|policy| turns_on(policy, "forward_on_no_token"));
    if !is_needed {
        return;
    }
    let mut covered = BTreeSet::new();
    for token in &plan.tokens {
        if let Some(owner) = &token.owner {
            covered.extend(each_realm(&token.realms).map(|realm| (&owner.resolver, &owner.user_id, realm)));
        }
    }
    let left_out = plan.affected_owners.iter().map(|(serial, (owner, realms))| (serial, owner, realms));
    let narrowed = plan.lost_access.iter().map(|lost| (&lost.serial, &lost.owner, &lost.realms));
    let mut added = Vec::new();
    for (serial, owner, realms) in left_out.chain(narrowed) {
        for realm in each_realm(realms) {
            let SourceOwner { resolver, user_id } = owner;
            if !covered.contains(&(resolver, user_id, None)) && covered.insert((resolver, user_id, realm)) {
                let token = placeholder(key, owner, realm);
                plan.report.entry(Kind::Token, serial).note(format!(
                    "the owner ({resolver} {user_id}) gets the disabled token {}, and so still needs a second factor",
                    token.serial
                ));
                added.push(token);
            }
        }
    }
    plan.tokens.append(&mut added);
}

/// `None` stands for all realms.
fn each_realm(realms: &[String]) -> impl Iterator<Item = Option<&String>> {
    realms.iter().map(Some).chain(realms.is_empty().then_some(None))
}

/// Every run returns the same token. No device has its seed, so enabling it admits no one.
fn placeholder(key: &Key, owner: &SourceOwner, realm: Option<&String>) -> SourceToken {
    let identity =
        [owner.resolver.as_str(), owner.user_id.as_str(), realm.map_or("", String::as_str)].join("\0");
    let serial = format!("HOLD{:.16}", HEXUPPER.encode(&Sha256::digest(identity)));
    SourceToken {
        seed: Some(key.derive_seed(&serial)),
        serial,
        token_type: "hmac".to_owned(),
        description: "Placeholder for a token that was not migrated".to_owned(),
        owner: Some(owner.clone()),
        realms: realm.into_iter().cloned().collect(),
        digits: Some(8),
        active: false,
        ..SourceToken::default()
    }
}
