//! `tessera user end-sessions`: signs a user out everywhere.

use clap::Args;
use serde_json::json;
use tessera_client::{Client, EndedSessions, UserRef};

use crate::output::{self, Format};

#[derive(Args, Debug)]
pub(crate) struct EndSessions {
    /// User's login
    #[arg(value_name = "LOGIN")]
    owner: String,
    /// User's realm [default: the default realm]
    #[arg(long)]
    realm: Option<String>,
}

impl EndSessions {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let user = UserRef { login: self.owner, realm: self.realm, resolver: None };
        let EndedSessions { sessions, links, administrator, .. } = client.end_sessions(&user).await?;
        let suffix = if administrator { ", including admin sessions" } else { "" };
        let text = format!(
            "signed out {}{suffix}; portal and OpenID Connect sessions ended: {sessions}",
            user.login
        );
        output::result(
            format,
            &text,
            &json!({ "sessions": sessions, "links": links, "administrator": administrator }),
        )
    }
}
