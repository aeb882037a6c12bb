//! Requests from phone apps: pairing, push responses, and the privacyIDEA Authenticator's other calls.

use std::collections::BTreeMap;

use super::attempt::{Login, check_tokens, detail};
use crate::algo::phone::{Paired, Unfit, partition_of};
use crate::audit::reason::FailureReason;
use crate::context::{Context, Request};
use crate::decide::authentication::AuthContext;
use crate::decide::challenge::origin::Responder;
use crate::decide::challenge::{self, StoredChallenge};
use crate::decide::rights::selection::note_tokens;
use crate::decision::{Refusal, Stop, required};
use crate::record::{EntryPoint, TokenType, TokenV1};
use crate::secret::SecretText;
use crate::token::phone::pairing::{self, known_key};
use crate::token::push::{Asked, Enrolling, Phone, Word, listed, may_poll};
use crate::user::{Serial, TransactionId};
use std::sync::Arc;

/// `validate/pair`: a phone sends its key, for `qr` and for `push` with LinOTP's app.
#[derive(Clone, Debug, Default)]
pub struct Pair {
    /// `pairing_response`.
    pub response: Option<String>,
}

impl Request for Pair {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let response = required(self.response.as_deref(), "pairing_response")?;
        let refuse = |problem: Unfit| Stop::from(Refusal::Other(problem.to_string()));
        let partition = partition_of(response).map_err(refuse)?;
        let key = known_key(cx, partition)?.ok_or_else(|| refuse(Unfit::Sealed))?;
        let paired = Paired::open(response, &key).map_err(refuse)?;
        let serial = Serial::from(paired.serial.as_str());
        let wanted = match paired.kind {
            crate::algo::phone::Kind::Qr => TokenType::Qr,
            crate::algo::phone::Kind::Push => TokenType::Push,
        };
        let now = cx.facts.now;
        let token = cx
            .view
            .token(&serial)
            .filter(|token| token.token_type == wanted && pairing::accepts(token, partition, now));
        // Return the same error in every case, to prevent serial enumeration.
        let Some(token) = token else {
            cx.note("the token does not exist, has a different pairing URL, or its pairing has expired");
            return Err(Refusal::UnknownSerial(serial.to_string()).into());
        };
        note_tokens(cx, std::slice::from_ref(&serial))?;
        let changed = wanted.rules().pair(cx, &token, &paired)?;
        cx.view.put_token(&serial, changed);
        cx.audit.success = true;
        Ok(())
    }
}

/// `validate/accept_transaction` and `reject_transaction`: a push response from LinOTP's app. Replies true if the
/// signature is valid.
#[derive(Clone, Debug, Default)]
pub struct Decide {
    /// `transactionid`.
    pub transaction_id: Option<String>,
    pub signature: Option<String>,
    /// Whether the user approved the login.
    pub accepts: bool,
}

impl Request for Decide {
    type Reply = bool;

    fn lane(&self) -> Option<String> {
        self.transaction_id.as_ref().map(|id| format!("t\0{id}"))
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        let wanted = required(self.transaction_id.as_deref(), "transactionid")?;
        let signature = Some(required(self.signature.as_deref(), "signature")?.to_owned());
        let word = match self.accepts {
            true => Word { accept: signature, ..Word::default() },
            false => Word { reject: signature, ..Word::default() },
        };
        let found = challenge::of_transaction(cx, wanted);
        let mut asked = found.iter().filter(|found| {
            let token = cx.view.token(&found.record.serial);
            found.record.open && token.is_some_and(|token| token.token_type == TokenType::Push)
        });
        let (Some(found), None) = (asked.next(), asked.next()) else {
            cx.note_failure_with(FailureReason::UnknownTransaction, wanted);
            return Ok(false);
        };
        let (id, serial) = (found.id.clone(), found.record.serial.clone());
        let is_right = answer(cx, &id, &serial, &word)?;
        let (name, result) = (if self.accepts { "accept" } else { "reject" }, is_right);
        cx.note(&format!("{name}: {result}"));
        Ok(is_right)
    }
}

