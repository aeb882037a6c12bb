//! Challenges: triggering, finding and answering them.

use crate::decide::stored::transaction_id::fresh_id;
use crate::token::challenge::{store, validity_seconds};
use std::collections::BTreeMap;
use std::sync::Arc;

use crate::context::Context;
use crate::decide::directory::user::KnownUser;
use crate::decide::messages::outbox::Trigger;
use crate::decision::{Refusal, Stop};
use crate::record::{ChallengeV1, IndexKey, Key, Record, TokenType, TokenV1, transaction_root};
use crate::settings::Settings;
use crate::time::UnixMillis;
use crate::token::challenge::Attribute;
use crate::token::{Answering, Posed, Rest};
use crate::user::{Serial, TransactionId};

/// Sub-transactions have two digits.
const SEVERAL_MAX: usize = 99;

/// A challenge that has not expired.
#[derive(Clone, Debug)]
pub(crate) struct StoredChallenge {
    pub(crate) id: TransactionId,
    pub(crate) record: Arc<ChallengeV1>,
    /// Counts created records, which gives the order of age.
    pub(crate) created: u64,
}

/// The unexpired challenges of a token, newest first, optionally of one transaction only.
pub(crate) fn of_token(
    cx: &mut Context<'_>,
    serial: &Serial,
    token: &TokenV1,
    transaction: Option<&str>,
) -> Vec<StoredChallenge> {
    let keys = cx.view.index(&IndexKey::ChallengesOfToken(serial.clone()));
    let configuration = cx.view.configuration();
    let mut found = read(cx, &keys);
    found.retain(|challenge| {
        !is_expired(&configuration.settings, token, &challenge.record, cx.facts.now)
            && transaction.is_none_or(|wanted| belongs(&configuration.settings, &challenge.id, wanted))
    });
    found
}

/// All challenges of a token that still exist, newest first, expired ones included.
pub(crate) fn of_serial(cx: &mut Context<'_>, serial: &Serial) -> Vec<StoredChallenge> {
    let keys = cx.view.index(&IndexKey::ChallengesOfToken(serial.clone()));
    read(cx, &keys)
}

/// The challenges of a transaction, newest first, expired ones included.
pub(crate) fn of_transaction(cx: &mut Context<'_>, wanted: &str) -> Vec<StoredChallenge> {
    let keys = cx.view.index(&IndexKey::ChallengesOfTransaction(root_of(wanted)));
    let configuration = cx.view.configuration();
    let mut found = read(cx, &keys);
    found.retain(|challenge| belongs(&configuration.settings, &challenge.id, wanted));
    found
}

fn read(cx: &mut Context<'_>, keys: &[Key]) -> Vec<StoredChallenge> {
    let mut found: Vec<StoredChallenge> = Vec::with_capacity(keys.len());
    for key in keys {
        let created = cx.view.read(key).map(|slot| slot.created);
        if let (Key::Challenge(id), Some(created), Some(Record::Challenge(record))) =
            (key, created, cx.view.get(key))
        {
            found.push(StoredChallenge { id: id.clone(), record, created });
        }
    }
    found.sort_by_key(|challenge| std::cmp::Reverse(challenge.created));
    found
}

fn root_of(wanted: &str) -> TransactionId {
    transaction_root(&TransactionId::from(wanted))
}

/// Whether an id refers to a challenge. An id of full length without a dot must match exactly; any other is cut at the dot and
/// stands for all sub-transactions of that root.
fn belongs(settings: &Settings, id: &TransactionId, wanted: &str) -> bool {
    let full = usize::try_from(settings.transaction_id_length()).is_ok_and(|length| wanted.len() == length);
    if full && !wanted.contains('.') {
        return id.as_str() == wanted;
    }
    let root = root_of(wanted);
    id.as_str().strip_prefix(root.as_str()).is_some_and(|rest| rest.starts_with('.'))
}

/// Evaluated on reading, so that a change of the configuration affects existing challenges.
pub(crate) fn is_expired(
    settings: &Settings,
    token: &TokenV1,
    challenge: &ChallengeV1,
    now: UnixMillis,
) -> bool {
    now > challenge.created_at.plus_seconds(validity_seconds(settings, token))
}

/// A token to challenge.
#[derive(Clone, Debug)]
pub(crate) struct ToChallenge {
    pub(crate) serial: Serial,
    pub(crate) token: Arc<TokenV1>,
    /// The challenge, if another server has worded it.
    pub(crate) posed: Option<Posed>,
}

