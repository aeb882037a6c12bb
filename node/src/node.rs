//! A running node: its store, its keys, its connections to the outside world, and its background tasks.

pub mod dropped_rows;
mod error;
pub(crate) mod key_loader;
pub(crate) mod mail_pacer;
mod pinned_list;
pub(crate) mod push_wait;

use std::path::Path;
use std::sync::{Arc, OnceLock};

use arc_swap::ArcSwap;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use tessera_connectors::admission::Gate;
use tessera_connectors::{ConnectorStatus, Connectors};
use tessera_core::configuration::Configuration;
use tessera_core::context::Request;
use tessera_core::context::dyn_request::{DynRequest, PendingReply};
use tessera_core::decide::admins::own_permissions::{AdminView, GetOwnRights};
use tessera_core::decide::rights::Permission;
use tessera_core::decision::Refusal;
use tessera_core::decision::facts::{Caller, LongList};
use tessera_core::message::OutgoingMessage;
use tessera_core::record::PREVIOUS_LEVEL;
use tessera_core::secret::Keyring;
use tessera_core::state::txn::{Outcome, Revision, Txn};
use tessera_core::time::UnixMillis;
use tessera_core::upgrade;
use tessera_raft::cluster::{CommitError, State, Store};
use tessera_raft::config::{NodeTls as StoreTls, StoreConfig};
use tessera_raft::format::format_level::FORMAT_LEVEL;
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;

use self::dropped_rows::DroppedRows;
pub use self::error::{Fatal, NotReady, StartError};
use self::key_loader::KeyLoader;
use self::mail_pacer::MailPacer;
pub use self::pinned_list::PinnedList;
use crate::announcements::MemberNames;
use crate::announcements::certificate_expiry::{self, Certificates};
use crate::announcements::disk_and_clock::NodeHealth;
use crate::announcements::faults::Faults;
use crate::certificates::{self, NodeTls};
use crate::config::NodeConfig;
use crate::keys::keyring::NodeKeys;
use crate::keys::{self, KeyCheck, secret_file};
use crate::request::list_permits::{ListLimiter, ListPermits};
use crate::request::user_queue::UserQueues;
use crate::request::{
    ANSWER_TIMEOUT, CONCURRENT_REQUESTS, Cause, Replica, RunDefect, RunError, RunOutput, Runner,
};
use crate::telemetry::metrics::NodeMetrics;

/// Limit on concurrent audit log searches, which compete with logins for CPU.
const MAX_CONCURRENT_SEARCHES: usize = 2;
/// One less than a provider's default connection limit, which leaves a connection free for login codes.
pub(crate) const MAX_BACKGROUND_EMAILS: usize = 2;

/// A running node. Cheap to clone; all clones refer to the same node.
#[derive(Clone, derive_more::Debug)]
#[debug("Node({})", inner.config.node.id)]
pub struct Node {
    pub(crate) inner: Arc<Inner>,
}

pub(crate) struct Inner {
    runner: Runner<Store, Connectors>,
    config: NodeConfig,
    pub(crate) key_loader: KeyLoader,
    certificates: Certificates,
    faults: Faults,
    pub(crate) member_names: MemberNames,
    fatal_error: watch::Sender<Option<Fatal>>,
    stopping: watch::Sender<bool>,
    pub(crate) leaving: watch::Sender<bool>,
    /// The administrator who asked this node to leave the cluster when it stops.
    pub(crate) departure_requester: OnceLock<Caller>,
    tasks: Mutex<JoinSet<()>>,
    /// Allows only one backup at a time.
    pub(crate) backup_permits: Arc<Semaphore>,
    /// Limits concurrent audit log searches.
    pub(crate) search_permits: Arc<Semaphore>,
    pub(crate) background_mail_permits: Semaphore,
    /// Held while signing keys are generated and stored.
    pub(crate) signing_key_lock: Arc<tokio::sync::Mutex<()>>,
    pub(crate) mail_pacer: MailPacer,
    dropped_rows: DroppedRows,
}

