//! The panel for this node's load.

use std::time::Duration;

use tessera_core::record::IndexKey;
use tessera_core::state::StateRead as _;

use super::PAGE;
use crate::prelude::*;

pub(super) fn panel(call: &Call, language: Language) -> Html {
    let (shared, load) = (&call.shared, call.shared.metrics.load());
    let node = shared.node.config().node.id;
    let queued = u64::try_from(shared.node.store().view().index_len(&IndexKey::Outbox)).unwrap_or(u64::MAX);
    let latency = |percent| {
        let time = load.percentile(percent, shared.settings.request_timeout);
        time.map_or("–".to_owned(), |time| format_latency(language, time))
    };
    let rate = match load.per_minute(shared.started.elapsed()) {
        0 => language.say(msg::cluster_less_than_1_per).to_owned(),
        few @ 1..=119 => say!(language, cluster_few_per_minute, few),
        many => say!(language, cluster_count_per_second, count = many / 60),
    };
    let scope = match load.window.map(|time| time.as_secs()) {
        None => say!(language, cluster_logins_on_node_node, node),
        Some(seconds @ ..=119) => say!(language, cluster_logins_on_node_node_only, node, seconds),
        Some(seconds) => say!(language, cluster_logins_on_node_node_only_in, node, count = seconds / 60),
    };
    html! {
        section #load data-again=(PAGE) {
            div.head { h2 { (language.say(msg::cluster_load)) } }
            dl.facts {
                dt { (language.say(msg::common_logins)) } dd { (rate) }
                dt { (language.say(msg::cluster_latency_p50)) } dd { (latency(50)) }
                dt { (language.say(msg::cluster_latency_p99)) } dd { (latency(99)) }
                dt { (language.say(msg::cluster_queued_messages)) }
                dd { @if queued == 0 { (language.say(msg::cluster_none)) } @else { (language.number(queued)) } }
            }
            p.soft.small { (scope) }
        }
    }
}

/// Formats a duration as "0.5 ms", "20 ms" or "1 s".
fn format_latency(language: Language, time: Duration) -> String {
    let micros = time.as_micros();
    match (micros / 1_000_000, micros / 1000, micros % 1000 / 100) {
        (0, whole, 0) => format!("{whole} ms"),
        (0, whole, tenths) => say!(language, cluster_whole_tenths_ms, whole, tenths),
        (seconds, ..) => format!("{seconds} s"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_latencies() {
        for (micros, expected) in [(500, "0.5 ms"), (7500, "7.5 ms"), (20_000, "20 ms"), (5_000_000, "5 s")] {
            assert_eq!(format_latency(Language::En, Duration::from_micros(micros)), expected);
        }
        assert_eq!(format_latency(Language::De, Duration::from_micros(7500)), "7,5 ms");
    }
}