/// Challenges tokens under one transaction. If there are several, those that cannot be challenged are left out.
///
/// # Errors
/// When no token could be challenged.
pub(crate) fn create(
    cx: &mut Context<'_>,
    tokens: &[ToChallenge],
    user: Option<&KnownUser>,
    options: &BTreeMap<String, String>,
) -> Result<ChallengeReply, Stop> {
    if let [only] = tokens {
        let id = fresh_id(cx, 0)?;
        return Ok(ChallengeReply::One(challenge(cx, only, user, options, id)?));
    }
    let root = fresh_id(cx, 3)?;
    let mut challenges = Vec::with_capacity(tokens.len());
    for (number, token) in tokens.iter().take(SEVERAL_MAX).enumerate() {
        let id = TransactionId::from(format!("{root}.{:02}", number + 1));
        match challenge(cx, token, user, options, id) {
            Ok(challenged) => challenges.push(challenged),
            Err(Stop::Refuse(refusal)) => cx.note(&format!("token {}: {refusal}", token.serial)),
            Err(other) => return Err(other),
        }
    }
    if challenges.is_empty() {
        let serials: Vec<String> = tokens.iter().map(|token| format!("'{}'", token.serial)).collect();
        let text = format!("None of the available tokens triggered a challenge: [{}]", serials.join(", "));
        return Err(Refusal::Other(text).into());
    }
    Ok(ChallengeReply::Several { transaction_id: root, challenges })
}

fn challenge(
    cx: &mut Context<'_>,
    wanted: &ToChallenge,
    user: Option<&KnownUser>,
    options: &BTreeMap<String, String>,
    id: TransactionId,
) -> Result<ChallengedToken, Stop> {
    let ToChallenge { serial, token, posed } = wanted;
    let earlier = match posed {
        Some(_) => None,
        None => match resting(cx, wanted) {
            None => joined(cx, wanted, user, options)?,
            resting => resting,
        },
    };
    let (id, posed) = match (earlier, posed) {
        (Some(earlier), _) => earlier,
        (None, Some(posed)) => {
            store(cx, serial, token, &id, posed);
            (id, posed.clone())
        }
        (None, None) => {
            let trigger = Trigger { serial, token, options, transaction_id: &id, user };
            let posed = token.token_type.rules().pose(cx, &trigger)?;
            store(cx, serial, token, &id, &posed);
            (id, posed)
        }
    };
    Ok(ChallengedToken {
        transaction_id: id,
        message: posed.message,
        serial: serial.clone(),
        token_type: token.token_type.stored_name(),
        description: token.description.to_string(),
        attributes: posed.attributes.into_iter().map(|(name, told)| (name.to_owned(), told)).collect(),
    })
}

/// The open challenge that keeps a token from being challenged again, as the client is told about it.
fn resting(cx: &mut Context<'_>, wanted: &ToChallenge) -> Option<(TransactionId, Posed)> {
    let Rest { seconds, message } =
        wanted.token.token_type.rules().rest(&cx.view.configuration().settings)?;
    let now = cx.facts.now;
    let is_young = |found: &StoredChallenge| {
        found.record.open && now < found.record.created_at.plus_seconds(seconds.into())
    };
    let earlier = of_token(cx, &wanted.serial, &wanted.token, None).into_iter().find(is_young)?;
    let attributes = vec![
        ("info", Attribute::Text("challenge already submitted".to_owned())),
        ("state", Attribute::Text(earlier.id.to_string())),
    ];
    Some((earlier.id, Posed { message: message.to_owned(), data: String::new(), attributes }))
}

/// The open challenge that the same request has posed before. So a client that asks twice, at whatever node, makes a phone ring
/// once.
fn joined(
    cx: &mut Context<'_>,
    wanted: &ToChallenge,
    user: Option<&KnownUser>,
    options: &BTreeMap<String, String>,
) -> Result<Option<(TransactionId, Posed)>, Stop> {
    let ToChallenge { serial, token, .. } = wanted;
    let rules = token.token_type.rules();
    // The yes for one session must not sign in another one behind the same address.
    if rules.profile().answering != Answering::OnPhone || cx.knows_owner {
        return Ok(None);
    }
    for earlier in of_token(cx, serial, token, None) {
        if !earlier.record.open || earlier.id.as_str().contains('.') {
            continue;
        }
        let trigger = Trigger { serial, token, options, transaction_id: &earlier.id, user };
        if let Some(data) = rules.joined(cx, &earlier.record, &trigger)? {
            replace_data(cx, &earlier, &data);
            let message = earlier.record.message.to_string();
            return Ok(Some((earlier.id, Posed { message, data, attributes: Vec::new() })));
        }
    }
    Ok(None)
}

