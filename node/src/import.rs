//! Imports a token file: reads it without holding up requests, and enrols its tokens batch by batch.
//!
//! The job needs no record of its own. Every batch is a transaction that can be repeated, so a batch whose fate is
//! unknown is proposed again, and if the node itself dies, the client sends the whole file to another one.

use std::sync::Arc;
use std::time::Duration;

use tessera_core::decide::tokens::import::{BatchReport, Coming, Fate, ImportBatch, RowReport, Rows};
use tessera_core::decision::Refusal;
use tessera_core::facts::{Caller, Random};
use tessera_core::import::format::{Format, Options, read};
use tessera_core::import::{ImportError, Parsed, Row};
use tessera_core::secret::SecretText;
use tessera_core::user::RealmName;
use tessera_raft::apart::apart;
use tokio::task::yield_now;
use tokio::time::Instant;

use crate::node::{Node, NotReady};
use crate::run::RunError;

/// Tokens in one transaction: few enough that logins between two batches do not wait noticeably.
const BATCH: usize = 200;
/// The same for files that name users, which the user stores must find within the time of a request.
const BATCH_WITH_OWNERS: usize = 50;
/// How long a batch is retried; a change of leader takes about a second.
const PATIENCE: Duration = Duration::from_secs(45);
/// Between two attempts.
const PAUSE: Duration = Duration::from_millis(200);

/// A token file as it was sent.
#[derive(Debug)]
pub struct TokenFile {
    /// Its format.
    pub format: Format,
    /// Its content, which is mostly seeds.
    pub text: SecretText,
    /// What the format needs besides the file.
    pub options: Options,
}

/// The tokens of a file on their way into the cluster.
#[derive(Debug)]
pub struct ImportJob {
    /// The tokens.
    pub rows: Vec<Row>,
    /// The realm they come into.
    pub realm: Option<RealmName>,
    /// Whether they are enabled.
    pub enable: bool,
}

impl ImportJob {
    /// How many tokens go into one transaction.
    fn batch(&self) -> usize {
        let has_owner = |row: &Row| row.token.holder.as_ref().is_some_and(|holder| holder.user.is_some());
        if self.rows.iter().any(has_owner) { BATCH_WITH_OWNERS } else { BATCH }
    }

    /// A transaction without its tokens.
    fn request(&self, dry_run: bool) -> ImportBatch {
        let realm = self.realm.clone();
        ImportBatch { realm, enable: self.enable, dry_run, ..ImportBatch::default() }
    }
}

/// Tokens handed out batch by batch, freeing their memory: the stored ones take its place.
struct Leaving {
    /// The last one first.
    rows: Vec<Row>,
    batch: usize,
}

impl Leaving {
    fn new(mut rows: Vec<Row>, batch: usize) -> Self {
        rows.reverse();
        Self { rows, batch }
    }
}

impl Iterator for Leaving {
    type Item = Rows;

    fn next(&mut self) -> Option<Rows> {
        let mut next = self.rows.split_off(self.rows.len().saturating_sub(self.batch));
        if self.rows.len() < self.rows.capacity() / 8 * 7 {
            self.rows.shrink_to_fit();
        }
        next.reverse();
        (!next.is_empty()).then(|| next.into())
    }
}

/// Why an import ended early. Batches already reported are in the cluster.
#[derive(Debug, thiserror::Error)]
pub enum ImportStopped {
    /// The import as a whole is refused.
    #[error("{0}")]
    Refused(Refusal),
    /// The cluster could not carry a batch out in time.
    #[error(transparent)]
    Run(#[from] RunError),
}

/// Receives the report of each batch.
pub type Report<'a> = &'a mut (dyn FnMut(Vec<RowReport>) + Send);

impl Node {
    /// Reads a token file, on a thread for slow work: passwords of PSKC files are stretched, and files are long.
    ///
    /// # Errors
    /// [`ImportError`] when the file as a whole cannot be read.
    pub async fn read_tokens(&self, file: TokenFile) -> Result<Parsed, ImportError> {
        let failed = |problem: &str| ImportError { place: 1, problem: problem.to_owned() };
        // Serials that are not in the file are then the same when it is imported again.
        let entropy = apart(|| self.keyring().fingerprint(file.text.expose().as_bytes()));
        let entropy = entropy.map_err(|_| failed("this node has no active cluster key"))?;
        let reading = tokio::task::spawn_blocking(move || {
            let mut random = Random::new(&entropy);
            read(file.format, file.text.expose(), &file.options, &mut random)
        });
        reading.await.unwrap_or_else(|_| Err(failed("the file could not be read")))
    }

