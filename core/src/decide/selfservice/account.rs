//! A user's view of their own tokens and permissions.

use std::str;

use serde_json::Value;

use super::{offer, rights};
use crate::audit::account::{Accounts, Reader};
use crate::audit::search::{Column, Filter, Pattern};
use crate::decide::admins::audit_access::rows_of_user;
use crate::decide::directory::user::KnownUser;
use crate::decide::enrollment::pending::{is_pending, replaced_tokens};
use crate::decide::login::without_pin::effective_token;
use crate::decide::person::factor::awaits_first_code;
use crate::decide::policy_lookup::{named_value, value};
use crate::decide::prelude::*;
use crate::decide::selfservice::login_page::LoginPageInfo;
use crate::decide::selfservice::pin_rule::{PinRule, can_choose_pin, passkeys_need_pin};
use crate::decide::selfservice::session::{SelfServiceAction, Session, is_verified_upstream};
use crate::decide::stored::sessions::SessionKind;
use crate::decide::tokens::link_issuer::usable_invitation;
use crate::decide::tokens::show::{TokenRow, row_without_owner};
use crate::decide::usage::limits::{UnusableReason, UsageContext, find_unusable_reason};
use crate::policy::catalogue::authentication::PUSHTOKEN_PAIRING_URL;
use crate::policy::catalogue::enrollment::{MAXTOKEN, max_token_action_for_type};
use crate::policy::catalogue::selfservice::{DELETE, HISTORY};
use crate::policy::catalogue::{Action, definitions};
use crate::policy::value::ValueType;
use crate::record::SessionStage;
use crate::settings::LastAccess;
use crate::token::LoginModes;
use crate::token::fido2::passkey_domain;
use crate::token::push::uses_privacyidea_app;

/// Prefixes of token info keys to hide, because they describe servers or could be used to hijack an enrollment.
const HIDDEN_INFO_PREFIXES: [&str; 7] =
    ["registration_challenge", "challenge", "enrollment_", "sharedSecret", "nonce", "remote.", "radius."];

/// The token info keys of the phone number or email address that receives codes.
pub const ADDRESS_KEYS: [&str; 2] = ["phone", "email_address"];

/// Masks a phone number or email address, because it is shown before the second factor has been verified.
#[must_use]
pub fn mask_address(address: &str) -> String {
    match address.split_once('@') {
        Some((name, domain)) => format!("{}•••@{domain}", name.chars().take(1).collect::<String>()),
        None => format!(
            "•••{}",
            address.chars().skip(address.chars().count().saturating_sub(2)).collect::<String>()
        ),
    }
}

/// `userservice/context`: the data that every page needs. The caller must show only what the session's stage allows.
#[derive(Clone, Copy, Debug)]
pub struct ShowAccount;

#[derive(Clone, Debug)]
pub struct Account {
    /// The public settings, which are also available before sign-in.
    pub login_page: LoginPageInfo,
    pub user: KnownUser,
    pub stage: SessionStage,
    /// The tokens, oldest first.
    pub tokens: Vec<OwnToken>,
    /// The tokens that the user can use as a second factor. They may be in another realm.
    pub second_factors: Vec<OwnToken>,
    pub actions: BTreeSet<&'static str>,
    /// The subset of `actions` reported to LinOTP's frontends.
    pub advertised_actions: Vec<&'static str>,
    pub values: BTreeMap<&'static str, Value>,
    /// The token limit from the `maxtoken` policy.
    pub tokens_max: Option<i64>,
    /// The per-type token limits from the `maxtoken<TYPE>` policies.
    pub type_limits: BTreeMap<TokenType, i64>,
    /// The token types that the user may enroll and, where required, activate.
    pub types: Vec<TokenType>,
    /// The types to offer first. `None` means all of them.
    pub main_types: Option<Vec<TokenType>>,
    /// The PIN requirements. `None` if the user may not set a PIN or logins do not use one.
    pub pin_rule: Option<PinRule>,
    /// Whether a new passkey needs a token PIN, assuming that other tokens need one.
    pub passkeys_need_pin: bool,
    /// Whether the user must verify a second factor before changing login methods.
    pub needs_step_up: bool,
    /// Whether another server checks the user's codes.
    pub is_verified_upstream: bool,
    pub tracks_last_login: bool,
    /// Whether an administrator's link can still set up a token.
    pub has_invitation: bool,
}

