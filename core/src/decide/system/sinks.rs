//! Management of event sinks.

pub mod cursor;
mod save;

pub use tessera_proto::{ListSinks, RemoveSink, SetSink, TestSink};

pub use self::save::DEFAULT_BATCH_SIZE;
use crate::audit::event::destination::Destination;
use crate::decide::prelude::*;
use crate::decide::rights::require_sink_rights;
use crate::record::{SinkCursorV1, SinkFraming, SinkV1};
use crate::settings::masking::{Syntax, mask};
use crate::user::SinkName;

#[derive(Clone, Debug)]
pub struct SinkStatus {
    pub name: SinkName,
    /// The definition, with its URL masked.
    pub sink: Arc<SinkV1>,
    pub cursor: Arc<SinkCursorV1>,
    /// The number of audit rows after the cursor.
    pub lag: u64,
    /// `None` for a webhook, and never `Auto`.
    pub framing_in_use: Option<SinkFraming>,
}

impl Request for ListSinks {
    type Reply = Vec<SinkStatus>;
    const NEEDS_READ_BARRIER: bool = true;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        cx.audit.success = true;
        let state = cx.view.untracked_state();
        let status = |(name, sink): (&SinkName, &Arc<SinkV1>)| {
            let cursor = cursor::read(state, name);
            let lag = state.last_audit_row().saturating_sub(cursor.position);
            let is_syslog = Destination::parse(&sink.url).is_ok_and(|destination| !destination.is_webhook);
            let framing_in_use = is_syslog.then(|| cursor::framing(state, name, sink));
            let sink = SinkV1 { url: mask(&sink.url, Syntax::Endpoint).into(), ..SinkV1::clone(sink) };
            SinkStatus { name: name.clone(), sink: Arc::new(sink), cursor, lag, framing_in_use }
        };
        Ok(cx.view.configuration().sinks.iter().map(status).collect())
    }
}

impl Request for RemoveSink {
    type Reply = ();
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        access(cx, &self.name.as_str().into())?;
        cx.view.delete(Key::Sink(self.name.as_str().into()));
        Ok(())
    }
}

/// Authorizes and audits a test. The node then sends a test event to the returned sink.
impl Request for TestSink {
    type Reply = Arc<SinkV1>;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        access(cx, &self.name.as_str().into())
    }
}

/// Returns a sink that the caller may manage, and names it in the audit row.
fn access(cx: &mut Context<'_>, name: &SinkName) -> Result<Arc<SinkV1>, Stop> {
    require_sink_rights(cx)?;
    let sink = cx.view.configuration().sinks.get(name).cloned().ok_or_else(|| not_found(name))?;
    cx.audit.success = true;
    cx.note(name.as_str());
    Ok(sink)
}

fn not_found(name: &SinkName) -> Refusal {
    Refusal::NotFound(text!(error_event_sink_name_not, name)).about("name")
}
