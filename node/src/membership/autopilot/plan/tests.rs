use super::*;

const SECOND: Duration = Duration::from_secs(1);

fn autopilot_settings() -> AutopilotSettings {
    AutopilotSettings { promote_after: SECOND * 2, remove_dead_after: Some(SECOND * 60), voters_min: 3 }
}

fn address(id: u64) -> Member {
    Member { raft_addr: format!("otp{id}:7580"), api_url: format!("https://otp{id}") }
}

fn member(id: u64) -> NodeMemberV1 {
    NodeMemberV1 {
        incarnation: [7; 16],
        raft_addr: address(id).raft_addr.into(),
        api_url: address(id).api_url.into(),
        joined_at: <_>::default(),
        replaces: None,
        first: false,
    }
}

/// A cluster under test. By default, all nodes have been healthy for a minute.
struct Case {
    record: NodesV1,
    view: ClusterView,
}

/// Builds a cluster led by node 1, with all voters and learners recorded as members.
fn case(voters: &[u64], learners: &[u64]) -> Case {
    let all = || voters.iter().chain(learners).copied();
    let healthy = Health { healthy_for: Some(SECOND * 60), unreachable_for: None, lag: Some(0) };
    Case {
        record: NodesV1 {
            last_id: all().max().unwrap_or_default(),
            nodes: all().map(|id| (id, NodeEntry::Member(member(id)))).collect(),
        },
        view: ClusterView {
            leader: 1,
            voters: voters.iter().copied().collect(),
            members: all().map(|id| (id, address(id))).collect(),
            health: all().map(|id| (id, healthy)).collect(),
            ..ClusterView::default()
        },
    }
}

impl Case {
    fn modify_member(mut self, id: u64, change: impl FnOnce(&mut NodeMemberV1)) -> Self {
        match self.record.nodes.get_mut(&id) {
            Some(NodeEntry::Member(member)) => change(member),
            other => panic!("{other:?}"),
        }
        self
    }

    fn replaces(self, new: u64, old: u64) -> Self {
        self.modify_member(new, |member| member.replaces = Some(old))
    }

    fn health(mut self, id: u64, health: Health) -> Self {
        self.view.health.insert(id, health);
        self
    }

    /// Marks a node as unreachable for `seconds`.
    fn with_dead_node(self, id: u64, seconds: u32) -> Self {
        self.health(id, Health { unreachable_for: Some(SECOND * seconds), ..Health::default() })
    }

    fn with_retired(mut self, id: u64) -> Self {
        self.record.nodes.insert(id, NodeEntry::Retired(<_>::default()));
        self
    }

    fn with_recorded_member(mut self, id: u64) -> Self {
        self.record.nodes.insert(id, NodeEntry::Member(member(id)));
        self
    }

    #[track_caller]
    #[expect(clippy::needless_pass_by_value, reason = "a table of values reads better without references")]
    fn check(&self, expected: Option<Step>) {
        assert_eq!(next_step(&self.record, &self.view, &autopilot_settings()), expected, "{:?}", self.view);
    }
}

#[test]
fn healthy_cluster_needs_no_step() {
    case(&[1], &[]).check(None);
    case(&[1, 2, 3], &[]).check(None);
    case(&[1, 2, 3], &[]).with_dead_node(3, 59).check(None);
}

#[test]
fn recorded_member_becomes_learner_then_voter() {
    case(&[1], &[]).with_recorded_member(2).check(Some(Step::AddLearner(2, address(2))));
    case(&[1], &[2]).check(Some(Step::Promote(2)));
    case(&[1, 2, 3], &[4, 5]).check(Some(Step::Promote(4)));
}

#[test]
fn learner_is_promoted_only_after_staying_healthy() {
    let health =
        |seconds: u32, lag| Health { healthy_for: Some(SECOND * seconds), unreachable_for: None, lag };
    let case = |health: Health| case(&[1, 2, 3], &[4]).health(4, health);
    case(health(1, Some(0))).check(None);
    case(health(2, Some(0))).check(Some(Step::Promote(4)));
    case(health(2, Some(MAX_PROMOTION_LAG))).check(None);
    case(health(2, None)).check(None);
    case(Health { healthy_for: None, unreachable_for: None, lag: Some(0) }).check(None);
    case(Health::default()).check(None);
    // Initial members only need to catch up with the log.
    let first = |health: Health| case(health).modify_member(4, |member| member.first = true);
    first(health(0, Some(0))).check(Some(Step::Promote(4)));
    first(health(0, Some(MAX_PROMOTION_LAG))).check(None);
}

#[test]
fn no_promotion_if_it_would_lose_quorum() {
    // Quorum is three of five: the two live voters plus the new one.
    case(&[1, 2, 3, 4], &[5]).with_dead_node(3, 1).with_dead_node(4, 1).check(Some(Step::Promote(5)));
    case(&[1, 2, 3, 4, 6], &[5]).with_dead_node(2, 1).with_dead_node(3, 1).with_dead_node(4, 1).check(None);
}

