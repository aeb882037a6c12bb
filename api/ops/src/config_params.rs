//! The parameters of `config/apply` and `config/rollback`, which the admin UI also uses.

use tessera_api_http::params::Params;
use tessera_core::decide::config::{ChangeOptions, RollbackTarget};
use tessera_core::decision::Refusal;

pub fn change_options(params: &Params) -> Result<ChangeOptions, Refusal> {
    Ok(ChangeOptions {
        // A bare `dry_run` must not apply the change.
        dry_run: params.flag("dry_run")?.unwrap_or(params.has("dry_run")),
        enforce: params.flag("enforce")?.unwrap_or(false),
        orphan_tokens: params.flag("orphan_tokens")?.unwrap_or(false),
        expected_version: params.number("expected_version")?,
    })
}

pub fn rollback_target(params: &Params) -> Result<RollbackTarget, Refusal> {
    match (params.number("version")?, params.number("undo")?) {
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
