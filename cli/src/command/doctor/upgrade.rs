//! `tessera doctor --upgrade`: lists the upgrade steps that apply to a cluster.
//!
//! The program evaluates the steps itself, because operators need them while the nodes still run the old version.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Context as _;
use serde::Serialize;
use serde_json::json;
use tessera_client::{Client, ErrorKind};
use tessera_core::decide::system::doctor::Finding;
use tessera_core::record::{FORMAT_LEVEL, Feature};
use tessera_core::settings::REVIEWED_LEVEL_KEY;

use super::catalogue::{Phase, Release, Step};
use super::condition::Condition;
use super::inventory::Inventory;
use crate::output::{self, Format};

const VERSION: &str = env!("CARGO_PKG_VERSION");
const UNDETECTED: &str = "failed to detect the starting version (you can name it with --from)";
const TEXT_WIDTH_MAX: usize = 120;
const PRINTED_OBJECTS_MAX: usize = 5;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Status {
    Applies,
    CheckYourself,
    NotApplicable,
}

#[derive(Debug, Serialize)]
struct CheckedStep {
    #[serde(flatten)]
    step: Step,
    status: Status,
    /// The objects that make the step apply.
    found: BTreeSet<String>,
    /// Why conditions could not be decided.
    unknown: BTreeSet<String>,
}

impl CheckedStep {
    fn new(step: Step, cluster: &Inventory) -> Self {
        let (mut found, mut unknown) = (BTreeSet::new(), BTreeSet::new());
        for condition in &step.when {
            match condition.matches(cluster) {
                Ok(objects) => found.extend(objects),
                Err(reason) => unknown.extend([reason]),
            }
        }
        let status = if step.when.is_empty() || !found.is_empty() {
            Status::Applies
        } else if unknown.is_empty() {
            Status::NotApplicable
        } else {
            Status::CheckYourself
        };
        Self { step, status, found, unknown }
    }

    fn print(&self, with_text: bool) {
        print_wrapped(2, &format!("{}: {}", self.step.id, self.step.summary));
        if !with_text {
            return;
        }
        print_wrapped(4, &self.step.text);
        if !self.found.is_empty() {
            let mut names: Vec<String> = self.found.iter().take(PRINTED_OBJECTS_MAX).cloned().collect();
            let rest = self.found.len() - names.len();
            names.extend((rest > 0).then(|| format!("and {rest} more")));
            print_wrapped(4, &format!("Found: {}", names.join(", ")));
        }
        if let Some(page) = &self.step.see {
            print_wrapped(4, &format!("See docs/{page}"));
        }
    }
}

pub(super) async fn report(
    client: &Client,
    from: Option<Release>,
    full: bool,
    format: Format,
) -> anyhow::Result<()> {
    let level = match client.cluster_status().await {
        Ok(status) => status.format_level.and_then(|level| u32::try_from(level).ok()),
        Err(error) if matches!(error.kind(), Some(ErrorKind::Unauthenticated | ErrorKind::Unavailable)) => {
            return Err(error.into());
        }
        Err(_) if from.is_some() => None,
        Err(error) => return Err(error).context(UNDETECTED),
    };
    anyhow::ensure!(
        level.is_none_or(|level| level <= FORMAT_LEVEL),
        "the cluster is newer than this program; use the program of the version that you upgrade to"
    );
    let from = match from {
        Some(release) => Some(release),
        None => starting_level(client, level).await.context(UNDETECTED)?.and_then(Release::at_level),
    };
    let steps = match from {
        Some(release) => check_steps(client, release, level).await?,
        None => Vec::new(),
    };
    match (format, from) {
        (Format::Json, _) => output::json(
            &json!({ "from": from.map(Release::name), "to": VERSION, "format_level": level, "steps": steps }),
        )?,
        (Format::Text, Some(release)) => print_steps(release, &steps, full),
        (Format::Text, None) => {
            output::line("no upgrade awaits review; to list the steps of an earlier one, pass --from");
        }
    }
    Ok(())
}

/// Returns the format level that the unreviewed upgrade starts from, if there is one.
async fn starting_level(client: &Client, active: Option<u32>) -> anyhow::Result<Option<u32>> {
    let active = active.context("the server reports no format level")?;
    let code = Finding::UpgradeSteps(active).code();
    if active < Feature::RecordedRises.level() {
        // A new cluster stays at level 1 until all its members answer, but is marked as reviewed. Its doctor must agree,
        // because 0.1.0 stores any value.
        let is_new = active == 1
            && client.config_entry(REVIEWED_LEVEL_KEY).await? == Some(FORMAT_LEVEL.to_string())
            && client
                .doctor()
                .await
                .is_ok_and(|report| report.findings.iter().all(|finding| finding.code != code));
        return Ok((!is_new).then_some(active));
    }
    let findings = client.doctor().await?.findings;
    let Some(finding) = findings.iter().find(|finding| finding.code == code) else {
        return Ok((active < FORMAT_LEVEL).then_some(active));
    };
    let level = finding.names.first().and_then(|name| name.parse::<u32>().ok());
    level.map(Some).context("the doctor's finding names no format level")
}

async fn check_steps(client: &Client, from: Release, level: Option<u32>) -> anyhow::Result<Vec<CheckedStep>> {
    let steps = from.steps_to_current()?;
    let mut token_types: Vec<&str> =
        steps.iter().flat_map(|step| &step.when).filter_map(Condition::token_type).collect();
    token_types.sort_unstable();
    token_types.dedup();
    let cluster = Inventory::read(client, level, &token_types).await;
    Ok(steps.into_iter().map(|step| CheckedStep::new(step, &cluster)).collect())
}

fn print_steps(from: Release, steps: &[CheckedStep], full: bool) {
    output::line(&format!("Upgrade from {} to {VERSION}", from.name()));
    let with_status = |status: Status| steps.iter().filter(move |checked| checked.status == status);
    for phase in Phase::ALL {
        output::line("");
        output::line(&phase.title().to_uppercase());
        for checked in with_status(Status::Applies).filter(|checked| checked.step.phase == phase) {
            output::line("");
            checked.print(true);
        }
        let mut by_reason: BTreeMap<String, Vec<&CheckedStep>> = BTreeMap::new();
        for checked in with_status(Status::CheckYourself).filter(|checked| checked.step.phase == phase) {
            let reasons: Vec<&str> = checked.unknown.iter().map(String::as_str).collect();
            by_reason.entry(reasons.join("; ")).or_default().push(checked);
        }
        for (reason, group) in by_reason {
            output::line("");
            print_wrapped(0, &format!("Check yourself ({reason}):"));
            group.iter().for_each(|checked| checked.print(full));
        }
    }
    let [applies, unknown, omitted] = [Status::Applies, Status::CheckYourself, Status::NotApplicable]
        .map(|status| with_status(status).count());
    let hint = if full { "" } else { " (--full prints their text)" };
    output::line("");
    output::line(&format!(
        "{applies} steps apply, {unknown} to check yourself{hint}, {omitted} not applicable"
    ));
    output::line(&format!("When all are done: tessera config set {REVIEWED_LEVEL_KEY} {FORMAT_LEVEL}"));
}

fn print_wrapped(indent: usize, text: &str) {
    let width = output::terminal_width().unwrap_or(TEXT_WIDTH_MAX).min(TEXT_WIDTH_MAX);
    for line in output::wrap(text, width.saturating_sub(indent)) {
        output::line(&format!("{:indent$}{line}", ""));
    }
}
