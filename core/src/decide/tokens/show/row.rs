//! One row of the token list.

use super::filter::NO_USER_INFO;
use super::owner_names::{OwnerIds, OwnerName, OwnerNames};
use crate::decide::directory::known_logins::last_known_login;
use crate::decide::person::departure::has_unknown_owner;
use crate::decide::prelude::*;
use crate::decide::tokens::state::{TokenState, TokenStates};
use crate::decide::usage::lockout;
use crate::decide::usage::lockout::Lock;
use crate::decision::facts::SerialPage;
use crate::record::token_info::LOST;
use crate::record::{InfoValue, TokenHead, TokenInfo, TypedKey};
use crate::resolver::resolver_name::resolver_id;
use crate::state::Slot;
use crate::text::ascii_json::quoted;
use crate::time::validity_date::parse_validity;
use crate::token::ocra2::used_steps;
use crate::token::skipped_otps;

/// Placeholder login for an owner who could not be looked up, and who may well exist.
pub const OWNER_UNAVAILABLE: &str = "/:resolver unavailable:/";

/// A token as administrators see it. Never carries a secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenRow {
    /// `LinOtp.TokenId`.
    pub id: u64,
    /// `LinOtp.TokenSerialnumber`.
    pub serial: Serial,
    /// `LinOtp.TokenType`, spelled as in LinOTP's token lists.
    pub token_type: &'static str,
    /// `LinOtp.TokenDesc`.
    pub description: String,
    /// `LinOtp.TokenInfo`.
    pub info: InfoView,
    /// `LinOtp.IdResolver`; empty if unassigned.
    pub resolver_id: String,
    /// `LinOtp.IdResClass` and `LinOtp.Userid`; `None` if unassigned.
    pub owner: Option<Owner>,
    /// `LinOtp.OtpLen`.
    pub digits: u32,
    /// `LinOtp.MaxFail`.
    pub fail_count_max: u32,
    /// The fail counter (`LinOtp.FailCount`).
    pub fail_count: u32,
    /// `LinOtp.LockedUntil`: when a temporary lock expires.
    pub locked_until: Option<UnixMillis>,
    /// `LinOtp.Count`.
    pub next_counter: u64,
    /// `LinOtp.CountWindow`.
    pub count_window: u32,
    /// `LinOtp.SyncWindow`.
    pub sync_window: u32,
    /// `LinOtp.Isactive`.
    pub active: bool,
    /// `LinOtp.CreationDate`.
    pub created_at: UnixMillis,
    /// `LinOtp.LastAuthSuccess`.
    pub last_success_at: Option<UnixMillis>,
    /// `LinOtp.LastAuthMatch`.
    pub last_match_at: Option<UnixMillis>,
    /// `LinOtp.RealmNames`.
    pub realms: Vec<RealmName>,
    /// The `User.*` fields.
    pub user: RowUser,
    pub state: TokenState,
}

impl TokenRow {
    #[must_use]
    pub fn is_orphaned(&self) -> bool {
        self.user.user_id == NO_USER_INFO
    }

    #[must_use]
    pub fn is_lost(&self) -> bool {
        !self.active && self.info.0.contains_key(LOST)
    }
}

/// The owner's attributes; all empty if unassigned.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RowUser {
    /// `User.username`; `/:no user info:/` if the owner no longer exists, or else possibly [`OWNER_UNAVAILABLE`].
    pub username: String,
    /// `User.userid`; `/:no user info:/` if the owner no longer exists.
    pub user_id: String,
    pub description: String,
    /// `User.<field>` for each requested field, in the order of the request.
    pub fields: Vec<(String, String)>,
    /// Whether the owner could not be looked up.
    pub is_unavailable: bool,
    /// The last known login of an owner who no longer exists, even if someone else has their ID now.
    pub former_username: Option<String>,
}

/// The token info as one JSON object. Combines the token's settings with the values that change on login.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InfoView(pub TokenInfo);

