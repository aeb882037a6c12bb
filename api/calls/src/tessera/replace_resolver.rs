//! `POST /tools/replace_resolver`: puts one resolver in another's place everywhere. Tessera extension.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::decide::users::resolver::{Difference, ReplaceResolver};
use tessera_proto as proto;

pub(crate) async fn replace_resolver(
    call: Call,
    request: proto::ReplaceResolver,
) -> Result<proto::ResolverReplacement, Failure> {
    let proto::ReplaceResolver { from, to, dry_run, force } = request;
    let done = call.run(ReplaceResolver { from: Some(from), to: Some(to), dry_run, force }).await?;
    let user = |(login, has_tokens)| proto::UnmatchedUser { login, has_tokens };
    let difference =
        |Difference { subject, users, examples }| proto::RuleDifference { subject, users, examples };
    Ok(proto::ResolverReplacement {
        dry_run,
        objection: done.objection(),
        tokens: done.tokens,
        tokens_left: done.tokens_left,
        realms: done.realms.iter().map(ToString::to_string).collect(),
        applications: done.applications,
        policies: done.policies,
        roles: done.roles,
        unmatched_users: done.unmatched_users.into_iter().map(user).collect(),
        unmatched_groups: done
            .unmatched_groups
            .into_iter()
            .map(|(group, used_by)| proto::UnmatchedGroup { group, used_by })
            .collect(),
        ended_roles: done.ended_roles,
        differences: done.differences.into_iter().map(difference).collect(),
    })
}
