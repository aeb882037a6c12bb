//! Announces the tokens for which Tessera's fixed login rules give another result than privacyIDEA's.

use std::collections::{BTreeMap, BTreeSet};

use tessera_client::Secret;
use tessera_core::decide::migration::source::SourceToken;

use crate::database::Row;
use crate::names::split_list;
use crate::plan::Plan;
use crate::report::{Direction, Kind, Logins};

/// With so few attempts left, ordinary typing errors decide whether a token locks.
const FEW_ATTEMPTS: u32 = 3;
/// A longer list means a site-wide limit, and would make the report unreadable.
const SERIALS_MAX: usize = 100;

pub(super) fn announce(policies: &[Row], plan: &mut Plan) {
    failure_counting(plan);
    twins(plan);
    remaining_tokens(plan);
    unusable_phones(policies, plan);
    resync(plan);
    let has_no_pin = |policy: &&Row| {
        policy.flag("active") && split_list(policy.text("action")).any(|action| action == "otppin=none")
    };
    for policy in policies.iter().filter(has_no_pin) {
        if plan.tokens.iter().any(|token| token.active && token.token_type == "spass") {
            let (realms, users) = (Logins::list(policy.text("realm")), Logins::list(policy.text("user")));
            plan.report
                .entry(Kind::Policy, policy.text("name"))
                .note("spass tokens require their PIN, whereas the old server accepted an empty password")
                .affect(Direction::Either, Logins { realms, users, ..Logins::with_token_types(&["spass"]) });
        }
    }
}

fn failure_counting(plan: &mut Plan) {
    let is_near_lock = |token: &&SourceToken| {
        let left = token.fail_count_max.map(|limit| limit.saturating_sub(token.usage.fail_count));
        token.active && left.is_some_and(|left| (1..=FEW_ATTEMPTS).contains(&left))
    };
    let serials: Vec<_> = plan.tokens.iter().filter(is_near_lock).map(|token| token.serial.clone()).collect();
    let entry = plan.report.entry(Kind::Setting, "FailCounterIncOnFalsePin");
    entry.note(
        "tokens may lock sooner or later than before: a login resets all of the user's unlocked tokens, a repeated \
         OTP is no failure, and the PIN of an unusable token is a wrong PIN for the others",
    );
    if !serials.is_empty() {
        let serials = if serials.len() <= SERIALS_MAX { serials } else { Vec::new() };
        entry.affect(Direction::Either, Logins { serials, ..Logins::with_locked_tokens() });
    }
    // Enough failures show the difference with any token.
    entry.announce(Direction::Either, Logins::with_locked_tokens());
}

/// Both servers require two consecutive OTPs and the right PIN with the second, so this needs no `--accept`.
fn resync(plan: &mut Plan) {
    if plan.settings.get("AutoResync").is_some_and(|setting| setting.value.expose() == "True") {
        let entry = plan.report.entry(Kind::Setting, "AutoResync").note(
            "a resynchronization can take one OTP more or less: the servers do not share its first OTP, and \
             Tessera records that OTP before checking a resolver password",
        );
        let logins = Logins { only_resync: true, ..Logins::all() };
        entry.announce(Direction::Either, logins);
    }
}

/// privacyIDEA accepts a login that matches several tokens, and Tessera rejects it.
fn twins(plan: &mut Plan) {
    let mut seen = BTreeMap::new();
    for token in plan.tokens.iter().filter(|token| token.active) {
        let Some(owner) = &token.owner else { continue };
        let seed = match token.token_type.as_str() {
            "spass" => None,
            "hmac" | "totp" | "motp" | "pw" | "yubikey" => token.seed.as_ref().map(Secret::expose),
            _ => continue,
        };
        for realm in &token.realms {
            let key = (&owner.user_id, &owner.resolver, realm, &token.token_type, seed);
            if let Some(other) = seen.insert(key, &token.serial) {
                plan.report
                    .entry(Kind::Token, &token.serial)
                    .note(format!("Tessera rejects a login that matches both this token and {other}"))
                    .affect(Direction::MayReject, Logins::with_token(&token.serial, Some(owner)));
            }
        }
    }
}

