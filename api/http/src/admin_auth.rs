//! Authenticates administrators by session cookie or API key.

use http::header::{AUTHORIZATION, HeaderMap, SET_COOKIE};
use http::request::Parts;
use http::{Method, StatusCode};
use tessera_core::decide::admins::api_key::{BACKUP_SCOPE, VerifiedApiKey};
use tessera_core::decide::rejected_request::RejectedRequest;
use tessera_core::decide::rights::{Permission, Right};
use tessera_core::decision::Refusal;
use tessera_core::decision::facts::Caller;
use tessera_core::resolver::resolver_name::is_local_admin_resolver;
use tessera_core::state::StateRead;

use crate::auth::jwt::ACCESS_TOKEN_TYPE;
use crate::auth::session::{self, RequestCredentials, ScopedToken, Session};
use crate::call::Call;
use crate::endpoint::{Access, Endpoint, Methods};
use crate::error::{Failure, HttpErrors};
use crate::path_prefixes::PRIVACYIDEA_PREFIX;
use crate::reply::{Reply, plain_page};
use crate::state::SharedState;
use crate::throttle;

/// The message of every 401 from an admin endpoint. Clients match on it.
const NOT_AUTHENTICATED: &str = "Not authenticated";

const METRICS_FORBIDDEN: &str = "To read metrics, use an address listed under http.metrics_clients in the node \
 configuration, or an API key with the monitoring scope.";

pub enum AccessError {
    /// No valid session or API key.
    NotAuthenticated,
    /// The named API key lacks the required scope.
    OutOfScope(String),
    /// No API key, and the address is not allowed to read metrics.
    MetricsForbidden,
    /// The check itself failed.
    Unchecked(Failure),
}

fn bearer_token(headers: &HeaderMap) -> Option<&str> {
    let (scheme, key) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| key.trim())
}

/// Returns the token issued by `/privacyidea/auth`, which clients send without an authentication scheme such as
/// `Bearer`.
fn privacyidea_token(headers: &HeaderMap) -> Option<&str> {
    headers.get("pi-authorization").or_else(|| headers.get(AUTHORIZATION))?.to_str().ok()
}

/// Returns the API key scope for a path. No scope covers managing administrators or keys, so those operations require a
/// session.
pub fn scope_for_path(path: &str) -> &str {
    if path.starts_with(PRIVACYIDEA_PREFIX) {
        return "admin";
    }
    let path = path.trim_start_matches('/');
    match path.strip_prefix("api/v2/") {
        Some(rest) if rest.starts_with("auditlog") => "audit",
        Some(rest) if rest.starts_with("tokens") || rest.contains("/users") => "admin",
        Some(_) => "system",
        None if path == "metrics" => "monitoring",
        None => path.split('/').next().unwrap_or_default(),
    }
}

/// Enforces the endpoint's access rule.
pub(crate) async fn admit(call: &mut Call, endpoint: &Endpoint, parts: &Parts) -> Result<(), AccessError> {
    match endpoint.access {
        Access::Open => Ok(()),
        Access::User => call.user_session().map(drop).ok_or(AccessError::NotAuthenticated),
        Access::Admin(_) | Access::AdminWithoutQuorum(_) => {
            Box::pin(authenticate(call, endpoint, parts)).await
        }
        Access::Monitoring => check_monitoring_access(call, endpoint, parts),
    }
}

/// Identifies the calling administrator.
async fn authenticate(call: &mut Call, endpoint: &Endpoint, parts: &Parts) -> Result<(), AccessError> {
    let node = &call.shared.node;
    let barrier = async || {
        node.store().barrier().await.map_err(|error| AccessError::Unchecked(Failure::Run(error.into())))
    };
    let state = match endpoint.access {
        Access::Admin(_) => barrier().await?,
        Access::AdminWithoutQuorum(_) | Access::Open | Access::User | Access::Monitoring => {
            node.store().view()
        }
    };
    // Web pages do not accept API keys, because one page can perform actions from several scopes.
    if let Some(key) = bearer_token(&parts.headers).filter(|_| !endpoint.is_page) {
        return check_api_key_access(call, endpoint, &*state, key);
    }
    if endpoint.metrics.path.starts_with(PRIVACYIDEA_PREFIX) && privacyidea_token(&parts.headers).is_some() {
        let is_valid = check_service_token(&call.shared, &mut call.caller, &*state, &parts.headers).await;
        return if is_valid.map_err(AccessError::Unchecked)? {
            Ok(())
        } else {
            Err(AccessError::NotAuthenticated)
        };
    }
    let method = if endpoint.methods == Methods::AnyAsPost { Method::POST } else { parts.method.clone() };
    let credentials = RequestCredentials {
        method: &method,
        headers: &parts.headers,
        form_csrf: call.params.control().csrf_token.as_deref(),
        legacy_id: call
            .params
            .control()
            .session
            .as_deref()
            .filter(|_| call.shared.settings.serves_getsession),
    };
    let mut session = session::verify(
        &*state,
        &node.keyring(),
        credentials,
        node.store().now(),
        call.shared.settings.lifetime(),
    )
    .map_err(|_| AccessError::NotAuthenticated)?;
    // Without a barrier, this node may not have seen the sign-in yet.
    if !session.claims.is_live(&*state) && !session.claims.is_live(&*barrier().await?) {
        tracing::warn!(session.login = session.claims.sub.username, "a session token was used after logout");
        return Err(AccessError::NotAuthenticated);
    }
    // Endpoints that work without quorum expose only this node's own status, so they skip the resolver check.
    if matches!(endpoint.access, Access::Admin(_)) {
        let credentials = session.claims.clone();
        match call.shared.revalidations.allows(node, &call.caller, &mut session.claims).await {
            Ok(true) => {}
            // Signing out must also end a session that only waits, for its resolver or for a policy's time.
            _ if endpoint.metrics.path.ends_with("/logout") => session.may_renew = false,
            Ok(false) => return Err(AccessError::NotAuthenticated),
            Err(failure) => return Err(AccessError::Unchecked(failure)),
        }
        session.is_outdated = session.claims != credentials;
    } else {
        session.may_renew = is_local_admin_resolver(&session.claims.administrator().resolver);
    }
    call.caller.administrator = Some(session.claims.administrator());
    call.caller.session = Some(session.claims.session());
    call.session = Some(session);
    Ok(())
}

