//! The keys that sign ID tokens: which one signs, and when they are replaced and removed. `node` generates them.

#[cfg(test)]
mod tests;

pub use tessera_proto::ListSigningKeys;
use tessera_proto::SigningKey;
use zeroize::Zeroizing;

use crate::decide::prelude::*;
use crate::decide::rights::require_all_rights;
use crate::named_enum;
use crate::record::{SigningAlgorithm, SigningKeyV1};
use crate::text::base64url;

const DAY_SECONDS: u64 = 86_400;
/// A new key is published this long before it signs, because clients cache the key set.
const NOTICE_SECONDS: u64 = DAY_SECONDS;
const SIGNING_SECONDS: u64 = 90 * DAY_SECONDS;
/// Much longer than an ID token is valid, because clients present expired ones when their users sign out.
const RETENTION_SECONDS: u64 = 31 * DAY_SECONDS;

/// All published keys, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SigningKeys(Arc<[SigningKeyV1]>);

named_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum KeyPhase {
        Pending = "pending",
        Active = "active",
        Retired = "retired",
    }
}

impl SigningKeys {
    #[must_use]
    pub fn of(state: &dyn StateRead) -> Self {
        Self(state.stored(&key::SigningKeys).unwrap_or_default())
    }

    fn read(cx: &mut Context<'_>) -> Self {
        Self(cx.view.get(&key::SigningKeys).unwrap_or_default())
    }

    #[must_use]
    pub fn all(&self) -> &[SigningKeyV1] {
        &self.0
    }

    /// Returns the key that signs. If the clock is behind every key, that is the oldest one.
    #[must_use]
    pub fn active(&self, algorithm: SigningAlgorithm, now: UnixMillis) -> Option<&SigningKeyV1> {
        let mut keys = self.0.iter().filter(|key| key.algorithm == algorithm);
        keys.clone().rfind(|key| key.signs_from <= now).or_else(|| keys.next())
    }

    #[must_use]
    pub fn needs_new_keys(&self, now: UnixMillis) -> bool {
        self.0.last().is_none_or(|newest| {
            // Only a clock that has since been corrected can have scheduled a key this far ahead.
            let is_misdated = newest.signs_from > now.plus_seconds(2 * NOTICE_SECONDS);
            is_misdated || newest.signs_from.plus_seconds(SIGNING_SECONDS - NOTICE_SECONDS) <= now
        })
    }

    #[must_use]
    pub fn has_expired_keys(&self, now: UnixMillis) -> bool {
        self.0.iter().any(|key| self.is_expired(key, now))
    }

    fn is_expired(&self, key: &SigningKeyV1, now: UnixMillis) -> bool {
        self.published_until(key).is_some_and(|end| end <= now)
    }

    /// Returns `None` until the key has a successor.
    fn retires_at(&self, key: &SigningKeyV1) -> Option<UnixMillis> {
        let newer = self.0.iter().rev().take_while(|other| other.id != key.id);
        newer.filter(|other| other.algorithm == key.algorithm).map(|other| other.signs_from).min()
    }

    fn published_until(&self, key: &SigningKeyV1) -> Option<UnixMillis> {
        self.retires_at(key).map(|at| at.plus_seconds(RETENTION_SECONDS))
    }

    fn phase(&self, key: &SigningKeyV1, now: UnixMillis) -> KeyPhase {
        if self.active(key.algorithm, now) == Some(key) {
            KeyPhase::Active
        } else if self.retires_at(key).is_some_and(|at| at <= now) {
            KeyPhase::Retired
        } else {
            KeyPhase::Pending
        }
    }

    fn to_reply(&self, now: UnixMillis) -> Vec<SigningKey> {
        let describe = |key: &SigningKeyV1| SigningKey {
            id: key.id.to_string(),
            algorithm: key.algorithm.name().to_owned(),
            state: self.phase(key, now).name().to_owned(),
            signs_from: key.signs_from.seconds(),
            published_until: self.published_until(key).map(UnixMillis::seconds),
        };
        self.0.iter().map(describe).collect()
    }

    /// Stores the `added` keys after those that are kept.
    fn update(
        &self,
        cx: &mut Context<'_>,
        keep: impl Fn(&SigningKeyV1) -> bool,
        added: &[NewKey],
    ) -> Result<Self, Stop> {
        let (mut keys, removed): (Vec<_>, Vec<_>) = self.0.iter().cloned().partition(keep);
        let signs_from = cx.facts.now.plus_seconds(if keys.is_empty() { 0 } else { NOTICE_SECONDS });
        for new in added {
            let random: [u8; 12] = cx.random.bytes();
            let id = base64url::encode(&random);
            cx.note(&format!("added {} key {id}", new.algorithm.name()));
            keys.push(SigningKeyV1 {
                private_key: cx.seal(Purpose::SigningKey, &id, &new.private_key)?,
                id: id.into(),
                algorithm: new.algorithm,
                public_key: new.public_key.clone(),
                signs_from,
            });
        }
        for key in removed {
            cx.note(&format!("removed {} key {}", key.algorithm.name(), key.id));
        }
        let keys: Arc<[SigningKeyV1]> = keys.into();
        cx.view.put(key::SigningKeys, Arc::clone(&keys));
        cx.audit.success = true;
        Ok(Self(keys))
    }
}

#[derive(derive_more::Debug)]
#[debug("NewKey({})", algorithm.name())]
pub struct NewKey {
    pub algorithm: SigningAlgorithm,
    pub public_key: Box<[u8]>,
    pub private_key: Zeroizing<Vec<u8>>,
}

/// Removes expired keys, and adds the given ones if new keys are still needed. Several nodes may try at once.
#[derive(Debug)]
pub struct MaintainSigningKeys(pub Vec<NewKey>);

impl Request for MaintainSigningKeys {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let (keys, now) = (SigningKeys::read(cx), cx.facts.now);
        let added = if keys.needs_new_keys(now) { self.0.as_slice() } else { &[] };
        if added.is_empty() && !keys.has_expired_keys(now) {
            cx.skip_commit();
            return Ok(());
        }
        keys.update(cx, |key| !keys.is_expired(key, now), added).map(drop)
    }
}

#[derive(Debug)]
pub struct RotateSigningKeys {
    /// One for each algorithm.
    pub new_keys: Vec<NewKey>,
    /// Withdraws all other keys, so that the new ones sign at once.
    pub is_immediate: bool,
}

impl Request for RotateSigningKeys {
    type Reply = Vec<SigningKey>;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<SigningKey>, Stop> {
        require_all_rights(cx, "rotate the signing keys")?;
        let (keys, now) = (SigningKeys::read(cx), cx.facts.now);

        // This makes the call safe to repeat, and bounds the number of keys.
        if !self.is_immediate && keys.0.last().is_some_and(|key| keys.phase(key, now) == KeyPhase::Pending) {
            cx.note("new keys are already pending");
            cx.audit.success = true;
            return Ok(keys.to_reply(now));
        }
        Ok(keys.update(cx, |_| !self.is_immediate, &self.new_keys)?.to_reply(now))
    }
}

impl Request for ListSigningKeys {
    type Reply = Vec<SigningKey>;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<SigningKey>, Stop> {
        cx.audit.success = true;
        Ok(SigningKeys::read(cx).to_reply(cx.facts.now))
    }
}
