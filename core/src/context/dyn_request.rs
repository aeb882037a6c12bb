//! Type-erased requests.
//!
//! There are some 200 request types. Code that is generic over them is compiled once per type and calling crate, which
//! for a few `async fn`s adds up to minutes. So callers erase the type first, and recover the reply last.

use super::{Context, Request};
use crate::decision::{Defect, Refusal, Stop};
use crate::policy::catalogue::access::SystemRight;
use crate::user::TransactionId;

/// The properties that a [`Request`] declares.
#[derive(Clone, Copy, Debug)]
pub struct RequestMeta {
    pub right: Option<SystemRight>,
    pub is_audited: bool,
    pub is_conversion: bool,
    pub needs_read_barrier: bool,
    pub needs_long_timeout: bool,
    pub questions_max: usize,
}

/// A [`Request`] that stores its reply instead of returning it.
///
/// No method has a default, so that a wrapper cannot forget to forward one.
pub trait DynRequest: Send {
    fn meta(&self) -> RequestMeta;
    fn queue_key(&self) -> Option<String>;
    fn decide(&mut self, cx: &mut Context<'_>) -> Result<(), Stop>;
    fn on_delivery_failure(&mut self, challenge: &TransactionId);
}

/// A request, and the reply from its most recent evaluation.
#[expect(missing_debug_implementations, reason = "requests and replies contain secrets")]
pub struct PendingReply<'a, R: Request> {
    request: &'a R,
    reply: Option<R::Reply>,
}

impl<'a, R: Request> PendingReply<'a, R> {
    pub const fn new(request: &'a R) -> Self {
        Self { request, reply: None }
    }

    /// Returns the reply. Call this only if the decision was not a refusal, which can come after the evaluation.
    ///
    /// # Errors
    /// Fails if the decision did not come from this request.
    pub fn into_reply(self) -> Result<R::Reply, Defect> {
        self.reply.ok_or(Defect::NoReply)
    }

    /// Returns the decision's refusal, or else the reply.
    ///
    /// # Errors
    /// See [`Self::into_reply`].
    pub fn finish(self, decision: Result<(), Refusal>) -> Result<Result<R::Reply, Refusal>, Defect> {
        match decision {
            Ok(()) => self.into_reply().map(Ok),
            Err(refusal) => Ok(Err(refusal)),
        }
    }
}

impl<R: Request> DynRequest for PendingReply<'_, R> {
    fn meta(&self) -> RequestMeta {
        RequestMeta {
            right: R::REQUIRED_RIGHT,
            is_audited: R::AUDITED,
            is_conversion: R::IS_CONVERSION,
            needs_read_barrier: R::NEEDS_READ_BARRIER,
            needs_long_timeout: self.request.needs_long_timeout(),
            questions_max: R::QUESTIONS_MAX,
        }
    }

    fn queue_key(&self) -> Option<String> {
        self.request.queue_key()
    }

    fn decide(&mut self, cx: &mut Context<'_>) -> Result<(), Stop> {
        // Drop the previous reply first: it may be a long list.
        self.reply = None;
        self.reply = Some(self.request.decide(cx)?);
        Ok(())
    }

    fn on_delivery_failure(&mut self, challenge: &TransactionId) {
        if let Some(reply) = self.reply.take() {
            self.reply = Some(R::on_delivery_failure(reply, challenge));
        }
    }
}
