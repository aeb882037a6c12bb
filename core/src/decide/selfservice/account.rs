//! A user's view of their own tokens and permissions.

use std::collections::{BTreeMap, BTreeSet};
use std::str;
use std::sync::Arc;

use serde_json::Value;

use super::rights;
use crate::context::Context;
use crate::decide::directory::user::KnownUser;
use crate::decide::login::factor::answering;
use crate::decide::policies::{named_value, value};
use crate::decide::selfservice::entrance::Entrance;
use crate::decide::selfservice::pin_rule::{PinRule, chooses_pin};
use crate::decide::selfservice::session::{Errand, Session, is_checked_elsewhere};
use crate::decide::tokens::first_code::is_awaited;
use crate::decide::tokens::pending::is_pending;
use crate::decide::tokens::show::{TokenRow, bare_row};
use crate::decide::usage::limits::{Obstacle, Occasion, find_obstacle};
use crate::decision::Stop;
use crate::policy::Scope;
use crate::policy::catalogue::enrollment::{FIDO2_RP_ID, MAXTOKEN, max_token_of_type};
use crate::policy::catalogue::selfservice::{DELETE, HISTORY};
use crate::policy::catalogue::{Action, definitions};
use crate::policy::value::Kind;
use crate::record::{EntryPoint, Pin, Stage, TokenType, TokenV1};
use crate::settings::LastAccess;
use crate::token::Modes;
use crate::user::Serial;

/// Prefixes of token info keys to hide, because they describe servers or could be used to hijack an enrollment.
const UNTOLD: [&str; 7] =
    ["registration_challenge", "challenge", "enrollment_", "sharedSecret", "nonce", "remote.", "radius."];

/// `userservice/context`: the data that every page needs. The caller must show only what the session's stage allows.
#[derive(Clone, Copy, Debug)]
pub struct ShowAccount;

/// The account of a signed-in user.
#[derive(Clone, Debug)]
pub struct Account {
    /// The public settings, which are also available before sign-in.
    pub entrance: Entrance,
    pub user: KnownUser,
    pub stage: Stage,
    /// The tokens, oldest first.
    pub tokens: Vec<OwnToken>,
    /// The tokens that the user can verify as a second factor. They may be in another realm.
    pub proofs: Vec<OwnToken>,
    /// The actions that are allowed.
    pub actions: BTreeSet<&'static str>,
    /// The subset of `actions` reported to LinOTP's frontends.
    pub listed: Vec<&'static str>,
    /// The actions that have a value.
    pub values: BTreeMap<&'static str, Value>,
    /// `maxtoken`.
    pub tokens_max: Option<i64>,
    /// `maxtoken<TYPE>`.
    pub types_max: BTreeMap<TokenType, i64>,
    /// The token types that the user may enroll and, where required, activate.
    pub types: Vec<TokenType>,
    /// The PIN requirements. `None` if the user may not set a PIN or logins do not use one.
    pub pin_rule: Option<PinRule>,
    /// Whether the user must verify a second factor before changing login methods.
    pub is_stale: bool,
    /// Whether another server checks the user's codes.
    pub is_checked_elsewhere: bool,
    /// Whether login times are recorded.
    pub dates_logins: bool,
}

/// A token as its owner sees it.
#[derive(Clone, Debug)]
pub struct OwnToken {
    /// The token's row as shown in token lists.
    pub row: TokenRow,
    pub token_type: TokenType,
    /// The target's type for a forward token, otherwise the token's own type.
    pub answers_as: TokenType,
    /// LinOTP's name for the pairing state, or `None` once pairing is complete.
    pub unfinished: Option<String>,
    /// Whether the token still needs to be confirmed with a first code.
    pub is_awaited: bool,
    /// Whether this session is enrolling the token.
    pub is_pending: bool,
    /// The reason the token cannot be used to sign in, if any.
    pub obstacle: Option<Obstacle>,
    pub has_pin: bool,
    /// How many recovery codes are left.
    pub codes_left: Option<usize>,
}

