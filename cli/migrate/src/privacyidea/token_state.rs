//! Translates the states and limits that decide whether a privacyIDEA token is usable.

use jiff::Timestamp;
use tessera_core::decide::migration::source::SourceToken;

use super::servers::Servers;
use super::settings::{filled, lock_seconds};
use crate::database::{Row, is_true};
use crate::installation::Installation;
use crate::report::{Direction, Entry, Logins};
use crate::token_fields::{OldToken, timestamp};

pub(super) fn is_enrolled(row: &Row) -> bool {
    matches!(row.text("rollout_state"), "" | "enrolled")
}

pub(super) fn translate(
    row: &Row,
    source: &OldToken,
    installation: &Installation,
    servers: &Servers,
    token: &mut SourceToken,
    entry: &mut Entry,
) {
    let mut differences = Vec::new();
    if !is_enrolled(row) {
        // Leaving the token out would give its owner the exemptions of users without a token.
        token.active = false;
        let state = row.text("rollout_state");
        entry.note(format!("disabled, because the enrollment is not finished ({state})"));
        if !matches!(state, "clientwait" | "verify") {
            differences.push((Direction::MayReject, "the old server accepts tokens in this state"));
        }
    }
    if let Some(seconds) = lock_seconds(installation)
        && let Some(limit) = token.fail_count_max.filter(|limit| (1..=token.usage.fail_count).contains(limit))
    {
        let since = source.info("failcounter_exceeded").as_deref().and_then(timestamp);
        match since.filter(|_| token.usage.fail_count == limit) {
            Some(since)
                if since.as_second().saturating_add(seconds.into()) < Timestamp::now().as_second() =>
            {
                token.usage.fail_count = 0;
            }
            Some(_) => {
                differences.push((Direction::MayReject, "the lock's timeout restarts at the next login"));
            }
            None => differences
                .push((Direction::MayAccept, "the lock was permanent, and now ends after the timeout")),
        }
    }
    if token.active {
        differences.extend(limit_differences(source, installation));
        differences
            .extend(server_problem(source, installation, servers).map(|note| (Direction::MayReject, note)));
    }
    for (direction, note) in differences {
        entry.note(note).affect(direction, Logins::with_token(&token.serial, token.owner.as_ref()));
    }
}

fn limit_differences(source: &OldToken, installation: &Installation) -> Vec<(Direction, &'static str)> {
    let values = |keys: [&str; 2]| keys.map(|key| source.info(key)).into_iter().flatten();
    let mut differences = Vec::new();
    if values(["validity_period_start", "validity_period_end"]).any(|date| date.parse::<Timestamp>().is_err())
    {
        differences.push((Direction::Either, "a validity date has no time zone, and is read as UTC"));
    }
    if installation.setting("no_auth_counter").is_some_and(is_true)
        && values(["count_auth_max", "count_auth_success_max"]).any(|limit| limit != "0")
    {
        differences
            .push((Direction::MayReject, "logins count toward the token's limit despite no_auth_counter"));
    }
    if source.info("count_auth_max").is_some_and(|limit| limit != "0") {
        differences.push((
            Direction::Either,
            "Tessera counts other failed attempts toward count_auth_max, such as wrong answers to challenges",
        ));
    }
    if source.info("useTimeShift").is_some_and(|value| !is_true(&value)) {
        differences
            .push((Direction::Either, "Tessera follows the device's clock drift despite useTimeShift"));
    }
    differences
}

/// Returns the reason why the server that checks the token's OTPs may be unusable from Tessera.
fn server_problem(source: &OldToken, installation: &Installation, servers: &Servers) -> Option<&'static str> {
    match source.token_type.as_str() {
        "yubico" if filled(installation, "yubico.id").is_none() => {
            Some("the old server used its built-in Yubico account; set yubico.id and yubico.secret")
        }
        "remote" => {
            let verifies = filled(installation, "remote.verify_ssl_certificate").map(is_true);
            let was_unverified = match source.info("remote.server_id") {
                Some(id) => servers.skips_verification(&id),
                None => verifies.is_none() && source.info("remote.server")?.starts_with("https:"),
            };
            (was_unverified && verifies != Some(false))
                .then_some("unlike the old server, Tessera verifies the remote server's certificate")
        }
        _ => None,
    }
}
