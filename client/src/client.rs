//! The [`Client`] type: login, logout and untyped calls. Typed calls live in one module per API area.

use std::fmt;
use std::sync::Arc;

use serde_json::Value;
use tessera_proto::{RequestClass, Secret};
use zeroize::Zeroizing;

use crate::error::ClientError;
use crate::lenient;
use crate::reply::{self, RawReply, Reply};
use crate::session::Session;
use crate::transport::{Access, Parameters, Payload, Request, Retry, Transport};

/// The HTTP method of a generic call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Method {
    /// Sends the parameters in the query string.
    Get,
    /// Sends the parameters as a form.
    Post,
}

/// GET requests under these prefixes are read-only. Elsewhere a GET may change state (`/validate/check`).
const READ_ONLY_PREFIXES: [&str; 9] = [
    "/admin/",
    "/admins/",
    "/system/",
    "/audit/",
    "/api/",
    "/monitoring/",
    "/reporting/",
    "/cluster/",
    "/manage/",
];

/// A client for a single server or a cluster. Clones are cheap and share their connections and session.
///
/// Every call can fail with a transport error, a malformed reply, or an error that the server reports, such as a missing
/// session or permission. LinOTP answers Tessera's own calls with status 404. A method names only the errors that are its own.
#[derive(Clone)]
pub struct Client {
    pub(crate) transport: Arc<Transport>,
    pub(crate) operation: Option<Arc<str>>,
    is_strict: bool,
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let urls: Vec<&str> = self.transport.urls().collect();
        f.debug_struct("Client").field("urls", &urls).finish_non_exhaustive()
    }
}

impl Client {
    pub(crate) fn new(transport: Transport) -> Self {
        Self { transport: Arc::new(transport), operation: None, is_strict: false }
    }

    /// Returns a client whose token changes form one operation, which [`tessera_proto::RestoreTokens`] can undo. `id` has 1 to
    /// 64 letters, digits or `-_.:`.
    #[must_use]
    pub fn in_operation(&self, id: &str) -> Self {
        Self { operation: Some(id.into()), ..self.clone() }
    }

    /// Returns a client whose changes to policies, settings, realms and resolvers fail if they leave a name that does
    /// not exist. LinOTP ignores this.
    #[must_use]
    pub fn strict(&self) -> Self {
        Self { is_strict: true, ..self.clone() }
    }

