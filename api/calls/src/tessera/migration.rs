//! `/migration`: receives the tokens, administrators and policies that `tessera migrate` reads from another server.

use serde::de::DeserializeOwned;
use tessera_api_http::endpoint_doc::{Doc, Text, optional, required, value};
use tessera_api_http::params::filled;
use tessera_core::decide::migration::admins::{MigrateAdmins, SourceAdmin};
use tessera_core::decide::migration::compare::CompareTokens;
use tessera_core::decide::migration::outcome::Outcome;
use tessera_core::decide::migration::policies::{MigratePolicies, SourcePolicy};
use tessera_core::decide::migration::source::SourceToken;
use tessera_core::decide::migration::tokens::MigrateTokens;
use tessera_core::decide::migration::users::ListUsers;
use tessera_core::text::repeated_key::check_unique_keys;
use tessera_node::run_blocking;
use tessera_proto::migration as proto;

use crate::linotp::system::resolver::definition;
use crate::prelude::*;

const MIB: usize = 1024 * 1024;
const TOKEN_LIMITS: BatchLimits = BatchLimits { items: 500, mebibytes: 16 };
const ADMIN_LIMITS: BatchLimits = BatchLimits { items: 500, mebibytes: 1 };
const POLICY_LIMITS: BatchLimits = BatchLimits { items: 2000, mebibytes: 1 };
/// Maximum bytes of seeds and token info per transaction. Larger batches are split, so that each transaction fits in
/// the log.
const TRANSACTION_BYTES: usize = MIB;

struct BatchLimits {
    items: usize,
    mebibytes: usize,
}

pub(crate) async fn tokens(
    call: Call,
    request: proto::MigrateTokens,
) -> Result<Vec<proto::MigrationResult>, Failure> {
    let tokens: Vec<SourceToken> = read_batch(&call.params, &TOKEN_LIMITS)?;
    let dry_run = request.dry_run;
    let serials = tokens.iter().map(|token| token.serial.clone()).collect();
    let mut outcomes = Vec::with_capacity(tokens.len());
    for tokens in split_by_size(tokens) {
        outcomes.extend(call.run(MigrateTokens { tokens, dry_run }).await?);
    }
    Ok(results(serials, outcomes))
}

pub(crate) async fn compare(
    call: Call,
    _: proto::CompareTokens,
) -> Result<Vec<proto::TokenComparison>, Failure> {
    call.run(CompareTokens(read_batch(&call.params, &TOKEN_LIMITS)?)).await
}

pub(crate) async fn admins(
    call: Call,
    request: proto::MigrateAdmins,
) -> Result<Vec<proto::MigrationResult>, Failure> {
    let admins: Vec<SourceAdmin> = read_batch(&call.params, &ADMIN_LIMITS)?;
    let logins = admins.iter().map(|admin| admin.username.clone()).collect();
    let request = MigrateAdmins { admins, resolvers: filled(request.resolvers), dry_run: request.dry_run };
    Ok(results(logins, call.run(request).await?))
}

pub(crate) async fn policies(
    call: Call,
    request: proto::MigratePolicies,
) -> Result<Vec<proto::MigrationResult>, Failure> {
    let policies: Vec<SourcePolicy> = read_batch(&call.params, &POLICY_LIMITS)?;
    let names = policies.iter().map(|policy| policy.name.clone()).collect();
    let request = MigratePolicies { policies, dry_run: request.dry_run };
    Ok(results(names, call.run(request).await?))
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
        check_unique_keys(json).map_err(|repeat| invalid_param("file", repeat.to_string()))?;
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

fn results(names: Vec<String>, outcomes: Vec<Outcome>) -> Vec<proto::MigrationResult> {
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
    rows.collect()
}

pub(crate) const USERS: Doc =
    Doc::new("Lists the logins and IDs of all users of a resolver.", &[value::<proto::ListedUsers>()])
        .with_params(&[&[
            required("name", Text, "the resolver"),
            optional(
                "type",
                Text,
                "the type of a resolver that is not saved yet, as for `/system/setResolver`",
            ),
        ]])
        .extra_params("a type-specific parameter, such as `fileName` or `LDAPURI`")
        .listing();

pub(crate) async fn users(call: Call) -> Result<Reply, Failure> {
    let roster = call.run(ListUsers(definition(&call))).await?;
    let users = roster.users().iter().map(|user| proto::ListedUser {
        id: user.user_id.to_string(),
        login: user.login.to_string(),
        ignores_case: user.ignores_case,
    });
    Ok(run_blocking(|| {
        reply::value(proto::ListedUsers { users: users.collect(), complete: !roster.is_truncated })
    }))
}
