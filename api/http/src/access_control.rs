//! Admits administrators by the session in their cookies or by an API key.

use http::header::{AUTHORIZATION, HeaderMap, SET_COOKIE};
use http::request::Parts;
use http::{Method, StatusCode};
use tessera_core::decide::admins::api_key::Holder;
use tessera_core::decide::rejected::Rejected;
use tessera_core::decide::rights::{Permission, Right};
use tessera_core::decision::Refusal;
use tessera_core::resolver_name::is_local_admins;
use tessera_core::state::StateRead;

use crate::auth::session::{self, Presented, Proof, Session};
use crate::call::Call;
use crate::endpoint::{Access, Endpoint, Methods};
use crate::error::{self, Failure, HttpErrors};
use crate::guard;
use crate::paths::PRIVACYIDEA;
use crate::reply::{Reply, plain_page};
use crate::state::Shared;

/// The message of every 401 on administrative calls; clients compare it.
const NOT_AUTHENTICATED: &str = "Not authenticated";

/// What to do about a 403 on `/metrics`.
const METRICS_FORBIDDEN: &str = "Metrics are for the addresses in http.metrics_clients of the node's configuration, and for API \
    keys with the scope monitoring.";

/// Why an administrator's call does not reach its handler.
pub enum Denied {
    /// Neither a session nor a key.
    NotAuthenticated,
    /// The scopes of the key with this name do not cover the call.
    OutOfScope(String),
    /// Neither a key nor an address that may monitor the node.
    NoWatcher,
    /// The check itself failed.
    Run(tessera_node::RunError),
}

/// The API key a request presents.
fn bearer(headers: &HeaderMap) -> Option<&str> {
    let (scheme, key) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| key.trim())
}

/// What `/privacyidea/auth` has handed out; it comes without a scheme.
fn plugin_token(headers: &HeaderMap) -> Option<&str> {
    headers.get("pi-authorization").or_else(|| headers.get(AUTHORIZATION))?.to_str().ok()
}

