//! `Idempotency-Key`: lets a client safely retry a check whose outcome it does not know.
//!
//! If a node dies between commit and reply, another node would reject the retried OTP as a replay. The transaction that
//! advances the counter therefore also stores the reply. The stored reply is returned only to the same client address,
//! for an identical request including the password, and only for [`REPLY_TTL_SECONDS`].

use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::application::client_objection;
use super::authorize::LoginUser;
use super::check_request::Check;
use super::grant::Grant;
use super::offline::OfflineData;
use super::verdict::{LoginDetail, LoginOutcome, LoginStatus, UsedToken, Verdict};
use crate::audit::detail::Step;
use crate::decide::auth_context::CallingStation;
use crate::decide::challenge::{ChallengeReply, ChallengedToken};
use crate::decide::directory::user::{UserParams, identify_user};
use crate::decide::prelude::*;
use crate::decision::Effect;
use crate::decision::facts::held_reservation;
use crate::decision::reservation::Reservation;
use crate::record::{ChallengeAttributeV1, IssuedChallengeV1, ReplyV1};
use crate::token::Attribute;

/// How long a reply is stored. This is just long enough to cover retries, because anyone who captured the request could
/// also fetch the reply.
pub const REPLY_TTL_SECONDS: u32 = 60;
/// Ten digits and a colon.
const LENGTH_PREFIX_MAX: usize = 11;

/// A request that its client may repeat.
#[derive(Debug)]
pub(crate) struct Retry<'a> {
    check: &'a Check,
    key: &'a str,
    /// Distinguishes endpoints that take the same parameters.
    kind: &'static str,
    names_login: bool,
}

impl<'a> Retry<'a> {
    /// Returns `None` if the request has no key.
    pub(super) fn of(check: &'a Check, kind: &'static str) -> Option<Self> {
        Some(Self { check, key: check.idempotency_key.as_deref()?, kind, names_login: false })
    }

    /// Like [`Self::of`], for an endpoint whose reply names the user or the token.
    pub(super) fn with_names(check: &'a Check, kind: &'static str) -> Option<Self> {
        Some(Self { names_login: true, ..Self::of(check, kind)? })
    }
}

/// Returns an unambiguous encoding of everything the reply depends on, including secrets.
pub(super) fn fingerprint(check: &Check, kind: &str) -> SecretText {
    let Check { user, options, .. } = check;
    let parts = [
        Some(kind),
        check.serial.as_deref(),
        check.token_type.as_deref(),
        check.transaction_id.as_deref(),
        check.pass.as_ref().map(SecretText::expose),
        check.auth_info.then_some("auth_info"),
    ];
    let user = [Some(user.user.as_str()), user.realm.as_deref(), user.res_conf.as_deref()];
    let options = options.iter().flat_map(|(name, value)| [Some(name.as_str()), Some(value.as_str())]);
    let parts = user.into_iter().chain(parts).chain(options);
    // Preallocate, because reallocating would leave copies of the password in memory.
    let mut text = String::with_capacity(
        parts.clone().map(|part| part.map_or(1, |part| part.len() + LENGTH_PREFIX_MAX)).sum(),
    );
    // Each part has its length as a prefix, so that different inputs never encode to the same string.
    for part in parts {
        match part {
            Some(part) => {
                text.push_str(&part.len().to_string());
                text.push(':');
                text.push_str(part);
            }
            None => text.push('-'),
        }
    }
    SecretText::new(text)
}

