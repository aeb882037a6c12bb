//! Users and their access: enrollment status, groups, blocks, and why a login fails.

use tessera_api_http::params::filled;
use tessera_api_ops::audit::recent::{Unread, newest_rows};
use tessera_api_ops::login_outcome::expected_login;
use tessera_api_ops::person;
use tessera_api_ops::user_status::{all_users, export, methods};
use tessera_core::audit::account::Accounts;
use tessera_core::audit::login_outcome::LoginResult;
use tessera_core::audit::search::timestamp;
use tessera_core::decide::diagnosis::{Diagnose, DiagnosedToken};
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::login::dry_run::{Outcome, Rejection};
use tessera_core::decide::person::PersonStatus;
use tessera_core::decide::protection::spraying::UNBLOCK_ACTION;
use tessera_core::decide::rollout::user_list::{ListUserStatus, UserRow};
use tessera_core::decide::system::blocked_sources::ListBlockedSources;
use tessera_core::decide::tokens::revocation::user::EndSessions;
use tessera_core::decide::user_status::UserStatus;
use tessera_core::decide::users::block_user::SetBlocked;
use tessera_node::audit::CheckedAuditRow;
use tessera_proto as proto;
use tessera_texts::Language;

use crate::prelude::*;

const DEFAULT_LIMIT: usize = 100;
const LIMIT_MAX: usize = 10_000;

pub(crate) async fn list_status(call: Call, request: proto::ListUserStatus) -> Result<Reply, Failure> {
    let all = all_users(&request);
    if request.outform.as_deref() == Some("csv") {
        return export(call, all).await;
    }
    let limit = request.limit.unwrap_or(DEFAULT_LIMIT);
    if limit > LIMIT_MAX {
        return Err(invalid_param("limit", format!("must be at most {LIMIT_MAX}")).into());
    }
    let page = call.run(ListUserStatus { offset: request.offset, limit, ..all }).await?;
    Ok(reply::value(proto::UserStatusList {
        users: page.rows.iter().map(user_with_status).collect(),
        total: page.total,
        counts: UserStatus::DISPLAY_ORDER
            .map(|status| (status.name().to_owned(), page.counts.get(Some(status))))
            .into(),
        without_email: page.without_email,
        groups: page.groups.iter().map(ToString::to_string).collect(),
        unavailable_resolvers: Vec::from_iter(page.unavailable_resolvers),
        truncated_resolvers: Vec::from_iter(page.truncated_resolvers),
        records_last_login: Some(page.records_last_login),
    }))
}

fn user_with_status(row: &UserRow) -> proto::UserWithStatus {
    proto::UserWithStatus {
        username: row.user.login.to_string(),
        realm: row.realm.to_string(),
        name: row.user.full_name(),
        email: row.user.email.to_string(),
        status: row.status.map(UserStatus::name).map(str::to_owned),
        methods: methods(row).into_iter().map(str::to_owned).collect(),
        last_login: row.last_login.map(timestamp),
    }
}

pub(crate) async fn block(call: Call, request: proto::BlockUser) -> Result<proto::UserBlock, Failure> {
    call.run(SetBlocked { user: user_params(request.user), is_blocked: true, same_as: None }).await
}

pub(crate) async fn unblock(call: Call, request: proto::UnblockUser) -> Result<proto::UserBlock, Failure> {
    let (user, same_as) = (user_params(request.user), filled(request.same_as));
    call.run(SetBlocked { user, is_blocked: false, same_as }).await
}

pub(crate) async fn end_sessions(
    call: Call,
    request: proto::EndSessions,
) -> Result<proto::EndedSessions, Failure> {
    call.run(EndSessions { user: user_params(request.user) }).await
}

fn user_params(user: proto::UserRef) -> UserParams {
    UserParams { user: user.login, realm: filled(user.realm), res_conf: filled(user.resolver) }
}

pub(crate) async fn list_blocked_sources(
    call: Call,
    _: ListBlockedSources,
) -> Result<proto::BlockedSources, Failure> {
    let list = call.run(ListBlockedSources).await?;
    let sources = list.iter().map(|(source, block)| proto::BlockedSource {
        source: source.to_string(),
        users: block.users,
        blocked_at: timestamp(block.blocked_at),
        blocked_until: timestamp(block.expires_at),
    });
    Ok(proto::BlockedSources { enabled: true, sources: sources.collect() })
}

pub(crate) async fn unblock_source(call: Call, request: proto::UnblockSource) -> Result<bool, Failure> {
    call.run_as_action(UNBLOCK_ACTION, request).await
}

