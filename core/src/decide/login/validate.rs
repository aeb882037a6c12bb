//! `/validate/check` and `/validate/check_s`.
//!
//! This module decides which tokens take part, and the answer if there are none. [`super::attempt`] checks the tokens
//! themselves.

mod by_serial;

use crate::audit::reason::FailureReason;
use crate::decide::challenge::{ChallengeReply, ChallengedToken, of_transaction};
use crate::decide::directory::user::{lane, sent};
use crate::decide::messages::wording::NOT_SENT;
use std::borrow::Cow;
use std::collections::BTreeMap;

use self::by_serial::by_serial;
use super::attempt::{Login, check_tokens, detail, trigger};
use super::authorize::{LoginDetail, Visitor, may_log_in, restrict_token, tell};
use super::autoassign;
use super::cache::Cached;
use super::enrollment::{Enrollment, Owned};
use super::fallback;
use super::forward::forwarded;
use super::offline::Offline;
use super::once::repeatable;
use crate::context::{Context, Request};
use crate::decide::authentication::{AuthContext, Source, Station};
use crate::decide::directory::user::{Identified, KnownUser, RequestUser, UserParams, tokens_of};
use crate::decide::pin::is_unreadable;
use crate::decide::policies::{Who, known_owner, value};
use crate::decide::rights::selection::note_realms;
use crate::decide::tokens::first_code::is_awaited;
use crate::decision::{Refusal, Stop};
use crate::policy::catalogue::authentication::PUSH_WAIT;
use crate::policy::value::OtpPinMode;
use crate::record::TokenType;
use crate::resolver_name::ADMIN_REALM;
use crate::secret::SecretText;
use crate::token::push_wish;
use crate::typed::is_garbled;
use crate::user::{Owner, Serial, TransactionId};

/// `validate/check` and its relatives: is this a valid login of this user?
#[derive(Clone, Debug, Default)]
pub struct Check {
    /// The user; without one only `serial` can lead to a success.
    pub user: UserParams,
    /// What the caller sent as `pass`. `None` (parameter missing) is treated like a wrong one.
    pub pass: Option<SecretText>,
    /// Only this token, which must belong to the user. Without a user `*` matches any text, but only among the tokens of one
    /// owner.
    pub serial: Option<String>,
    /// Only tokens of this type, any case.
    pub token_type: Option<String>,
    /// The challenge being answered (`state`, or else `transactionid`).
    pub transaction_id: Option<String>,
    /// Whether the reply tells how long PIN and OTP were (`auth_info` is `true` in any case).
    pub auth_info: bool,
    /// Every other parameter, for the token types.
    pub options: BTreeMap<String, String>,
    /// `Idempotency-Key`: under it the client may send the same check again and gets the same answer.
    pub repeat_key: Option<String>,
    /// The entry point, and the caller behind the client.
    pub source: Source,
}

/// `validate/samlcheck`: a check for portals that also tells who the user is.
#[derive(Clone, Debug, Default)]
pub struct CheckSaml(pub Check);

/// The answer to [`CheckSaml`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SamlVerdict {
    /// The verdict, as for any check.
    pub verdict: Verdict,
    /// What the user store says about a user who is let in, if the configuration allows it. `None` for attributes the store
    /// does not know, as opposed to empty ones.
    pub attributes: BTreeMap<&'static str, Option<String>>,
}

/// What a portal is told.
const SAML_ATTRIBUTES: [&str; 5] = ["surname", "mobile", "phone", "givenname", "email"];

/// `validate/check_s`: is this a valid login with this token? Without a serial it is the only token of the user, and without `pass`
/// it is only challenged.
#[derive(Clone, Debug, Default)]
pub struct CheckSerial(pub Check);

/// The token that a verdict is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UsedToken {
    /// Its serial.
    pub serial: Serial,
    /// Its type.
    pub token_type: TokenType,
}

impl UsedToken {
    /// The token, which is put into the audit row as well.
    pub(crate) fn noted(cx: &mut Context<'_>, serial: &Serial, token_type: TokenType) -> Self {
        cx.audit.serial = serial.as_str().into();
        cx.audit.token_type = token_type.stored_name().into();
        Self { serial: serial.clone(), token_type }
    }
}

