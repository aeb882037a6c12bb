//! Announces the tokens that behave differently in Tessera.

use tessera_core::decide::migration::source::SourceToken;

use crate::plan::Plan;
use crate::policies::active_text;
use crate::report::{Direction, Kind, Logins};

const REMOTE_VERIFICATION: &str = "remote.verify_ssl_certificate";

pub(super) fn announce(plan: &mut Plan) {
    let uses_tls = |token: &SourceToken| {
        let url = token.info.get("remote.server").and_then(|url| url.as_str());
        url.is_some_and(|url| url.starts_with("https:"))
    };
    let (mut remote, mut daily) = (Logins::all(), Logins::all());
    for token in plan.tokens.iter().filter(|token| token.active) {
        match token.token_type.as_str() {
            "remote" if uses_tls(token) => remote.serials.push(token.serial.clone()),
            "dpw" => daily.serials.push(token.serial.clone()),
            _ => {}
        }
    }
    if !remote.serials.is_empty() && !plan.settings.contains_key(REMOTE_VERIFICATION) {
        plan.report
            .entry(Kind::Setting, REMOTE_VERIFICATION)
            .note("Tessera verifies the certificates of remote servers by default")
            .affect(Direction::MayReject, remote);
    }
    if !daily.serials.is_empty() {
        plan.report
            .entry(Kind::Feature, "day-passwords")
            .note("day passwords change at midnight UTC, not at the old server's local midnight")
            .affect(Direction::Either, daily);
    }
    if plan.tokens.iter().any(|token| token.token_type == "spass") {
        for policy in plan
            .policies
            .iter()
            .filter(|policy| matches!(active_text(policy, "otppin"), Some("2" | "only_otp")))
        {
            let logins =
                Logins { token_types: vec!["spass".to_owned()], ..Logins::under_policy(&policy.fields) };
            plan.report
                .entry(Kind::Policy, plan.policies.origin(policy.name.as_str()))
                .note("spass tokens require their PIN, whereas LinOTP accepted an empty password")
                .affect(Direction::Either, logins);
        }
    }
}

/// LinOTP 2.11 fails after it has verified the OTP, because it cannot tell the owner's realm.
pub(super) fn announce_ambiguous_realms(plan: &mut Plan) {
    for token in plan.tokens.iter().filter(|token| token.active) {
        let Some(owner) = &token.owner else { continue };
        let shared = plan.realms.iter().filter(|(realm, resolvers)| {
            resolvers.contains(&owner.resolver) && (token.realms.is_empty() || token.realms.contains(realm))
        });
        if shared.count() > 1 {
            plan.report
                .entry(Kind::Token, &token.serial)
                .note("LinOTP 2.11 rejects a token that is in several of its owner's realms, whereas Tessera accepts it")
                .affect(Direction::MayAccept, Logins::with_token(&token.serial, Some(owner)));
        }
    }
}
