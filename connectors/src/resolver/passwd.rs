//! Resolver for files in `/etc/passwd` format.
//!
//! The file is parsed once and kept in a hash table. At most once per [`CHECK_INTERVAL_MS`], one caller checks the
//! file's metadata (inode, size, timestamps) and reloads the file if it has changed. Other callers keep using the old
//! data in the meantime, so a change can take the interval plus the load time to appear. If the file becomes unusable,
//! lookups fail rather than use the old data, which may include users who have since been removed.
//!
//! Invalid lines are skipped, but a lookup that finds nothing fails if one of them may be the user's.

mod file;
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzz;
mod search_pattern;
mod table;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use tessera_core::decision::facts::SearchTerm;
use tessera_core::resolver::failure::FailureCause;
use tessera_core::secret::SecretText;
use tessera_core::user::{UserEntry, UserId};

pub use self::file::FILE_BYTES_MAX;
use self::file::Snapshot;
use self::table::{InvalidLine, Table};
use super::{Inspection, ResolverError, ResolverFuture, UserIdResolver, only_user};
use crate::password::{HashSource, HashSurvey};

/// Minimum interval between checks for file changes. Lookups in between make no system calls.
const CHECK_INTERVAL_MS: u64 = 250;

/// A resolver that reads a password file. Cloning is cheap and shares the loaded file.
#[derive(Debug, Clone)]
pub struct PasswdResolver {
    store: Arc<FileState>,
}

impl PasswdResolver {
    /// Loads the file. Performs blocking I/O.
    ///
    /// An unusable file is not an error here. Lookups report the reason, and the resolver checks the file again after
    /// [`CHECK_INTERVAL_MS`], so that it recovers automatically.
    #[must_use]
    pub fn new(name: &str, path: PathBuf) -> Self {
        let snapshot = file::load(&path, name);
        Self::with_snapshot(name, path, snapshot, true)
    }

    fn with_snapshot(name: &str, path: PathBuf, snapshot: Snapshot, is_file: bool) -> Self {
        let file_state = FileState {
            name: name.to_owned(),
            path,
            is_file,
            current: ArcSwap::from_pointee(snapshot),
            timer: CheckTimer::default(),
            opened_at: Instant::now(),
            refresh_lock: Mutex::new(()),
        };
        Self { store: Arc::new(file_state) }
    }

    /// Loads the file and fails if it is unusable. Blocks while reading.
    ///
    /// # Errors
    ///
    /// The resolver is unavailable when the file cannot be read, and misconfigured when it is
    /// not a regular file, exceeds [`FILE_BYTES_MAX`] or has no valid lines.
    pub fn open(name: &str, path: PathBuf) -> Result<Self, ResolverError> {
        let resolver = Self::new(name, path);
        resolver.store.table()?;
        Ok(resolver)
    }

    /// Parses a password file stored in the cluster. Blocks while parsing, and fails if no line is usable.
    pub(crate) fn from_text(name: &str, text: &SecretText) -> Result<Self, ResolverError> {
        let path = PathBuf::from("in the cluster");
        let snapshot = Snapshot::from_bytes(text.expose().as_bytes(), &path, name);
        let resolver = Self::with_snapshot(name, path, snapshot, false);
        resolver.store.table()?;
        Ok(resolver)
    }

    /// Returns the SHA-256 of the loaded file, or `None` while the file is unusable. A metric uses it to detect nodes
    /// with different copies.
    #[must_use]
    pub fn content_hash(&self) -> Option<[u8; 32]> {
        self.store.table().ok().map(|table| table.content_hash())
    }

    /// Checks the file for changes immediately. Blocks while reading.
    pub fn refresh(&self) -> Result<(), ResolverError> {
        self.store.refresh();
        self.store.table().map(drop)
    }

    /// Returns the users, first checking the file for changes if a check is due.
    async fn table(&self) -> Result<Arc<Table>, ResolverError> {
        if self.store.is_check_due() {
            let file_state = Arc::clone(&self.store);
            self.run_blocking(move || file_state.refresh()).await?;
        }
        self.store.table()
    }

    /// Fails if no user was found, but an invalid line may be the user's.
    fn confirm(
        &self,
        table: &Table,
        users: Vec<Arc<UserEntry>>,
        may_match: impl Fn(&InvalidLine) -> bool,
    ) -> Result<Vec<Arc<UserEntry>>, ResolverError> {
        let Some(InvalidLine { number, error, .. }) =
            table.invalid_lines().iter().take_while(|_| users.is_empty()).find(|line| may_match(line))
        else {
            return Ok(users);
        };
        let problem =
            format!("line {number} of the password file may be this user's, but is invalid ({error})");
        Err(ResolverError::invalid_data(&self.store.name, problem))
    }

    fn user_in(&self, table: &Table, uid: &str) -> Result<Option<Arc<UserEntry>>, ResolverError> {
        only_user(
            &self.store.name,
            self.confirm(table, table.find_by_uid(uid), |line| line.may_have_uid(uid))?,
        )
    }

    /// Runs slow work on the blocking thread pool.
    async fn run_blocking<T, F>(&self, work: F) -> Result<T, ResolverError>
    where
        T: Send + 'static,
        F: FnOnce() -> T + Send + 'static,
    {
        let result = tokio::task::spawn_blocking(work).await;
        result.map_err(|error| ResolverError::unavailable(&self.store.name, FailureCause::Other, error))
    }
}

