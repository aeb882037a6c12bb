//! `admin/purge`: removes a token and every kept copy of it.

pub use tessera_proto::PurgeToken;

use super::eligibility::protected_serials;
use crate::decide::prelude::*;
use crate::decide::rights::token_selection::{audit_realms, audit_tokens};
use crate::decide::rights::{granted_realms, permission_denied, require_permission_for_tokens};
use crate::decide::stored::tokens::remove_token;
use crate::decide::tokens::undo_journal::{entries_of, key_of};
use crate::policy::catalogue::admin;

/// A [`PurgeToken`] from a page that showed the token as deleted. It must not hit a token that was restored or enrolled since.
#[derive(Clone, Debug)]
pub struct PurgeDeleted(pub Serial);

impl Request for PurgeDeleted {
    type Reply = ();
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let (serial, exists) = (&self.0, cx.view.token(&self.0).is_some());
        // Its permission check comes first, and a refusal discards its writes.
        PurgeToken { serial: serial.to_string() }.decide(cx)?;
        if exists {
            return Err(Refusal::Conflict(text!(error_token_in_use_again, serial)).into());
        }
        Ok(())
    }
}

impl Request for PurgeToken {
    type Reply = ();
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let serial = Serial::from(required(Some(&self.serial), "serial")?);
        let serials = std::slice::from_ref(&serial);
        cx.audit.serial = serial.as_str().into();
        let exists = cx.view.token(&serial).is_some();
        let entries = entries_of(cx, &serial);
        if exists || entries.is_empty() {
            require_permission_for_tokens(cx, &admin::REMOVE, serials)?;
            cx.existing_token(&serial)?;
        }
        // A removed token with this serial may have been in other realms than the existing one.
        let granted = granted_realms(cx, &[admin::REMOVE.name])?;
        let removed = entries.iter().filter(|entry| entry.action.keeps_seed());
        let last_state = entries.last().filter(|_| !exists);
        if !removed.chain(last_state).all(|entry| granted.covers_token(&entry.token))
            || !protected_serials(cx, &BTreeSet::from([serial.clone()]))?.is_empty()
        {
            return Err(permission_denied(admin::REMOVE.name, &format!("token {serial}")));
        }
        cx.intent = Intent::Removal;
        audit_tokens(cx, serials)?;
        match last_state {
            Some(entry) => audit_realms(&mut cx.audit, &entry.token),
            None => remove_token(cx, &serial),
        }
        for entry in &entries {
            cx.view.delete(key_of(entry));
        }
        cx.audit.success = true;
        Ok(())
    }
}
