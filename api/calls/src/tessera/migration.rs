//! `/migration`: receives the tokens, administrators and policies that `tessera migrate` reads from another server.

pub(crate) mod progress;
pub(crate) mod users;

use serde::de::DeserializeOwned;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, File, Flag, Param, Text, optional, required, value};
use tessera_api_http::error::Failure;
use tessera_api_http::params::{Params, invalid_param};
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::migration::admins::{MigrateAdmins, SourceAdmin};
use tessera_core::decide::migration::audit_export::RecordAuditExport;
use tessera_core::decide::migration::compare::{CompareTokens, Comparison};
use tessera_core::decide::migration::outcome::Outcome;
use tessera_core::decide::migration::policies::{MigratePolicies, SourcePolicy};
use tessera_core::decide::migration::source::SourceToken;
use tessera_core::decide::migration::tokens::MigrateTokens;
use tessera_core::decision::Refusal;
use tessera_node::run_blocking;
use tessera_proto::migration as proto;

const MIB: usize = 1024 * 1024;
const TOKEN_LIMITS: BatchLimits = BatchLimits { items: 500, mebibytes: 16 };
const ADMIN_LIMITS: BatchLimits = BatchLimits { items: 500, mebibytes: 1 };
const POLICY_LIMITS: BatchLimits = BatchLimits { items: 2000, mebibytes: 1 };
/// Maximum bytes of seeds and token info per transaction. Larger batches are split, so that each transaction fits in
/// the log.
const TRANSACTION_BYTES: usize = MIB;

const FILE: Param = required("file", File, "a JSON array, in the format given in the description");
const DRY_RUN: Param = optional("dry_run", Flag, "only report what would change");

struct BatchLimits {
    items: usize,
    mebibytes: usize,
}

pub(crate) const TOKENS: Doc = Doc::new(
    "Creates or updates up to 500 tokens from another server.",
    &[value::<Vec<proto::MigrationResult>>()],
)
.notes(
    "Counters only move forward. Changes and deletions that were made in Tessera are kept.\n\n\
             `file` is a JSON array of at most 16 MiB. It contains secrets, so send it only over HTTPS. A \
             token has `serial`, `token_type`, `description`, `active`, `created_at`, `seed` (hex), \
             `device_pin`, `pin`, `owner` (`resolver` and `user_id`), `realms`, `digits`, `count_window`, \
             `sync_window`, `fail_count_max`, `info` (LinOTP's token info keys) and `usage` (`next_counter`, \
             `fail_count`, `time_shift`, `count_auth`, `count_auth_success`, `last_match_at` and \
             `last_success_at`). Times are Unix seconds.\n\n\
             `pin` is `\"unset\"`, `{\"plain\": PIN}` or `{\"hashed\": HASH}`, and a `pw` token may have \
             `\"password_hash\": HASH` instead of `seed`. `HASH` is `{\"salted_sha256\": {\"salt\": HEX, \
             \"digest\": HEX}}` or `{\"crypt\": {\"hash\": \"$argon2id$…\", \"pepper\": \"\"}}`.",
)
.with_params(&[&[FILE, DRY_RUN]])
.upload();

pub(crate) async fn tokens(call: Call) -> Result<Reply, Failure> {
    let tokens: Vec<SourceToken> = read_batch(&call.params, &TOKEN_LIMITS)?;
    let dry_run = is_dry_run(&call.params)?;
    let serials = tokens.iter().map(|token| token.serial.clone()).collect();
    let mut outcomes = Vec::with_capacity(tokens.len());
    for tokens in split_by_size(tokens) {
        outcomes.extend(call.run(MigrateTokens { tokens, dry_run }).await?);
    }
    Ok(results(serials, outcomes))
}

pub(crate) const COMPARE: Doc = Doc::new(
    "Compares up to 500 tokens from another server with their migrated copies.",
    &[value::<Vec<proto::TokenComparison>>()],
)
.with_params(&[&[FILE]])
.upload()
.notes(
    "`file` is as for `/migration/tokens`. The reply names the fields that differ, never their \
     values.",
);

pub(crate) async fn compare(call: Call) -> Result<Reply, Failure> {
    let tokens: Vec<SourceToken> = read_batch(&call.params, &TOKEN_LIMITS)?;
    let serials: Vec<String> = tokens.iter().map(|token| token.serial.clone()).collect();
    let comparisons = call.run(CompareTokens(tokens)).await?;
    let rows = serials.into_iter().zip(comparisons).map(|(serial, comparison)| {
        let fields = if let Comparison::Different(fields) = &comparison { fields.as_slice() } else { &[] };
        proto::TokenComparison {
            serial,
            state: match comparison {
                Comparison::Equal => proto::ComparisonState::Equal,
                Comparison::Behind => proto::ComparisonState::Behind,
                Comparison::Different(_) => proto::ComparisonState::Different,
                Comparison::Missing => proto::ComparisonState::Missing,
                Comparison::DeletedInTessera => proto::ComparisonState::DeletedInTessera,
                Comparison::Failed(_) => proto::ComparisonState::Failed,
            },
            differences: fields.iter().map(|field| field.name().to_owned()).collect(),
            error: if let Comparison::Failed(refusal) = &comparison {
                Some(refusal.to_string())
            } else {
                None
            },
        }
    });
    Ok(reply::value(rows.collect::<Vec<_>>()))
}

