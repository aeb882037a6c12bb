//! Removing, enabling, disabling, assigning and resetting tokens.

use crate::decide::person::factor::is_unverified;

use crate::decide::directory::known_logins::{last_known_login, record_token_login};
use crate::decide::stored::message_quota::Quota;
use crate::decide::stored::tokens::{change_token, clear_failures, remove_token};

use super::revocation::user::revoke_access;
use super::revocation::{allow_pairing, revoke_inactive};
use super::undo_journal;
use crate::decide::directory::subject;
use crate::decide::directory::user::{UserParams, UserResolution, identify_user, queue_key, tokens_of};
use crate::decide::enrollment::pending::activate;
use crate::decide::enrollment::policies::{
    EnrollmentScope, PinStorage, check_enable_limits, check_owner_limits, check_realm_limits, random_pin,
    stored_pin,
};
use crate::decide::person::factor::is_lost;
use crate::decide::person::{departure, required};
use crate::decide::pin::{store_device_pin, store_pin};
use crate::decide::policy_lookup::resolve_owner;
use crate::decide::prelude::*;
use crate::decide::rights::token_selection::{
    ChangeCount, ChangesTokens, Selection, UserChange, audit_serials, audit_tokens,
};
use crate::decide::rights::{
    permitted_token, require_permission_for_selection, require_permission_for_tokens,
    require_smart_card_access, require_user,
};
use crate::policy::catalogue::{Action, admin};
use crate::record::UndoAction;
use crate::token::init::CardPins;

/// `admin/remove`: removes tokens along with their usage records and challenges.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Remove {
    /// Serials, without wildcards.
    pub serials: Vec<String>,
    /// Removes this user's tokens as well, ends the user's sessions and invalidates their enrollment links.
    pub user: UserParams,
}

/// `admin/enable` and `admin/disable`. The count includes tokens that were already in that state.
///
/// Disabling by user also ends all of the user's sessions and invalidates their enrollment links, even if the user has
/// no tokens. A lost token, or one that its owner is still setting up, is enabled only by its exact serial.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SetActive {
    pub selection: Selection,
    pub active: bool,
}

/// `admin/assign`: assigns tokens to a user. If no user is given, the tokens lose their owner and realms. If no serial
/// is given, nothing happens.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Assign {
    /// Serials, without wildcards.
    pub serials: Vec<String>,
    pub user: UserParams,
    pub pin: Option<SecretText>,
}

/// Like [`Assign`], but takes no token from another user.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AssignUnowned(pub Assign);

/// `admin/unassign`: removes a token's owner; the token stays in its realms.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Unassign {
    pub serial: Option<String>,
    /// The new OTP PIN. If `None`, the PIN is unchanged.
    pub pin: Option<SecretText>,
}

/// `admin/reset`: sets the fail counter to 0.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reset {
    pub selection: Selection,
}

/// `admin/setPin`: sets the device PIN of token types that have one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SetPin {
    pub serial: Option<String>,
    /// The `userpin` parameter and, for smart cards, `sopin`.
    pub pins: CardPins,
}

impl Request for Remove {
    type Reply = ChangeCount;

    fn queue_key(&self) -> Option<String> {
        queue_key_for(&self.user, &self.serials)
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<ChangeCount, Stop> {
        if self.serials.is_empty() && self.user.user.is_empty() {
            return Err(Refusal::MissingParameter("user or serial").into());
        }
        require_permission_for_tokens(cx, &admin::REMOVE, &to_serials(&self.serials))?;
        let mut serials = existing_serials(cx, &self.serials)?;
        let user = identify_user(cx, &self.user)?;
        if user != UserResolution::NoUser {
            require_user(cx, &admin::REMOVE, &self.user, &user)?;
        }
        let user = user.into_known_user()?;
        if let Some(user) = &user {
            serials.extend(tokens_of(cx, user));
        }
        serials.sort_unstable();
        serials.dedup();
        audit_tokens(cx, &serials)?;
        for serial in &serials {
            remove_token(cx, serial);
        }
        cx.intent = Intent::Removal;
        undo_journal::record_with_invitations(cx, UndoAction::Remove, &serials);
        cx.audit.success = !serials.is_empty();
        let mut user_change = None;
        if let Some(user) = &user {
            user_change = required::reset(cx, user)?.then_some(UserChange::RequirementLifted);
            revoke_access(cx, user)?;
        }
        let selection = Selection { user: self.user.clone(), ..Selection::default() };
        cx.audit.success |= user_change.is_some();
        Ok(ChangeCount { user_change, ..selection.count(serials.len()) })
    }
}

/// Returns the queue key of the user, or of the token if there is exactly one.
fn queue_key_for(user: &UserParams, serials: &[String]) -> Option<String> {
    match serials {
        [] => Some(queue_key(user, None)),
        [serial] if user.user.is_empty() => Some(queue_key(user, Some(serial))),
        _ => None,
    }
}

fn to_serials(serials: &[String]) -> Vec<Serial> {
    serials.iter().map(|serial| Serial::from(serial.as_str())).collect()
}

fn existing_serials(cx: &mut Context<'_>, serials: &[String]) -> Result<Vec<Serial>, Refusal> {
    to_serials(serials).into_iter().map(|serial| cx.existing_token(&serial).map(|_| serial)).collect()
}

impl ChangesTokens for SetActive {
    fn actions(&self) -> Vec<&'static Action<bool>> {
        vec![if self.active { &admin::ENABLE } else { &admin::DISABLE }]
    }
}