    /// Adds the parameter for [`Self::strict`].
    pub(crate) fn checked<'a>(&self, parameters: &[(&'a str, &'a str)]) -> Vec<(&'a str, &'a str)> {
        parameters.iter().copied().chain(self.is_strict.then_some(("strict", "true"))).collect()
    }

    /// Logs in as an administrator (`/admin/login`). All later calls use the session.
    ///
    /// # Errors
    /// [`ClientError::NotAuthenticated`] if the server rejects the login; the server gives no reason.
    pub async fn login(&self, user: &str, password: &str) -> Result<Session, ClientError> {
        self.send_login(user, &[("username", user), ("password", password)]).await
    }

    /// Logs in as an administrator who needs a second factor. `otp` is the token's PIN, if any, followed by
    /// the OTP.
    ///
    /// # Errors
    /// Same as [`Self::login`].
    pub async fn login_with_otp(
        &self,
        user: &str,
        password: &str,
        otp: &str,
    ) -> Result<Session, ClientError> {
        self.send_login(user, &[("username", user), ("password", password), ("otp", otp)]).await
    }

    async fn send_login(&self, user: &str, parameters: &[(&str, &str)]) -> Result<Session, ClientError> {
        let path = "/admin/login";
        let request =
            Request { access: Access::Public, ..Request::post(path, Payload::Parameters(parameters)) };
        let raw = self.transport.send(&request).await?;
        let reply = Reply::parse(path, &raw)?.ensure_ok()?;
        if !reply.flag()? {
            let message =
                reply.detail.as_ref().and_then(|detail| detail.get("message")).map(lenient::to_string);
            return Err(ClientError::NotAuthenticated { message: message.unwrap_or_default() });
        }
        let session = Session::from_login(user, &raw.url, &raw.headers)
            .ok_or_else(|| reply.invalid("the login reply has no session cookies"))?;
        *self.transport.session() = Some(session.clone());
        Ok(session)
    }

    /// Logs out (`/admin/logout`) and discards the session, even if the server is unreachable.
    ///
    /// # Errors
    /// Returns [`ClientError::NotAuthenticated`] if the session is no longer valid. Also fails on a transport error.
    pub async fn logout(&self) -> Result<(), ClientError> {
        let outcome = self.post("/admin/logout", &[]).await;
        *self.transport.session() = None;
        outcome.map(|_| ())
    }

    /// Changes the password of the logged-in local administrator, which ends their sessions (`/tools/setPassword`).
    pub async fn change_own_password(&self, current: &Secret, new: &Secret) -> Result<(), ClientError> {
        let parameters = [("old_password", current.expose()), ("new_password", new.expose())];
        self.post("/tools/setPassword", &parameters).await.map(drop)
    }

    /// Returns the current session with its latest cookies, for example to save it for a later run.
    pub fn session(&self) -> Option<Session> {
        self.transport.session().clone()
    }

    /// Replaces the session.
    pub fn set_session(&self, session: Option<Session>) {
        *self.transport.session() = session;
    }

    /// Calls an arbitrary endpoint and returns the entire reply as untyped JSON.
    ///
    /// Sends the session if there is one. On 503, only a GET to a read-only path is retried on another node.
    pub async fn call(
        &self,
        method: Method,
        path: &str,
        parameters: &[(&str, &str)],
    ) -> Result<Value, ClientError> {
        let path = absolute_path(path);
        let raw = self.send_untyped(method, &path, parameters).await?;
        reply::parse_untyped_json(&path, &raw)
    }

    /// Calls an arbitrary endpoint that returns text, such as a CSV list, exported policies or metrics.
    pub async fn fetch_text(&self, path: &str, parameters: &[(&str, &str)]) -> Result<String, ClientError> {
        let path = absolute_path(path);
        let raw = self.send_untyped(Method::Get, &path, parameters).await?;
        into_text(&path, raw)
    }

    /// Uploads a file and parameters as multipart form data (`/admin/loadtokens`, `/system/importPolicy`).
    ///
    /// Returns the raw reply: XML, or JSON if the request was rejected.
    ///
    /// # Errors
    /// Fails on a transport error or any HTTP status other than 200.
    pub async fn upload(
        &self,
        path: &str,
        parameters: &[(&str, &str)],
        file_name: &str,
        content: &[u8],
    ) -> Result<String, ClientError> {
        let path = absolute_path(path);
        let (content_type, bytes) = upload_body(parameters, file_name, content)?;
        let request = Request::post(&path, Payload::Body { content_type: &content_type, bytes: &bytes });
        let raw = self.transport.send(&request).await?;
        into_text(&path, raw)
    }

    /// Sends a read-only request.
    pub(crate) async fn get(&self, path: &str, parameters: &Parameters<'_>) -> Result<Reply, ClientError> {
        self.send(&Request::get(path, parameters)).await
    }

    /// Sends a request that changes state.
    pub(crate) async fn post(&self, path: &str, parameters: &Parameters<'_>) -> Result<Reply, ClientError> {
        self.send(&Request::post(path, Payload::Parameters(parameters))).await
    }

    /// Sends a token change that can be undone.
    pub(crate) async fn post_undoable(
        &self,
        path: &str,
        parameters: &Parameters<'_>,
    ) -> Result<Reply, ClientError> {
        let mut parameters = parameters.to_vec();
        parameters.extend(self.operation.as_deref().map(|id| ("undo_id", id)));
        self.post(path, &parameters).await
    }

    /// Like [`Self::post`], with an extended timeout, for calls that may make a resolver list all its users.
    pub(crate) async fn post_slow(
        &self,
        path: &str,
        parameters: &Parameters<'_>,
    ) -> Result<Reply, ClientError> {
        let request = Request::post(path, Payload::Parameters(parameters));
        self.send(&Request { class: RequestClass::Listing, ..request }).await
    }

    pub(crate) async fn send(&self, request: &Request<'_>) -> Result<Reply, ClientError> {
        Reply::parse(request.path, &self.transport.send(request).await?)?.ensure_ok()
    }

    async fn send_untyped(
        &self,
        method: Method,
        path: &str,
        parameters: &Parameters<'_>,
    ) -> Result<RawReply, ClientError> {
        let is_read_only =
            READ_ONLY_PREFIXES.iter().any(|prefix| path.starts_with(prefix)) && path != "/admin/logout";
        let request = match method {
            Method::Get if is_read_only => Request::get(path, parameters),
            Method::Get => Request { retry: Retry::OnlyIfUnsent, ..Request::get(path, parameters) },
            Method::Post => Request::post(path, Payload::Parameters(parameters)),
        };
        self.transport.send(&request).await
    }
}

fn absolute_path(path: &str) -> String {
    if path.starts_with('/') { path.to_owned() } else { format!("/{path}") }
}

fn into_text(path: &str, raw: RawReply) -> Result<String, ClientError> {
    reply::check_status(&raw)?;
    String::from_utf8(raw.body).map_err(|_| ClientError::bad_reply(path, "invalid UTF-8"))
}

/// Builds a multipart file upload, and returns its content type and body. The file may contain secrets.
pub(crate) fn upload_body(
    parameters: &Parameters<'_>,
    file_name: &str,
    content: &[u8],
) -> Result<(String, Zeroizing<Vec<u8>>), ClientError> {
    let mut random = [0_u8; 16];
    getrandom::fill(&mut random).map_err(|_| ClientError::NoRandomness)?;
    let boundary = format!("tessera-{:032x}", u128::from_be_bytes(random));
    let bytes = Zeroizing::new(multipart(&boundary, parameters, file_name, content));
    Ok((format!("multipart/form-data; boundary={boundary}"), bytes))
}

/// Multipart form data (RFC 7578). Quotes and line breaks in names are percent-encoded, as in browsers.
fn multipart(boundary: &str, parameters: &Parameters<'_>, file_name: &str, content: &[u8]) -> Vec<u8> {
    let quoted = |name: &str| name.replace('"', "%22").replace('\r', "%0D").replace('\n', "%0A");
    let mut body = Vec::with_capacity(content.len().saturating_add(512));
    for (name, value) in parameters {
        let part = format!(
            "--{boundary}\r\nContent-Disposition: form-data; name=\"{}\"\r\n\r\n{value}\r\n",
            quoted(name)
        );
        body.extend_from_slice(part.as_bytes());
    }
    let head = format!(
        "--{boundary}\r\nContent-Disposition: form-data; name=\"file\"; filename=\"{}\"\r\n\
         Content-Type: application/octet-stream\r\n\r\n",
        quoted(file_name)
    );
    body.extend_from_slice(head.as_bytes());
    body.extend_from_slice(content);
    body.extend_from_slice(format!("\r\n--{boundary}--\r\n").as_bytes());
    body
}
