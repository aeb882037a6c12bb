//! Prints how a command changed tokens.

use tessera_client::{ShowRequest, TokenRow, TokenSelector};

use super::list::info_fields;
use crate::command::prelude::*;
use crate::command::what_changed::{self, Snapshot};

/// Maximum number of tokens that are compared.
const TOKENS_MAX: u8 = 20;

/// Runs `change` and prints its effect on the selected tokens. `secrets` names the secrets that it sets.
pub(super) async fn track<T>(
    client: &Client,
    selectors: &[TokenSelector],
    secrets: &[&str],
    change: impl Future<Output = Result<T, ClientError>>,
) -> Result<T, ClientError> {
    Box::pin(what_changed::between_reads(async || snapshot(client, selectors).await, secrets, change)).await
}

pub(super) fn note_if_truncated(changed: usize) {
    if changed > TOKENS_MAX.into() {
        output::note(&format!("changes are shown only for the first {TOKENS_MAX} tokens"));
    }
}

async fn snapshot(client: &Client, selectors: &[TokenSelector]) -> Result<Snapshot, ClientError> {
    let mut snapshot = Snapshot::new();
    for selector in selectors.iter().take(TOKENS_MAX.into()) {
        let rows = match &selector.serial {
            Some(serial) => {
                let request = ShowRequest {
                    serial: Some(serial.clone()),
                    sort_by: Some("TokenSerialnumber".to_owned()),
                    page: Some(1),
                    page_size: Some(TOKENS_MAX.into()),
                    ..ShowRequest::default()
                };
                let mut rows = client.show_tokens(&request).await?.rows;
                rows.retain(|row| serial.contains('*') || row.serial == *serial);
                rows
            }
            None => client.selected_tokens(selector).await?,
        };
        let rows = rows.iter().take(TOKENS_MAX.into());
        snapshot.extend(rows.map(|row| (format!("token {}", row.serial), fields(row).collect())));
    }
    Ok(snapshot)
}

/// Returns the fields that commands set, under their names in `token show`.
fn fields(token: &TokenRow) -> impl Iterator<Item = (String, String)> {
    let fields = [
        ("type", token.token_type.clone()),
        ("description", token.description.clone()),
        ("owner", token.login.clone()),
        ("resolver", token.resolver.clone()),
        ("realms", token.realms.join(", ")),
        ("active", token.active.to_string()),
        ("digits", token.digits.to_string()),
        ("fail_count_max", token.fail_count_max.to_string()),
        ("count_window", token.count_window.to_string()),
        ("sync_window", token.sync_window.to_string()),
    ];
    let info = info_fields(token).into_iter().map(|(name, value)| (name, output::to_plain_text(&value)));
    fields
        .into_iter()
        .map(|(name, value)| (name.to_owned(), value))
        .chain(info)
        .filter(|(_, value)| !value.is_empty())
}
