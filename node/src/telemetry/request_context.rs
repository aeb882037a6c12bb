//! Attaches the current request to log lines.
//!
//! Few requests log anything, and a span per request would slow logins by 5%. So the request is kept in a task-local,
//! and the span is created only when a line is written.

use std::fmt;

use tokio::task::futures::TaskLocalFuture;
use tracing::{Event, Span, Subscriber};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

tokio::task_local! {
    static CURRENT_REQUEST: RequestLogContext;
}

/// Identifies a request in the log.
#[derive(Debug)]
pub struct RequestLogContext {
    pub id: String,
    /// The route path.
    pub endpoint: &'static str,
}

impl RequestLogContext {
    /// Runs `work` with `self` as the current request context.
    pub fn scope<F: Future>(self, work: F) -> TaskLocalFuture<Self, F> {
        CURRENT_REQUEST.scope(self, work)
    }
}

/// Returns the current request's span. Tasks spawned for the request must be instrumented with it.
#[must_use]
pub fn request_span() -> Span {
    let current = Span::current();
    if current.is_none() { new_span() } else { current }
}

fn new_span() -> Span {
    // Use the error level, so that no filter disables the span.
    let span = |RequestLogContext { id, endpoint }: &RequestLogContext| tracing::error_span!(target: "tessera_api::call", "request", request.id = %id, endpoint);
    CURRENT_REQUEST.try_with(span).unwrap_or_else(|_| Span::none())
}

/// An event formatter that writes each line inside its request's span.
pub(super) struct WithRequestContext<F>(pub(super) F);

impl<S, N, F> FormatEvent<S, N> for WithRequestContext<F>
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
    F: FormatEvent<S, N>,
{
    fn format_event(&self, cx: &FmtContext<'_, S, N>, writer: Writer<'_>, event: &Event<'_>) -> fmt::Result {
        let _entered = cx.lookup_current().is_none().then(|| new_span().entered());
        self.0.format_event(cx, writer, event)
    }
}