/// Closes a correctly answered challenge, the older ones of its token, and all others of its transaction. Requests that wait on
/// a phone are decided one by one, so older ones stay.
pub(crate) fn close(cx: &mut Context<'_>, answered: &StoredChallenge, by_phone: bool) {
    let mut others = cx.view.index(&IndexKey::ChallengesOfToken(answered.record.serial.clone()));
    let transaction = cx.view.index(&IndexKey::ChallengesOfTransaction(transaction_root(&answered.id)));
    let of_transaction: Vec<TransactionId> =
        read(cx, &transaction).into_iter().map(|other| other.id).collect();
    others.extend(transaction);
    for other in read(cx, &others) {
        let is_of_token = !by_phone && other.record.serial == answered.record.serial;
        let is_older = is_of_token && other.created < answered.created;
        if other.id != answered.id && (is_older || of_transaction.contains(&other.id)) && other.record.open {
            change(cx, &other, |record| record.open = false);
        }
    }
    change(cx, answered, |record| {
        record.open = false;
        record.received = true;
        record.valid = true;
        record.confirmed = by_phone.then_some(true);
        record.received_count = record.received_count.saturating_add(1);
    });
}

/// Closes a challenge that somebody has declined on the phone.
pub(crate) fn decline(cx: &mut Context<'_>, answered: &StoredChallenge) {
    change(cx, answered, |record| {
        record.open = false;
        record.received = true;
        record.valid = false;
        record.confirmed = Some(false);
        record.received_count = record.received_count.saturating_add(1);
    });
}

/// Remembers something with a challenge.
pub(crate) fn replace_data(cx: &mut Context<'_>, challenge: &StoredChallenge, data: &str) {
    change(cx, challenge, |record| record.data = data.into());
}

/// Counts a wrong answer in those of these challenges that are open, and returns the highest count.
pub(crate) fn count_wrong(cx: &mut Context<'_>, challenges: &[StoredChallenge]) -> u32 {
    let mut highest = 0;
    for challenge in challenges.iter().filter(|challenge| challenge.record.open) {
        change(cx, challenge, |record| {
            record.received = true;
            record.valid = false;
            record.received_count = record.received_count.saturating_add(1);
            highest = highest.max(record.received_count);
        });
    }
    highest
}

fn change(cx: &mut Context<'_>, challenge: &StoredChallenge, change: impl FnOnce(&mut ChallengeV1)) {
    let mut record = ChallengeV1::clone(&challenge.record);
    change(&mut record);
    cx.view.put(Key::Challenge(challenge.id.clone()), Record::Challenge(Arc::new(record)));
}

/// What the client is told about triggered challenges.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChallengeReply {
    /// One token was challenged: its object is the `detail`.
    One(ChallengedToken),
    /// Several tokens were challenged under one root transaction.
    Several {
        /// The root transaction.
        transaction_id: TransactionId,
        /// One object per token.
        challenges: Vec<ChallengedToken>,
    },
}

impl ChallengeReply {
    /// The tokens.
    #[must_use]
    pub fn tokens(&self) -> &[ChallengedToken] {
        match self {
            Self::One(token) => std::slice::from_ref(token),
            Self::Several { challenges, .. } => challenges,
        }
    }

    /// The id that answers any of them.
    #[must_use]
    pub const fn transaction_id(&self) -> &TransactionId {
        match self {
            Self::One(ChallengedToken { transaction_id, .. }) | Self::Several { transaction_id, .. } => {
                transaction_id
            }
        }
    }
}

/// One challenged token in a reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChallengedToken {
    /// The id to answer.
    pub transaction_id: TransactionId,
    /// Prompt, or payload for the authenticator.
    pub message: String,
    /// The token.
    pub serial: Serial,
    /// Its type as stored (`HMAC`).
    pub token_type: &'static str,
    /// Its description.
    pub description: String,
    /// What else the type tells, by its name in the reply.
    pub attributes: Vec<(String, Attribute)>,
}

impl ChallengedToken {
    /// What its type tells under a name, as text or as JSON.
    #[must_use]
    pub fn text(&self, wanted: &str) -> Option<&str> {
        match &self.attributes.iter().find(|(name, _)| name == wanted)?.1 {
            Attribute::Text(text) | Attribute::Code(text) | Attribute::Json(text) => Some(text),
            Attribute::Seed(_) => None,
        }
    }

    /// The type of the device that answers: for a forward token that of its target.
    #[must_use]
    pub fn answers_as(&self) -> Option<TokenType> {
        TokenType::find(self.text("linotp_forward_tokentype").unwrap_or(self.token_type))
    }

    /// What an app has to scan first, if the token is set up by this login.
    #[must_use]
    pub fn seed(&self) -> Option<&str> {
        self.attributes
            .iter()
            .find_map(|(_, told)| if let Attribute::Seed(url) = told { Some(url.expose()) } else { None })
    }
}
