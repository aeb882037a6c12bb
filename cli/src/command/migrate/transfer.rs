//! `tessera migrate check`, `run` and `sync`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::BufWriter;

use anyhow::bail;
use tessera_client::migration::{
    GetMigrationStatus, MigrateAdmins, MigratePolicies, MigrateTokens, MigrationOutcome, MigrationResult,
    RecordAuditExport,
};
use tessera_client::{GetPolicy, Policy, ShowRequest};
use tessera_core::record::CREDENTIAL_ID;
use tessera_core::text::shell::shell_quote;
use tessera_migrate::report::{Acceptance, Direction, Entry, Kind, Logins};
use tessera_migrate::{Location, Plan, export_audit_log};

use super::clients::{self, Clients};
use super::earlier_runs::EarlierRuns;
use super::preflight::{self, Blockers};
use super::source::Source;
use super::summary::{self, Pending, TokenCounts};
use super::{batches, configuration, conflicts};
use crate::command::prelude::*;

const LISTED_LOSSES_MAX: usize = 30;
/// The most administrators that the server takes in one call.
const BATCH_LEN_MAX: usize = 500;

#[derive(Args, Debug)]
pub(crate) struct Transfer {
    #[command(flatten)]
    pub(super) source: Source,
    /// Items that may be left out: KIND:NAME (as shown in the report), KIND:PREFIX*, KIND, or `all`
    #[arg(long, value_name = "ITEM", value_delimiter = ',')]
    accept: Vec<Acceptance>,
    /// File for the full report
    #[arg(long, value_name = "FILE", default_value = "migration-report.csv", value_parser = output::file())]
    report: PathBuf,
}

#[derive(Args, Debug)]
pub(crate) struct Check {
    #[command(flatten)]
    pub(super) transfer: Transfer,
    #[command(flatten)]
    clients: Clients,
}

#[derive(Args, Debug)]
pub(crate) struct Run {
    #[command(flatten)]
    pub(super) check: Check,
    /// Export the old audit log to this CSV file, and record its SHA-256 in Tessera's audit log
    ///
    /// If the configuration file names the log's public key, the key is copied to `FILE.pem`.
    #[arg(long, value_name = "FILE", value_parser = output::file())]
    audit: Option<PathBuf>,
    /// Do not test the resolvers, list their users or look up the owners of the tokens
    #[arg(long)]
    no_resolver_test: bool,
}

impl Check {
    pub(super) async fn run_offline(self, format: Format) -> anyhow::Result<()> {
        let (location, mut plan) = self.transfer.source.read().await?;
        self.clients.plan(&location, &mut plan, &[], false).await;
        plan.drop_dangling_references(BTreeSet::new());
        plan.policies.report_unknown_time_zone(&mut plan.report);
        preflight::try_logins(&mut plan);
        output::note(
            "no server specified; run `tessera login` first to also test the resolvers, users and providers, and check what your cluster would reject",
        );
        let pending = Pending::unknown("no server specified".to_owned());
        self.transfer.finish_check(&mut plan, &Blockers::default(), &pending, format)
    }

    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let (location, mut plan) = self.transfer.source.read().await?;
        let earlier_runs = conflicts::resolve_references(client, &mut plan).await?;
        self.plan_access(client, &location, &mut plan).await?;
        let resolvers = resolver_names(&plan);
        let (pending, blockers, _) = dry_run(client, &mut plan, &earlier_runs, &resolvers).await?;
        self.transfer.finish_check(&mut plan, &blockers, &pending, format)
    }

    /// Returns the clients to admit, and the portal's policy if it has to change. After the first run, the operator's
    /// changes to both take precedence.
    async fn plan_access(
        &self,
        client: &Client,
        location: &Location,
        plan: &mut Plan,
    ) -> anyhow::Result<(Vec<String>, Option<Policy>)> {
        let is_repeat = client.run(&GetMigrationStatus).await?.tokens > 0;
        let admitted =
            self.clients.plan(location, plan, &clients::applications(client).await?, is_repeat).await;
        Ok((admitted, if is_repeat { None } else { clients::plan_portal(client, plan).await? }))
    }
}

