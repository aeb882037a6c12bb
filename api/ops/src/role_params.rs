//! Reads the holder of a role from request parameters.

use tessera_api_http::params::Params;
use tessera_core::decide::admins::roles::HolderParams;

pub fn holder(params: &Params) -> HolderParams {
    HolderParams {
        username: params.get_owned("username"),
        group: params.get_owned("group"),
        resolver: params.get_owned("resolver"),
        api_key: params.get_owned("api_key"),
    }
}