/// Runs a login, or returns the stored reply if this is a retry.
pub(super) fn with_idempotency(
    cx: &mut Context<'_>,
    retry: Option<&Retry<'_>>,
    decide: impl FnOnce(&mut Context<'_>) -> Result<LoginOutcome, Stop>,
) -> Result<LoginOutcome, Stop> {
    let Some(&Retry { check, key, kind, names_login }) = retry.filter(|_| client_objection(cx).is_none())
    else {
        return decide(cx);
    };
    // Requests with different Calling-Station-Ids are separate logins, even if the RADIUS client and key match.
    let station = check.source.calling_station.as_ref();
    let reply_id = reply_id(&cx.login.scoped(&cx.facts.caller.client), key, station);
    let key = key::Reply(reply_id.clone());
    if let Some(stored) = cx.view.get(&key)
        && stored.expires_at > cx.facts.now
    {
        if !cx.facts.keyring.verify_pin(&stored.request, fingerprint(check, kind).expose())? {
            return Err(Refusal::IdempotencyKeyReused(REPLY_TTL_SECONDS).into());
        }
        cx.audit.success = stored.accepted;
        cx.login.step = Some(Step::Retry);
        cx.note("repeated request; returned the original reply");
        let (verdict, names) = from_record(&stored);
        let verdict = drop_undelivered(cx, verdict);
        return names.unwrap_or_default().restore(cx, verdict);
    }
    let hash_request = |cx: &mut Context<'_>| {
        cx.facts.keyring.hash_pin(fingerprint(check, kind).expose(), cx.random.bytes())
    };
    let outcome = match decide(cx) {
        Err(Stop::Ask(question)) if needs_reservation(cx, &question) => {
            let reservation = Box::new(Reservation { reply_id, request: hash_request(cx)? });
            let questions = cx.concurrent_questions.drain(..).chain([question]).collect();
            return Err(Stop::Ask(Question::Reserve { reservation, questions }));
        }
        result => result?,
    };
    let request = hash_request(cx)?;
    let expires_at = cx.facts.now.plus_seconds(u64::from(REPLY_TTL_SECONDS));
    let names = names_login.then(|| LoginNames::of(&outcome));
    // A request that names nobody has used up nothing.
    if outcome.user.is_some()
        && let Some(reply) = to_record(&outcome.verdict, names, request, expires_at)
    {
        cx.view.put(key, reply);
    }
    Ok(outcome)
}

/// The user and the token of a stored reply.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct LoginNames {
    /// The login, realm and resolver of a user who was accepted.
    user: Option<[String; 3]>,
    token: Option<(Serial, TokenType)>,
}

impl LoginNames {
    fn of(outcome: &LoginOutcome) -> Self {
        let user = outcome.known_user().filter(|_| outcome.verdict.accepted());
        Self {
            user: user.map(|user| {
                [user.login.clone(), user.realm.to_string(), user.owner.resolver.resolver().to_string()]
            }),
            token: outcome.token.clone().map(|used| (used.serial, used.token_type)),
        }
    }

    /// Looks the user up again, because a reply may contain their attributes.
    fn restore(self, cx: &mut Context<'_>, verdict: Verdict) -> Result<LoginOutcome, Stop> {
        let mut outcome = LoginOutcome { verdict, ..LoginOutcome::default() };
        outcome.token = self.token.map(|(serial, token_type)| UsedToken { serial, token_type });
        if let Some([login, realm, resolver]) = self.user {
            let params = UserParams { user: login, realm: Some(realm), res_conf: Some(resolver) };
            let user = identify_user(cx, &params)?.into_known_user()?;
            outcome.user = Some(LoginUser::known(user.ok_or(Refusal::UnknownUser(params.user))?));
        }
        Ok(outcome)
    }
}

fn needs_reservation(cx: &Context<'_>, question: &Question) -> bool {
    cx.concurrent_questions.iter().chain([question]).any(Question::consumes_otp)
        && held_reservation(cx.facts.answers).is_none()
}

/// Removes challenges whose message could not be delivered. Like the original request, the retry waits for messages
/// that are still being delivered.
fn drop_undelivered(cx: &mut Context<'_>, mut verdict: Verdict) -> Verdict {
    let ids: Vec<TransactionId> =
        verdict.challenges().iter().map(|token| token.transaction_id.clone()).collect();
    for id in ids {
        if cx.view.get(&Key::Message(id.clone())).is_some() {
            cx.effects.push(Effect::AwaitDelivery(id));
        } else if cx.view.get(&Key::Challenge(id.clone())).is_none() {
            verdict = verdict.without_challenge(&id);
        }
    }
    verdict
}

/// Returns the ID of a stored reply. It is per client, so clients cannot read or block each other's replies.
fn reply_id(client: &str, key: &str, station: Option<&CallingStation>) -> Arc<str> {
    let mut hash = Sha256::new();
    hash.update(client.as_bytes());
    hash.update([0]);
    hash.update(key.as_bytes());
    if let Some(station) = station {
        hash.update([0]);
        hash.update(station.as_str());
    }
    HEXLOWER.encode(hash.finalize().split_at(16).0).into()
}

