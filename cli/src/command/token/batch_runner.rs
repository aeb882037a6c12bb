//! Runs one request per token, a few at a time. A leader change only causes a delay, and completed changes
//! persist if the command is interrupted.

use tokio::task::JoinSet;

use crate::command::prelude::*;
use crate::exit::is_transient;

const MAX_CONCURRENT_REQUESTS: usize = 8;
/// Maximum number of attempts per request while the cluster is unreachable.
const MAX_ATTEMPTS: u32 = 6;
/// Maximum number of serials listed in a prompt or failure report.
pub(super) const LISTED_ITEMS_MAX: usize = 10;

/// Sends an idempotent request, retrying while the cluster is unreachable. `request` receives the attempt
/// number.
pub(crate) async fn with_retries<T, F>(mut request: impl FnMut(u32) -> F) -> Result<T, ClientError>
where
    F: Future<Output = Result<T, ClientError>>,
{
    let mut attempt = 1;
    loop {
        match request(attempt).await {
            Err(problem) if attempt < MAX_ATTEMPTS && is_transient(&problem) => {
                attempt += 1;
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
            result => return result,
        }
    }
}

/// The serial and error message of each token that was not changed.
pub(super) type Failures = Vec<(String, String)>;

/// Runs `work` for each item and collects the failures. Shows a progress bar on a terminal.
pub(super) async fn run_all<T, F>(
    items: Vec<T>,
    serial: impl Fn(&T) -> String,
    work: impl Fn(T) -> F,
) -> Failures
where
    F: Future<Output = Result<(), ClientError>> + Send + 'static,
{
    let total = u64::try_from(items.len()).unwrap_or(u64::MAX);
    let mut waiting = items.into_iter();
    let mut running = JoinSet::new();
    let mut failed = Failures::new();
    let mut done = 0;
    loop {
        while running.len() < MAX_CONCURRENT_REQUESTS
            && let Some(item) = waiting.next()
        {
            let (serial, work) = (serial(&item), work(item));
            running.spawn(async move { (serial, work.await) });
        }
        let Some(finished) = running.join_next().await else { break };
        done += 1;
        match finished {
            Ok((_, Ok(()))) => {}
            Ok((serial, Err(problem))) => failed.push((serial, problem.to_string())),
            Err(problem) => failed.push((String::new(), problem.to_string())),
        }
        output::print_progress(&output::progress_bar(done, total));
    }
    output::end_progress();
    failed.sort();
    failed
}

/// Prints how many tokens were changed and which ones failed. Returns an error if any failed.
pub(super) fn report(format: Format, done: &str, total: usize, failed: &Failures) -> anyhow::Result<()> {
    let changed = total.saturating_sub(failed.len());
    if format == Format::Json {
        let rows: Vec<Value> =
            failed.iter().map(|(serial, reason)| json!({ "serial": serial, "reason": reason })).collect();
        output::json(&json!({ done: changed, "failed": rows }))?;
    } else {
        print_changed(format, done, u64::try_from(changed)?)?;
        for (serial, reason) in failed.iter().take(LISTED_ITEMS_MAX) {
            output::note(&format!("{serial}: {reason}"));
        }
    }
    anyhow::ensure!(failed.is_empty(), "{} could not be {done}", format_count(failed.len()));
    Ok(())
}

pub(crate) fn format_count(number: usize) -> String {
    if number == 1 { "1 token".to_owned() } else { format!("{number} tokens") }
}

/// Prints how many tokens were changed.
pub(super) fn print_changed(format: Format, verb: &str, changed: u64) -> anyhow::Result<()> {
    let text = format!("{} {verb}", format_count(usize::try_from(changed)?));
    output::result(format, &text, &json!({ verb: changed }))
}
