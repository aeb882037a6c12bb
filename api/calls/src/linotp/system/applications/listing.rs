//! `/system/getApplications`. Tessera extension.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Text, optional, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::applications::{other_callers, recent_logins};
use tessera_api_ops::audit::recent::Unread;
use tessera_core::audit::login_method::LoginMethod;
use tessera_core::audit::login_outcome::LoginResult;
use tessera_core::audit::reason::FailureReason;
use tessera_core::decide::login::dry_run::overview::Narrowing;
use tessera_core::decide::system::applications::{
    ApplicationEntry, ApplicationWarning, CheckApplications, ListApplications, format_last_day, key_id,
    with_current_names,
};
use tessera_node::audit::CheckedAuditRow;
use tessera_proto as proto;

const TOKEN_FAILURE: &str = "token_request_failed";

pub(super) fn application(entry: &ApplicationEntry, warnings: &[ApplicationWarning]) -> proto::Application {
    let record = with_current_names(&entry.application.record, warnings);
    let groups = record.groups.iter().map(|group| proto::ApplicationGroup {
        name: group.name.to_string(),
        resolver: group.resolver.to_string(),
        id: group.id.to_string(),
    });
    let replies = record.replies.iter().map(|reply| proto::ApplicationReply {
        group: reply.group.as_ref().map(|group| group.name.to_string()),
        attributes: reply.attributes.to_string(),
    });
    let keys = record.connection.keys.iter();
    let policies = entry.policies.iter().map(|(name, narrowing)| proto::ApplicationPolicy {
        name: name.to_string(),
        effect: match narrowing {
            Narrowing::Users => "limits_users",
            Narrowing::Tokens => "limits_tokens",
            Narrowing::Forwarding => "forwards",
        }
        .to_owned(),
    });
    proto::Application {
        name: entry.application.name.to_string(),
        kind: record.kind.name().to_owned(),
        title: record.wording.title.to_string(),
        instructions: record.wording.instructions.to_string(),
        enabled: record.enabled,
        realm: (!record.is_linotp()).then(|| record.realm.to_string()),
        groups: groups.collect(),
        first_factor: (!record.is_linotp()).then(|| record.first_factor.name().to_owned()),
        otp_prompt: record.prompts_for_otp,
        methods: record
            .methods
            .as_ref()
            .map(|all| all.iter().map(|method| method.name().to_owned()).collect()),
        grace_until: record.grace_until.map(format_last_day),
        replies: replies.collect(),
        radius_clients: record.connection.radius_clients.iter().map(ToString::to_string).collect(),
        addresses: entry.addresses(),
        policies: policies.collect(),
        oidc: entry.application.oidc().map(|client| proto::ApplicationOidc {
            issuer: entry.issuer.clone(),
            client_id: entry.application.name.to_string(),
            redirect_uris: client.redirect_uris.iter().map(ToString::to_string).collect(),
            logout_uris: client.logout_uris.iter().map(ToString::to_string).collect(),
            public: client.is_public,
            algorithm: client.algorithm.name().to_owned(),
            email_verified: client.email_verified,
            refresh_tokens: client.options.has_refresh_tokens,
            token_lifetime: client.options.token_lifetime(),
            claim_groups: client
                .options
                .claimed_groups
                .as_ref()
                .map(|all| all.iter().map(|group| group.name.to_string()).collect()),
            claim_email: !client.options.omits_email,
        }),
        keys: keys
            .map(|key| proto::ApplicationKey { id: key_id(key), created: key.created_at.seconds() })
            .collect(),
    }
}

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

pub(crate) const LIST: Doc =
    Doc::new("Lists the applications, without their secrets.", &[value::<proto::Applications>()])
        .with_params(&[&[optional("name", Text, "return only this application, with its recent logins")]]);

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let name = call.params.get_owned("name");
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
            application: application(entry, &status.warnings),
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
    Ok(reply::value(proto::Applications {
        applications: applications.collect(),
        other_clients,
        logins_unavailable,
    }))
}