impl InfoView {
    #[must_use]
    pub fn new(token: &TokenV1, usage: &UsageV1) -> Self {
        let mut info = token.info.clone();
        crate::token::mask_server(&mut info);
        let usage_info = usage.info.iter().filter(|(key, _)| {
            !lockout::is_lock_state_key(key)
                && !matches!(&***key, skipped_otps::INFO_KEY | used_steps::INFO_KEY)
        });
        info.extend(usage_info.map(|(key, value)| (key.clone(), value.clone())));
        let mut number = |key: &str, value: Option<u64>| {
            if let Some(value) = value {
                let value = InfoValue::Integer(i64::try_from(value).unwrap_or(i64::MAX));
                info.insert(key.into(), value);
            }
        };
        number("count_auth", usage.count_auth.map(u64::from));
        number("count_auth_success", usage.count_auth_success.map(u64::from));
        number("otp1c", usage.auto_resync.map(|resync| resync.counter));
        number("dueDate", usage.auto_resync.and_then(|resync| resync.due_at));
        if token.token_type == TokenType::Totp || usage.time_shift != 0 {
            info.insert("timeShift".into(), InfoValue::Integer(usage.time_shift));
        }
        Self(info)
    }

    /// Formats the info as LinOTP does: JSON with one member per line, or an empty string if there are no entries.
    #[must_use]
    pub fn text(&self) -> String {
        if self.0.is_empty() {
            return String::new();
        }
        let members: Vec<String> = self
            .0
            .iter()
            .map(|(key, value)| format!("{}: {}", quoted(key), info_value_to_json(value)))
            .collect();
        format!("{{\n{}\n}}", members.join(",\n"))
    }

    /// Returns the JSON object, with the validity period in ISO 8601 without a time zone (`tokeninfo_format=json`).
    #[must_use]
    pub fn to_json_object(&self) -> serde_json::Map<String, serde_json::Value> {
        self.0.iter().map(|(key, value)| (key.to_string(), to_json_value(key, value))).collect()
    }
}

fn to_json_value(key: &str, value: &InfoValue) -> serde_json::Value {
    match value {
        InfoValue::Text(text) if matches!(key, "validity_period_start" | "validity_period_end") => {
            iso_date(text).unwrap_or_else(|| text.to_string()).into()
        }
        InfoValue::Text(text) => text.to_string().into(),
        InfoValue::Integer(number) => (*number).into(),
        InfoValue::Json(text) => serde_json::from_str(text).unwrap_or_default(),
    }
}

fn iso_date(text: &str) -> Option<String> {
    Some(parse_validity(text)?.format("%FT%T"))
}

fn info_value_to_json(value: &InfoValue) -> String {
    match value {
        InfoValue::Text(text) => quoted(text),
        InfoValue::Integer(number) => number.to_string(),
        InfoValue::Json(text) => text.to_string(),
    }
}

pub(super) struct PageToken {
    serial: Serial,
    created: u64,
    token: Arc<TokenV1>,
}

impl PageToken {
    /// Returns `None` if the record in `slot` does not hold a token.
    pub(super) fn new(serial: &Serial, slot: Slot) -> Option<Self> {
        Some(Self { serial: serial.clone(), created: slot.created, token: key::Token::value(slot.record)? })
    }
}

/// Builds the rows for `serials`, looking up any owners that are not covered by `known`.
pub(super) fn rows(
    cx: &mut Context<'_>,
    serials: &[Serial],
    user_fields: &[String],
    page: Option<&Arc<SerialPage>>,
    known: &OwnerNames,
) -> Result<Vec<TokenRow>, Stop> {
    let state = cx.view.untracked_state();
    let listed = |serial| PageToken::new(serial, state.record(&Key::Token(Serial::clone(serial)))?);
    let listed: Vec<PageToken> = serials.iter().filter_map(listed).collect();
    let mut owners = OwnerIds::default();
    for owner in listed.iter().filter_map(|listed| listed.token.owner.as_ref()) {
        if !known.has_resolver(&owner.resolver) {
            owners.add(owner.resolver.as_str(), owner.user_id.as_str());
        }
    }
    let fetched_names = OwnerNames::look_up(cx, &owners, user_fields, page)?;
    let name = |owner: &Owner| {
        let names = if known.has_resolver(&owner.resolver) { known } else { &fetched_names };
        names.get(&owner.resolver, &owner.user_id)
    };
    let row = |listed: &PageToken| {
        row(cx, listed, listed.token.owner.as_ref().map_or(OwnerName::Gone, name), user_fields)
    };
    Ok(listed.iter().map(row).collect())
}

