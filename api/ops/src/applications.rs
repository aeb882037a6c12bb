//! Tests applications, formats their groups as parameters, and finds their recent logins.

use std::net::IpAddr;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::filled;
use tessera_core::audit::detail::Detail;
use tessera_core::audit::login_outcome::with_detail;
use tessera_core::audit::reason::FailureReason;
use tessera_core::audit::search::{Column, Filter, Pattern, Query};
use tessera_core::audit::source::SourceNote;
use tessera_core::configuration::application::admitting_command;
use tessera_core::decide::admins::audit_access::VisibleLogins;
use tessera_core::decide::login::radius;
use tessera_core::decide::system::applications::EVERYONE;
use tessera_core::policy::condition::user_list::escape_group;
use tessera_core::record::{ApplicationV1, GroupV1};
use tessera_core::time::UnixMillis;
use tessera_core::user::ApplicationName;
use tessera_node::Node;
use tessera_node::audit::{CheckedAuditRow, SearchError};
use tessera_proto as proto;

use crate::audit::recent::{Unread, newest_rows};
use crate::radius_clients::test_result;

/// Formats the value of `claim_groups`.
#[must_use]
pub fn claimed_groups_text(record: &ApplicationV1) -> String {
    let Some(groups) =
        record.connection.oidc.as_ref().and_then(|client| client.options.claimed_groups.as_ref())
    else {
        return EVERYONE.to_owned();
    };
    groups.iter().map(|group| escape_group(&group_reference(record, group))).collect::<Vec<_>>().join(", ")
}

/// Formats the value of `replies`.
#[must_use]
pub fn replies_text(record: &ApplicationV1) -> String {
    let lines = record.replies.iter().map(|reply| {
        let group = reply.group.as_ref().map(|group| group_reference(record, group));
        format!("{}: {}", group.as_deref().unwrap_or(EVERYONE), reply.attributes)
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// Returns the text that selects one of the application's groups again when a form is submitted.
#[must_use]
pub fn group_reference(record: &ApplicationV1, group: &GroupV1) -> String {
    let is_ambiguous = *group.name == *EVERYONE
        || group.name.contains([':', ',', '=', '\n'])
        || record.all_groups().any(|other| other != group && other.name.eq_ignore_ascii_case(&group.name));
    if is_ambiguous { format!("{}/{}", group.resolver, group.id) } else { group.name.to_string() }
}

/// Runs a real login.
pub async fn run_test(
    call: &Call,
    mut request: proto::TestApplication,
) -> Result<proto::RadiusTrial, Failure> {
    request.login.state = filled(request.login.state);
    let configuration = call.shared.node.configuration();
    let application = configuration.application(&ApplicationName::from(request.name.as_str()));
    let is_radius = application.is_some_and(|one| one.record.is_radius());
    call.run_as_action(if is_radius { radius::ACTION } else { "validate/check" }, request)
        .await
        .map(test_result)
}

const LOGINS_MAX: u64 = 10;
/// Each caller costs one search.
const CALLERS_MAX: usize = 20;
const WEEK_MS: u64 = 7 * 24 * 3_600_000;

/// Returns an application's newest logins, newest first.
pub async fn recent_logins(
    call: &Call,
    name: &ApplicationName,
) -> Result<Result<Vec<CheckedAuditRow>, Unread>, Failure> {
    let application = call.shared.node.configuration().applications.get(name).cloned();
    let realm = application.filter(|one| !one.record.is_linotp()).map(|one| one.record.realm.clone());
    let visible = call.run(VisibleLogins { realm }).await?;
    let filter =
        visible.map(|visible| Filter::All(vec![visible, SourceNote::application_filter(name.as_str())]));
    Ok(newest_rows(&call.shared.node, filter, LOGINS_MAX).await)
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OtherCallers {
    /// Most recent first.
    pub callers: Vec<proto::OtherCaller>,
    /// Whether there were further callers.
    pub is_truncated: bool,
}

/// Returns the addresses that were rejected in the last week for lack of an application, and still have none.
pub async fn other_callers(call: &Call) -> Result<Result<OtherCallers, Unread>, Failure> {
    let Some(visible) = call.run(VisibleLogins { realm: None }).await? else {
        return Ok(Err(Unread::Denied));
    };
    Ok(find_callers(&call.shared.node, visible).await.map_err(|error| Unread::Unavailable(error.to_string())))
}

/// Each search excludes the callers found so far, so a busy one cannot hide the others.
async fn find_callers(node: &Node, visible: Filter) -> Result<OtherCallers, SearchError> {
    let audit_log = node.audit_log().await?;
    let since = UnixMillis(node.store().now().0.saturating_sub(WEEK_MS));
    let mut filters = vec![visible, with_detail(Detail::Failure(FailureReason::NoApplication))];
    let mut callers: Vec<proto::OtherCaller> = Vec::new();
    loop {
        let query = Query {
            filter: Filter::All(filters.clone()),
            time_range: since..UnixMillis(u64::MAX),
            descending: true,
            take: 1,
            ..Query::default()
        };
        let rest = audit_log.search(query).await?;
        if let Some(previous) = callers.last_mut() {
            previous.logins = previous.logins.saturating_sub(rest.total);
        }
        let newest = audit_log.rows(rest.row_numbers).await?.pop().filter(|_| callers.len() < CALLERS_MAX);
        let Some(CheckedAuditRow { row, .. }) = newest else {
            let configuration = node.configuration();
            callers.retain(|caller| {
                caller.address.parse().ok().and_then(|at| configuration.application_at(at)).is_none()
            });
            return Ok(OtherCallers { callers, is_truncated: rest.total > 0 });
        };
        // `client` may be an address that the caller has reported. The command in the row has the caller's own.
        let noted = row
            .info
            .split_once("--address ")
            .and_then(|(_, rest)| rest.split_once('`')?.0.parse::<IpAddr>().ok());
        filters.push(Filter::negate(match noted {
            Some(address) => {
                Filter::matching(Column::Info, vec![Pattern::glob(&format!("*--address {address}`*"))])
            }
            None => Filter::matching(Column::Client, vec![Pattern::verbatim(&row.client)]),
        }));
        let address = noted.or_else(|| row.client.parse().ok());
        callers.push(proto::OtherCaller {
            address: address.map_or_else(|| row.client.to_string(), |address| address.to_string()),
            command: address.map(admitting_command),
            logins: rest.total,
            last_login: row.at.seconds(),
        });
    }
}
