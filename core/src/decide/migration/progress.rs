//! `migration/status` and `migration/changes`: report what has happened since the migration.

use std::collections::BTreeSet;

use super::access::require_owner;
use super::fields::{Field, FieldReader};
use crate::algo::foreign_hash::ForeignHash;
use crate::context::{Context, Request};
use crate::decision::Stop;
use crate::decision::facts::LongList;
use crate::record::{Key, LearnedLoginsV1, Pin, TokenType, key, token_info};
use crate::secret::Purpose;
use crate::token::{pw, tan};
use crate::user::Serial;

const EXAMPLES_MAX: usize = 100;
/// The number of tokens per page in the list of changes.
pub const PAGE_LEN: usize = 1000;

#[derive(Clone, Copy, Debug, Default)]
pub struct GetStatus;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Status {
    /// Migrated tokens that still exist.
    pub tokens: u64,
    /// Tokens whose PIN or password still has a foreign hash.
    pub foreign_pins: u64,
    pub foreign_admin_passwords: u64,
    pub matched_logins: u64,
    pub unmatched_logins: u64,
    pub unchecked_logins: u64,
    /// Users who have logged in under `forward_learn`.
    pub users: u64,
    /// Users whose latest login Tessera would have rejected.
    pub unmatched_users: u64,
    pub unmatched_examples: Vec<String>,
}

impl Status {
    fn add_user(&mut self, logins: &LearnedLoginsV1) {
        self.users += 1;
        self.matched_logins += logins.matched;
        self.unmatched_logins += logins.unmatched;
        self.unchecked_logins += logins.unchecked;
        self.unmatched_users += u64::from(logins.is_latest_unmatched);
        if logins.is_latest_unmatched && self.unmatched_examples.len() < EXAMPLES_MAX {
            self.unmatched_examples.push(logins.user.to_string());
        }
    }
}

impl Request for GetStatus {
    type Reply = Status;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Status, Stop> {
        require_owner(cx)?;
        cx.acquire_permit(LongList::Tokens, None)?;
        let (state, keyring, mut status) = (cx.view.untracked_state(), cx.facts.keyring, Status::default());
        for (key::Token(serial), token) in state.records(key::Token("".into())) {
            let is_foreign =
                matches!(token.pin, Pin::Foreign(_)) || pw::foreign_hash(keyring, &serial, &token).is_some();
            status.foreign_pins += u64::from(is_foreign);
            status.tokens += u64::from(state.record(&Key::MigratedToken(serial)).is_some());
        }
        for (key::Admin(login), admin) in state.records(key::Admin("".into())) {
            let hash = keyring.open(Purpose::Administrator, login.as_str(), &admin.password);
            status.foreign_admin_passwords +=
                u64::from(hash.is_ok_and(|hash| ForeignHash::from_stored(&hash).is_some()));
        }
        state.records(key::LearnedLogins("".into())).for_each(|(_, logins)| status.add_user(&logins));
        cx.audit.success = true;
        Ok(status)
    }
}

/// Lists up to [`PAGE_LEN`] tokens in serial order, including the migrated tokens that have been deleted.
#[derive(Clone, Debug)]
pub struct ListChanges {
    /// The last serial of the previous page, or an empty serial for the first page.
    pub after: Serial,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenChange {
    pub serial: Serial,
    /// `None` if the token has been deleted.
    pub token_type: Option<TokenType>,
    pub is_migrated: bool,
    pub next_counter: u64,
    pub count_auth_success: Option<u32>,
    pub is_active: bool,
    /// Whether the token is limited to one successful login.
    pub is_single_use: bool,
    /// The salts of the unused codes in a migrated TAN list.
    pub unused_code_salts: Vec<String>,
    /// The fields that have been changed since the migration.
    pub changed: Vec<Field>,
}

impl Request for ListChanges {
    type Reply = Vec<TokenChange>;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<TokenChange>, Stop> {
        require_owner(cx)?;
        cx.acquire_permit(LongList::Tokens, None)?;
        let state = cx.view.untracked_state();
        let tokens = state.records(key::Token(self.after.clone())).map(|(key, _)| key.0);
        let migrated = state.records(key::MigratedToken(self.after.clone())).map(|(key, _)| key.0);
        let mut serials = BTreeSet::from_iter(tokens.take(PAGE_LEN + 1).chain(migrated.take(PAGE_LEN + 1)));
        serials.remove(&self.after);
        cx.audit.success = true;
        serials.into_iter().take(PAGE_LEN).map(|serial| token_change(cx, serial)).collect()
    }
}

fn token_change(cx: &Context<'_>, serial: Serial) -> Result<TokenChange, Stop> {
    let state = cx.view.untracked_state();
    let (token, baseline) = (state.stored_token(&serial), state.stored(&key::MigratedToken(serial.clone())));
    let changed = match (&token, &baseline) {
        (Some(token), Some(baseline)) => {
            FieldReader { keyring: cx.facts.keyring, serial: &serial }.local_changes(baseline, token)?
        }
        _ => Vec::new(),
    };
    let usage = state.usage(&serial);
    let success_max = token.as_ref().map(|token| token_info::integer(&token.info, "count_auth_success_max"));
    let salts = token.as_ref().map(|token| tan::unused_code_salts(cx.facts.keyring, &serial, token, &usage));
    Ok(TokenChange {
        is_active: token.as_ref().is_some_and(|token| token.active),
        is_single_use: matches!(success_max, Some(Ok(Some(1)))),
        unused_code_salts: salts.unwrap_or_default(),
        serial,
        token_type: token.map(|token| token.token_type),
        is_migrated: baseline.is_some(),
        next_counter: usage.next_counter,
        count_auth_success: usage.count_auth_success,
        changed,
    })
}
