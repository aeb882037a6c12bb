//! Makes whoever is refused too often wait: for logins and checks, per client address and per user, on this node alone and
//! before anything is replicated.
//!
//! Only refusals are counted, and a success gives one back. So a RADIUS server or a portal that sends the logins of thousands
//! of users from one address is not held up, but one that guesses is. The tokens' fail counters, which all nodes share, remain
//! the real protection; this one keeps a flood of guesses away from the log and from other users.

use std::collections::{BTreeMap, BTreeSet};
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

use crate::auth::client::Network;
use crate::params::Params;
use crate::reply::{Ending, Reply, plain_page};
use crate::settings::PRIVACYIDEA;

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
pub(crate) enum Who {
    /// An address, or an IPv6 network with this prefix length.
    Client(IpAddr, u8),
    /// A hash of the user, token or name that a request is about.
    User([u8; 16]),
}

/// The IPv6 networks a client counts in, and the multiple of its allowance that each has. A client can use any address in the
/// first; the others may be a site with many clients.
const NETWORKS: [(u8, u64); 3] = [(64, 1), (56, 4), (48, 16)];

/// The remembered refusals: for each, the time at which all are forgotten, in microseconds since the start.
#[derive(Debug)]
pub(crate) struct Refusals {
    limits: Limits,
    started: Instant,
    free_at: Mutex<BTreeMap<Who, u64>>,
    /// Names that led to somebody who had to wait, and who that was.
    recognised: Mutex<BTreeMap<Who, Who>>,
}

/// Whether a path's replies allow guessing. Those of the probes are constant and must not count as successes.
pub(crate) fn guards(path: &str) -> bool {
    let probe = matches!(path, "/validate/ok" | "/validate/fail" | "/validate/initialize");
    (path.starts_with("/validate/") && !probe)
        || matches!(path, "/admin/login" | "/admin/getsession" | "/manage/login" | "/tools/setPassword")
        || matches!(path.strip_prefix(PRIVACYIDEA), Some("auth" | "validate/check" | "validate/radiuscheck"))
        || path.starts_with("/auth/")
        || is_guessed_by_users(path)
}

/// Whether a path of the self-service takes passwords or codes. It has other steps too, such as asking whether a phone has answered.
pub(crate) fn is_guessed_by_users(path: &str) -> bool {
    matches!(
        path.strip_prefix("/userservice/"),
        Some("login" | "auth" | "verify" | "resync" | "getSerialByOtp")
    ) || matches!(path.strip_prefix("/selfservice/"), Some("login" | "confirm" | "refused" | "try/{serial}"))
}

/// Whom a request is about, judging by its text. The decision knows better, but comes too late to keep a flood away.
fn named(path: &str, params: &Params, user: &UserParams, settings: &Settings) -> Option<Who> {
    let user = || {
        let parsed = user.parse(settings.split_at_sign())?;
        let realm = match parsed.realm {
            Some(realm) => realm.to_owned(),
            None => settings.default_realm().map_or_else(String::new, |realm| realm.to_string()),
        };
        Some(who("user", &[parsed.login, &realm]))
    };
    let serial = || params.filled("serial").map(|serial| who("serial", &[serial]));
    let challenge = || {
        let id = params.transaction()?;
        Some(who("challenge", &[id.split('.').next().unwrap_or_default()]))
    };
    match path {
        "/admin/login" | "/manage/login" | "/privacyidea/auth" => {
            params.filled("username").map(|login| who("admin", &[login]))
        }
        // Apart from the user's other logins, and without the realm, which can be spelt in many ways.
        _ if is_guessed_by_users(path) => {
            let typed = params.filled("username").or_else(|| params.filled("login"))?;
            Some(who("self-service", &[typed.rsplit('\\').next()?.split('@').next()?]))
        }
        "/validate/check_s" => serial().or_else(user),
        "/validate/check_t" => challenge(),
        "/validate/check_yubikey" | "/admin/getsession" => None,
        _ => user().or_else(serial).or_else(challenge),
    }
}

/// The hash of a name. Spellings that user stores treat as equal have the same hash, as far as that is known here.
fn who(kind: &str, names: &[&str]) -> Who {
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
    Who::User(short)
}

/// Who or what was logged in with, whatever the request called it.
pub(crate) fn decided(subjects: &BTreeSet<LoginSubject>) -> Vec<Who> {
    let of = |subject: &LoginSubject| match subject {
        LoginSubject::User(owner) => who("owner", &[owner.resolver.as_str(), owner.user_id.as_str()]),
        LoginSubject::Token(serial) => who("token", &[serial.as_str()]),
    };
    subjects.iter().map(of).collect()
}

