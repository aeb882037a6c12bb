//! Merges the route tables and adds health checks, metrics and the API description.

use std::sync::Arc;

use http::StatusCode;
use http::header::{HeaderValue, LOCATION};
use tessera_api_http::call::Call;
use tessera_api_http::dispatch::Routes;
use tessera_api_http::endpoint::{Access, Methods};
use tessera_api_http::endpoint_doc::{Content, Doc};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, ReplyOutcome, plain_page};
use tessera_api_http::router::RouteTable;
use tessera_api_http::state::SharedState;

use crate::health;
use crate::metrics;
use crate::openapi::{self, Document};

pub(crate) fn routes(shared: &Arc<SharedState>) -> Routes {
    use Access::{Monitoring, Open};
    use Methods::Get;

    let table = tessera_api_web::routes(tessera_api_calls::routes(RouteTable::new(shared)))
        .add("/healthcheck/status", Get, Open, health::status, &health::STATUS)
        .add("/healthz", Get, Open, health::alive, &health::ALIVE)
        .add("/readyz", Get, Open, health::ready, &health::READY)
        .add("/metrics", Get, Monitoring, metrics::metrics, &metrics::METRICS)
        .add("/openapi.json", Get, Open, openapi::openapi, &openapi::OPENAPI)
        .add("/", Get, Open, root, &ROOT);
    shared.extension::<Document>().routes.get_or_init(|| table.specs().to_vec());
    table.finish()
}

const ROOT: Doc = Doc::new("Redirects to the web UI.", &[Content::Other("text/html")])
    .statuses(&[(302, "Redirect to the web UI."), (404, "The web UI is disabled.")]);

/// `GET /`: redirects to the admin UI.
async fn root(call: Call) -> Result<Reply, Failure> {
    if call.shared.settings.is_disabled("/manage/") {
        return Ok(plain_page(StatusCode::NOT_FOUND, "The requested URL was not found."));
    }
    Ok(Reply::empty(StatusCode::FOUND, ReplyOutcome::Ok)
        .header(LOCATION, HeaderValue::from_static("/manage/")))
}
