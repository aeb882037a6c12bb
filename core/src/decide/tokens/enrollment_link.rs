//! Invitations: an administrator prepares a token, which its owner sets up through a link.

use super::link_issuer;
use crate::decide::directory::user::{KnownUser, identify_user};
use crate::decide::enrollment::link::{Invitation, create_link, link_base_url};
use crate::decide::enrollment::pending;
use crate::decide::enrollment::pending::EnrollmentOrigin;
use crate::decide::messages::notifications::compose_link_email;
use crate::decide::messages::outbox::{DeliveryMode, enqueue};
use crate::decide::prelude::*;
use crate::decide::rights::require_enroll_permission;
use crate::decide::stored::tokens::change_token;
use crate::decide::stored::transaction_id::fresh_id;
use crate::settings::branding::mail::MailKind;
use crate::token::init::{Init, SeedSource};

/// Lifetime of an enrollment link created by an administrator, long enough to span a weekend.
const LIFETIME_HOURS: u64 = 72;
/// Token types that users can set up themselves.
pub(crate) const INVITABLE_TYPES: [TokenType; 5] =
    [TokenType::Totp, TokenType::Hmac, TokenType::Fido2, TokenType::Push, TokenType::Qr];

/// `admin/invite`: prepares a token like `admin/init`, but returns a link instead of the seed.
#[derive(Clone, Debug)]
pub struct Invite {
    /// The token to prepare. A user is required, the type defaults to `totp`, and serial and seed are always generated.
    pub token: Init,
    pub send_email: bool,
}

impl Request for Invite {
    type Reply = Invitation;

    fn queue_key(&self) -> Option<String> {
        self.token.queue_key()
    }

    fn on_delivery_failure(reply: Invitation, _: &TransactionId) -> Invitation {
        Invitation { sent_to: None, ..reply }
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Invitation, Stop> {
        let mut token = Init { serial: None, ..self.token.clone() };
        token.token_type.get_or_insert_with(|| TokenType::Totp.name().to_owned());
        token.seed = SeedSource { provided: None, generate: true };
        let token_type = token.requested_type()?;
        let identified = identify_user(cx, &token.user)?;
        require_enroll_permission(cx, token_type, &token.user, &identified, None)?;
        if !INVITABLE_TYPES.contains(&token_type) {
            return Err(Refusal::Unsupported { operation: "invite", token_type: token_type.name() }.into());
        }
        let user = identified.into_new_owner()?.ok_or(Refusal::MissingParameter("user"))?;
        let serial = prepare_token(cx, &token, &user)?;
        link_issuer::record(cx, &serial);
        // Nobody would tell an administrator the random PIN of a policy for all realms.
        if user.is_administrator() && token.pin.is_none() {
            change_token(cx, &serial, |token| token.pin = Pin::Unset);
        }
        let mut invitation = create_link(cx, &user, serial, LIFETIME_HOURS)?;
        let id = fresh_id(cx, 0)?;
        let (challenge, link) = ((&invitation.serial, &id), &invitation.link);
        if self.send_email
            && link_base_url(&cx.view.configuration()).is_ok()
            && let Some(message) =
                compose_link_email(cx, MailKind::Invitation, &user, challenge, link, LIFETIME_HOURS)?
        {
            invitation.sent_to = Some(message.content.to.clone());
            enqueue(cx, message, DeliveryMode::BeforeReply)?;
        }
        Ok(invitation)
    }
}

/// Creates a pending token, which replaces the user's unfinished enrollments.
pub(crate) fn prepare_token(cx: &mut Context<'_>, token: &Init, user: &KnownUser) -> Result<Serial, Stop> {
    pending::discard(cx, user, &EnrollmentOrigin::ALL);
    let serial = token.enroll_for_user(cx, user)?.serial;
    pending::mark_pending(cx, &serial, EnrollmentOrigin::Administrator, &[]);
    Ok(serial)
}
