//! Moves records from the damaged IDs of SQL users ([`UserEntry::former_id`]) to their exact ones.
//!
//! Several users can share a damaged ID. A token follows its recorded login, unless the audit log connects it with
//! another of them, because a login under the wrong name has overwritten the recorded one. Other tokens are suspended.
//! Blocks and required factors applied to all of these users, and continue to.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::audit::AuditRowV1;
use crate::audit::account::account_of;
use crate::audit::search::{Column, Condition, Pattern, Query};
use crate::context::{Context, Intent, Request};
use crate::decide::admins::roles::bindings::follow_exact_ids;
use crate::decide::directory::known_logins::{recorded_login, required_factor};
use crate::decide::directory::{search_users, users_by_id};
use crate::decide::person::accounts::has_records;
use crate::decide::person::{block, departure, required};
use crate::decide::stored::tokens::change_token;
use crate::decision::Stop;
use crate::decision::facts::SearchTerm;
use crate::record::{BlocksV1, IndexKey, Key};
use crate::resolver::resolver_name::name_of;
use crate::state::serials;
use crate::user::{HAS_FORMER_ID, Owner, ResolverSpec, Serial, UserEntry};

/// Limit on the possible owners that an audit row names.
const NAMES_MAX: usize = 10;

/// Moves a resolver's roles, and returns a request for each damaged ID that has other records.
#[derive(Clone, Debug)]
pub struct FindDamagedIds(pub ResolverSpec);

impl Request for FindDamagedIds {
    type Reply = Vec<RepairId>;
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let term = SearchTerm { field: HAS_FORMER_ID.to_owned(), pattern: "*".to_owned() };
        let users = search_users(cx, &self.0, &[term])?.needed_to("compare users")?;
        follow_exact_ids(cx, name_of(&self.0), &users);
        let mut damaged = BTreeMap::<Owner, Vec<_>>::new();
        for user in users {
            if let Some(former) = user.former_account_in(&self.0).filter(|former| has_records(cx, former)) {
                damaged.entry(former).or_default().push(user);
            }
        }
        // Rarely, a damaged ID is another user's real one.
        let ids = damaged.keys().map(|former| former.user_id.clone()).collect();
        for holder in users_by_id(cx, &self.0, ids, None)?.needed_to("compare users")? {
            damaged.entry(holder.account_in(&self.0)).or_default().push(holder);
        }
        Ok(damaged.into_iter().map(|(former, users)| RepairId::new(cx, former, users)).collect())
    }
}

#[derive(Clone, Debug)]
pub struct RepairId {
    former: Owner,
    users: Vec<Arc<UserEntry>>,
    /// The tokens to move, each with its owner, and a query for the audit rows that would contradict that.
    pub claims: BTreeMap<Serial, (Arc<UserEntry>, Option<Query>)>,
}

impl RepairId {
    fn new(cx: &Context<'_>, former: Owner, users: Vec<Arc<UserEntry>>) -> Self {
        let claim = |serial: Serial| {
            let login = recorded_login(cx, &serial)?;
            let named: Vec<_> = users.iter().filter(|user| user.login.to_lowercase() == *login).collect();
            let owner =
                named.first().filter(|first| named.iter().all(|user| user.user_id == first.user_id))?;
            let rivals = users.iter().filter(|user| user.user_id != owner.user_id);
            let rivals: Vec<_> = rivals.map(|user| Pattern::exactly(&user.login)).collect();
            let query = (!rivals.is_empty()).then(|| {
                let conditions = vec![
                    Condition { column: Column::Serial, any_of: vec![Pattern::word(serial.as_str())] },
                    Condition { column: Column::Success, any_of: vec![Pattern::exactly("1")] },
                    Condition { column: Column::User, any_of: rivals },
                ];
                Query { conditions, ..Query::default() }
            });
            Some((serial, (Arc::clone(owner), query)))
        };
        let (_, tokens) = cx.view.untracked_state().index(&IndexKey::TokensOfOwner(former.clone()));
        Self { claims: serials(tokens).filter_map(claim).collect(), former, users }
    }

    fn move_restrictions(&self, cx: &mut Context<'_>) {
        let (blocks, factor) = (block::stored(cx, &self.former), required_factor(cx, &self.former));
        cx.view.delete_existing(Key::Blocks(self.former.key_text()));
        cx.view.delete_existing(Key::RequiredFactor(self.former.key_text()));
        for user in &self.users {
            let owner = user.account_in(&self.former.resolver);
            if let Some(factor) = &factor {
                required::merge(cx, &owner, factor, &user.login);
            }
            if let Some(blocks) = &blocks {
                let login = user.login.to_lowercase().into();
                block::merge(cx, BlocksV1 { owner, login, realms: blocks.realms.clone() });
            }
        }
    }
}

impl Request for RepairId {
    type Reply = ();
    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        cx.intent = Intent::Move;
        self.move_restrictions(cx);
        for serial in serials(cx.view.index(&IndexKey::TokensOfOwner(self.former.clone()))) {
            let mut row = AuditRowV1 { serial: serial.as_str().into(), ..AuditRowV1::default() };
            if departure::has_unknown_owner(cx.view.untracked_state(), &serial) {
                continue;
            } else if let Some((user, _)) = self.claims.get(&serial) {
                let owner = user.account_in(&self.former.resolver);
                (row.success, row.user, row.account) = (true, user.login.as_str().into(), account_of(&owner));
                row.action_detail = "moved to the owner's exact user ID".into();
                // The leavers job may have missed the damaged ID already.
                departure::end(cx, &serial);
                change_token(cx, &serial, |token| token.owner = Some(owner.clone()));
            } else {
                let logins: Vec<_> =
                    self.users.iter().map(|user| user.login.as_str()).take(NAMES_MAX).collect();
                row.action_detail = "suspended, because the owner's user ID was damaged".into();
                row.info = format!("possible owners: {}", logins.join(", ")).into();
                departure::record_unknown_owner(cx, serial);
            }
            cx.rows.push(row);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
