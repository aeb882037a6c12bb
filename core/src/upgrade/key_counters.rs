//! Aligns the counters of duplicate keys, and archives those of removed tokens that can still be restored. Before 0.3.0,
//! used OTPs did not follow their key.

use std::collections::BTreeSet;

use super::batch::Batch;
use crate::context::Context;
use crate::decide::enrollment::key_counters::archive::{Archive, Holder};
use crate::decide::enrollment::key_counters::{advance_duplicates, counters_of};
use crate::decide::otp_key::OtpKeys;
use crate::decision::Stop;
use crate::record::{IndexKey, Key, Record, UsedOtpsV1};
use crate::state::StateRead;

/// Returns the undo entries, and the tokens that share their type and user ID with another.
pub(super) fn find(state: &dyn StateRead) -> Vec<Key> {
    let (_, mut keys) = state.index(&IndexKey::Undo);
    let (mut seen, mut repeated) = (BTreeSet::new(), BTreeSet::new());
    state.for_each_token(|_, token| {
        repeated.extend(token.owner.and_then(|owner| seen.replace((owner.user_id, token.token_type))));
    });
    state.for_each_token(|serial, token| {
        if token.owner.is_some_and(|owner| repeated.contains(&(owner.user_id, token.token_type))) {
            keys.push(Key::Token(serial.into()));
        }
    });
    keys
}

pub(super) fn convert(cx: &mut Context<'_>, batch: &Batch) -> Result<(), Stop> {
    let mut archive = Archive::default();
    for key in &batch.keys {
        if let Key::Token(serial) = key {
            advance_duplicates(cx, serial);
        } else if let Some(Record::Undo(entry)) = cx.view.get(key) {
            let keys = OtpKeys::of(cx.facts.keyring, &entry.serial, &entry.token);
            let used = counters_of(&entry.token, &keys, &entry.usage);
            archive.store(cx, &Holder::all(&entry.serial, &entry.token, None, &keys), &used)?;
        }
    }
    // An archived counter that is already right keeps its expiry, so that repeating this on a later day writes nothing.
    let renewed = cx.view.pending_records().filter(|(key, record)| is_only_renewed(cx, key, record));
    for key in renewed.map(|(key, _)| key.clone()).collect::<Vec<_>>() {
        cx.view.discard_write(&key);
    }
    Ok(())
}

fn is_only_renewed(cx: &Context<'_>, key: &Key, written: &Record) -> bool {
    let stored = cx.view.untracked_state().record(key).map(|slot| slot.record);
    let (Some(Record::UsedOtps(old)), Record::UsedOtps(new)) = (stored, written) else { return false };
    old.expires_at > cx.facts.now && UsedOtpsV1 { expires_at: old.expires_at, ..*new } == old
}
