//! Makes whoever is refused too often wait: for logins and checks, per client address and per user, on this node alone and
//! before anything is replicated.
//!
//! Only refusals are counted, and a login with a verified credential takes one back ([`refunds`]). So a RADIUS server or a
//! portal that sends the logins of thousands of users from one address is not held up, but one that guesses is. The tokens' fail
//! counters, which all nodes share, remain the real protection; this one keeps a flood of guesses away from other users.
//! [`writes`] limits what reaches the log.

mod refunds;
pub(crate) mod writes;

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use http::StatusCode;
use http::header::{HeaderValue, RETRY_AFTER};
use sha2::{Digest as _, Sha256};
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decision::LoginSubject;
use tessera_core::settings::Settings;
use tessera_core::typed::composed;

use self::refunds::Refunds;
use crate::client_address::Network;
use crate::params::Params;
use crate::paths::PRIVACYIDEA;
use crate::reply::{Reply, plain_page};

/// The most clients and users remembered; a record takes about 100 bytes.
const REMEMBERED_MAX: usize = 100_000;
const MINUTE_MICROS: u64 = 60_000_000;

/// How often somebody may be refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Refusals per minute for one client address, which may also come at once; 0 for no limit.
    pub client_refusals: u64,
    /// The same for one user, whichever address they come from.
    pub user_refusals: u64,
    /// Clients without any limit.
    pub trusted: Vec<Network>,
}

impl Default for Limits {
    fn default() -> Self {
        let loopback = ["127.0.0.0/8", "::1"].iter().filter_map(|text| text.parse().ok());
        Self { client_refusals: 600, user_refusals: 60, trusted: loopback.collect() }
    }
}

/// Whose refusals are counted together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LimitKey {
    /// An address, or an IPv6 network with this prefix length.
    Client(IpAddr, u8),
    /// A hash of the name, serial or transaction in a request, before it is known whose that is.
    Name([u8; 16]),
    /// A hash of a user, or of a token without owner.
    User([u8; 16]),
}

/// The IPv6 networks a client counts in, and the multiple of its allowance that each has. A client can use any address in the
/// first; the others may be a site with many clients.
const NETWORKS: [(u8, u64); 3] = [(64, 1), (56, 4), (48, 16)];

/// The remembered refusals: for each, the time at which all are forgotten, in microseconds since the start.
#[derive(Debug)]
pub struct FailureLimiter {
    limits: Limits,
    started: Instant,
    free_at: Mutex<BTreeMap<LimitKey, u64>>,
    /// Names that led to somebody who had to wait, and who that was.
    recognised: Mutex<BTreeMap<LimitKey, LimitKey>>,
    refunds: Refunds,
}

/// Whether a path's replies allow guessing. Those of the probes are constant and must not count as successes.
pub fn guards(path: &str) -> bool {
    let probe = matches!(path, "/validate/ok" | "/validate/fail" | "/validate/initialize");
    (path.starts_with("/validate/") && !probe)
        || is_admin_login(path)
        || path == "/tools/setPassword"
        || matches!(path.strip_prefix(PRIVACYIDEA), Some("validate/check" | "validate/radiuscheck"))
        || path.starts_with("/auth/")
        || is_guessed_by_users(path)
}

/// Whether administrators sign in at a path.
pub(crate) fn is_admin_login(path: &str) -> bool {
    matches!(path, "/admin/login" | "/admin/getsession" | "/manage/login" | "/privacyidea/auth")
}

/// Whether a path of the self-service takes passwords or codes. It has other steps too, such as asking whether a phone has answered.
pub(crate) fn is_guessed_by_users(path: &str) -> bool {
    matches!(
        path.strip_prefix("/userservice/"),
        Some("login" | "auth" | "verify" | "resync" | "getSerialByOtp")
    ) || matches!(path.strip_prefix("/selfservice/"), Some("login" | "confirm" | "refused" | "try/{serial}"))
}

