//! [`Call`]: a request as its handler sees it, free of cookies, statuses and metrics.

mod selfservice;

use std::future::Future;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use http::header::HeaderMap;
use tessera_core::context;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::rights::selection::{ChangesTokens, InParts, Selection};
use tessera_core::facts::Caller;
use tessera_node::telemetry::request_span;
use tessera_node::{Pinned, RunError};
use tracing::Instrument as _;

use crate::auth::session::Session;
use crate::endpoint::Access;
use crate::error::Failure;
use crate::guard::{LimitState, guarded};
use crate::page::PageRequest;
use crate::params::{Params, user_params};
use crate::state::Shared;
use crate::timeout::RequestTimeout;
use crate::user_session::UserCookie;

/// How long a part of a change of very many tokens is retried; a change of the leader takes about a second.
const BATCH_TIMEOUT: Duration = Duration::from_secs(10);
/// The pause between two attempts.
const BATCH_RETRY_DELAY: Duration = Duration::from_millis(200);

/// A request on its way through a handler.
pub struct Call {
    pub shared: Arc<Shared>,
    pub params: Params,
    pub headers: HeaderMap,
    /// The other end of the connection, which may be a proxy.
    pub peer: IpAddr,
    pub caller: Caller,
    /// The session, on calls of administrators.
    pub session: Option<Session>,
    /// The cookie, on calls of the self-service.
    pub user_cookie: Option<UserCookie>,
    pub access: Access,
    /// The path elements named by the route.
    pub path: Vec<(String, String)>,
    /// `Idempotency-Key`: the client may repeat the request.
    pub idempotency_key: Option<String>,
    /// Whom the request turns out to be about.
    pub(crate) limit_state: Arc<LimitState>,
    /// Who looks at the reply, if it is a page.
    pub page_request: PageRequest,
    pub timeout: Arc<RequestTimeout>,
}

impl Call {
    /// The request is about to wait for a person for so long, which does not count against its time limit.
    pub fn extend_timeout(&self, longest: Duration) {
        self.timeout.grant(longest);
    }

    /// Runs a request on the node.
    pub fn run<R: context::Request>(&self, request: R) -> impl Future<Output = Result<R::Reply, Failure>> {
        debug_assert!(
            self.page_request.address.is_empty() || !self.caller.action.starts_with("manage/"),
            "a page has to name what it does"
        );
        self.run_by(&self.caller, request)
    }

    /// The same under the name of the call that does only this. Pages do several things under one address, and the audit trail
    /// has to tell them apart.
    pub async fn run_as<R: context::Request>(&self, action: &str, request: R) -> Result<R::Reply, Failure> {
        self.run_by(&Caller { action: action.to_owned(), ..self.caller.clone() }, request).await
    }

    /// The same for code that pages share with a call.
    pub fn audited_as(mut self, action: &str) -> Self {
        action.clone_into(&mut self.caller.action);
        self
    }

    async fn run_by<R: context::Request>(&self, caller: &Caller, request: R) -> Result<R::Reply, Failure> {
        debug_assert!(
            self.access.covers(R::RIGHT),
            "the route table names another right: {}",
            self.caller.action
        );
        let reply =
            guarded::run(&self.shared, &self.limit_state, request, caller).await.map_err(Failure::Run)?;
        reply.map_err(|refusal| Failure::Refused { refusal, id: 1 })
    }

    /// Changes the tokens that the parameters select. Very many are changed in successive transactions, which go on even if the
    /// client disconnects.
    pub async fn run_selected<R>(
        self,
        request: impl Fn(Selection) -> R + Send + Sync + 'static,
    ) -> Result<Vec<R::Reply>, Failure>
    where
        R: ChangesTokens + 'static,
        R::Reply: 'static,
    {
        let selection = self.selection();
        let whole = request(selection.clone());
        if !selection.has_wild_card() {
            return Ok(vec![self.run(whole).await?]);
        }
        let parts = self.run(InParts { selection, actions: whole.actions() }).await?;
        let running = async move {
            let mut replies = Vec::new();
            for part in parts {
                replies.push(self.run_part(|| request(part.clone())).await?);
            }
            Ok(replies)
        };
        let ended = tokio::spawn(running.instrument(request_span())).await;
        ended.unwrap_or(Err(Failure::Run(RunError::Unavailable)))
    }

    /// Retries what a busy cluster has not carried out. All these changes can be repeated.
    async fn run_part<R: context::Request>(
        &self,
        request: impl Fn() -> R + Send + Sync,
    ) -> Result<R::Reply, Failure> {
        let deadline = Instant::now() + BATCH_TIMEOUT;
        loop {
            match self.run(request()).await {
                Err(Failure::Run(problem))
                    if !matches!(problem, RunError::Defect(_)) && Instant::now() < deadline =>
                {
                    tokio::time::sleep(BATCH_RETRY_DELAY).await;
                }
                ended => return ended,
            }
        }
    }

    /// Runs a request for a list whose remainder is built while it is sent.
    pub async fn run_list<R: context::Request>(&self, request: R) -> Result<(R::Reply, Pinned), Failure> {
        debug_assert!(
            self.access.covers(R::RIGHT),
            "the route table names another right: {}",
            self.caller.action
        );
        debug_assert!(self.access.is_administrative(), "this path has no limit on writes");
        let listed = self.shared.node.run_list(request, self.caller.clone()).await;
        let (reply, pinned) = listed.map_err(Failure::Run)?;
        Ok((reply.map_err(|refusal| Failure::Refused { refusal, id: 1 })?, pinned))
    }

    /// The decoded path element that the route calls `{name}`.
    pub fn at(&self, name: &str) -> &str {
        debug_assert!(self.params.is_described(name), "{name} is read from the path and not described");
        self.path.iter().find(|(known, _)| known == name).map_or("", |(_, text)| text)
    }

    /// The user the request names.
    pub fn user(&self) -> UserParams {
        user_params(&self.params)
    }

    /// The user in the row of a request that is refused unread. Users must not write into the history of others.
    pub(crate) fn audited_user(&self) -> UserParams {
        if matches!(self.access, Access::User) { UserParams::default() } else { self.user() }
    }

    /// The tokens the request names.
    pub fn selection(&self) -> Selection {
        Selection { serial: self.params.owned("serial"), user: self.user(), ..Selection::default() }
    }
}