/// The part of the interface a path belongs to, as scopes of API keys name it. No scope covers managing administrators and
/// keys, so only people can do that.
pub(crate) fn part(path: &str) -> &str {
    if path.starts_with(PRIVACYIDEA) {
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

/// Lets in those whom the route table names.
pub(crate) async fn admit(call: &mut Call, endpoint: &Endpoint, parts: &Parts) -> Result<(), Denied> {
    match endpoint.access {
        Access::Open => Ok(()),
        Access::User => call.presented().map(drop).ok_or(Denied::NotAuthenticated),
        Access::Admin(_) | Access::AdminLocal(_) => Box::pin(authenticate(call, endpoint, parts)).await,
        Access::Monitoring => admit_monitoring(call, endpoint, parts),
    }
}

/// Identifies the calling administrator.
async fn authenticate(call: &mut Call, endpoint: &Endpoint, parts: &Parts) -> Result<(), Denied> {
    let node = &call.shared.node;
    let state = match endpoint.access {
        Access::Admin(_) => node.store().barrier().await.map_err(|error| Denied::Run(error.into()))?,
        Access::AdminLocal(_) | Access::Open | Access::User | Access::Monitoring => node.store().view(),
    };
    // Pages are for people: a page can do more than any single scope of a key allows.
    if let Some(key) = bearer(&parts.headers).filter(|_| !endpoint.is_page) {
        return admit_key(call, endpoint, &*state, key);
    }
    if let Some(token) =
        plugin_token(&parts.headers).filter(|_| endpoint.metrics.path.starts_with(PRIVACYIDEA))
    {
        let checked = Proof::PLUGIN.check(&*state, &node.keyring(), token, node.store().now());
        let mut claims = checked.map_err(|_| Denied::NotAuthenticated)?;
        if !call.shared.watch.allows(node, &mut claims).await {
            return Err(Denied::NotAuthenticated);
        }
        call.caller.administrator = Some(claims.administrator());
        call.caller.session = Some(claims.session());
        return Ok(());
    }
    let form_csrf = call.params.control().csrf_token.as_deref();
    let presented = Presented {
        method: &parts.method,
        headers: &parts.headers,
        form_csrf: form_csrf.filter(|_| call.shared.settings.csrf_from_form || endpoint.is_page),
        legacy: call.params.control().session.as_deref().filter(|_| call.shared.settings.serves_getsession),
    };
    let mut session = session::resume(
        &*state,
        &node.keyring(),
        presented,
        node.store().now(),
        call.shared.settings.lifetime(),
    )
    .map_err(|_| Denied::NotAuthenticated)?;
    // Without a majority, nothing but this node's own condition can be changed or read.
    if matches!(endpoint.access, Access::Admin(_)) {
        let presented = session.claims.clone();
        if !call.shared.watch.allows(node, &mut session.claims).await {
            return Err(Denied::NotAuthenticated);
        }
        session.is_outdated = session.claims != presented;
    } else {
        session.renews = is_local_admins(&session.claims.administrator().resolver);
    }
    call.caller.administrator = Some(session.claims.administrator());
    call.caller.session = Some(session.claims.session());
    call.session = Some(session);
    Ok(())
}

/// Refuses administrators without the right in the route table, if that right does not depend on realms. The state is that of
/// the authentication or newer.
pub(crate) async fn permit(call: &Call, access: Access) -> Result<(), Failure> {
    let (Access::Admin(Right::To(action)) | Access::AdminLocal(Right::To(action))) = access else {
        return Ok(());
    };
    // On the heap, so that logins do not carry room for it.
    Box::pin(call.shared.node.permits(Permission(action), &call.caller)).await?.map_err(Failure::Unread)
}

fn admit_key(call: &mut Call, endpoint: &Endpoint, state: &dyn StateRead, key: &str) -> Result<(), Denied> {
    let holder = Holder::of(state, key, call.shared.node.store().now()).ok_or(Denied::NotAuthenticated)?;
    let (part, changes) = (part(endpoint.metrics.path), endpoint.methods == Methods::Post);
    let allowed = holder.may(part, changes);
    let name = holder.administrator.login.clone();
    call.caller.administrator = Some(holder.administrator);
    if allowed { Ok(()) } else { Err(Denied::OutOfScope(name)) }
}

/// Checks whether the caller may monitor this node, by what it knows: monitoring matters most without a majority.
fn admit_monitoring(call: &mut Call, endpoint: &Endpoint, parts: &Parts) -> Result<(), Denied> {
    if let Some(key) = bearer(&parts.headers) {
        let state = call.shared.node.store().view();
        return admit_key(call, endpoint, &*state, key);
    }
    let client =
        guard::client_address(&call.shared, &call.shared.node.configuration(), (call.peer, parts), None);
    // With these headers from an untrusted sender, the address is that of a proxy, and anybody may be behind it.
    let forwarded = parts.headers.contains_key("x-forwarded-for") || parts.headers.contains_key("forwarded");
    let is_known = !forwarded || client != call.peer.to_canonical();
    let clients = &call.shared.settings.metrics_clients;
    let allowed = is_known && clients.iter().any(|network| network.contains(client));
    if allowed { Ok(()) } else { Err(Denied::NoWatcher) }
}

/// Whether this node knows the request to come from an administrator. This only allows a larger body: the request is still
/// authenticated.
pub(crate) fn is_known(shared: &Shared, parts: &Parts) -> bool {
    let (state, now) = (shared.node.store().view(), shared.node.store().now());
    if let Some(key) = bearer(&parts.headers) {
        return Holder::of(&*state, key, now).is_some();
    }
    // A form's CSRF value is not known yet, so check as for a GET.
    let presented =
        Presented { method: &Method::GET, headers: &parts.headers, form_csrf: None, legacy: None };
    session::resume(&*state, &shared.node.keyring(), presented, now, shared.settings.lifetime()).is_ok()
}

/// The reply to callers who are not admitted. The call is written to the audit trail like any other.
pub(crate) async fn deny(call: &Call, denied: Denied, errors: HttpErrors<'_>) -> Reply {
    let (refusal, status) = match denied {
        Denied::Run(error) => return error::run_error(&error),
        Denied::NoWatcher => return plain_page(StatusCode::FORBIDDEN, METRICS_FORBIDDEN),
        Denied::NotAuthenticated if call.caller.action.starts_with("userservice/") => {
            (Refusal::NoSession, StatusCode::UNAUTHORIZED)
        }
        Denied::NotAuthenticated => (Refusal::Other(NOT_AUTHENTICATED.to_owned()), StatusCode::UNAUTHORIZED),
        Denied::OutOfScope(name) => {
            let problem = format!("the scopes of the API key '{name}' do not cover this call");
            (Refusal::NotAllowed(problem), StatusCode::FORBIDDEN)
        }
    };
    let serial = call.params.text("serial").unwrap_or_default().to_owned();
    match call.run(Rejected { refusal: refusal.clone(), serial, user: call.audited_user() }).await {
        Err(Failure::Run(error)) => error::run_error(&error),
        Ok(_) | Err(Failure::Unread(_) | Failure::Refused { .. } | Failure::Status { .. }) => {
            errors.reply(error::code(&refusal), &error::message(&refusal), 1, Some(status))
        }
    }
}

/// Renews a session near its end. Replies that set cookies themselves are left alone.
///
/// A session that has just learnt its credential is written at once, or it would learn it anew on every call and survive a new
/// password.
pub(crate) fn refresh(shared: &Shared, session: Option<&Session>, reply: Reply) -> Reply {
    let Some(session) = session else { return reply };
    let (lifetime, now) = (shared.settings.lifetime(), shared.node.store().now());
    let is_due = session.renews && session.claims.due(now, lifetime);
    if !(is_due || session.is_outdated) || reply.headers.contains_key(SET_COOKIE) {
        return reply;
    }
    let (state, keyring) = (shared.node.store().view(), shared.node.keyring());
    let issued = if is_due {
        session::renew(&*state, &keyring, &session.claims, now, lifetime)
    } else {
        session::rewrite(&*state, &keyring, &session.claims)
    };
    match issued {
        Ok(issued) => shared.settings.cookies().set(reply, &session.names, &issued.token, &issued.csrf),
        Err(_) => reply,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_belong_to_the_scope_that_policies_name() {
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
            assert_eq!(part(path), expected, "{path}");
        }
        assert!(!tessera_core::decide::admins::api_key::SCOPES.contains(&part("/admins/add")));
    }

    #[test]
    fn the_scheme_is_bearer_in_any_case() {
        let of = |value: &'static str| {
            let mut headers = HeaderMap::new();
            headers.insert(AUTHORIZATION, http::HeaderValue::from_static(value));
            bearer(&headers).map(str::to_owned)
        };
        assert_eq!(of("Bearer tsk.a.b").as_deref(), Some("tsk.a.b"));
        assert_eq!(of("bearer  tsk.a.b").as_deref(), Some("tsk.a.b"));
        assert_eq!((of("Basic YTpi"), of("tsk.a.b")), (None, None));
    }
}
