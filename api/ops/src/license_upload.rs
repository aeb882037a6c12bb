//! Reads an uploaded subscription file.

use tessera_api_http::params::{Params, invalid_param};
use tessera_core::decision::Refusal;

/// Reads the license from an upload or a text parameter.
pub fn read_license(params: &Params) -> Result<Option<String>, Refusal> {
    match params.file("license") {
        Some(bytes) => String::from_utf8(bytes.to_vec())
            .map(Some)
            .map_err(|_| invalid_param("license", "not valid UTF-8")),
        None => Ok(params.get_owned("license")),
    }
}