impl UserIdResolver for PasswdResolver {
    fn find_by_login<'a>(&'a self, login: &'a str) -> ResolverFuture<'a, Vec<Arc<UserEntry>>> {
        Box::pin(async move {
            let table = self.table().await?;
            self.confirm(&table, table.find_by_login(login), |line| line.may_have_login(login))
        })
    }

    fn find_by_uid<'a>(&'a self, uid: &'a UserId) -> ResolverFuture<'a, Option<Arc<UserEntry>>> {
        Box::pin(async move { self.user_in(&*self.table().await?, uid.as_str()) })
    }

    fn hash_source(&self) -> Option<HashSource> {
        Some(HashSource::File)
    }

    fn password_version<'a>(&'a self, uid: &'a UserId) -> ResolverFuture<'a, SecretText> {
        Box::pin(async move {
            let table = self.table().await?;
            self.user_in(&table, uid.as_str())?;
            Ok(SecretText::from(table.password_hash(uid.as_str())))
        })
    }

    fn search<'a>(&'a self, terms: &'a [SearchTerm]) -> ResolverFuture<'a, (Vec<Arc<UserEntry>>, bool)> {
        Box::pin(async move {
            let (table, terms) = (self.table().await?, terms.to_vec());
            self.run_blocking(move || (table.search(&terms), !table.invalid_lines().is_empty())).await
        })
    }

    fn fingerprint(&self) -> Option<u64> {
        if !self.store.is_file {
            return None;
        }
        let [first, second, third, fourth, fifth, sixth, ..] = self.content_hash()?;
        Some(u64::from_be_bytes([0, 0, first, second, third, fourth, fifth, sixth]))
    }

    fn inspect(&self) -> ResolverFuture<'_, Inspection> {
        Box::pin(async move {
            let file_state = Arc::clone(&self.store);
            self.run_blocking(move || file_state.refresh()).await?;
            let table = self.store.table()?;
            self.run_blocking(move || {
                let (mut warnings, unverifiable) =
                    HashSurvey::new(HashSource::File, table.password_hashes()).into_findings();
                if let lines @ [InvalidLine { number, error, .. }, ..] = table.invalid_lines() {
                    warnings.insert(
                        0,
                        format!("invalid lines: {}, starting at line {number} ({error})", lines.len()),
                    );
                }
                Inspection { users: table.search(&[]), warnings, unverifiable, ..Inspection::default() }
            })
            .await
        })
    }
}

/// The loaded file and the state for detecting changes.
#[derive(Debug)]
struct FileState {
    name: String,
    path: PathBuf,
    /// Whether the users come from a local file rather than from the replicated state.
    is_file: bool,
    current: ArcSwap<Snapshot>,
    timer: CheckTimer,
    opened_at: Instant,
    /// Held while checking the file, so that a large file is not read twice concurrently.
    refresh_lock: Mutex<()>,
}

impl FileState {
    fn table(&self) -> Result<Arc<Table>, ResolverError> {
        match &self.current.load().content {
            Ok(table) => Ok(Arc::clone(table)),
            Err(error) => Err(error.to_resolver_error(&self.name)),
        }
    }

    fn is_check_due(&self) -> bool {
        self.is_file
            && self.timer.is_due(u64::try_from(self.opened_at.elapsed().as_millis()).unwrap_or(u64::MAX))
    }

    fn refresh(&self) {
        if !self.is_file {
            return;
        }
        let _guard = self.refresh_lock.lock();
        if self.current.load().is_current(&self.path) {
            return;
        }
        let snapshot = file::load(&self.path, &self.name);
        let (before, after) = (&self.current.load().content, &snapshot.content);
        match (before, after) {
            (_, Ok(table)) => tracing::info!(
                resolver.name = %self.name,
                users = table.user_count(),
                "password file reloaded"
            ),
            // Log this once, rather than at every check while the file stays unusable.
            (Ok(_), Err(error)) => tracing::error!(
                resolver.name = %self.name,
                error = %error,
                "password file can no longer be used"
            ),
            (Err(_), Err(_)) => {}
        }
        self.current.store(Arc::new(snapshot));
    }
}

/// Lets one caller per [`CHECK_INTERVAL_MS`] check the file.
#[derive(Debug, Default)]
struct CheckTimer {
    next_check_ms: AtomicU64,
}

impl CheckTimer {
    /// Returns true for exactly one caller once the interval has elapsed.
    fn is_due(&self, now_ms: u64) -> bool {
        let postpone = |due_ms| (now_ms >= due_ms).then(|| now_ms.saturating_add(CHECK_INTERVAL_MS));
        self.next_check_ms.try_update(Ordering::Relaxed, Ordering::Relaxed, postpone).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::resolver::file_path;

    #[test]
    fn one_caller_per_interval_checks_the_file() {
        let timer = CheckTimer::default();
        let due: Vec<u64> = [0, 100, 249, 250, 251, 499, 500, 500, 749, 10_000, 10_001, 10_249, 10_250]
            .into_iter()
            .filter(|&now| timer.is_due(now))
            .collect();
        assert_eq!(due, [0, 250, 500, 10_000, 10_250]);
    }

    #[test]
    fn placeholder_and_relative_paths_resolve_to_root_directory() {
        let path = |file_name: &str| file_path(Path::new("/srv/tessera"), file_name);
        for name in ["%(here)s/users", "users"] {
            assert_eq!(file_path(Path::new("node-1"), name), Path::new("node-1/users"));
        }
        assert_eq!(path("%(here)s/users"), Path::new("/srv/tessera/users"));
        assert_eq!(path("users"), Path::new("/srv/tessera/users"));
        assert_eq!(path("/etc/passwd"), Path::new("/etc/passwd"));
    }
}
