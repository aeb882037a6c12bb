//! `/system/…Application`: manages applications. Tessera extension.

pub(crate) mod listing;
pub(crate) mod signing_keys;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::filled;
use tessera_api_ops::applications::run_test;
use tessera_api_ops::impact::{self, preview};
use tessera_core::context::Request;
use tessera_core::decide::system::applications::to_reply;
use tessera_proto as proto;

use self::listing::warning_texts;

async fn run_or_preview<R: Request>(
    call: &Call,
    request: R,
    dry_run: bool,
) -> Result<(R::Reply, Option<proto::Impact>), Failure> {
    if dry_run {
        let (reply, impact) = preview(call, request).await?;
        return Ok((reply, Some(impact::reply(&impact))));
    }
    Ok((call.run(request).await?, None))
}

pub(crate) async fn set(
    call: Call,
    request: proto::SetApplication,
) -> Result<proto::SavedApplication, Failure> {
    let dry_run = request.dry_run;
    let (saved, impact) = run_or_preview(&call, request, dry_run).await?;
    Ok(proto::SavedApplication {
        application: to_reply(&saved.entry, &saved.warnings),
        created: saved.is_new,
        secret: saved.secret.filter(|_| impact.is_none()),
        warnings: warning_texts(&saved.warnings),
        impact,
    })
}

pub(crate) async fn remove(
    call: Call,
    request: proto::RemoveApplication,
) -> Result<proto::RemovedApplication, Failure> {
    let dry_run = request.dry_run;
    let (clients, impact) = run_or_preview(&call, request, dry_run).await?;
    let removed_radius_clients = clients.iter().map(ToString::to_string).collect();
    Ok(proto::RemovedApplication { removed_radius_clients, impact })
}

pub(crate) async fn add_key(
    call: Call,
    mut request: proto::AddApplicationKey,
) -> Result<proto::NewApplicationKey, Failure> {
    request.secret.take_if(|key| key.is_empty());
    call.run(request).await
}

pub(crate) async fn revoke_key(
    call: Call,
    request: proto::RevokeApplicationKey,
) -> Result<proto::RevokedApplicationKey, Failure> {
    call.run(proto::RevokeApplicationKey { id: filled(request.id), ..request }).await
}

pub(crate) async fn test_application(
    call: Call,
    request: proto::TestApplication,
) -> Result<proto::RadiusTrial, Failure> {
    run_test(&call, request).await
}
