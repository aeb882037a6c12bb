//! `radius`: like `remote`, but OTPs are verified by a RADIUS server.

use data_encoding::HEXLOWER;

use super::remote::{Upstream, remote_transaction_id, set};
use crate::decision::facts::{ForwardedLogin, Question, RemoteServer};
use crate::local_host::needs_signed_replies;
use crate::policy::forward_server::host_and_port;
use crate::token::init::UpstreamParams;
use crate::token::prelude::*;

pub(super) struct Radius;

/// LinOTP's token info keys.
const SERVER: &str = "radius.server";
const USER: &str = "radius.user";
const SECRET: &str = "radius.secret";
/// The token info key that waives the Message-Authenticator of replies if it is 1.
pub const ALLOW_UNSIGNED: &str = "radius.allow_unsigned";

impl Upstream for Radius {
    const NAME_AND_PREFIX: (&'static str, &'static str) = ("radius", "LSRA");
    const LOCAL_PIN_SETTING: (&'static str, bool) = ("radius.local_checkpin", false);

    /// The shared secret is hex-encoded and stored as the seed.
    fn set_up(&self, request: &Init, draft: &mut TokenDraft) -> Result<Option<bool>, Refusal> {
        let UpstreamParams { server, user, secret, checks_pin, allows_unsigned, .. } = &request.radius;
        let server = server.as_deref().ok_or(Refusal::MissingParameter(SERVER))?;
        let user = user.as_deref().ok_or(Refusal::MissingParameter(USER))?;
        let secret = secret.as_ref().ok_or(Refusal::MissingParameter(SECRET))?;
        if host_and_port(server).is_none() {
            return Err(Refusal::invalid(SERVER, text!(error_expected_host_or_host)));
        }
        let info = &mut draft.token.info;
        if allows_unsigned.is_some() || token_info::text(info, SERVER) != Some(server) {
            set(info, ALLOW_UNSIGNED, allows_unsigned.map(|is_allowed| if is_allowed { "1" } else { "0" }));
        }
        set(info, SERVER, Some(server));
        set(info, USER, Some(user));
        draft.seed = Some(SecretText::new(HEXLOWER.encode(secret.expose().as_bytes())));
        Ok(*checks_pin)
    }

    fn build_query(&self, attempt: &Attempt<'_>, _: bool) -> Result<Question, TokenError> {
        let text = |key| token_info::text(&attempt.token.info, key).filter(|text| !text.is_empty());
        let server = text(SERVER).and_then(host_and_port);
        let (Some((host, port)), Some(user)) = (server, text(USER)) else {
            return Err(TokenError::Unusable("radius.server or radius.user is missing"));
        };
        let seed = seed_text(attempt.keyring, attempt.serial, attempt.token)?;
        let secret = HEXLOWER.decode(&seed).ok().and_then(|secret| String::from_utf8(secret).ok());
        let secret = secret.ok_or(TokenError::Unusable("radius.secret cannot be read"))?;
        let nas_identifier = attempt.settings.radius_nas_identifier().to_owned();
        let login = ForwardedLogin {
            client: attempt.caller.upstream_address(),
            user: user.to_owned(),
            pass: SecretText::from(attempt.otp),
            transaction: remote_transaction_id(attempt),
            parameters: Vec::new(),
            timeout_seconds: None,
            http: Default::default(),
        };
        let must_sign = needs_signed_replies(&host, text(ALLOW_UNSIGNED).map(|flag| flag == "1"));
        let secret = SecretText::new(secret);
        let server = RemoteServer::Radius {
            host,
            port,
            secret,
            nas_identifier,
            require_message_authenticator: must_sign,
        };
        Ok(Question::ForwardLogin { servers: vec![server], login: Box::new(login) })
    }
}
