//! `tessera undo`: list and undo recent token changes.

use tessera_client::{ListUndoOperations, RestoreTokens, RestoredToken, SkippedToken, UndoFilter};
use tessera_core::settings::parse_duration;

use super::prompt;
use super::timestamp::{self, Timestamp, format_seconds, format_to_the_minute};
use super::token::batch_runner::{MAX_ATTEMPTS, format_count, with_retries};
use crate::command::prelude::*;
use crate::exit::UsageError;

const RESTORE_EXAMPLES: &str = "Examples:
  tessera undo restore 5f0c2a9be41d7733
  tessera undo restore --serial OATH0001
  tessera undo restore --by sync --since 2h --change unassign --dry-run
  tessera undo restore --by sync --since 2026-12-01 --before 2026-12-02 --yes";

#[derive(Debug, Subcommand)]
pub(crate) enum Undo {
    /// List recent removals and changes of tokens, newest first.
    #[command(after_help = "Examples:\n  tessera undo list\n  tessera undo list --by admin --since 2h")]
    List {
        #[command(flatten)]
        request: ListUndoOperations,
        #[command(flatten)]
        range: TimeRange,
    },
    /// Undo an operation, a token's last change, or an administrator's changes in a time range.
    ///
    /// You need the permission of the original action in the token's realm, and for a move in all its old and new
    /// realms. Each token is audited as `undo/restore`. If the command is interrupted, run it again.
    ///
    /// The command explains each token that it skips, and then exits with 1. In JSON, the code `changed` means that
    /// the token has since been reported lost, enabled, handed out, enrolled or imported again, or got a PIN after
    /// losing its owner. A replaced seed still comes back after a loss or a new PIN. For `later_change`, undo the later
    /// operation first.
    ///
    /// A token stays disabled if an earlier operation had disabled it (`already_disabled`), or if all of its owner's
    /// tokens were later disabled or removed (`owner_blocked`). If it had been deleted or moved, it counts as
    /// restored, with a warning.
    ///
    /// A token is also skipped if you lack a permission (`not_allowed`), its owner has more permissions than you
    /// (`protected_account`), `maxtoken` or `tokencount` would be exceeded (`token_limit`) or cannot be checked
    /// (`resolver_unavailable`), its realm or resolver was deleted (`realm_missing`), another token has the same
    /// passkey (`duplicate_passkey`), or it is a removed forward token (`forward_token`).
    ///
    /// Sessions are not restored, nor are open invitations, which only cause a warning. A locked token comes back
    /// locked, but deleting it or changing its owner resets its count of failures from unfamiliar networks. Tokens
    /// that users have enrolled in the meantime stay.
    #[command(after_help = RESTORE_EXAMPLES)]
    Restore(Restore),
}

#[derive(Args, Debug)]
pub(crate) struct TimeRange {
    /// Start of the time range: a time in UTC such as '2026-12-01 14:30', or an age such as 2h
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// End of the time range, not included
    #[arg(long, value_name = "TIME")]
    before: Option<String>,
}

#[derive(Args, Debug)]
pub(crate) struct Restore {
    #[command(flatten)]
    request: RestoreTokens,
    #[command(flatten)]
    range: TimeRange,
    /// Skip the confirmation prompt for a time range
    #[arg(long, short)]
    yes: bool,
}

impl Undo {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        match self {
            Self::List { mut request, range } => {
                range.add_to(&mut request.filter)?;
                list(client, format, &request).await
            }
            Self::Restore(restore) => restore.run(client, format).await,
        }
    }
}

impl TimeRange {
    fn add_to(&self, filter: &mut UndoFilter) -> Result<(), UsageError> {
        filter.since = self.since.as_deref().map(unix_seconds).transpose()?;
        filter.before = self.before.as_deref().map(unix_seconds).transpose()?;
        Ok(())
    }
}

fn unix_seconds(text: &str) -> Result<u64, UsageError> {
    Timestamp::parse(text).map(|time| time.seconds()).or_else(|UsageError(problem)| {
        // Require a unit: a Unix timestamp read as an age would select everything.
        let age = parse_duration(text).filter(|_| text.ends_with(char::is_alphabetic));
        let age = age.ok_or_else(|| UsageError(format!("{problem}, nor an age such as 2h")))?;
        Ok(timestamp::now().seconds().saturating_sub(age))
    })
}