impl Transfer {
    fn finish_check(
        &self,
        plan: &mut Plan,
        blockers: &Blockers,
        pending: &Pending,
        format: Format,
    ) -> anyhow::Result<()> {
        self.show_report(plan, &TokenCounts::new(), pending, format)?;
        blockers.require_none("`tessera migrate run` would stop")?;
        if let Some(advice) = self.missing_acceptance(plan) {
            output::note(&advice);
        }
        Ok(())
    }

    /// Writes the tokens even if the operator has not accepted the losses in the report, because stale counters would
    /// allow replays.
    pub(super) async fn sync(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let (_, mut plan) = self.source.read().await?;
        anyhow::ensure!(
            client.run(&GetMigrationStatus).await?.tokens > 0,
            "no token has been migrated; use `tessera migrate run` first"
        );
        plan.report.keep_only(Kind::Token);
        let earlier_runs = conflicts::resolve_references(client, &mut plan).await?;
        let written = send_tokens(client, &mut plan, MigrationMode::Run).await?;
        let stale = batches::report_stale(client, &mut plan, &earlier_runs).await?;
        batches::disable(client, stale.used_up).await?;
        // This needs the settings that the comparison removes from the plan.
        plan.report_tokenless_owners();
        let pending = compare_configuration(client, &mut plan, &earlier_runs).await;
        plan.report.keep_only(Kind::Token);
        self.show_report(&mut plan, &written, &pending, format)?;
        anyhow::ensure!(
            stale.problems.is_empty(),
            "the other tokens are up to date, but {}",
            stale.problems.join("\n")
        );
        match self.missing_acceptance(&plan) {
            Some(advice) => bail!("the other tokens are up to date, but {advice}"),
            None => Ok(()),
        }
    }

    fn write_report(&self, plan: &mut Plan) -> anyhow::Result<()> {
        plan.report_tokenless_owners();
        File::create(&self.report)
            .and_then(|file| plan.report.write_csv(BufWriter::new(file)))
            .with_context(|| format!("failed to write {}", self.report.display()))
    }

    fn show_report(
        &self,
        plan: &mut Plan,
        written: &TokenCounts,
        pending: &Pending,
        format: Format,
    ) -> anyhow::Result<()> {
        self.write_report(plan)?;
        summary::print(plan, written, pending, &self.report, format)
    }

    fn missing_acceptance(&self, plan: &Plan) -> Option<String> {
        let losses = plan.report.unaccepted_losses(&self.accept);
        let items = match losses.len() {
            0 => return None,
            1..=LISTED_LOSSES_MAX => shell_quote(&losses.join(",")),
            count => format!("with each of the {count} items (KIND:NAME) or their kinds (KIND)"),
        };
        Some(format!("some items cannot be migrated; read the report, then pass --accept {items}"))
    }
}

impl Run {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let transfer = &self.check.transfer;
        let (location, mut plan) = transfer.source.read().await?;
        let mut earlier_runs = conflicts::resolve_references(client, &mut plan).await?;
        let (admitted, portal) = self.check.plan_access(client, &location, &mut plan).await?;
        let resolvers = if self.no_resolver_test { Vec::new() } else { resolver_names(&plan) };
        let (pending, blockers, used_up) = dry_run(client, &mut plan, &earlier_runs, &resolvers).await?;
        if !blockers.is_empty() {
            transfer.show_report(&mut plan, &TokenCounts::new(), &pending, format)?;
        }
        blockers.require_none("nothing was written")?;
        if let Some(advice) = transfer.missing_acceptance(&plan) {
            transfer.show_report(&mut plan, &TokenCounts::new(), &pending, format)?;
            bail!("nothing was written, because {advice}");
        }
        transfer.write_report(&mut plan)?;
        if let Some(file) = &self.audit {
            let digest = Box::pin(export_audit_log(&location, file))
                .await
                .context("failed to export the audit log")?;
            client
                .run(&RecordAuditExport {
                    name: file.file_name().unwrap_or_default().to_string_lossy().into_owned(),
                    sha256: digest.clone(),
                })
                .await?;
        }
        if let Some(policy) = &portal {
            client.set_policy(policy, false).await.context("failed to narrow the portal's policy")?;
        }
        clients::admit(client, admitted).await?;
        configuration::write_resolvers(client, &plan).await?;
        configuration::write_realms(client, &plan).await?;
        configuration::write_providers_and_settings(client, &mut plan).await?;
        earlier_runs.save(client, &plan).await?;
        let written = send_tokens(client, &mut plan, MigrationMode::Run).await?;
        batches::disable(client, used_up).await?;
        if let Some(advice) = transfer.missing_acceptance(&plan) {
            transfer.show_report(&mut plan, &written, &pending, format)?;
            bail!("stopped before policies and administrators, because {advice}");
        }
        // This order keeps an interrupted run safe: `passthru` must not apply before the tokens exist, and
        // administrators must not exist before the policies that restrict them.
        send_policies(client, &mut plan, MigrationMode::Run).await?;
        send_admins(client, &mut plan, MigrationMode::Run).await?;
        configuration::extend_admin_realm(client, &plan).await?;
        earlier_runs.save(client, &plan).await?;
        if !self.no_resolver_test {
            report_unknown_owners(client, &mut plan).await;
        }
        transfer.show_report(&mut plan, &written, &Pending::default(), format)
    }
}

