//! What the nodes have seen fail. Each reports its own observations, and any node can add them up.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::finding::{Finding, MemberProblem};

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
    let findings = faults.iter().filter_map(|(reporter, fault)| {
        let cause = fault.cause.as_str().into();
        let (node, problem) = match fault.kind {
            FaultKind::Startup => (*reporter, MemberProblem::CannotRestart(cause)),
            FaultKind::HttpsFiles => (*reporter, MemberProblem::HttpsFiles(cause)),
            FaultKind::Clone => (fault.subject.parse().ok()?, MemberProblem::Cloned(cause)),
            FaultKind::Provider | FaultKind::RadiusClient | FaultKind::TokenRequests => return None,
        };
        Some(Finding::Member { node, problem })
    });
    findings.collect()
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
    let findings = repeated.filter_map(|((kind, subject), (_, cause))| {
        let (name, cause) = (subject.clone(), cause.to_owned());
        match kind {
            FaultKind::Provider => Some(Finding::ProviderFailing(name)),
            FaultKind::RadiusClient => Some(Finding::RadiusClientDropped { name, cause }),
            FaultKind::TokenRequests => Some(Finding::TokenRequestsFailing { name, cause }),
            FaultKind::Startup | FaultKind::HttpsFiles | FaultKind::Clone => None,
        }
    });
    findings.collect()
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
        assert_eq!(check_connection_faults(&faults), [Finding::ProviderFailing("a".to_owned())]);
        assert_eq!(check_member_faults(&faults), []);
    }
}