pub(crate) async fn why(call: Call, request: proto::DiagnoseUser) -> Result<proto::Diagnosis, Failure> {
    let application = filled(request.application).as_deref().map(Into::into);
    let found = call.run(Diagnose { user: call.user(), client: filled(request.client), application }).await?;
    let failure = match found.outcome {
        Outcome::Rejected(Rejection::Reason(reason)) => Some(reason.code().to_owned()),
        // No field of the reply would show the error, such as an invalid policy.
        Outcome::Rejected(Rejection::Error(refusal))
            if found.application.is_none() && found.rules.is_empty() =>
        {
            return Err(Failure::Refused { refusal, id: 1 });
        }
        Outcome::Rejected(_) | Outcome::Accepted(_) | Outcome::Forwarded | Outcome::Unknown(_) => None,
    };
    let (last_row, unread) = match newest_rows(&call.shared.node, found.logins, 1).await {
        Ok(mut rows) => (rows.pop(), None),
        Err(Unread::Denied) => (None, Some(("denied", "you may not see this user's logins".to_owned()))),
        Err(Unread::Unavailable(message)) => (None, Some(("unavailable", message))),
    };
    let recipient_problem = |token: &DiagnosedToken| {
        Some((token.serial.to_string(), token.recipient_problem.as_ref()?.to_string()))
    };
    let applications = found.applications.iter().map(|(name, outcome)| expected_login(Some(name), outcome));
    let unfamiliar_failures = found.protection.tokens.iter().map(|token| proto::UnfamiliarFailures {
        serial: token.serial.to_string(),
        attempts: token.attempts,
        checked: token.checked,
        locked: token.is_locked,
        locked_until: token.locked_until.map(timestamp),
    });
    Ok(proto::Diagnosis {
        reason: found.reason.name().to_owned(),
        failure,
        former_factor: found.has_former_factor,
        linked_resolver: found.linked_resolver.as_ref().map(ToString::to_string),
        password_problem: found.password_problem.map(|problem| problem.name().to_owned()),
        hash_problem: found.hash_problem.as_ref().map(ToString::to_string),
        person: found.person.as_ref().map(person_state),
        status: found.status.map(|status| status.name().to_owned()),
        user: found.login,
        realm: found.realm.map(|realm| realm.to_string()),
        rules: found.rules.into_iter().map(str::to_owned).collect(),
        recipient_problems: found.tokens.iter().filter_map(recipient_problem).collect(),
        tokens: found.tokens.into_iter().map(token).collect(),
        application: found.application.map(|name| name.to_string()),
        applications: applications.collect(),
        last_login: last_row.map(|row| last_login(row, &found.accounts)),
        last_login_unknown: unread
            .map(|(kind, message)| proto::UnknownLastLogin { kind: kind.to_owned(), message }),
        familiar_networks: found.protection.familiar_networks.iter().map(ToString::to_string).collect(),
        unfamiliar_failures: unfamiliar_failures.collect(),
    })
}

fn person_state(status: &PersonStatus) -> proto::PersonState {
    let accounts = status.accounts.iter().map(|(account, matched)| proto::LinkedAccount {
        resolver: account.resolver.resolver().to_string(),
        user_id: account.user_id.to_string(),
        certain: matched.is_certain(),
        reason: matched.name().to_owned(),
        explanation: person::match_label(Language::En, *matched).to_owned(),
    });
    proto::PersonState {
        state: status.state().name().to_owned(),
        reason: status.reason.name().to_owned(),
        explanation: person::explanation(Language::En, status),
        blocked_at: status.block.as_ref().map(|block| timestamp(block.at)),
        accounts: accounts.collect(),
    }
}

fn token(token: DiagnosedToken) -> proto::DiagnosedToken {
    proto::DiagnosedToken {
        serial: token.serial.to_string(),
        token_type: token.token_type.stored_name().to_owned(),
        description: token.description.into(),
        state: token.state.name().to_owned(),
        reason: token.reason.name().to_owned(),
        locked_until: token.locked_until.map(timestamp),
    }
}

fn last_login(CheckedAuditRow { row, .. }: CheckedAuditRow, accounts: &Accounts) -> proto::LastLogin {
    proto::LastLogin {
        time: timestamp(row.at),
        uncertain: accounts.is_uncertain(&row),
        result: row.login_result().map_or("rejected", LoginResult::name).to_owned(),
        reason: row.failure_reason().map(|reason| reason.code().to_owned()),
        detail: row.token_failure().map_or_else(
            || row.action_detail.to_string(),
            |cause| format!("the application's token request failed: {cause}"),
        ),
        serial: row.serial.into(),
        client: row.client.into(),
    }
}
