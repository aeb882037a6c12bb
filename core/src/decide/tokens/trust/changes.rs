//! Derives the trust records from a decision's writes, so that they cover every way of issuing or losing a token.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{Factors, realms_of_token, store, stored};
use crate::context::view::TokenChange;
use crate::context::{Context, TokenIntent};
use crate::decide::directory::known_logins::looked_up_users;
use crate::decide::directory::subject;
use crate::decide::person::factor::awaits_first_use;
use crate::decide::person::factor::is_factor;
use crate::decide::person::{coverage, required};
use crate::decide::rights::{GrantedRealms, granted_realms};
use crate::decide::stored::sessions;
use crate::decide::tokens::revocation::has_new_credential;
use crate::decision::Stop;
use crate::policy::catalogue::admin;
use crate::policy::catalogue::selfservice::MFA_LOGIN;
use crate::record::{IndexKey, Key, Record, SessionStage, TokenIssuer, TokenTrustV1, TokenV1, TrustLevel};
use crate::time::UnixMillis;
use crate::user::user_input::to_nfc;
use crate::user::{Owner, RealmName, Serial};

/// The changes to one user's tokens.
#[derive(Default)]
struct Changes {
    /// Tokens that are new to the user, have a new credential or have completed their enrollment.
    gained: Vec<(Serial, Arc<TokenV1>)>,
    lost: Vec<(Serial, Arc<TokenV1>)>,
}

