//! The replicated cursors of event sinks, and the framing that their delivery has detected.

use std::sync::Arc;

use crate::context::{Context, Request};
use crate::decision::Stop;
use crate::record::{Key, SinkCursorV1, SinkFailureV1, SinkFraming, SinkV1, key};
use crate::state::StateRead;
use crate::user::SinkName;

const MESSAGE_CHARS_MAX: usize = 500;

/// Returns a sink's cursor. A restored cluster has none, so its sinks start at the first row of the new audit log.
#[must_use]
pub fn read(state: &dyn StateRead, name: &SinkName) -> Arc<SinkCursorV1> {
    state.stored(&key::SinkCursor(name.clone())).unwrap_or_default()
}

/// Returns the framing to use, which is `Auto` only until a delivery has settled it.
#[must_use]
pub fn framing(state: &dyn StateRead, name: &SinkName, sink: &SinkV1) -> SinkFraming {
    let detected = state.stored(&key::SinkFraming(name.clone()));
    detected.filter(|_| sink.syslog.framing == SinkFraming::Auto).unwrap_or(sink.syslog.framing)
}

/// Creates and deletes cursors along with their sinks, whichever request wrote the sinks.
pub(crate) fn follow_sink_writes(cx: &mut Context<'_>) {
    for key::Sink(name) in cx.view.written() {
        forget_outdated_framing(cx, &name);
        let (sink, cursor) = (key::Sink(name.clone()), key::SinkCursor(name));
        if cx.view.get(&sink).is_none() {
            cx.view.delete(cursor);
        } else if cx.view.read(&sink).is_none() {
            let position = cx.view.untracked_state().last_audit_row();
            cx.view.put(cursor, SinkCursorV1 { position, failure: None });
        }
    }
}

fn forget_outdated_framing(cx: &mut Context<'_>, name: &SinkName) {
    let detecting_url = |sink: Option<Arc<SinkV1>>| {
        sink.filter(|sink| sink.syslog.framing == SinkFraming::Auto).map(|sink| sink.url.clone())
    };
    let key = key::Sink(name.clone());
    let before = detecting_url(cx.view.committed(&key));
    if before.is_some() && before != detecting_url(cx.view.get(&key)) {
        cx.view.delete(Key::SinkFraming(name.clone()));
    }
}

/// Stores a sink's progress. It writes no audit row, which would itself have to be delivered.
#[derive(Clone, Debug)]
pub struct AdvanceCursor {
    pub name: SinkName,
    /// The definition that was used. If it has changed since, the progress is discarded.
    pub sink: Arc<SinkV1>,
    pub position: u64,
    /// Why the last delivery failed.
    pub problem: Option<String>,
    /// What `auto` has resolved to. The first result is kept.
    pub detected_framing: Option<SinkFraming>,
}

impl Request for AdvanceCursor {
    type Reply = ();
    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        cx.skip_commit();
        if cx.view.configuration().sinks.get(&self.name) != Some(&self.sink) {
            return Ok(());
        }
        if let (SinkFraming::Auto, Some(framing)) = (self.sink.syslog.framing, self.detected_framing) {
            let key = key::SinkFraming(self.name.clone());
            if cx.view.get(&key).is_none() {
                cx.view.put(key, framing);
            }
        }
        let key = key::SinkCursor(self.name.clone());
        let stored = cx.view.get(&key).unwrap_or_default();
        let failure = self.problem.as_ref().map(|problem| SinkFailureV1 {
            since: stored.failure.as_ref().map_or(cx.facts.now, |failure| failure.since),
            message: problem.chars().take(MESSAGE_CHARS_MAX).collect(),
        });
        let cursor = SinkCursorV1 { position: self.position.max(stored.position), failure };
        if cursor != *stored {
            cx.view.put(key, cursor);
        }
        Ok(())
    }
}