#[test]
fn retired_member_is_removed_if_quorum_remains() {
    case(&[1, 2, 3], &[4]).with_retired(4).check(Some(Step::Remove(4)));
    case(&[1, 2, 3], &[]).with_retired(3).check(Some(Step::Remove(3)));
    case(&[1, 2, 3], &[]).with_retired(3).with_dead_node(3, 1).check(Some(Step::Remove(3)));
    case(&[1, 2, 3], &[]).with_retired(3).with_dead_node(2, 1).check(None);
    case(&[1, 2], &[]).with_retired(2).check(Some(Step::Remove(2)));
    case(&[1, 2, 3, 4, 5], &[]).with_retired(5).with_dead_node(3, 1).with_dead_node(4, 1).check(None);
    case(&[1, 2, 3, 4, 5], &[])
        .with_retired(4)
        .with_dead_node(3, 1)
        .with_dead_node(4, 1)
        .check(Some(Step::Remove(4)));
    // A node that cannot be removed yet does not block the removal of another node.
    case(&[1, 2, 3], &[4]).with_retired(3).with_dead_node(2, 1).with_retired(4).check(Some(Step::Remove(4)));
}

#[test]
fn retired_leader_transfers_leadership_to_remaining_voter() {
    case(&[1, 2, 3], &[]).with_retired(1).check(Some(Step::TransferLeadership(2)));
    let tail = Health { healthy_for: None, unreachable_for: None, lag: Some(7) };
    case(&[1, 2, 3], &[]).with_retired(1).health(2, tail).check(Some(Step::TransferLeadership(3)));
    case(&[1, 2, 3, 4], &[])
        .with_retired(1)
        .with_retired(2)
        .with_dead_node(3, 1)
        .check(Some(Step::TransferLeadership(4)));
    // Without node 2 there is no quorum, and leadership is never transferred to a node that is being removed.
    case(&[1, 2, 3], &[]).with_retired(1).with_retired(2).with_dead_node(3, 1).check(None);
    case(&[1, 2, 3, 4], &[]).with_retired(1).with_retired(2).check(Some(Step::TransferLeadership(3)));
    case(&[1], &[]).with_retired(1).check(None);
}

#[test]
fn replacement_swaps_voters_in_one_step() {
    case(&[1, 2, 3], &[4]).replaces(4, 3).with_dead_node(3, 5).check(Some(Step::Replace { old: 3, new: 4 }));
    case(&[1, 2, 3], &[4]).replaces(4, 3).check(Some(Step::Replace { old: 3, new: 4 }));
    case(&[1, 2, 3], &[4]).replaces(4, 1).check(Some(Step::TransferLeadership(2)));
    // The swap waits until the replacement has caught up.
    case(&[1, 2, 3], &[4]).replaces(4, 3).health(4, Health::default()).check(None);
    // The old node has been removed by hand in the meantime.
    case(&[1, 2], &[4]).replaces(4, 3).check(Some(Step::Promote(4)));
    // The replacement is a voter but the old ID is still a member, e.g. after a leader change.
    case(&[1, 2, 4], &[3]).replaces(4, 3).check(Some(Step::Retire(3)));
    case(&[1, 2, 4], &[]).replaces(4, 3).with_recorded_member(3).check(Some(Step::Retire(3)));
    case(&[1, 2, 4], &[3]).replaces(4, 3).with_retired(3).check(Some(Step::Remove(3)));
}

#[test]
fn wiped_machine_rejoins_after_old_id_is_removed() {
    let same_address =
        |case: Case| case.replaces(4, 3).modify_member(4, |new| new.raft_addr = address(3).raft_addr.into());
    let wiped_case = || same_address(case(&[1, 2, 3], &[]).with_dead_node(3, 5).with_recorded_member(4));
    wiped_case().check(Some(Step::Retire(3)));
    wiped_case().with_retired(3).check(Some(Step::Remove(3)));
    // Without a quorum, the replacement has to wait.
    wiped_case().with_dead_node(2, 1).check(None);
    let mut gone = wiped_case().with_retired(3);
    gone.view.voters.remove(&3);
    gone.view.members.remove(&3);
    let moved = Member { raft_addr: address(3).raft_addr, api_url: address(4).api_url };
    gone.check(Some(Step::AddLearner(4, moved)));
}

#[test]
fn address_change_is_propagated() {
    let moved = case(&[1, 2, 3], &[]).modify_member(2, |member| member.raft_addr = "new:1".into());
    moved.check(Some(Step::Move(2, Member { raft_addr: "new:1".to_owned(), ..address(2) })));
}

#[test]
fn unconfirmed_address_is_not_used_and_blocks_no_other_step() {
    let mut moved = case(&[1, 2, 3], &[4]).modify_member(2, |member| member.raft_addr = "new:1".into());
    moved.view.unconfirmed_addresses.insert(2);
    moved.check(Some(Step::Promote(4)));
}

