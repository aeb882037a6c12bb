//! `admin/block` and `admin/unblock`.

pub use tessera_proto::UserBlock;

use crate::decide::directory::known_logins::record_token_login;
use crate::decide::directory::subject::confirm_holder;
use crate::decide::directory::user::{
    KnownUser, RequestUser, UserLookup, UserParams, UserResolution, identify_user, queue_key, realms_of,
    tokens_of, user_by_login,
};
use crate::decide::person::{block, departure, required};
use crate::decide::prelude::*;
use crate::decide::rights::token_effects::require_wherever_accepted;
use crate::decide::rights::{granted_realms, is_permitted, require_unprotected_users, require_user};
use crate::decide::tokens::revocation::user::{or_last_known, revoke_access};
use crate::policy::catalogue::admin;
use crate::record::{BlockV1, BlocksV1};

/// Needs the `disable` or `enable` permission in the user's realm. Unless the request names a realm, it also covers the
/// user's other realms in which the caller has that permission.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SetBlocked {
    pub user: UserParams,
    pub is_blocked: bool,
    /// When unblocking, confirms that the user is the person who had this login, which resumes that person's tokens.
    pub same_as: Option<String>,
}

impl Request for SetBlocked {
    type Reply = UserBlock;
    /// Cached logins are found by a scan.
    const NEEDS_READ_BARRIER: bool = true;

    fn queue_key(&self) -> Option<String> {
        Some(queue_key(&self.user, None))
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<UserBlock, Stop> {
        // The cache may still have a former holder of the login.
        let identified = cx.uncached(|cx| identify_user(cx, &self.user))?;
        let identified = if self.is_blocked { or_last_known(cx, identified) } else { identified };
        let action = if self.is_blocked { &admin::DISABLE } else { &admin::ENABLE };
        require_user(cx, action, &self.user, &identified)?;
        let is_present = !identified.is_unmatched();
        let user = self.find_user(cx, identified)?;
        let (has_changed, (resumed_tokens, suspended_tokens)) = match self.is_blocked {
            true => (add_block(cx, &user)?, Default::default()),
            false => {
                let serials = if is_present { tokens_of(cx, &user) } else { Vec::new() };
                (lift_block(cx, &user)?, resume_tokens(cx, &user, serials, self.same_as.as_deref())?)
            }
        };
        let mut other_realms: Vec<_> = user.owners().flat_map(|own| realms_of(cx, own)).collect();
        other_realms.sort_unstable();
        other_realms.dedup();
        let accounts = block::blocked_accounts(cx, &user)?;
        other_realms.retain(|realm| {
            let is_blocked =
                accounts.iter().any(|account| block::of_account(cx, account, Some(realm)).is_some());
            *realm != user.realm && realm.as_str() != ADMIN_REALM && is_blocked != self.is_blocked
        });
        let also_realms = self.extend_to(cx, &user, &other_realms)?;
        other_realms.retain(|realm| !also_realms.contains(realm));
        cx.audit.success = true;
        Ok(UserBlock {
            user: user.login,
            realm: user.realm.to_string(),
            changed: has_changed || !resumed_tokens.is_empty() || !also_realms.is_empty(),
            also_realms: also_realms.iter().map(ToString::to_string).collect(),
            other_realms: other_realms.iter().map(ToString::to_string).collect(),
            resumed_tokens,
            suspended_tokens,
        })
    }
}

impl SetBlocked {
    /// Repeats the change in those of `realms` that the request covers, and returns them.
    fn extend_to(
        &self,
        cx: &mut Context<'_>,
        user: &KnownUser,
        realms: &[RealmName],
    ) -> Result<Vec<RealmName>, Stop> {
        if self.user.named_realm(&cx.view.configuration()).is_some() {
            return Ok(Vec::new());
        }
        let granted =
            granted_realms(cx, &[if self.is_blocked { admin::DISABLE.name } else { admin::ENABLE.name }])?;
        let covered: Vec<_> = realms.iter().filter(|realm| granted.has_realm(realm)).cloned().collect();
        for realm in &covered {
            let user = KnownUser { realm: realm.clone(), ..user.clone() };
            if self.is_blocked { add_block(cx, &user) } else { lift_block(cx, &user) }?;
            cx.note(&format!("also in realm {realm}"));
        }
        Ok(covered)
    }

