//! `tessera user end-sessions`: signs a user out everywhere.

use clap::Args;
use serde_json::json;
use tessera_client::{Client, UserRef};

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
        let ended = client.end_sessions(&user).await?;
        let suffix = if ended.administrator { ", including admin sessions" } else { "" };
        let text = format!(
            "signed out {}{suffix}; portal and OpenID Connect sessions ended: {}",
            user.login, ended.sessions
        );
        output::result(format, &text, &json!(ended))
    }
}
