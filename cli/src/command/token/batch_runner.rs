//! Runs one request per token, a few at a time. A leader change only causes a delay, and completed changes
//! persist if the command is interrupted.

use futures::{StreamExt as _, stream};

use crate::command::prelude::*;
use crate::exit::is_transient;

const MAX_CONCURRENT_REQUESTS: usize = 8;
/// Maximum number of attempts per request while the cluster is unreachable.
pub(crate) const MAX_ATTEMPTS: u32 = 6;
/// Maximum number of serials listed in a prompt or failure report.
pub(super) const LISTED_ITEMS_MAX: usize = 10;

/// Sends an idempotent request, retrying while the cluster is unreachable. `request` receives the attempt
/// number.
pub(crate) async fn with_retries<T>(
    max_attempts: u32,
    request: impl AsyncFn(u32) -> Result<T, ClientError>,
) -> Result<T, ClientError> {
    let mut attempt = 1;
    loop {
        match request(attempt).await {
            Err(problem) if attempt < max_attempts && is_transient(&problem) => {
                attempt += 1;
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
            result => return result,
        }
    }
}

/// Runs `change` for each item, with retries and a progress bar, and then calls [`report`].
pub(super) async fn run_all<T>(
    format: Format,
    verb: &str,
    items: &[T],
    serial: fn(&T) -> &str,
    change: impl AsyncFn(&T, u32) -> Result<(), ClientError>,
) -> anyhow::Result<()> {
    let change = &change;
    let requests = stream::iter(items).map(|item| async move {
        let result = with_retries(MAX_ATTEMPTS, async |attempt| change(item, attempt).await).await;
        result.map_err(|problem| (serial(item), problem.to_string()))
    });
    let mut results = requests.buffer_unordered(MAX_CONCURRENT_REQUESTS);
    let (mut done, mut failed) = (0, Vec::new());
    while let Some(result) = results.next().await {
        done += 1;
        failed.extend(result.err());
        output::print_progress(&output::progress_bar(done, items.len().try_into()?));
    }
    output::end_progress();
    failed.sort();
    report(format, verb, items.len() - failed.len(), &failed)
}

/// Prints how many tokens were changed, and the serial and error of those that failed. Returns an error if any failed.
pub(super) fn report(
    format: Format,
    done: &str,
    changed: usize,
    failed: &[(&str, String)],
) -> anyhow::Result<()> {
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