/// The answer to a check: `result.value` and what may stand in `detail`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Verdict {
    /// Whether the login is accepted.
    pub accepted: bool,
    /// `detail.auth_info`: `pin_length` and `otp_length` in characters, in the order they were sent.
    pub auth_info: Option<Vec<(String, u32)>>,
    /// The challenges that were triggered, if any; `accepted` is false then.
    pub challenge: Option<ChallengeReply>,
    /// Whether somebody has declined it on the phone.
    pub declined: bool,
    /// What the user should know after a success, such as that few recovery codes are left.
    pub warning: Option<String>,
    /// `detail.offline`, if the client asked for it.
    pub offline: Option<Offline>,
    /// What a RADIUS client gets with its yes: names and values.
    pub attributes: Vec<(String, String)>,
    /// For how many seconds the client's request waits for the phone.
    pub wait: Option<u64>,
    /// What else policies let the client know.
    pub detail: Option<LoginDetail>,
    /// The token it is about, if it is one, until the client is told.
    pub token: Option<UsedToken>,
}

impl Verdict {
    /// The challenges the client is told about.
    #[must_use]
    pub fn challenges(&self) -> &[ChallengedToken] {
        self.challenge.as_ref().map_or(&[], ChallengeReply::tokens)
    }

    /// The challenge that the request waits for, and for how many seconds.
    #[must_use]
    pub fn awaited(&self) -> Option<(&ChallengedToken, u64)> {
        self.tap().zip(self.wait)
    }

    /// A push challenge that a tap confirms. A user who has to read a letter or type a code needs the reply at once.
    fn tap(&self) -> Option<&ChallengedToken> {
        let is_tap = |token: &&ChallengedToken| {
            token.answers_as() == Some(TokenType::Push) && push_wish(&token.message) == ("", false)
        };
        self.challenges().iter().find(is_tap)
    }

    /// The verdict without challenges whose message no provider took. The others stay.
    #[must_use]
    pub(crate) fn without(mut self, challenge: &TransactionId) -> Self {
        self.challenge = match self.challenge {
            Some(ChallengeReply::One(only)) if only.transaction_id == *challenge => None,
            Some(ChallengeReply::Several { transaction_id, mut challenges }) => {
                challenges.retain(|other| other.transaction_id != *challenge);
                (!challenges.is_empty()).then_some(ChallengeReply::Several { transaction_id, challenges })
            }
            other => other,
        };
        if let (None, Some(LoginDetail::Failure(reason))) = (&self.challenge, &mut self.detail) {
            NOT_SENT.clone_into(reason);
        }
        self
    }
}

/// `validate/ok` and `validate/fail`: a constant answer, audited like every call.
#[derive(Clone, Copy, Debug)]
pub struct Constant(pub bool);

impl Request for Constant {
    type Reply = Verdict;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Verdict, Stop> {
        cx.audit.success = self.0;
        Ok(Verdict { accepted: self.0, ..Verdict::default() })
    }
}

impl Request for Check {
    type Reply = Verdict;

    fn undelivered(reply: Verdict, challenge: &TransactionId) -> Verdict {
        reply.without(challenge)
    }

    fn lane(&self) -> Option<String> {
        Some(lane(&self.user, self.serial.as_deref()))
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Verdict, Stop> {
        self.note_source(cx);
        let verdict = repeatable(cx, self, "check", |cx| self.log_in(cx).map(|(verdict, _)| verdict))?;
        self.waiting(cx, verdict)
    }
}

impl Check {
    /// The verdict, and the user it is about.
    fn log_in(&self, cx: &mut Context<'_>) -> Result<(Verdict, Visitor), Stop> {
        let (verdict, visitor) = self.authorized(cx)?;
        Ok((tell(cx, &visitor, verdict)?, visitor))
    }

