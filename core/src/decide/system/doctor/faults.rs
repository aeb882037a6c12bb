//! What the nodes have seen fail. Each reports its own observations, and any node can add them up.
//!
//! The fixes name nothing, because metrics carry them.

use serde::{Deserialize, Serialize};

use super::finding::{AffectedObject, Finding};
use crate::decide::prelude::*;
use crate::decide::system::sinks::cursor;

/// Fewer failures in a row may be a passing problem.
const FAILURES_MIN: u32 = 3;

/// Members exchange these by name, and ignore the ones that they do not know.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum FaultKind {
    Startup,
    HttpsFiles,
    /// The subject is a node ID, and the cause both machines' addresses.
    Clone,
    Provider,
    RadiusClient,
    TokenRequests,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fault {
    pub kind: FaultKind,
    pub subject: String,
    /// The number of failures since the last success on that node.
    pub count: u32,
    pub cause: String,
}

/// Returns the problems of the members themselves. `faults` has each with the node that reports it.
#[must_use]
pub fn check_member_faults(faults: &[(u64, Fault)]) -> Vec<Finding> {
    let findings = faults.iter().filter_map(|(reporter, fault)| match fault.kind {
        FaultKind::Startup => Some(cannot_restart(*reporter, &fault.cause)),
        FaultKind::HttpsFiles => Some(https_files_unusable(*reporter, &fault.cause)),
        FaultKind::Clone => Some(cloned(fault.subject.parse().ok()?, &fault.cause)),
        FaultKind::Provider | FaultKind::RadiusClient | FaultKind::TokenRequests => None,
    });
    findings.collect()
}

pub(super) fn cannot_restart(node: u64, cause: &str) -> Finding {
    let message = text!(doctor_node_node_could_not, node, cause);
    let fix = text!(doctor_repair_file_before_restart);
    Finding::serious("node_cannot_restart", message, fix).about(AffectedObject::Node, &[node])
}

pub(super) fn https_files_unusable(node: u64, cause: &str) -> Finding {
    let message = text!(doctor_node_node_cannot_use, node, cause);
    let fix = text!(doctor_install_valid_certificate_and);
    Finding::serious("https_files_unusable", message, fix).about(AffectedObject::Node, &[node])
}

pub(super) fn cloned(node: u64, addresses: &str) -> Finding {
    let message = text!(doctor_two_machines_answered_as, node, addresses);
    let fix = text!(doctor_turn_copy_off_and);
    Finding::serious("node_cloned", message, fix).about(AffectedObject::Node, &[node])
}

/// Returns the providers, RADIUS clients and applications that keep failing.
#[must_use]
pub fn check_connection_faults(faults: &[(u64, Fault)]) -> Vec<Finding> {
    let mut totals = BTreeMap::<_, (u32, &str)>::new();
    for (_, fault) in faults {
        let (count, _) = totals.entry((fault.kind, &fault.subject)).or_insert((0, &fault.cause));
        *count = count.saturating_add(fault.count);
    }
    let repeated = totals.into_iter().filter(|(_, (count, _))| *count >= FAILURES_MIN);
    let findings = repeated.filter_map(|((kind, name), (_, cause))| match kind {
        FaultKind::Provider => Some(provider_failing(name)),
        FaultKind::RadiusClient => Some(radius_client_dropped(name, cause)),
        FaultKind::TokenRequests => Some(token_requests_failing(name, cause)),
        FaultKind::Startup | FaultKind::HttpsFiles | FaultKind::Clone => None,
    });
    findings.collect()
}

pub(super) fn provider_failing(name: &str) -> Finding {
    let message = text!(doctor_provider_name_keeps_failing, name);
    let fix = text!(doctor_test_provider_see_error);
    Finding::serious("provider_failing", message, fix).about(AffectedObject::Provider, &[name])
}

pub(super) fn radius_client_dropped(name: &str, cause: &str) -> Finding {
    let message = text!(doctor_requests_radius_client_name, name, cause);
    let fix = text!(doctor_give_device_and_tessera);
    Finding::serious("radius_client_dropped", message, fix).about(AffectedObject::RadiusClient, &[name])
}

pub(super) fn token_requests_failing(name: &str, cause: &str) -> Finding {
    let message = text!(doctor_users_sign_in_application, name, cause);
    let fix = text!(doctor_correct_cause_tessera_doctor);
    Finding::serious("oidc_token_requests_failing", message, fix).about(AffectedObject::Application, &[name])
}

#[must_use]
pub fn check_sinks(state: &dyn StateRead, configuration: &Configuration) -> Vec<Finding> {
    let enabled = configuration.sinks.iter().filter(|(_, sink)| sink.is_enabled);
    let failing = enabled.filter(|(name, _)| cursor::read(state, name).failure.is_some());
    failing.map(|(name, _)| sink_failing(name.as_str())).collect()
}

pub(super) fn sink_failing(name: &str) -> Finding {
    let message = text!(doctor_last_delivery_event_sink, name);
    let fix = text!(doctor_correct_error_list_sinks);
    Finding::warning("sink_failing", message, fix)
        .about(AffectedObject::Cluster, &[name])
        .with_command("tessera sink list")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_add_up_across_nodes() {
        let fault = |node, subject: &str, count| {
            (
                node,
                Fault { kind: FaultKind::Provider, subject: subject.to_owned(), count, cause: String::new() },
            )
        };
        let faults = [fault(1, "a", 2), fault(2, "a", 1), fault(2, "b", 2)];
        assert_eq!(check_connection_faults(&faults), [provider_failing("a")]);
        assert_eq!(check_member_faults(&faults), []);
    }
}
