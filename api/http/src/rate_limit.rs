//! Rate limits failed logins per client address and per user. The limits are local to each node and apply before
//! anything is replicated.
//!
//! Only failures count, and each login with a verified credential cancels one failure (see [`refunds`]). This throttles
//! password guessing, but not a RADIUS server or portal that sends thousands of users' logins from one address. The
//! replicated token fail counters remain the main defence; this limit shields other users from a flood of guesses.
//! Writes to the replicated log are limited separately, in [`writes`].

mod attacked_names;
pub(crate) mod in_flight;
mod lookups;
mod refunds;
pub(crate) mod writes;

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr};
use std::time::{Duration, Instant};

use http::StatusCode;
use http::header::{HeaderValue, RETRY_AFTER};
use parking_lot::Mutex;
use sha2::{Digest as _, Sha256};
use tessera_core::configuration::Configuration;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decision::LoginSubject;
use tessera_core::user::RealmName;
use tessera_core::user::user_input::fold_name;

use self::attacked_names::AttackedNames;
use self::in_flight::InFlight;
use self::lookups::Lookups;
use self::refunds::Refunds;
use crate::client_address::Network;
use crate::params::Params;
use crate::path_prefixes::{PRIVACYIDEA_PREFIX, SETUP_PREFIX};
use crate::reply::{Reply, plain_page};

/// The maximum number of tracked clients and users. Each entry takes about 100 bytes.
const TRACKED_KEYS_MAX: usize = 100_000;
const MICROS_PER_MINUTE: u64 = 60_000_000;

/// Failure rate limits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Failures per minute for one client address, and also the burst size. 0 disables the limit.
    pub client_refusals: u64,
    /// Failures per minute for one user, across all addresses.
    pub refusals_per_user: u64,
    /// Clients exempt from all limits.
    pub trusted_networks: Vec<Network>,
}

impl Default for Limits {
    fn default() -> Self {
        let loopback = ["127.0.0.0/8", "::1"].iter().filter_map(|text| text.parse().ok());
        Self { client_refusals: 600, refusals_per_user: 60, trusted_networks: loopback.collect() }
    }
}

/// Identifies a rate limit bucket.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum LimitKey {
    /// An address, or an IPv6 network with this prefix length.
    Client(IpAddr, u8),
    /// A hash of a request's username, serial or transaction ID, before it is resolved.
    Name([u8; 16]),
    /// A hash of a user or of an unassigned token.
    User([u8; 16]),
}

impl LimitKey {
    pub(crate) const fn name(self) -> Option<[u8; 16]> {
        if let Self::Name(hash) = self { Some(hash) } else { None }
    }

    /// Returns the key of the separate allowance that a user has in familiar networks.
    pub(crate) fn for_familiar_networks(self) -> Self {
        match self {
            Self::Client(..) => self,
            Self::Name(hash) => Self::Name(hash.map(|byte| !byte)),
            Self::User(hash) => Self::User(hash.map(|byte| !byte)),
        }
    }
}

/// IPv6 prefix lengths and the factor by which each raises the limit. A single client can use any address in a /64,
/// while a shorter prefix may cover a site with many clients.
const IPV6_PREFIX_MULTIPLIERS: [(u8, u64); 3] = [(64, 1), (56, 4), (48, 16)];

/// Tracks failures by storing the time at which each key's bucket drains, in microseconds since startup.
#[derive(Debug)]
pub struct FailureLimiter {
    limits: Limits,
    started: Instant,
    free_at: Mutex<BTreeMap<LimitKey, u64>>,
    /// Maps each submitted name to the throttled user that it resolved to.
    aliases: Mutex<BTreeMap<LimitKey, LimitKey>>,
    in_flight: InFlight,
    refunds: Refunds,
    lookups: Lookups,
    pub(crate) attacked_names: AttackedNames,
}

