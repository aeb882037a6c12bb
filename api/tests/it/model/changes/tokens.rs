//! Changes that administrators make to tokens.

use serde_json::json;

use super::{Change, Draw, Table};
use crate::model::keys::{KeyId, Secret};
use crate::model::oracle::Removal;
use crate::model::site::user_id;
use crate::model::state::{ADMIN_REALM, PIN, Realms, Source, Status, Token, Undo, all_realms};

pub(super) const ROUTES: Table = &[
    ("/admin/init", 4, init),
    ("/admin/init", 1, init_forward_token),
    ("/admin/loadtokens", 3, import),
    ("/migration/tokens", 1, migrate),
    ("/admin/assign", 2, assign),
    ("/admin/unassign", 2, unassign),
    ("/admin/remove", 4, remove),
    ("/admin/purge", 1, purge),
    ("/admin/enable", 2, enable),
    ("/admin/disable", 1, disable),
    ("/admin/losttoken", 4, replace_lost),
    ("/admin/tokenrealm", 3, set_realms),
    ("/admin/copyTokenUser", 1, copy_owner),
    ("/admin/copyTokenPin", 1, copy_pin),
    ("/admin/set", 1, set_pin),
    ("/admin/setValidity", 1, expire),
    ("/admin/reset", 1, reset),
    ("/admin/resync", 1, resync),
    ("/admin/undo/restore", 3, undo),
    ("/tools/migrate_resolver", 1, move_to_resolver),
];

impl Draw<'_> {
    /// Picks a new or known seed and a new or existing serial. Returns the token that results from enrolling them.
    fn device(&mut self) -> Option<(KeyId, Token)> {
        let mut key = self.new_key();
        let mut serial = self.model.keys[key].serial.clone();
        let holder = self.holder();
        let used =
            (0..key).filter(|key| self.model.keys[*key].holder == holder && self.model.keys[*key].next > 0);
        if let Some(used) = self.random.choose(used).filter(|_| self.random.one_in(2)) {
            self.model.keys.pop();
            (key, serial) = (used, format!("COPY{used}"));
            self.model.keys[key].is_copied = true;
            if !self.random.one_in(4) {
                serial.clone_from(&self.model.keys[key].serial);
            }
        } else if let Some(token) = self.token().filter(|_| self.random.one_in(5)) {
            serial = token.serial;
        }
        let source = Source::Key(key);
        let token = match self.model.token(&serial) {
            Some(old) => Token { source, status: Status::Active, ..old.clone() },
            None => Token::new(&serial, source),
        };
        (!self.model.expired.contains(&serial)).then_some((key, token))
    }

    /// Assigns the token to a random user, and returns it with the parameters that do so.
    fn with_owner(&mut self, token: Token) -> Option<(String, Token)> {
        let (account, realm) = (self.account(), self.realm()?);
        let token = Token { pin: PIN, ..self.model.assigned(token, account.person, realm) };
        Some((format!("user={}&realm={realm}&pin={PIN}", account.login), token))
    }

    /// Records the token for undo, and returns the parameters that select it.
    fn undoable(&mut self, token: &Token, undo: Undo) -> String {
        self.model.undo.push((token.clone(), undo));
        format!("serial={}&undo_id=change-{}", token.serial, self.model.undo.len() - 1)
    }
}

fn init(draw: &mut Draw<'_>) -> Option<Change> {
    let (key, token) = draw.device()?;
    let form = format!("serial={}&enable=1&type=hmac&otplen=8&otpkey={}", token.serial, draw.seed(key)?);
    if token.owner.is_some() && draw.random.one_in(3) {
        return Some(Change::put(form, token));
    }
    let (owner, token) = draw.with_owner(token)?;
    Some(Change::put(format!("{owner}&{form}"), token).deliberate())
}

fn init_forward_token(draw: &mut Draw<'_>) -> Option<Change> {
    let target = draw.token_where(|token| matches!(token.source, Source::Key(_)))?.serial;
    let key = draw.model.key_of(draw.model.token(&target)?)?;
    draw.model.keys[key].is_copied = true;
    let serial = format!("F{}", draw.new_key());
    let form = format!("serial={serial}&type=forward&forward.serial={target}");
    let (owner, token) = draw.with_owner(Token::new(&serial, Source::Target(target)))?;
    Some(Change::put(format!("{owner}&{form}"), token))
}