fn resolver_names(plan: &Plan) -> Vec<(String, String)> {
    plan.resolvers.iter().map(|resolver| (resolver.old_name.clone(), resolver.name.clone())).collect()
}

/// Removes everything from the plan that the cluster already has or would reject. Also returns the tokens to disable.
async fn dry_run(
    client: &Client,
    plan: &mut Plan,
    earlier_runs: &EarlierRuns,
    resolvers: &[(String, String)],
) -> anyhow::Result<(Pending, Blockers, Vec<String>)> {
    if !resolvers.is_empty() {
        preflight::list_users(client, plan).await?;
    }
    preflight::try_logins(plan);
    preflight::test_providers(client, plan).await?;
    let (pending, mut blockers) = Box::pin(try_configuration(client, plan, earlier_runs, resolvers)).await?;
    send_tokens(client, plan, MigrationMode::Check).await?;
    let stale = batches::report_stale(client, plan, earlier_runs).await?;
    blockers.missing_names.extend(stale.problems);
    Ok((pending, blockers, stale.used_up))
}

/// For the commands about tokens, which must work even if this fails. The caller first clears the translation's
/// losses from the report, so that only differences from the cluster remain.
pub(super) async fn compare_configuration(
    client: &Client,
    plan: &mut Plan,
    earlier_runs: &EarlierRuns,
) -> Pending {
    match Box::pin(try_configuration(client, plan, earlier_runs, &[])).await {
        Ok((pending, _)) => pending.with_losses(&plan.report),
        Err(error) => Pending::unknown(format!("{error:#}")),
    }
}

async fn try_configuration(
    client: &Client,
    plan: &mut Plan,
    earlier_runs: &EarlierRuns,
    resolvers: &[(String, String)],
) -> anyhow::Result<(Pending, Blockers)> {
    conflicts::skip_existing(client, plan, earlier_runs).await?;
    let operator =
        client.session().context("a migration requires an administrator's login, not an API key")?.user;
    let policies = client.list_policies(&GetPolicy::default()).await?;
    report_passkey_origins(plan, &policies);
    plan.policies.keep_access(&operator, &policies, &mut plan.report);
    let changed = send_policies(client, plan, MigrationMode::Check).await?;
    plan.policies.report_additional(&policies, &mut plan.report);
    let admins = send_admins(client, plan, MigrationMode::Check).await?;
    let mut blockers = preflight::run(client, plan, resolvers).await?;
    for policy in plan.policies.to_request().iter().filter(|policy| changed.contains(&policy.name)) {
        blockers
            .missing_names
            .extend(earlier_runs.removed.iter().filter_map(|removed| removed.policy_problem(policy)));
    }
    Ok((Pending::new(plan, earlier_runs, &changed, &admins), blockers))
}

fn name_if_written(result: &MigrationResult) -> Option<String> {
    matches!(result.outcome, MigrationOutcome::Created | MigrationOutcome::Updated)
        .then(|| result.name.clone())
}

/// Adds a result to the report and returns its name for the summary.
fn record(entry: &mut Entry, result: &MigrationResult) -> &'static str {
    let (name, note) = match result.outcome {
        MigrationOutcome::Created => return "created",
        MigrationOutcome::Updated => return "updated",
        MigrationOutcome::Unchanged => return "unchanged",
        MigrationOutcome::Failed => return "failed",
        MigrationOutcome::ChangedInTessera => ("kept", "changed in Tessera and not overwritten"),
        MigrationOutcome::DeletedInTessera => ("skipped", "deleted in Tessera and not recreated"),
    };
    entry.note(note);
    name
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MigrationMode {
    /// Only reports what a run would do.
    Check,
    Run,
}

