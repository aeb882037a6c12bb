//! Imports a token file: parses it without blocking requests, and enrolls its tokens in batches.
//!
//! The job keeps no state of its own. Every batch is an idempotent transaction, so a batch with an unknown outcome is
//! proposed again. If the node dies, the client sends the whole file to another node.

use std::sync::Arc;
use std::time::Duration;

use tessera_core::decide::tokens::import::{
    AddedTokens, BatchReport, ImportBatch, ImportOutcome, RowReport, Rows,
};
use tessera_core::decision::facts::Caller;
use tessera_core::import::detect::read_or_suggest_format;
use tessera_core::import::format::{Format, Options};
use tessera_core::import::{ImportError, ParsedTokens, Row};
use tessera_core::secret::SecretText;
use tessera_core::secret::random::Random;
use tessera_core::user::RealmName;
use tessera_raft::concurrency::blocking::run_blocking;
use tokio::task::yield_now;
use tokio::time::Instant;

use crate::node::{Node, NotReady};
use crate::request::{RunError, TaskError};

/// Tokens per transaction. Small enough not to delay logins noticeably.
const BATCH_SIZE: usize = 200;
/// Batch size for files with token owners, all of whom must be resolved within one request timeout.
const BATCH_SIZE_WITH_OWNERS: usize = 50;
/// How long a batch is retried. A leader change takes about a second.
const RETRY_TIMEOUT: Duration = Duration::from_secs(45);
const RETRY_DELAY: Duration = Duration::from_millis(200);

/// Parsed tokens that are waiting to be imported.
#[derive(Debug)]
pub struct ImportJob {
    pub rows: Vec<Row>,
    /// The realm to put the tokens in.
    pub realm: Option<RealmName>,
    pub enable: bool,
    pub resets_counters: bool,
}

impl ImportJob {
    fn batch_size(&self) -> usize {
        let has_owner =
            |row: &Row| row.token.assignment.as_ref().is_some_and(|assignment| assignment.user.is_some());
        if self.rows.iter().any(has_owner) { BATCH_SIZE_WITH_OWNERS } else { BATCH_SIZE }
    }

    /// Returns a batch request with no rows yet.
    fn request(&self, dry_run: bool) -> ImportBatch {
        let realm = self.realm.clone();
        ImportBatch {
            realm,
            enable: self.enable,
            resets_counters: self.resets_counters,
            dry_run,
            ..ImportBatch::default()
        }
    }
}

/// Yields tokens in batches and frees their memory as it goes, to make room for the stored tokens.
struct BatchDrain {
    /// The remaining rows, in reverse order.
    rows: Vec<Row>,
    batch: usize,
}

impl BatchDrain {
    fn new(mut rows: Vec<Row>, batch: usize) -> Self {
        rows.reverse();
        Self { rows, batch }
    }
}

impl Iterator for BatchDrain {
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

/// Receives the report of each batch.
pub type BatchCallback<'a> = &'a mut (dyn FnMut(Vec<RowReport>) + Send);

impl Node {
    /// Parses a token file on a blocking thread, because files are large and PSKC key derivation is slow.
    pub async fn read_tokens(
        &self,
        format: Format,
        text: SecretText,
        options: Options,
    ) -> Result<ParsedTokens, ImportError> {
        let failed = |problem: &str| ImportError { line_number: 1, problem: problem.to_owned().into() };
        // Derive the entropy from the file's content, so that importing it again generates the same serials.
        let entropy = run_blocking(|| self.keyring().fingerprint(text.expose().as_bytes()));
        let entropy = entropy.map_err(|_| failed("this node has no active cluster key"))?;
        let reading = tokio::task::spawn_blocking(move || {
            let mut random = Random::new(&entropy);
            read_or_suggest_format(format, text.expose(), &options, &mut random)
        });
        reading.await.unwrap_or_else(|_| Err(failed("the file could not be read")))
    }

