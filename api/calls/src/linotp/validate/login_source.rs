//! The `calling_station_id` parameter of a login.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Param, Text, optional};
use tessera_core::decide::auth_context::{CallingStation, LoginSource};

pub(crate) const CALLING_STATION_ID: Param = optional(
    "calling_station_id",
    Text,
    "the end user's address; must be the same in every request of a login",
);

/// Returns the end user's origin as reported by the client.
pub(crate) fn source(call: &Call) -> LoginSource {
    LoginSource {
        calling_station: call.params.text("calling_station_id").and_then(CallingStation::new),
        ..LoginSource::default()
    }
}
