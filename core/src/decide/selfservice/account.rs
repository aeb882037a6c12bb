//! What users see of themselves: their tokens, and what they may do.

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

/// How the keys of the token information begin that would let somebody finish another one's enrolment, or that are about servers.
const UNTOLD: [&str; 7] =
    ["registration_challenge", "challenge", "enrollment_", "sharedSecret", "nonce", "remote.", "radius."];

/// `userservice/context`, and what every page needs. Its caller shows no more than the stage allows.
#[derive(Clone, Copy, Debug)]
pub struct ShowAccount;

/// A user in a session.
#[derive(Clone, Debug)]
pub struct Account {
    /// What everybody is told.
    pub entrance: Entrance,
    /// Who it is.
    pub user: KnownUser,
    /// How far the session is.
    pub stage: Stage,
    /// The tokens, oldest first.
    pub tokens: Vec<OwnToken>,
    /// The tokens by which the user can show a second factor. They may be those of another realm.
    pub proofs: Vec<OwnToken>,
    /// The actions that are allowed.
    pub actions: BTreeSet<&'static str>,
    /// Those of them that LinOTP's applications are told.
    pub listed: Vec<&'static str>,
    /// The actions that have a value.
    pub values: BTreeMap<&'static str, Value>,
    /// `maxtoken`.
    pub tokens_max: Option<i64>,
    /// `maxtoken<TYPE>`.
    pub types_max: BTreeMap<TokenType, i64>,
    /// The types that may be enrolled, and activated if they need that.
    pub types: Vec<TokenType>,
    /// What a PIN has to be like; `None` if the user may set none, or logins ask for none.
    pub pin_rule: Option<PinRule>,
    /// Whether a second factor has to be shown before ways to log in are changed.
    pub is_stale: bool,
    /// Whether another server checks the user's codes.
    pub is_checked_elsewhere: bool,
    /// Whether logins are dated.
    pub dates_logins: bool,
}

/// A token as its owner sees it.
#[derive(Clone, Debug)]
pub struct OwnToken {
    /// What lists say of it.
    pub row: TokenRow,
    /// Its type.
    pub token_type: TokenType,
    /// The type of the token whose answers count: another one if it forwards.
    pub answers_as: TokenType,
    /// How far its device is connected, in LinOTP's word; `None` once it is.
    pub unfinished: Option<String>,
    /// Whether it waits for its first right answer.
    pub is_awaited: bool,
    /// Whether this session has begun it.
    pub is_pending: bool,
    /// What keeps it out of a sign-in.
    pub obstacle: Option<Obstacle>,
    /// Whether it has a PIN.
    pub has_pin: bool,
    /// How many recovery codes are left.
    pub codes_left: Option<usize>,
}

impl OwnToken {
    /// Whether it was set up to the end.
    #[must_use]
    pub const fn is_finished(&self) -> bool {
        self.unfinished.is_none() && !self.is_awaited
    }

    /// Whether its owner can sign in with it.
    #[must_use]
    pub fn works(&self) -> bool {
        self.is_finished() && self.obstacle.is_none() && self.codes_left != Some(0)
    }

    /// Whether it answers only when it is asked.
    #[must_use]
    pub fn needs_challenge(&self) -> bool {
        self.answers_as.rules().profile().modes == Modes::Challenge
    }
}

impl Account {
    /// Whether an action is allowed.
    #[must_use]
    pub fn may(&self, action: &Action<bool>) -> bool {
        self.actions.contains(action.name)
    }

    /// Whether one more token of a type is allowed. New recovery codes take the place of the old ones.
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

    /// Whether a new token of its type may take the place of this one.
    #[must_use]
    pub fn may_replace(&self, token: &OwnToken) -> bool {
        token.is_finished() && self.types.contains(&token.token_type) && self.may(&DELETE)
    }

    /// The number or address that the user store has for tokens of a type, and whether another one may be given.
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

/// `userservice/usertokenlist`. The choice of a second factor needs it, so the password is enough.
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

/// `userservice/history`: whose rows of the audit trail the session may see.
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

/// A device that waits to be connected is hidden until the user has shown a second factor.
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
        // Administrators see the resolver's file or server here.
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

/// What keeps a token out of the self-service. One whose limits cannot be read is as good as disabled.
pub(super) fn obstacle(cx: &mut Context<'_>, serial: &Serial, token: &TokenV1) -> Option<Obstacle> {
    let occasion = Occasion { now: cx.facts.now, realm: None, entry: EntryPoint::Portal };
    find_obstacle(token, &cx.view.usage(serial), occasion).unwrap_or(Some(Obstacle::Inactive))
}