impl ChangesTokens for Reset {
    fn actions(&self) -> Vec<&'static Action<bool>> {
        vec![&admin::RESET]
    }
}

impl Request for SetActive {
    type Reply = ChangeCount;
    /// A wildcard requires a token scan.
    const NEEDS_READ_BARRIER: bool = true;

    fn queue_key(&self) -> Option<String> {
        self.selection.queue_key()
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<ChangeCount, Stop> {
        let action = if self.active { &admin::ENABLE } else { &admin::DISABLE };
        let selected = self.selection.resolve(cx)?;
        require_permission_for_selection(cx, action, &self.selection, &selected)?;
        if let Some(serial) = self.selection.exact_serial()
            && self.active
        {
            cx.existing_token(&serial.into())?;
        }
        let mut serials = selected.serials;
        if self.active {
            if self.selection.exact_serial().is_none() {
                skip_tokens(cx, &mut serials, "lost", is_lost);
                skip_tokens(cx, &mut serials, "unfinished", |token| is_unverified(&token.info));
            }
            check_enable_limits(cx, &serials)?;
        } else {
            undo_journal::record_repeated_disable(cx, &serials);
            revoke_inactive(cx, &serials)?;
        }
        for serial in &serials {
            change_token(cx, serial, if self.active { enable } else { disable });
        }
        if !self.active {
            undo_journal::record_with_invitations(cx, UndoAction::Disable, &serials);
        }
        cx.audit.success = !serials.is_empty();
        let mut user_change = None;
        if let UserResolution::Known(user) = &selected.user
            && self.selection.serial_pattern().is_none()
        {
            let change = if self.active { UserChange::Unblocked } else { UserChange::Blocked };
            user_change = required::block_forwarding(cx, user, !self.active)?.then_some(change);
            if !self.active {
                revoke_access(cx, user)?;
            }
        }
        cx.audit.success |= user_change.is_some();
        Ok(ChangeCount { user_change, ..self.selection.count(serials.len()) })
    }
}

fn skip_tokens(cx: &mut Context<'_>, serials: &mut Vec<Serial>, kind: &str, is_kind: fn(&TokenV1) -> bool) {
    let selected = serials.len();
    serials.retain(|serial| !cx.view.token(serial).is_some_and(|token| is_kind(&token)));
    if serials.len() < selected {
        audit_serials(cx, serials);
        cx.note(&format!("{kind} tokens left disabled: {}", selected - serials.len()));
    }
}

fn enable(token: &mut TokenV1) {
    allow_pairing(token);
    activate(token);
}

fn disable(token: &mut TokenV1) {
    token.active = false;
}

impl Request for Assign {
    /// The number of serials in the request.
    type Reply = u32;

    fn queue_key(&self) -> Option<String> {
        queue_key_for(&self.user, &self.serials)
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<u32, Stop> {
        if self.serials.is_empty() {
            cx.audit.success = true;
            return Ok(0);
        }
        let user = identify_user(cx, &self.user)?;
        require_permission_for_tokens(cx, &admin::ASSIGN, &to_serials(&self.serials))?;
        if user != UserResolution::NoUser {
            require_user(cx, &admin::ASSIGN, &self.user, &user)?;
        }
        let owner = user.into_new_owner()?;
        let serials = existing_serials(cx, &self.serials)?;
        audit_tokens(cx, &serials)?;
        let realms: Vec<RealmName> = owner.iter().map(|user| user.realm.clone()).collect();
        let policy_scope = EnrollmentScope::new(cx, owner.as_ref(), &self.user);
        check_assignment_limits(cx, &policy_scope, &serials, &realms)?;
        for serial in &serials {
            let given = random_pin(cx, &policy_scope)?.or_else(|| self.pin.clone());
            let storage = PinStorage { reversible: false, realms: &realms };
            let pin = given.map(|pin| stored_pin(cx, &policy_scope, serial, &pin, storage)).transpose()?;
            change_token(cx, serial, |token| {
                token.owner = owner.as_ref().map(|user| user.owner.clone());
                token.realms.clone_from(&realms);
                token.pin = pin.unwrap_or_else(|| token.pin.clone());
            });
            clear_failures(cx, serial);
            // Giving the token to the next holder of its owner's ID may leave it unchanged.
            if let Some(user) = &owner {
                departure::end(cx, serial);
                record_token_login(cx, serial, &user.login);
            }
        }
        match &owner {
            Some(user) => subject::follow_assignment(cx, user),
            None => cx.intent = Intent::Removal,
        }
        undo_journal::record(cx, UndoAction::Reassign);
        cx.audit.success = true;
        Ok(u32::try_from(serials.len()).unwrap_or(u32::MAX))
    }
}

impl Request for AssignUnowned {
    type Reply = u32;