    /// The same before the client is told.
    pub(super) fn authorized(&self, cx: &mut Context<'_>) -> Result<(Verdict, Visitor), Stop> {
        let visitor = Visitor::answering(cx, &self.user, &self.source, sent(self.transaction_id.as_deref()))?;
        visitor.note_login(cx);
        let mut verdict = Verdict::default();
        if may_log_in(cx, &visitor)? {
            verdict = match Cached::find(cx, self, visitor.known())? {
                Some(cached) => cached.or(cx, |cx| self.check(cx, &visitor.identified))?,
                None => self.check(cx, &visitor.identified)?,
            };
            verdict = restrict_token(cx, &visitor, verdict)?;
        }
        Ok((verdict, visitor))
    }

    /// Adds the RADIUS client and the station to the audit row.
    pub(super) fn note_source(&self, cx: &mut Context<'_>) {
        match (&self.source.gateway, self.source.station.as_ref().map(Station::as_str)) {
            (Some(gateway), Some(station)) => cx.note(&format!("gateway {gateway}, called from {station}")),
            (Some(gateway), None) => cx.note(&format!("gateway {gateway}")),
            (None, Some(station)) => cx.note(&format!("called from {station}")),
            (None, None) => {}
        }
    }

    /// What the tokens are asked.
    fn login<'a>(
        &'a self,
        cx: &Context<'a>,
        user: Option<&'a KnownUser>,
        submitted: &'a SecretText,
    ) -> Login<'a> {
        Login {
            auth_info: self.auth_info,
            transaction: self.transaction_id.as_deref(),
            options: &self.options,
            ..Login::new(AuthContext::new(cx, &self.source, user), submitted)
        }
    }

    /// An empty answer to a transaction with a phone in it means the phone, and is no wrong code for another token.
    pub(super) fn narrowed_to_phone(&self, cx: &mut Context<'_>) -> Cow<'_, Self> {
        let is_empty =
            self.pass.as_ref().is_some_and(|pass| pass.expose().is_empty()) && self.token_type.is_none();
        let asked = self.transaction_id.as_ref().filter(|_| is_empty).map(|id| of_transaction(cx, id));
        let mut tokens = asked.iter().flatten().filter_map(|asked| cx.view.token(&asked.record.serial));
        match tokens.any(|token| token.token_type == TokenType::Push) {
            true => Cow::Owned(Self { token_type: Some(TokenType::Push.name().to_owned()), ..self.clone() }),
            false => Cow::Borrowed(self),
        }
    }

    /// The verdict with the time for which the request waits for a phone. One that names a transaction, or that only asks for a
    /// challenge, can ask again.
    pub(super) fn waiting(&self, cx: &mut Context<'_>, verdict: Verdict) -> Result<Verdict, Stop> {
        let is_login = self.pass.is_some() && sent(self.transaction_id.as_deref()).is_none();
        let wait = if is_login { Self::wait(cx, &verdict)? } else { None };
        Ok(Verdict { wait, ..verdict })
    }

    fn wait(cx: &mut Context<'_>, verdict: &Verdict) -> Result<Option<u64>, Stop> {
        let Some(token) = verdict.tap().and_then(|asked| cx.view.token(&asked.serial)) else {
            return Ok(None);
        };
        let owner = known_owner(cx, &token)?;
        let who = owner.as_ref().map_or_else(Who::default, Who::user);
        let seconds = value(cx, &PUSH_WAIT, who)?.unwrap_or(0);
        Ok(u64::try_from(seconds).ok().filter(|seconds| *seconds > 0))
    }

    /// The verdict of the tokens, without the policies of scope `authorization`.
    pub(crate) fn check(&self, cx: &mut Context<'_>, identified: &Identified) -> Result<Verdict, Stop> {
        let user = match identified {
            Identified::NoUser => None,
            Identified::Known(user) => Some(user),
            Identified::Unknown(user) => return Ok(without_user(cx, &self.user, user)),
            Identified::Ambiguous(user) => {
                cx.note(&Refusal::AmbiguousUser(user.login.clone()).to_string());
                return Ok(Verdict::default());
            }
        };
        if let Some(user) = user {
            if let Some(verdict) = forwarded(cx, user, self)? {
                return Ok(verdict);
            }
            if let Some(verdict) = autoassign::by_otp(cx, user, self)? {
                return Ok(verdict);
            }
        }
        let serials = self.tokens(cx, user)?;
        if serials.is_empty() {
            return self.without_tokens(cx, user);
        }
        let Some(submitted) = &self.pass else {
            cx.note(&Refusal::MissingParameter("pass").to_string());
            return Ok(Verdict::default());
        };
        let login = self.login(cx, user, submitted);
        check_readable(cx, login, &serials)
    }

    /// The tokens to check: the user's, or the named one of these. Somebody else's token does not log a user in, although
    /// LinOTP allows it.
    pub(super) fn tokens(&self, cx: &mut Context<'_>, user: Option<&KnownUser>) -> Result<Vec<Serial>, Stop> {
        let named = sent(self.serial.as_deref());
        let mut serials = match (user, named) {
            (Some(user), _) => tokens_of(cx, user)?,
            (None, Some(serial)) => by_serial(cx, serial),
            (None, None) => Vec::new(),
        };
        serials.retain(|serial| cx.view.token(serial).is_none_or(|token| !is_awaited(&token.info)));
        if let (Some(_), Some(named)) = (user, named) {
            serials.retain(|serial| serial.as_str() == named);
        }
        keep_type(cx, &mut serials, self.token_type.as_deref());
        Ok(serials)
    }

    /// Only users who own no token at all count as users without tokens. Otherwise a request for a token that does not exist
    /// would let the owner of others in by `PassOnUserNoToken`.
    fn without_tokens(&self, cx: &mut Context<'_>, user: Option<&KnownUser>) -> Result<Verdict, Stop> {
        if let Some(user) = user {
            let owned = Enrollment::of(cx, user)?.any;
            if owned != Owned::Here {
                return fallback::without_tokens(cx, user, self, owned);
            }
        }
        let names_nothing = user.is_none() && sent(self.serial.as_deref()).is_none();
        if names_nothing && cx.view.configuration().settings.passes_users_without_token() {
            return Ok(passed(cx, "authenticated by PassOnUserNoToken"));
        }
        let usable = match user {
            Some(user) => !tokens_of(cx, user)?.is_empty(),
            None => true,
        };
        cx.note_failure(if usable { FailureReason::NoMatchingToken } else { FailureReason::UserHasNoToken });
        Ok(Verdict::default())
    }
}

