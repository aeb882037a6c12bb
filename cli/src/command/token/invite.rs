//! `tessera token invite`: create an enrollment link for a user.

use tessera_client::{InviteRequest, UserRef};

use crate::command::prelude::*;
use crate::command::timestamp::format_seconds;

pub(super) const EXAMPLES: &str = "Examples:
  tessera token invite alice --realm demo
  tessera token invite bob --type fido2 --print

The link works once, within 72 hours. A mail filter that opens it does not use it up. Sending a new link or removing \
the token revokes it.";

#[derive(Args, Debug)]
pub(crate) struct Invite {
    /// User's login
    #[arg(value_name = "LOGIN")]
    owner: String,
    /// User's realm [default: the default realm]
    #[arg(long)]
    realm: Option<String>,
    /// Token type
    #[arg(long = "type", value_name = "TYPE", value_parser = ["totp", "hmac", "fido2", "push", "qr"], default_value = "totp")]
    token_type: String,
    /// Token PIN; if omitted, the user chooses one where a policy allows it
    #[arg(long)]
    pin: Option<String>,
    /// Token description
    #[arg(long, value_name = "TEXT")]
    description: Option<String>,
    /// Print the link instead of emailing it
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
        let invitation = client.invite_to_token(&request).await?;
        let (serial, until) = (&invitation.serial, format_seconds(&invitation.expires));
        let link = invitation.sent_to.is_none().then(|| invitation.link.expose());
        let text = match &invitation.sent_to {
            Some(address) => format!("The enrollment link for {serial} was sent to {address}."),
            None => invitation.link.expose().to_owned(),
        };
        output::result(
            format,
            &text,
            &json!({ "serial": serial, "link": link, "expires": invitation.expires, "sent_to": invitation.sent_to }),
        )?;
        output::note(&format!("The link can be used once and expires at {until} UTC."));
        anyhow::ensure!(
            self.print || invitation.sent_to.is_some(),
            "failed to email the link: this requires the user's email address and a working email \
             provider; send the link yourself"
        );
        Ok(())
    }
}
