//! Serves the logo and the accent colour's stylesheet.

use http::StatusCode;
use http::header::{CACHE_CONTROL, CONTENT_DISPOSITION, CONTENT_SECURITY_POLICY, HeaderValue};
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, ReplyOutcome};
use tessera_core::settings::branding::LOGO_KEY;
use tessera_core::settings::branding::accent::Colour;
use tessera_core::settings::branding::logo::Logo;

use super::palette;
use crate::assets::STYLES;
use crate::assets::handler::cache_control;

/// An SVG file can contain scripts, which must not run if the logo is opened as a page.
const LOGO_POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; img-src data:; sandbox";

pub(super) fn logo_version(data_url: &str) -> String {
    format!("{:08x}", crc32fast::hash(data_url.as_bytes()))
}

/// `GET /static/logo`.
pub(crate) async fn logo(call: Call) -> Result<Reply, Failure> {
    let configuration = call.shared.node.configuration();
    let data_url = configuration.settings.text(LOGO_KEY).unwrap_or_default();
    let Ok(logo) = Logo::from_data_url(data_url) else {
        return Ok(Reply::empty(StatusCode::NO_CONTENT, ReplyOutcome::Ok));
    };
    Ok(Reply::new(HeaderValue::from_static(logo.media_type), logo.bytes)
        .header(CONTENT_SECURITY_POLICY, HeaderValue::from_static(LOGO_POLICY))
        .header(CONTENT_DISPOSITION, HeaderValue::from_static("attachment"))
        .header(CACHE_CONTROL, cache_control(&call, &logo_version(data_url))))
}

/// `GET /static/accent.css`. The colour is taken from the URL, so that even a lagging node returns the same styles.
pub(crate) async fn accent(call: Call) -> Result<Reply, Failure> {
    let styles = call.params.text("colour").and_then(Colour::parse).map(palette::stylesheet);
    Ok(Reply::new(HeaderValue::from_static(STYLES.media_type), styles.unwrap_or_default())
        .header(CACHE_CONTROL, cache_control(&call, &STYLES.version)))
}
