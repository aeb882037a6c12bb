//! Caches each resolver's roster, so that user lists and counts do not wait for the directory.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tessera_core::decision::facts::Answer;
use tessera_core::record::ResolverV1;
use tessera_core::resolver::resolver_name::ResolverRef;
use tessera_core::resolver::roster::Freshness;
use tessera_core::user::ResolverSpec;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, timeout};

use crate::error::error_chain;
use crate::resolver::UserIdResolver;

/// A roster older than this is still used, but is reloaded in the background.
const REFRESH_AFTER: Duration = Duration::from_secs(60);
/// Rosters older than this are dropped. Every use refreshes a roster, so only unused rosters reach this age.
const DROP_AFTER: Duration = Duration::from_secs(3600);
const LOAD_TIMEOUT: Duration = Duration::from_secs(300);
const BEST_EFFORT_TIMEOUT: Duration = Duration::from_secs(2);

type Loaders = Mutex<BTreeMap<ResolverSpec, Loader>>;

#[derive(Default)]
pub(crate) struct RosterCache(Arc<Loaders>);

/// The handle of the task that lists one resolver. The task continues if the request that started it is dropped.
#[derive(Clone)]
struct Loader {
    definition: Arc<ResolverV1>,
    requests: mpsc::Sender<LoadRequest>,
    latest: watch::Receiver<Option<Listing>>,
}

struct LoadRequest {
    resolver: Arc<dyn UserIdResolver>,
    sent_at: Instant,
    /// Whether this request needs a fresh listing rather than the result of one that was already running.
    must_be_current: bool,
}

struct Listing {
    started_at: Instant,
    finished_at: Instant,
    answer: Answer,
}

impl Listing {
    fn satisfies(&self, sent_at: Instant, must_be_current: bool) -> bool {
        sent_at <= if must_be_current { self.started_at } else { self.finished_at }
    }
}

impl RosterCache {
    pub(crate) async fn get(
        &self,
        source: &ResolverRef,
        resolver: Arc<dyn UserIdResolver>,
        freshness: Freshness,
    ) -> Answer {
        let Loader { requests, mut latest, .. } = self.loader(source);
        let (sent_at, must_be_current) = (Instant::now(), freshness == Freshness::Current);
        let request = LoadRequest { resolver, sent_at, must_be_current };
        if let Some(listing) = &*latest.borrow() {
            let is_usable = match freshness {
                Freshness::Current => false,
                Freshness::Cached => matches!(listing.answer, Answer::Roster(_)),
                Freshness::BestEffort => true,
            };
            if is_usable {
                if listing.finished_at.elapsed() > REFRESH_AFTER {
                    // If the queue is full, a reload has already been requested.
                    let _ = requests.try_send(request);
                }
                return listing.answer.clone();
            }
        }
        let load = async {
            requests.send(request).await.ok()?;
            let is_new = |listing: &Listing| listing.satisfies(sent_at, must_be_current);
            let listing = latest.wait_for(|listing| listing.as_ref().is_some_and(is_new)).await.ok()?;
            listing.as_ref().map(|listing| listing.answer.clone())
        };
        let limit = if freshness == Freshness::BestEffort { BEST_EFFORT_TIMEOUT } else { LOAD_TIMEOUT };
        timeout(limit, load).await.ok().flatten().unwrap_or_else(timeout_answer)
    }

    fn loader(&self, source: &ResolverRef) -> Loader {
        let mut all = self.0.lock();
        let is_valid =
            |loader: &&Loader| loader.definition == source.definition && !loader.requests.is_closed();
        if let Some(loader) = all.get(&source.spec).filter(is_valid) {
            return loader.clone();
        }
        let ((requests, queue), (results, latest)) = (mpsc::channel(1), watch::channel(None));
        tokio::spawn(serve(queue, results, Arc::downgrade(&self.0)));
        let loader = Loader { definition: Arc::clone(&source.definition), requests, latest };
        all.insert(source.spec.clone(), loader.clone());
        loader
    }
}

/// Runs one listing at a time, until the roster is unused or the resolver's definition changes.
async fn serve(
    mut queue: mpsc::Receiver<LoadRequest>,
    results: watch::Sender<Option<Listing>>,
    loaders: Weak<Loaders>,
) {
    while let Ok(Some(LoadRequest { resolver, sent_at, must_be_current })) =
        timeout(DROP_AFTER, queue.recv()).await
    {
        if results.borrow().as_ref().is_some_and(|listing| listing.satisfies(sent_at, must_be_current)) {
            continue;
        }
        let started_at = Instant::now();
        let answer = timeout(LOAD_TIMEOUT, load(&*resolver)).await.unwrap_or_else(|_| timeout_answer());
        results.send_replace(Some(Listing { started_at, finished_at: Instant::now(), answer }));
    }
    drop(queue);
    if let Some(loaders) = loaders.upgrade() {
        loaders.lock().retain(|_, loader| !loader.requests.is_closed());
    }
}

async fn load(resolver: &dyn UserIdResolver) -> Answer {
    let error = match resolver.list_all().await {
        Ok(build) => match tokio::task::spawn_blocking(build).await {
            Ok(roster) => return Answer::Roster(Arc::new(roster)),
            Err(error) => error_chain(&error),
        },
        Err(error) => error_chain(&error),
    };
    tracing::warn!(error, "failed to list the users of a resolver");
    Answer::Unavailable(error)
}

fn timeout_answer() -> Answer {
    Answer::Unavailable("listing the users timed out".to_owned())
}