#[derive(Clone, Debug)]
pub struct OwnToken {
    pub row: TokenRow,
    pub token_type: TokenType,
    /// The target's type for a forward token, otherwise the token's own type.
    pub effective_type: TokenType,
    /// LinOTP's name for the pairing state, or `None` once pairing is complete.
    pub pairing_state: Option<String>,
    /// Whether the user still has to confirm enrollment by entering a code.
    pub is_unconfirmed: bool,
    /// Whether this session is enrolling the token.
    pub is_pending: bool,
    /// The reason the token cannot be used to sign in, if any.
    pub unusable_reason: Option<UnusableReason>,
    pub has_pin: bool,
    /// Whether this sign-in needs the PIN despite the password.
    pub needs_pin: bool,
    /// Whether finishing this pending token removes another.
    pub is_replacement: bool,
    /// Whether the token, or its forward target, is paired with the privacyIDEA Authenticator.
    pub uses_privacyidea_app: bool,
    pub codes_left: Option<usize>,
}

impl OwnToken {
    /// Returns true if enrollment is complete.
    #[must_use]
    pub const fn is_finished(&self) -> bool {
        self.pairing_state.is_none() && !self.is_unconfirmed
    }

    /// Returns true if the owner can sign in with this token.
    #[must_use]
    pub fn is_usable(&self) -> bool {
        self.is_finished() && self.unusable_reason.is_none() && self.codes_left != Some(0)
    }

    /// Returns true if the token only supports challenge-response.
    #[must_use]
    pub fn needs_challenge(&self) -> bool {
        self.effective_type.rules().profile().modes == LoginModes::Challenge
    }
}

impl Account {
    #[must_use]
    pub fn is_permitted(&self, action: &Action<bool>) -> bool {
        self.actions.contains(action.name)
    }

    /// Returns true if the user may add a token of this type. New recovery codes replace the old ones.
    #[must_use]
    pub fn may_add(&self, token_type: TokenType) -> bool {
        let counted = || self.tokens.iter().filter(|token| !token.is_pending);
        let same_type = counted().filter(|token| token.token_type == token_type).count();
        let has_room = |count: usize, limit: Option<i64>| {
            limit.is_none_or(|limit| i64::try_from(count).is_ok_and(|count| count < limit))
        };
        let within_limit = has_room(counted().count(), self.tokens_max)
            && has_room(same_type, self.type_limits.get(&token_type).copied());
        self.types.contains(&token_type) && (within_limit || (token_type == TokenType::Tan && same_type > 0))
    }

    /// Returns true if the user may replace this token with a new one of the same type.
    #[must_use]
    pub fn may_replace(&self, token: &OwnToken) -> bool {
        token.is_finished() && self.types.contains(&token.token_type) && self.is_permitted(&DELETE)
    }

    /// Returns the user's phone number or email address from the resolver, and whether the user may override it.
    #[must_use]
    pub fn address(&self, token_type: TokenType) -> Option<(&str, bool)> {
        let (action, stored) = super::enroll::stored_address(&self.user, token_type)?;
        Some((stored, self.values.get(action.name) != Some(&Value::from(0))))
    }
}

impl SelfServiceAction for ShowAccount {
    type Reply = Box<Account>;
    const AUDITED: bool = false;

    fn is_allowed_at(&self, _: SessionStage) -> bool {
        true
    }

    fn is_allowed_after_invitation(&self) -> bool {
        true
    }

