//! What nearly every endpoint needs that describes itself and reads its own parameters.

pub(crate) use schemars::JsonSchema;
pub(crate) use serde::Serialize;
pub(crate) use serde_json::{Value, json};
pub(crate) use tessera_api_http::call::Call;
pub(crate) use tessera_api_http::endpoint_doc::*;
pub(crate) use tessera_api_http::error::Failure;
pub(crate) use tessera_api_http::params::{Params, invalid_param};
pub(crate) use tessera_api_http::reply::{self, Members, Message, NO_DETAIL, Reply, ReplyOutcome};
pub(crate) use tessera_core::decision::Refusal;
pub(crate) use tessera_core::secret::SecretText;
