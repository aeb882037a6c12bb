//! Messages to be sent. The transaction that creates the challenge writes them; they are delivered after its commit, and
//! another transaction removes them.
//!
//! One node at a time is responsible for a message. The node that took the request delivers it at once. If that node dies, the
//! leader claims the message when the node's time is up. So no message is sent twice unless nobody can know whether it was, and
//! then both say the same.

use crate::record::TokenV1;
use std::collections::BTreeMap;
use std::sync::Arc;

use super::wording::NOT_SENT;
use super::wording::{Recipient, address, providers};
use crate::audit::AuditRowV1;
use crate::context::{Context, Request};
use crate::decide::authentication::AuthContext;
use crate::decide::directory::user::KnownUser;
use crate::decide::rights::selection::note_realms;
use crate::decide::stored::quota::{Quota, Sent};
use crate::decide::stored::tokens::remove_token;
use crate::decide::stored::transaction_id::fresh_id;
use crate::decision::{Effect, Refusal, Stop};
use crate::message::text::{Content, MailText, Wording};
use crate::message::{Outgoing, ProviderRef};
use crate::record::Channel;
use crate::record::{ChallengeV1, IndexKey, Key, MessageV1, Record};
use crate::secret::{Purpose, Sealed, SecretText};
use crate::token_info;
use crate::user::{ProviderName, Serial, TransactionId};

/// How long one node may take to deliver a message.
pub const DELIVERY_SECONDS: u64 = 10;
/// How long one node is responsible for a message: longer than delivery may take.
const CLAIM_SECONDS: u64 = DELIVERY_SECONDS + 3;
/// How long a message is worth sending.
const USEFUL_SECONDS: u64 = 120;

/// Subject of the message that tells users the PIN of a token enrolled for them.
const PIN_SUBJECT: &str = "Your new token";
const PIN_TEXT: &str = "The token <serial> was enrolled for you. Its PIN is: <otp>";

/// An OTP to be sent to a user.
#[derive(Debug)]
pub(crate) struct Sending<'a> {
    pub(crate) channel: Channel,
    /// Token, user, and the id of the challenge, or an id of its own.
    pub(crate) trigger: &'a Trigger<'a>,
    pub(crate) otp: SecretText,
    /// Where the token keeps its phone number or address.
    pub(crate) address: &'static str,
}

/// When a message is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum When {
    /// Before the client gets its reply; the challenge is removed if no provider takes the message.
    WithReply,
    /// Soon, by the leader.
    Later,
}

