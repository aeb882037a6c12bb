//! Chaos tests: kill, freeze and partition real processes under load, then check the clients' timeline for replays, lost
//! writes and linearizability violations.
//!
//! * [`cluster`] starts and controls the `tessera` processes, and [`network`] proxies the traffic between them.
//! * `test_client` sends requests and records them in the [`timeline`].
//! * A [`scenario`] combines a workload with a [`fault`].
//! * [`invariant`] contains the checks that every timeline must pass.
//! * [`oracle`] computes OTPs independently from the RFCs, so that a bug in the product cannot mask itself.
//!
//! Environment variables:
//!
//! * `TESSERA_BIN`: the binary under test.
//! * `TESSERA_CHAOS_SEED`: overrides the default seed.
//! * `TESSERA_CHAOS_SECONDS`: runs random mixed faults for this long instead of the fixed sequence.
//! * `TESSERA_CHAOS_NODES`: the cluster size for mixed faults.
//! * `TESSERA_KILL_ROUNDS`: how many times a node is killed while writing.
//! * `TESSERA_DISK_CYCLES`: how many times the full disks and the crashes around snapshots are repeated.
//! * `TESSERA_MESSAGE_ROUNDS`: how many times a node is killed while sending a message.
//! * `TESSERA_CHAOS_KEEP`: a directory to copy the logs to.

#![forbid(unsafe_code)]

pub mod cluster;
pub mod environment;
pub mod event_receiver;
pub mod fault;
pub mod http;
pub mod invariant;
pub mod layout;
pub mod linearizability_checker;
pub mod load;
pub mod network;
pub mod operator;
pub mod oracle;
pub mod process;
pub mod push_app;
pub mod scenario;
pub mod small_disk;
pub mod sms_gateway;
pub mod snapshot_watch;
pub mod test_client;
pub mod timeline;
pub mod volatile_disk;
pub mod wait;
