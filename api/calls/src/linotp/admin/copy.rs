//! `POST /admin/copyTokenPin`, `POST /admin/copyTokenUser`.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Param, Text, required, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::tokens::copy_pin_or_owner::{CopyParams, CopyPin, CopyUser};

fn copy_params(call: &Call) -> CopyParams {
    CopyParams { from: call.params.get_owned("from"), to: call.params.get_owned("to") }
}

const COPY_PARAMS: &[Param] = &[
    required("from", Text, "serial number of the source token"),
    required("to", Text, "serial number of the target token"),
];

pub(crate) const COPY_TOKEN_PIN: Doc =
    Doc::new("Copies the PIN from one token to another.", &[value::<bool>()])
        .with_params(&[COPY_PARAMS])
        .differs_from_linotp("The audit row names both serials, and not only the target.");

pub(crate) async fn copy_token_pin(call: Call) -> Result<Reply, Failure> {
    call.run(CopyPin(copy_params(&call))).await?;
    Ok(reply::value(true))
}

pub(crate) const COPY_TOKEN_USER: Doc =
    Doc::new("Copies the owner and realms from one token to another.", &[value::<bool>()])
        .with_params(&[COPY_PARAMS])
        .differs_from_linotp("You need the permission in every realm that the token leaves or enters. The audit row names both serials, and not only the target.");

pub(crate) async fn copy_token_user(call: Call) -> Result<Reply, Failure> {
    call.run(CopyUser(copy_params(&call))).await?;
    Ok(reply::value(true))
}
