//! privacyIDEA's `token` table, with its owners and token information.

use std::collections::BTreeMap;

use jiff::Timestamp;
use tessera_core::decide::migration::source::{SourceOwner, SourceToken};
use tessera_core::time::validity_date::parse_validity;

use super::directory::Directory;
use super::passkey_logins::PasskeyLogins;
use super::policies::ForbiddenTypes;
use super::servers::Servers;
use super::settings::filled;
use super::token_realms::TokenRealms;
use super::token_state;
use super::token_types::tessera_type;
use crate::database::{Database, Row, is_true};
use crate::error::MigrationError;
use crate::installation::Installation;
use crate::names::resolver_name;
use crate::paired;
use crate::plan::{LostAccess, Plan};
use crate::report::{Direction, Kind, Logins};
use crate::token_fields::{
    self, OldToken, decode_hex_text, non_empty, optional_number, timestamp, unix_seconds,
};

/// Token info keys to omit, because their values are sent in another field or only matter to privacyIDEA's own
/// bookkeeping.
const OMITTED_INFO: [&str; 10] = [
    "timeShift",
    "count_auth",
    "count_auth_success",
    "otp1c",
    "dueDate",
    "last_auth",
    "creation_date",
    "assignment_date",
    "failcounter_exceeded",
    "last_matching_remote_serial",
];

const RENAMED_INFO: [(&str, &str); 3] =
    [("email", "email_address"), ("yubikey.prefix", "public_uid"), ("remote.resolver", "remote.resConf")];

/// The end of 2068, the last year that a validity date with a two-digit year can express.
const VALIDITY_MAX: Timestamp = Timestamp::constant(3_124_223_940, 0);

struct InfoRow {
    key: Box<str>,
    value: Box<str>,
    is_encrypted: bool,
}

struct OwnerRow {
    id: u64,
    owner: SourceOwner,
    realm: Option<String>,
}

/// Returns the owners of each token, by row ID.
async fn read_owners(
    database: &mut Database,
    directory: &Directory,
) -> Result<BTreeMap<String, Vec<OwnerRow>>, MigrationError> {
    let realms = database.rows("realm").await?;
    let mut owners = BTreeMap::<String, Vec<OwnerRow>>::new();
    let mut add = |row: Row| {
        let realm = realms.iter().find(|realm| realm.text("id") == row.text("realm_id"));
        let user_id = directory.user_id(row.text("resolver"), row.text("user_id"));
        let list = owners.entry(row.text("token_id").to_owned()).or_insert_with(|| Vec::with_capacity(1));
        list.push(OwnerRow {
            id: row.text("id").parse().unwrap_or(0),
            owner: SourceOwner { resolver: resolver_name(row.text("resolver")), user_id },
            realm: realm.map(|realm| realm.text("name").to_lowercase()),
        });
        list.sort_by_key(|owner| owner.id);
    };
    database.for_each("tokenowner", &mut add).await?;
    Ok(owners)
}