fn import(draw: &mut Draw<'_>) -> Option<Change> {
    let ((key, mut token), realm) = (draw.device()?, draw.realm()?);
    let mut form = format!("type=oathcsv&update=true&file={},{},hotp,8", token.serial, draw.seed(key)?);
    if token.owner.is_none() || draw.random.one_in(2) {
        form += &format!("&realm={realm}");
        token.realms = [realm].into();
    }
    let old = draw.model.token(&token.serial);
    // An import never enables a token.
    if old.is_some_and(|old| old.status != Status::Active) {
        token.status = Status::Disabled;
    }
    let unchanged = old.filter(|old| old.source == token.source);
    Some(Change::put(form, unchanged.cloned().unwrap_or(token)).deliberate())
}

/// Copies a token from the old server, with its current counter or from an outdated export.
fn migrate(draw: &mut Draw<'_>) -> Option<Change> {
    let (person, realm) = (draw.account().person, draw.realm()?);
    let key = draw.model.persons[person].old_key?;
    let counter = draw.random.pick(&[0, draw.model.keys[key].next]);
    let token = Token::new(&draw.model.keys[key].serial, Source::Key(key));
    let token = Token { pin: PIN, ..draw.model.assigned(token, person, realm) };
    let file = json!([{
        "serial": token.serial, "token_type": "hmac", "seed": draw.seed(key)?, "digits": 8, "active": true,
        "realms": [realm], "owner": { "resolver": token.resolver, "user_id": user_id(person) },
        "pin": { "plain": PIN }, "usage": { "next_counter": counter },
    }]);
    let change = Change::new(format!("file={file}"), move |model, reply| {
        if matches!(reply["result"]["value"][0]["outcome"].as_str(), Some("created" | "updated")) {
            (0..counter).for_each(|counter| model.keys[key].consume(counter, &token));
            model.put(token);
        }
    });
    Some(change.deliberate())
}

fn assign(draw: &mut Draw<'_>) -> Option<Change> {
    let token = draw.token()?;
    let form = draw.undoable(&token, Undo::Everything);
    let (owner, token) = draw.with_owner(token)?;
    Some(Change::put(format!("{form}&{owner}"), token).deliberate())
}

fn unassign(draw: &mut Draw<'_>) -> Option<Change> {
    let token = draw.assigned_token()?;
    Some(Change::put(draw.undoable(&token, Undo::Everything), Token { owner: None, ..token }).deliberate())
}

fn remove(draw: &mut Draw<'_>) -> Option<Change> {
    let token = draw.token()?;
    Some(Change::remove(draw.undoable(&token, Undo::Everything), token).deliberate())
}

fn purge(draw: &mut Draw<'_>) -> Option<Change> {
    let token = draw.token()?;
    Some(Change::remove(format!("serial={}", token.serial), token).deliberate())
}

fn enable(draw: &mut Draw<'_>) -> Option<Change> {
    let token = draw.token_where(|token| token.status != Status::Active || token.realms.is_empty())?;
    Some(Change::put(format!("serial={}", token.serial), Token { status: Status::Active, ..token }))
}

fn disable(draw: &mut Draw<'_>) -> Option<Change> {
    let token = draw.token_where(|token| token.status == Status::Active)?;
    Some(Change::put(draw.undoable(&token, Undo::Status), Token { status: Status::Disabled, ..token }))
}

fn replace_lost(draw: &mut Draw<'_>) -> Option<Change> {
    let (lost, holder) = (draw.assigned_token()?, draw.holder());
    Some(Change::new(format!("serial={}", lost.serial), move |model, reply| {
        let [serial, password] =
            ["serial", "password"].map(|name| reply["result"]["value"][name].as_str().unwrap().to_owned());
        let key = model.add_key(Secret::Static(password), holder, &serial);
        let has_method = |device: &Token| matches!(device.source, Source::Key(key) if !model.keys_without_method.contains(&key));
        if !model.device(&lost).is_some_and(has_method) {
            model.keys_without_method.insert(key);
        }
        model.report_lost(&lost);
        model.put(Token { serial, source: Source::Key(key), status: Status::Active, ..lost });
    }))
}

fn set_realms(draw: &mut Draw<'_>) -> Option<Change> {
    let token = draw.token()?;
    let mut realms = if draw.random.one_in(3) { Realms::new() } else { token.realms.clone() };
    realms.extend(
        draw.random.choose(draw.model.config.realms.keys().filter(|realm| !token.realms.contains(*realm))),
    );
    // Only such a token lets an administrator sign in.
    if token.owner.is_some_and(|owner| draw.model.config.role_holders.contains(&owner))
        && !draw.random.one_in(4)
    {
        realms.insert(ADMIN_REALM);
    }
    if realms == all_realms() || draw.random.one_in(10) {
        realms.clear();
    }
    let form = format!(
        "{}&realms={}",
        draw.undoable(&token, Undo::Realms),
        Vec::from_iter(realms.clone()).join(",")
    );
    let realms = if realms.is_empty() { all_realms() } else { realms };
    Some(Change::put(form, Token { realms, ..token }).deliberate())
}

