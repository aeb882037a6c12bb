//! Keeps used OTPs used when their key is enrolled again, changes hands or is in several tokens of one person.
//!
//! A key's counter lives in its token's usage, so a login normally writes nothing else. It is copied to the [`archive`]
//! when the key leaves a token or an owner. Tokens with different serials and owners count separately, because scripts
//! enroll one seed for many users.

pub(crate) mod archive;

use self::archive::{Archive, Holder};
use crate::context::view::TokenChange;
use crate::decide::directory::known_logins::{accounts_named, looked_up_users, recorded_login};
use crate::decide::otp_key::{KeyDigest, OtpKeys};
use crate::decide::prelude::*;
use crate::decide::rights::device_routes::{OWNED_TOKENS_MAX, duplicates_of};
use crate::token::tan;
use crate::user::user_input::to_nfc;

/// A request that changes more tokens archives their counters under [`Holder::Bulk`].
const BULK_CHANGES: usize = 2_000;

/// The next counter of each key that has been used.
type Counters = BTreeMap<KeyDigest, u64>;

/// A token that was enrolled, restored or given a new key or owner.
struct Arrival {
    serial: Serial,
    token: Arc<TokenV1>,
    keys: OtpKeys,
    has_new_keys: bool,
    /// The token's counters before the request.
    used: Counters,
}

/// Adjusts the counters of the tokens that the current request writes, and of their duplicates.
pub(crate) fn follow_writes(cx: &mut Context<'_>) -> Result<(), Stop> {
    // These rewrite tokens in bulk, and no key changes hands.
    if matches!(cx.intent, Intent::Move | Intent::ResolverReplacement | Intent::Restore) {
        return Ok(());
    }
    let (mut archive, mut arrivals) = (Archive::default(), Vec::new());
    // Archive first, because a key can move between two tokens of one request.
    let changes = cx.view.token_changes();
    let is_bulk = changes.len() > BULK_CHANGES;
    for change in changes {
        arrivals.extend(archive_departure(cx, &mut archive, change, is_bulk)?);
    }
    let users = if arrivals.is_empty() { BTreeMap::new() } else { looked_up_users(cx) };
    let mut advanced = advanced_tokens(cx);
    for arrival in arrivals {
        advanced.push(arrival.serial.clone());
        let login = owner_login(&users, &arrival.token).or_else(|| recorded_login(cx, &arrival.serial));
        arrival.continue_counters(cx, &mut archive, login.as_deref())?;
    }
    for serial in &advanced {
        advance_duplicates(cx, serial);
    }
    Ok(())
}

/// Returns the counters that [`follow_writes`] will leave, for a reply that describes what is stored.
pub(crate) fn resulting_counters(cx: &mut Context<'_>, serials: &[Serial]) -> Result<Vec<u64>, Stop> {
    if serials.is_empty() {
        return Ok(Vec::new());
    }
    let (writes, audit) = (cx.view.save_writes(), cx.audit.clone());
    follow_writes(cx)?;
    let counters = serials.iter().map(|serial| cx.view.usage(serial).next_counter).collect();
    cx.view.restore_writes(writes);
    cx.audit = audit;
    Ok(counters)
}

fn archive_departure(
    cx: &mut Context<'_>,
    archive: &mut Archive,
    change: TokenChange,
    is_bulk: bool,
) -> Result<Option<Arrival>, Stop> {
    let TokenChange { serial, before, after } = change;
    let both = before.as_ref().zip(after.as_ref());
    let keeps_owner = both.is_some_and(|(before, after)| before.owner == after.owner);
    if keeps_owner
        && both.is_some_and(|(before, after)| before.seed == after.seed && before.info == after.info)
    {
        return Ok(None);
    }
    let [old_keys, keys] = [&before, &after].map(|token| {
        token.as_ref().map(|token| OtpKeys::of(cx.facts.keyring, &serial, token)).unwrap_or_default()
    });
    let has_new_keys = old_keys.digests != keys.digests;
    // A cluster key rotation changes only the ciphertext. Reading the usage would make it conflict with logins.
    if keeps_owner && !has_new_keys && !cx.view.is_written(&Key::Usage(serial.clone())) {
        return Ok(None);
    }
    let mut used = Counters::new();
    if let Some(before) = before.filter(|_| !old_keys.digests.is_empty()) {
        used = counters_of(&before, &old_keys, &committed_usage(cx, &serial));
        let login = recorded_login(cx, &serial);
        let mut left = Holder::all(&serial, &before, login.as_deref(), &old_keys);
        left.retain(|holder| {
            has_new_keys || (!keeps_owner && matches!(holder, Holder::Owner(_) | Holder::Login(_)))
        });
        if is_bulk && !left.is_empty() {
            left = vec![if old_keys.is_test_key { Holder::Serial(&serial) } else { Holder::Bulk }];
        }
        archive.store(cx, &left, &used)?;
    }
    Ok(after.filter(|_| !keys.digests.is_empty()).map(|token| Arrival {
        serial,
        token,
        keys,
        has_new_keys,
        used,
    }))
}