    fn run(&self, cx: &mut Context<'_>, session: &mut Session) -> Result<Box<Account>, Stop> {
        let second_factors = session.second_factors(cx)?;
        let mut account = Box::new(Account {
            login_page: LoginPageInfo::default(),
            user: session.user.clone(),
            stage: session.record.stage,
            tokens: Vec::new(),
            second_factors: to_own_tokens(cx, session, second_factors)?,
            actions: BTreeSet::new(),
            advertised_actions: Vec::new(),
            values: BTreeMap::new(),
            tokens_max: None,
            type_limits: BTreeMap::new(),
            types: Vec::new(),
            main_types: None,
            pin_rule: None,
            passkeys_need_pin: false,
            needs_step_up: false,
            is_verified_upstream: is_verified_upstream(cx, &session.user)?
                && (session.kind != SessionKind::Oidc
                    || offer::forwarding_obstacle(cx, &session.user)?.is_none()),
            tracks_last_login: cx.view.configuration().settings.last_access() != LastAccess::Off,
            has_invitation: usable_invitation(cx, &session.user)?.is_some(),
        });
        // A faulty self-service policy must not keep out the administrators who could fix it.
        if session.kind != SessionKind::Admin {
            account.add_self_service(cx, session)?;
        }
        Ok(account)
    }
}

impl Account {
    fn add_self_service(&mut self, cx: &mut Context<'_>, session: &Session) -> Result<(), Stop> {
        let target = session.policy_subject();
        let (mut actions, mut values) = (BTreeSet::new(), BTreeMap::new());
        for definition in definitions(Scope::Selfservice) {
            let (scope, name) = (definition.scope, definition.name);
            match definition.kind {
                ValueType::Bool => actions.extend(session.is_permitted(cx, name)?.then_some(name)),
                ValueType::Int => values
                    .extend(named_value::<i64>(cx, scope, name, target)?.map(|number| (name, number.into()))),
                ValueType::Text | ValueType::Set | ValueType::IntOrDuration => {
                    values.extend(
                        named_value::<Box<str>>(cx, scope, name, target)?.map(|text| (name, (*text).into())),
                    );
                }
            }
        }
        for token_type in TokenType::ALL {
            let limit = named_value::<i64>(
                cx,
                Scope::Enrollment,
                &max_token_action_for_type(token_type.name()),
                target,
            )?;
            self.type_limits.extend(limit.filter(|limit| *limit >= 0).map(|limit| (*token_type, limit)));
        }
        let has_rp_id = passkey_domain(cx, target)?.is_some();
        // A phone cannot pair unless it is told where the cluster is.
        let can_pair = cx.view.configuration().settings.selfservice_base_url().is_some()
            || cx
                .view
                .configuration()
                .policies
                .may_set(PUSHTOKEN_PAIRING_URL.scope, PUSHTOKEN_PAIRING_URL.name);
        let may_add_codes = session.may_add_recovery_codes(cx);
        let is_offered = |token_type: &TokenType| {
            actions.contains(rights::enroll_action(*token_type).as_str())
                && rights::activate_action(*token_type).is_none_or(|right| actions.contains(right))
                && (has_rp_id || *token_type != TokenType::Fido2)
                && (can_pair || *token_type != TokenType::Push)
                && (may_add_codes || *token_type != TokenType::Tan)
                && (session.application.as_ref()).is_none_or(|found| found.allows_method(*token_type))
        };
        let most_specific = rights::most_specific_actions(cx, target)?;
        self.types = TokenType::ALL.iter().copied().filter(is_offered).collect();
        self.main_types = cx.view.configuration().main_methods(self.user.realm.as_str());
        self.advertised_actions =
            actions.iter().copied().filter(|name| most_specific.contains(*name)).collect();
        (self.actions, self.values) = (actions, values);
        self.login_page = LoginPageInfo::load(cx)?;
        self.tokens = own_tokens(cx, session)?;
        self.tokens_max = value(cx, &MAXTOKEN, target)?.filter(|limit| *limit >= 0);
        self.passkeys_need_pin = passkeys_need_pin(cx, session)?;
        self.pin_rule = if can_choose_pin(cx, session)? { Some(PinRule::load(cx, target)?) } else { None };
        self.needs_step_up = session.needs_step_up(cx)?;
        Ok(())
    }
}

/// `userservice/usertokenlist`. Available after the password step, because the user needs the token list to choose a
/// second factor.
#[derive(Clone, Copy, Debug)]
pub struct ListTokens;