async fn list(client: &Client, format: Format, request: &ListUndoOperations) -> anyhow::Result<()> {
    let list = client.run(request).await?;
    if format == Format::Json {
        return output::json(&list);
    }
    let rows = list.operations.iter().map(|operation| {
        let is_complete = u64::try_from(operation.serials.len()) == Ok(operation.tokens);
        vec![
            operation.id.clone(),
            format_seconds(&operation.time),
            operation.administrator.clone(),
            operation.change.clone(),
            operation.tokens.to_string(),
            format_to_the_minute(&operation.expires),
            operation.serials.join(" ") + if is_complete { "" } else { " …" },
        ]
    });
    output::table_with_long_text(
        &["OPERATION", "TIME (UTC)", "BY", "CHANGE", "TOKENS", "EXPIRES", "SERIALS"],
        rows,
    );
    let listed: u64 = list.operations.iter().map(|operation| operation.tokens).sum();
    if listed < list.changes {
        output::note(&format!("showing {listed} of {} changes; use --limit or a filter", list.changes));
    }
    if list.retention_days == 0 {
        output::note("new changes are not kept: undo.retention_days is 0");
    } else if list.full {
        output::note("new changes are not kept: undo.max_changes has been reached");
    }
    Ok(())
}

impl Restore {
    async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let RestoreTokens { mut filter, dry_run, .. } = self.request;
        self.range.add_to(&mut filter)?;
        let is_range = filter.operation.is_none() && filter.serial.is_none();
        if !filter.is_specific() {
            let text = "specify an operation, --serial, or --by and --since; see `tessera undo list`";
            return Err(usage(text));
        }
        let list = client.run(&ListUndoOperations { filter: filter.clone(), limit: Some(1) }).await?;
        let newest = list.operations.first().context(
            "nothing to undo: no kept change matches; it may have expired, or been undone or purged",
        )?;
        // Pin the selection, so that neither a retry nor the wait for a confirmation adds other changes.
        if filter.since.is_none() {
            filter.operation = Some(newest.id.clone());
        }
        filter.before = Some(Timestamp::parse(&newest.time)?.seconds().saturating_add(1));
        if is_range && !self.yes && !dry_run {
            confirm(list.changes)?;
        }
        let (mut restored, mut skipped, mut after) = (Vec::new(), Vec::new(), None::<String>);
        let mut warnings = Vec::new();
        let result = loop {
            let request = RestoreTokens { filter: filter.clone(), after: after.clone(), dry_run };
            let batch = match with_retries(MAX_ATTEMPTS, async |_| client.run(&request).await).await {
                Ok(batch) => batch,
                Err(problem) => break Err(problem),
            };
            restored.extend(batch.restored);
            skipped.extend(batch.skipped);
            warnings.extend(batch.warnings);
            let Some(next) = batch.next else { break Ok(()) };
            after = Some(next);
            let done = u64::try_from(restored.len() + skipped.len())?;
            output::print_progress(&output::progress_bar(done, list.changes));
        };
        if after.is_some() {
            output::end_progress();
        }
        if result.is_err() && after.is_none() {
            return Ok(result?);
        }
        report(format, dry_run, &restored, &skipped)?;
        for token in warnings {
            output::note(&format!("warning: {}: {}", token.serial, token.reason));
        }
        result.context("the restore was interrupted; run the command again to continue")?;
        anyhow::ensure!(dry_run || skipped.is_empty(), "{} skipped", format_count(skipped.len()));
        Ok(())
    }
}

fn confirm(changes: u64) -> anyhow::Result<()> {
    let changes = if changes == 1 { "1 change".to_owned() } else { format!("{changes} changes") };
    if !prompt::is_interactive() {
        let text =
            format!("{changes} would be undone; confirm with --yes, or list the tokens with --dry-run");
        return Err(usage(text));
    }
    prompt::confirm(&format!("{changes} will be undone. Continue?"))
}

fn report(
    format: Format,
    dry_run: bool,
    restored: &[RestoredToken],
    skipped: &[SkippedToken],
) -> anyhow::Result<()> {
    if format == Format::Json {
        return output::json(&json!({ "dry_run": dry_run, "restored": restored, "skipped": skipped }));
    }
    let count = format_count(restored.len());
    if dry_run {
        output::table(
            &["SERIAL", "OWNER"],
            restored.iter().map(|token| vec![token.serial.clone(), token.owner.clone()]),
        );
        output::note(&format!("{count} would be restored"));
    } else {
        output::line(&format!("{count} restored"));
    }
    for token in skipped {
        output::note(&format!("{}: {}", token.serial, token.reason));
    }
    Ok(())
}
