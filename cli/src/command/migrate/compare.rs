//! `tessera migrate compare`.

use std::collections::BTreeMap;

use tessera_client::migration::{CompareTokens, ComparisonState};
use tessera_core::decide::migration::fields::Field;
use tessera_migrate::report::{Kind, Outcome};

use super::source::Source;
use super::{batches, conflicts, transfer};
use crate::command::prelude::*;

const NOT_COMPARED: [&str; 3] = ["users", "secrets in the configuration", "logins"];

pub(super) async fn run(source: Source, client: &Client, format: Format) -> anyhow::Result<()> {
    let (_, mut plan) = source.read().await?;
    plan.report.keep_only(Kind::Token);
    let earlier_runs = conflicts::resolve_references(client, &mut plan).await?;
    let results = batches::send_all("comparing", &plan.tokens, async |batch| {
        client.run_with_file(&CompareTokens, batch).await
    })
    .await?;
    let count = |state| results.iter().filter(|result| result.state == state).count();
    let (equal, behind) = (count(ComparisonState::Equal), count(ComparisonState::Behind));
    let mut errors = BTreeMap::new();
    for result in results {
        let problem = match result.state {
            ComparisonState::Equal | ComparisonState::Behind => continue,
            ComparisonState::Different => format!("differs in {}", result.differences.join(", ")),
            ComparisonState::Missing => "missing in Tessera".to_owned(),
            ComparisonState::DeletedInTessera => "deleted in Tessera".to_owned(),
            ComparisonState::Failed => result.error.unwrap_or_default(),
        };
        errors.insert(result.serial, problem);
    }
    for token in batches::find_stale(client, &plan.tokens).await? {
        if let Some(reason) = batches::why_not_updated(&token, &earlier_runs) {
            errors.insert(token.serial, reason);
        } else if token.active || !token.single_use {
            errors.insert(token.serial, "deleted or unreadable on the old server".to_owned());
        }
    }
    let left_out = plan.report.count(Kind::Token, Outcome::LeftOut);
    let mut lines: Vec<String> =
        errors.iter().map(|(serial, problem)| format!("{serial}: {problem}")).collect();
    let fields: Vec<&str> = Field::ALL.into_iter().map(Field::name).chain(["counters"]).collect();
    lines.push(format!("compared for each token, after translation: {}", fields.join(", ")));
    lines.push(format!(
        "not compared: {}; `tessera migrate check` lists the known differences",
        NOT_COMPARED.join(", ")
    ));
    lines.push(format!(
        "{equal} equal, {behind} behind the old server, {} different, {left_out} left out",
        errors.len()
    ));
    lines.extend(
        (behind > 0)
            .then(|| "run `tessera migrate sync` again to advance the tokens that are behind".to_owned()),
    );
    let pending = transfer::compare_configuration(client, &mut plan, &earlier_runs).await;
    lines.extend(pending.lines());
    output::print_results(
        format,
        lines,
        &json!({
            "equal": equal, "behind": behind, "left_out": left_out, "errors": errors,
            "compared_token_fields": fields, "not_compared": NOT_COMPARED, "configuration": pending.to_json(),
        }),
    )?;
    anyhow::ensure!(errors.is_empty(), "the tokens of the two servers differ");
    Ok(())
}
