//! Validates a token of the old server and converts it to Tessera's records, without writing them.
//!
//! The token type checks its parameters as it does for `admin/init`. Enrollment policies do not apply: the token is
//! already in use, so a limit or a random PIN would lock its owner out.

use serde_json::Value;

use super::source::{SourceOwner, SourcePin, SourceToken};
use crate::decide::enrollment::draft::new_draft;
use crate::decide::pin::{store_device_pin, store_pin};
use crate::decide::prelude::*;
use crate::decide::tokens::enroll::truncate_description;
use crate::decide::tokens::import::check_parameters;
use crate::decide::tokens::set_properties::WINDOW_MAX;
use crate::decide::usage::limits::check_limits;
use crate::decide::{foreign_pin, size_limits};
use crate::record::token_info::FORWARD_SERIAL;
use crate::record::{InfoValue, TokenInfo};
use crate::resolver::resolver_name;
use crate::token::init::{CardPins, Init, OcraParams, SeedSource, UpstreamParams};
use crate::token::{SHARED_SECRET, TokenDraft, pw, serial, shared_secret_context, tan};
use crate::user::ResolverName;

/// Token info keys that are not copied, because they hold login state or a secret that is stored elsewhere.
const DROPPED_KEYS: [&str; 8] = [
    "count_auth",
    "count_auth_success",
    "dueDate",
    "last_access",
    "otp1c",
    "radius.secret",
    "timeShift",
    "until",
];
/// The token info keys for the recipient of an OTP. The recipient may come from the resolver instead.
const RECIPIENT_KEYS: [&str; 2] = ["phone", "email_address"];
const USER_ID_BYTES_MAX: usize = 1024;

/// Whether the realms, resolver and forward target of a token have to exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum References {
    Required,
    /// For dry runs, which write nothing. The real run may still create the missing objects.
    Optional,
}

/// The records that a token from the old server is converted to.
pub(super) struct ConvertedToken {
    pub(super) serial: Serial,
    pub(super) token: TokenV1,
    pub(super) usage: UsageV1,
}

pub(super) fn parse_serial(source: &SourceToken) -> Result<Serial, Refusal> {
    serial::parse(required(Some(&source.serial), "serial")?)
}

pub(super) fn convert(
    cx: &mut Context<'_>,
    source: &SourceToken,
    references: References,
) -> Result<ConvertedToken, Stop> {
    let serial = parse_serial(source)?;
    let unknown_type = || Refusal::UnknownTokenType(truncate_description(&source.token_type).into());
    let token_type = TokenType::find(&source.token_type).ok_or_else(unknown_type)?;
    let configuration = cx.view.configuration();
    let mut draft = new_draft(&serial, token_type, &configuration.settings, cx.facts.now);
    let info = convert_info(source);
    enroll(cx, source, &info, &mut draft, references)?;

    let TokenDraft { mut token, seed, device_pin, usage, .. } = draft;
    for (key, value) in info {
        token.info.entry(key).or_insert(value);
    }
    set_common_fields(source, &configuration, &mut token, references)?;
    token.created_at = timestamp_if_past(cx, source.created_at).unwrap_or(token.created_at);
    token.pin = convert_pin(cx, &serial, &source.pin)?;
    token.seed =
        seed.map(|seed| cx.seal(Purpose::Seed, serial.as_str(), seed.expose().as_bytes())).transpose()?;
    token.user_pin = device_pin.map(|pin| store_device_pin(cx, &serial, &pin)).transpose()?;
    if let Some(secret) = token_info::text(&token.info, SHARED_SECRET) {
        let sealed = cx.seal(Purpose::Seed, &shared_secret_context(serial.as_str()), secret.as_bytes())?;
        token_info::set_text(&mut token.info, SHARED_SECRET, &sealed.to_text());
    }
    check_limits(&token.info).map_err(|error| Refusal::Invalid(error.to_string().into()))?;
    size_limits::check_token(&token, None)?;
    Ok(ConvertedToken { serial, token, usage: UsageV1 { info: usage.info, ..convert_usage(cx, source) } })
}