impl Refusals {
    pub(crate) fn new(limits: Limits) -> Self {
        let (free_at, recognised) = (Mutex::default(), Mutex::default());
        Self { limits, started: Instant::now(), free_at, recognised }
    }

    /// The address a request comes from, with its networks; empty if it is trusted, and then nothing is counted.
    pub(crate) fn client(&self, client: &str) -> Vec<Who> {
        let Ok(address) = client.parse::<IpAddr>() else { return Vec::new() };
        if self.limits.trusted.iter().any(|network| network.contains(address)) {
            return Vec::new();
        }
        match address.to_canonical() {
            IpAddr::V6(address) => {
                let network = |prefix: u8| address.to_bits() >> (128 - prefix) << (128 - prefix);
                let networks = NETWORKS.map(|(prefix, _)| (Ipv6Addr::from_bits(network(prefix)), prefix));
                networks.map(|(network, prefix)| Who::Client(IpAddr::V6(network), prefix)).into()
            }
            address @ IpAddr::V4(_) => vec![Who::Client(address, 32)],
        }
    }

    /// Whom a request concerns before it is decided; empty if its client is trusted.
    pub(crate) fn concerned(
        &self,
        client: &str,
        path: &str,
        params: &Params,
        user: &UserParams,
        settings: &Settings,
    ) -> Vec<Who> {
        let mut all = self.client(client);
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
    pub(crate) fn behind_gateway(&self, client: &str, user: &UserParams, settings: &Settings) -> Vec<Who> {
        let mut all = self.concerned(client, "/validate/check", &Params::default(), user, settings);
        all.retain(|who| matches!(who, Who::User(_)));
        all
    }

    /// Remembers whom the name in a request led to, so that the next request with it need not be decided to find out.
    pub(crate) fn recognise(&self, concerned: &[Who], found: Who) {
        let Some(name) = concerned.iter().find(|who| matches!(who, Who::User(_))) else { return };
        let mut recognised = self.recognised.lock().unwrap_or_else(PoisonError::into_inner);
        if recognised.len() >= REMEMBERED_MAX {
            recognised.clear();
        }
        recognised.insert(*name, found);
    }

    /// How long one refusal counts, in microseconds; `None` for no limit.
    fn weight(&self, who: Who) -> Option<u64> {
        let each_minute = match who {
            Who::Client(_, prefix) => {
                let larger =
                    NETWORKS.iter().find(|(known, _)| *known == prefix).map_or(1, |(_, times)| *times);
                self.limits.client_refusals.saturating_mul(larger)
            }
            Who::User(_) => self.limits.user_refusals,
        };
        MINUTE_MICROS.checked_div(each_minute)
    }

    fn now(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_micros()).unwrap_or(u64::MAX)
    }

    /// Who has to wait, and how long.
    pub(crate) fn waiting(&self, all: &[Who]) -> Option<(Who, Duration)> {
        if all.is_empty() { None } else { self.waiting_at(all, self.now()) }
    }

    fn waiting_at(&self, all: &[Who], now: u64) -> Option<(Who, Duration)> {
        let free_at = self.free_at.lock().unwrap_or_else(PoisonError::into_inner);
        all.iter().find_map(|who| {
            let left = free_at.get(who)?.saturating_sub(now);
            let allowed = MINUTE_MICROS.saturating_sub(self.weight(*who)?);
            (left > allowed).then(|| (*who, Duration::from_micros(left.saturating_sub(allowed))))
        })
    }

    /// Remembers how a request ended.
    pub(crate) fn settle(&self, all: &[Who], ending: Ending) {
        if !all.is_empty() {
            self.settle_at(all, ending, self.now());
        }
    }

    fn settle_at(&self, all: &[Who], ending: Ending, now: u64) {
        let mut free_at = self.free_at.lock().unwrap_or_else(PoisonError::into_inner);
        for who in all {
            let Some(weight) = self.weight(*who) else { continue };
            match ending {
                Ending::Ok => {
                    if let Some(free) = free_at.get_mut(who) {
                        *free = free.saturating_sub(weight);
                    }
                }
                Ending::Rejected | Ending::Refused => {
                    if free_at.len() >= REMEMBERED_MAX {
                        free_at.retain(|_, free| *free > now);
                    }
                    if free_at.len() >= REMEMBERED_MAX {
                        free_at.pop_first();
                    }
                    let free = free_at.entry(*who).or_insert(now);
                    *free = (*free).max(now).saturating_add(weight);
                }
                Ending::Unavailable => {}
            }
        }
    }
}

