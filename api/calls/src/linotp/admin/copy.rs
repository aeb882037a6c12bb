//! `POST /admin/copyTokenPin`, `POST /admin/copyTokenUser`.

use tessera_api_http::call::Call;
use tessera_api_http::describe::{Doc, Param, Text, required, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::tokens::copy::{CopyParams, CopyPin, CopyUser};

fn from_to(call: &Call) -> CopyParams {
    CopyParams { from: call.params.owned("from"), to: call.params.owned("to") }
}

const FROM_TO: &[Param] = &[
    required("from", Text, "serial number of the source token"),
    required("to", Text, "serial number of the target token"),
];

pub(crate) const COPY_TOKEN_PIN: Doc =
    Doc::new("Copies the PIN from one token to another.", &[value::<bool>()]).takes(&[FROM_TO]);

pub(crate) async fn copy_token_pin(call: Call) -> Result<Reply, Failure> {
    call.run(CopyPin(from_to(&call))).await?;
    Ok(reply::value(true))
}

pub(crate) const COPY_TOKEN_USER: Doc =
    Doc::new("Copies the owner and realms from one token to another.", &[value::<bool>()]).takes(&[FROM_TO]);

pub(crate) async fn copy_token_user(call: Call) -> Result<Reply, Failure> {
    call.run(CopyUser(from_to(&call))).await?;
    Ok(reply::value(true))
}