pub(crate) const ADMINS: Doc = Doc::new(
    "Creates local administrators with another server's password hashes.",
    &[value::<Vec<proto::MigrationResult>>()],
)
.with_params(&[&[
    FILE,
    DRY_RUN,
    optional("resolvers", Text, "the admin realm's resolvers, as for `/system/setRealm`"),
]])
.upload()
.notes(
    "`file` is a JSON array of up to 500 administrators and 1 MiB. Each is `{\"username\": NAME, \
     \"password\": HASH}`, with `HASH` as for `/migration/tokens`.",
);

pub(crate) async fn admins(call: Call) -> Result<Reply, Failure> {
    let admins: Vec<SourceAdmin> = read_batch(&call.params, &ADMIN_LIMITS)?;
    let logins = admins.iter().map(|admin| admin.username.clone()).collect();
    let request = MigrateAdmins {
        admins,
        resolvers: call.params.get_owned("resolvers"),
        dry_run: is_dry_run(&call.params)?,
    };
    Ok(results(logins, call.run(request).await?))
}

pub(crate) const POLICIES: Doc = Doc::new(
    "Writes another server's policies in one transaction.",
    &[value::<Vec<proto::MigrationResult>>()],
)
.notes(
    "Nothing is written if any policy fails, or if the policies would lock the caller out. `file` is \
             a JSON array of up to 2,000 policies and 1 MiB. Each has `name`, `scope`, `action`, `realm`, \
             `active`, and optionally `user`, `client` and `time`.",
)
.with_params(&[&[FILE, DRY_RUN]])
.upload();

pub(crate) async fn policies(call: Call) -> Result<Reply, Failure> {
    let policies: Vec<SourcePolicy> = read_batch(&call.params, &POLICY_LIMITS)?;
    let names = policies.iter().map(|policy| policy.name.clone()).collect();
    let request = MigratePolicies { policies, dry_run: is_dry_run(&call.params)? };
    Ok(results(names, call.run(request).await?))
}

pub(crate) const AUDIT: Doc =
    Doc::new("Records the checksum of another server's exported audit log.", &[value::<bool>()]).with_params(
        &[&[required("name", Text, "file name"), required("sha256", Text, "SHA-256 of the file, in hex")]],
    );

pub(crate) async fn audit(call: Call) -> Result<Reply, Failure> {
    call.run(RecordAuditExport {
        name: call.params.get_owned("name"),
        sha256: call.params.get_owned("sha256"),
    })
    .await?;
    Ok(reply::value(true))
}

fn is_dry_run(params: &Params) -> Result<bool, Refusal> {
    Ok(params.flag("dry_run")?.unwrap_or(false))
}

fn read_batch<T: DeserializeOwned>(params: &Params, limits: &BatchLimits) -> Result<Vec<T>, Refusal> {
    let json = params.file("file").or_else(|| params.text("file").map(str::as_bytes));
    let json = json.ok_or(Refusal::MissingParameter("file"))?;
    if json.len() > limits.mebibytes * MIB {
        return Err(invalid_param("file", format!("larger than {} MiB", limits.mebibytes)));
    }
    // The parser's own message may quote a secret, so only the position is reported.
    let invalid = |error: serde_json::Error| {
        let problem = if error.is_data() { "missing, unknown or invalid field" } else { "invalid JSON" };
        invalid_param("file", format!("{problem} at line {}, column {}", error.line(), error.column()))
    };
    run_blocking(|| {
        // Count the items first, because millions of empty objects would take gigabytes once they are parsed.
        if serde_json::from_slice::<Vec<serde::de::IgnoredAny>>(json).map_err(invalid)?.len() > limits.items {
            return Err(invalid_param("file", format!("more than {} items", limits.items)));
        }
        serde_json::from_slice(json).map_err(invalid)
    })
}

/// Returns at least one part, so that even an empty batch is authorized and audited.
fn split_by_size(tokens: Vec<SourceToken>) -> Vec<Vec<SourceToken>> {
    let (mut parts, mut part, mut bytes) = (Vec::new(), Vec::new(), 0);
    for token in tokens {
        if bytes > TRANSACTION_BYTES {
            parts.push(std::mem::take(&mut part));
            bytes = 0;
        }
        bytes += token.seed_and_info_bytes();
        part.push(token);
    }
    parts.push(part);
    parts
}

fn results(names: Vec<String>, outcomes: Vec<Outcome>) -> Reply {
    let rows = names.into_iter().zip(outcomes).map(|(name, outcome)| proto::MigrationResult {
        name,
        outcome: match outcome {
            Outcome::Created => proto::MigrationOutcome::Created,
            Outcome::Updated => proto::MigrationOutcome::Updated,
            Outcome::Unchanged => proto::MigrationOutcome::Unchanged,
            Outcome::ChangedInTessera => proto::MigrationOutcome::ChangedInTessera,
            Outcome::DeletedInTessera => proto::MigrationOutcome::DeletedInTessera,
            Outcome::Failed(_) => proto::MigrationOutcome::Failed,
        },
        error: if let Outcome::Failed(refusal) = outcome { Some(refusal.to_string()) } else { None },
    });
    reply::value(rows.collect::<Vec<_>>())
}