    /// Reports what an import would do, without changing anything.
    pub async fn dry_run_import(
        &self,
        job: &ImportJob,
        caller: &Caller,
        report: BatchCallback<'_>,
    ) -> Result<(), TaskError> {
        let batches = job.rows.chunks(job.batch_size()).map(Rows::from);
        self.import_batches(job.request(true), batches, caller, report).await
    }

    /// Enrolls the tokens from a file. Existing tokens with the same seed are left unchanged.
    ///
    /// # Errors
    /// After an error, the import can safely be repeated.
    pub async fn import(
        &self,
        job: ImportJob,
        caller: &Caller,
        report: BatchCallback<'_>,
    ) -> Result<(), TaskError> {
        let (request, size) = (job.request(false), job.batch_size());
        self.import_batches(request, BatchDrain::new(job.rows, size), caller, report).await
    }

    /// Returns the error for the first token that cannot be enrolled, if any.
    pub async fn first_failure(
        &self,
        job: &ImportJob,
        caller: &Caller,
    ) -> Result<Option<ImportError>, TaskError> {
        let mut first = None;
        let mut on_batch = |reports: Vec<RowReport>| {
            for RowReport { line: place, outcome, .. } in reports {
                if let ImportOutcome::Failed(problem) = outcome {
                    first.get_or_insert(ImportError { line_number: place, problem });
                }
            }
        };
        self.dry_run_import(job, caller, &mut on_batch).await?;
        Ok(first)
    }

    async fn import_batches(
        &self,
        request: ImportBatch,
        mut batches: impl Iterator<Item = Rows> + Send,
        caller: &Caller,
        report: BatchCallback<'_>,
    ) -> Result<(), TaskError> {
        let mut added_earlier = Arc::new(AddedTokens::default());
        // A file without tokens still gets one batch, which checks the permission and the realm.
        let first = batches.next().unwrap_or_default();
        for rows in std::iter::once(first).chain(batches) {
            if self.readiness() == Err(NotReady::Stopping) {
                return Err(RunError::Unavailable.into());
            }
            let batch = ImportBatch { rows, added_earlier: Arc::clone(&added_earlier), ..request.clone() };
            let done = self.run_batch_with_retry(batch, caller).await?;
            if request.dry_run {
                Arc::make_mut(&mut added_earlier).extend(done.added);
            }
            report(done.rows);
            // Yield explicitly: a batch with nothing to commit never awaits and could block the only request thread.
            yield_now().await;
        }
        Ok(())
    }

    /// Runs a batch, retrying until the cluster has committed it.
    async fn run_batch_with_retry(
        &self,
        request: ImportBatch,
        caller: &Caller,
    ) -> Result<BatchReport, TaskError> {
        let deadline = Instant::now() + RETRY_TIMEOUT;
        loop {
            let problem = match self.run(request.clone(), caller.clone()).await {
                Ok(outcome) => return outcome.map_err(TaskError::Refused),
                Err(problem @ RunError::Defect(_)) => return Err(problem.into()),
                Err(problem) => problem,
            };
            if Instant::now() + RETRY_DELAY >= deadline || self.readiness() == Err(NotReady::Stopping) {
                return Err(problem.into());
            }
            tracing::debug!(error = %problem, "retrying import batch");
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use tessera_core::import::Device;

    use super::*;

    #[test]
    fn batches_keep_order_and_release_memory() {
        let row = |line_number| Row { line_number, token: Device::default(), counter: None, identity: None };
        let mut batches = BatchDrain::new((1..=1000).map(row).collect(), 300);
        let mut positions = Vec::new();
        for size in [300, 300, 300, 100] {
            let batch = batches.next().unwrap();
            assert_eq!(batch.len(), size);
            positions.extend(batch.iter().map(|row| row.line_number));
            assert!(batches.rows.capacity() <= 1000 - positions.len() + 125);
        }
        assert!(batches.next().is_none());
        assert_eq!(positions, (1..=1000).collect::<Vec<_>>());
    }
}
