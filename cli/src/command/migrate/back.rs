//! `tessera migrate back`.

use std::collections::BTreeMap;

use tessera_client::migration::{TokenChange, TokenOrigin};
use tessera_core::decide::migration::source::SourceToken;

use super::batches;
use super::clients::{self, APPLICATION};
use super::source::Source;
use crate::command::prelude::*;

#[derive(Args, Debug)]
pub(crate) struct Back {
    #[command(flatten)]
    source: Source,
    /// File for the SQL statements, which you then run on the old database
    #[arg(long, value_name = "FILE", value_parser = output::file())]
    sql: PathBuf,
}

impl Back {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let (_, plan) = self.source.read().await?;
        let old_tokens: BTreeMap<_, _> = plan.tokens.iter().map(|token| (&token.serial, token)).collect();
        let (mut counters, mut tan_lists, mut manual) = (Vec::new(), Vec::new(), BTreeMap::new());
        let visit = |token: TokenChange| {
            let old = old_tokens.get(&token.serial).copied();
            if token.origin == TokenOrigin::Migrated && !token.reenrolled {
                counters.extend(old.and_then(|old| plan.counters.advance_sql(old, token.next_counter)));
            }
            if token.origin != TokenOrigin::New {
                tan_lists.extend(
                    old.and_then(|old| plan.counters.delete_used_tans(old, &token.unused_code_salts)),
                );
            }
            manual.extend(manual_step(&token, old).map(|step| (token.serial, step)));
        };
        batches::for_each_change(client, visit).await?;
        std::fs::write(&self.sql, format!("BEGIN;\n{}{}COMMIT;\n", counters.concat(), tan_lists.concat()))
            .with_context(|| format!("failed to write {}", self.sql.display()))?;
        let mut lines = vec![
            format!("counters to raise with {}: {}", self.sql.display(), counters.len()),
            format!("TAN lists to shorten: {}", tan_lists.len()),
        ];
        lines.extend((!manual.is_empty()).then(|| "The statements do not cover these changes:".to_owned()));
        lines.extend(manual.iter().map(|(serial, step)| format!("  {serial}: {step}")));
        if clients::applications(client).await?.iter().any(|found| found.name == APPLICATION && found.enabled)
        {
            lines.push(format!(
                "Tessera still accepts logins at the application {APPLICATION}; disable or remove it."
            ));
        }
        let summary = json!({ "counters": counters.len(), "tan_lists": tan_lists.len(), "changes": manual });
        output::print_results(format, lines, &summary)
    }
}

/// Describes the changes that the operator has to repeat on the old server.
fn manual_step(token: &TokenChange, old: Option<&SourceToken>) -> Option<String> {
    let old = match (token.origin, old) {
        (TokenOrigin::Migrated, Some(old)) if !token.reenrolled => old,
        (TokenOrigin::Deleted, _) => return old.map(|_| "deleted in Tessera".to_owned()),
        (TokenOrigin::Migrated, None) => return Some("missing on the old server".to_owned()),
        (TokenOrigin::Migrated | TokenOrigin::New, _) => return Some("enrolled in Tessera".to_owned()),
    };
    let mut steps: Vec<String> = token.changed.iter().map(|field| format!("{field} changed")).collect();
    let has_new_logins = token.count_auth_success.unwrap_or(0) > old.usage.count_auth_success.unwrap_or(0);
    if has_new_logins && old.info.contains_key("count_auth_success_max") {
        steps.push("logins in Tessera do not count toward the old server's usage limit".to_owned());
    }
    (!steps.is_empty()).then(|| steps.join(", "))
}