/// Identifies a privacyIDEA service account on an endpoint that needs no authentication. Returns false if the request
/// has no valid token, or this node does not serve administrators.
pub async fn identify_service_account(call: &mut Call) -> Result<bool, Failure> {
    if privacyidea_token(&call.headers).is_none() || call.shared.settings.is_disabled("/privacyidea/auth") {
        return Ok(false);
    }
    let state = call.shared.node.store().barrier().await.map_err(|error| Failure::Run(error.into()))?;
    check_service_token(&call.shared, &mut call.caller, &*state, &call.headers).await
}

/// If the headers contain a valid token from `/privacyidea/auth`, records the token's administrator as the caller and
/// returns true.
async fn check_service_token(
    shared: &SharedState,
    caller: &mut Caller,
    state: &(impl StateRead + Sync),
    headers: &HeaderMap,
) -> Result<bool, Failure> {
    let (node, token) = (&shared.node, privacyidea_token(headers).unwrap_or_default());
    let Ok(mut claims) = ScopedToken::PRIVACYIDEA.check(state, &node.keyring(), token, node.store().now())
    else {
        return Ok(false);
    };
    if !claims.is_live(state) || !shared.revalidations.allows(node, caller, &mut claims).await? {
        return Ok(false);
    }
    caller.administrator = Some(claims.administrator());
    caller.session = Some(claims.session());
    Ok(true)
}

/// Checks the route's permission, unless it depends on a realm. The state used for this check is at least as
/// recent as the state used for authentication.
pub(crate) async fn authorize(call: &Call, access: Access) -> Result<(), Failure> {
    let (Access::Admin(Right::Global(action)) | Access::AdminWithoutQuorum(Right::Global(action))) = access
    else {
        return Ok(());
    };
    // Boxed so that this call does not increase the size of the future that handles login requests.
    Box::pin(call.shared.node.authorize(Permission(action), &call.caller)).await?.map_err(Failure::Unaudited)
}

fn check_api_key_access(
    call: &mut Call,
    endpoint: &Endpoint,
    state: &dyn StateRead,
    key: &str,
) -> Result<(), AccessError> {
    let caller = VerifiedApiKey::verify(state, key, call.shared.node.store().now())
        .ok_or(AccessError::NotAuthenticated)?;
    let scope = scope_for_path(endpoint.metrics.path);
    let is_write = matches!(endpoint.methods, Methods::Post | Methods::AnyAsPost);
    let is_backup = matches!(endpoint.metrics.path, "/cluster/backup" | "/cluster/backup/verified");
    let allowed = caller.allows(scope, is_write) || (is_backup && caller.allows(BACKUP_SCOPE, is_write));
    let name = caller.administrator.login.clone();
    call.caller.administrator = Some(caller.administrator);
    if allowed { Ok(()) } else { Err(AccessError::OutOfScope(name)) }
}

/// Checks monitoring access against the local state, because monitoring matters most when quorum is lost.
fn check_monitoring_access(call: &mut Call, endpoint: &Endpoint, parts: &Parts) -> Result<(), AccessError> {
    if let Some(key) = bearer_token(&parts.headers) {
        let state = call.shared.node.store().view();
        return check_api_key_access(call, endpoint, &*state, key);
    }
    let configuration = call.shared.node.configuration();
    let client = throttle::address_sources(&call.shared, &configuration, (call.peer, parts), None).address();
    // If an untrusted peer sends forwarding headers, it is a proxy and the real client address is unknown.
    let is_forwarded =
        parts.headers.contains_key("x-forwarded-for") || parts.headers.contains_key("forwarded");
    let is_known = !is_forwarded || client != call.peer.to_canonical();
    let clients = &call.shared.settings.metrics_clients;
    let allowed = is_known && clients.iter().any(|network| network.contains(client));
    if allowed { Ok(()) } else { Err(AccessError::MetricsForbidden) }
}

