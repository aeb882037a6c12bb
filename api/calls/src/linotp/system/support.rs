//! The subscription (`getSupportInfo`, `isSupportValid`, `setSupport`) and the node's keys (`setupSecurityModule`).

use tessera_api_http::reply::{xml_failure, xml_success};
use tessera_api_ops::license_upload::read_license;
use tessera_core::decide::cluster::security_module::{MODULE_NAME, SetupSecurityModule};
use tessera_core::decide::system::subscription::{GetSupportInfo, IsSupportValid, SetSupport};
use tessera_node::keys::key_wrap::WrapMethod;

use crate::prelude::*;

pub(crate) const GET_SUPPORT_INFO: Doc =
    Doc::new("Returns the contents of the subscription file.", &[value::<Members<String>>()]);

pub(crate) async fn get_support_info(call: Call) -> Result<Reply, Failure> {
    Ok(reply::value(Members(call.run(GetSupportInfo).await?)))
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "SupportDetail")]
struct Reason {
    reason: String,
}

pub(crate) const IS_SUPPORT_VALID: Doc =
    Doc::new("Checks whether the subscription is valid.", &[value_with_detail::<bool, Reason>()])
        .notes("Returns true if no subscription file is installed.")
        .differs_from_linotp("A subscription never blocks an enrollment.");

pub(crate) async fn is_support_valid(call: Call) -> Result<Reply, Failure> {
    Ok(match call.run(IsSupportValid).await? {
        None => reply::value(true),
        Some(reason) => reply::success(false, 1, Some(Reason { reason })),
    })
}

pub(crate) const SET_SUPPORT: Doc =
    Doc::new("Installs a subscription file.", &[value::<bool>(), Content::Other("text/xml")])
        .with_params(&[&[
            required("license", Text, "the file, as text or as an upload"),
            optional("format", OneOf(&["xml"]), "reply format"),
        ]])
        .differs_from_linotp(
            "The signature is verified only if the `license.public_key` setting has keys. None are built in.",
        );

/// Supports `format=xml` for forms that display the reply in a frame.
pub(crate) async fn set_support(call: Call) -> Result<Reply, Failure> {
    let license = read_license(&call.params)?;
    let as_xml = call.params.equals("format", "xml");
    match call.run(SetSupport { license }).await {
        Ok(()) if as_xml => Ok(xml_success("True", &[])),
        Ok(()) => Ok(reply::value(true)),
        Err(Failure::Refused { refusal, .. }) if as_xml => Ok(xml_failure(&refusal)),
        Err(other) => Err(other),
    }
}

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
    call.lowercase_params();
    let module = call.params.get_owned("hsm_id");
    let is_unlock = module.is_some();
    let active = call.shared.node.key_wrap_method().map_or(MODULE_NAME, WrapMethod::name);
    let connected = call.run(SetupSecurityModule { module, active }).await?;
    let state =
        ModuleState { active_security_module: active, connected, result: is_unlock.then_some(connected) };
    Ok(reply::success(SecurityModule { state }, 1, NO_DETAIL))
}