#[test]
fn dead_voters_are_retired_only_if_safe() {
    case(&[1, 2, 3, 4, 5], &[]).with_dead_node(5, 60).check(Some(Step::Retire(5)));
    case(&[1, 2, 3, 4, 5], &[]).with_dead_node(5, 59).check(None);
    case(&[1, 2, 3, 4], &[]).with_dead_node(4, 60).check(Some(Step::Retire(4)));
    case(&[1, 2, 3], &[]).with_dead_node(3, 600).check(None);
    // If two of five voters are dead, one can be removed without losing quorum. If three are dead, none can be removed.
    case(&[1, 2, 3, 4, 5], &[]).with_dead_node(4, 60).with_dead_node(5, 60).check(Some(Step::Retire(4)));
    case(&[1, 2, 3, 4, 5], &[]).with_dead_node(3, 60).with_dead_node(4, 60).with_dead_node(5, 60).check(None);
    let no_removal = AutopilotSettings { remove_dead_after: None, ..autopilot_settings() };
    let dead = case(&[1, 2, 3, 4, 5], &[]).with_dead_node(5, 6000);
    assert_eq!(next_step(&dead.record, &dead.view, &no_removal), None);
}

#[test]
fn computes_failure_tolerance() {
    let set = |ids: &[u64]| ids.iter().copied().collect::<BTreeSet<u64>>();
    for (voters, live, expected) in [
        (&[1][..], &[1][..], Some(0)),
        (&[1, 2], &[1, 2], Some(0)),
        (&[1, 2], &[1], None),
        (&[1, 2, 3], &[1, 2, 3], Some(1)),
        (&[1, 2, 3], &[1, 3], Some(0)),
        (&[1, 2, 3], &[1], None),
        (&[1, 2, 3, 4], &[1, 2, 3, 4], Some(1)),
        (&[1, 2, 3, 4, 5], &[1, 2, 3, 4, 5, 6], Some(2)),
    ] {
        assert_eq!(failure_tolerance(&set(voters), &set(live)), expected, "{voters:?} {live:?}");
    }
}

#[test]
fn refusal_gives_reason_and_remedy() {
    let set = |ids: &[u64]| ids.iter().copied().collect::<BTreeSet<u64>>();
    let text = |voters: &[u64], live: &[u64], node| {
        check_removal(&set(voters), &set(live), node).map_err(|refused| refused.0).err()
    };
    assert_eq!(text(&[1, 2, 3], &[1, 2, 3], 3), None);
    assert_eq!(text(&[1, 2, 3], &[1, 2], 3), None);
    assert_eq!(text(&[1, 2, 3], &[1], 4), None, "a learner");
    assert_eq!(
        text(&[1, 2, 3], &[1, 2], 2).as_deref(),
        Some(
            "removing node 2 would lose quorum: the voters would be nodes 1 and 3, of which 3 does not respond (2 of \
             2 needed, 1 available). Bring it back first, or replace it (`tessera cluster replace 3`)"
        )
    );
    let message = text(&[1, 2, 3, 4, 5], &[1, 2, 3], 3);
    assert!(
        message.as_deref().is_some_and(|text| text.contains("of which 4 and 5 do not respond")),
        "{message:?}"
    );
    assert!(text(&[1], &[1], 1).is_some_and(|text| text.contains("only voter")));
}

#[test]
fn leadership_moves_only_to_a_stable_voter_in_the_preferred_zone() {
    let step = |mut case: Case, preferred: &[u64]| {
        case.view.preferred_leaders = preferred.iter().copied().collect();
        next_step(&case.record, &case.view, &autopilot_settings())
    };
    let three_voters = || case(&[1, 2, 3], &[]);
    let restarted = Health { healthy_for: Some(SECOND), unreachable_for: None, lag: Some(0) };
    assert_eq!(step(three_voters(), &[3]), Some(Step::TransferLeadership(3)));
    assert_eq!(step(three_voters().with_dead_node(2, 1), &[2, 3]), Some(Step::TransferLeadership(3)));
    assert_eq!(step(three_voters(), &[]), None);
    assert_eq!(step(three_voters(), &[1, 3]), None);
    assert_eq!(step(three_voters().with_dead_node(3, 1), &[3]), None);
    assert_eq!(step(three_voters().health(3, restarted), &[3]), None);
    assert_eq!(step(case(&[1, 2, 3], &[4]), &[4]), Some(Step::Promote(4)));
}

#[test]
fn a_surplus_voter_is_retired_only_if_it_is_gone_and_removal_is_safe() {
    let step = |mut case: Case| {
        case.view.surplus_nodes = [4, 5].into();
        next_step(
            &case.record,
            &case.view,
            &AutopilotSettings { remove_dead_after: None, ..autopilot_settings() },
        )
    };
    let five_voters = || case(&[1, 2, 3, 4, 5], &[]);
    assert_eq!(step(five_voters().with_dead_node(4, 30).with_dead_node(5, 30)), Some(Step::Retire(4)));
    assert_eq!(step(five_voters()), None, "still running");
    assert_eq!(step(five_voters().with_dead_node(4, 29)), None, "may be restarting");
    assert_eq!(step(five_voters().with_dead_node(3, 86_400)), None, "declared");
    assert_eq!(
        step(five_voters().with_dead_node(2, 1).with_dead_node(3, 1).with_dead_node(4, 30)),
        None,
        "no quorum"
    );
    assert_eq!(step(case(&[1, 2, 4], &[]).with_dead_node(4, 30)), None, "below the minimum");
}
