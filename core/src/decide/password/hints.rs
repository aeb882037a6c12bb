//! Remembers just enough about a user's password to find it in their next input.
//!
//! A tag is made of two parts: a keyed hash of a string's length, and eight bits of a keyed hash of the string itself.
//! A tag is useless without the cluster key. Even with the key, it cannot confirm a guess, because one in 256 strings
//! of the right length matches.

use zeroize::Zeroizing;

use crate::decide::prelude::*;
use crate::record::{PasswordHintV1, PasswordTag};
use crate::secret::{Keyring, SealError};

/// How long the tag that identifies an accepted password is kept. A login renews the tag once half of this time has
/// passed.
const ACCEPTED_TAG_TTL_SECONDS: u64 = 360 * 86_400;
/// How long failed attempts are remembered, measured from the first failure.
const FAILED_ATTEMPTS_TTL_SECONDS: u64 = 15 * 60;
const REJECTED_HINTS_MAX: usize = 4;

pub(super) struct Hints<'a> {
    owner: Arc<str>,
    keyring: &'a Keyring,
    now: UnixMillis,
    stored: Arc<PasswordHintV1>,
    current: PasswordHintV1,
}

impl<'a> Hints<'a> {
    pub(super) fn load(cx: &mut Context<'a>, owner: &Owner) -> Self {
        let (owner, now) = (owner.key_text(), cx.facts.now);
        let stored = cx
            .view
            .get(&key::PasswordHint(owner.clone()))
            .filter(|stored| now < stored.expires_at)
            .unwrap_or_default();
        let current = PasswordHintV1::clone(&stored);
        let mut hints = Self { owner, keyring: cx.facts.keyring, now, stored, current };
        if hints.current.attempts_expire_at.is_some_and(|end| end <= now) {
            hints.clear_attempts();
        }
        hints
    }

    /// Writes the record if it has changed. A typical login changes nothing.
    pub(super) fn store(self, cx: &mut Context<'_>) {
        if self.current != *self.stored {
            cx.view.put(key::PasswordHint(self.owner), self.current);
        }
    }

    pub(super) fn is_accepted(&self, text: &str) -> Result<bool, SealError> {
        self.current.accepted.map_or(Ok(false), |accepted| Ok(accepted == self.tag(text)?))
    }

    pub(super) fn is_rejected(&self, text: &str) -> Result<bool, SealError> {
        Ok(self.current.rejected.contains(&self.tag(text)?))
    }

    pub(super) const fn has_rejections(&self) -> bool {
        !self.current.rejected.is_empty()
    }

    /// Records an ambiguous input. Returns true if it is the same as the previous input.
    pub(super) fn record_input(&mut self, text: &str) -> Result<bool, SealError> {
        let tag = self.tag(text)?;
        self.start_attempt_window();
        Ok(self.current.last_input.replace(tag) == Some(tag))
    }

    /// Records whether the resolver accepted a candidate password.
    pub(super) fn record_result(&mut self, candidate: &str, is_correct: bool) -> Result<(), SealError> {
        let tag = self.tag(candidate)?;
        if is_correct {
            self.current.accepted = Some(tag);
            if self.current.expires_at < self.now.plus_seconds(ACCEPTED_TAG_TTL_SECONDS / 2) {
                self.current.expires_at = self.now.plus_seconds(ACCEPTED_TAG_TTL_SECONDS);
            }
        } else {
            self.start_attempt_window();
            self.current.rejected.insert(0, tag);
            self.current.rejected.truncate(REJECTED_HINTS_MAX);
        }
        Ok(())
    }

    /// Records the password that authenticated the user, and clears the attempts that preceded the successful login.
    pub(super) fn record_login(&mut self, password: &str) -> Result<(), SealError> {
        self.clear_attempts();
        self.record_result(password, true)
    }

    fn start_attempt_window(&mut self) {
        let end = *self
            .current
            .attempts_expire_at
            .get_or_insert(self.now.plus_seconds(FAILED_ATTEMPTS_TTL_SECONDS));
        self.current.expires_at = self.current.expires_at.max(end);
    }

    pub(super) fn clear_attempts(&mut self) {
        self.current.rejected.clear();
        self.current.last_input = None;
        self.current.attempts_expire_at = None;
    }

    fn tag(&self, text: &str) -> Result<PasswordTag, SealError> {
        let prefix = format!("password hint\0{}\0{}\0", self.owner, text.len());
        let [high, low, ..] = self.keyring.fingerprint(prefix.as_bytes())?;
        let [.., content] =
            self.keyring.fingerprint(Zeroizing::new([prefix.as_str(), text].concat()).as_bytes())?;
        Ok([high, low, content])
    }
}
