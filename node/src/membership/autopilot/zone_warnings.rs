//! Warnings about how the voters are spread over zones (`node.zone`).

use std::collections::BTreeMap;

use tessera_raft::cluster::NodeStatus;

/// A problem with how the voters are spread over zones.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ZoneWarning {
    /// The zone has at least half of the voters.
    #[error(
        "zone {zone} has {voters} of {total} voters, so losing it would break quorum; spread voters across three zones"
    )]
    CriticalZone { zone: String, voters: usize, total: usize },
    /// Leadership cannot move to the preferred zone.
    #[error("autopilot.leader_zone is {zone}, but no voter is in that zone (node.zone)")]
    NoVoterInLeaderZone { zone: String },
}

/// Warns about each zone that the cluster cannot afford to lose, and about a preferred zone that has no voter.
///
/// An unreachable node reports no zone, which can suppress a warning but never causes a false one.
pub(super) fn warnings(nodes: &[NodeStatus], leader_zone: Option<&str>) -> Vec<ZoneWarning> {
    let voters = || nodes.iter().filter(|node| node.voter);
    let total = voters().count();
    let mut counts = BTreeMap::<&str, usize>::new();
    for zone in voters().filter_map(|node| node.zone.as_deref()) {
        *counts.entry(zone).or_default() += 1;
    }
    // Losing exactly half of the voters also breaks quorum.
    let critical = counts.iter().filter(|(_, count)| total > 1 && 2 * **count >= total);
    let mut warnings: Vec<_> = critical
        .map(|(&zone, &voters)| ZoneWarning::CriticalZone { zone: zone.to_owned(), voters, total })
        .collect();
    if let Some(zone) = leader_zone
        && !counts.contains_key(zone)
        && voters().all(|node| node.reachable)
    {
        warnings.push(ZoneWarning::NoVoterInLeaderZone { zone: zone.to_owned() });
    }
    warnings
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds node statuses from `layout`, which has one character per node. A lowercase letter is a voter in that
    /// zone, `-` is a node without a zone, `?` is an unreachable voter, and `A` is a learner in zone `a`.
    fn nodes(layout: &str) -> Vec<NodeStatus> {
        let node = |letter: char| NodeStatus {
            voter: !letter.is_uppercase(),
            reachable: letter != '?',
            zone: letter.is_alphabetic().then(|| letter.to_lowercase().to_string()),
            ..NodeStatus::default()
        };
        layout.chars().map(node).collect()
    }

    #[test]
    fn warns_if_losing_a_zone_loses_quorum() {
        for layout in ["a", "---", "abc", "aabbc", "abcAA", "a??"] {
            assert_eq!(warnings(&nodes(layout), None), [], "{layout}");
        }
        for (layout, share) in [("aab", "2 of 3"), ("aa?", "2 of 3"), ("aabc", "2 of 4"), ("aaabb", "3 of 5")]
        {
            let [warning] = &warnings(&nodes(layout), None)[..] else { panic!("{layout}") };
            assert!(warning.to_string().starts_with(&format!("zone a has {share} voters")), "{warning}");
        }
    }

    #[test]
    fn warns_if_the_preferred_zone_has_no_voter() {
        for (layout, expected) in [("abc", 0), ("?bc", 0), ("bcd", 1), ("bcdA", 1), ("---", 1)] {
            assert_eq!(warnings(&nodes(layout), Some("a")).len(), expected, "{layout}");
        }
    }
}
