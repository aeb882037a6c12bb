//! `POST /tools/replace_resolver`: puts one resolver in another's place everywhere. Tessera extension.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Flag, Text, optional, required, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::users::resolver::{Difference, ReplaceResolver};
use tessera_proto as proto;

pub(crate) const REPLACE_RESOLVER: Doc = Doc::new(
    "Replaces a resolver in all tokens, realms, applications, policies and roles at once.",
    &[value::<proto::ResolverReplacement>()],
)
.with_params(&[&[
    required("from", Text, "old resolver"),
    required("to", Text, "new resolver"),
    optional("dry_run", Flag, "report the changes without making them"),
    optional(
        "force",
        Flag,
        "proceed although a group has no match, a rule would apply to other users, or most tokens would stop working",
    ),
]])
.listing()
.notes("Requires the Owner role. Users are matched by login, and groups by ID or name. Tessera extension.");

pub(crate) async fn replace_resolver(call: Call) -> Result<Reply, Failure> {
    let (from, to) = (call.params.get_owned("from"), call.params.get_owned("to"));
    let (dry_run, force) =
        (call.params.flag("dry_run")? == Some(true), call.params.flag("force")? == Some(true));
    let done = call.run(ReplaceResolver { from, to, dry_run, force }).await?;
    let user = |(login, has_tokens)| proto::UnmatchedUser { login, has_tokens };
    let difference =
        |Difference { subject, users, examples }| proto::RuleDifference { subject, users, examples };
    Ok(reply::value(proto::ResolverReplacement {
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
    }))
}
