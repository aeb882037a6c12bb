//! `tessera token invite`: create an enrollment link for a user.

use tessera_client::InviteRequest;

use crate::command::prelude::*;
use crate::command::timestamp::format_seconds;

pub(super) const EXAMPLES: &str = "Examples:
  tessera token invite alice --realm demo
  tessera token invite bob --type fido2 --print

The link works once, within 72 hours. A mail filter that opens it does not use it up. Sending a new link or removing \
the token revokes it.";

pub(super) async fn run(client: &Client, format: Format, request: &InviteRequest) -> anyhow::Result<()> {
    let invitation = client.invite_to_token(request).await?;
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
        !request.send || invitation.sent_to.is_some(),
        "failed to email the link: this requires the user's email address and a working email \
         provider; send the link yourself"
    );
    Ok(())
}