pub(crate) fn record_changes(cx: &mut Context<'_>) -> Result<(), Stop> {
    let changes = cx.view.token_changes();
    if changes.is_empty() {
        return Ok(());
    }
    remember_unused_devices(cx, &changes);
    let (by_owner, entries) = (group_by_owner(cx, &changes), looked_up_users(cx));
    let is_bulk = by_owner.values().filter(|changes| !changes.gained.is_empty()).count() > 1;
    // A bulk removal has no time to query resolvers for each of its users.
    let may_look_up = by_owner.len() == 1;
    for (owner, Changes { mut gained, lost }) in by_owner {
        let entry = entries.get(&owner);
        let login = entry.map(|entry| to_nfc(&entry.login).to_lowercase());
        let mut factors = Factors::load(cx, &owner, login.as_deref());
        if !gained.is_empty() && cx.intent != TokenIntent::Undo {
            subject::follow_new_token(cx, &[&owner], entry.map(|entry| &**entry));
        }
        gained.sort_by_key(|(_, token)| token.created_at);
        for (serial, token) in gained {
            let mut trust = initial_trust(cx, &factors, (&serial, &token), login.as_deref())?;
            trust.login = login.as_deref().map(Into::into).or(trust.login);
            if is_factor(&token) && factors.weakest.is_empty() {
                end_password_sessions(cx, &owner, &serial);
                // This may query resolvers, which an import cannot do for each of its users.
                if let Some(entry) = entry.filter(|_| !is_bulk && trust.issuer != TokenIssuer::Administrator)
                {
                    factors.decide_first_level(cx, (&owner, entry), &token, &mut trust)?;
                }
            }
            if let Some(ceiling) = session_ceiling(cx, &serial, &trust).filter(|_| is_factor(&token)) {
                factors.decide_level(&mut trust, &realms_of_token(cx, &token), ceiling);
            }
            let trust = factors.add(cx, serial.clone(), token, trust);
            store(cx, &serial, trust);
        }
        record_losses(cx, &owner, &factors, &lost, login.as_deref(), may_look_up)?;
    }
    retire_records(cx, &changes);
    Ok(())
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
    for TokenChange { serial, before, after } in changes {
        let (mut is_gained, mut lost) = (true, before.clone().filter(|token| is_factor(token)));
        if let (Some(before), Some(after)) = (before, after)
            && (before.owner == after.owner || cx.intent == TokenIntent::Move)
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
            by_owner.entry(owner.clone()).or_default().gained.push((serial.clone(), token.clone()));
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
    let is_side_effect = matches!(cx.intent, TokenIntent::Unstated | TokenIntent::Replacement(_));
    if !is_side_effect || after.realms.is_empty() || before.realms == after.realms {
        return None;
    }
    let mut realms = realms_of_token(cx, before);
    realms.retain(|realm| !after.realms.contains(realm) && cx.view.get(&Key::Realm(realm.clone())).is_some());
    (!realms.is_empty()).then(|| Arc::new(TokenV1 { realms, ..before.clone() }))
}

/// Returns the trust that a token inherits, or else its issuer with an undecided level.
fn initial_trust(
    cx: &mut Context<'_>,
    factors: &Factors,
    (serial, token): (&Serial, &TokenV1),
    login: Option<&str>,
) -> Result<TokenTrustV1, Stop> {
    let inherited = match cx.intent.clone() {
        TokenIntent::Undo => {
            let kept = stored(cx, serial).filter(|kept| match (kept.login.as_deref(), login) {
                (Some(recorded), Some(login)) => recorded == login,
                _ => kept.expires_at.is_some(),
            });
            // Another user has had the token since, so its issuer is no longer known.
            let weakest = || TokenTrustV1 { issuer: TokenIssuer::Password, ..TokenTrustV1::default() };
            return Ok(TokenTrustV1 { expires_at: None, ..kept.unwrap_or_else(weakest) });
        }
        TokenIntent::Replacement(replaced) => {
            factors.trust(&replaced).filter(|trust| session_may_inherit(cx, &replaced, trust))
        }
        TokenIntent::Unstated | TokenIntent::Removal | TokenIntent::Move => factors.trust(serial),
    };
    let issuer = issuer(cx, token)?;
    // A realm's help desk may take over a token of that realm, but not the trust that another issuer gave it.
    let is_inheritable = |trust: &&TokenTrustV1| {
        matches!(trust.level, TrustLevel::Primary | TrustLevel::OwnRealms)
            || !matches!(issuer, TokenIssuer::RealmAdministrator(_))
    };
    Ok(inherited
        .filter(is_inheritable)
        .cloned()
        .unwrap_or_else(|| TokenTrustV1 { issuer, ..TokenTrustV1::default() }))
}

/// Returns false if the request comes from a session whose proof is weaker than the token that it replaces.
fn session_may_inherit(cx: &mut Context<'_>, replaced: &Serial, trust: &TokenTrustV1) -> bool {
    let Some(proof) = cx.session.clone().and_then(|key| sessions::proof(cx, &key)) else { return true };
    proof.factor.is_some_and(|factor| {
        factor.serial.as_ref() == Some(replaced)
            || (factor.level >= trust.level && (!factor.is_self_enrolled || trust.issuer.is_owner()))
    })
}

/// Returns the level of the token that verified the session, if that session is the issuer of this one.
fn session_ceiling(cx: &mut Context<'_>, serial: &Serial, trust: &TokenTrustV1) -> Option<TrustLevel> {
    let key = cx.session.clone().filter(|_| trust.issuer == TokenIssuer::SecondFactor)?;
    let factor = sessions::proof(cx, &key)?.factor?;
    (factor.serial.as_ref() != Some(serial) && factor.level != TrustLevel::Undecided).then_some(factor.level)
}

fn issuer(cx: &mut Context<'_>, token: &TokenV1) -> Result<TokenIssuer, Stop> {
    if let Some(key) = cx.session.clone() {
        let is_confirmed =
            sessions::get_unexpired(cx, &key).is_some_and(|session| session.confirmed_at.is_some());
        return Ok(if is_confirmed { TokenIssuer::SecondFactor } else { TokenIssuer::Password });
    }
    let caller = cx.facts.caller;
    // A service account that relays a login does not vouch for the user.
    if !cx.subjects.is_empty() || (caller.administrator.is_none() && !caller.is_internal()) {
        return Ok(TokenIssuer::Password);
    }
    // An invitation job has authority over its own realm.
    let mut granted = token.realms.clone();
    if caller.administrator.is_some() {
        let enroll = admin::init_action_name(token.token_type.name());
        let GrantedRealms::Limited { realms, .. } = granted_realms(cx, &[&enroll, admin::ASSIGN.name])?
        else {
            return Ok(TokenIssuer::Administrator);
        };
        granted.extend(
            realms
                .iter()
                .map(|realm| RealmName::from(&**realm))
                .filter(|realm| !token.realms.contains(realm)),
        );
    }
    Ok(TokenIssuer::RealmAdministrator(granted))
}

/// Ends the sessions that `mfa_passOnNoToken` opened, except one in which this token is being set up.
fn end_password_sessions(cx: &mut Context<'_>, owner: &Owner, serial: &Serial) {
    let has_sessions = cx.view.untracked_state().index_len(&IndexKey::SessionsOfOwner(owner.clone())) > 0;
    if !has_sessions || !cx.view.configuration().policies.mentions(MFA_LOGIN.scope, MFA_LOGIN.name) {
        return;
    }
    for (key, session) in sessions::list_by_owner(cx, owner) {
        let challenge = session.pending_challenge.clone().and_then(|id| cx.view.get(&Key::Challenge(id)));
        let is_setting_up = cx.session.as_ref() == Some(&key)
            || session.enrolling_token.as_ref() == Some(serial)
            || matches!(challenge, Some(Record::Challenge(challenge)) if challenge.serial == *serial);
        if session.stage == SessionStage::Complete && session.confirmed_at.is_none() && !is_setting_up {
            cx.view.delete(key);
        }
    }
}

/// Keeps or lifts the need for a second factor in the realms where the user has lost their last token.
fn record_losses(
    cx: &mut Context<'_>,
    owner: &Owner,
    factors: &Factors,
    lost: &[(Serial, Arc<TokenV1>)],
    login: Option<&str>,
    may_look_up: bool,
) -> Result<(), Stop> {
    if lost.is_empty() || cx.intent == TokenIntent::Undo {
        return Ok(());
    }
    let serials: BTreeSet<&Serial> = lost.iter().map(|(serial, _)| serial).collect();
    let mut realms: BTreeSet<RealmName> =
        lost.iter().flat_map(|(_, token)| realms_of_token(cx, token)).collect();
    // A disabled token is recorded without realms, so that they do not become the user's former home.
    if cx.intent != TokenIntent::Removal
        && lost.iter().any(|(_, token)| token.realms.is_empty() && token.active)
    {
        realms.extend(coverage::implied_realms(cx, owner));
    }
    for (serial, (token, _)) in &factors.tokens {
        if !realms.is_empty() && is_factor(token) && !serials.contains(serial) {
            // Two concurrent losses must not each rely on the other's token. Deliberate removals then merely lift nothing.
            if cx.intent != TokenIntent::Removal {
                cx.view.token(serial);
            }
            let covered = realms_of_token(cx, token);
            realms.retain(|realm| !covered.contains(realm));
        }
    }
    let login = login
        .or_else(|| serials.iter().find_map(|serial| factors.trust(serial)?.login.as_deref()))
        .unwrap_or_default();
    if cx.intent == TokenIntent::Removal {
        required::remember(cx, owner, login);
    }
    let realms = Vec::from_iter(realms);
    if realms.is_empty() {
        return Ok(());
    }
    if cx.intent == TokenIntent::Removal {
        required::lift(cx, owner, login, &realms, may_look_up)?;
    } else {
        required::update(cx, owner, login, |required| required.removed_in.extend(realms));
    }
    Ok(())
}

/// Keeps the record of a removed or unassigned token for as long as the change can be undone.
fn retire_records(cx: &mut Context<'_>, changes: &[TokenChange]) {
    let undoable: BTreeMap<Serial, UnixMillis> = cx
        .view
        .pending_records()
        .filter_map(|(_, record)| {
            if let Record::Undo(entry) = record {
                Some((entry.serial.clone(), entry.expires_at))
            } else {
                None
            }
        })
        .collect();
    let has_owner = |token: &Option<Arc<TokenV1>>| token.as_ref().is_some_and(|token| token.owner.is_some());
    for TokenChange { serial, .. } in
        changes.iter().filter(|change| has_owner(&change.before) && !has_owner(&change.after))
    {
        let key = Key::TokenTrust(serial.clone());
        match (stored(cx, serial), undoable.get(serial)) {
            (Some(trust), Some(end)) => store(cx, serial, TokenTrustV1 { expires_at: Some(*end), ..trust }),
            (Some(_), None) => cx.view.delete(key),
            (None, _) => cx.view.discard_write(&key),
        }
    }
}