    fn queue_key(&self) -> Option<String> {
        self.0.queue_key()
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<u32, Stop> {
        let serials = to_serials(&self.0.serials);
        // Only someone who may reassign the token learns whose it is.
        require_permission_for_tokens(cx, &admin::ASSIGN, &serials)?;
        let user = identify_user(cx, &self.0.user)?;
        for serial in &serials {
            let token = cx.existing_token(serial)?;
            let Some(owner) = &token.owner else { continue };
            if let UserResolution::Known(user) = &user
                && user.matches_owner(owner)
                && departure::find(cx, serial, Some(&user.entry)).is_none()
            {
                continue;
            }
            let login = match last_known_login(cx, serial) {
                Some(login) => login,
                None => resolve_owner(cx, &token)?.map_or("another user".to_owned(), |owner| owner.login),
            };
            let problem = text!(error_token_serial_belongs_login, serial, login);
            return Err(Refusal::Conflict(problem).into());
        }
        self.0.decide(cx)
    }
}

/// Checks that the assignment stays within the token limits of the new owner and realms.
pub(crate) fn check_assignment_limits(
    cx: &mut Context<'_>,
    policy_scope: &EnrollmentScope,
    serials: &[Serial],
    realms: &[RealmName],
) -> Result<(), Stop> {
    let mut incoming = BTreeMap::new();
    let mut active = BTreeSet::new();
    for serial in serials {
        let Some(token) = cx.view.token(serial) else { continue };
        incoming.insert(serial.clone(), token.token_type);
        if token.active {
            active.insert(serial.clone());
        }
    }
    check_owner_limits(cx, policy_scope, &incoming)?;
    check_realm_limits(cx, policy_scope, &active, realms)
}

impl Request for Unassign {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let serial = Serial::from(required(self.serial.as_deref(), "serial")?);
        permitted_token(cx, &admin::UNASSIGN, &serial)?;
        let pin = self.pin.as_ref().map(|pin| store_pin(cx, &serial, pin.expose(), false)).transpose()?;
        change_token(cx, &serial, |token| {
            token.owner = None;
            token.pin = pin.unwrap_or_else(|| token.pin.clone());
        });
        clear_failures(cx, &serial);
        cx.intent = Intent::Removal;
        undo_journal::record_with_invitations(cx, UndoAction::Unassign, &[serial]);
        cx.audit.success = true;
        Ok(())
    }
}

impl Request for Reset {
    type Reply = ChangeCount;
    /// A wildcard serial requires a scan of the tokens, which must see the latest state.
    const NEEDS_READ_BARRIER: bool = true;

    fn queue_key(&self) -> Option<String> {
        self.selection.queue_key()
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<ChangeCount, Stop> {
        let selected = self.selection.resolve(cx)?;
        require_permission_for_selection(cx, &admin::RESET, &self.selection, &selected)?;
        let serials = selected.serials;
        for serial in &serials {
            clear_failures(cx, serial);
            if let Some(token) = cx.view.token(serial) {
                Quota::for_token(serial, &token).reset(cx);
            }
        }
        cx.audit.success = !serials.is_empty();
        Ok(self.selection.count(serials.len()))
    }
}

/// Returns the permission specific to a token type's device PIN, if there is one.
fn device_pin_right(token_type: TokenType) -> Option<&'static Action<bool>> {
    let rights = [(TokenType::Motp, &admin::SET_MOTP_PIN), (TokenType::Ocra2, &admin::SET_OCRA_PIN)];
    rights.into_iter().find_map(|(known, right)| (known == token_type).then_some(right))
}

fn has_smart_card_pins(token: &TokenV1) -> bool {
    token.token_type == TokenType::Hmac && token.user_pin.is_some()
}

impl Request for SetPin {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let serial = required(self.serial.as_deref(), "serial")?;
        if self.pins.is_empty() {
            return Err(Refusal::MissingParameter("userpin").into());
        }
        let serial = Serial::from(serial);
        if let Some(token) = cx.view.token(&serial) {
            match device_pin_right(token.token_type) {
                Some(action) => require_permission_for_tokens(cx, action, std::slice::from_ref(&serial))?,
                None => require_smart_card_access(cx, &serial, &token)?,
            }
        }
        let mut token = Arc::unwrap_or_clone(cx.existing_token(&serial)?);
        audit_tokens(cx, std::slice::from_ref(&serial))?;
        let user_pin = self.pins.user.as_ref();
        token.user_pin = Some(if token.token_type.rules().profile().has_device_pin {
            store_device_pin(cx, &serial, user_pin.ok_or(Refusal::MissingParameter("userpin"))?)?
        } else if has_smart_card_pins(&token) {
            self.pins.clone().store(cx, &serial, &token)?
        } else {
            let token_type = token.token_type.name();
            return Err(Refusal::Unsupported { operation: "setPin", token_type }.into());
        });
        cx.view.put_token(&serial, token);
        cx.audit.success = true;
        Ok(())
    }
}

#[cfg(test)]
mod tests;