/// Verifies a push response like any other challenge response.
fn answer(cx: &mut Context<'_>, id: &TransactionId, serial: &Serial, word: &Word) -> Result<bool, Stop> {
    let submitted = SecretText::new(serde_json::to_string(word).unwrap_or_default());
    let auth = AuthContext::direct(cx, EntryPoint::Validate, None);
    let login =
        Login { transaction: Some(id.as_str()), responder: Responder::Phone, ..Login::new(auth, &submitted) };
    let verdict = check_tokens(cx, login, std::slice::from_ref(serial))?;
    Ok(verdict.accepted || verdict.declined)
}

/// Registers the public key of a phone running the privacyIDEA Authenticator.
#[derive(Clone, Debug, Default)]
pub struct EnrolPhone {
    pub serial: String,
    /// `enrollment_credential`.
    pub credential: SecretText,
    /// `pubkey`.
    pub public_key: String,
}

impl Request for EnrolPhone {
    /// The server's public key.
    type Reply = String;

    fn decide(&self, cx: &mut Context<'_>) -> Result<String, Stop> {
        let serial = Serial::from(self.serial.as_str());
        // Return the same error in every case, to prevent serial enumeration.
        let refused = || Stop::from(Refusal::Other("invalid or expired enrollment credential".to_owned()));
        let token = cx.view.token(&serial).filter(|token| token.token_type == TokenType::Push);
        let token = token.ok_or_else(refused)?;
        let phone = Enrolling { credential: self.credential.expose(), public_key: &self.public_key };
        let (changed, server) = phone.pair(cx, &token)?.ok_or_else(refused)?;
        note_tokens(cx, std::slice::from_ref(&serial))?;
        cx.view.put_token(&serial, changed);
        cx.audit.success = true;
        Ok(server)
    }
}

/// Allowed clock skew when a phone polls.
const POLL_SECONDS: u64 = 60;
/// Allowed clock skew when a phone updates its push address.
const ADDRESS_SECONDS: u64 = 300;

/// A phone's poll for pending push requests.
#[derive(Clone, Debug, Default)]
pub struct Poll {
    pub serial: String,
    pub timestamp: String,
    pub signature: String,
}

const NOT_VERIFIED: &str = "Could not verify signature!";

/// Returns the token if its phone signed `text`.
fn signed_by(
    cx: &mut Context<'_>,
    serial: &str,
    text: &str,
    signature: &str,
) -> Result<(Serial, Arc<TokenV1>), Refusal> {
    let serial = Serial::from(serial);
    let token = cx.view.token(&serial);
    let token = token.filter(|token| Phone { serial: &serial, token }.has_signed(text, signature));
    // Use one message for both failures, to prevent serial enumeration.
    token.map(|token| (serial, token)).ok_or_else(|| Refusal::Other(NOT_VERIFIED.to_owned()))
}

impl Request for Poll {
    /// The pending requests, with the field names that the app expects.
    type Reply = Vec<BTreeMap<&'static str, String>>;
    /// Phones poll every few seconds.
    const AUDITED: bool = false;
    const LISTS: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        if !may_poll(cx.facts.now, &self.timestamp, POLL_SECONDS) {
            return Err(Refusal::Other("the phone's clock is out of sync".to_owned()).into());
        }
        let text = format!("{}|{}", self.serial, self.timestamp);
        let (serial, token) = signed_by(cx, &self.serial, &text, &self.signature)?;
        let mut all = Vec::new();
        for found in challenge::of_token(cx, &serial, &token, None) {
            if !found.record.open {
                continue;
            }
            if let Ok(asked) = Asked::read(&found.record.data) {
                all.extend(listed(cx, &Phone { serial: &serial, token: &token }, &asked)?);
            }
        }
        Ok(all)
    }
}

