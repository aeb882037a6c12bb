//! Starts and stops a node and its background jobs.

use futures::future::BoxFuture;
use tessera_raft::cluster::Topic;
use tessera_raft::replica::supervisor::supervise;

use crate::audit::{self, gaps, retention, signing, sinks};
use crate::config::NodeConfig;
use crate::jobs::{
    absences, announcer, background_mail, certificate_renewal, declared_key, key_file, key_rotation,
    leader_loop, leavers, outbox, owner_logins, record_expiry, role_binding, store_monitor,
};
use crate::membership::{autopilot, join_or_create, peer_ip_file, peer_monitor};
use crate::node::{Node, StartError};
use crate::{id_tokens, telemetry, upgrade};

impl Node {
    /// Starts a node: checks keys and certificates, and opens the store. With an empty data directory, the node then
    /// joins or creates its cluster. [`Node::readiness`] reports when it can serve requests.
    pub fn start(config: NodeConfig) -> BoxFuture<'static, Result<Self, StartError>> {
        // The future is boxed so that the node's tasks are compiled once in this crate, rather than in every calling
        // crate.
        Box::pin(async { Self::open(config).await.inspect(Self::start_jobs) })
    }

    fn start_jobs(&self) {
        // This job owns the join request queue, so it cannot be restarted. That is acceptable, because all it does is
        // spawn a task for each request.
        self.spawn(join_or_create::serve_join_requests(self.clone()));
        self.start_job("admission", join_or_create::join_or_bootstrap);
        self.start_job("membership check", join_or_create::watch_membership);
        self.start_job("members", leader_loop::run::<autopilot::Autopilot>);
        self.start_job("peer addresses", peer_ip_file::persist);
        self.start_job("peer monitor", peer_monitor::run);
        self.start_job("state comparison", crate::membership::startup_comparison::run);
        self.start_job("key check", key_file::watch_keys);
        self.start_job("key file", key_file::watch_key_file);
        self.start_job("announcements", announcer::announce_periodically);
        self.start_job("key rotation", leader_loop::run::<key_rotation::KeyRotation>);
        self.start_job("signing keys", leader_loop::run::<id_tokens::SigningKeyRotation>);
        self.start_job("certificate renewal", certificate_renewal::renew_periodically);
        self.start_job("outbox", leader_loop::run::<outbox::Outbox>);
        self.start_job("invitations", leader_loop::run::<background_mail::InvitationMailer>);
        self.start_job("notices", leader_loop::run::<background_mail::NoticeMailer>);
        self.start_job("role binding", leader_loop::run::<role_binding::RoleBinding>);
        self.start_job("API key", declared_key::store);
        self.start_job("administrator recovery", crate::recovery::admin_recovery::serve);
        self.start_job("absences", leader_loop::run::<absences::Absences>);
        self.start_job("leavers", leader_loop::run::<leavers::Leavers>);
        self.start_job("record expiry", leader_loop::run::<record_expiry::RecordExpiry>);
        self.start_job("disk and clock", store_monitor::watch_store);
        self.start_job("audit log retention", leader_loop::run::<retention::Retention>);
        self.start_job("audit log signing", leader_loop::run::<signing::Signer>);
        self.start_job("audit log gaps", leader_loop::run::<gaps::GapRecorder>);
        self.start_job("dropped audit rows", audit::summary::write_periodically);
        self.start_job("event sinks", leader_loop::run::<sinks::SinkTasks>);
        self.start_job("upgrade", upgrade::run);
        self.start_job("deferred upgrade", upgrade::run_deferred);
        self.start_job("owner logins", leader_loop::run::<owner_logins::OwnerLogins>);
        self.start_job("log levels", |node| {
            let changes = node.store().subscribe(Topic::Configuration);
            telemetry::watch_log_levels(node.config().log.level.clone(), changes, move || {
                node.configuration()
            })
        });
    }

    fn start_job<Job: Future<Output = ()> + Send + 'static>(&self, name: &'static str, job: fn(Self) -> Job) {
        let node = self.clone();
        self.spawn(supervise(name, move || job(node.clone())));
    }

    /// Stops the node: transfers leadership, then flushes and closes the store. Stop the front ends first.
    pub async fn shutdown(&self) {
        self.announce_shutdown();
        // Record any removal now, because an operator may stop a removed node before the node has noticed that it was
        // removed.
        join_or_create::record_removal(self);
        self.stop_tasks().await;
        peer_ip_file::save_before_shutdown(self).await;
        audit::summary::write_before_shutdown(self).await;
        self.store().shutdown().await;
    }
}