impl Node {
    /// Checks keys and certificates and opens the store, without starting the background jobs.
    pub(crate) async fn open(config: NodeConfig) -> Result<Self, StartError> {
        let (key_loader, cluster_keys) = KeyLoader::open(&config)?;
        let node_keys = NodeKeys::new(cluster_keys);
        let tls = certificates::load(&config.cluster.tls, &config.cluster.id, config.node.id)?;
        let metrics = NodeMetrics::new()?;
        metrics.certificate_days_left.set(tls.days_left);
        certificate_expiry::log_warnings(tls.expiry);
        // If this fails, opening the store reports the error.
        let _ = secret_file::create_private_dir(&config.node.data_dir);
        restrict_data_dir_permissions(&config.node.data_dir);
        let store = Store::open(store_config(&config, &tls)).await.map_err(StartError::Open)?;
        if keys::check(&*store.view(), &node_keys.keyring_for(&*store.view())) == KeyCheck::Mismatch {
            store.shutdown().await;
            return Err(StartError::WrongKeys(Fatal::WrongKeys));
        }
        let node = &config.node;
        let runner = Runner {
            store,
            connectors: Connectors::new(node.data_dir.clone())
                .with_mail_templates(node.mail_template_dir.clone()),
            keys: node_keys,
            metrics,
            name: config.node.name.clone(),
            request_timeout: config.cluster.commit_timeout,
            answer_timeout: ANSWER_TIMEOUT,
            user_queues: UserQueues::default(),
            gate: Gate::new(CONCURRENT_REQUESTS),
            list_limiter: ListLimiter::default(),
            configuration: ArcSwap::default(),
        };
        let inner = Inner {
            runner,
            config,
            key_loader,
            certificates: Certificates::new(tls.expiry),
            faults: Faults::default(),
            member_names: MemberNames::default(),
            fatal_error: watch::Sender::new(None),
            stopping: watch::Sender::new(false),
            leaving: watch::Sender::new(false),
            departure_requester: OnceLock::new(),
            tasks: Mutex::default(),
            backup_permits: Arc::new(Semaphore::new(1)),
            search_permits: Arc::new(Semaphore::new(MAX_CONCURRENT_SEARCHES)),
            background_mail_permits: Semaphore::new(MAX_BACKGROUND_EMAILS),
            signing_key_lock: Arc::default(),
            mail_pacer: MailPacer::default(),
            dropped_rows: DroppedRows::default(),
        };
        Ok(Self { inner: Arc::new(inner) })
    }

    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let mut stopping = self.inner.stopping.subscribe();
        let mut tasks = self.inner.tasks.lock();
        tasks.spawn(async move {
            tokio::select! {
                _ = stopping.wait_for(|stopping| *stopping) => {}
                () = task => {}
            }
        });
    }

    /// Evaluates a request on this node and commits the decision. The outer error means that no reply was produced;
    /// the inner error means that the request was refused.
    ///
    /// # Errors
    /// After [`RunError::OutcomeUnknown`], the request may or may not have been applied.
    pub async fn run<R: Request>(
        &self,
        request: R,
        caller: Caller,
    ) -> Result<Result<R::Reply, Refusal>, RunError> {
        let mut pending = PendingReply::new(&request);
        let reply = self.run_dyn(&mut pending, &caller, Instant::now()).await?;
        Ok(pending.finish(reply)?)
    }

    /// Runs a request on the node's own behalf. `action` identifies it in the audit log.
    pub(crate) async fn run_internal<R: Request>(
        &self,
        action: &str,
        request: R,
    ) -> Result<Result<R::Reply, Refusal>, RunError> {
        self.run(request, Caller { action: action.to_owned(), ..Caller::default() }).await
    }

    /// Type-erased version of [`Self::run`], for a request whose timeout began when it `arrived`.
    pub async fn run_dyn(
        &self,
        request: &mut dyn DynRequest,
        caller: &Caller,
        arrived: Instant,
    ) -> Result<Result<(), Refusal>, RunError> {
        Ok(self.start_request(request, caller, arrived)?.await?.reply)
    }

    /// Neither generic nor `async`, or each calling crate would compile the request loop and the resolvers again.
    #[inline(never)]
    fn start_request<'a>(
        &'a self,
        request: &'a mut dyn DynRequest,
        caller: &'a Caller,
        arrived: Instant,
    ) -> Result<BoxFuture<'a, Result<RunOutput<State>, RunError>>, RunError> {
        Ok(self.checked_runner()?.run_dyn(request, caller, arrived))
    }

    /// Like [`Self::run`], but for list requests whose remaining items are streamed after this call returns.
    ///
    /// # Errors
    /// Also fails with [`RunError::Busy`] if the list is large and no permit becomes available within a few seconds.
    pub async fn run_list<R: Request>(
        &self,
        request: R,
        caller: Caller,
    ) -> Result<(Result<R::Reply, Refusal>, PinnedList), RunError> {
        let mut pending = PendingReply::new(&request);
        let RunOutput { reply, state, permits } =
            self.start_request(&mut pending, &caller, Instant::now())?.await?;
        Ok((pending.finish(reply)?, PinnedList { node: self.clone(), caller, state, permits }))
    }

    pub(crate) async fn acquire_list_permit(&self, list: LongList) -> Result<ListPermits, RunError> {
        let mut permits = ListPermits::default();
        self.inner.runner.list_limiter.acquire(list, &mut permits).await?;
        Ok(permits)
    }

    fn checked_runner(&self) -> Result<&Runner<Store, Connectors>, RunError> {
        if self.fatal_error().is_some() || self.store().is_quarantined() {
            Err(RunError::Unavailable)
        } else {
            Ok(&self.inner.runner)
        }
    }

    /// Checks whether the caller has an unrestricted permission. Uses local state, so it works without a quorum.
    pub async fn authorize(
        &self,
        permission: Permission,
        caller: &Caller,
    ) -> Result<Result<(), Refusal>, RunError> {
        self.reply_locally(&permission, caller).await
    }

    /// Returns an administrator's permissions. Uses local state, so it works without a quorum.
    pub async fn rights_of(&self, caller: &Caller) -> Result<Result<AdminView, Refusal>, RunError> {
        self.reply_locally(&GetOwnRights, caller).await
    }

    /// Answers a read-only request from local state.
    pub(crate) async fn reply_locally<R: Request>(
        &self,
        request: &R,
        caller: &Caller,
    ) -> Result<Result<R::Reply, Refusal>, RunError> {
        self.reply_from_state(&self.store().view(), request, caller).await
    }

    async fn reply_from_state<R: Request>(
        &self,
        state: &State,
        request: &R,
        caller: &Caller,
    ) -> Result<Result<R::Reply, Refusal>, RunError> {
        let mut pending = PendingReply::new(request);
        let reply = self.start_reply(state, &mut pending, caller).await?;
        Ok(pending.finish(reply)?)
    }

    /// See [`Self::start_request`].
    #[inline(never)]
    fn start_reply<'a>(
        &'a self,
        state: &'a State,
        request: &'a mut dyn DynRequest,
        caller: &'a Caller,
    ) -> BoxFuture<'a, Result<Result<(), Refusal>, RunError>> {
        self.inner.runner.reply_dyn(state, request, caller)
    }

    /// Delivers a message and removes it from the outbox. Returns true if a provider accepted it.
    pub(crate) async fn deliver(&self, message: &OutgoingMessage) -> bool {
        self.inner.runner.deliver(message).await
    }

    #[must_use]
    pub fn store(&self) -> &Store {
        &self.inner.runner.store
    }

    /// Returns the keyring for this node's latest state.
    #[must_use]
    pub fn keyring(&self) -> Arc<Keyring> {
        self.inner.runner.keys.keyring_for(&*self.store().view())
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.store().is_leader() && !self.store().is_quarantined()
    }

    pub(crate) fn connectors(&self) -> &Connectors {
        &self.inner.runner.connectors
    }

    pub(crate) fn keys(&self) -> &NodeKeys {
        &self.inner.runner.keys
    }

    #[must_use]
    pub fn certificates(&self) -> &Certificates {
        &self.inner.certificates
    }

    #[must_use]
    pub fn faults(&self) -> &Faults {
        &self.inner.faults
    }

    #[must_use]
    pub fn dropped_rows(&self) -> &DroppedRows {
        &self.inner.dropped_rows
    }

    #[must_use]
    pub fn config(&self) -> &NodeConfig {
        &self.inner.config
    }

    /// Returns the replicated configuration as applied on this node: settings, realms and resolvers.
    #[must_use]
    pub fn configuration(&self) -> Arc<Configuration> {
        self.inner.runner.configuration_of(&*self.store().view())
    }

    /// Returns this node's name in the audit log.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.inner.runner.name
    }

    /// Returns the last known status of external servers and files, without contacting them.
    #[must_use]
    pub fn connector_status(&self) -> ConnectorStatus {
        self.inner.runner.connectors.status()
    }

    #[must_use]
    pub fn metrics(&self) -> &NodeMetrics {
        &self.inner.runner.metrics
    }

    /// Checks whether the node can serve requests now. The check is local and cheap.
    pub fn readiness(&self) -> Result<(), NotReady> {
        if *self.inner.stopping.borrow() {
            return Err(NotReady::Stopping);
        }
        if *self.inner.leaving.borrow() {
            return Err(NotReady::Leaving);
        }
        if let Some(fatal) = self.fatal_error() {
            return Err(fatal.into());
        }
        if !self.store().is_admitted() || !self.store().is_initialized() {
            return Err(NotReady::NoCluster);
        }
        let status = self.store().status();
        if !status.running {
            return Err(Fatal::ReplicationStopped.into());
        }
        if self.store().is_quarantined() {
            return Err(NotReady::Quarantined);
        }
        if status.stalled {
            return Err(NotReady::DiskStalled);
        }
        // Stay ready during an election, or a load balancer would drop all nodes at once. Requests wait until the
        // election finishes.
        if (status.leader.is_none() || !status.has_quorum) && !status.electing {
            return Err(NotReady::NoLeader);
        }
        if !status.voters.contains(&status.node_id) {
            return Err(NotReady::NotVoter);
        }
        if status.is_lagging {
            return Err(NotReady::BehindLeader);
        }
        if !status.clock_synced {
            return Err(NotReady::NoClusterTime);
        }
        let state = self.store().view();
        match keys::check(&*state, &self.keyring()) {
            KeyCheck::Match if !upgrade::has_been_converted(&*state) => {
                Err(if status.format_level < PREVIOUS_LEVEL {
                    NotReady::OldCluster
                } else {
                    NotReady::Converting
                })
            }
            KeyCheck::Match => Ok(()),
            KeyCheck::Mismatch => Err(Fatal::WrongKeys.into()),
            KeyCheck::Unknown => Err(NotReady::Bootstrapping),
        }
    }

    /// Finds out why requests are not being committed in time.
    #[must_use]
    pub fn cause_of_delays(&self) -> Cause {
        match self.readiness() {
            Err(NotReady::DiskStalled) => Cause::SlowDisk,
            Err(NotReady::NoLeader) => Cause::NoQuorum,
            Err(NotReady::BehindLeader) | Ok(()) if self.store().has_slow_disk() => Cause::SlowDisk,
            Err(_) => Cause::NotReady,
            Ok(()) if !self.store().status().has_quorum => Cause::NoQuorum,
            Ok(()) => Cause::Overload,
        }
    }

    /// Returns disk and clock warnings, which do not affect readiness.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        NodeHealth::measure(self.store()).warnings()
    }

    /// Waits for a fatal error that requires the node to stop.
    pub async fn wait_for_fatal_error(&self) -> Fatal {
        let mut fatal = self.inner.fatal_error.subscribe();
        let found = fatal.wait_for(Option::is_some).await.ok().and_then(|fatal| fatal.clone());
        // The sender lives as long as the node, so the wait ends only with an error.
        let Some(fatal) = found else { return std::future::pending().await };
        fatal
    }

    fn fatal_error(&self) -> Option<Fatal> {
        self.inner.fatal_error.borrow().clone()
    }

    pub(crate) fn fail(&self, fatal: Fatal) {
        self.inner.fatal_error.send_replace(Some(fatal));
    }

    /// Makes [`Node::readiness`] fail so that load balancers drain the node. Requests are still served.
    pub fn announce_shutdown(&self) {
        self.inner.stopping.send_replace(true);
    }

    /// Cancels the background tasks and waits until they have ended.
    pub(crate) async fn stop_tasks(&self) {
        let mut tasks = std::mem::take(&mut *self.inner.tasks.lock());
        tasks.shutdown().await;
    }
}

