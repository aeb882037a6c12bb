//! Names the request in the lines of the log that belong to it.
//!
//! Few requests write a line, and a span for each would cost a login a twentieth of its time. So a task only knows which
//! request it serves, and the span is made when a line is written.

use std::fmt;

use tokio::task::futures::TaskLocalFuture;
use tracing::{Event, Span, Subscriber};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

tokio::task_local! {
    static SERVED: Served;
}

/// A request as the log names it.
#[derive(Debug)]
pub struct Served {
    /// Its id.
    pub id: String,
    /// The path of its route.
    pub endpoint: &'static str,
}

impl Served {
    /// Does work for this request.
    pub fn by<F: Future>(self, work: F) -> TaskLocalFuture<Self, F> {
        SERVED.scope(self, work)
    }
}

/// The span of the request that this task works for. Tasks that it starts have to be instrumented with it.
#[must_use]
pub fn request_span() -> Span {
    let current = Span::current();
    if current.is_none() { new_span() } else { current }
}

fn new_span() -> Span {
    // At the highest level, so that every line carries it.
    let span = |Served { id, endpoint }: &Served| tracing::error_span!(target: "tessera_api::call", "request", request.id = %id, endpoint);
    SERVED.try_with(span).unwrap_or_else(|_| Span::none())
}

/// A format of lines that writes them in the span of their request.
pub(super) struct WithRequest<F>(pub(super) F);

impl<S, N, F> FormatEvent<S, N> for WithRequest<F>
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