/// A push response from the privacyIDEA Authenticator.
#[derive(Clone, Debug, Default)]
pub struct DecideFreely {
    pub serial: String,
    pub nonce: String,
    pub signature: String,
    /// `presence_answer`: the button that was pressed.
    pub answer: Option<String>,
    /// Whether `decline` was sent.
    pub declines: bool,
    /// `decline_reason`.
    pub reason: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Decided {
    /// Whether the server accepted the response.
    pub is_taken: bool,
    /// The code for the phone to display, which the user then enters at the login prompt.
    pub code: Option<String>,
}

impl Request for DecideFreely {
    type Reply = Decided;

    fn lane(&self) -> Option<String> {
        Some(format!("s\0{}", self.serial))
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Decided, Stop> {
        let serial = Serial::from(self.serial.as_str());
        let token = cx.view.token(&serial).filter(|token| token.token_type == TokenType::Push);
        let Some(token) = token else {
            cx.note_failure(FailureReason::NoMatchingToken);
            return Ok(Decided::default());
        };
        let found = challenge::of_token(cx, &serial, &token, None).into_iter().find_map(|found| {
            let asked = Asked::read(&found.record.data).ok()?;
            (!self.nonce.is_empty() && asked.nonce() == self.nonce).then_some((found, asked))
        });
        let Some((found, asked)) = found else {
            cx.note_failure(FailureReason::PushUnknownRequest);
            return Ok(Decided::default());
        };
        let phone = Phone { serial: &serial, token: &token };
        if self.has_accepted(&phone) {
            if !found.record.open {
                // The phone is retrying after a dropped connection.
                note_tokens(cx, std::slice::from_ref(&serial))?;
                cx.audit.success = found.record.confirmed == Some(true);
                return Ok(Decided { is_taken: cx.audit.success, code: None });
            }
            let code = Phone::code(cx.facts.keyring, &asked).map_err(Stop::from)?;
            if let Some(code) = code {
                return show_code(cx, &serial, &found, asked, code);
            }
        }
        if !found.record.open {
            cx.note_failure(FailureReason::PushAlreadyAnswered);
            return Ok(Decided::default());
        }
        let signature = Some(self.signature.clone());
        let word = match self.declines {
            true => Word { reject: signature, reason: self.reason.clone(), ..Word::default() },
            false => Word { accept: signature, answer: self.answer.clone(), ..Word::default() },
        };
        let is_taken = answer(cx, &found.id, &serial, &word)?;
        Ok(Decided { is_taken, code: None })
    }
}

impl DecideFreely {
    /// Returns true if this is a validly signed approval.
    fn has_accepted(&self, phone: &Phone<'_>) -> bool {
        let text = match &self.answer {
            Some(answer) => format!("{}|{}|{answer}", self.nonce, self.serial),
            None => format!("{}|{}", self.nonce, self.serial),
        };
        !self.declines && phone.has_signed(&text, &self.signature)
    }
}

/// Has the phone display a code. The login completes when the user enters it at the login prompt.
fn show_code(
    cx: &mut Context<'_>,
    serial: &Serial,
    found: &StoredChallenge,
    asked: Asked,
    code: String,
) -> Result<Decided, Stop> {
    challenge::replace_data(cx, found, &asked.with_code());
    note_tokens(cx, std::slice::from_ref(serial))?;
    cx.audit.success = true;
    detail(cx, "the phone shows a code");
    Ok(Decided { is_taken: true, code: Some(code) })
}

/// Reports a phone's new push service address. Tessera does not use it, but the app expects an acknowledgment.
#[derive(Clone, Debug, Default)]
pub struct NewAddress {
    pub serial: String,
    /// `new_fb_token`.
    pub address: String,
    pub timestamp: String,
    pub signature: String,
}

impl Request for NewAddress {
    type Reply = ();
    const AUDITED: bool = false;
    const LISTS: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        if !may_poll(cx.facts.now, &self.timestamp, ADDRESS_SECONDS) {
            return Err(Refusal::Other("the phone's clock is out of sync".to_owned()).into());
        }
        let text = format!("{}|{}|{}", self.address, self.serial, self.timestamp);
        signed_by(cx, &self.serial, &text, &self.signature)?;
        Ok(())
    }
}