impl OwnToken {
    /// Returns true if enrollment is complete.
    #[must_use]
    pub const fn is_finished(&self) -> bool {
        self.unfinished.is_none() && !self.is_awaited
    }

    /// Returns true if the owner can sign in with this token.
    #[must_use]
    pub fn works(&self) -> bool {
        self.is_finished() && self.obstacle.is_none() && self.codes_left != Some(0)
    }

    /// Returns true if the token only supports challenge-response.
    #[must_use]
    pub fn needs_challenge(&self) -> bool {
        self.answers_as.rules().profile().modes == Modes::Challenge
    }
}

impl Account {
    /// Returns true if the action is allowed.
    #[must_use]
    pub fn may(&self, action: &Action<bool>) -> bool {
        self.actions.contains(action.name)
    }

    /// Returns true if the user may add a token of this type. New recovery codes replace the old ones.
    #[must_use]
    pub fn may_add(&self, token_type: TokenType) -> bool {
        let counted = || self.tokens.iter().filter(|token| !token.is_pending);
        let alike = counted().filter(|token| token.token_type == token_type).count();
        let has_room = |count: usize, most: Option<i64>| {
            most.is_none_or(|most| i64::try_from(count).is_ok_and(|count| count < most))
        };
        let fits = has_room(counted().count(), self.tokens_max)
            && has_room(alike, self.types_max.get(&token_type).copied());
        self.types.contains(&token_type) && (fits || (token_type == TokenType::Tan && alike > 0))
    }

    /// Returns true if the user may replace this token with a new one of the same type.
    #[must_use]
    pub fn may_replace(&self, token: &OwnToken) -> bool {
        token.is_finished() && self.types.contains(&token.token_type) && self.may(&DELETE)
    }

    /// Returns the resolver's phone number or address for this token type, and whether the user may override it.
    #[must_use]
    pub fn address(&self, token_type: TokenType) -> Option<(&str, bool)> {
        let (action, stored) = super::enroll::stored_address(&self.user, token_type)?;
        Some((stored, self.values.get(action.name) != Some(&Value::from(0))))
    }
}

impl Errand for ShowAccount {
    type Reply = Box<Account>;
    const AUDITED: bool = false;

    fn admits(&self, _: Stage) -> bool {
        true
    }

    fn run(&self, cx: &mut Context<'_>, session: &mut Session) -> Result<Box<Account>, Stop> {
        let who = session.who();
        let (mut actions, mut values) = (BTreeSet::new(), BTreeMap::new());
        for known in definitions(Scope::Selfservice) {
            let (scope, name) = (known.scope, known.name);
            match known.kind {
                Kind::Bool => actions.extend(session.may(cx, name)?.then_some(name)),
                Kind::Int => values
                    .extend(named_value::<i64>(cx, scope, name, who)?.map(|number| (name, number.into()))),
                Kind::Text | Kind::Set | Kind::IntOrDuration => {
                    values.extend(
                        named_value::<Box<str>>(cx, scope, name, who)?.map(|text| (name, (*text).into())),
                    );
                }
            }
        }
        let mut types_max = BTreeMap::new();
        for token_type in TokenType::ALL {
            let most = named_value::<i64>(cx, Scope::Enrollment, &max_token_of_type(token_type.name()), who)?;
            types_max.extend(most.filter(|most| *most >= 0).map(|most| (*token_type, most)));
        }
        let has_domain = value(cx, &FIDO2_RP_ID, who)?.is_some();
        let is_offered = |token_type: &TokenType| {
            actions.contains(rights::to_enroll(*token_type).as_str())
                && rights::to_activate(*token_type).is_none_or(|right| actions.contains(right))
                && (has_domain || *token_type != TokenType::Fido2)
        };
        let closest = rights::closest(cx, who)?;
        Ok(Box::new(Account {
            entrance: Entrance::of(cx)?,
            user: session.user.clone(),
            stage: session.record.stage,
            tokens: own_tokens(cx, session)?,
            proofs: session.proofs(cx).map(|tokens| shown(cx, tokens))?,
            types: TokenType::ALL.iter().copied().filter(is_offered).collect(),
            listed: actions.iter().copied().filter(|name| closest.contains(*name)).collect(),
            actions,
            values,
            tokens_max: value(cx, &MAXTOKEN, who)?.filter(|most| *most >= 0),
            types_max,
            pin_rule: if chooses_pin(cx, session)? { Some(PinRule::of(cx, who)?) } else { None },
            is_stale: session.is_stale(cx)?,
            is_checked_elsewhere: is_checked_elsewhere(cx, &session.user)?,
            dates_logins: cx.view.configuration().settings.last_access() != LastAccess::Off,
        }))
    }
}