impl SelfServiceAction for ListTokens {
    type Reply = Vec<OwnToken>;

    fn is_allowed_at(&self, stage: SessionStage) -> bool {
        stage == SessionStage::Password
    }

    fn run(&self, cx: &mut Context<'_>, session: &mut Session) -> Result<Vec<OwnToken>, Stop> {
        cx.audit.success = true;
        own_tokens(cx, session)
    }
}

/// `userservice/history`: returns the user whose audit rows the session may view.
#[derive(Clone, Copy, Debug)]
pub struct AuthorizeActivityView;

impl SelfServiceAction for AuthorizeActivityView {
    type Reply = (Filter, Accounts);

    fn run(&self, cx: &mut Context<'_>, session: &mut Session) -> Result<Self::Reply, Stop> {
        session.require_permission(cx, HISTORY.name)?;
        cx.audit.success = true;
        let user = &session.user;
        let realm = Filter::matching(Column::Realm, vec![Pattern::exactly(user.realm.as_str())]);
        Ok((
            Filter::All(vec![rows_of_user(cx, user, &[], Reader::User), realm]),
            Accounts::new(user.owners()),
        ))
    }
}

/// Returns the user's tokens. Unpaired devices are hidden until the user has verified a second factor.
fn own_tokens(cx: &mut Context<'_>, session: &Session) -> Result<Vec<OwnToken>, Stop> {
    let tokens = session.tokens(cx)?;
    let mut all = to_own_tokens(cx, session, tokens)?;
    if session.confirmed_at().is_none() && session.needs_step_up(cx)? {
        all.retain(|token| token.pairing_state.is_none() || token.is_pending);
    }
    Ok(all)
}

fn to_own_tokens(
    cx: &mut Context<'_>,
    session: &Session,
    tokens: Vec<(Serial, Arc<TokenV1>)>,
) -> Result<Vec<OwnToken>, Stop> {
    let mut all = Vec::new();
    for (serial, token) in tokens {
        let Some(mut row) = row_without_owner(cx, &serial) else { continue };
        row.info.0.retain(|key, _| !HIDDEN_INFO_PREFIXES.iter().any(|prefix| key.starts_with(prefix)));
        for key in ADDRESS_KEYS.into_iter().filter(|_| session.record.stage == SessionStage::Password) {
            if let Some(address) = token_info::text(&token.info, key).filter(|text| !text.is_empty()) {
                row.description = row.description.replace(address, &mask_address(address));
                token_info::set_text(&mut row.info.0, key, &mask_address(address));
            }
        }
        // Replace this field, because it contains the resolver's file path or server, which only administrators may
        // see.
        row.resolver_id =
            token.owner.as_ref().map(|owner| owner.resolver.resolver().to_string()).unwrap_or_default();
        let rules = token.token_type.rules();
        all.push(OwnToken {
            row,
            token_type: token.token_type,
            effective_type: effective_token(cx, &token).token_type,
            uses_privacyidea_app: uses_privacyidea_app(&effective_token(cx, &token).info),
            pairing_state: rules.pending_state(&token.info).map(str::to_owned),
            is_unconfirmed: awaits_first_code(&token.info),
            is_pending: is_pending(&token),
            unusable_reason: unusable_reason(cx, session, &serial, &token),
            has_pin: token.pin != Pin::Unset,
            needs_pin: session.needs_pin(cx, (&serial, &token))?,
            is_replacement: !replaced_tokens(&token).is_empty(),
            codes_left: rules.codes_left(&cx.view.usage(&serial)),
        });
    }
    Ok(all)
}

/// Returns the reason a token cannot be used in this session. A token with invalid limits is treated as disabled.
pub(super) fn unusable_reason(
    cx: &mut Context<'_>,
    session: &Session,
    serial: &Serial,
    token: &TokenV1,
) -> Option<UnusableReason> {
    let usage_context = UsageContext { now: cx.facts.now, realm: None, entry: session.kind.entry() };
    find_unusable_reason(token, &cx.view.usage(serial), usage_context)
        .unwrap_or(Some(UnusableReason::Inactive))
}
