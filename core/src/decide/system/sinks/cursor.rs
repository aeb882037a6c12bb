//! The replicated cursors of event sinks, and the framing that `auto` stands for.

use crate::decide::prelude::*;
use crate::record::{SinkCursorV1, SinkFailureV1, SinkFraming, SinkV1};
use crate::user::SinkName;

const MESSAGE_CHARS_MAX: usize = 500;

/// Returns a sink's cursor. A restored cluster has none, so its sinks start at the first row of the new audit log.
#[must_use]
pub fn read(state: &dyn StateRead, name: &SinkName) -> Arc<SinkCursorV1> {
    state.stored(&key::SinkCursor(name.clone())).unwrap_or_default()
}

/// Returns the framing to use, which is never `Auto`. That means lines, unless the sink has a stored framing.
///
/// Lines are the default because only this mistake can be noticed: a server that counts octets disconnects upon a line,
/// whereas one that expects lines reads counted messages without complaint, and garbles them.
#[must_use]
pub fn framing(state: &dyn StateRead, name: &SinkName, sink: &SinkV1) -> SinkFraming {
    match sink.syslog.framing {
        SinkFraming::Auto => state.stored(&key::SinkFraming(name.clone())).unwrap_or(SinkFraming::Newline),
        fixed @ (SinkFraming::OctetCounting | SinkFraming::Newline | SinkFraming::Bsd) => fixed,
    }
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
    let auto_url = |sink: Option<Arc<SinkV1>>| {
        sink.filter(|sink| sink.syslog.framing == SinkFraming::Auto).map(|sink| sink.url.clone())
    };
    let key = key::Sink(name.clone());
    let before = auto_url(cx.view.committed(&key));
    if before.is_some() && before != auto_url(cx.view.get(&key)) {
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
}

impl Request for AdvanceCursor {
    type Reply = ();
    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        cx.skip_commit();
        if cx.view.configuration().sinks.get(&self.name) != Some(&self.sink) {
            return Ok(());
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
