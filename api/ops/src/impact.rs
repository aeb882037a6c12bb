//! Previews what a configuration change would do to the last week's logins.

pub mod wording;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::context::Request;
use tessera_core::decide::config::{ChangeOptions, ConfigReport, RollbackConfig};
use tessera_core::decide::impact::{Draft, DraftChange, Effect, EvaluateImpact, Impact, Omission, Service};
use tessera_core::decide::system::policy::{ImportPolicy, ImportedPolicies};
use tessera_core::decision::Refusal;
use tessera_core::time::UnixMillis;
use tessera_proto as proto;
use tessera_texts::{Language, text};

const AUDIT_ACTION: &str = "config/preview";
const WEEK_MS: u64 = 7 * 24 * 3_600_000;

/// Runs a writing request without storing anything. Fails if the request itself would fail.
pub async fn preview<R: Request>(call: &Call, request: R) -> Result<(R::Reply, Impact), Failure> {
    let (reply, draft) = call.run_as_action(AUDIT_ACTION, DraftChange(request)).await?;
    Ok((reply, Box::pin(evaluate(call, draft)).await?))
}

/// Like [`preview`], for a page that goes on to run the request. Returns `None` if that will report a refusal.
pub async fn unless_refused<R: Request>(call: &Call, request: R) -> Result<Option<Impact>, Failure> {
    let draft = match call.run_as_action(AUDIT_ACTION, DraftChange(request)).await {
        Ok((_, draft)) => draft,
        Err(Failure::Refused { .. }) => return Ok(None),
        Err(failure) => return Err(failure),
    };
    Box::pin(evaluate(call, draft)).await.map(Some)
}

/// Fails if a file or a rollback would let one of the last week's users in with fewer factors, unless it is enforced.
pub async fn check_factors<R: Request>(
    call: &Call,
    request: R,
    options: ChangeOptions,
) -> Result<(), Failure> {
    if options.enforce || options.dry_run {
        return Ok(());
    }
    let impact = Box::pin(unless_refused(call, request)).await?.unwrap_or_default();
    match impact.affected.iter().find(|((effect, _), _)| effect.waives_factor()) {
        Some(((effect, service), people)) => {
            let problem = wording::group(Language::En, *effect, service, people.len());
            let problem = text!(impact_use_enforce, problem = problem.trim_end_matches(['.', ':']));
            Err(Refusal::Conflict(problem).into())
        }
        None => Ok(()),
    }
}

/// Returns the impact if the request was a dry run that found changes.
pub async fn of_rollback(
    call: &Call,
    mut request: RollbackConfig,
    changes: &ConfigReport,
) -> Result<Option<Impact>, Failure> {
    if !request.options.dry_run || changes.items.is_empty() {
        return Ok(None);
    }
    request.options.dry_run = false;
    Box::pin(unless_refused(call, request)).await
}

/// Returns the impact if the dry run of a policy import found changes.
pub async fn of_import(call: &Call, imported: &ImportedPolicies) -> Result<Option<Impact>, Failure> {
    if imported.created.is_empty() && imported.changed.is_empty() {
        return Ok(None);
    }
    Box::pin(unless_refused(
        call,
        ImportPolicy { file: Some(imported.stored.clone()), ..ImportPolicy::default() },
    ))
    .await
}

async fn evaluate(call: &Call, draft: Draft) -> Result<Impact, Failure> {
    let node = &call.shared.node;
    let since = UnixMillis(node.store().now().0.saturating_sub(WEEK_MS));
    let logins = async { node.audit_log().await?.distinct_logins(since).await };
    match logins.await {
        Ok(logins) => call.run_as_action(AUDIT_ACTION, EvaluateImpact { draft, logins }).await,
        // A broken audit log must not keep the configuration from being changed.
        Err(error) => {
            tracing::warn!(%error, "failed to read the recent logins");
            Ok(Impact { omissions: [Omission::AuditLogUnavailable].into(), ..Impact::default() })
        }
    }
}

#[must_use]
pub fn reply(impact: &Impact) -> proto::Impact {
    let language = Language::En;
    let groups = impact.affected.iter().map(|((effect, service), people)| {
        let (application, radius_client) = match service {
            Service::Application(name) => (Some(name.to_string()), None),
            Service::RadiusClient(name) => (None, Some(name.to_string())),
            Service::Http => (None, None),
        };
        let named = people.iter().filter(|_| !impact.hides_names);
        proto::ImpactGroup {
            effect: effect_code(*effect).to_owned(),
            application,
            radius_client,
            message: wording::group(language, *effect, service, people.len()),
            count: people.len(),
            users: named.map(ToString::to_string).collect(),
        }
    });
    proto::Impact {
        summary: wording::summary(language, impact),
        evaluated: impact.evaluated,
        complete: impact.is_complete(),
        groups: groups.collect(),
        notes: impact.omissions.iter().map(|omission| wording::omission(language, omission)).collect(),
    }
}

const fn effect_code(effect: Effect) -> &'static str {
    match effect {
        Effect::Rejected(_) => "rejected",
        Effect::FewerFactors(_) | Effect::Unchecked | Effect::FirstFactorDelegated => "fewer_factors",
        Effect::Admitted(_) => "admitted",
        Effect::Forwarded => "forwarded",
        Effect::OtherMethod => "other_method",
        Effect::OtherInput => "other_input",
        Effect::Unknown(_) => "unknown",
    }
}