/// Makes the data directory private, because it holds the audit log in plaintext.
fn restrict_data_dir_permissions(dir: &Path) {
    let dir_name = dir.display();
    match secret_file::restrict_dir_permissions(dir) {
        Ok(None) => {}
        Ok(Some(mode)) => {
            tracing::warn!(folder = %dir_name, mode = format!("{mode:o}"), "the data directory was accessible to other users; restricted its permissions");
        }
        Err(error) => {
            tracing::warn!(folder = %dir_name, %error, "the data directory is accessible to other users and could not be restricted: run chmod 700 on it");
        }
    }
}

pub(crate) fn store_config(config: &NodeConfig, tls: &NodeTls) -> StoreConfig {
    let tls = StoreTls {
        ca_pem: tls.ca_pem.clone(),
        cert_pem: tls.certificate_pem.clone(),
        key_pem: tls.private_key_pem.to_vec(),
    };
    let cluster = &config.cluster;
    let (dir, id) = (config.node.data_dir.clone(), cluster.id.clone());
    StoreConfig {
        advertise: cluster.advertised_address.clone(),
        seeds: config.peer_addresses(),
        api_url: config.http.url.clone(),
        zone: config.node.zone.clone(),
        timing: cluster.timing,
        commit_timeout: cluster.commit_timeout,
        threads: cluster.threads,
        checkpoint_interval: cluster.checkpoint_interval,
        format_level: format_level(),
        snapshot: cluster.snapshot,
        ..StoreConfig::new(dir, id, config.node.id, cluster.listen, tls)
    }
}