/// Returns true if a path can be used to guess credentials. Health probes are excluded, as their result is fixed.
pub fn is_brute_force_target(path: &str) -> bool {
    let probe = matches!(path, "/validate/ok" | "/validate/fail" | "/validate/initialize");
    (path.starts_with("/validate/") && !probe)
        || is_admin_login(path)
        || path == "/tools/setPassword"
        || matches!(path.strip_prefix(PRIVACYIDEA_PREFIX), Some("validate/check" | "validate/radiuscheck"))
        || path.starts_with("/auth/")
        || is_selfservice_credential_path(path)
}

pub(crate) fn is_admin_login(path: &str) -> bool {
    matches!(path, "/admin/login" | "/admin/getsession" | "/manage/login" | "/privacyidea/auth")
}

/// Returns true for self-service and OpenID Connect paths that accept passwords or codes. The same paths also handle
/// other steps, such as polling for a phone's response.
pub(crate) fn is_selfservice_credential_path(path: &str) -> bool {
    matches!(
        path.strip_prefix("/userservice/"),
        Some("login" | "auth" | "verify" | "resync" | "getSerialByOtp")
    ) || matches!(path.strip_prefix("/selfservice/"), Some("login" | "confirm" | "refused" | "try/{serial}"))
        || matches!(path.strip_prefix(SETUP_PREFIX), Some("confirm" | "try/{serial}"))
        || matches!(path, "/oidc/login" | "/oidc/confirm")
}

/// Derives a rate limit key from the request's parameters. Keying on the resolved user is more accurate, but the
/// lookup happens too late to stop a flood.
fn request_key(
    path: &str,
    params: &Params,
    user: &UserParams,
    configuration: &Configuration,
) -> Option<LimitKey> {
    let user = || {
        let parsed = user.parse(configuration)?;
        let realm = parsed.realm.or_else(|| configuration.settings.default_realm());
        Some(name_key("user", &[parsed.login, realm.as_ref().map_or("", RealmName::as_str)]))
    };
    let serial = || params.non_empty("serial").map(|serial| name_key("serial", &[serial]));
    let challenge = || {
        let id = params.transaction()?;
        Some(name_key("challenge", &[id.split('.').next().unwrap_or_default()]))
    };
    match path {
        "/admin/login" | "/manage/login" | "/privacyidea/auth" => {
            params.non_empty("username").map(|login| name_key("admin", &[login]))
        }
        // Self-service failures have their own bucket. The key omits the realm, which can be written in many ways.
        _ if is_selfservice_credential_path(path) => {
            let submitted = params.non_empty("username").or_else(|| params.non_empty("login"))?;
            Some(name_key("self-service", &[submitted.rsplit('\\').next()?.split('@').next()?]))
        }
        "/validate/check_s" => serial().or_else(user),
        "/validate/check_t" => challenge(),
        "/validate/check_yubikey" | "/admin/getsession" => None,
        _ => user().or_else(serial).or_else(challenge),
    }
}

/// Spellings that a resolver may treat as the same name get the same key.
fn name_key(kind: &str, names: &[&str]) -> LimitKey {
    let folded: Vec<String> = names.iter().map(|name| fold_name(name)).collect();
    LimitKey::Name(hash(kind, &folded.iter().map(String::as_str).collect::<Vec<_>>()))
}

fn hash(kind: &str, names: &[&str]) -> [u8; 16] {
    let mut hash = Sha256::new();
    hash.update(kind);
    for name in names {
        hash.update(name);
        hash.update("\n");
    }
    let hash: [u8; 32] = hash.finalize().into();
    let mut short = [0; 16];
    short.iter_mut().zip(hash).for_each(|(short, byte)| *short = byte);
    short
}

/// Returns the key for a resolved user or token, independent of how the request named it.
pub(crate) fn subject_key(subject: &LoginSubject) -> LimitKey {
    LimitKey::User(match subject {
        LoginSubject::User(owner) => hash("owner", &[owner.resolver.as_str(), owner.user_id.as_str()]),
        LoginSubject::Token(serial) => hash("token", &[serial.as_str()]),
    })
}

