//! `remote`: OTPs verified by another server through LinOTP's HTTP API.
//!
//! If the PIN is checked locally, only the OTP is forwarded. Otherwise, the remote server receives and checks both.
//! Replay protection is left to the remote server.
//!
//! If a URL contains a password, the URLs are encrypted in the otherwise unused seed field, and the password is masked
//! in the token info.

use serde_json::{Value, json};

use crate::decide::pin::PinOtpSplit;
use crate::decision::facts::{Answer, Facts, ForwardedLogin, Question, RemoteReply, RemoteServer};
use crate::decision::upstream_reply::{is_success, reports_outage};
use crate::policy::value::OtpPinMode;
use crate::secret::url_password::{SECRET_MASK, UrlParts, mask_all};
use crate::secret::{Purpose, SealError};
use crate::settings::masking::{self, Syntax};
use crate::text::url::Url;
use crate::token::init::UpstreamParams;
use crate::token::prelude::*;

pub(super) struct Remote;

/// LinOTP's token info keys.
const SERVER: &str = "remote.server";
const PATH: &str = "remote.path";
const SERIAL: &str = "remote.serial";
const USER: &str = "remote.user";
const REALM: &str = "remote.realm";
const RES_CONF: &str = "remote.resConf";

/// `auth_info` has at most two entries: the PIN length and the OTP length.
const OTP_LENGTHS_MAX: usize = 2;

/// The default prompt, used if the remote server sends none.
const PROMPT: &str = "Remote Otp: ";
/// The default OTP length when the PIN is checked locally.
const DEFAULT_DIGITS: u32 = 6;

/// The protocol-specific parts of token types that delegate to a remote server.
pub(super) trait Upstream: Sync {
    /// The name of the type, and the prefix of its serials.
    const NAME_AND_PREFIX: (&'static str, &'static str);
    /// LinOTP's token info key for the "check the PIN locally" flag, and the flag's default value.
    const LOCAL_PIN_SETTING: (&'static str, bool);

    const PROFILE: Profile = Profile {
        ignores_whitespace: false,
        pin_triggers_challenge: true,
        ..Profile::new(
            Self::NAME_AND_PREFIX.0,
            Self::NAME_AND_PREFIX.0,
            Self::NAME_AND_PREFIX.1,
            LoginModes::Both,
        )
    };

    /// Stores the server settings. Returns whether to check the PIN locally, if the request specifies it.
    fn set_up(&self, request: &Init, draft: &mut TokenDraft) -> Result<Option<bool>, Refusal>;

    fn build_query(&self, attempt: &Attempt<'_>, checks_pin: bool) -> Result<Question, TokenError>;
}

impl<T: Upstream> TokenRules for T {
    fn profile(&self) -> &'static Profile {
        &T::PROFILE
    }

    fn enroll(&self, _: &mut Context<'_>, request: &Init, draft: &mut TokenDraft) -> Result<(), Stop> {
        draft.token.digits = request.otplen.unwrap_or(DEFAULT_DIGITS);
        let (key, default) = T::LOCAL_PIN_SETTING;
        let checks_pin = self.set_up(request, draft)?.unwrap_or(default);
        set(&mut draft.token.info, key, Some(if checks_pin { "1" } else { "0" }));
        Ok(())
    }

    fn checks_pin(&self, token: &TokenV1) -> bool {
        // Fall back to the default for invalid values.
        match token.info.get(T::LOCAL_PIN_SETTING.0) {
            Some(InfoValue::Text(text)) if !text.trim().is_empty() => text.trim() != "0",
            Some(InfoValue::Integer(number)) => *number != 0,
            Some(InfoValue::Text(_) | InfoValue::Json(_)) | None => T::LOCAL_PIN_SETTING.1,
        }
    }

    fn split<'p>(
        &self,
        token: &TokenV1,
        mode: OtpPinMode,
        prepend_pin: bool,
        submitted: &'p str,
    ) -> PinOtpSplit<'p> {
        let mode = if self.checks_pin(token) { mode } else { OtpPinMode::OnlyOtp };
        PinOtpSplit::by_mode(submitted, mode, token.digits, prepend_pin)
    }

    fn question(&self, attempt: &Attempt<'_>) -> Result<Option<Question>, TokenError> {
        if attempt.otp.is_empty() {
            return Ok(None);
        }
        self.build_query(attempt, self.checks_pin(attempt.token)).map(Some)
    }

    /// Interprets the remote server's reply. An unreachable server does not count as a failed attempt.
    fn verify(&self, attempt: &Attempt<'_>) -> Result<Verification, TokenError> {
        let reply = match attempt.answer {
            Some(Answer::Remote(reply)) => reply,
            Some(Answer::Unavailable(_)) => {
                return Err(TokenError::Unusable("the remote OTP server did not respond"));
            }
            _ => return Ok(Verification::WRONG),
        };
        let body = match reply {
            RemoteReply::Accepted => return Ok(Verification::Accepted(Proof::NO_COUNTER)),
            RemoteReply::Rejected => return Ok(Verification::WRONG),
            RemoteReply::Challenged { state, message } => {
                return Ok(relay_challenge(attempt, state, message));
            }
            RemoteReply::Http(body) => body,
        };
        let reply: Value = serde_json::from_str(body)
            .map_err(|_| TokenError::Unusable("the remote OTP server's reply is not JSON"))?;
        let text = |pointer: &str| reply.pointer(pointer).and_then(Value::as_str);
        match text("/detail/transactionid") {
            _ if is_success(&reply) => {
                Ok(Verification::Accepted(Proof { lengths: reported_lengths(&reply), ..Proof::NO_COUNTER }))
            }
            _ if reports_outage(&reply) => {
                Err(TokenError::Unusable("the remote OTP server failed to check the login"))
            }
            Some(id) => Ok(relay_challenge(attempt, id, text("/detail/message").unwrap_or_default())),
            None => Ok(Verification::WRONG),
        }
    }

    /// Issues a local challenge without involving the remote server.
    fn issue_challenge(&self, _: &mut Context<'_>, trigger: &Trigger<'_>) -> Result<NewChallenge, Stop> {
        let data = json!({ "serial": trigger.serial.as_str() }).to_string();
        Ok(NewChallenge { message: PROMPT.to_owned(), data, attributes: Vec::new() })
    }
}

