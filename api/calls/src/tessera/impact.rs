//! `/system/previewImpact`: what a change to policies or realms would do to recent logins.
//!
//! This is not a parameter of LinOTP's calls, because LinOTP would ignore it and store the change.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Flag, OneOf, Text, optional, required, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::config_params::{STRICT, checked, set_policy_request};
use tessera_api_ops::impact;
use tessera_core::decide::system::policy::{DelPolicy, SetPolicy};
use tessera_core::decide::users::realm::{DelRealm, SetDefaultRealm, SetRealm};
use tessera_core::decision::Refusal;
use tessera_proto as proto;

const CHANGES: &[&str] = &["setPolicy", "delPolicy", "setRealm", "delRealm", "setDefaultRealm"];

pub(crate) const PREVIEW: Doc = Doc::new(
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
.listing();

pub(crate) async fn preview(call: Call) -> Result<Reply, Failure> {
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
