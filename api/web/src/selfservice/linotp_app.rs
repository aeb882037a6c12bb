//! Serves LinOTP's self-service app from `http.selfservice_dir`, in the same way as LinOTP's container.

use http::StatusCode;
use http::header::{CONTENT_SECURITY_POLICY, HeaderValue};
use tessera_api_http::reply::plain_page;

use crate::prelude::*;

/// A relaxed CSP, because the app uses inline styles and scripts.
const CSP: HeaderValue = HeaderValue::from_static("frame-ancestors 'none'");

/// The app has a separate build for each language.
pub(crate) const PATHS: [&str; 4] =
    ["/selfservice/en/", "/selfservice/de/", "/selfservice/en/{*file}", "/selfservice/de/{*file}"];

/// `GET /selfservice/`.
pub(crate) async fn start(call: Call) -> Result<Reply, Failure> {
    Ok(see_other(&format!("/selfservice/{}/", call.page_request.language.code())))
}

/// Serves a file, preferring overrides in `custom-assets`. Paths without an extension are client-side routes.
pub(crate) async fn file(call: Call) -> Result<Reply, Failure> {
    let missing = || Ok(plain_page(StatusCode::NOT_FOUND, "The requested URL was not found."));
    let language = if call.caller.action.starts_with("selfservice/de/") { "de" } else { "en" };
    let name = Some(call.path_param("file")).filter(|name| name.contains('.')).unwrap_or("index.html");
    let is_safe_path = name.split(['/', '\\']).all(|part| !part.is_empty() && !part.starts_with('.'));
    let Some(directory) = call.shared.settings.selfservice_dir.as_ref().filter(|_| is_safe_path) else {
        return missing();
    };
    let custom_dir = directory.join("custom-assets");
    let overrides = name
        .strip_prefix("assets/")
        .map(|asset| [custom_dir.join(language).join(asset), custom_dir.join(asset)]);
    for path in overrides.into_iter().flatten().chain([directory.join(language).join(name)]) {
        if let Ok(content) = tokio::fs::read(path).await {
            return Ok(Reply::new(HeaderValue::from_static(media_type(name)), content)
                .header(CONTENT_SECURITY_POLICY, CSP));
        }
    }
    missing()
}

fn media_type(name: &str) -> &'static str {
    match name.rsplit('.').next().unwrap_or_default() {
        "html" => "text/html; charset=utf-8",
        "js" | "mjs" => "text/javascript; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "json" => "application/json",
        "md" | "txt" | "yaml" => "text/plain; charset=utf-8",
        "svg" => "image/svg+xml",
        "png" => "image/png",
        "jpg" | "jpeg" => "image/jpeg",
        "ico" => "image/x-icon",
        "woff2" => "font/woff2",
        _ => "application/octet-stream",
    }
}
