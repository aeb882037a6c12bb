//! Serves the CSS and JavaScript bundles.

use http::header::{ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, HeaderValue, VARY};
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;

use super::{Asset, SCRIPTS, STYLES};

/// `GET /static/tessera.css`.
pub(crate) async fn styles(call: Call) -> Result<Reply, Failure> {
    Ok(serve_asset(&call, &STYLES))
}

/// `GET /static/tessera.js`.
pub(crate) async fn scripts(call: Call) -> Result<Reply, Failure> {
    Ok(serve_asset(&call, &SCRIPTS))
}

/// Allows caching only if this node has the requested version of the asset. The page may have been served by a node
/// with a different version.
pub(crate) fn cache_control(call: &Call, version: &str) -> HeaderValue {
    let is_same_version = call.params.text("v") == Some(version);
    HeaderValue::from_static(if is_same_version { "public, max-age=31536000, immutable" } else { "no-store" })
}

fn serve_asset(call: &Call, asset: &'static Asset) -> Reply {
    let kind = HeaderValue::from_static(asset.media_type);
    let reply = if call.page_request.accepts_gzip && !asset.gzip.is_empty() {
        Reply::new(kind, asset.gzip.as_slice()).header(CONTENT_ENCODING, HeaderValue::from_static("gzip"))
    } else {
        Reply::new(kind, asset.text.as_str())
    };
    reply
        .header(VARY, HeaderValue::from_name(ACCEPT_ENCODING))
        .header(CACHE_CONTROL, cache_control(call, &asset.version))
}