pub(super) fn row(
    cx: &mut Context<'_>,
    page_token: &PageToken,
    name: OwnerName<'_>,
    user_fields: &[String],
) -> TokenRow {
    let PageToken { serial, created, token } = page_token;
    let usage = cx.view.untracked_state().usage(serial);
    let configuration = cx.view.configuration();
    let source = token.owner.as_ref().and_then(|owner| configuration.sources.get(&owner.resolver));
    TokenRow {
        id: *created,
        serial: serial.clone(),
        token_type: token.token_type.stored_name(),
        description: token.description.to_string(),
        info: InfoView::new(token, &usage),
        resolver_id: source.map(resolver_id).unwrap_or_default(),
        owner: token.owner.clone(),
        digits: token.digits,
        fail_count_max: token.fail_count_max,
        fail_count: lockout::effective_fail_count(token.fail_count_max, &usage, cx.facts.now),
        locked_until: Lock::from_usage(token.fail_count_max, &usage, cx.facts.now).end(),
        next_counter: usage.next_counter,
        count_window: token.count_window,
        sync_window: token.sync_window,
        active: token.active,
        created_at: token.created_at,
        last_success_at: usage.last_success_at,
        last_match_at: usage.last_match_at,
        realms: token.realms.clone(),
        user: row_user(cx, page_token, name, user_fields),
        state: row_state(cx, page_token, &usage, name),
    }
}

/// Adds what the owner's resolver has said to the state that a scan finds.
fn row_state(cx: &Context<'_>, listed: &PageToken, usage: &UsageV1, name: OwnerName<'_>) -> TokenState {
    let (serial, token) = (listed.serial.as_str(), &*listed.token);
    let states = TokenStates::new(cx.view.untracked_state(), cx.facts.now);
    let is_suspended = match name {
        OwnerName::Found(holder) => holder.suspended.iter().any(|(other, _)| *other == listed.serial),
        OwnerName::Gone | OwnerName::Unknown(_) => states.has_departure(serial),
    };
    let state = states.of((serial, &TokenHead::from(token)), usage, is_suspended);
    let is_orphaned = state.is_usable() && token.owner.is_some() && matches!(name, OwnerName::Gone);
    if is_orphaned { TokenState::Orphaned } else { state }
}

fn row_user(cx: &Context<'_>, listed: &PageToken, name: OwnerName<'_>, user_fields: &[String]) -> RowUser {
    let mut values = if let OwnerName::Found(name) = name { name.fields.iter() } else { [].iter() };
    let mut next = || values.next().map(ToString::to_string).unwrap_or_default();
    let fields = user_fields.iter().map(|field| (field.clone(), next())).collect();
    match (&listed.token.owner, name) {
        (None, _) => RowUser { fields, ..RowUser::default() },
        (Some(owner), OwnerName::Unknown(_)) => RowUser {
            username: OWNER_UNAVAILABLE.to_owned(),
            user_id: owner.user_id.to_string(),
            fields,
            is_unavailable: true,
            ..RowUser::default()
        },
        (Some(_), OwnerName::Gone) => RowUser {
            // The last login under a damaged ID may have been another user's.
            former_username: last_known_login(cx, &listed.serial)
                .filter(|_| !has_unknown_owner(cx.view.untracked_state(), &listed.serial)),
            username: NO_USER_INFO.to_owned(),
            user_id: NO_USER_INFO.to_owned(),
            fields,
            ..RowUser::default()
        },
        (Some(owner), OwnerName::Found(name)) => RowUser {
            username: name.login.to_string(),
            user_id: owner.user_id.to_string(),
            description: name.description.to_string(),
            fields,
            is_unavailable: false,
            former_username: name
                .suspended
                .iter()
                .find(|(serial, login)| *serial == listed.serial && !login.is_empty())
                .map(|(_, login)| login.to_string()),
        },
    }
}