/// privacyIDEA 3.10 checks all tokens of a login under the policies of the first token's owner and that owner's realm.
fn remaining_tokens(plan: &mut Plan) {
    let mut kept = BTreeSet::new();
    for token in plan.tokens.iter().filter(|token| token.active) {
        let Some(owner) = &token.owner else { continue };
        kept.extend(token.realms.iter().map(|realm| (&owner.resolver, &owner.user_id, realm)));
    }
    for lost in &plan.lost_access {
        let has_other = |realm: &&String| kept.contains(&(&lost.owner.resolver, &lost.owner.user_id, *realm));
        for realm in lost.realms.iter().filter(has_other).collect::<BTreeSet<_>>() {
            let (realms, user_ids) = (vec![realm.clone()], vec![lost.owner.user_id.clone()]);
            plan.report
                .entry(Kind::Token, &lost.serial)
                .note(format!(
                    "the user's other tokens in {realm} may now need another PIN or none, because the old server \
                     could check them under the policies of this token's realm"
                ))
                .affect(Direction::Either, Logins { realms, user_ids, ..Logins::all() });
        }
    }
}

/// With `push_wait`, privacyIDEA 3.10 and eduMFA ask even an unusable phone, and then reject the whole login.
fn unusable_phones(policies: &[Row], plan: &mut Plan) {
    const LIMITS: [&str; 3] = ["validity_period_start", "validity_period_end", "count_auth_success_max"];
    if !policies.iter().any(|policy| policy.flag("active") && policy.text("action").contains("push_wait")) {
        return;
    }
    for token in plan.tokens.iter().filter(|token| token.token_type == "push") {
        if !token.active || LIMITS.iter().any(|key| token.info.contains_key(*key)) {
            plan.report
                .entry(Kind::Token, &token.serial)
                .note("while this token is unusable, push_wait does not keep the owner's other tokens from being challenged")
                .affect(Direction::MayAccept, Logins::with_token(&token.serial, token.owner.as_ref()));
        }
    }
}

#[cfg(test)]
mod tests {
    use tessera_core::decide::migration::source::SourceOwner;

    use super::*;
    use crate::plan::LostAccess;

    #[test]
    fn a_token_that_leaves_a_realm_affects_its_owners_other_tokens_there() {
        let owner = |id: &str| SourceOwner { resolver: "staff".to_owned(), user_id: id.to_owned() };
        for (user, realm, is_affected) in [("1", "desk", true), ("2", "desk", false), ("1", "uni", false)] {
            let other = SourceToken {
                owner: Some(owner(user)),
                realms: vec![realm.to_owned()],
                active: true,
                ..SourceToken::default()
            };
            let lost =
                LostAccess { serial: "P".to_owned(), owner: owner("1"), realms: vec!["desk".to_owned()] };
            let mut plan = Plan { tokens: vec![other], lost_access: vec![lost], ..Plan::default() };
            announce(&[], &mut plan);
            let effects = &plan.report.entry(Kind::Token, "P").affects;
            assert_eq!(
                effects.iter().any(|effect| effect.direction == Direction::Either),
                is_affected,
                "{user} {realm}"
            );
        }
    }

    #[test]
    fn a_disabled_phone_matters_only_with_push_wait() {
        for (action, active, is_loss) in
            [("push_wait=9", false, true), ("push_wait=9", true, false), ("passthru", false, false)]
        {
            let token = SourceToken {
                serial: "P".to_owned(),
                token_type: "push".to_owned(),
                active,
                ..SourceToken::default()
            };
            let mut plan = Plan { tokens: vec![token], ..Plan::default() };
            announce(&[Row::from_cells(&[("active", "1"), ("action", action)])], &mut plan);
            assert_eq!(plan.report.entry(Kind::Token, "P").is_loss(), is_loss, "{action} {active}");
        }
    }
}
