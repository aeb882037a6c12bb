//! Pads failed logins to a constant duration, so that timing does not reveal whether a user exists: resolvers check
//! passwords only for existing users.

use std::time::Duration;

use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_core::user::RealmName;
use tokio::time::Instant;

use crate::endpoint::Endpoint;
use crate::params::Params;
use crate::rate_limit;
use crate::state::SharedState;

/// The minimum duration of a failed login when resolvers check passwords.
const MIN_REJECTION_TIME: Duration = Duration::from_millis(100);
/// Extra delay per password byte, because the cost of the SHA-2 `crypt(3)` schemes grows with the length.
const REJECTION_TIME_PER_BYTE: Duration = Duration::from_micros(400);
/// Longer passwords are not checked.
const PASSWORD_BYTES_MAX: u32 = 512;
/// The minimum duration of a failed sign-in to self-service or OpenID Connect.
const MIN_SIGN_IN_TIME: Duration = Duration::from_millis(500);

/// The earliest time at which a failed login is answered.
#[derive(Clone, Copy, Debug)]
pub struct RejectionDelay {
    until: Instant,
    kind: LoginKind,
}

#[derive(Clone, Copy, Debug)]
enum LoginKind {
    User,
    Administrator,
    FailedSignIn,
}

impl RejectionDelay {
    /// Starts the timer for a user login.
    pub fn for_user(password_bytes: usize) -> Self {
        let bytes = u32::try_from(password_bytes).unwrap_or(u32::MAX).min(PASSWORD_BYTES_MAX);
        Self {
            until: Instant::now() + MIN_REJECTION_TIME + REJECTION_TIME_PER_BYTE * bytes,
            kind: LoginKind::User,
        }
    }

    /// Returns the delay of a sign-in whose first step has failed. It applies to any reply, even that of an outage.
    pub(crate) fn for_failed_sign_in(started_at: Instant) -> Self {
        Self { until: started_at + MIN_SIGN_IN_TIME, kind: LoginKind::FailedSignIn }
    }

    /// Starts the timer for a request. Returns `None` if it is not a login, or if only its handler can tell.
    pub(crate) fn for_request(endpoint: &Endpoint, params: &Params) -> Option<Self> {
        let path = endpoint.metrics.path;
        if !endpoint.is_rate_limited || rate_limit::is_selfservice_credential_path(path) {
            return None;
        }
        let (kind, password) = match rate_limit::is_admin_login(path) {
            true => (LoginKind::Administrator, params.text("password")),
            false => (LoginKind::User, params.text("pass")),
        };
        Some(Self { kind, ..Self::for_user(password.map_or(0, str::len)) })
    }

    /// Returns when to reply, or `None` if there is nothing to hide.
    pub(super) fn end(self, shared: &SharedState, is_rejected: bool) -> Option<Instant> {
        let applies = match self.kind {
            LoginKind::FailedSignIn => true,
            LoginKind::User | LoginKind::Administrator if !is_rejected => false,
            LoginKind::User => shared.node.configuration().checks_passwords(),
            // Local accounts need no delay: a password hash is computed even if the account does not exist.
            LoginKind::Administrator => {
                let configuration = shared.node.configuration();
                configuration
                    .realms
                    .get(&RealmName::from(ADMIN_REALM))
                    .is_some_and(|realm| realm.resolvers.len() > 1)
            }
        };
        applies.then_some(self.until)
    }
}
