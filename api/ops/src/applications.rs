//! Tests applications, and formats their groups as parameters.

mod logins;

pub use logins::{OtherCallers, other_callers, recent_logins};
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::filled;
use tessera_core::decide::login::radius;
use tessera_core::decide::system::applications::EVERYONE;
use tessera_core::policy::condition::user_list::escape_group;
use tessera_core::record::{ApplicationV1, GroupV1};
use tessera_core::user::ApplicationName;
use tessera_proto as proto;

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