/// Returns true if the local state recognises the caller as an administrator. This only raises the body size limit; the
/// request is still authenticated later.
pub(crate) fn has_admin_credentials(shared: &SharedState, parts: &Parts) -> bool {
    if let Some(key) = bearer_token(&parts.headers) {
        let (state, now) = (shared.node.store().view(), shared.node.store().now());
        return VerifiedApiKey::verify(&*state, key, now).is_some();
    }
    // The body, which may hold the CSRF token, has not been read yet, so skip the CSRF check.
    session::peek(&shared.node, &parts.headers, shared.settings.lifetime()).is_some()
}

/// Audits a denied request and builds its reply.
pub(crate) async fn deny(call: &Call, denial: AccessError, errors: HttpErrors<'_>) -> Result<Reply, Failure> {
    let (refusal, status) = match denial {
        AccessError::Unchecked(failure) => return Err(failure),
        AccessError::MetricsForbidden => return Ok(plain_page(StatusCode::FORBIDDEN, METRICS_FORBIDDEN)),
        AccessError::NotAuthenticated if call.caller.action.starts_with("userservice/") => {
            (Refusal::NoSession, StatusCode::UNAUTHORIZED)
        }
        AccessError::NotAuthenticated => {
            (Refusal::Unauthenticated(NOT_AUTHENTICATED.into()), StatusCode::UNAUTHORIZED)
        }
        AccessError::OutOfScope(name) => {
            let problem = format!("API key '{name}' lacks the scope required for this call");
            (Refusal::NotAllowed(problem.into()), StatusCode::FORBIDDEN)
        }
    };
    let serial = call.params.text("serial").unwrap_or_default().to_owned();
    match call.run(RejectedRequest { refusal: refusal.clone(), serial, user: call.audited_user() }).await {
        Err(failure @ Failure::Run(_)) => Err(failure),
        Ok(_) | Err(Failure::Unaudited(_) | Failure::Refused { .. } | Failure::Status { .. }) => {
            Ok(errors.reply(&refusal, 1, Some(status)))
        }
    }
}

/// Renews a session that is about to expire, unless the reply already sets cookies.
///
/// If a credential fingerprint was just added to the session, the cookie is reissued at once. Otherwise every
/// request would pick up the current fingerprint, and the session would survive a password change.
pub(crate) fn refresh_session(shared: &SharedState, session: Option<&Session>, reply: Reply) -> Reply {
    let Some(session) = session else { return reply };
    let (lifetime, now) = (shared.settings.lifetime(), shared.node.store().now());
    let is_due = session.may_renew && session.claims.needs_renewal(now, lifetime);
    if !(is_due || session.is_outdated) || reply.headers.contains_key(SET_COOKIE) {
        return reply;
    }
    let (state, keyring) = (shared.node.store().view(), shared.node.keyring());
    let renewed = is_due.then(|| session.claims.renewed(ACCESS_TOKEN_TYPE, now, lifetime));
    let issued = session::reissue(&*state, &keyring, renewed.as_ref().unwrap_or(&session.claims));
    match issued {
        Ok(issued) => {
            shared.settings.cookie_options().set(reply, &session.names, &issued.token, &issued.csrf)
        }
        Err(_) => reply,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_map_to_policy_scopes() {
        for (path, expected) in [
            ("/admin/show", "admin"),
            ("/system/getPolicy/{file}", "system"),
            ("/api/v2/auditlog/", "audit"),
            ("/api/v2/tokens/{serial}", "admin"),
            ("/api/v2/realms/", "system"),
            ("/api/v2/realms/{realm}/users", "admin"),
            ("/api/v2/resolvers/{name}/users/{id}", "admin"),
            ("/admins/keys/create", "admins"),
            ("/metrics", "monitoring"),
        ] {
            assert_eq!(scope_for_path(path), expected, "{path}");
        }
        assert!(!tessera_core::decide::admins::api_key::SCOPES.contains(&scope_for_path("/admins/add")));
    }

    #[test]
    fn bearer_scheme_is_case_insensitive() {
        let parse = |value: &'static str| {
            let mut headers = HeaderMap::new();
            headers.insert(AUTHORIZATION, http::HeaderValue::from_static(value));
            bearer_token(&headers).map(str::to_owned)
        };
        assert_eq!(parse("Bearer tsk.a.b").as_deref(), Some("tsk.a.b"));
        assert_eq!(parse("bearer  tsk.a.b").as_deref(), Some("tsk.a.b"));
        assert_eq!((parse("Basic YTpi"), parse("tsk.a.b")), (None, None));
    }
}
