//! `/system/setupSecurityModule`: reports whether the node's keys are available.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, OneOf, optional, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, NO_DETAIL, Reply};
use tessera_core::decide::cluster::security_module::{MODULE_NAME, SetupSecurityModule};
use tessera_node::keys::key_wrap::WrapMethod;

const MODULES: &[&str] = &[MODULE_NAME, WrapMethod::Pkcs11.name(), WrapMethod::Command.name()];

#[derive(Serialize, JsonSchema)]
struct SecurityModule {
    #[serde(rename = "setupSecurityModule")]
    state: ModuleState,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(rename = "SecurityModuleState")]
struct ModuleState {
    active_security_module: &'static str,
    connected: bool,
    /// Present only if an unlock was requested.
    #[serde(skip_serializing_if = "Option::is_none")]
    result: Option<bool>,
}

pub(crate) const SETUP_SECURITY_MODULE: Doc =
    Doc::new("Checks whether secrets can be decrypted.", &[value::<SecurityModule>()])
        .with_params(&[&[optional("hsm_id", OneOf(MODULES), "the module to unlock")]])
        .notes("Does not contact the HSM.")
        .differs_from_linotp(
            "The module is `default`, `pkcs11` or `command`. A running node is always unlocked, so \
             `password` is ignored.",
        );

pub(crate) async fn setup_security_module(mut call: Call) -> Result<Reply, Failure> {
    call.params = std::mem::take(&mut call.params).lowercased();
    let module = call.params.get_owned("hsm_id");
    let is_unlock = module.is_some();
    let active = call.shared.node.key_wrap_method().map_or(MODULE_NAME, WrapMethod::name);
    let connected = call.run(SetupSecurityModule { module, active }).await?;
    let state =
        ModuleState { active_security_module: active, connected, result: is_unlock.then_some(connected) };
    Ok(reply::success(SecurityModule { state }, 1, NO_DETAIL))
}