fn copy_owner(draw: &mut Draw<'_>) -> Option<Change> {
    let Token { serial, owner, resolver, realms, .. } = draw.assigned_token()?;
    let to = draw.token_where(|token| token.serial != serial)?;
    let form = format!("from={serial}&to={}", to.serial);
    Some(Change::put(form, Token { owner, resolver, realms, ..to }).deliberate())
}

fn copy_pin(draw: &mut Draw<'_>) -> Option<Change> {
    let (from, to) = (draw.token()?, draw.token()?);
    Some(Change::put(format!("from={}&to={}", from.serial, to.serial), Token { pin: from.pin, ..to }))
}

fn set_pin(draw: &mut Draw<'_>) -> Option<Change> {
    let (token, pin) = (draw.token()?, draw.random.pick(&[PIN, "other"]));
    Some(Change::put(format!("serial={}&pin={pin}", token.serial), Token { pin, ..token }))
}

/// Ends a token's validity, so that a policy deletes it during some later login.
fn expire(draw: &mut Draw<'_>) -> Option<Change> {
    let token = draw.assigned_token()?;
    draw.model.expired.insert(token.serial.clone());
    Some(Change::remove(format!("tokens={}&validityPeriodEnd=1000000000", token.serial), token))
}

fn reset(draw: &mut Draw<'_>) -> Option<Change> {
    let token = draw.token()?;
    Some(Change::put(format!("serial={}", token.serial), token))
}

/// Resyncs with the next two codes, or with the first two, which must not turn the counter back.
fn resync(draw: &mut Draw<'_>) -> Option<Change> {
    let token = draw.assigned_token()?;
    let Source::Key(id) = token.source else { return None };
    let key = Some(&mut draw.model.keys[id]).filter(|key| matches!(key.secret, Secret::Hotp(_)))?;
    let counter = draw.random.pick(&[0, key.next]);
    (counter..counter + 2).for_each(|counter| key.consume(counter, &token));
    let [first, second] = [counter, counter + 1].map(|counter| key.secret.code(counter));
    Some(Change::put(format!("serial={}&otp1={first}&otp2={second}", token.serial), token))
}

fn undo(draw: &mut Draw<'_>) -> Option<Change> {
    let changed =
        (0..draw.model.undo.len()).filter(|id| !draw.model.tokens.contains(&draw.model.undo[*id].0));
    let id = draw.random.choose(changed.rev().take(2))?;
    let (kept, undo) =
        Some(draw.model.undo[id].clone()).filter(|(token, _)| !draw.model.expired.contains(&token.serial))?;
    let change = Change::new(format!("operation=change-{id}"), move |model, _| {
        let token = match (undo, model.token(&kept.serial).cloned()) {
            (Undo::Status, Some(current)) => Token { status: kept.status, ..current },
            (Undo::Realms, Some(current)) => Token { realms: kept.realms, ..current },
            (Undo::Everything, _) | (_, None) => kept,
        };
        model.put(token);
        model.forget_deleted_realms();
    });
    Some(Change { removal: Removal::Undo, ..change })
}

fn move_to_resolver(draw: &mut Draw<'_>) -> Option<Change> {
    let from = draw.assigned_token()?.resolver;
    let to = if from == "users" { "mirror" } else { "users" };
    Some(Change::new(format!("from={from}&to={to}"), move |model, _| {
        let before = model.clone();
        let gains_realms = before
            .config
            .realms
            .iter()
            .any(|(realm, resolver)| *resolver == to && !before.switched_realms.contains(realm));
        let copies = model
            .undo
            .iter_mut()
            .map(|(token, _)| token)
            .filter(|token| !gains_realms || token.realms != all_realms());
        for token in model.tokens.iter_mut().chain(copies).filter(|token| token.resolver == from) {
            if before.directory.iter().any(|account| token.owner == Some(account.person)) {
                let former = &before.reach(token) | &before.switched_realms;
                if gains_realms && token.realms == all_realms() && !former.is_empty() {
                    token.realms = former;
                }
                token.resolver = to;
            }
        }
    }))
}