async fn send_tokens(client: &Client, plan: &mut Plan, mode: MigrationMode) -> anyhow::Result<TokenCounts> {
    let label = if mode == MigrationMode::Check { "checking" } else { "migrating" };
    let results = batches::send_all(label, &plan.tokens, async |batch| {
        client.run_with_file(&MigrateTokens { dry_run: mode == MigrationMode::Check }, batch).await
    })
    .await?;
    let (mut counts, mut errors) = (TokenCounts::new(), BTreeMap::new());
    for (token, result) in plan.tokens.iter().zip(results) {
        *counts.entry(record(plan.report.entry(Kind::Token, &token.serial), &result)).or_default() += 1;
        errors.extend(result.error.map(|error| (token.serial.clone(), error)));
    }
    plan.reject_tokens(|token, _| errors.remove(&token.serial));
    Ok(counts)
}

/// Returns the names of those that are new or updated.
async fn send_policies(client: &Client, plan: &mut Plan, mode: MigrationMode) -> anyhow::Result<Vec<String>> {
    let mut written = Vec::new();
    for result in client
        .run_with_file(
            &MigratePolicies { dry_run: mode == MigrationMode::Check },
            &plan.policies.to_request(),
        )
        .await?
    {
        written.extend(name_if_written(&result));
        record(plan.report.entry(Kind::Policy, plan.policies.origin(&result.name)), &result);
        if matches!(result.outcome, MigrationOutcome::ChangedInTessera | MigrationOutcome::DeletedInTessera) {
            plan.policies.report_overridden(&result.name, &mut plan.report);
        }
        if let Some(error) = &result.error {
            anyhow::ensure!(
                mode == MigrationMode::Check,
                "failed to write the policies: {}: {error}",
                result.name
            );
            plan.policies.reject(&result.name, error, &mut plan.report);
        }
    }
    Ok(written)
}

/// Returns the names of those that are new or updated.
async fn send_admins(client: &Client, plan: &mut Plan, mode: MigrationMode) -> anyhow::Result<Vec<String>> {
    let mut written = Vec::new();
    for batch in plan.admins.chunks(BATCH_LEN_MAX) {
        for result in client
            .run_with_file(&MigrateAdmins { resolvers: None, dry_run: mode == MigrationMode::Check }, batch)
            .await?
        {
            written.extend(name_if_written(&result));
            let entry = plan.report.entry(Kind::Administrator, &result.name);
            record(entry, &result);
            if let Some(error) = result.error {
                entry.mark_left_out(error);
            }
        }
    }
    Ok(written)
}

/// The old server did not record where passkeys are used, so they work only at origins that are configured.
fn report_passkey_origins(plan: &mut Plan, policies: &[Policy]) {
    let has_origins = policies.iter().any(|policy| policy.active && policy.action.contains("fido2_origins"));
    if !has_origins && plan.tokens.iter().any(|token| token.info.contains_key(CREDENTIAL_ID)) {
        let reason =
            "the old server did not record where passkeys are used; list your login pages in fido2_origins";
        plan.report
            .entry(Kind::Feature, "passkey-origins")
            .mark_left_out(reason)
            .affect(Direction::MayReject, Logins::with_token_types(&["webauthn", "passkey", "fido2"]));
    }
}

/// The migration is complete at this point, so a slow directory only causes a warning.
async fn report_unknown_owners(client: &Client, plan: &mut Plan) {
    let request = ShowRequest { user: Some("/:no user info:/".to_owned()), ..ShowRequest::default() };
    match client.show_tokens(&request).await {
        Ok(page) => {
            let unknown: BTreeSet<String> = page.rows.into_iter().map(|row| row.serial).collect();
            for token in plan.tokens.iter().filter(|token| unknown.contains(&token.serial)) {
                if let Some(owner) = &token.owner {
                    let note = format!(
                        "resolver {} has no user with the owner's ID {}",
                        owner.resolver, owner.user_id
                    );
                    plan.report.entry(Kind::Token, &token.serial).note(note);
                }
            }
        }
        Err(error) => output::note(&format!("warning: failed to look up the owners of the tokens: {error}")),
    }
}
