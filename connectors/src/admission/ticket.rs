//! On whose behalf work waits at a gate, and for how long.

use std::net::IpAddr;
use std::time::Duration;

use parking_lot::Mutex;
use tessera_core::context::login_origin::Source;
use tessera_core::decision::facts::Caller;
use tokio::time::Instant;

/// Those who get equal shares of a busy resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Sender {
    /// The node's own jobs.
    Node,
    /// A signed-in administrator, or an API key.
    Administrator(Source),
    Client(Source),
    /// An administrator's sign-in, which must not queue behind the logins that share its proxy.
    SignIn(Source),
    /// A client's request that has passed the same gate before.
    Started(Source),
}

impl Sender {
    #[must_use]
    pub fn of(caller: &Caller) -> Self {
        // An address that the client reports in a parameter could differ for each request.
        let address = caller.connection.or_else(|| caller.client.parse().ok()).map(Source::new);
        match (address, &caller.administrator) {
            (None, _) => Self::Node,
            (Some(address), Some(_)) => Self::Administrator(address),
            (Some(address), None) => Self::Client(address),
        }
    }

    #[must_use]
    pub const fn client(address: IpAddr) -> Self {
        Self::Client(Source::new(address))
    }

    pub(crate) const fn signing_in(self) -> Self {
        if let Self::Client(address) = self { Self::SignIn(address) } else { self }
    }

    #[must_use]
    pub const fn started(self) -> Self {
        if let Self::Client(address) = self { Self::Started(address) } else { self }
    }

    pub(super) const fn is_privileged(self) -> bool {
        matches!(self, Self::Node | Self::Administrator(_) | Self::Started(_))
    }
}

/// Admits one piece of work, and records what it waits for.
#[derive(Debug)]
pub struct Ticket {
    sender: Sender,
    expiry: Instant,
    is_bulk: bool,
    progress: Mutex<Progress>,
}

#[derive(Debug, Default)]
struct Progress {
    waited: Duration,
    waiting_since: Option<Instant>,
    was_admitted: bool,
    is_hashing: bool,
}

impl Ticket {
    /// Creates a ticket that waits until `expiry` at most.
    #[must_use]
    pub fn new(sender: Sender, expiry: Instant) -> Self {
        Self { sender, expiry, is_bulk: false, progress: Mutex::default() }
    }

    /// Marks a lookup as part of a batch, such as an import's. It bypasses the directory's gate, because a batch is
    /// bounded and fails as a whole.
    #[must_use]
    pub fn in_bulk(self) -> Self {
        Self { is_bulk: matches!(self.sender, Sender::Node | Sender::Administrator(_)), ..self }
    }

    /// Returns the time spent in queues so far.
    #[must_use]
    pub fn waited(&self) -> Duration {
        let progress = self.progress.lock();
        progress.waited + progress.waiting_since.map_or(Duration::ZERO, |since| since.elapsed())
    }

    /// Returns true if the work depends only on this node's CPU from here on.
    #[must_use]
    pub fn is_hashing(&self) -> bool {
        self.progress.lock().is_hashing
    }

    /// Returns true if the work has passed a gate.
    #[must_use]
    pub fn was_admitted(&self) -> bool {
        self.progress.lock().was_admitted
    }

    pub(super) fn record_admission(&self) {
        self.progress.lock().was_admitted = true;
    }

    pub fn begin_hashing(&self) {
        self.progress.lock().is_hashing = true;
    }

    pub(crate) const fn sender(&self) -> Sender {
        self.sender
    }

    pub(crate) const fn is_bulk(&self) -> bool {
        self.is_bulk
    }

    pub(super) const fn expiry(&self) -> Instant {
        self.expiry
    }

    pub(super) fn begin_wait(&self) {
        self.progress.lock().waiting_since = Some(Instant::now());
    }

    pub(super) fn end_wait(&self) {
        let mut progress = self.progress.lock();
        let waited = progress.waiting_since.take().map_or(Duration::ZERO, |since| since.elapsed());
        progress.waited += waited;
    }
}
