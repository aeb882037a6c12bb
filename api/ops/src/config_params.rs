//! The parameters that several calls and pages for changing the configuration share.

use tessera_api_http::endpoint_doc::{Flag, Param, optional};
use tessera_api_http::params::Params;
use tessera_core::decide::config::{ChangeOptions, RollbackTarget};
use tessera_core::decide::system::policy::SetPolicy;
use tessera_core::decide::system::strict::Checked;
use tessera_core::decision::Refusal;

pub fn rollback_target(request: &tessera_proto::RollbackConfig) -> Result<RollbackTarget, Refusal> {
    match (request.version, request.undo) {
        (Some(version), None) => Ok(RollbackTarget::Version(version)),
        (None, Some(change)) => Ok(RollbackTarget::Undo(change)),
        (None, None) => Err(Refusal::Usage("version, undo")),
        (Some(_), Some(_)) => Err(Refusal::invalid("undo", "cannot be combined with 'version'")),
    }
}

/// A dry run has its own audit action, so that alerts on configuration changes ignore it.
#[must_use]
pub const fn audit_action(action: &str, options: ChangeOptions) -> &str {
    if options.dry_run { "config/preview" } else { action }
}

pub const STRICT: Param = optional(
    "strict",
    Flag,
    "reject the change if it leaves a name of a realm, resolver or setting that does not exist, or swaps a resolver \
     that policies depend on",
);

/// Applies the parameter [`STRICT`].
pub fn checked<R>(params: &Params, request: R) -> Result<Checked<R>, Refusal> {
    Ok(Checked { request, is_strict: params.flag("strict")?.unwrap_or(false) })
}

/// Reads the fields of a policy, which `setPolicy` and its previews share.
#[must_use]
pub fn set_policy_request(params: &Params) -> SetPolicy {
    let [name, scope, action, realm, user, client, time, active] =
        ["name", "scope", "action", "realm", "user", "client", "time", "active"]
            .map(|name| params.text(name).map(str::to_owned));
    SetPolicy { name, action, scope, realm, user, client, time, active, ..SetPolicy::default() }
}