/// Puts a message into the outbox.
///
/// # Errors
/// When there is no provider or no address, and as a policy look-up.
pub(crate) fn send(
    cx: &mut Context<'_>,
    sending: Sending<'_>,
    when: When,
    wording: impl FnOnce(&mut Context<'_>, &Recipient) -> Result<Wording, Stop>,
) -> Result<(), Stop> {
    let Sending { channel, trigger, otp, address: place } = sending;
    let Trigger { serial, token, transaction_id: id, auth, .. } = *trigger;
    let recipient = Recipient::of(cx, auth.user, token)?;
    let names = providers(cx, channel, &recipient)?;
    let of_token = token_info::text(&token.info, place).unwrap_or_default();
    let content = Content {
        to: address(cx, channel, &recipient, of_token)?,
        otp,
        serial: serial.to_string(),
        transaction: id.to_string(),
        wording: wording(cx, &recipient)?,
    };
    // The others follow a successful login, one for each.
    if when == When::WithReply && channel != Channel::Push {
        Quota::of_token(serial, token).spend(cx, Sent::Message)?;
    }
    let exists = cx.view.unrecorded().record(&Key::Token(serial.clone())).is_some();
    let enrolled = (when == When::WithReply && !exists).then(|| serial.clone());
    post(cx, Parcel { channel, providers: names, content, enrolled }, when)
}

/// A message that is worded and addressed.
#[derive(Debug)]
pub(crate) struct Parcel {
    pub(crate) channel: Channel,
    pub(crate) providers: Vec<ProviderName>,
    pub(crate) content: Content,
    /// As in [`MessageV1`].
    pub(crate) enrolled: Option<Serial>,
}

/// Puts it into the outbox.
pub(crate) fn post(cx: &mut Context<'_>, parcel: Parcel, when: When) -> Result<(), Stop> {
    let Parcel { channel, providers: names, content, enrolled } = parcel;
    let id = &TransactionId::from(content.transaction.as_str());
    let sealed = seal(cx, id, &content)?;
    let now = cx.facts.now;
    let message = MessageV1 {
        channel,
        providers: names.clone(),
        content: sealed,
        challenge: (when == When::WithReply).then(|| id.clone()),
        enrolled,
        claimed_until: if when == When::WithReply { now.plus_seconds(CLAIM_SECONDS) } else { now },
        expires_at: now.plus_seconds(USEFUL_SECONDS),
    };
    cx.view.put(Key::Message(id.clone()), Record::Message(Arc::new(message)));
    if when == When::WithReply {
        let providers = defined(cx, channel, &names);
        let outgoing = Outgoing { id: id.clone(), channel, providers, content };
        cx.effects.push(Effect::Deliver(Box::new(outgoing)));
    }
    Ok(())
}

fn seal(cx: &mut Context<'_>, id: &TransactionId, content: &Content) -> Result<Sealed, Stop> {
    let text = serde_json::to_string(content).map(SecretText::new);
    let text = text.map_err(|_| Refusal::Other("the message cannot be written".to_owned()))?;
    let nonce = cx.random.bytes();
    Ok(cx.facts.keyring.seal(Purpose::Message, id.as_str(), text.expose().as_bytes(), nonce)?)
}

/// Tells a user by e-mail about a token that was enrolled for them, and its PIN.
///
/// The leader sends it once it is known whether the token stays: by then its first OTP has been delivered, or the token is
/// gone.
///
/// # Errors
/// When the user store has no address.
pub(crate) fn tell_pin(
    cx: &mut Context<'_>,
    provider: ProviderName,
    user: &KnownUser,
    (serial, pin): (&Serial, &SecretText),
) -> Result<(), Stop> {
    let to = user.entry.attributes.get("email").map(|text| text.trim()).unwrap_or_default();
    if to.is_empty() {
        return Err(
            Refusal::Other("the user has no email address for the PIN of the token".to_owned()).into()
        );
    }
    let id = fresh_id(cx, 0)?;
    let text = MailText {
        subject: Some(PIN_SUBJECT.into()),
        body: Some(PIN_TEXT.into()),
        attributes: user.entry.attributes.clone(),
    };
    let content = Content {
        to: to.to_owned(),
        otp: pin.clone(),
        serial: serial.to_string(),
        transaction: id.to_string(),
        wording: Wording::Mail(text),
    };
    let claimed_until = cx.facts.now.plus_seconds(CLAIM_SECONDS);
    let message = MessageV1 {
        channel: Channel::Email,
        providers: vec![provider],
        content: seal(cx, &id, &content)?,
        challenge: None,
        enrolled: None,
        claimed_until,
        expires_at: claimed_until.plus_seconds(USEFUL_SECONDS),
    };
    cx.view.put(Key::Message(id), Record::Message(Arc::new(message)));
    Ok(())
}

/// The providers that still exist.
fn defined(cx: &mut Context<'_>, channel: Channel, names: &[ProviderName]) -> Vec<ProviderRef> {
    let configuration = cx.view.configuration();
    let known = names.iter().filter_map(|name| {
        let definition = configuration.providers.get(&(channel, name.clone()))?.clone();
        Some(ProviderRef { name: name.clone(), definition })
    });
    known.collect()
}

/// Removes a message that was delivered, or that no provider took; in the latter case its challenge goes as well.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settle {
    /// The message.
    pub id: TransactionId,
    /// Whether a provider took it.
    pub sent: bool,
}

impl Request for Settle {
    type Reply = ();
    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let key = Key::Message(self.id.clone());
        let Some(Record::Message(message)) = cx.view.get(&key) else { return Ok(()) };
        cx.view.delete(key);
        if let (false, Some(challenge)) = (self.sent, &message.challenge) {
            let key = Key::Challenge(challenge.clone());
            if let Some(Record::Challenge(record)) = cx.view.get(&key) {
                let row = not_sent(cx, &record.serial);
                cx.rows.push(row);
                withdraw(cx, &record, message.channel);
            }
            cx.view.delete(key);
            if let Some(serial) = &message.enrolled {
                remove_token(cx, serial);
            }
        }
        Ok(())
    }
}

