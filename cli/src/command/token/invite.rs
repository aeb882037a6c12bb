//! `tessera token invite`: a link by which somebody sets up a token.

use clap::Args;
use serde_json::json;
use tessera_client::{Client, InviteRequest, Secret, UserRef};

use crate::command::moment::shown_to_the_second;
use crate::output::{self, Format};

/// Shown by `--help`.
pub(super) const EXAMPLES: &str = "Examples:
  tessera token invite alice --realm demo
  tessera token invite bob --type fido2 --print";

#[derive(Args, Debug)]
pub(crate) struct Invite {
    /// Login of the user
    #[arg(value_name = "LOGIN")]
    owner: String,
    /// The user's realm; the default realm if not given
    #[arg(long)]
    realm: Option<String>,
    /// Type of the token
    #[arg(long = "type", value_name = "TYPE", value_parser = ["totp", "hmac", "fido2", "push", "qr"], default_value = "totp")]
    token_type: String,
    /// Its PIN; without one the user chooses it, if a policy lets them
    #[arg(long)]
    pin: Option<String>,
    /// Its description
    #[arg(long, value_name = "TEXT")]
    description: Option<String>,
    /// Prints the link instead of sending it by e-mail
    #[arg(long)]
    print: bool,
}

impl Invite {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let request = InviteRequest {
            user: UserRef { login: self.owner, realm: self.realm, resolver: None },
            token_type: Some(self.token_type),
            pin: self.pin.map(Secret::new),
            description: self.description,
            send: !self.print,
        };
        let made = client.invite_to_token(&request).await?;
        let (serial, until) = (&made.serial, shown_to_the_second(&made.expires));
        let link = made.sent_to.is_none().then(|| made.link.expose());
        let text = match &made.sent_to {
            Some(address) => format!("The link to {serial} was sent to {address}."),
            None => made.link.expose().to_owned(),
        };
        output::result(
            format,
            &text,
            &json!({ "serial": serial, "link": link, "expires": made.expires, "sent_to": made.sent_to }),
        )?;
        output::note(&format!("It works once, until {until}."));
        anyhow::ensure!(
            self.print || made.sent_to.is_some(),
            "the link was not sent: that needs the user's address and an email provider that works; pass it on yourself"
        );
        Ok(())
    }
}