/// Sets the seed and the other fields that depend on the token type.
fn enroll(
    cx: &mut Context<'_>,
    source: &SourceToken,
    info: &TokenInfo,
    draft: &mut TokenDraft,
    references: References,
) -> Result<(), Stop> {
    use TokenType::{Fido2, Forward, Push, Pw, Qr, Tan, U2f, Voice};

    let token_type = draft.token.token_type;
    if let Some(hash) = &source.password_hash {
        if token_type != Pw {
            return Err(Refusal::invalid("password_hash", "only pw tokens have a password").into());
        }
        return Ok(pw::adopt_foreign_hash(cx, draft, hash, source.digits)?);
    }
    let is_target_pending = token_type == Forward
        && references == References::Optional
        && token_info::text(info, FORWARD_SERIAL)
            .is_some_and(|target| cx.view.token(&target.into()).is_none());
    // Skip normal enrollment for these types, because it would start a new pairing or generate new codes.
    if matches!(token_type, Fido2 | U2f | Qr | Push | Tan) || is_target_pending {
        draft.seed.clone_from(&source.seed);
        if token_type == Tan {
            tan::adopt_codes(draft, source.seed.as_ref().ok_or(Refusal::MissingParameter("seed"))?)?;
        }
        draft.token.digits = source.digits.unwrap_or(draft.token.digits);
        return Ok(());
    }
    let mut request = enrollment_request(source, info)?;
    if token_type == Voice {
        // A voice token's seed never leaves the server, so a newly generated seed works just as well.
        request.seed.provided = None;
    }
    token_type.rules().enroll(cx, &request, draft)?;
    check_parameters(&request, draft)?;
    // The device is already set up, so discard the state that enrollment created for its first login.
    draft.usage.info.clear();
    draft.token.info.retain(|key, _| !RECIPIENT_KEYS.contains(&&**key));
    Ok(())
}

fn enrollment_request(source: &SourceToken, info: &TokenInfo) -> Result<Init, Refusal> {
    let text = |key: &str| token_info::text(info, key).map(str::to_owned);
    let seconds = |key: &'static str| match token_info::integer(info, key) {
        Ok(None) => Ok(None),
        Ok(Some(number)) if number >= 0 => Ok(Some(number.unsigned_abs())),
        Ok(Some(_)) | Err(_) => Err(Refusal::invalid(key, "expected a number of seconds")),
    };
    // Enrollment requires a recipient, so pass a placeholder. The caller replaces it with the real value, if there is
    // one.
    let [phone, email_address] = RECIPIENT_KEYS.map(|key| Some(key.to_owned()));
    Ok(Init {
        seed: SeedSource { provided: source.seed.clone(), generate: false },
        otplen: source.digits,
        hashlib: text("hashlib"),
        time_step: seconds("timeStep")?,
        time_window: seconds("timeWindow")?,
        device_pin: source.device_pin.clone(),
        card_pins: CardPins { user: source.device_pin.clone(), ..CardPins::default() },
        public_uid: text("public_uid"),
        ocra: OcraParams { suite: text("ocrasuite"), ..OcraParams::default() },
        forward_serial: text(FORWARD_SERIAL),
        yubico_id: text("yubico.tokenid"),
        phone,
        email_address,
        remote: UpstreamParams {
            server: text("remote.server"),
            checks_pin: flag(info, "remote.local_checkpin")?,
            ..UpstreamParams::default()
        },
        radius: UpstreamParams {
            server: text("radius.server"),
            user: text("radius.user"),
            secret: source.seed.clone(),
            checks_pin: flag(info, "radius.local_checkpin")?,
            allows_unsigned: flag(info, "radius.allow_unsigned")?,
            ..UpstreamParams::default()
        },
        ..Init::default()
    })
}

fn flag(info: &TokenInfo, key: &str) -> Result<Option<bool>, Refusal> {
    match info.get(key) {
        None => Ok(None),
        Some(InfoValue::Integer(number)) => Ok(Some(*number != 0)),
        Some(InfoValue::Text(text) | InfoValue::Json(text)) => {
            match text.trim().to_ascii_lowercase().as_str() {
                "" => Ok(None),
                "1" | "true" => Ok(Some(true)),
                "0" | "false" => Ok(Some(false)),
                _ => Err(Refusal::invalid(key, "expected 0 or 1")),
            }
        }
    }
}