/// 429 with the time to wait (RFC 6585 section 4).
pub(crate) fn wait(who: Who, time: Duration) -> Reply {
    let seconds = time.as_secs().saturating_add(1);
    let source = match who {
        Who::Client(..) => "from this address",
        Who::User(_) => "for this user",
    };
    let text = format!("Too many refused logins {source}. Try again in {seconds} seconds.");
    plain_page(StatusCode::TOO_MANY_REQUESTS, &text).header(RETRY_AFTER, HeaderValue::from(seconds))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use tessera_core::record::{SettingV1, SettingValue};
    use tessera_core::user::SettingKey;

    use super::*;
    use crate::params::{BodyKind, decode};

    fn refusals(client_refusals: u64, user_refusals: u64) -> Refusals {
        Refusals::new(Limits { client_refusals, user_refusals, ..Limits::default() })
    }

    fn concerned(refusals: &Refusals, client: &str, query: &str) -> Vec<Who> {
        refusals.concerned(client, "/validate/check", &params(query), &user(query), &settings())
    }

    fn params(query: &str) -> Params {
        decode(Some(query), BodyKind::None, b"").unwrap()
    }

    fn user(query: &str) -> UserParams {
        let params = params(query);
        UserParams {
            user: params.owned("user").unwrap_or_default(),
            realm: params.owned("realm"),
            res_conf: None,
        }
    }

    fn settings() -> Settings {
        let value = SettingValue::Plain("corp".into());
        let mut settings = Settings::default();
        let record = SettingV1 { value, kind: "".into(), description: "".into() };
        settings.insert(SettingKey::from("DefaultRealm"), Arc::new(record));
        settings
    }

    /// Whom a request is about by its text.
    fn about(path: &str, query: &str) -> Option<Who> {
        named(path, &params(query), &user(query), &settings())
    }

    #[test]
    fn a_user_is_one_however_the_request_names_him() {
        let alice = about("/validate/check", "user=alice");
        assert!(alice.is_some());
        for query in [
            "user=alice%40corp",
            "user=CORP%5Calice",
            "user=alice&realm=corp%20%20",
            "user=%20ALICE%20",
            "user=alice&x=1",
        ] {
            assert_eq!(about("/validate/check", query), alice, "{query}");
        }
        assert_ne!(about("/validate/check", "user=alice&realm=lab"), alice);
        assert_ne!(about("/validate/check", "user=al%20ice"), alice);
    }

    #[test]
    fn what_an_endpoint_does_not_decide_by_makes_no_difference() {
        for (path, one, other) in [
            ("/admin/login", "username=admin&user=u1", "username=admin&user=u2"),
            ("/validate/check_s", "serial=A&user=u1", "serial=A&user=u2"),
            ("/validate/check_t", "transactionid=12.01&user=u1", "state=12.02&user=u2"),
            ("/validate/check_t", "transactionid=12.01", "transaction_id=12.02"),
            ("/validate/check", "user=m%C3%BCller", "user=mu%CC%88ller"),
            ("/validate/check", "user=alice&serial=A", "user=alice&serial=B"),
        ] {
            assert!(about(path, one).is_some(), "{path}");
            assert_eq!(about(path, one), about(path, other), "{path}");
        }
        assert_ne!(about("/admin/login", "username=admin"), about("/validate/check", "user=admin"));
    }

    /// Six a minute: six at once, then one every ten seconds.
    #[test]
    fn refusals_are_forgotten_one_by_one() {
        let refusals = refusals(6, 0);
        let all = concerned(&refusals, "192.0.2.1", "user=alice");
        for count in 0..6 {
            assert_eq!(refusals.waiting_at(&all, 0), None, "{count}");
            refusals.settle_at(&all, Ending::Rejected, 0);
        }
        assert_eq!(refusals.waiting_at(&all, 0), Some((all[0], Duration::from_secs(10))));
        assert_eq!(refusals.waiting_at(&all, 10_000_000), None);
        refusals.settle_at(&all, Ending::Rejected, 10_000_000);
        assert!(refusals.waiting_at(&all, 10_000_000).is_some());
        assert_eq!(refusals.waiting_at(&all, 100_000_000), None);
        let other = concerned(&refusals, "192.0.2.2", "user=alice");
        assert_eq!(refusals.waiting_at(&other, 0), None);
    }

    #[test]
    fn a_server_with_successes_is_not_held_up() {
        let refusals = refusals(6, 0);
        let all = concerned(&refusals, "192.0.2.1", "user=alice");
        for _ in 0..1000 {
            assert_eq!(refusals.waiting_at(&all, 0), None);
            refusals.settle_at(&all, Ending::Rejected, 0);
            refusals.settle_at(&all, Ending::Ok, 0);
        }
        refusals.settle_at(&all, Ending::Unavailable, 0);
        assert_eq!(refusals.waiting_at(&all, 0), None);
    }

    #[test]
    fn a_user_is_the_same_from_every_address() {
        let refusals = refusals(0, 1);
        let first = concerned(&refusals, "192.0.2.1", "user=alice&realm=corp");
        let second = concerned(&refusals, "198.51.100.1", "user=ALICE&realm=Corp");
        refusals.settle_at(&first, Ending::Rejected, 0);
        assert!(matches!(refusals.waiting_at(&second, 0), Some((Who::User(_), _))));
        assert_eq!(refusals.waiting_at(&concerned(&refusals, "192.0.2.1", "user=bob&realm=corp"), 0), None);
    }

    #[test]
    fn a_name_that_has_led_to_somebody_waits_with_him() {
        let refusals = refusals(0, 1);
        let him = who("owner", &["files", "1001"]);
        refusals.settle_at(&[him], Ending::Rejected, 0);
        let asked = concerned(&refusals, "192.0.2.1", "user=alice");
        assert_eq!(refusals.waiting_at(&asked, 0), None);
        refusals.recognise(&asked, him);
        let again = concerned(&refusals, "198.51.100.1", "user=Alice");
        assert_eq!(refusals.waiting_at(&again, 0), Some((him, Duration::from_secs(60))));
        assert_eq!(refusals.waiting_at(&again, MINUTE_MICROS), None);
        assert_eq!(refusals.waiting_at(&concerned(&refusals, "192.0.2.1", "user=bob"), 0), None);
    }

    #[test]
    fn sites_count_as_one_and_the_trusted_not_at_all() {
        let refusals = refusals(6, 6);
        let site = |client: &str| concerned(&refusals, client, "");
        assert_eq!(site("2001:db8:1:2::3"), site("2001:db8:1:2:ffff::4"));
        let shared =
            |one: &str, other: &str| site(one).iter().filter(|who| site(other).contains(who)).count();
        assert_eq!(shared("2001:db8:1:2::3", "2001:db8:1:3::3"), 2);
        assert_eq!(shared("2001:db8:1:2::3", "2001:db8:1:200::3"), 1);
        assert_eq!(shared("2001:db8:1:2::3", "2001:db8:2:2::3"), 0);
        assert_eq!(site("::ffff:192.0.2.1"), site("192.0.2.1"));
        for client in ["127.0.0.1", "127.1.2.3", "::1", "::ffff:127.0.0.1"] {
            assert!(concerned(&refusals, client, "user=alice").is_empty(), "{client}");
        }
    }

    /// Six a minute for each network of a client, four times as many for the 256 of a small site.
    #[test]
    fn a_site_does_not_escape_by_its_other_networks() {
        let refusals = refusals(6, 0);
        let mut refused = 0;
        for network in 0..100 {
            let all = concerned(&refusals, &format!("2001:db8:1:{network:x}::1"), "");
            if refusals.waiting_at(&all, 0).is_none() {
                refusals.settle_at(&all, Ending::Rejected, 0);
                refused += 1;
            }
        }
        assert_eq!(refused, 24);
    }

    #[test]
    fn memory_is_bounded() {
        let refusals = refusals(1, 0);
        for number in 0..=u32::try_from(REMEMBERED_MAX).unwrap() {
            refusals.settle_at(&[Who::Client(IpAddr::from(number.to_be_bytes()), 32)], Ending::Rejected, 0);
        }
        assert_eq!(refusals.free_at.lock().unwrap().len(), REMEMBERED_MAX);
    }

    #[test]
    fn probes_are_no_successes() {
        for (path, guarded) in [
            ("/validate/check", true),
            ("/admin/login", true),
            ("/tools/setPassword", true),
            ("/validate/ok", false),
            ("/validate/fail", false),
            ("/admin/show", false),
            ("/metrics", false),
        ] {
            assert_eq!(guards(path), guarded, "{path}");
        }
    }
}
