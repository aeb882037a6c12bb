//! State shared by all requests on a node.

use std::sync::Arc;
use std::time::{Duration, Instant};

use http::Extensions;
use parking_lot::Mutex;
use tessera_node::{Cause, Node};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::auth::admin_recheck::RevalidationCache;
use crate::metrics::Metrics;
use crate::page_request::ErrorPages;
use crate::rate_limit::FailureLimiter;
use crate::rate_limit::writes::WriteLimiter;
use crate::reply::Unserved;
use crate::settings::ApiSettings;
use crate::upload_budget::{UploadBudget, memory_limit};

/// The maximum number of concurrent token imports per node. A file with 500,000 tokens needs about 150 MB.
const CONCURRENT_IMPORTS_MAX: usize = 2;

/// With less memory than this, only one import runs at a time.
const PARALLEL_IMPORT_MEMORY: usize = 2 * 1024 * 1024 * 1024;

/// How long an import waits for another one to finish.
const IMPORT_TIMEOUT: Duration = Duration::from_secs(5);

pub struct SharedState {
    pub node: Node,
    pub settings: ApiSettings,
    pub metrics: Metrics,
    pub started: Instant,
    pub(crate) uploads: UploadBudget,
    /// Limits concurrent token imports, each of which holds its parsed file in memory.
    pub(crate) import_permits: Arc<Semaphore>,
    /// The rate limiter for failed logins.
    pub failure_limiter: FailureLimiter,
    /// Limits the rate at which unauthenticated requests can write to the replicated log.
    pub(crate) write_limiter: WriteLimiter,
    /// Cached results of revalidating administrator accounts against their resolvers.
    pub revalidations: RevalidationCache,
    pub(crate) error_pages: ErrorPages,
    extensions: Mutex<Extensions>,
}

impl SharedState {
    /// Creates the state shared by a node's HTTP and RADIUS servers.
    ///
    /// # Errors
    /// Fails if two metrics have the same name.
    pub fn new(
        node: Node,
        settings: ApiSettings,
        error_pages: ErrorPages,
    ) -> Result<Self, prometheus::Error> {
        let memory = memory_limit();
        let imports = if memory < PARALLEL_IMPORT_MEMORY { 1 } else { CONCURRENT_IMPORTS_MAX };
        Ok(Self {
            node,
            failure_limiter: FailureLimiter::new(settings.limits.clone()),
            write_limiter: WriteLimiter::new(settings.limits.clone()),
            revalidations: RevalidationCache::new(settings.revalidation_ttl),
            settings,
            metrics: Metrics::new()?,
            started: Instant::now(),
            uploads: UploadBudget::new(memory),
            import_permits: Arc::new(Semaphore::new(imports)),
            error_pages,
            extensions: Mutex::default(),
        })
    }

    /// Returns this node's singleton of type `T`, created on first use. Endpoints keep their caches here.
    pub fn extension<T: Default + Send + Sync + 'static>(&self) -> Arc<T> {
        let mut extensions = self.extensions.lock();
        Arc::clone(extensions.get_or_insert_default::<Arc<T>>())
    }

    /// Returns how long after its arrival a request may still be started.
    pub fn wait_max(&self) -> Duration {
        self.node.config().cluster.commit_timeout / 2
    }

    /// Counts and logs a request that was not served, and returns the cause.
    pub fn report(&self, unserved: Unserved) -> Cause {
        let cause = match unserved {
            // Requests also pile up if the cluster commits nothing.
            Unserved::Busy(Cause::Overload) | Unserved::TimedOut => self.node.cause_of_delays(),
            Unserved::Busy(Cause::Contention) => Some(self.node.cause_of_delays())
                .filter(|cause| *cause != Cause::Overload)
                .unwrap_or(Cause::Contention),
            Unserved::Busy(cause) => cause,
        };
        self.metrics.record_unserved(cause);
        cause
    }

    /// Waits briefly for an import permit. Returns `None` on timeout.
    pub async fn acquire_import_permit(&self) -> Option<OwnedSemaphorePermit> {
        tokio::time::timeout(IMPORT_TIMEOUT, self.import_permits.clone().acquire_owned()).await.ok()?.ok()
    }
}
