//! `GET /admin/userstatus`: lists users with their enrollment status.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Content, Doc, Flag, Number, OneOf, Param, Text, optional, value};
use tessera_api_http::error::Failure;
use tessera_api_http::params::invalid_param;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::user_status::{export, methods, read_request};
use tessera_core::audit::search::timestamp;
use tessera_core::decide::rollout::user_list::{ListUserStatus, UserRow};
use tessera_core::decide::user_status::UserStatus;
use tessera_proto as proto;

const DEFAULT_LIMIT: usize = 100;
const LIMIT_MAX: usize = 10_000;

pub(super) const FILTER: &[Param] = &[
    optional("group", Text, "only members of this directory group"),
    optional(
        "q",
        Text,
        "words to find in the name, username, email address or phone number; ignores accents",
    ),
];

pub(crate) const LIST: Doc =
    Doc::new("Lists users with their enrollment status.", &[value::<proto::UserStatusList>(), Content::Other("text/csv")])
        .notes("Statuses are current, but the users come from a cached listing unless `refresh` is set. Tessera extension.")
        .with_params(&[
            FILTER,
            &[
                optional("realm", Text, "omit for all permitted realms"),
                optional("status", OneOf(&["not_enrolled", "invited", "enrolled", "locked", "disabled", "blocked"]), "only users with this status"),
                optional("offset", Number, "number of users to skip"),
                optional("limit", Number, "number of users to return (default: 100, at most 10,000)"),
                optional("refresh", Flag, "reload the users from the resolvers first"),
                optional("outform", OneOf(&["json", "csv"]), "`csv` exports all matching users"),
            ],
        ])
        .listing();

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let request = read_request(&call.params)?;
    if call.params.text("outform") == Some("csv") {
        return export(call, request).await;
    }
    let offset = call.params.number("offset")?.unwrap_or(0);
    let limit = call.params.number("limit")?.unwrap_or(DEFAULT_LIMIT);
    if limit > LIMIT_MAX {
        return Err(invalid_param("limit", format!("must be at most {LIMIT_MAX}")).into());
    }
    let page = call.run(ListUserStatus { offset, limit, ..request }).await?;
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