/// Returns the format level this node claims to support. In debug builds, tests of rolling upgrades can change it.
fn format_level() -> u32 {
    #[cfg(debug_assertions)]
    if let Some(level) = std::env::var("TESSERA_TEST_FORMAT_LEVEL").ok().and_then(|text| text.parse().ok()) {
        tracing::warn!(level, "simulating a different supported format level");
        return level;
    }
    FORMAT_LEVEL
}

impl Replica for Store {
    type State = State;

    fn view(&self) -> Arc<State> {
        Self::view(self)
    }

    async fn barrier(&self) -> Result<Arc<State>, RunError> {
        Self::barrier(self).await.map_err(RunError::from)
    }

    async fn wait_applied(&self, revision: Revision, deadline: Instant) -> Result<Arc<State>, RunError> {
        Self::wait_applied(self, revision, deadline).await.map_err(RunError::from)
    }

    async fn commit(&self, txn: Txn, deadline: Instant) -> Result<Outcome, RunError> {
        self.commit_with_deadline(txn, deadline).await.map_err(RunError::from)
    }

    async fn wait_for_time(&self) {
        Self::wait_for_clock_sync(self).await;
    }

    fn now(&self) -> UnixMillis {
        Self::now(self)
    }
}

impl From<CommitError> for RunError {
    fn from(error: CommitError) -> Self {
        match error {
            CommitError::Unavailable | CommitError::Stopping => Self::Unavailable,
            CommitError::OutcomeUnknown => Self::OutcomeUnknown,
            CommitError::Busy => Self::Busy(Cause::Overload),
            CommitError::TooLarge => Self::Defect(RunDefect::TooLarge),
        }
    }
}
