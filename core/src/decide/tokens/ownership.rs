//! The record beside each assigned token: its owner's login, and whether the owner enrolled it.
//!
//! The login tells the owner from the next holder of a reusable ID, and identifies namesakes and moved users when the
//! directory cannot. The records are derived from a decision's writes. An owner who loses their last token keeps needing
//! one, unless the request states an `Intent` that says otherwise.

pub mod owner_logins;

use super::revocation::has_new_credential;
use crate::context::view::TokenChange;
use crate::decide::directory::known_logins::{looked_up_users, recorded_login};
use crate::decide::directory::subject;
use crate::decide::directory::user::realms_of;
use crate::decide::person::accounts::Person;
use crate::decide::person::factor::{awaits_first_use, is_factor, stored_factors};
use crate::decide::person::{coverage, required};
use crate::decide::prelude::*;
use crate::decide::stored::sessions;
use crate::policy::NO_REALM;
use crate::record::{TokenIssuer, TokenTrustV1};
use crate::user::user_input::to_nfc;

pub(crate) fn stored(cx: &Context<'_>, serial: &Serial) -> Option<TokenTrustV1> {
    cx.view.stored_trust(serial).map(Arc::unwrap_or_clone)
}

pub(crate) fn store(cx: &mut Context<'_>, serial: &Serial, record: TokenTrustV1) {
    cx.view.put(key::TokenTrust(serial.clone()), record);
}

/// The changes to one user's tokens.
#[derive(Default)]
struct Changes {
    /// Tokens that are new to the user, have a new credential or have completed their enrollment.
    gained: Vec<TokenChange>,
    lost: Vec<(Serial, Arc<TokenV1>)>,
}

/// Covers every way of issuing or losing a token.
pub(crate) fn record_changes(cx: &mut Context<'_>) -> Result<(), Stop> {
    let changes = cx.view.token_changes();
    if changes.is_empty() {
        return Ok(());
    }
    remember_unused_devices(cx, &changes);
    let (by_owner, entries) = (group_by_owner(cx, &changes), looked_up_users(cx));
    // A bulk removal has no time to query resolvers for each of its users.
    let may_look_up = by_owner.len() == 1;
    for (owner, Changes { gained, lost }) in by_owner {
        let entry = entries.get(&owner);
        let login = entry.map(|entry| to_nfc(&entry.login).to_lowercase());
        let accounts = Person::recorded(cx, &owner, login.as_deref().unwrap_or_default());
        let mut factors = stored_factors(cx, accounts);
        if !gained.is_empty() && cx.intent != Intent::Undo {
            subject::follow_new_token(cx, &[&owner], entry.map(|entry| &**entry));
        }
        for change in gained {
            let record = new_record(cx, &change, login.as_deref());
            store(cx, &change.serial, record);
            if let Some(token) = change.after.filter(|token| is_factor(token)) {
                factors.insert(change.serial, token);
            }
        }
        record_losses(cx, &owner, &factors, &lost, login.as_deref(), may_look_up)?;
    }
    retire_records(cx, &changes);
    Ok(())
}

/// Returns the realms in which an assigned token is valid.
fn realms_of_token(cx: &mut Context<'_>, token: &TokenV1) -> Vec<RealmName> {
    let mut realms = token.realms.clone();
    if let Some(owner) = token.owner.as_ref().filter(|_| realms.is_empty() && token.active) {
        realms.extend(realms_of(cx, owner).into_iter().filter(|realm| realm.as_str() != ADMIN_REALM));
    }
    if realms.is_empty() { vec![NO_REALM.into()] } else { realms }
}

/// Disabling or removing a paired phone before its first use must not reopen a grace period.
fn remember_unused_devices(cx: &mut Context<'_>, changes: &[TokenChange]) {
    for TokenChange { serial, before, after } in changes {
        let Some(before) = before.as_ref().filter(|token| awaits_first_use(token)) else { continue };
        let is_kept = after.as_ref().is_some_and(|after| {
            after.owner == before.owner && (is_factor(after) || awaits_first_use(after))
        });
        if let Some(owner) = before.owner.as_ref().filter(|_| !is_kept) {
            let login = stored(cx, serial).and_then(|trust| trust.login);
            required::remember(cx, owner, login.as_deref().unwrap_or_default());
        }
    }
}

fn group_by_owner(cx: &mut Context<'_>, changes: &[TokenChange]) -> BTreeMap<Owner, Changes> {
    let mut by_owner: BTreeMap<Owner, Changes> = BTreeMap::new();
    for change @ TokenChange { serial, before, after } in changes {
        let (mut is_gained, mut lost) = (true, before.clone().filter(|token| is_factor(token)));
        if let (Some(before), Some(after)) = (before, after)
            && (before.owner == after.owner || cx.intent.is_move())
        {
            is_gained =
                (is_factor(after) && !is_factor(before)) || has_new_credential(cx, serial, before, after);
            if is_factor(after) {
                lost = lost.and_then(|token| in_left_realms(cx, &token, after));
            }
        }
        if let Some(token) = after.as_ref().filter(|_| is_gained)
            && let Some(owner) = &token.owner
        {
            by_owner.entry(owner.clone()).or_default().gained.push(change.clone());
        }
        if let Some(token) = &lost
            && let Some(owner) = &token.owner
        {
            by_owner.entry(owner.clone()).or_default().lost.push((serial.clone(), token.clone()));
        }
    }
    by_owner
}

