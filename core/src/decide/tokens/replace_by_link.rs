//! Replaces a lost token with an enrollment link.

use super::enrollment_link::Invite;
use super::lost_device;
use super::losttoken::copy_pin;
use crate::decide::directory::user::UserParams;
use crate::decide::enrollment::link::Invitation;
use crate::decide::person::factor::is_lost;
use crate::decide::policy_lookup::resolve_owner_or_fail;
use crate::decide::prelude::*;
use crate::decide::rights::reach::Reach;
use crate::decide::rights::token_selection::audit_serials;
use crate::decide::rights::{granted_realms, require_permission_for_tokens};
use crate::decide::stored::tokens::change_token;
use crate::policy::catalogue::admin;
use crate::token::init::Init;

/// Disables a lost token and sends its owner a link for a new token with the same PIN.
#[derive(Clone, Debug)]
pub struct ReplaceByLink {
    pub serial: Serial,
    /// The owner's other tokens on the same device.
    pub also: Vec<Serial>,
}

impl Request for ReplaceByLink {
    type Reply = Invitation;

    fn on_delivery_failure(reply: Invitation, id: &TransactionId) -> Invitation {
        Invite::on_delivery_failure(reply, id)
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Invitation, Stop> {
        let serial = &self.serial;
        require_permission_for_tokens(cx, &admin::LOST_TOKEN, std::slice::from_ref(serial))?;
        let lost = cx.existing_token(serial)?;
        let owner = resolve_owner_or_fail(cx, &lost)?
            .ok_or_else(|| Refusal::Unavailable(text!(error_failed_look_up_owner, serial)))?;
        let reach = Reach::of(&lost);
        // The replacement takes the lost token's place and PIN.
        reach.require(admin::LOST_TOKEN.name, &granted_realms(cx, &[admin::LOST_TOKEN.name])?, serial)?;
        if !reach.contains(&owner.realm) {
            let problem = text!(error_token_serial_in_none, serial);
            return Err(Refusal::Conflict(problem).into());
        }
        let mut serials = lost_device::revoke_all(cx, serial, &self.also)?;

        let keeps_type = matches!(lost.token_type, TokenType::Fido2 | TokenType::Push | TokenType::Qr);
        let user = UserParams {
            user: owner.login,
            realm: Some(owner.realm.to_string()),
            res_conf: Some(name_of(&owner.owner.resolver).to_owned()),
        };
        let token = Init {
            user,
            token_type: keeps_type.then(|| lost.token_type.name().to_owned()),
            ..Init::default()
        };
        // Lost tokens, including those of earlier losses, must not count towards the owner's token limit.
        let owned = cx.view.owned_tokens(&owner.owner);
        let uncounted: Vec<_> = owned.filter(|(_, token)| is_lost(token)).map(|(other, _)| other).collect();
        for other in &uncounted {
            change_token(cx, other, |token| token.owner = None);
        }
        let invitation = Invite { token, send_email: true }.decide(cx)?;
        for other in &uncounted {
            change_token(cx, other, |token| token.owner = Some(owner.owner.clone()));
        }
        // Copy the old PIN, unless a policy has already set a random one. Never copy the PIN of a `spass` token,
        // because that PIN is the secret that was lost.
        let has_pin = cx.view.token(&invitation.serial).is_some_and(|token| token.pin != Pin::Unset);
        if !has_pin && lost.token_type != TokenType::Spass {
            let pin = copy_pin(cx, serial, &lost, &invitation.serial)?;
            change_token(cx, &invitation.serial, |token| token.pin = pin);
        }
        cx.intent = Intent::Replacement(serial.clone());
        serials.push(invitation.serial.clone());
        audit_serials(cx, &serials);
        Ok(invitation)
    }
}
