//! What users log in to: applications, the keys that sign their ID tokens, and RADIUS clients.

use tessera_api_http::params::filled;
use tessera_api_ops::applications::{other_callers, recent_logins, run_test};
use tessera_api_ops::audit::recent::Unread;
use tessera_api_ops::impact::{self, preview};
use tessera_api_ops::radius_clients;
use tessera_core::audit::login_method::LoginMethod;
use tessera_core::audit::login_outcome::LoginResult;
use tessera_core::audit::reason::FailureReason;
use tessera_core::context::Request;
use tessera_core::decide::oidc::signing_keys::RotateSigningKeys;
use tessera_core::decide::system::applications::{
    ApplicationWarning, CheckApplications, ListApplications, to_reply,
};
use tessera_node::audit::CheckedAuditRow;
use tessera_node::id_tokens::generate_keys;
use tessera_proto as proto;
use tessera_texts::Language;

use crate::prelude::*;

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

const TOKEN_FAILURE: &str = "token_request_failed";

fn login(CheckedAuditRow { row, .. }: CheckedAuditRow) -> proto::ApplicationLogin {
    proto::ApplicationLogin {
        time: row.at.seconds(),
        user: row.user.to_string(),
        realm: row.realm.to_string(),
        client: row.client.to_string(),
        result: row.login_result().map_or("rejected", LoginResult::name).to_owned(),
        reason: row
            .token_failure()
            .map(|_| TOKEN_FAILURE)
            .or_else(|| row.failure_reason().map(FailureReason::code))
            .map(str::to_owned),
        method: row.login_method().map(LoginMethod::name).map(str::to_owned),
    }
}

fn warning_texts(warnings: &[ApplicationWarning]) -> Vec<String> {
    warnings.iter().map(|warning| warning.message.to_string()).collect()
}

pub(crate) async fn list(call: Call, request: ListApplications) -> Result<proto::Applications, Failure> {
    let name = filled(request.name);
    let list = call.run(ListApplications { name: name.clone() }).await?;
    let mut statuses = call.run(CheckApplications { name: name.clone() }).await?;
    let logins = match name.and(list.first()) {
        Some(entry) => recent_logins(&call, &entry.application.name).await?.map(|rows| (Some(rows), None)),
        None => other_callers(&call).await?.map(|callers| (None, Some(callers))),
    };
    let logins_unavailable = logins.as_ref().err().map(|unread| match unread {
        Unread::Denied => "you do not have permission to view logins".to_owned(),
        Unread::Unavailable(cause) => cause.clone(),
    });
    let (mut rows, others) = logins.unwrap_or_default();
    let applications = list.iter().map(|entry| {
        let status = statuses.remove(&entry.application.name).unwrap_or_default();
        proto::ApplicationStatus {
            application: to_reply(entry, &status.warnings),
            version: entry.version,
            enrollment: status.enrollment.map(|counts| proto::ApplicationEnrollment {
                members: counts.members,
                enrolled: counts.enrolled,
                complete: counts.is_complete,
            }),
            warnings: warning_texts(&status.warnings),
            recent_logins: rows.take().map(|rows| rows.into_iter().map(login).collect()),
        }
    });
    let other_clients = proto::OtherClients {
        more_callers: others.as_ref().is_some_and(|others| others.is_truncated),
        recent_callers: others.map(|others| others.callers),
    };
    Ok(proto::Applications { applications: applications.collect(), other_clients, logins_unavailable })
}

pub(crate) async fn rotate_signing_keys(
    call: Call,
    request: proto::RotateSigningKeys,
) -> Result<Vec<proto::SigningKey>, Failure> {
    let new_keys = generate_keys().await?;
    call.run(RotateSigningKeys { new_keys, is_immediate: request.now }).await
}

pub(crate) async fn list_radius_clients(
    call: Call,
    request: proto::ListRadiusClients,
) -> Result<proto::RadiusClients, Failure> {
    let clients = call.run(request).await?.into_iter().map(|client| proto::RadiusClient {
        name: client.name.to_string(),
        addresses: client.addresses(),
        realm: client.record.realm.as_ref().map(ToString::to_string),
        certificate: client.certificate().map(str::to_owned),
        allow_unsigned: client.record.allows_unsigned,
        nas_identifier: client.options.nas_identifier.as_deref().map(str::to_owned),
        record_accounting: client.options.records_accounting,
    });
    let node = &call.shared.node;
    let dropped =
        call.shared.metrics.drop_tracker.recent(node.store().now()).into_iter().map(|(reason, from, at)| {
            proto::DroppedPacket {
                address: from.to_string(),
                reason: reason.message(Language::En).to_owned(),
                time: at.seconds(),
            }
        });
    let listening = node.config().radius.describe_listeners();
    Ok(proto::RadiusClients { clients: clients.collect(), listening, dropped: dropped.collect() })
}

pub(crate) async fn set_radius_client(
    call: Call,
    request: proto::SetRadiusClient,
) -> Result<proto::GeneratedSecret, Failure> {
    Ok(proto::GeneratedSecret { secret: call.run(request).await? })
}

pub(crate) async fn remove_radius_client(
    call: Call,
    request: proto::RemoveRadiusClient,
) -> Result<Reply, Failure> {
    let (name, before) = (request.name.as_str(), call.shared.node.configuration());
    call.run(request.clone()).await?;
    let warning = before
        .application_of_radius_client(name)
        .filter(|application| application.record.connection.radius_clients.len() == 1)
        .map(|application| {
            format!("application {} has no RADIUS client left, so no one can log in there", application.name)
        });
    Ok(reply::value(true).with_warnings(Vec::from_iter(warning)))
}

pub(crate) async fn test_radius_client(
    call: Call,
    request: proto::TestRadiusClient,
) -> Result<proto::RadiusTrial, Failure> {
    radius_clients::run_test(&call, request).await
}