/// Whom a request is about, judging by its text. The decision knows better, but comes too late to keep a flood away.
fn named(path: &str, params: &Params, user: &UserParams, settings: &Settings) -> Option<LimitKey> {
    let user = || {
        let parsed = user.parse(settings.split_at_sign())?;
        let realm = match parsed.realm {
            Some(realm) => realm.to_owned(),
            None => settings.default_realm().map_or_else(String::new, |realm| realm.to_string()),
        };
        Some(name("user", &[parsed.login, &realm]))
    };
    let serial = || params.filled("serial").map(|serial| name("serial", &[serial]));
    let challenge = || {
        let id = params.transaction()?;
        Some(name("challenge", &[id.split('.').next().unwrap_or_default()]))
    };
    match path {
        "/admin/login" | "/manage/login" | "/privacyidea/auth" => {
            params.filled("username").map(|login| name("admin", &[login]))
        }
        // Apart from the user's other logins, and without the realm, which can be spelt in many ways.
        _ if is_guessed_by_users(path) => {
            let typed = params.filled("username").or_else(|| params.filled("login"))?;
            Some(name("self-service", &[typed.rsplit('\\').next()?.split('@').next()?]))
        }
        "/validate/check_s" => serial().or_else(user),
        "/validate/check_t" => challenge(),
        "/validate/check_yubikey" | "/admin/getsession" => None,
        _ => user().or_else(serial).or_else(challenge),
    }
}

fn name(kind: &str, names: &[&str]) -> LimitKey {
    LimitKey::Name(hash(kind, names))
}

/// The hash of a name. Spellings that user stores treat as equal have the same hash, as far as that is known here.
fn hash(kind: &str, names: &[&str]) -> [u8; 16] {
    let mut hash = Sha256::new();
    hash.update(kind);
    for name in names {
        for word in composed(name).split_whitespace() {
            hash.update(word.to_lowercase());
            hash.update(" ");
        }
        hash.update("\n");
    }
    let hash: [u8; 32] = hash.finalize().into();
    let mut short = [0; 16];
    short.iter_mut().zip(hash).for_each(|(short, byte)| *short = byte);
    short
}

/// Who or what was logged in with, whatever the request called it.
pub(crate) fn decided(subject: &LoginSubject) -> LimitKey {
    LimitKey::User(match subject {
        LoginSubject::User(owner) => hash("owner", &[owner.resolver.as_str(), owner.user_id.as_str()]),
        LoginSubject::Token(serial) => hash("token", &[serial.as_str()]),
    })
}

impl FailureLimiter {
    pub fn new(limits: Limits) -> Self {
        let (free_at, recognised) = (Mutex::default(), Mutex::default());
        Self { limits, started: Instant::now(), free_at, recognised, refunds: Refunds::default() }
    }

    /// The address a request comes from, with its networks; empty if it is trusted, and then nothing is counted.
    pub fn client(&self, client: &str) -> Vec<LimitKey> {
        let Ok(address) = client.parse::<IpAddr>() else { return Vec::new() };
        if self.limits.trusted.iter().any(|network| network.contains(address)) {
            return Vec::new();
        }
        match address.to_canonical() {
            IpAddr::V6(address) => {
                let network = |prefix: u8| address.to_bits() >> (128 - prefix) << (128 - prefix);
                let networks = NETWORKS.map(|(prefix, _)| (Ipv6Addr::from_bits(network(prefix)), prefix));
                networks.map(|(network, prefix)| LimitKey::Client(IpAddr::V6(network), prefix)).into()
            }
            address @ IpAddr::V4(_) => vec![LimitKey::Client(address, 32)],
        }
    }

    /// Whom a request from [`Self::client`] concerns before it is decided; empty if its client is trusted.
    pub fn concerned(
        &self,
        client: &[LimitKey],
        path: &str,
        params: &Params,
        user: &UserParams,
        settings: &Settings,
    ) -> Vec<LimitKey> {
        let mut all = client.to_vec();
        if !all.is_empty()
            && let Some(name) = named(path, params, user, settings)
        {
            all.push(name);
            let recognised = self.recognised.lock().unwrap_or_else(PoisonError::into_inner);
            all.extend(recognised.get(&name));
        }
        all
    }

    /// Whom a login by RADIUS concerns. Its gateway is known, and must not be locked out by those who guess through it.
    pub fn behind_gateway(
        &self,
        client: &[LimitKey],
        user: &UserParams,
        settings: &Settings,
    ) -> Vec<LimitKey> {
        let mut all = self.concerned(client, "/validate/check", &Params::default(), user, settings);
        all.retain(|who| !matches!(who, LimitKey::Client(..)));
        all
    }