/// `userservice/usertokenlist`. Available after the password step, because it is needed to choose a second factor.
#[derive(Clone, Copy, Debug)]
pub struct ListTokens;

impl Errand for ListTokens {
    type Reply = Vec<OwnToken>;

    fn admits(&self, stage: Stage) -> bool {
        stage == Stage::Password
    }

    fn run(&self, cx: &mut Context<'_>, session: &mut Session) -> Result<Vec<OwnToken>, Stop> {
        cx.audit.success = true;
        own_tokens(cx, session)
    }
}

/// `userservice/history`: returns the user whose audit rows the session may view.
#[derive(Clone, Copy, Debug)]
pub struct OpenHistory;

impl Errand for OpenHistory {
    type Reply = KnownUser;

    fn run(&self, cx: &mut Context<'_>, session: &mut Session) -> Result<KnownUser, Stop> {
        session.require(cx, HISTORY.name)?;
        cx.audit.success = true;
        Ok(session.user.clone())
    }
}

/// Returns the user's tokens. Unpaired devices are hidden until the user has verified a second factor.
fn own_tokens(cx: &mut Context<'_>, session: &Session) -> Result<Vec<OwnToken>, Stop> {
    let tokens = session.tokens(cx)?;
    let mut all = shown(cx, tokens);
    if session.record.confirmed_at.is_none() && session.is_stale(cx)? {
        all.retain(|token| token.unfinished.is_none() || token.is_pending);
    }
    Ok(all)
}

fn shown(cx: &mut Context<'_>, tokens: Vec<(Serial, Arc<TokenV1>)>) -> Vec<OwnToken> {
    let mut all = Vec::new();
    for (serial, token) in tokens {
        let Some(mut row) = bare_row(cx, &serial) else { continue };
        row.info.0.retain(|key, _| !UNTOLD.iter().any(|untold| key.starts_with(untold)));
        // Hide the resolver's file or server, which administrators see in this field.
        row.resolver_id =
            token.owner.as_ref().map(|owner| owner.resolver.resolver().to_string()).unwrap_or_default();
        let rules = token.token_type.rules();
        all.push(OwnToken {
            row,
            token_type: token.token_type,
            answers_as: answering(cx, &token).token_type,
            unfinished: rules.unfinished(&token.info).map(str::to_owned),
            is_awaited: is_awaited(&token.info),
            is_pending: is_pending(&token),
            obstacle: obstacle(cx, &serial, &token),
            has_pin: token.pin != Pin::Unset,
            codes_left: rules.codes_left(&cx.view.usage(&serial)),
        });
    }
    all
}

/// Returns the reason a token cannot be used in self-service. A token with invalid limits is treated as disabled.
pub(super) fn obstacle(cx: &mut Context<'_>, serial: &Serial, token: &TokenV1) -> Option<Obstacle> {
    let occasion = Occasion { now: cx.facts.now, realm: None, entry: EntryPoint::Portal };
    find_obstacle(token, &cx.view.usage(serial), occasion).unwrap_or(Some(Obstacle::Inactive))
}
