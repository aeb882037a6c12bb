//! `ANY /validate/ok` and `/validate/fail`: fixed responses for probes.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_core::decide::login::validate::FixedResult;

use super::response::render;

pub(crate) const OK: Doc = Doc::new("Always returns true, for probes.", &[value::<bool>()]);

pub(crate) async fn ok(call: Call) -> Result<Reply, Failure> {
    Ok(render(&call.run(FixedResult(true)).await?, None))
}

pub(crate) const FAIL: Doc = Doc::new("Always returns false, for probes.", &[value::<bool>()]);

pub(crate) async fn fail(call: Call) -> Result<Reply, Failure> {
    Ok(render(&call.run(FixedResult(false)).await?, None))
}
