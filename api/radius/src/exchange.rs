//! Processes a RADIUS request and builds its reply.

use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};
use tessera_api_http::metrics::drop_reason::DropReason;
use tessera_api_http::reply::{ReplyOutcome, Unserved};
use tessera_api_http::throttle::{self, LimitState, RejectionDelay, guarded};
use tessera_core::algo::chap::{self, ChapResponse};
use tessera_core::algo::radius::dictionary::{
    CALLING_STATION_ID, EAP_MESSAGE, ERROR_CAUSE, MESSAGE_AUTHENTICATOR, NAS_IDENTIFIER, NAS_IP_ADDRESS,
    NAS_IPV6_ADDRESS, PROXY_STATE, REPLY_MESSAGE, STATE, USER_NAME, USER_PASSWORD,
};
use tessera_core::algo::radius::reply_attribute::ReplyAttribute;
use tessera_core::algo::radius::{
    ACCESS_ACCEPT, ACCESS_CHALLENGE, ACCESS_REJECT, Packet, PacketBuilder, VALUE_MAX,
};
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::login::radius::{ACTION, RadiusAnswer, RadiusLogin};
use tessera_core::decide::login::validate::Verdict;
use tessera_core::decision::facts::Caller;
use tessera_core::record::EntryPoint;
use tessera_core::secret::{SecretText, hmac_sha256};
use tessera_core::text::charset::decode_utf8_or_windows_1252;
use tessera_node::{Cause, RunError};

use crate::accounting::acknowledge;
use crate::admission::{AdmittedRequest, Service};

/// The EAP Failure packet code (RFC 3748 section 4.2).
const EAP_FAILURE: u8 = 4;
/// A value of Error-Cause (RFC 5176 section 3.5).
const UNSUPPORTED_EXTENSION: u32 = 406;

impl AdmittedRequest {
    /// Returns the encoded reply, or `None` if the node is busy or the cluster is unavailable.
    pub(crate) async fn reply(&self) -> Option<Vec<u8>> {
        let (packet, shared) = (Packet::read(&self.bytes)?, &self.server.shared);
        match self.service {
            Service::Login => self.log_in(packet).await,
            Service::UnknownNas => {
                self.server.record_drop(DropReason::UnknownNasIdentifier, self.peer);
                Some(self.start_reply(ACCESS_REJECT, &packet)?.finish())
            }
            Service::Accounting | Service::RecordedAccounting => acknowledge(self, &packet).await,
            Service::HealthCheck { reply_code } => {
                shared.node.readiness().ok()?;
                Some(self.start_reply(reply_code, &packet)?.finish())
            }
            Service::Unsupported { reply_code } => {
                let mut reply = self.start_reply(reply_code, &packet)?;
                reply.add(ERROR_CAUSE, &UNSUPPORTED_EXTENSION.to_be_bytes()).ok()?;
                Some(reply.finish())
            }
        }
    }

    async fn log_in(&self, packet: Packet<'_>) -> Option<Vec<u8>> {
        let shared = &self.server.shared;
        let (begin, _in_flight) = (Instant::now(), shared.metrics.track_in_flight());
        let answer = self.answer_with_limits(self.parse_login(&packet)).await;
        self.server.metrics.observe(outcome(&answer), begin.elapsed());
        let reply = self.encode_reply(&packet, &answer.inspect_err(|error| self.report(error)).ok()?);
        if reply.is_none() {
            tracing::warn!(gateway = %self.client, "dropped a reply that exceeds the RADIUS size limit");
        }
        reply
    }

    pub(crate) fn report(&self, error: &RunError) {
        if let Some(unserved) = Unserved::of(error) {
            self.server.shared.report(unserved);
        }
    }

    fn parse_login(&self, packet: &Packet<'_>) -> RadiusLogin {
        let non_empty = |kind| packet.get(kind).filter(|value| !value.is_empty()).map(decode_text);
        // The deduplication key omits the port and identifier, which may change when the client retries on another
        // node. It includes the attributes in case the client reuses authenticators.
        let mut key = Sha256::new().chain_update(packet.authenticator).chain_update(self.client.as_str());
        for value in [USER_NAME, USER_PASSWORD, STATE].map(|kind| packet.get(kind).unwrap_or_default()) {
            key.update(u8::try_from(value.len()).unwrap_or(u8::MAX).to_be_bytes());
            key.update(value);
        }
        let chap = ChapResponse::read(packet).map(Box::new);
        if let Some(response) = &chap {
            // Mix in the shared secret. Otherwise an attacker could use the stored key to brute-force the credential
            // offline.
            key.update(hmac_sha256(&self.secret, &[&response.to_bytes()]));
        }
        RadiusLogin {
            radius_client: self.client.to_string(),
            user: non_empty(USER_NAME).unwrap_or_default(),
            password: packet.password(&self.secret).map(|password| SecretText::new(decode_text(&password))),
            chap,
            is_push_only: is_push_only(packet),
            follows_wait: false,
            is_password_too_long: packet.is_password_too_long(),
            state: non_empty(STATE),
            calling_station: packet
                .calling_station(non_empty(CALLING_STATION_ID).filter(|station| !station.trim().is_empty())),
            nas_identifier: packet.get_text(NAS_IDENTIFIER),
            nas_addresses: [
                packet.get(NAS_IP_ADDRESS).and_then(|value| <[u8; 4]>::try_from(value).ok()).map(Into::into),
                packet
                    .get(NAS_IPV6_ADDRESS)
                    .and_then(|value| <[u8; 16]>::try_from(value).ok())
                    .map(Into::into),
            ],
            idempotency_key: Some(HEXLOWER.encode(&key.finalize())),
        }
    }