impl FailureLimiter {
    pub fn new(limits: Limits) -> Self {
        let (free_at, aliases) = (Mutex::default(), Mutex::default());
        Self {
            limits,
            started: Instant::now(),
            free_at,
            aliases,
            in_flight: InFlight::default(),
            refunds: Refunds::default(),
            lookups: Lookups::default(),
            attacked_names: AttackedNames::default(),
        }
    }

    /// Returns the keys for a client's address and networks, or none if the client is trusted.
    pub fn client_keys(&self, client: &str) -> Vec<LimitKey> {
        let Ok(address) = client.parse::<IpAddr>() else { return Vec::new() };
        if self.limits.trusted_networks.iter().any(|network| network.contains(address)) {
            return Vec::new();
        }
        Self::address_keys(address)
    }

    /// Like [`Self::client_keys`], whether or not the address is trusted.
    pub(crate) fn address_keys(address: IpAddr) -> Vec<LimitKey> {
        match address.to_canonical() {
            IpAddr::V6(address) => {
                let network = |prefix: u8| address.to_bits() >> (128 - prefix) << (128 - prefix);
                let networks =
                    IPV6_PREFIX_MULTIPLIERS.map(|(prefix, _)| (Ipv6Addr::from_bits(network(prefix)), prefix));
                networks.map(|(network, prefix)| LimitKey::Client(IpAddr::V6(network), prefix)).into()
            }
            address @ IpAddr::V4(_) => vec![LimitKey::Client(address, 32)],
        }
    }

    /// Returns the rate limit keys that are known before a request runs, or none if the client is trusted.
    pub fn request_keys(
        &self,
        client: &[LimitKey],
        path: &str,
        params: &Params,
        user: &UserParams,
        configuration: &Configuration,
    ) -> Vec<LimitKey> {
        let mut keys = client.to_vec();
        if !keys.is_empty()
            && let Some(name) = request_key(path, params, user, configuration)
        {
            keys.push(name);
            let aliases = self.aliases.lock();
            keys.extend(aliases.get(&name));
        }
        keys
    }

    /// Returns the keys for a RADIUS login. The RADIUS client's address is left out, so that an attacker cannot get the
    /// whole client blocked by sending guesses through it.
    pub fn radius_keys(
        &self,
        client: &[LimitKey],
        user: &UserParams,
        configuration: &Configuration,
    ) -> Vec<LimitKey> {
        let mut keys = self.request_keys(client, "/validate/check", &Params::default(), user, configuration);
        keys.retain(|key| !matches!(key, LimitKey::Client(..)));
        keys
    }

    /// Records the user that a name resolved to, so that the next request with that name can be throttled without a
    /// lookup.
    pub(crate) fn record_alias(&self, keys: &[LimitKey], user: LimitKey) {
        let Some(name) = keys.iter().find(|key| matches!(key, LimitKey::Name(_))) else { return };
        let mut aliases = self.aliases.lock();
        if aliases.len() >= TRACKED_KEYS_MAX {
            aliases.clear();
        }
        aliases.insert(*name, user);
    }

    /// Records that a user has logged in from this client.
    pub(crate) fn record_login(&self, client: &[LimitKey]) {
        if let Some(address) = client.first() {
            self.lookups.record_login(*address);
        }
    }

    /// Returns true if a client may have a user looked up although it is over its limit.
    pub(crate) fn claim_lookup(&self, client: &[LimitKey]) -> bool {
        let keys = client.first().zip(client.last());
        keys.is_some_and(|(address, network)| {
            self.lookups.claim(*address, *network, self.now() / MICROS_PER_MINUTE)
        })
    }

