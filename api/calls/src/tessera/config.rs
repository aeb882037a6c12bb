//! Configuration changes: their history, configuration files, and previews of what a change would do.
//!
//! A preview is not a parameter of LinOTP's calls, because LinOTP would ignore it and store the change.

use std::collections::BTreeMap;

use tessera_api_http::endpoint_doc::{Doc, Flag, OneOf, Text, optional, required, value};
use tessera_api_ops::config_params::{STRICT, audit_action, checked, rollback_target, set_policy_request};
use tessera_api_ops::impact;
use tessera_core::decide::config::{ApplyConfig, ChangeOptions, RollbackConfig};
use tessera_core::decide::system::policy::{DelPolicy, PreviewLostRights, SetPolicy};
use tessera_core::decide::users::realm::{DelRealm, SetDefaultRealm, SetRealm};
use tessera_proto as proto;

use crate::prelude::*;

pub(crate) async fn rollback(
    call: Call,
    request: proto::RollbackConfig,
) -> Result<proto::ConfigReport, Failure> {
    let options = request.options;
    let request = RollbackConfig { target: rollback_target(&request)?, options };
    impact::check_factors(&call, request, options).await?;
    let changes = call.run_as_action(audit_action("config/rollback", options), request).await?;
    let impact = impact::of_rollback(&call, request, &changes).await?;
    Ok(proto::ConfigReport { impact: impact.as_ref().map(impact::reply), ..changes })
}

pub(crate) async fn export(call: Call, request: proto::ExportConfig) -> Result<Reply, Failure> {
    call.run(request).await.map(reply::value)
}

pub(crate) async fn apply(
    mut call: Call,
    request: proto::ApplyConfig,
) -> Result<proto::ConfigReport, Failure> {
    let document = match call.params.take_file("file") {
        Some((_, bytes)) => {
            SecretText::new(String::from_utf8(bytes).map_err(|_| Refusal::invalid("file", "expected UTF-8"))?)
        }
        None => call.params.take_secret("file").ok_or(Refusal::MissingParameter("file"))?,
    };
    let options = request.options;
    let request = ApplyConfig { document, prune: request.prune, options };
    impact::check_factors(&call, request.clone(), options).await?;
    let draft = options
        .dry_run
        .then(|| ApplyConfig { options: ChangeOptions { dry_run: false, ..options }, ..request.clone() });
    let changes = call.run_as_action(audit_action("config/apply", options), request).await?;
    let impact = match draft.filter(|_| !changes.items.is_empty()) {
        Some(draft) => Some(impact::reply(&impact::preview(&call, draft).await?.1)),
        None => None,
    };
    Ok(proto::ConfigReport { impact, ..changes })
}

const CHANGES: &[&str] = &["setPolicy", "delPolicy", "setRealm", "delRealm", "setDefaultRealm"];

pub(crate) const PREVIEW_IMPACT: Doc = Doc::new(
    "Evaluates a change to policies or realms against the last week's logins. Changes nothing.",
    &[value::<proto::Impact>()],
)
.with_params(&[&[
    required("change", OneOf(CHANGES), "the call to preview"),
    optional("name", Text, "as for `setPolicy` and `delPolicy`"),
    optional("scope", Text, "as for `setPolicy`"),
    optional("action", Text, "as for `setPolicy`"),
    optional("realm", Text, "as for the previewed call"),
    optional("user", Text, "as for `setPolicy`"),
    optional("client", Text, "as for `setPolicy`"),
    optional("time", Text, "as for `setPolicy`"),
    optional("active", Text, "as for `setPolicy`"),
    optional("enforce", Flag, "as for `setPolicy` and `delPolicy`"),
    optional("resolvers", Text, "as for `setRealm`"),
    STRICT,
]])
.listing()
.strict();

pub(crate) async fn preview_impact(call: Call) -> Result<Reply, Failure> {
    let text = |name: &str| call.params.text(name).map(str::to_owned);
    let (name, realm, enforce) = (text("name"), text("realm"), call.params.flag("enforce")?.unwrap_or(false));
    let (missing, impact) = match call.params.text("change").ok_or(Refusal::MissingParameter("change"))? {
        "setPolicy" => {
            let request = checked(&call.params, SetPolicy { enforce, ..set_policy_request(&call.params) })?;
            (None, impact::preview(&call, request).await?.1)
        }
        "delPolicy" => {
            let (deleted, impact) = impact::preview(&call, DelPolicy { name, enforce }).await?;
            (deleted.is_empty().then_some("policy"), impact)
        }
        "setRealm" => {
            let resolvers = call.params.has("resolvers").then(|| call.params.list("resolvers").join(","));
            (None, impact::preview(&call, checked(&call.params, SetRealm { realm, resolvers })?).await?.1)
        }
        "delRealm" => {
            let (exists, impact) = impact::preview(&call, DelRealm { realm }).await?;
            ((!exists).then_some("realm"), impact)
        }
        "setDefaultRealm" => {
            let (is_set, impact) = impact::preview(&call, SetDefaultRealm { realm }).await?;
            ((!is_set && call.params.non_empty("realm").is_some()).then_some("realm"), impact)
        }
        _ => return Err(Refusal::invalid("change", format!("expected one of {}", CHANGES.join(", "))).into()),
    };
    match missing {
        Some(kind) => Err(Refusal::NotFound(format!("{kind} not found").into()).into()),
        None => Ok(reply::value(impact::reply(&impact))),
    }
}

pub(crate) const PREVIEW_LOST_RIGHTS: Doc = Doc::new(
    "Lists, by scope, the permissions that the caller would lose through a policy change. Changes nothing.",
    &[value::<BTreeMap<String, Vec<String>>>()],
)
.with_params(&[&[
    optional("name", Text, "name of a policy to save"),
    optional("scope", Text, "as for `setPolicy`"),
    optional("action", Text, "as for `setPolicy`"),
    optional("realm", Text, "as for `setPolicy`"),
    optional("user", Text, "as for `setPolicy`"),
    optional("client", Text, "as for `setPolicy`"),
    optional("time", Text, "as for `setPolicy`"),
    optional("active", Text, "as for `setPolicy`"),
    optional("import", Text, "contents of a policy file to import"),
    optional("delete", Text, "comma-separated names of policies to delete"),
]])
.strict();

pub(crate) async fn preview_lost_rights(call: Call) -> Result<Reply, Failure> {
    let text = |name: &str| call.params.get_owned(name);
    let saved = text("name").map(|_| set_policy_request(&call.params));
    let deleted = text("delete").iter().flat_map(|names| names.split(',')).map(str::to_owned).collect();
    let lost = call.run(PreviewLostRights { saved, imported: text("import"), deleted }).await?;
    Ok(reply::value(
        lost.into_iter().map(|(scope, actions)| (scope.name(), actions)).collect::<BTreeMap<_, _>>(),
    ))
}