impl Request for CheckSaml {
    type Reply = SamlVerdict;

    fn undelivered(reply: SamlVerdict, challenge: &TransactionId) -> SamlVerdict {
        SamlVerdict { verdict: reply.verdict.without(challenge), ..reply }
    }

    fn lane(&self) -> Option<String> {
        self.0.lane()
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<SamlVerdict, Stop> {
        self.0.note_source(cx);
        let (verdict, visitor) = self.0.log_in(cx)?;
        let verdict = self.0.waiting(cx, verdict)?;
        // LinOTP compares this value case-sensitively.
        let tells = cx.view.configuration().settings.text("allowSamlAttributes") == Some("True");
        let mut attributes = BTreeMap::new();
        if verdict.accepted
            && tells
            && let Identified::Known(user) = visitor.identified
        {
            let known = |name| user.entry.attributes.get(name).cloned();
            attributes.extend(SAML_ATTRIBUTES.map(|name| (name, known(name))));
            attributes.insert("username", Some(user.login.clone()));
        }
        Ok(SamlVerdict { verdict, attributes })
    }
}

impl Request for CheckSerial {
    type Reply = Verdict;

    fn undelivered(reply: Verdict, challenge: &TransactionId) -> Verdict {
        reply.without(challenge)
    }

    fn lane(&self) -> Option<String> {
        self.0.lane()
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Verdict, Stop> {
        self.0.note_source(cx);
        let verdict = repeatable(cx, &self.0, "check_s", |cx| {
            let visitor = Visitor::find(cx, &self.0.user)?;
            let verdict = self.check(cx, &visitor.identified)?;
            tell(cx, &visitor, verdict)
        })?;
        self.0.waiting(cx, verdict)
    }
}

impl CheckSerial {
    fn check(&self, cx: &mut Context<'_>, identified: &Identified) -> Result<Verdict, Stop> {
        let mut serials = match sent(self.0.serial.as_deref()) {
            Some(serial) => by_serial(cx, serial),
            None => only_token(cx, identified)?.into_iter().collect(),
        };
        // A client that names a user takes a yes to be about that user.
        if let Identified::Known(user) = identified {
            let is_theirs = |owner: &Owner| user.owners().any(|own| own == owner);
            serials.retain(|serial| {
                cx.view.token(serial).is_some_and(|token| token.owner.as_ref().is_none_or(is_theirs))
            });
        }
        keep_type(cx, &mut serials, self.0.token_type.as_deref());
        let Some(submitted) = &self.0.pass else {
            let auth = AuthContext::new(cx, &self.0.source, None);
            return trigger(cx, auth, &serials, &self.0.options);
        };
        if serials.is_empty() {
            cx.note_failure(FailureReason::NoMatchingToken);
            return Ok(Verdict::default());
        }
        if let Some(token) = serials.first().and_then(|serial| cx.view.token(serial)) {
            note_realms(&mut cx.audit, &token);
        }
        // No user is passed on: only the token's realms decide.
        let login = self.0.login(cx, None, submitted);
        check_readable(cx, login, &serials)
    }
}

/// Checks a login against tokens, unless letters of it were lost in transit. Letters of a PIN that nobody checks may be lost.
pub(crate) fn check_readable(
    cx: &mut Context<'_>,
    login: Login<'_>,
    serials: &[Serial],
) -> Result<Verdict, Stop> {
    if is_garbled(login.submitted.expose())
        && login.pin_mode(cx, serials)? != OtpPinMode::IgnorePin
        && is_unreadable(cx, login.submitted.expose())
    {
        cx.note_failure(FailureReason::UnreadableInput);
        return Ok(Verdict::default());
    }
    check_tokens(cx, login, serials)
}

/// The single token of the user. Only the audit log says why there is none, so that the reply does not tell who exists.
fn only_token(cx: &mut Context<'_>, identified: &Identified) -> Result<Option<Serial>, Stop> {
    let problem = match identified {
        Identified::NoUser => return Err(Refusal::NoSelection.into()),
        Identified::Unknown(user) => Refusal::UnknownUser(user.login.clone()).to_string(),
        Identified::Ambiguous(user) => Refusal::AmbiguousUser(user.login.clone()).to_string(),
        Identified::Known(user) => match tokens_of(cx, user)?.as_slice() {
            [only] => return Ok(Some(only.clone())),
            [] => format!("user {} has no tokens", user.login),
            _ => Refusal::AmbiguousSerial(user.login.clone()).to_string(),
        },
    };
    cx.note(&problem);
    Ok(None)
}

/// The user was not found. A request that leaves out resolvers of the realm has not shown that the user does not exist.
fn without_user(cx: &mut Context<'_>, params: &UserParams, user: &RequestUser) -> Verdict {
    let is_administrator = user.realm.as_ref().is_some_and(|realm| realm.as_str() == ADMIN_REALM);
    let is_certain = !cx.store_is_silent && params.resolver().is_none();
    if cx.view.configuration().settings.passes_unknown_users() && is_certain && !is_administrator {
        return passed(cx, "authenticated by PassOnUserNotFound");
    }
    cx.note_failure(FailureReason::UnknownUser);
    Verdict::default()
}

pub(crate) fn passed(cx: &mut Context<'_>, rule: &str) -> Verdict {
    detail(cx, rule);
    cx.audit.success = true;
    Verdict { accepted: true, ..Verdict::default() }
}

/// Keeps the tokens of one type.
fn keep_type(cx: &mut Context<'_>, serials: &mut Vec<Serial>, wanted: Option<&str>) {
    let Some(wanted) = sent(wanted) else { return };
    let wanted = TokenType::find(wanted);
    serials.retain(|serial| cx.view.token(serial).is_some_and(|token| Some(token.token_type) == wanted));
}