    /// Returns how much of the rate limit budget one failure uses up, expressed in microseconds, or `None` if there is
    /// no limit.
    fn failure_cost(&self, key: LimitKey) -> Option<u64> {
        let per_minute = match key {
            LimitKey::Client(_, prefix) => {
                self.limits.client_refusals.saturating_mul(allowance_multiplier(prefix))
            }
            LimitKey::Name(_) | LimitKey::User(_) => self.limits.refusals_per_user,
        };
        MICROS_PER_MINUTE.checked_div(per_minute)
    }

    fn now(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_micros()).unwrap_or(u64::MAX)
    }

    /// Returns the first key that is over its limit, and the time to wait.
    pub fn retry_after(&self, keys: &[LimitKey]) -> Option<(LimitKey, Duration)> {
        if keys.is_empty() { None } else { self.retry_after_at(keys, self.now()) }
    }

    fn retry_after_at(&self, keys: &[LimitKey], now: u64) -> Option<(LimitKey, Duration)> {
        let free_at = self.free_at.lock();
        keys.iter().find_map(|key| {
            let left = free_at.get(key)?.saturating_sub(now);
            let allowed = MICROS_PER_MINUTE.saturating_sub(self.failure_cost(*key)?);
            (left > allowed).then(|| (*key, Duration::from_micros(left.saturating_sub(allowed))))
        })
    }

    /// Counts a failure against all keys. `subjects` are the users and tokens involved in the request.
    pub fn record_failure(&self, keys: &[LimitKey], subjects: &[LimitKey]) {
        self.record_failure_at(keys, subjects, self.now());
    }

    fn record_failure_at(&self, keys: &[LimitKey], subjects: &[LimitKey], now: u64) {
        let mut free_at = self.free_at.lock();
        for key in keys {
            let Some(weight) = self.failure_cost(*key) else { continue };
            if free_at.len() >= TRACKED_KEYS_MAX {
                free_at.retain(|_, free| *free > now);
            }
            if free_at.len() >= TRACKED_KEYS_MAX {
                free_at.pop_first();
            }
            let free = free_at.entry(*key).or_insert(now);
            *free = (*free).max(now).saturating_add(weight);
            self.refunds.record_failure(*key, subjects, now);
        }
    }

    /// Refunds one failure after a verified login by `owner`. Applies to each of `keys` for which [`Refunds`] permits a
    /// refund.
    pub(crate) fn refund(&self, keys: &[LimitKey], owner: LimitKey) {
        self.refund_at(keys, owner, self.now());
    }

    fn refund_at(&self, keys: &[LimitKey], owner: LimitKey, now: u64) {
        let mut free_at = self.free_at.lock();
        for key in keys {
            if let Some(free) = free_at.get_mut(key).filter(|free| **free > now)
                && let Some(weight) = self.failure_cost(*key)
                && self.refunds.claim(*key, owner, now)
            {
                *free = free.saturating_sub(weight);
            }
        }
    }
}

/// Returns the factor by which the rate limit is multiplied for an IPv6 prefix of this length.
fn allowance_multiplier(prefix: u8) -> u64 {
    IPV6_PREFIX_MULTIPLIERS.iter().find(|(known, _)| *known == prefix).map_or(1, |(_, times)| *times)
}

/// Builds a 429 reply with `Retry-After` (RFC 6585 section 4).
pub(crate) fn throttled_reply(key: LimitKey, wait: Duration) -> Reply {
    let source = match key {
        LimitKey::Client(..) => "from this address",
        LimitKey::Name(_) | LimitKey::User(_) => "for this user",
    };
    too_many_requests(&format!("failed logins {source}"), wait)
}

fn too_many_requests(description: &str, wait: Duration) -> Reply {
    let seconds = wait.as_secs().saturating_add(1);
    let text = format!("Too many {description}. Try again in {seconds} seconds.");
    plain_page(StatusCode::TOO_MANY_REQUESTS, &text).header(RETRY_AFTER, HeaderValue::from(seconds))
}

#[cfg(test)]
mod tests;
