//! `migration/status` and `migration/changes`: report what has happened since the migration.

use tessera_proto::migration::{
    GetMigrationStatus, ListMigrationChanges, MigrationStatus, TokenChange, TokenChanges, TokenOrigin,
};

use super::fields::{Field, FieldReader};
use super::require_owner;
use crate::algo::foreign_hash::ForeignHash;
use crate::decide::prelude::*;
use crate::decision::facts::LongList;
use crate::record::LearnedLoginsV1;
use crate::token::{pw, tan};

const EXAMPLES_MAX: usize = 100;
/// The number of tokens per page in the list of changes.
pub const PAGE_LEN: usize = 1000;

fn add_user(status: &mut MigrationStatus, logins: &LearnedLoginsV1) {
    status.users += 1;
    status.forwarded_logins += logins.matched + logins.unmatched;
    status.matched_logins += logins.matched;
    status.unchecked_logins += logins.unchecked;
    status.unmatched_users += u64::from(logins.is_latest_unmatched);
    if logins.is_latest_unmatched && status.unmatched_examples.len() < EXAMPLES_MAX {
        status.unmatched_examples.push(logins.user.to_string());
    }
}

impl Request for GetMigrationStatus {
    type Reply = MigrationStatus;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<MigrationStatus, Stop> {
        require_owner(cx)?;
        cx.acquire_permit(LongList::Tokens, None)?;
        let (state, keyring, mut status) =
            (cx.view.untracked_state(), cx.facts.keyring, MigrationStatus::default());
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
        state.records(key::LearnedLogins("".into())).for_each(|(_, logins)| add_user(&mut status, &logins));
        cx.audit.success = true;
        Ok(status)
    }
}

/// Lists tokens in serial order, including the migrated tokens that have been deleted.
impl Request for ListMigrationChanges {
    type Reply = TokenChanges;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<TokenChanges, Stop> {
        require_owner(cx)?;
        cx.acquire_permit(LongList::Tokens, None)?;
        let (state, after) =
            (cx.view.untracked_state(), Serial::from(self.after.as_deref().unwrap_or_default()));
        let tokens = state.records(key::Token(after.clone())).map(|(key, _)| key.0);
        let migrated = state.records(key::MigratedToken(after.clone())).map(|(key, _)| key.0);
        let mut serials = BTreeSet::from_iter(tokens.take(PAGE_LEN + 1).chain(migrated.take(PAGE_LEN + 1)));
        serials.remove(&after);
        cx.audit.success = true;
        let tokens: Vec<_> =
            serials.iter().take(PAGE_LEN).map(|serial| token_change(cx, serial)).collect::<Result<_, _>>()?;
        let next = tokens.last().filter(|_| tokens.len() == PAGE_LEN).map(|last| last.serial.clone());
        Ok(TokenChanges { tokens, next })
    }
}

fn token_change(cx: &Context<'_>, serial: &Serial) -> Result<TokenChange, Stop> {
    let state = cx.view.untracked_state();
    let (token, baseline) = (state.stored_token(serial), state.stored(&key::MigratedToken(serial.clone())));
    let changed = match (&token, &baseline) {
        (Some(token), Some(baseline)) => {
            FieldReader { keyring: cx.facts.keyring, serial }.local_changes(baseline, token)?
        }
        _ => Vec::new(),
    };
    let usage = state.usage(serial);
    let success_max = token.as_ref().map(|token| token_info::integer(&token.info, "count_auth_success_max"));
    let salts = token.as_ref().map(|token| tan::unused_code_salts(cx.facts.keyring, serial, token, &usage));
    Ok(TokenChange {
        serial: serial.to_string(),
        token_type: token.as_ref().map_or("", |token| token.token_type.name()).to_owned(),
        origin: match (&token, &baseline) {
            (None, _) => TokenOrigin::Deleted,
            (Some(_), Some(_)) => TokenOrigin::Migrated,
            (Some(_), None) => TokenOrigin::New,
        },
        next_counter: usage.next_counter,
        count_auth_success: usage.count_auth_success,
        active: token.as_ref().is_some_and(|token| token.active),
        single_use: matches!(success_max, Some(Ok(Some(1)))),
        unused_code_salts: salts.unwrap_or_default(),
        reenrolled: changed.contains(&Field::Seed),
        changed: changed.iter().map(|field| field.name().to_owned()).collect(),
    })
}
