//! What has failed on this node lately, so that the doctor of any node can report it.

use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use data_encoding::BASE64URL_NOPAD;
use parking_lot::Mutex;
use tessera_core::decide::system::doctor::{Fault, FaultKind};
use tessera_raft::cluster::NodeStatus;

/// A node that gets no further request never sees the success that would end a fault.
pub(crate) const LIFETIME: Duration = Duration::from_secs(15 * 60);
/// The leader checks every second, as long as the second machine keeps asking for the seat.
const CLONE_LIFETIME: Duration = Duration::from_secs(60);
/// Every status reply carries them.
const FAULTS_PER_KIND_MAX: usize = 8;
const CAUSE_CHARS_MAX: usize = 400;

type Entries = BTreeMap<(FaultKind, String), (Fault, Instant)>;

#[derive(Debug, Default)]
pub struct Faults {
    entries: Mutex<Entries>,
    has_any: AtomicBool,
}

impl Faults {
    pub fn record(&self, kind: FaultKind, subject: &str, cause: &str) {
        let (mut entries, key) = (self.entries.lock(), (kind, subject.to_owned()));
        let earlier = entries.remove(&key).map_or(0, |(fault, _)| fault.count);
        if entries.keys().filter(|(other, _)| *other == kind).count() < FAULTS_PER_KIND_MAX {
            let (subject, cause) = (subject.to_owned(), cause.chars().take(CAUSE_CHARS_MAX).collect());
            entries.insert(
                key,
                (Fault { kind, subject, count: earlier.saturating_add(1), cause }, Instant::now()),
            );
            self.has_any.store(true, Ordering::Relaxed);
        }
    }

    /// Lets a hot path skip [`Self::clear`].
    pub fn has_any(&self) -> bool {
        self.has_any.load(Ordering::Relaxed)
    }

    pub fn clear(&self, kind: FaultKind, subject: &str) {
        if self.has_any() {
            self.entries.lock().remove(&(kind, subject.to_owned()));
        }
    }

    pub(crate) fn current(&self) -> Vec<Fault> {
        let mut entries = self.entries.lock();
        entries.retain(|(kind, _), (_, at)| {
            at.elapsed() < if *kind == FaultKind::Clone { CLONE_LIFETIME } else { LIFETIME }
        });
        self.has_any.store(!entries.is_empty(), Ordering::Relaxed);
        entries.values().map(|(fault, _)| fault.clone()).collect()
    }
}

/// Returns one word for each fault: `fault=<JSON in base64url>`.
pub(crate) fn announcement(faults: &[Fault]) -> String {
    let word = |fault| Some(format!("fault={}", BASE64URL_NOPAD.encode(&serde_json::to_vec(fault).ok()?)));
    faults.iter().filter_map(word).collect::<Vec<_>>().join(" ")
}

/// Returns each fault with the member that announces it.
pub(crate) fn of_members(members: impl IntoIterator<Item: Borrow<NodeStatus>>) -> Vec<(u64, Fault)> {
    let parse = |word: &str| {
        serde_json::from_slice(&BASE64URL_NOPAD.decode(word.strip_prefix("fault=")?.as_bytes()).ok()?).ok()
    };
    let of_member = |member: &NodeStatus| -> Vec<_> {
        member.announcement.split_whitespace().filter_map(parse).map(|fault| (member.id, fault)).collect()
    };
    members.into_iter().flat_map(|member| of_member(member.borrow())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_learn_the_failures_since_the_last_success() {
        let faults = Faults::default();
        for subject in ["vpn", "wiki", "vpn"] {
            faults.record(FaultKind::TokenRequests, subject, "wrong secret");
        }
        faults.clear(FaultKind::TokenRequests, "wiki");
        let announcement = format!("clock=0 fault=e30 {}", announcement(&faults.current()));
        let (subject, cause) = ("vpn".to_owned(), "wrong secret".to_owned());
        let expected = Fault { kind: FaultKind::TokenRequests, subject, count: 2, cause };
        assert_eq!(
            of_members([&NodeStatus { id: 4, announcement, ..NodeStatus::default() }]),
            [(4, expected)]
        );
    }
}
