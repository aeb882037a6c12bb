//! `GET /admin/userstatus`: lists users with their enrollment status.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::invalid_param;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::user_status::{all_users, export, methods};
use tessera_core::audit::search::timestamp;
use tessera_core::decide::rollout::user_list::{ListUserStatus, UserRow};
use tessera_core::decide::user_status::UserStatus;
use tessera_proto as proto;

const DEFAULT_LIMIT: usize = 100;
const LIMIT_MAX: usize = 10_000;

pub(crate) async fn list(call: Call, request: proto::ListUserStatus) -> Result<Reply, Failure> {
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
        users: page.rows.iter().map(user).collect(),
        total: page.total,
        counts: UserStatus::ALL
            .map(|status| (status.name().to_owned(), page.counts.get(Some(status))))
            .into(),
        without_email: page.without_email,
        groups: page.groups.iter().map(ToString::to_string).collect(),
        unavailable_resolvers: Vec::from_iter(page.unavailable_resolvers),
        truncated_resolvers: Vec::from_iter(page.truncated_resolvers),
        records_last_login: Some(page.records_last_login),
    }))
}

fn user(row: &UserRow) -> proto::UserWithStatus {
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