fn to_record(
    verdict: &Verdict,
    names: Option<LoginNames>,
    request: crate::secret::PinHash,
    expires_at: UnixMillis,
) -> Option<ReplyV1> {
    // The images and links in privacyIDEA's challenges are large, and may hold the seed of a new token.
    if let Some(LoginDetail::Remote(text)) = &verdict.detail
        && text.contains("multi_challenge")
        && ["data:image/", "otpauth://"].iter().any(|prefix| text.contains(prefix))
    {
        return None;
    }
    // Only the other server's whole reply tells a plugin how to continue, and that is never stored.
    if verdict.relayed.is_some() && !verdict.accepted() {
        return None;
    }
    let root = match &verdict.challenge {
        Some(ChallengeReply::Several { transaction_id, .. }) => Some(transaction_id.clone()),
        Some(ChallengeReply::One(_)) | None => None,
    };
    let challenges: Option<Vec<IssuedChallengeV1>> = verdict
        .challenges()
        .iter()
        .map(|token| {
            Some(IssuedChallengeV1 {
                transaction_id: token.transaction_id.clone(),
                message: token.message.as_str().into(),
                serial: token.serial.clone(),
                token_type: TokenType::find(token.token_type)?,
                description: token.description.as_str().into(),
                attributes: token.attributes.iter().map(encode_attribute).collect::<Option<_>>()?,
            })
        })
        .collect();
    let auth_info = verdict.auth_info.as_ref();
    Some(ReplyV1 {
        request,
        expires_at,
        accepted: verdict.accepted(),
        auth_info: auth_info
            .map(|all| all.iter().map(|(name, length)| (name.as_str().into(), *length)).collect()),
        root,
        challenges: challenges?,
        detail: ReplyExtras::new(verdict, names).into_text(),
    })
}

/// The parts of a reply other than the result and the challenges.
#[derive(Default, Serialize, Deserialize)]
struct ReplyExtras {
    detail: Option<LoginDetail>,
    warning: Option<String>,
    offline: Option<(Serial, String, serde_json::Value)>,
    attributes: Vec<(String, String)>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    names: Option<LoginNames>,
}

impl ReplyExtras {
    fn new(verdict: &Verdict, names: Option<LoginNames>) -> Self {
        let Verdict { detail, warning, offline, attributes, .. } = verdict.clone();
        let offline =
            offline.map(|OfflineData { serial, token_type, info }| (serial, token_type.to_owned(), info));
        Self { detail, warning, offline, attributes, names }
    }

    /// Serializes to JSON. If only `detail` is set, it is written on its own.
    fn into_text(self) -> Option<Box<str>> {
        let detail_only = self.warning.is_none()
            && self.offline.is_none()
            && self.attributes.is_empty()
            && self.names.is_none();
        let text =
            if detail_only { serde_json::to_string(&self.detail?) } else { serde_json::to_string(&self) };
        text.ok().map(Box::from)
    }

    fn read(text: &str) -> Self {
        serde_json::from_str(text)
            .unwrap_or_else(|_| Self { detail: serde_json::from_str(text).ok(), ..Self::default() })
    }
}

/// Encodes an attribute for storage. Returns `None` for a token seed: such replies are never cached.
fn encode_attribute((name, attribute): &(String, Attribute)) -> Option<(Box<str>, ChallengeAttributeV1)> {
    let attribute = match attribute {
        Attribute::Text(text) => ChallengeAttributeV1::Text(text.as_str().into()),
        Attribute::Code(text) => ChallengeAttributeV1::Code(text.as_str().into()),
        Attribute::Json(text) => ChallengeAttributeV1::Json(text.as_str().into()),
        Attribute::Seed(_) => return None,
    };
    Some((name.as_str().into(), attribute))
}

fn decode_attribute((name, attribute): &(Box<str>, ChallengeAttributeV1)) -> (String, Attribute) {
    let attribute = match attribute {
        ChallengeAttributeV1::Text(text) => Attribute::Text(text.to_string()),
        ChallengeAttributeV1::Code(text) => Attribute::Code(text.to_string()),
        ChallengeAttributeV1::Json(text) => Attribute::Json(text.to_string()),
    };
    (name.to_string(), attribute)
}