/// Returns the token with only the realms that it leaves as a side effect, for example of an import.
fn in_left_realms(cx: &mut Context<'_>, before: &TokenV1, after: &TokenV1) -> Option<Arc<TokenV1>> {
    let is_on_purpose =
        matches!(cx.intent, Intent::Removal | Intent::Undo | Intent::Move | Intent::ResolverReplacement);
    if is_on_purpose || after.realms.is_empty() || before.realms == after.realms {
        return None;
    }
    let mut realms = realms_of_token(cx, before);
    realms.retain(|realm| !after.realms.contains(realm) && cx.view.get(&Key::Realm(realm.clone())).is_some());
    (!realms.is_empty()).then(|| Arc::new(TokenV1 { realms, ..before.clone() }))
}

/// `login` is that of the current holder of the owner's ID, if the request has looked it up.
fn new_record(cx: &mut Context<'_>, change: &TokenChange, login: Option<&str>) -> TokenTrustV1 {
    let TokenChange { serial, before, after } = change;
    let same_owner =
        before.as_ref().zip(after.as_ref()).filter(|(before, after)| before.owner == after.owner);
    let own = stored(cx, serial)
        .filter(|own| same_owner.is_some() || (cx.intent == Intent::Undo && own.expires_at.is_some()));
    let caller = cx.facts.caller;
    // A service account that relays a login does not vouch for the user.
    let is_by_owner = cx.session.is_some()
        || !cx.subjects.is_empty()
        || (caller.administrator.is_none() && !caller.is_internal());
    if cx.intent == Intent::Undo {
        // If another user has had the token since, its issuer is no longer known.
        let own = own.unwrap_or_else(|| TokenTrustV1::new(TokenIssuer::Password, login.map(Into::into)));
        return TokenTrustV1 { expires_at: None, ..own };
    }
    let inherited = if let Intent::Replacement(replaced) = cx.intent.clone() {
        stored(cx, &replaced).filter(|_| may_inherit(cx, &replaced))
    } else {
        own.clone()
    };
    let issuer = if is_by_owner { TokenIssuer::Password } else { TokenIssuer::Administrator };
    let (issuer, former) = inherited.map_or((issuer, None), |record| (record.issuer, record.login));
    // A leaver may complete an enrollment, so only an administrator's new credential passes to the ID's next holder.
    let is_reissued = !is_by_owner
        && same_owner.is_some_and(|(before, after)| has_new_credential(cx, serial, before, after));
    let kept = own.and_then(|own| own.login).filter(|kept| !kept.is_empty() && !is_reissued);
    TokenTrustV1::new(issuer, kept.or_else(|| login.map(Into::into)).or(former))
}

/// Returns false if the request comes from a session that another, self-enrolled token has verified, or none.
fn may_inherit(cx: &mut Context<'_>, replaced: &Serial) -> bool {
    let Some(proof) = cx.session.clone().and_then(|key| sessions::proof(cx, &key)) else { return true };
    proof.factor.is_some_and(|factor| factor.serial.as_ref() == Some(replaced) || !factor.is_self_enrolled)
}

/// Keeps or lifts the need for a second factor in the realms where the user has lost their last token.
fn record_losses(
    cx: &mut Context<'_>,
    owner: &Owner,
    factors: &BTreeMap<Serial, Arc<TokenV1>>,
    lost: &[(Serial, Arc<TokenV1>)],
    login: Option<&str>,
    may_look_up: bool,
) -> Result<(), Stop> {
    if lost.is_empty() || cx.intent == Intent::Undo {
        return Ok(());
    }
    let serials: BTreeSet<&Serial> = lost.iter().map(|(serial, _)| serial).collect();
    let mut realms: BTreeSet<RealmName> =
        lost.iter().flat_map(|(_, token)| realms_of_token(cx, token)).collect();
    if cx.intent != Intent::Removal && lost.iter().any(|(_, token)| token.realms.is_empty() && token.active) {
        realms.extend(coverage::implied_realms(cx, owner));
    }
    for (serial, token) in factors {
        if !realms.is_empty() && !serials.contains(serial) {
            // Two concurrent losses must not each rely on the other's token. Deliberate removals then merely lift nothing.
            if cx.intent != Intent::Removal {
                cx.view.token(serial);
            }
            let covered = realms_of_token(cx, token);
            realms.retain(|realm| !covered.contains(realm));
        }
    }
    let recorded = serials.iter().find_map(|serial| recorded_login(cx, serial));
    let login = login.or(recorded.as_deref()).unwrap_or_default();
    if cx.intent == Intent::Removal {
        required::remember(cx, owner, login);
    }
    let realms = Vec::from_iter(realms);
    if realms.is_empty() {
        return Ok(());
    }
    if cx.intent == Intent::Removal {
        required::lift(cx, owner, login, &realms, may_look_up)?;
    } else {
        required::update(cx, owner, login, |required| required.removed_in.extend(realms));
    }
    Ok(())
}

/// Keeps the record of a removed or unassigned token for as long as the change can be undone.
fn retire_records(cx: &mut Context<'_>, changes: &[TokenChange]) {
    let mut undoable = BTreeMap::new();
    for (_, record) in cx.view.pending_records() {
        if let Record::Undo(entry) = record {
            undoable.insert(entry.serial.clone(), entry.expires_at);
        }
    }
    let has_owner = |token: &Option<Arc<TokenV1>>| token.as_ref().is_some_and(|token| token.owner.is_some());
    for TokenChange { serial, .. } in
        changes.iter().filter(|change| has_owner(&change.before) && !has_owner(&change.after))
    {
        let key = Key::TokenTrust(serial.clone());
        match (stored(cx, serial), undoable.get(serial)) {
            (Some(own), Some(end)) => store(cx, serial, TokenTrustV1 { expires_at: Some(*end), ..own }),
            (Some(_), None) => cx.view.delete(key),
            (None, _) => cx.view.discard_write(&key),
        }
    }
}
