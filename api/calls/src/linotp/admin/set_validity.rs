//! `POST /admin/setValidity`. Parameter names are case-insensitive.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, List, Text, optional, required, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::tokens::set_validity::SetValidity;
use tessera_core::record::Key;
use tessera_core::state::StateRead as _;

use crate::linotp::system::config::param_map;

pub(crate) const SET_VALIDITY: Doc =
    Doc::new("Limits when and how often tokens can be used.", &[value::<Vec<String>>()])
        .notes("Names are case-insensitive. `unlimited` removes a limit; unknown serial numbers are skipped.")
        .with_params(&[&[
            required("tokens", List, "serial numbers"),
            optional("countAuthMax", Text, "maximum number of logins"),
            optional("countAuthSuccessMax", Text, "maximum number of successful logins"),
            optional("validityPeriodStart", Text, "start of the validity period, as a Unix timestamp"),
            optional("validityPeriodEnd", Text, "end of the validity period, as a Unix timestamp"),
        ]])
        .differs_from_linotp(
            "Requires the `set` permission. `tokens` as a plain string is one serial number. Dates after \
             2068 are rejected, because they would be read as the previous century.",
        );

/// Replies with the serials from the request. Error replies use `id` 0.
pub(crate) async fn set_validity(mut call: Call) -> Result<Reply, Failure> {
    call.params = std::mem::take(&mut call.params).lowercased();
    let serials = call.params.list("tokens");
    let parameters = param_map(&call.params);
    call.run(SetValidity { serials: serials.clone(), parameters }).await.map_err(Failure::with_zero_id)?;
    let state = call.shared.node.store().view();
    let unknown = serials.iter().filter(|serial| state.record(&Key::Token(serial.as_str().into())).is_none());
    let warnings: Vec<String> = unknown.map(|serial| format!("no token with serial {serial}")).collect();
    let is_found = warnings.len() < serials.len();
    Ok(reply::value(serials).with_warnings(warnings).not_found_unless(is_found, "token", "tokens"))
}
