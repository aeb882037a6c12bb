//! Checks that administrators from resolvers still exist and have not changed their password.
//!
//! Replicated account state (`standing`) is checked on every call. That would overload an external resolver, so each
//! node revalidates an active session only periodically (`ApiSettings::membership_age`).

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use tessera_core::decide::admins::session::{Membership, StillThere};
use tessera_core::facts::Caller;
use tessera_core::resolver_name::is_local_admins;
use tessera_node::Node;

use super::jwt::{Claims, Subject};
use super::session::still_fits;

/// Cache capacity. When it is exceeded, all sessions are revalidated.
const SESSIONS_MAX: usize = 10_000;

/// Caches when a resolver last confirmed each session.
#[derive(Debug)]
pub struct MembershipCache {
    age: Duration,
    asked: Mutex<HashMap<String, Answered>>,
}

/// A session's claims when it was last confirmed. An older cookie may lack some of them and is then revalidated.
#[derive(Debug)]
struct Answered {
    at: Instant,
    sub: Subject,
    credential: String,
}

impl MembershipCache {
    pub fn new(age: Duration) -> Self {
        Self { age, asked: Mutex::default() }
    }

    /// Returns true if the session may continue, and fills in missing claims. Fails open if the resolver is
    /// unreachable, because the session was started with a password.
    pub(crate) async fn allows(&self, node: &Node, claims: &mut Claims) -> bool {
        let administrator = claims.administrator();
        if is_local_admins(&administrator.resolver) || self.is_fresh(claims, Instant::now()) {
            return true;
        }
        let allowed = match node.run(StillThere(administrator), Caller::default()).await {
            Ok(Ok(Membership::Gone)) => false,
            Ok(Ok(Membership::Member(now))) => {
                still_fits(&*node.store().view(), &node.keyring(), claims, &now)
            }
            Ok(Ok(Membership::Unknown) | Err(_)) | Err(_) => true,
        };
        if allowed {
            self.remember(claims, Instant::now());
        }
        allowed
    }

    fn is_fresh(&self, claims: &Claims, now: Instant) -> bool {
        let asked = self.asked.lock().unwrap_or_else(PoisonError::into_inner);
        asked.get(&claims.jti).is_some_and(|then| {
            let same = then.sub == claims.sub && then.credential == claims.credential;
            same && now.saturating_duration_since(then.at) < self.age
        })
    }

    fn remember(&self, claims: &Claims, now: Instant) {
        let mut asked = self.asked.lock().unwrap_or_else(PoisonError::into_inner);
        if asked.len() >= SESSIONS_MAX {
            asked.retain(|_, then| now.saturating_duration_since(then.at) < self.age);
        }
        if asked.len() >= SESSIONS_MAX {
            asked.clear();
        }
        let then = Answered { at: now, sub: claims.sub.clone(), credential: claims.credential.clone() };
        asked.insert(claims.jti.clone(), then);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const AGE: Duration = Duration::from_secs(10);

    fn claims(jti: &str, username: &str, credential: &str) -> Claims {
        let sub = Subject {
            username: username.to_owned(),
            realm: "linotp_admins".to_owned(),
            resolver: "x.directory".to_owned(),
            ignores_case: false,
            user_id: String::new(),
        };
        Claims {
            fresh: false,
            iat: 0,
            began_at: None,
            jti: jti.to_owned(),
            kind: "access".to_owned(),
            sub,
            nbf: 0,
            csrf: String::new(),
            standing: String::new(),
            credential: credential.to_owned(),
            exp: None,
        }
    }

    #[test]
    fn an_answer_counts_for_a_while_and_for_one_session() {
        let (watch, now) = (MembershipCache::new(AGE), Instant::now());
        let (one, other) = (claims("a", "eve", "x"), claims("b", "eve", "x"));
        assert!(!watch.is_fresh(&one, now));
        watch.remember(&one, now);
        assert!(watch.is_fresh(&one, now) && !watch.is_fresh(&other, now));
        assert!(!watch.is_fresh(&one, now + AGE));
        for older in [claims("a", "EVE", "x"), claims("a", "eve", "")] {
            assert!(!watch.is_fresh(&older, now), "{older:?}");
        }
    }

    #[test]
    fn memory_is_bounded() {
        let (watch, now) = (MembershipCache::new(AGE), Instant::now());
        for number in 0..=SESSIONS_MAX {
            watch.remember(&claims(&number.to_string(), "eve", "x"), now);
        }
        assert!(watch.asked.lock().unwrap().len() <= SESSIONS_MAX);
    }
}