impl Arrival {
    fn continue_counters(
        self,
        cx: &mut Context<'_>,
        archive: &mut Archive,
        login: Option<&str>,
    ) -> Result<(), Stop> {
        let Self { serial, token, keys, has_new_keys, used } = self;
        let is_import = matches!(cx.intent, Intent::Import | Intent::Migration);
        let starts_over =
            cx.intent == Intent::CounterReset || (cx.intent == Intent::Enrollment && keys.is_test_key);
        let mut holders = Holder::all(&serial, &token, login, &keys);
        holders.push(Holder::Bulk);
        holders.retain(|holder| *holder != Holder::Anyone || starts_over || (is_import && has_new_keys));

        let mut usage = Arc::unwrap_or_clone(cx.view.usage(&serial));
        let mut is_behind = advance(&token, &keys, &mut usage, &used);
        let archived = archive.load(cx, &holders, (&token, &keys), &mut usage)?;
        is_behind |= advance(&token, &keys, &mut usage, &archived);
        for used in counters_of_person(cx, (&serial, &token), login, &keys) {
            is_behind |= advance(&token, &keys, &mut usage, &used);
        }
        if is_behind && starts_over {
            archive.forget(cx, &holders, &keys)?;
            cx.note(&format!("counter reset from {}: used OTPs are valid again", usage.next_counter));
        } else if is_behind {
            if cx.intent == Intent::Enrollment {
                cx.note(&format!(
                    "this seed was used before; its counter continues at {}",
                    usage.next_counter
                ));
            }
            cx.view.put_usage(&serial, usage);
        }
        Ok(())
    }
}

/// Returns true if the OTP that led to `usage` was already used with another token of the token's new owner.
pub(crate) fn was_used_by_owner(
    cx: &mut Context<'_>,
    serial: &Serial,
    token: &TokenV1,
    usage: &UsageV1,
) -> Result<bool, Stop> {
    let keys = OtpKeys::of(cx.facts.keyring, serial, token);
    let Some(owner) = token.owner.as_ref().filter(|_| !keys.is_test_key) else { return Ok(false) };
    let login = owner_login(&looked_up_users(cx), token);
    let mut holders = vec![Holder::Owner(owner), Holder::Bulk];
    holders.extend(login.as_deref().map(Holder::Login));
    let mut used = counters_of_person(cx, (serial, token), login.as_deref(), &keys);
    used.push(Archive::default().load(cx, &holders, (token, &keys), &mut usage.clone())?);
    let own = counters_of(token, &keys, usage);
    Ok(used.iter().flatten().any(|(digest, next)| own.get(digest).is_some_and(|own| own <= next)))
}

fn owner_login(users: &BTreeMap<Owner, Arc<UserEntry>>, token: &TokenV1) -> Option<Box<str>> {
    Some(to_nfc(&users.get(token.owner.as_ref()?)?.login).to_lowercase().into())
}