    /// Finds out what an import would do, without changing anything.
    ///
    /// # Errors
    /// [`ImportStopped`].
    pub async fn try_import(
        &self,
        job: &ImportJob,
        caller: &Caller,
        report: Report<'_>,
    ) -> Result<(), ImportStopped> {
        let batches = job.rows.chunks(job.batch()).map(Rows::from);
        self.import_batches(job.request(true), batches, caller, report).await
    }

    /// Enrols the tokens of a file. Tokens that already exist with the same seed stay as they are.
    ///
    /// # Errors
    /// [`ImportStopped`]; the import can be repeated then.
    pub async fn import(
        &self,
        job: ImportJob,
        caller: &Caller,
        report: Report<'_>,
    ) -> Result<(), ImportStopped> {
        let (request, size) = (job.request(false), job.batch());
        self.import_batches(request, Leaving::new(job.rows, size), caller, report).await
    }

    /// The first token of a file that cannot be enrolled, if there is one.
    ///
    /// # Errors
    /// [`ImportStopped`].
    pub async fn first_failure(
        &self,
        job: &ImportJob,
        caller: &Caller,
    ) -> Result<Option<ImportError>, ImportStopped> {
        let mut first = None;
        let mut look = |reports: Vec<RowReport>| {
            for RowReport { place, fate, .. } in reports {
                if let Fate::Failed(problem) = fate {
                    first.get_or_insert(ImportError { place, problem });
                }
            }
        };
        self.try_import(job, caller, &mut look).await?;
        Ok(first)
    }

    async fn import_batches(
        &self,
        request: ImportBatch,
        batches: impl Iterator<Item = Rows> + Send,
        caller: &Caller,
        report: Report<'_>,
    ) -> Result<(), ImportStopped> {
        let mut before = Arc::new(Coming::default());
        for rows in batches {
            if self.readiness() == Err(NotReady::Stopping) {
                return Err(RunError::Unavailable.into());
            }
            let batch = ImportBatch { rows, before: Arc::clone(&before), ..request.clone() };
            let done = self.persist(batch, caller).await?;
            if request.dry_run {
                Arc::make_mut(&mut before).extend(done.coming);
            }
            report(done.rows);
            // A batch that commits nothing may not have waited, and a node may have a single thread for requests.
            yield_now().await;
        }
        Ok(())
    }

    /// Runs a batch until the cluster has carried it out.
    async fn persist(&self, request: ImportBatch, caller: &Caller) -> Result<BatchReport, ImportStopped> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let problem = match self.run(request.clone(), caller.clone()).await {
                Ok(outcome) => return outcome.map_err(ImportStopped::Refused),
                Err(problem @ RunError::Defect(_)) => return Err(problem.into()),
                Err(problem) => problem,
            };
            if Instant::now() + PAUSE >= deadline || self.readiness() == Err(NotReady::Stopping) {
                return Err(problem.into());
            }
            tracing::debug!(error = %problem, "a batch of an import is repeated");
            tokio::time::sleep(PAUSE).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use tessera_core::import::Device;

    use super::*;

    #[test]
    fn tokens_leave_in_their_order_and_with_their_memory() {
        let row = |place| Row { place, token: Device::default(), counter: None, identity: None };
        let mut leaving = Leaving::new((1..=1000).map(row).collect(), 300);
        let mut places = Vec::new();
        for size in [300, 300, 300, 100] {
            let batch = leaving.next().unwrap();
            assert_eq!(batch.len(), size);
            places.extend(batch.iter().map(|row| row.place));
            assert!(leaving.rows.capacity() <= 1000 - places.len() + 125);
        }
        assert!(leaving.next().is_none());
        assert_eq!(places, (1..=1000).collect::<Vec<_>>());
    }
}
