//! `/system/getApplications`. Tessera extension.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::filled;
use tessera_api_ops::applications::{other_callers, recent_logins};
use tessera_api_ops::audit::recent::Unread;
use tessera_core::audit::login_method::LoginMethod;
use tessera_core::audit::login_outcome::LoginResult;
use tessera_core::audit::reason::FailureReason;
use tessera_core::decide::system::applications::{
    ApplicationWarning, CheckApplications, ListApplications, to_reply,
};
use tessera_node::audit::CheckedAuditRow;
use tessera_proto as proto;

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

pub(super) fn warning_texts(warnings: &[ApplicationWarning]) -> Vec<String> {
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
