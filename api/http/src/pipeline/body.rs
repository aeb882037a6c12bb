//! Reads the path parameters and the body of a request, within the size limits.

use axum::body::{Body, HttpBody as _};
use axum::extract::{FromRequestParts as _, RawPathParams};
use http::StatusCode;
use http::header::{CONTENT_TYPE, EXPECT, HeaderMap};
use http::request::Parts;
use http_body_util::BodyExt as _;
use tessera_node::Cause;

use crate::admin_auth;
use crate::endpoint::Endpoint;
use crate::endpoint_doc::RequestClass;
use crate::error;
use crate::metrics::Limit;
use crate::params::decode;
use crate::params::{BodyKind, Params};
use crate::read_delay::ReadDelay;
use crate::reply::{Reply, plain_page};
use crate::settings::BODY_BYTES_MAX;
use crate::state::SharedState;
use crate::upload_budget::{BodyBuffer, Reservation, offload_if_large};

/// How much of an oversized body is read and discarded before the reply.
const DISCARDED_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Returns the path parameters, request parameters and memory reservation, or an error page.
pub(super) async fn read(
    shared: &SharedState,
    endpoint: &Endpoint,
    parts: &mut Parts,
    body: Body,
) -> Result<(Vec<(String, String)>, Params, Reservation), Reply> {
    // A node catches up sooner if it does not parse the logins that are too late.
    if endpoint.is_rate_limited && ReadDelay::of(parts).0 > shared.wait_max() {
        return Err(Reply::busy(Cause::Overload));
    }
    let path = path_params(endpoint, parts).await?;
    // Clients without a session get the small body limit.
    let class =
        if endpoint.doc.class == RequestClass::File && admin_auth::has_admin_credentials(shared, parts) {
            RequestClass::File
        } else {
            RequestClass::Form
        };
    let max_bytes = if class == RequestClass::File { shared.uploads.max_file_size() } else { BODY_BYTES_MAX };
    let mut reservation = shared.uploads.reserve();
    let body = collect(body, &parts.headers, max_bytes, &mut reservation).await.inspect_err(|page| {
        if page.status == StatusCode::PAYLOAD_TOO_LARGE {
            shared.metrics.record_limit_exceeded(Limit::Size);
        }
    })?;
    let kind =
        BodyKind::from_content_type(parts.headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()));
    let params = offload_if_large(body.len(), || decode(parts.uri.query(), kind, &body.into_vec()));
    Ok((path, params.map_err(error::malformed_reply)?, reservation))
}

/// Returns the path parameters, or an error page if they are not UTF-8.
async fn path_params(endpoint: &Endpoint, parts: &mut Parts) -> Result<Vec<(String, String)>, Reply> {
    if !endpoint.has_path_params {
        return Ok(Vec::new());
    }
    match RawPathParams::from_request_parts(parts, &()).await {
        Ok(found) => Ok(found.iter().map(|(name, text)| (name.to_owned(), text.to_owned())).collect()),
        Err(_) => Err(plain_page(StatusCode::BAD_REQUEST, "The URL is not valid UTF-8.")),
    }
}

/// Reads the body up to the limit.
///
/// Excess data is drained, up to a second limit, because a client that is still sending when the connection closes
/// loses the reply. An oversized request with `Expect: 100-continue` is rejected immediately.
async fn collect(
    mut body: Body,
    headers: &HeaderMap,
    max_bytes: usize,
    reservation: &mut Reservation,
) -> Result<BodyBuffer, Reply> {
    let too_large = || {
        let text = format!("The request is larger than {} MiB.", max_bytes / (1024 * 1024));
        plain_page(StatusCode::PAYLOAD_TOO_LARGE, &text)
    };
    let declared_len = usize::try_from(body.size_hint().lower()).unwrap_or(usize::MAX);
    if headers.contains_key(EXPECT) && declared_len > max_bytes {
        return Err(too_large());
    }
    let mut buffer = BodyBuffer::new(declared_len);
    let (mut discarded, mut is_busy) = (0_usize, false);
    let rejection = |is_busy| if is_busy { Reply::busy(Cause::Contention) } else { too_large() };
    while let Some(frame) = body.frame().await {
        let Ok(frame) = frame else {
            return Err(plain_page(StatusCode::BAD_REQUEST, "The request could not be read."));
        };
        // Trailers carry nothing we need.
        let Ok(data) = frame.into_data() else { continue };
        if discarded > 0 || buffer.len().saturating_add(data.len()) > max_bytes {
            discarded = discarded.saturating_add(data.len());
            if discarded > DISCARDED_BYTES_MAX {
                return Err(rejection(is_busy));
            }
        } else if reservation.grow(buffer.len().saturating_add(data.len())).await {
            buffer.add(&data);
        } else {
            (is_busy, discarded) = (true, data.len());
            buffer = BodyBuffer::default();
            reservation.release();
        }
    }
    if discarded > 0 { Err(rejection(is_busy)) } else { Ok(buffer) }
}