    /// Applies the rate limits. A throttled user gets an Access-Reject, because a dropped packet would make the client
    /// mark this server as down for all users.
    async fn answer_with_limits(&self, login: RadiusLogin) -> Result<RadiusAnswer, RunError> {
        let shared = &self.server.shared;
        let user = UserParams {
            realm: self.realm.as_ref().map(ToString::to_string),
            ..UserParams::login(&login.user)
        };
        let caller = self.caller(ACTION);
        let begin = || {
            let networks = shared.failure_limiter.client_keys(&caller.client);
            let mut keys = shared.failure_limiter.radius_keys(&networks, &user, &shared.node.configuration());
            let station = login.calling_station.as_deref();
            throttle::use_familiar_limit(shared, &mut keys, &caller, EntryPoint::Radius, station);
            (LimitState::new(networks, &keys), keys)
        };
        let admission = tokio::time::timeout(shared.settings.request_timeout, throttle::admit(shared, begin));
        let ControlFlow::Continue((limit_state, keys)) =
            admission.await.map_err(|_| RunError::Busy(Cause::Contention))?
        else {
            return Ok(RadiusAnswer::Reject);
        };
        let password_bytes = login.password.as_ref().map_or(0, |submitted| submitted.expose().len());
        limit_state.set_arrival(Some(self.arrived));
        limit_state.delay_rejection(RejectionDelay::for_user(password_bytes));
        let answer = self.answer(login, &caller, &limit_state).await;
        throttle::record_outcome(shared, keys, &limit_state, outcome(&answer));
        limit_state.wait_before_reply(shared, outcome(&answer)).await;
        answer
    }

    async fn answer(
        &self,
        login: RadiusLogin,
        caller: &Caller,
        limit_state: &LimitState,
    ) -> Result<RadiusAnswer, RunError> {
        let verdict = self.decide(login.clone(), caller, limit_state).await?;
        let Some((token, seconds)) = verdict.pending_push() else { return Ok(verdict.into()) };
        let challenge = &token.transaction_id;
        limit_state.release();
        // Decide again even if the push was not confirmed, so that the rejection is committed too: a retransmission may
        // be waiting on another node and must get the same result.
        self.server.shared.node.wait_for_confirmation(challenge, Duration::from_secs(seconds)).await?;
        let last = self.decide(login.into_push_follow_up(challenge), caller, limit_state).await?;
        Ok(last.into())
    }

    async fn decide(
        &self,
        request: RadiusLogin,
        caller: &Caller,
        limit_state: &LimitState,
    ) -> Result<Verdict, RunError> {
        Ok(guarded::run(&self.server.shared, limit_state, request, caller).await?.unwrap_or_default())
    }

    fn encode_reply(&self, request: &Packet<'_>, answer: &RadiusAnswer) -> Option<Vec<u8>> {
        let code = match answer {
            RadiusAnswer::Accept(_) | RadiusAnswer::AcceptMsChap(..) => ACCESS_ACCEPT,
            RadiusAnswer::Reject => ACCESS_REJECT,
            RadiusAnswer::Challenge { .. } => ACCESS_CHALLENGE,
        };
        let mut reply = PacketBuilder::new(code, request.identifier, request.authenticator, &self.secret);
        if let RadiusAnswer::AcceptMsChap(_, session) = answer {
            chap::add_success(&mut reply, session, &request.authenticator, &self.secret).ok()?;
        }
        match answer {
            RadiusAnswer::Accept(attributes) | RadiusAnswer::AcceptMsChap(attributes, _) => {
                for (name, text) in attributes {
                    let (kind, value) = ReplyAttribute::find(name)?.encode(text).ok()?;
                    reply.add(kind, &value).ok()?;
                }
            }
            RadiusAnswer::Reject => {
                chap::add_failure(&mut reply, request).ok()?;
                if let Some([_, identifier, ..]) = request.get(EAP_MESSAGE) {
                    reply.add(EAP_MESSAGE, &[EAP_FAILURE, *identifier, 0, 4]).ok()?;
                }
            }
            RadiusAnswer::Challenge { state, prompt } => {
                reply.add(STATE, state.as_bytes()).ok()?;
                let mut rest = prompt.as_str();
                while !rest.is_empty() {
                    let (chunk, tail) = rest.split_at(rest.floor_char_boundary(VALUE_MAX));
                    reply.add(REPLY_MESSAGE, chunk.as_bytes()).ok()?;
                    rest = tail;
                }
            }
        }
        request.get_all(PROXY_STATE).try_for_each(|state| reply.add(PROXY_STATE, state)).ok()?;
        Some(reply.finish())
    }
}

/// Returns true if an admitted request carries no credential at all. It must be signed even if the client may send
/// unsigned requests, because nothing else in it depends on the shared secret.
fn is_push_only(packet: &Packet<'_>) -> bool {
    packet.get(MESSAGE_AUTHENTICATOR).is_some()
        && [USER_PASSWORD, EAP_MESSAGE, STATE].into_iter().all(|kind| packet.get(kind).is_none())
        && !chap::is_attempted(packet)
}

const fn outcome(answer: &Result<RadiusAnswer, RunError>) -> ReplyOutcome {
    match answer {
        Ok(RadiusAnswer::Accept(_) | RadiusAnswer::AcceptMsChap(..)) => ReplyOutcome::Ok,
        Ok(RadiusAnswer::Reject | RadiusAnswer::Challenge { .. }) => ReplyOutcome::Rejected,
        Err(_) => ReplyOutcome::Unavailable,
    }
}

/// Decodes UTF-8, falling back to Windows-1252 like the HTTP API. Strips the NUL terminator that some devices send.
fn decode_text(bytes: &[u8]) -> String {
    let bytes = bytes.strip_suffix(&[0]).unwrap_or(bytes);
    decode_utf8_or_windows_1252(bytes)
}
