//! Cluster warnings and how to resolve them.

use tessera_api_ops::cluster::node_list;
use tessera_core::decide::system::doctor::audit_log;
use tessera_node::store::LocalStatus;
use tessera_node::{HealthWarning, Members, MembershipState, ZoneWarning};

use super::{offers, unreachable_voters};
use crate::admin::context::AdminContext;
use crate::prelude::*;

pub(super) fn all(ctx: &AdminContext, members: &Members, local: &LocalStatus) -> Vec<Html> {
    let (language, mut all) = (ctx.language, Vec::new());
    // Without a quorum, the page's summary already lists the unreachable nodes.
    if members.failure_tolerance.is_some() {
        if local.leader.is_none() || !local.has_quorum {
            let title = language.say(msg::cluster_leader_election_in_progress);
            all.push(warning(title, language.say(msg::cluster_logins_paused_during_election)));
        }
        for (status, _) in members.nodes.iter().filter(|(node, _)| !node.is_live()) {
            let address = format!("/manage/cluster/add?replaces={}", status.id);
            let replace = button("", &address, None, language.say(msg::common_replace));
            let title = &say!(language, cluster_node_node_unreachable, node = status.id);
            let note = Note::new(Tone::Warn, title, language.say(msg::cluster_restart_node_and_will));
            all.push(
                Note { buttons: offers(ctx, members, "cluster/members").then_some(replace), ..note }.inline(),
            );
        }
    }
    for finding in &members.findings {
        let tone = if finding.is_serious() { Tone::Error } else { Tone::Warn };
        all.push(
            Note::new(tone, &language.localize(&finding.message), &language.localize(&finding.fix)).inline(),
        );
    }
    for (status, condition) in &members.nodes {
        let node = status.id;
        all.extend(tessera_node::health_warnings(status).iter().map(|cause| health(language, node, cause)));
        if matches!(condition, MembershipState::Leaving(Some(_))) {
            let others = node_list(language, &unreachable_voters(members, Some(node)));
            let title = say!(language, cluster_node_node_cannot_removed, node);
            all.push(warning(&title, &say!(language, cluster_remaining_nodes_would_no, others)));
        }
    }
    all.extend(members.zone_warnings.iter().map(|cause| match cause {
        ZoneWarning::CriticalZone { zone, voters, total } => warning(
            &say!(language, cluster_zone_zone_voters_total, zone, voters, total),
            language.say(msg::cluster_if_zone_fails_cluster),
        ),
        ZoneWarning::NoVoterInLeaderZone { zone } => warning(
            &say!(language, cluster_preferred_leader_zone_zone, zone),
            language.say(msg::cluster_check_autopilot_leader_zone),
        ),
    }));
    all
}

fn health(language: Language, node: u64, cause: &HealthWarning) -> Html {
    match *cause {
        HealthWarning::Disk(free) => warning(
            &say!(language, cluster_disk_on_node_node, node),
            &say!(language, cluster_free_mb_free_node, free = language.number(free / 1_000_000)),
        ),
        HealthWarning::AuditLog(problem) => {
            let finding = audit_log::problem(node, problem);
            warning(
                language.localize(&finding.message).trim_end_matches('.'),
                &language.localize(&finding.fix),
            )
        }
        HealthWarning::ClockOffset(behind_ms) => {
            let seconds = behind_ms.unsigned_abs() / 1000;
            let title = match behind_ms > 0 {
                true => say!(language, cluster_clock_on_node_node, node, seconds),
                false => say!(language, cluster_clock_on_node_node_seconds, node, seconds),
            };
            warning(&title, language.say(msg::cluster_synchronize_hosts_clock_with))
        }
    }
}

fn warning(title: &str, text: &str) -> Html {
    Note::new(Tone::Warn, title, text).inline()
}
