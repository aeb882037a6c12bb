//! Metrics for event sinks. They derive from the replicated cursors, so every node reports them.

use tessera_core::decide::system::sinks::cursor;
use tessera_node::Node;

use super::text::{write_family_header, write_sample};

const LAG: &str = "sink_lag_seconds";
const FAILING: &str = "sink_failing";

/// Writes the metrics of the enabled sinks. Unless `show_names` is set, sinks are numbered in alphabetical order.
pub(crate) async fn write(text: &mut String, node: &Node, show_names: bool) {
    let mut cursors = Vec::new();
    for ((name, sink), number) in node.configuration().sinks.iter().zip(1_u32..) {
        if sink.is_enabled {
            let label = if show_names { name.to_string() } else { number.to_string() };
            cursors.push((label, cursor::read(&*node.store().view(), name)));
        }
    }
    let help = "Age of the oldest audit log entry that is still waiting for an event sink.";
    write_family_header(text, LAG, "gauge", help);
    for (label, cursor) in &cursors {
        if let Some(seconds) = node.sink_lag_seconds(cursor.position).await {
            write_sample(text, LAG, &[("sink", label)], seconds);
        }
    }
    let help = "1 if the last delivery to an event sink failed. Syslog has no acknowledgements, so 0 does not prove delivery.";
    write_family_header(text, FAILING, "gauge", help);
    for (label, cursor) in &cursors {
        write_sample(text, FAILING, &[("sink", label)], u8::from(cursor.failure.is_some()));
    }
}