pub(super) async fn read(
    database: &mut Database,
    installation: &Installation,
    directory: &Directory,
    servers: &Servers,
    forbidden: &ForbiddenTypes,
    plan: &mut Plan,
) -> Result<(), MigrationError> {
    let mut realms = token_fields::read_realms(database).await?;
    let mut info = BTreeMap::<String, Vec<InfoRow>>::new();
    let mut add_info = |row: Row| {
        let entry = InfoRow {
            key: row.text("Key").into(),
            value: row.text("Value").into(),
            is_encrypted: row.text("Type") == "password",
        };
        info.entry(row.text("token_id").to_owned()).or_default().push(entry);
    };
    database.for_each("tokeninfo", &mut add_info).await?;
    let mut owners = read_owners(database, directory).await?;
    let passkeys = PasskeyLogins::new(&database.rows("policy").await?, plan.default_realm.clone());
    let token_realms = TokenRealms::read(database, directory).await?;

    let mut add = |row: Row| {
        let (id, old_type) = (row.text("id"), row.text("tokentype"));
        let entry = plan.report.entry(Kind::Token, row.text("serial"));
        let mut owners = owners.remove(id).unwrap_or_default().into_iter();
        let (owner, home) = owners.next().map_or((None, None), |first| (Some(first.owner), first.realm));
        for other in owners {
            entry.note("the token has several owners; only the first is kept");
            entry.affect(Direction::MayReject, Logins::with_token(row.text("serial"), Some(&other.owner)));
            plan.lost_access.push(LostAccess {
                serial: row.text("serial").to_owned(),
                owner: other.owner,
                realms: realms.get(id).into_iter().flatten().cloned().chain(other.realm).collect(),
            });
        }
        let is_revoked = row.flag("revoked") || row.flag("locked");
        if is_revoked {
            entry.note("the token was revoked; in Tessera it is disabled and can be enabled again");
        }
        if let Some(new_type) =
            tessera_type(old_type).filter(|new_type| *new_type != old_type && old_type != "hotp")
        {
            entry.translate_to(new_type);
        }
        let mut token = SourceToken {
            serial: row.text("serial").to_owned(),
            description: row.text("description").to_owned(),
            owner,
            realms: realms.remove(id).unwrap_or_default(),
            active: row.flag("active") && !is_revoked,
            ..SourceToken::default()
        };
        plan.lost_access.extend(token_realms.restrict(&mut token, home.as_deref(), entry));
        forbidden.disable(old_type, &mut token, entry);
        let translation = read_columns(&row, info.remove(id).unwrap_or_default(), installation, &mut token)
            .and_then(|source| {
                translate_type(&source, installation, servers, &mut token)?;
                passkeys.announce(old_type, &token, entry);
                token_state::translate(&row, &source, installation, servers, &mut token, entry);
                Ok(())
            });
        plan.add_token(id, token, translation);
    };
    database.for_each("token", &mut add).await
}

/// Fills in the fields that all token types share.
fn read_columns(
    row: &Row,
    info: Vec<InfoRow>,
    installation: &Installation,
    token: &mut SourceToken,
) -> Result<OldToken, String> {
    let (key, old_type) = (&installation.keys.tokens, row.text("tokentype").to_lowercase());
    token.token_type =
        tessera_type(&old_type).ok_or_else(|| format!("Tessera has no token type {old_type}"))?.to_owned();
    // These types have no key until the device has answered.
    if !token_state::is_enrolled(row) && matches!(token.token_type.as_str(), "push" | "fido2" | "u2f") {
        return Err(format!("the enrollment is not finished ({})", row.text("rollout_state")));
    }
    let seed = key.decrypt(row.text("key_iv"), row.text("key_enc")).ok_or("the seed cannot be decrypted")?;
    let mut source = OldToken {
        token_type: old_type,
        secret: seed.as_bytes().to_vec().into(),
        counter: row.number("count", 0)?,
        info: BTreeMap::new(),
    };
    for InfoRow { key, value, is_encrypted } in info {
        if is_encrypted {
            // Encrypted values are not copied to the new token, because Tessera stores token information unencrypted.
            let value = installation
                .keys
                .config
                .decrypt_joined(&value)
                .ok_or_else(|| format!("{key} cannot be decrypted"))?;
            source.info.insert(key.into(), value.as_str().into());
            continue;
        }
        // A refill token is a secret with which an offline client fetches more OTPs.
        if !value.is_empty() && !OMITTED_INFO.contains(&&*key) && !key.starts_with("refilltoken") {
            let name = RENAMED_INFO.iter().find(|(old, _)| **old == *key).map_or(&*key, |(_, new)| new);
            token.info.insert(name.to_owned(), convert_info(&key, &value)?.into());
        }
        source.info.insert(key.into(), value.into_string().into());
    }
    let device_pin = key.decrypt(row.text("user_pin_iv"), row.text("user_pin"));
    token.seed = non_empty(&seed);
    token.device_pin = non_empty(&device_pin.ok_or("the device PIN cannot be decrypted")?);
    token.pin = token_fields::pin(row.text("pin_hash"), row.text("pin_seed"), key)?;
    token.digits = optional_number(row, "otplen")?.filter(|_| token.token_type != "pw");
    token.count_window = optional_number(row, "count_window")?;
    token.sync_window = optional_number(row, "sync_window")?;
    token.fail_count_max = optional_number(row, "maxfail")?;
    token.created_at = source.info("creation_date").as_deref().and_then(unix_seconds);
    token.usage = token_fields::usage(&source, row.number("failcount", 0)?)?;
    token.usage.last_success_at = source.info("last_auth").as_deref().and_then(unix_seconds);
    Ok(source)
}