fn convert_info(source: &SourceToken) -> TokenInfo {
    let convert = |value: &Value| match (value.as_str(), value.as_i64()) {
        (Some(text), _) => InfoValue::Text(text.into()),
        (_, Some(number)) => InfoValue::Integer(number),
        _ => InfoValue::Json(value.to_string().into()),
    };
    let kept =
        source.info.iter().filter(|(key, value)| !value.is_null() && !DROPPED_KEYS.contains(&key.as_str()));
    kept.map(|(key, value)| (key.as_str().into(), convert(value))).collect()
}

fn set_common_fields(
    source: &SourceToken,
    configuration: &Configuration,
    token: &mut TokenV1,
    references: References,
) -> Result<(), Refusal> {
    let window = |name: &str, given: Option<u32>, default: u32| match given {
        Some(window) if window > WINDOW_MAX => {
            Err(Refusal::invalid(name, format!("the limit is {WINDOW_MAX}")))
        }
        given => Ok(given.unwrap_or(default)),
    };
    token.count_window = window("count_window", source.count_window, token.count_window)?;
    token.sync_window = window("sync_window", source.sync_window, token.sync_window)?;
    token.fail_count_max = source.fail_count_max.unwrap_or(token.fail_count_max);
    token.description = truncate_description(&source.description);
    token.active = source.active;
    token.owner =
        source.owner.as_ref().map(|owner| convert_owner(owner, configuration, references)).transpose()?;
    for name in &source.realms {
        let name = RealmName::parse(name).map_err(|error| Refusal::invalid("realms", error.to_string()))?;
        // An unknown realm cannot be skipped, because a token without a realm is valid in all realms.
        token.realms.push(match configuration.find_realm(name.as_str()) {
            Some(realm) => realm,
            None if references == References::Optional => name,
            None => return Err(Refusal::NotFound(format!("realm {name} not found").into())),
        });
    }
    token.realms.sort_unstable();
    token.realms.dedup();
    Ok(())
}

fn convert_owner(
    owner: &SourceOwner,
    configuration: &Configuration,
    references: References,
) -> Result<Owner, Refusal> {
    if !(1..=USER_ID_BYTES_MAX).contains(&owner.user_id.len()) {
        return Err(Refusal::invalid("user_id", format!("must be 1 to {USER_ID_BYTES_MAX} bytes long")));
    }
    let kind = match configuration.resolvers.get(&ResolverName::from(owner.resolver.as_str())) {
        Some(resolver) => resolver.kind,
        // The owner will not be stored, so any resolver kind will do.
        None if references == References::Optional => ResolverKind::Sql,
        None => return Err(Refusal::UnknownResolver(owner.resolver.clone())),
    };
    Ok(Owner { resolver: resolver_name::spec(kind, &owner.resolver), user_id: owner.user_id.as_str().into() })
}

fn convert_pin(cx: &mut Context<'_>, serial: &Serial, pin: &SourcePin) -> Result<Pin, Stop> {
    Ok(match pin {
        SourcePin::Unset => Pin::Unset,
        SourcePin::Plain(pin) if pin.expose().is_empty() => Pin::Unset,
        // Store the PIN reversibly, because the `otp_pin_encrypt` policy is migrated only after the tokens.
        SourcePin::Plain(pin) => store_pin(cx, serial, pin.expose(), true)?,
        SourcePin::Hashed(hash) => {
            hash.validate().map_err(|error| Refusal::invalid("pin", error.to_string()))?;
            if hash.verify_if_fast("") == Some(true) {
                Pin::Unset
            } else {
                foreign_pin::seal(cx, serial, hash)?
            }
        }
    })
}

fn convert_usage(cx: &Context<'_>, source: &SourceToken) -> UsageV1 {
    let usage = source.usage;
    UsageV1 {
        next_counter: usage.next_counter,
        fail_count: usage.fail_count,
        time_shift: usage.time_shift,
        count_auth: usage.count_auth,
        count_auth_success: usage.count_auth_success,
        last_match_at: timestamp_if_past(cx, usage.last_match_at),
        last_success_at: timestamp_if_past(cx, usage.last_success_at),
        ..UsageV1::default()
    }
}

/// Converts Unix seconds. A time in the future is ignored.
fn timestamp_if_past(cx: &Context<'_>, seconds: Option<u64>) -> Option<UnixMillis> {
    seconds.filter(|seconds| *seconds <= cx.facts.now.seconds()).map(UnixMillis::from_seconds)
}