fn from_record(stored: &ReplyV1) -> (Verdict, Option<LoginNames>) {
    let mut challenges = stored.challenges.iter().map(|token| ChallengedToken {
        transaction_id: token.transaction_id.clone(),
        message: token.message.to_string(),
        serial: token.serial.clone(),
        token_type: token.token_type.stored_name(),
        description: token.description.to_string(),
        attributes: token.attributes.iter().map(decode_attribute).collect(),
    });
    let challenge = match &stored.root {
        Some(root) => {
            Some(ChallengeReply::Several { transaction_id: root.clone(), challenges: challenges.collect() })
        }
        None => challenges.next().map(ChallengeReply::One),
    };
    let ReplyExtras { detail, warning, offline, attributes, names } =
        stored.detail.as_deref().map(ReplyExtras::read).unwrap_or_default();
    let auth_info = stored.auth_info.as_ref();
    let verdict = Verdict {
        status: Grant::stored_in(stored).map_or(LoginStatus::Rejected, LoginStatus::Granted),
        warning,
        attributes,
        offline: offline.and_then(|(serial, name, info)| {
            Some(OfflineData { serial, token_type: TokenType::find(&name)?.stored_name(), info })
        }),
        auth_info: auth_info
            .map(|all| all.iter().map(|(name, length)| (name.to_string(), *length)).collect()),
        challenge,
        detail,
        ..Verdict::default()
    };
    (verdict, names)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::user::{Serial, TransactionId};

    fn check(user: &str, pass: Option<&str>, serial: Option<&str>) -> Check {
        Check {
            user: UserParams { user: user.to_owned(), ..UserParams::default() },
            pass: pass.map(SecretText::from),
            serial: serial.map(str::to_owned),
            ..Check::default()
        }
    }

    #[test]
    fn different_requests_have_different_fingerprints() {
        let mut texts: Vec<String> = [
            check("alice", Some("1"), None),
            check("alice1", Some(""), None),
            check("alice", None, Some("1")),
            check("alice", None, None),
            check("alice", Some(""), None),
            check("", Some("alice"), Some("1")),
            Check { auth_info: true, ..check("alice", Some("1"), None) },
            Check { transaction_id: Some("1".to_owned()), ..check("alice", None, None) },
        ]
        .iter()
        .map(|check| fingerprint(check, "check").expose().to_owned())
        .collect();
        for kind in ["check", "check_s"] {
            texts.push(fingerprint(&check("", Some("1"), None), kind).expose().to_owned());
        }
        let count = texts.len();
        texts.sort();
        texts.dedup();
        assert_eq!(texts.len(), count);
    }

    #[test]
    fn challenges_round_trip() {
        let token = |id: &str| ChallengedToken {
            transaction_id: TransactionId::from(id),
            message: "Please enter your otp value: ".to_owned(),
            serial: Serial::from("HA"),
            token_type: "HMAC",
            description: "blue".to_owned(),
            attributes: vec![
                ("request".to_owned(), Attribute::Text("10 EUR".to_owned())),
                ("ocraurl".to_owned(), Attribute::Code("lseqr://req".to_owned())),
                ("signrequest".to_owned(), Attribute::Json("{}".to_owned())),
            ],
        };
        let several = ChallengeReply::Several {
            transaction_id: TransactionId::from("12"),
            challenges: vec![token("12.01"), token("12.02")],
        };
        let auth_info = Some(vec![("pin_length".to_owned(), 4), ("otp_length".to_owned(), 6)]);
        for challenge in [None, Some(ChallengeReply::One(token("12"))), Some(several)] {
            let detail = Some(LoginDetail::Failure("wrong otp value".to_owned()));
            let verdict = Verdict { auth_info: auth_info.clone(), challenge, detail, ..Verdict::default() };
            let hash = crate::secret::PinHash { key: crate::secret::KeyId(1), salt: [0; 16], mac: [0; 32] };
            let record = to_record(&verdict, None, hash, UnixMillis(1)).unwrap();
            assert_eq!(from_record(&record), (verdict, None));
        }
    }
}
