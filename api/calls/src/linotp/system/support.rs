//! The subscription: `getSupportInfo`, `isSupportValid`, `setSupport`.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{
    Content, Doc, OneOf, Text, optional, required, value, value_with_detail,
};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Members, Reply, xml_failure, xml_success};
use tessera_api_ops::license_upload::read_license;
use tessera_core::decide::system::subscription::{GetSupportInfo, IsSupportValid, SetSupport};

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