    /// Remembers whom the name in a request led to, so that the next request with it need not be decided to find out.
    pub(crate) fn recognise(&self, concerned: &[LimitKey], found: LimitKey) {
        let Some(name) = concerned.iter().find(|who| matches!(who, LimitKey::Name(_))) else { return };
        let mut recognised = self.recognised.lock().unwrap_or_else(PoisonError::into_inner);
        if recognised.len() >= REMEMBERED_MAX {
            recognised.clear();
        }
        recognised.insert(*name, found);
    }

    /// How long one refusal counts, in microseconds; `None` for no limit.
    fn weight(&self, who: LimitKey) -> Option<u64> {
        let each_minute = match who {
            LimitKey::Client(_, prefix) => self.limits.client_refusals.saturating_mul(multiple(prefix)),
            LimitKey::Name(_) | LimitKey::User(_) => self.limits.user_refusals,
        };
        MINUTE_MICROS.checked_div(each_minute)
    }

    fn now(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_micros()).unwrap_or(u64::MAX)
    }

    /// Who has to wait, and how long.
    pub fn waiting(&self, all: &[LimitKey]) -> Option<(LimitKey, Duration)> {
        if all.is_empty() { None } else { self.waiting_at(all, self.now()) }
    }

    fn waiting_at(&self, all: &[LimitKey], now: u64) -> Option<(LimitKey, Duration)> {
        let free_at = self.free_at.lock().unwrap_or_else(PoisonError::into_inner);
        all.iter().find_map(|who| {
            let left = free_at.get(who)?.saturating_sub(now);
            let allowed = MINUTE_MICROS.saturating_sub(self.weight(*who)?);
            (left > allowed).then(|| (*who, Duration::from_micros(left.saturating_sub(allowed))))
        })
    }

    /// Counts a refusal against all of these. `subjects` are the users and tokens that the request was about.
    pub fn count(&self, all: &[LimitKey], subjects: &[LimitKey]) {
        self.count_at(all, subjects, self.now());
    }

    fn count_at(&self, all: &[LimitKey], subjects: &[LimitKey], now: u64) {
        let mut free_at = self.free_at.lock().unwrap_or_else(PoisonError::into_inner);
        for who in all {
            let Some(weight) = self.weight(*who) else { continue };
            if free_at.len() >= REMEMBERED_MAX {
                free_at.retain(|_, free| *free > now);
            }
            if free_at.len() >= REMEMBERED_MAX {
                free_at.pop_first();
            }
            let free = free_at.entry(*who).or_insert(now);
            *free = (*free).max(now).saturating_add(weight);
            self.refunds.note_refusal(*who, subjects, now);
        }
    }

    /// Takes back a refusal after a login with a verified credential of `owner`, from those of `all` that [`Refunds`] allows.
    pub(crate) fn refund(&self, all: &[LimitKey], owner: LimitKey) {
        self.refund_at(all, owner, self.now());
    }

    fn refund_at(&self, all: &[LimitKey], owner: LimitKey, now: u64) {
        let mut free_at = self.free_at.lock().unwrap_or_else(PoisonError::into_inner);
        for who in all {
            if let Some(free) = free_at.get_mut(who).filter(|free| **free > now)
                && let Some(weight) = self.weight(*who)
                && self.refunds.claim(*who, owner, now)
            {
                *free = free.saturating_sub(weight);
            }
        }
    }
}

/// How many times the allowance of one client a network with this prefix length has.
fn multiple(prefix: u8) -> u64 {
    NETWORKS.iter().find(|(known, _)| *known == prefix).map_or(1, |(_, times)| *times)
}

/// 429 with the time to wait (RFC 6585 section 4).
pub(crate) fn wait(who: LimitKey, time: Duration) -> Reply {
    let source = match who {
        LimitKey::Client(..) => "from this address",
        LimitKey::Name(_) | LimitKey::User(_) => "for this user",
    };
    too_many(&format!("refused logins {source}"), time)
}

fn too_many(what: &str, time: Duration) -> Reply {
    let seconds = time.as_secs().saturating_add(1);
    let text = format!("Too many {what}. Try again in {seconds} seconds.");
    plain_page(StatusCode::TOO_MANY_REQUESTS, &text).header(RETRY_AFTER, HeaderValue::from(seconds))
}

#[cfg(test)]
mod tests;
