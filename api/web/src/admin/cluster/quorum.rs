//! Describes the cluster's quorum and fault tolerance.

use tessera_api_ops::cluster::node_list;
use tessera_node::Members;

use super::unreachable_voters;
use crate::prelude::*;

pub(super) fn banner(language: Language, members: &Members, is_healthy: bool) -> Html {
    let voters = members.nodes.iter().filter(|(node, _)| node.voter).count();
    let (tone, title, text) =
        summary(language, voters, &unreachable_voters(members, None), members.failure_tolerance, is_healthy);
    Note::new(tone, &title, &text).banner()
}

/// Returns the tone, headline and explanation. `tolerated` is `None` without a quorum.
fn summary(
    language: Language,
    all: usize,
    unreachable: &[u64],
    tolerated: Option<usize>,
    is_healthy: bool,
) -> (Tone, String, String) {
    let (live, needed) = (all.saturating_sub(unreachable.len()), all / 2 + 1);
    let say = |text: Label| language.say(text).to_owned();
    let reachability = say!(language, cluster_only_live_all_voters, live, all, needed);
    let headline =
        |count: usize, prefix: Label| say!(language, cluster_prefix_tolerates_count_failures, count, prefix);
    match tolerated {
        None => {
            let advice = say!(
                language,
                cluster_restart_unreachable_or_check,
                unreachable = node_list(language, unreachable)
            );
            (Tone::Error, say(msg::cluster_no_quorum_node_cannot), format!("{reachability} {advice}"))
        }
        Some(0) if all < 2 => (
            if is_healthy { Tone::Info } else { Tone::Warn },
            say(msg::cluster_running_on_single_node),
            say(msg::cluster_users_cannot_log_in),
        ),
        Some(0) if live > needed => (Tone::Warn, say(msg::cluster_degraded_no_other_node), String::new()),
        Some(0) if unreachable.is_empty() => (
            Tone::Warn,
            say(msg::cluster_running_without_fault_tolerance),
            say(msg::cluster_two_nodes_no_safer),
        ),
        Some(0) => (Tone::Warn, say(msg::cluster_degraded_one_more_failure), reachability),
        Some(tolerated) if is_healthy => (
            Tone::Success,
            headline(tolerated, msg::cluster_healthy),
            say!(language, cluster_live_voters_in_sync, live, tolerated),
        ),
        Some(tolerated) => {
            (Tone::Warn, headline(tolerated, msg::cluster_running_with_warnings), String::new())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn summary_text(voter_count: usize, unreachable: &[u64], tolerance: Option<usize>) -> (Tone, String) {
        let (tone, title, text) =
            summary(Language::En, voter_count, unreachable, tolerance, unreachable.is_empty());
        (tone, format!("{title} {text}"))
    }

    #[test]
    fn summary_reports_fault_tolerance() {
        for (all, unreachable, tolerates, expected) in [
            (1, vec![], Some(0), (Tone::Info, "a single node")),
            (2, vec![], Some(0), (Tone::Warn, "Two nodes are no safer than one")),
            (3, vec![], Some(1), (Tone::Success, "Healthy. Tolerates 1 failure.")),
            (3, vec![2], Some(0), (Tone::Warn, "Only 2 of 3 voters")),
            (3, vec![2, 3], None, (Tone::Error, "Restart nodes 2 and 3")),
            (5, vec![], Some(2), (Tone::Success, "Tolerates 2 failures.")),
            (5, vec![4], Some(1), (Tone::Warn, "Running with warnings. Tolerates 1 failure.")),
        ] {
            let (tone, text) = summary_text(all, &unreachable, tolerates);
            assert!(tone == expected.0 && text.contains(expected.1), "{all} {unreachable:?}: {text}");
        }
    }

    #[test]
    fn formats_node_lists() {
        for (nodes, english, german) in [
            (vec![3], "node 3", "Knoten 3"),
            (vec![1, 3], "nodes 1 and 3", "Knoten 1 und 3"),
            (vec![1, 2, 3], "nodes 1, 2 and 3", "Knoten 1, 2 und 3"),
        ] {
            assert_eq!(node_list(Language::En, &nodes), english);
            assert_eq!(node_list(Language::De, &nodes), german);
        }
    }
}