/// Returns a token's duplicates, and the tokens of its type that its owner may have under another ID after a move.
fn related_tokens(
    cx: &mut Context<'_>,
    serial: &Serial,
    token: &TokenV1,
    login: Option<&str>,
) -> Vec<(Serial, Arc<TokenV1>)> {
    let (mut related, state) = (duplicates_of(cx, serial, token), cx.view.untracked_state());
    let Some((owner, login)) = token.owner.as_ref().zip(login) else { return related };
    // An ordinary login stops here, because the only entry is its own token.
    let own_entries = usize::from(!cx.view.is_written(&Key::Token(serial.clone())));
    if !(own_entries + 1..=OWNED_TOKENS_MAX)
        .contains(&state.index_len(&IndexKey::FactorsOfLogin(login.into())))
    {
        return related;
    }
    for account in accounts_named(cx, login).into_iter().filter(|account| account.owner != *owner) {
        let may_have_moved = account.owner.resolver == owner.resolver
            || account.realms.is_empty()
            || token.realms.is_empty()
            || account.realms.iter().any(|realm| token.realms.contains(realm));
        if may_have_moved
            && let Key::TokenTrust(other) = account.key
            && other != *serial
        {
            let found = cx.view.token(&other).filter(|found| found.token_type == token.token_type);
            related.extend(found.map(|found| (other, found)));
        }
    }
    related
}

fn counters_of_person(
    cx: &mut Context<'_>,
    (serial, token): (&Serial, &TokenV1),
    login: Option<&str>,
    keys: &OtpKeys,
) -> Vec<Counters> {
    let related = related_tokens(cx, serial, token, login.filter(|_| !keys.is_test_key));
    let counters = related.iter().map(|(serial, other)| {
        counters_of(other, &OtpKeys::of(cx.facts.keyring, serial, other), &cx.view.usage(serial))
    });
    counters.collect()
}

/// Returns the tokens of which the current request may have consumed an OTP.
fn advanced_tokens(cx: &mut Context<'_>) -> Vec<Serial> {
    let mut serials: Vec<Serial> = cx.view.written().into_iter().map(|key::Usage(serial)| serial).collect();
    serials.retain(|serial| {
        let after = cx.view.usage(serial);
        let has_codes = !after.info.is_empty() && !tan::used_indexes(&after).is_empty();
        has_codes || (after.next_counter > 0 && after.next_counter > committed_usage(cx, serial).next_counter)
    });
    serials
}

/// Consumes a token's used OTPs on its owner's other tokens with the same key.
pub(crate) fn advance_duplicates(cx: &mut Context<'_>, serial: &Serial) {
    let Some(token) = cx.view.token(serial) else { return };
    let duplicates = related_tokens(cx, serial, &token, recorded_login(cx, serial).as_deref());
    if duplicates.is_empty() {
        return;
    }
    let keys = OtpKeys::of(cx.facts.keyring, serial, &token);
    if keys.is_test_key {
        return;
    }
    let used = counters_of(&token, &keys, &cx.view.usage(serial));
    for (serial, other) in duplicates {
        let mut usage = Arc::unwrap_or_clone(cx.view.usage(&serial));
        if advance(&other, &OtpKeys::of(cx.facts.keyring, &serial, &other), &mut usage, &used) {
            cx.view.put_usage(&serial, usage);
        }
    }
}

/// The read is a precondition, so a concurrent login cannot advance the counter past this copy.
fn committed_usage(cx: &mut Context<'_>, serial: &Serial) -> Arc<UsageV1> {
    cx.view.committed(&key::Usage(serial.clone())).unwrap_or_default()
}

pub(crate) fn counters_of(token: &TokenV1, keys: &OtpKeys, usage: &UsageV1) -> Counters {
    if token.token_type == TokenType::Tan {
        return tan::used_indexes(usage)
            .into_iter()
            .filter_map(|index| Some((*keys.digests.get(index)?, 1)))
            .collect();
    }
    keys.digests
        .iter()
        .filter(|_| usage.next_counter > 0)
        .map(|digest| (*digest, usage.next_counter))
        .collect()
}

/// Moves `usage` past the `used` OTPs. Returns false if it already was.
fn advance(token: &TokenV1, keys: &OtpKeys, usage: &mut UsageV1, used: &Counters) -> bool {
    let (own, mut was_behind) = (counters_of(token, keys, usage), false);
    for (index, digest) in keys.digests.iter().enumerate() {
        let Some(next) = used.get(digest).filter(|next| Some(*next) > own.get(digest)) else { continue };
        if token.token_type == TokenType::Tan {
            tan::mark_used(usage, index);
        } else {
            (usage.next_counter, usage.auto_resync) = (*next, None);
        }
        was_behind = true;
    }
    was_behind
}