impl Upstream for Remote {
    const NAME_AND_PREFIX: (&'static str, &'static str) = ("remote", "LSRE");
    const LOCAL_PIN_SETTING: (&'static str, bool) = ("remote.local_checkpin", true);

    fn set_up(&self, request: &Init, draft: &mut TokenDraft) -> Result<Option<bool>, Refusal> {
        let UpstreamParams { server, path, user, serial, realm, res_conf, checks_pin, .. } = &request.remote;
        let server = server.as_deref().ok_or(Refusal::MissingParameter(SERVER))?;
        let is_url = |url: &str| Url::parse(url).is_some_and(|url| url.is_http());
        if !split_server_list(server).all(is_url) || split_server_list(server).next().is_none() {
            return Err(Refusal::invalid(SERVER, text!(error_expected_one_or_more_space)));
        }
        if is_sealed(server) || masking::has_mask(server, Syntax::Text) {
            let problem = text!(error_url_contains_masked_password);
            return Err(Refusal::invalid(SERVER, problem));
        }
        // Discard the previous enrollment's password, so that it is never used with a different server.
        draft.token.seed = None;
        let masked = mask_all(server);
        if masked.is_some() {
            draft.seed = Some(SecretText::from(server));
        }
        let info = &mut draft.token.info;
        set(info, SERVER, Some(masked.as_deref().unwrap_or(server)));
        for (key, value) in
            [(PATH, path), (SERIAL, serial), (USER, user), (REALM, realm), (RES_CONF, res_conf)]
        {
            set(info, key, value.as_deref());
        }
        Ok(*checks_pin)
    }

    fn build_query(&self, attempt: &Attempt<'_>, checks_pin: bool) -> Result<Question, TokenError> {
        let info = &attempt.token.info;
        let text = |key| token_info::text(info, key);
        let server = decrypted_server_urls(attempt.keyring, attempt.serial, attempt.token)?
            .ok_or(TokenError::Unusable("remote.server is missing"))?;
        let mut parameters: Vec<(String, String)> = Vec::new();
        let mut add = |name: &str, value: Option<&str>| {
            parameters.extend(value.map(|value| (name.to_owned(), value.to_owned())));
        };
        let (user, path) = match (text(SERIAL), text(USER), attempt.login) {
            (Some(serial), ..) => {
                add("serial", Some(serial));
                ("", "/validate/check_s")
            }
            (None, Some(user), _) => {
                add("realm", text(REALM));
                add("resConf", text(RES_CONF));
                (user, "/validate/check")
            }
            // For this case, the `server` setting is already a complete URL, so no path is appended.
            (None, None, Some((login, realm))) => {
                add("realm", Some(realm));
                (login, "")
            }
            (None, None, None) => return Err(TokenError::Unusable("the token has no remote user or serial")),
        };
        let transaction = remote_transaction_id(attempt);
        add("state", transaction.as_deref());
        if !checks_pin {
            // Only the remote server knows where the PIN ends and the OTP begins.
            add("auth_info", Some("true"));
        }
        let servers = endpoints(server.expose(), text(PATH).unwrap_or(path), attempt.settings);
        let login = ForwardedLogin {
            client: attempt.caller.upstream_address(),
            user: user.to_owned(),
            pass: SecretText::from(attempt.otp),
            transaction,
            parameters,
            timeout_seconds: None,
            http: Default::default(),
        };
        Ok(Question::ForwardLogin { servers, login: Box::new(login) })
    }
}

/// Returns true if the passwords in these URLs are masked.
fn is_sealed(urls: &str) -> bool {
    split_server_list(urls).filter_map(UrlParts::parse).any(|parts| parts.password == Some(SECRET_MASK))
}

/// Returns the server URLs, including their decrypted passwords.
fn decrypted_server_urls(
    keyring: &Keyring,
    serial: &Serial,
    token: &TokenV1,
) -> Result<Option<SecretText>, TokenError> {
    let Some(masked) = token_info::text(&token.info, SERVER) else { return Ok(None) };
    if !is_sealed(masked) {
        return Ok(Some(SecretText::from(masked)));
    }
    let urls = seed_text(keyring, serial, token)?;
    Ok(Some(SecretText::new(String::from_utf8_lossy(&urls).into_owned())))
}

/// Encrypts URL passwords that are stored in plaintext. Returns `None` if there are none.
pub fn with_sealed_server(
    keyring: &Keyring,
    serial: &Serial,
    token: &TokenV1,
    nonce: [u8; 12],
) -> Result<Option<TokenV1>, SealError> {
    let server = token_info::text(&token.info, SERVER).filter(|urls| !is_sealed(urls));
    let Some(server) = server.filter(|_| token.token_type == TokenType::Remote) else { return Ok(None) };
    let Some(masked) = mask_all(server) else { return Ok(None) };
    let seed = keyring.seal(Purpose::Seed, serial.as_str(), server.as_bytes(), nonce)?;
    let mut token = TokenV1 { seed: Some(seed), ..token.clone() };
    set(&mut token.info, SERVER, Some(&masked));
    Ok(Some(token))
}

/// Masks the secrets in URLs that are not encrypted.
pub(crate) fn mask(info: &mut TokenInfo) {
    if let Some(masked) = token_info::text(info, SERVER).map(|urls| masking::mask(urls, Syntax::Text)) {
        set(info, SERVER, Some(&masked));
    }
}

fn endpoints(server: &str, path: &str, settings: &Settings) -> Vec<RemoteServer> {
    let verify_tls = settings.verifies_remote_certificates();
    let all = split_server_list(server).map(|base| {
        let base = if path.is_empty() { base } else { base.trim_end_matches('/') };
        RemoteServer::Http { url: format!("{base}{path}"), verify_tls }
    });
    all.collect()
}

/// Builds the query that checks whether an unassigned token belongs to this user, by forwarding the login and the
/// entire input (policy `autoassignment_forward`).
pub(crate) fn autoassignment_query(
    (serial, token): (&Serial, &TokenV1),
    facts: &Facts<'_>,
    settings: &Settings,
    login: &str,
    submitted: &SecretText,
) -> Option<Question> {
    let server = decrypted_server_urls(facts.keyring, serial, token).ok()??;
    let path = token_info::text(&token.info, PATH).unwrap_or("/validate/check");
    let servers = endpoints(server.expose(), path, settings);
    let realm = token_info::text(&token.info, REALM).map(|realm| ("realm".to_owned(), realm.to_owned()));
    let login = ForwardedLogin {
        client: facts.caller.upstream_address(),
        user: login.to_owned(),
        pass: submitted.clone(),
        transaction: None,
        parameters: realm.into_iter().collect(),
        timeout_seconds: None,
        http: Default::default(),
    };
    Some(Question::ForwardLogin { servers, login: Box::new(login) })
}

/// Returns true if the remote server accepted the login.
pub(crate) fn is_accepted(answer: &Answer) -> bool {
    let Answer::Remote(RemoteReply::Http(body)) = answer else { return false };
    serde_json::from_str::<Value>(body).is_ok_and(|reply| is_success(&reply))
}

/// Parses the PIN and OTP lengths that the remote server reports in `detail.auth_info`.
fn reported_lengths(reply: &Value) -> Option<Vec<(String, u32)>> {
    let pairs = reply.pointer("/detail/auth_info")?.as_array()?;
    let pair = |pair: &Value| {
        let length = u32::try_from(pair.get(1)?.as_u64()?).ok()?;
        Some((pair.get(0)?.as_str()?.to_owned(), length))
    };
    pairs.iter().take(OTP_LENGTHS_MAX).map(pair).collect()
}

fn split_server_list(text: &str) -> impl Iterator<Item = &str> {
    text.split([' ', ',']).filter(|url| !url.is_empty())
}

/// Sets or removes an entry, so that re-enrollment leaves no stale values.
pub(super) fn set(info: &mut TokenInfo, key: &str, value: Option<&str>) {
    match value {
        Some(value) => info.insert(key.into(), InfoValue::Text(value.into())),
        None => info.remove(key),
    };
}

/// Wraps the remote server's challenge in a local one.
fn relay_challenge(attempt: &Attempt<'_>, transaction: &str, message: &str) -> Verification {
    let reply = json!({ "transactionid": transaction, "message": message });
    let data = json!({ "serial": attempt.serial.as_str(), "remote_reply": reply }).to_string();
    let message = if message.is_empty() { PROMPT } else { message }.to_owned();
    Verification::Challenged(NewChallenge { message, data, attributes: Vec::new() })
}

/// Returns the remote transaction ID, if the remote server issued the challenge.
pub(super) fn remote_transaction_id(attempt: &Attempt<'_>) -> Option<String> {
    let data: Value = serde_json::from_str(attempt.challenge?.data).ok()?;
    data.pointer("/remote_reply/transactionid").and_then(Value::as_str).map(str::to_owned)
}
