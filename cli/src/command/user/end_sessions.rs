//! `tessera user end-sessions`: signs a user out everywhere.

use serde_json::json;
use tessera_client::Client;
use tessera_client::EndSessions;

use crate::output::{self, Format};

pub(super) async fn run(request: &EndSessions, client: &Client, format: Format) -> anyhow::Result<()> {
    let ended = client.run(request).await?;
    let suffix = if ended.administrator { ", including admin sessions" } else { "" };
    let text = format!(
        "signed out {}{suffix}; portal and OpenID Connect sessions ended: {}",
        request.user.login, ended.sessions
    );
    output::result(format, &text, &json!(ended))
}
