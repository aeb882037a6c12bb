//! How many voters can fail, and what reduces that number: problems of members, and their spread over zones (`node.zone`).

use std::collections::BTreeMap;

use tessera_core::decide::system::doctor::{Finding, check_member_faults, members};
use tessera_core::record::NodesV1;
use tessera_raft::cluster::NodeStatus;

use super::address_probe::new_address;
use super::plan::{self, ChangeRefused};
use crate::announcements::faults;

/// Returns how many more voters may fail, whichever they are, or `None` if quorum is already lost.
///
/// A diverged or lagging voter contributes to the current quorum, but cannot stand in for another.
pub(super) fn failure_tolerance(statuses: &[NodeStatus]) -> Option<usize> {
    let ids = |test: fn(&NodeStatus) -> bool| {
        statuses.iter().filter(|node| test(node)).map(|node| node.id).collect()
    };
    let voters = ids(|node| node.voter);
    plan::failure_tolerance(&voters, &ids(NodeStatus::is_live))?;
    Some(plan::failure_tolerance(&voters, &ids(NodeStatus::is_healthy)).unwrap_or(0))
}

pub(super) fn findings(record: &NodesV1, statuses: &[NodeStatus]) -> Vec<Finding> {
    let mut findings = check_member_faults(&faults::of_members(statuses));
    for node in statuses {
        let is_cloned =
            |finding: &Finding| finding.code == "node_cloned" && finding.names == [node.id.to_string()];
        let problems = [
            node.quarantined.then(|| members::quarantined(node.id)),
            (node.diverged && !node.quarantined).then(|| members::diverged(node.id)),
            (node.behind && node.voter && node.is_live()).then(|| members::behind(node.id)),
            node.rolled_back.then(|| members::rolled_back(node.id)),
            new_address(record, node.id, &node.raft_addr)
                .filter(|_| !findings.iter().any(is_cloned))
                .map(|new| members::address_unconfirmed(node.id, new)),
        ];
        findings.extend(problems.into_iter().flatten());
    }
    findings
}

/// Keeps working voters while another is quarantined, which could otherwise end up as the only candidate for leader.
pub(super) fn check_removal(statuses: &[NodeStatus], node: u64) -> Result<(), ChangeRefused> {
    let (quarantined, working): (Vec<_>, Vec<_>) = statuses
        .iter()
        .filter(|status| status.voter && status.is_live())
        .partition(|status| status.quarantined);
    match quarantined.first() {
        Some(first) if working.iter().any(|status| status.id == node) => Err(ChangeRefused(format!(
            "node {} is quarantined: replace or remove it before you remove node {node}",
            first.id
        ))),
        Some(_) | None => Ok(()),
    }
}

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
pub(super) fn zone_warnings(nodes: &[NodeStatus], leader_zone: Option<&str>) -> Vec<ZoneWarning> {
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

    /// One letter per voter: healthy, quarantined, behind or unreachable.
    fn voters(letters: &str) -> Vec<NodeStatus> {
        let voter = |(id, letter)| NodeStatus {
            id,
            voter: true,
            reachable: letter != 'u',
            quarantined: letter == 'q',
            diverged: letter == 'q',
            behind: letter == 'b',
            ..NodeStatus::default()
        };
        (1..).zip(letters.chars()).map(voter).collect()
    }

    #[test]
    fn only_healthy_voters_add_failure_tolerance() {
        for (letters, expected) in [
            ("hhh", Some(1)),
            ("hhq", Some(0)),
            ("hhb", Some(0)),
            ("hqu", Some(0)),
            ("huu", None),
            ("hhhhq", Some(1)),
        ] {
            assert_eq!(failure_tolerance(&voters(letters)), expected, "{letters}");
        }
    }

    #[test]
    fn a_quarantined_voter_is_removed_before_a_working_one() {
        let allowed = |letters| [1, 2, 3].map(|node| check_removal(&voters(letters), node).is_ok());
        assert_eq!((allowed("hqu"), allowed("hhu")), ([false, true, true], [true; 3]));
    }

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
            assert_eq!(zone_warnings(&nodes(layout), None), [], "{layout}");
        }
        for (layout, share) in [("aab", "2 of 3"), ("aa?", "2 of 3"), ("aabc", "2 of 4"), ("aaabb", "3 of 5")]
        {
            let [warning] = &zone_warnings(&nodes(layout), None)[..] else { panic!("{layout}") };
            assert!(warning.to_string().starts_with(&format!("zone a has {share} voters")), "{warning}");
        }
    }

    #[test]
    fn warns_if_the_preferred_zone_has_no_voter() {
        for (layout, expected) in [("abc", 0), ("?bc", 0), ("bcd", 1), ("bcdA", 1), ("---", 1)] {
            assert_eq!(zone_warnings(&nodes(layout), Some("a")).len(), expected, "{layout}");
        }
    }
}
