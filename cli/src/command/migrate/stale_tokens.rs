//! Migrated tokens that have since been deleted on the old server.

use std::collections::BTreeSet;

use tessera_client::migration::{MigratedToken, TokenChange, TokenOrigin};
use tessera_client::{Client, ClientError, TokenSelector};
use tessera_migrate::Plan;
use tessera_migrate::report::{Direction, Kind, Logins};

use super::batches::for_each_change;

/// Returns the migrated tokens that are no longer among the old server's `tokens`.
pub(super) async fn find(client: &Client, tokens: &[MigratedToken]) -> Result<Vec<TokenChange>, ClientError> {
    let current: BTreeSet<&str> = tokens.iter().map(|token| token.serial.as_str()).collect();
    let mut stale = Vec::new();
    let collect = |token: TokenChange| {
        if token.origin == TokenOrigin::Migrated
            && !token.reenrolled
            && !current.contains(token.serial.as_str())
        {
            stale.push(token);
        }
    };
    for_each_change(client, collect).await?;
    Ok(stale)
}

/// Reports the tokens that the old server no longer has. Returns those that must be disabled, because the old server
/// deletes a single-use token when it is used.
pub(super) async fn report(client: &Client, plan: &mut Plan) -> anyhow::Result<Vec<String>> {
    let mut used_up = Vec::new();
    for token in find(client, &plan.tokens).await? {
        let entry = plan.report.entry(Kind::Token, &token.serial);
        if !token.single_use {
            let reason = "deleted or unusable on the old server, but Tessera still has its copy; see `tessera token remove`";
            entry.mark_left_out(reason).affect(Direction::MayAccept, Logins::with_token(&token.serial, None));
        } else if token.active {
            entry.note("this single-use token is gone from the old server, so Tessera disables its copy");
            used_up.push(token.serial);
        }
    }
    Ok(used_up)
}

pub(super) async fn disable(client: &Client, serials: Vec<String>) -> anyhow::Result<()> {
    for serial in serials {
        client.disable_tokens(&TokenSelector::serial(serial)).await?;
    }
    Ok(())
}