/// Undoes what depends on a message that no provider took: its count, and the challenges that wait for the same code.
fn withdraw(cx: &mut Context<'_>, challenge: &ChallengeV1, channel: Channel) {
    let Some(token) = cx.view.token(&challenge.serial) else { return };
    let sent = if channel == Channel::Push { Sent::Prompt } else { Sent::Message };
    Quota::of_token(&challenge.serial, &token).refund(cx, sent);
    for key in cx.view.index(&IndexKey::ChallengesOfToken(challenge.serial.clone())) {
        if let Some(Record::Challenge(other)) = cx.view.get(&key)
            && challenge.asks_the_same(&other)
        {
            cx.view.delete(key);
        }
    }
}

/// The audit row about a message that no provider took: the login has been answered and audited already.
fn not_sent(cx: &mut Context<'_>, serial: &Serial) -> AuditRowV1 {
    let mut row = AuditRowV1 {
        serial: serial.as_str().into(),
        info: format!("{NOT_SENT}; the log of this node says why").into(),
        ..AuditRowV1::default()
    };
    if let Some(token) = cx.view.token(serial) {
        row.token_type = token.token_type.stored_name().into();
        note_realms(&mut row, &token);
    }
    row
}

/// The leader takes over a message that no node is responsible for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claim {
    /// The message.
    pub id: TransactionId,
}

impl Request for Claim {
    /// What to deliver; `None` if another node does it, or did.
    type Reply = Option<Box<Outgoing>>;
    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let key = Key::Message(self.id.clone());
        let Some(Record::Message(message)) = cx.view.get(&key) else { return Ok(None) };
        if cx.facts.now < message.claimed_until {
            return Ok(None);
        }
        let opened = cx.facts.keyring.open(Purpose::Message, self.id.as_str(), &message.content)?;
        let content: Option<Content> = serde_json::from_slice(&opened).ok();
        let content = content.filter(|content| {
            // A notice may be about a token that was deleted.
            let is_notice = matches!(content.wording, Wording::Notice(_));
            cx.facts.now < message.expires_at
                && (is_notice || cx.view.token(&content.serial.as_str().into()).is_some())
        });
        let Some(content) = content else {
            cx.view.delete(key);
            return Ok(None);
        };
        let providers = defined(cx, message.channel, &message.providers);
        let claimed =
            MessageV1 { claimed_until: cx.facts.now.plus_seconds(CLAIM_SECONDS), ..(*message).clone() };
        cx.view.put(key, Record::Message(Arc::new(claimed)));
        Ok(Some(Box::new(Outgoing { id: self.id.clone(), channel: message.channel, providers, content })))
    }
}

/// The messages that no node is responsible for: candidates for [`Claim`].
#[must_use]
pub fn unclaimed(state: &dyn crate::state::StateRead, now: crate::time::UnixMillis) -> Vec<TransactionId> {
    if state.index_len(&IndexKey::Outbox) == 0 {
        return Vec::new();
    }
    let (_, keys) = state.index(&IndexKey::Outbox);
    let is_free = |key: &Key| match state.record(key).map(|slot| slot.record) {
        Some(Record::Message(message)) => message.claimed_until <= now,
        Some(_) | None => false,
    };
    let free = keys.into_iter().filter(is_free);
    free.filter_map(|key| if let Key::Message(id) = key { Some(id) } else { None }).collect()
}

/// A token to challenge.
#[derive(Clone, Copy, Debug)]
pub struct Trigger<'a> {
    /// The token.
    pub serial: &'a Serial,
    /// Its definition.
    pub token: &'a TokenV1,
    /// The parameters of the request.
    pub options: &'a BTreeMap<String, String>,
    /// The id of the challenge.
    pub transaction_id: &'a TransactionId,
    /// The login that it is for.
    pub auth: AuthContext<'a>,
}