fn convert_info(key: &str, value: &str) -> Result<String, String> {
    match key {
        "validity_period_start" | "validity_period_end" if parse_validity(value).is_none() => {
            let time = timestamp(value).ok_or_else(|| format!("{key} is not a valid date"))?;
            Ok(time.clamp(Timestamp::UNIX_EPOCH, VALIDITY_MAX).strftime("%d/%m/%y %H:%M").to_string())
        }
        "remote.local_checkpin" | "radius.local_checkpin" => Ok(u8::from(is_true(value)).to_string()),
        _ => Ok(value.to_owned()),
    }
}

fn translate_type(
    source: &OldToken,
    installation: &Installation,
    servers: &Servers,
    token: &mut SourceToken,
) -> Result<(), String> {
    match source.token_type.as_str() {
        "webauthn" | "passkey" | "push" | "edupush" | "tan" | "u2f" => {
            paired::translate(source, installation, token)?;
        }
        "sms" | "email" => {
            // In Tessera, an address in the token takes precedence over the flag.
            for (flag, address) in [("dynamic_phone", "phone"), ("dynamic_email", "email_address")] {
                if source.info(flag).is_some_and(|value| is_true(&value)) {
                    token.info.remove(address);
                }
            }
        }
        "hotp" | "paper" => {
            token
                .info
                .entry("hashlib")
                .or_insert(filled(installation, "hotp.hashlib").unwrap_or("sha1").into());
        }
        "totp" => {
            let parameter = |key: &str| {
                source.info(key).or_else(|| filled(installation, &format!("totp.{key}")).map(str::to_owned))
            };
            let seconds = |key: &str| parameter(key).and_then(|text| text.trim().parse::<u32>().ok());
            let step = seconds("timeStep").unwrap_or(30);
            token.info.entry("timeStep").or_insert(step.into());
            token.info.entry("hashlib").or_insert(parameter("hashlib").as_deref().unwrap_or("sha1").into());
            // privacyIDEA stores the last time step that was used.
            token.usage.next_counter = source.counter.saturating_add((source.counter > 0).into());
            // privacyIDEA records the position within the time step as drift, even if the device's clock is exact, so
            // discard small values.
            if token.usage.time_shift.unsigned_abs() <= u64::from(step)
                || parameter("useTimeShift").is_some_and(|value| !is_true(&value))
            {
                token.usage.time_shift = 0;
            }
            // privacyIDEA measures the window in seconds, whereas Tessera counts time steps.
            token.count_window =
                seconds("timeWindow").unwrap_or(180).checked_div(step).map(|steps| steps.max(1));
        }
        "registration" => {
            token.info.insert("count_auth_success_max".to_owned(), 1.into());
        }
        "remote" => {
            if let Some(id) = source.info("remote.server_id") {
                let url = servers.remote_url(&id).ok_or("the remote server does not exist")?;
                token.info.insert("remote.server".to_owned(), url.into());
            }
            token.info.entry("remote.path").or_insert("/validate/check".into());
        }
        "radius" => {
            if let Some(name) = source.info("radius.identifier") {
                let (address, secret) =
                    servers.radius(&name).ok_or("the RADIUS server is missing or unreadable")?;
                token.info.insert("radius.server".to_owned(), address.into());
                token.seed = Some(secret.into());
            } else if source.info("radius.system_settings").is_some_and(|value| is_true(&value)) {
                let setting = |key| filled(installation, key).ok_or_else(|| format!("{key} is not set"));
                token.info.insert("radius.server".to_owned(), setting("radius.server")?.into());
                token.seed = Some(setting("radius.secret")?.into());
            } else {
                let secret = token.seed.as_ref().and_then(|seed| decode_hex_text(seed.expose()));
                token.seed = Some(secret.ok_or("the token has no RADIUS secret")?);
            }
        }
        _ => {}
    }
    Ok(())
}
