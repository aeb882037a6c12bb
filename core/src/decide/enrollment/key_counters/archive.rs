//! The counters of keys that have left a token or an owner.

use data_encoding::BASE64URL_NOPAD;
use zeroize::Zeroizing;

use super::{Counters, counters_of};
use crate::decide::otp_key::{KeyDigest, OtpKeys};
use crate::decide::prelude::*;
use crate::decide::stored::secrets::{cluster_secret, put_cluster_secret};
use crate::record::UsedOtpsV1;
use crate::secret::hmac_sha256;
use crate::token::{RestoreWindow, skipped_otps};

/// The cluster secret that keys the hashes. Rotating the cluster key re-encrypts it, so the hashes stay the same.
const SECRET_NAME: &str = "used-otps";
const RETENTION_DAYS: u64 = 400;
const DAY: u64 = 86_400;
/// 132 bits, in base64.
const HASH_CHARS: usize = 22;

/// What a counter is archived under, besides its key. One record for each keeps a widely shared key cheap.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Holder<'a> {
    Serial(&'a Serial),
    Owner(&'a Owner),
    /// The owner's login, which outlasts a move within or between resolvers.
    Login(&'a str),
    /// Applies only to imports.
    Anyone,
    /// Replaces all other holders when so many keys leave at once that those would not fit into the transaction.
    Bulk,
}

impl<'a> Holder<'a> {
    pub(crate) fn all(
        serial: &'a Serial,
        token: &'a TokenV1,
        login: Option<&'a str>,
        keys: &OtpKeys,
    ) -> Vec<Self> {
        let all = [
            Some(Self::Serial(serial)),
            token.owner.as_ref().map(Self::Owner),
            login.filter(|_| token.owner.is_some() && !keys.is_test_key).map(Self::Login),
            (!keys.is_test_key).then_some(Self::Anyone),
        ];
        all.into_iter().flatten().collect()
    }

    /// The hash is stored, so its input must never change.
    fn record_key(self, secret: &[u8], digest: &KeyDigest) -> key::UsedOtps {
        let name = match self {
            Self::Serial(serial) => format!("serial\0{serial}"),
            // Without the resolver, whose name can change.
            Self::Owner(Owner { user_id, .. }) => format!("person\0{user_id}"),
            Self::Login(login) => format!("login\0{login}"),
            Self::Bulk => "bulk".to_owned(),
            Self::Anyone => String::new(),
        };
        let mut hash = BASE64URL_NOPAD.encode(&hmac_sha256(secret, &[digest, name.as_bytes()]));
        hash.truncate(HASH_CHARS);
        key::UsedOtps(hash.into())
    }
}

#[derive(Default)]
pub(crate) struct Archive {
    secret: Option<Zeroizing<Vec<u8>>>,
}

impl Archive {
    pub(crate) fn store(
        &mut self,
        cx: &mut Context<'_>,
        holders: &[Holder<'_>],
        used: &Counters,
    ) -> Result<(), Stop> {
        if holders.is_empty() || used.is_empty() {
            return Ok(());
        }
        if self.secret(cx)?.is_none() {
            let secret = Zeroizing::new(cx.random.bytes::<32>());
            put_cluster_secret(cx, SECRET_NAME, secret.as_slice())?;
        }
        let Some(secret) = self.secret(cx)? else { return Ok(()) };
        // With whole days, removing many tokens of one key rarely rewrites their common record.
        let expires_at =
            UnixMillis::from_seconds((cx.facts.now.seconds().div_ceil(DAY) + RETENTION_DAYS) * DAY);
        for (digest, next) in used {
            for key in holders.iter().map(|holder| holder.record_key(secret, digest)) {
                let stored = read(cx, &key);
                let merged = UsedOtpsV1 {
                    next_counter: stored.map_or(*next, |stored| stored.next_counter.max(*next)),
                    expires_at,
                    pending_skip: stored.and_then(|stored| {
                        stored
                            .pending_skip
                            .filter(|skip| *next < stored.next_counter.saturating_add(skip.counters.max(1)))
                    }),
                };
                if stored != Some(merged) {
                    cx.view.put(key, merged);
                }
            }
        }
        Ok(())
    }

    /// Returns the archived counters of a token's keys. Notes in `usage` if they include skipped OTPs.
    pub(super) fn load(
        &mut self,
        cx: &mut Context<'_>,
        holders: &[Holder<'_>],
        (token, keys): (&TokenV1, &OtpKeys),
        usage: &mut UsageV1,
    ) -> Result<Counters, Stop> {
        let mut used = Counters::new();
        for (digest, key) in self.existing(cx, holders, keys)? {
            let Some(stored) = read(cx, &key) else { continue };
            let mut counters = Counters::from([(digest, stored.next_counter)]);
            if let Some(mut skipped) = apply_pending_skip(cx, stored, token, usage) {
                counters.extend(counters_of(token, keys, &skipped));
                usage.info.extend(skipped.info.remove_entry(skipped_otps::INFO_KEY));
            }
            for (digest, counter) in counters {
                let next = used.entry(digest).or_default();
                *next = counter.max(*next);
            }
        }
        Ok(used)
    }

    pub(super) fn forget(
        &mut self,
        cx: &mut Context<'_>,
        holders: &[Holder<'_>],
        keys: &OtpKeys,
    ) -> Result<(), Stop> {
        for (_, key) in self.existing(cx, holders, keys)? {
            cx.view.delete(key);
        }
        Ok(())
    }

    /// Absent records are not preconditions, because those of code lists would not fit into a transaction. A removal
    /// that creates one also changes the token and its owner's index, and conflicts through them.
    fn existing(
        &mut self,
        cx: &mut Context<'_>,
        holders: &[Holder<'_>],
        keys: &OtpKeys,
    ) -> Result<Vec<(KeyDigest, key::UsedOtps)>, Stop> {
        let Some(secret) = self.secret(cx)? else { return Ok(Vec::new()) };
        let all = keys
            .digests
            .iter()
            .flat_map(|digest| holders.iter().map(|holder| (*digest, holder.record_key(secret, digest))));
        Ok(all
            .filter(|(_, key)| cx.view.is_written(key) || cx.view.untracked_state().stored(key).is_some())
            .collect())
    }

    /// Returns `None` until the first counter is archived.
    fn secret(&mut self, cx: &mut Context<'_>) -> Result<Option<&[u8]>, Stop> {
        if self.secret.is_none() {
            self.secret = cluster_secret(cx, SECRET_NAME)?;
        }
        Ok(self.secret.as_deref().map(Vec::as_slice))
    }
}

fn apply_pending_skip(
    cx: &mut Context<'_>,
    stored: UsedOtpsV1,
    token: &TokenV1,
    usage: &UsageV1,
) -> Option<UsageV1> {
    let (skip, configuration) = (stored.pending_skip?, cx.view.configuration());
    let window =
        RestoreWindow { counters: skip.counters, now: skip.until, settings: &configuration.settings };
    let mut usage = UsageV1 { next_counter: stored.next_counter, ..usage.clone() };
    skipped_otps::skip(token, &mut usage, window).ok().map(|()| usage)
}

fn read(cx: &mut Context<'_>, key: &key::UsedOtps) -> Option<UsedOtpsV1> {
    cx.view.get(key).filter(|used| used.expires_at > cx.facts.now)
}
