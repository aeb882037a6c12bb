//! `tessera self-enrollment`: let users enroll their first token in the portal.

use tessera_client::{GetSelfEnrollment, SetSelfEnrollment};

use super::what_changed;
use crate::command::prelude::*;

#[derive(Debug, Subcommand)]
pub(crate) enum SelfEnrollment {
    /// Show whether self-enrollment is on.
    Status,
    /// Let users without a token sign in to the portal with their password and enroll one.
    ///
    /// This sets `selfservice.url` and writes two policies for all realms. `self_enrollment` admits users without a
    /// token, and `self_enrollment_portal` lists what users may do.
    ///
    /// You can narrow their conditions and change the actions of the second. Running the command again keeps those
    /// edits.
    #[command(after_help = "Example:\n  tessera self-enrollment enable --public-url https://otp.example.com")]
    Enable(SetSelfEnrollment),
    /// Require an invitation for the first token, and let enrolled users manage their tokens in the portal.
    ///
    /// This is `enable` without the policy `self_enrollment`: the portal asks for a second factor, and offers a new
    /// phone, passkeys and recovery codes.
    #[command(
        after_help = "Example:\n  tessera self-enrollment invite-only --public-url https://otp.example.com"
    )]
    InviteOnly(SetSelfEnrollment),
    /// Turn self-enrollment off, and leave the rest of the portal as it is.
    ///
    /// This deletes only the policy `self_enrollment`. Open sessions last until they expire.
    Disable,
}

impl SelfEnrollment {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let change = match self {
            Self::Status => None,
            Self::Enable(change) => Some(SetSelfEnrollment { enabled: true, ..change }),
            Self::InviteOnly(change) => Some(SetSelfEnrollment { portal: true, ..change }),
            Self::Disable => Some(SetSelfEnrollment::default()),
        };
        if let Some(change) = change {
            what_changed::in_config(
                client,
                &["settings.selfservice.*", "policies.self_enrollment*"],
                client.run(&change),
            )
            .await?;
        }
        let status = client.run(&GetSelfEnrollment).await?;
        if format == Format::Json {
            return output::json(&status);
        }
        output::line(if status.enabled { "self-enrollment is on" } else { "self-enrollment is off" });
        if status.portal {
            output::line("enrolled users can manage their tokens");
        } else if status.other_policies.is_empty() {
            output::line(
                "to let enrolled users manage their tokens, run: tessera self-enrollment invite-only",
            );
        }
        if let Some(url) = &status.url {
            output::line(&format!("portal: {url}/selfservice/"));
        }
        if let Some(domain) = &status.passkey_domain {
            output::line(&format!("passkey domain: {domain}"));
        } else if status.enabled || status.portal {
            output::line(
                "passkeys are unavailable: --public-url must use HTTPS and a domain name that matches fido2_rp_id",
            );
        }
        if !status.other_policies.is_empty() {
            output::line(&format!(
                "other policies that allow enrollment: {}",
                status.other_policies.join(", ")
            ));
        }
        Ok(())
    }
}
