//! `/validate/check` and `/validate/check_s`.
//!
//! This module selects the tokens to check and handles the case where there are none. [`super::attempt`] checks them.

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

/// `validate/check` and related endpoints: authenticates a user.
#[derive(Clone, Debug, Default)]
pub struct Check {
    /// The user. If absent, `serial` must identify the token.
    pub user: UserParams,
    /// The submitted credential. A missing one is treated as wrong.
    pub pass: Option<SecretText>,
    /// Restricts the check to this token, which must belong to the user. Without a user, `*` is a wildcard, but all
    /// matches must have the same owner.
    pub serial: Option<String>,
    /// Restricts the check to this token type (case-insensitive).
    pub token_type: Option<String>,
    /// The challenge being answered (`state`, or else `transactionid`).
    pub transaction_id: Option<String>,
    /// Whether to report the PIN and OTP lengths (`auth_info=true`, case-insensitive).
    pub auth_info: bool,
    /// All remaining parameters, which are passed to the token type.
    pub options: BTreeMap<String, String>,
    /// `Idempotency-Key`: a retry with the same key gets the same reply.
    pub repeat_key: Option<String>,
    pub source: Source,
}

/// `validate/samlcheck`: a check that also returns the user's attributes.
#[derive(Clone, Debug, Default)]
pub struct CheckSaml(pub Check);

/// The reply to [`CheckSaml`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SamlVerdict {
    pub verdict: Verdict,
    /// The authenticated user's attributes, if the configuration allows returning them. `None` means missing from the
    /// resolver, as opposed to empty.
    pub attributes: BTreeMap<&'static str, Option<String>>,
}

const SAML_ATTRIBUTES: [&str; 5] = ["surname", "mobile", "phone", "givenname", "email"];

/// `validate/check_s`: authenticates with a specific token. Without a serial, uses the user's only token. Without
/// `pass`, only triggers a challenge.
#[derive(Clone, Debug, Default)]
pub struct CheckSerial(pub Check);

/// The token that a verdict refers to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UsedToken {
    pub serial: Serial,
    pub token_type: TokenType,
}

impl UsedToken {
    /// Creates the value and records the token in the audit row.
    pub(crate) fn noted(cx: &mut Context<'_>, serial: &Serial, token_type: TokenType) -> Self {
        cx.audit.serial = serial.as_str().into();
        cx.audit.token_type = token_type.stored_name().into();
        Self { serial: serial.clone(), token_type }
    }
}

/// The result of a check: `result.value` and the contents of `detail`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Verdict {
    pub accepted: bool,
    /// `detail.auth_info`: `pin_length` and `otp_length` in characters, in the order they were sent.
    pub auth_info: Option<Vec<(String, u32)>>,
    /// The challenges that were triggered. If set, `accepted` is false.
    pub challenge: Option<ChallengeReply>,
    /// Whether the user declined on the phone.
    pub declined: bool,
    /// A warning to show after a successful login, for example that few recovery codes are left.
    pub warning: Option<String>,
    /// `detail.offline`, if the client asked for it.
    pub offline: Option<Offline>,
    /// Attribute names and values for a RADIUS Access-Accept.
    pub attributes: Vec<(String, String)>,
    /// How long to hold the request for a push response, in seconds.
    pub wait: Option<u64>,
    /// The details that policies allow.
    pub detail: Option<LoginDetail>,
    /// The token involved, if there is exactly one. Cleared when the details are added.
    pub token: Option<UsedToken>,
}

impl Verdict {
    #[must_use]
    pub fn challenges(&self) -> &[ChallengedToken] {
        self.challenge.as_ref().map_or(&[], ChallengeReply::tokens)
    }

    /// Returns the push challenge to wait for, and the timeout in seconds.
    #[must_use]
    pub fn awaited(&self) -> Option<(&ChallengedToken, u64)> {
        self.tap().zip(self.wait)
    }

    /// Returns a push challenge that only needs a tap. A user who must match a letter or type a code needs the reply
    /// immediately.
    fn tap(&self) -> Option<&ChallengedToken> {
        let is_tap = |token: &&ChallengedToken| {
            token.answers_as() == Some(TokenType::Push) && push_wish(&token.message) == ("", false)
        };
        self.challenges().iter().find(is_tap)
    }

    /// Removes a challenge whose message could not be delivered.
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

/// `validate/ok` and `validate/fail`: return a fixed result and are audited like any other call.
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
    /// Runs the login and returns the verdict and the user.
    fn log_in(&self, cx: &mut Context<'_>) -> Result<(Verdict, Visitor), Stop> {
        let (verdict, visitor) = self.authorized(cx)?;
        Ok((tell(cx, &visitor, verdict)?, visitor))
    }

    /// Like [`Self::log_in`], but does not add the details for the client.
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

    /// Restricts an empty answer to the transaction's push tokens, if any, so that it does not count as a wrong code
    /// for the others.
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

    /// Sets the push wait time. Requests that have a transaction id or only trigger a challenge do not wait, since
    /// their clients can poll.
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

    /// Checks the tokens without applying `authorization` policies.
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

    /// Returns the user's tokens, filtered by serial and type. Unlike in LinOTP, another user's token is never
    /// accepted.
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

    /// Handles a request that matched no token. The fallback rules apply only to users who have no token at all;
    /// otherwise naming a nonexistent token would trigger `PassOnUserNoToken`.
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
        // A client that names a user assumes that a success applies to that user.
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
        // Omit the user, so that only the token's realms apply.
        let login = self.0.login(cx, None, submitted);
        check_readable(cx, login, &serials)
    }
}

/// Checks a login against tokens, unless the input has encoding errors. These are tolerated if the PIN is ignored.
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

/// Returns the user's only token. The reason for a failure goes only to the audit log, to prevent user enumeration.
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

/// Handles an unknown user. A request that excludes some of the realm's resolvers does not prove that the user does not
/// exist.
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

fn keep_type(cx: &mut Context<'_>, serials: &mut Vec<Serial>, wanted: Option<&str>) {
    let Some(wanted) = sent(wanted) else { return };
    let wanted = TokenType::find(wanted);
    serials.retain(|serial| cx.view.token(serial).is_some_and(|token| Some(token.token_type) == wanted));
}