    fn find_user(&self, cx: &mut Context<'_>, identified: UserResolution) -> Result<KnownUser, Stop> {
        if let UserResolution::Unknown(RequestUser { login, realm: Some(realm) }) = &identified
            && let Some(account) = block::account_named(cx, login, realm).filter(|_| !self.is_blocked)
        {
            return Ok(KnownUser::recorded(&account, login, realm.clone()));
        }
        let user = identified.into_new_owner()?.ok_or(Refusal::MissingParameter("user"))?;
        require_unprotected_users(cx, &user.owners().cloned().collect())?;
        if self.is_blocked && (user.is_administrator() || is_local_admin_resolver(&user.owner.resolver)) {
            let text = text!(error_users_cannot_blocked_in, admin_realm = ADMIN_REALM);
            return Err(Refusal::Invalid(text).about("realm").into());
        }
        Ok(user)
    }
}

fn add_block(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    let caller = cx.facts.caller.administrator.as_ref();
    if caller.is_some_and(|caller| {
        user.has_login(&caller.login) && user.owners().any(|own| own.resolver == caller.resolver)
    }) {
        return Err(Refusal::Conflict(text!(error_cannot_block_yourself)).into());
    }
    let mut has_changed = block::find(cx, user)?.is_none();
    let new = BlockV1 { at: cx.facts.now, by: caller.map_or("", |caller| &caller.login).into() };
    for owner in user.owners() {
        if let Some(blocks) = block::inherited(cx, owner, &user.entry) {
            block::set_aside(cx, &blocks);
            cx.view.delete(Key::Blocks(owner.key_text()));
        }
        block::record_login(cx, owner, &user.login);
        let mut realms = block::stored(cx, owner).map(|blocks| blocks.realms.clone()).unwrap_or_default();
        if !realms.contains_key(&user.realm) {
            has_changed = true;
            realms.insert(user.realm.clone(), new.clone());
            block::store(
                cx,
                BlocksV1 { owner: owner.clone(), login: user.login.to_lowercase().into(), realms },
            );
        }
    }
    revoke_access(cx, user)?;
    Ok(has_changed)
}

fn lift_block(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    let mut has_changed = required::block_forwarding(cx, user, false)?;
    let mut accounts = block::blocked_accounts(cx, user)?;
    for own in user.owners() {
        if let Some(blocks) = block::inherited(cx, own, &user.entry) {
            block::set_aside(cx, &blocks);
            accounts.push(own.clone());
        }
    }
    for account in accounts {
        if let Some(mut blocks) = block::stored(cx, &account).map(Arc::unwrap_or_clone)
            && blocks.realms.remove(&user.realm).is_some()
        {
            block::store(cx, blocks);
            has_changed = true;
        }
    }
    Ok(has_changed)
}

/// Returns false if another account has `login`, because the user then cannot have been renamed from it.
fn may_have_been(cx: &mut Context<'_>, user: &KnownUser, login: &str) -> Result<bool, Stop> {
    Ok(user.has_login(login)
        || cx.uncached(|cx| user_by_login(cx, &user.owner.resolver, login))? == UserLookup::Absent)
}

/// Returns the tokens that work again, and those that stay suspended because they may be someone else's or also work
/// outside the caller's realms.
fn resume_tokens(
    cx: &mut Context<'_>,
    user: &KnownUser,
    serials: Vec<Serial>,
    same_as: Option<&str>,
) -> Result<(Vec<String>, Vec<String>), Stop> {
    let (mut resumed, mut suspended) = (Vec::new(), Vec::new());
    for serial in serials {
        let Some(found) = departure::find(cx, &serial, Some(&user.entry)) else { continue };
        let Some(token) = cx.view.token(&serial) else { continue };
        if same_as.is_some_and(|login| login.to_lowercase() == *found.login)
            && found.may_resume
            && may_have_been(cx, user, &found.login)?
            && is_permitted(require_wherever_accepted(cx, &admin::ENABLE, &serial, &token))?
        {
            confirm_holder(cx, user, &serial, &token);
            departure::end(cx, &serial);
            record_token_login(cx, &serial, &user.login);
            cx.note(&format!("token {serial} is no longer suspended"));
            resumed.push(serial.to_string());
        } else {
            suspended.push(serial.to_string());
        }
    }
    Ok((resumed, suspended))
}
