//! LinOTP's `Token` table.

use std::collections::BTreeMap;

use tessera_client::Secret;
use tessera_core::algo::foreign_hash::ForeignHash;
use tessera_core::decide::migration::source::{SourceOwner, SourceToken};

use super::admin_names::AdminNames;
use crate::database::{Database, Row};
use crate::error::MigrationError;
use crate::installation::Installation;
use crate::paired;
use crate::plan::Plan;
use crate::report::Kind;
use crate::token_fields::{self, OldToken, decode_hex_text, non_empty, optional_number, unix_seconds};

/// An IV with this value (`:1:` in hex) indicates that the seed column holds a password hash.
const HASHED_PASSWORD_IV: &str = "3a313a";

/// Token information that logins modify. Each entry is either migrated as usage data or expires within minutes.
const VOLATILE_INFO: [&str; 6] =
    ["timeShift", "count_auth", "count_auth_success", "otp1c", "dueDate", "until"];

pub(super) async fn read(
    database: &mut Database,
    installation: &Installation,
    admins: &AdminNames<'_>,
    plan: &mut Plan,
) -> Result<(), MigrationError> {
    let mut realms = token_fields::read_realms(database).await?;
    let version = installation.setting("sql_data_model_version").unwrap_or_default();
    let mut add = |row: Row| {
        let (id, user_id) = (row.text("LinOtpTokenId"), row.text("LinOtpUserid"));
        let resolver = admins.resolver_name(row.text("LinOtpIdResClass"));
        let mut token = SourceToken {
            serial: row.text("LinOtpTokenSerialnumber").to_owned(),
            token_type: match row.text("LinOtpTokenType") {
                "" => "hmac".to_owned(),
                name => name.to_lowercase(),
            },
            description: row.text("LinOtpTokenDesc").to_owned(),
            owner: (!user_id.is_empty()).then(|| SourceOwner { resolver, user_id: user_id.to_owned() }),
            realms: realms.remove(id).iter().flatten().map(|realm| admins.realm_name(realm)).collect(),
            active: row.flag("LinOtpIsactive"),
            created_at: unix_seconds(row.text("LinOtpCreationDate")),
            ..SourceToken::default()
        };
        let old_padding_count = installation.keys.tokens.old_padding_count.get();
        let translation = translate(&row, installation, &mut token);
        let entry = plan.report.entry(Kind::Token, &token.serial);
        if version >= "3.1" && installation.keys.tokens.old_padding_count.get() > old_padding_count {
            entry.note(
                "the LinOTP 3.1 upgrade made one of this token's secrets unreadable; the token works again in Tessera",
            );
        }
        plan.add_token(id, token, translation);
    };
    database.for_each("token", &mut add).await
}

fn translate(row: &Row, installation: &Installation, token: &mut SourceToken) -> Result<(), String> {
    let key = &installation.keys.tokens;
    let (iv, mut encrypted) = (row.text("LinOtpKeyIV"), row.text("LinOtpKeyEnc"));
    if iv == HASHED_PASSWORD_IV {
        let hash = decode_hex_text(std::mem::take(&mut encrypted)).ok_or("the password hash is corrupt")?;
        token.password_hash = Some(ForeignHash::Crypt { hash, pepper: Secret::default() });
    }
    let seed = key.decrypt(iv, encrypted).ok_or("the seed cannot be decrypted")?;
    let source = OldToken {
        token_type: token.token_type.clone(),
        secret: seed.as_bytes().to_vec().into(),
        counter: row.number("LinOtpCount", 0)?,
        info: match row.text("LinOtpTokenInfo").trim() {
            "" => BTreeMap::new(),
            json => serde_json::from_str(json).map_err(|_| "the token information is not valid JSON")?,
        },
    };
    let device_pin = key.decrypt(row.text("LinOtpTokenPinUserIV"), row.text("LinOtpTokenPinUser"));
    token.seed = non_empty(&seed);
    token.device_pin = non_empty(&device_pin.ok_or("the device PIN cannot be decrypted")?);
    token.pin = token_fields::pin(row.text("LinOtpPinHash"), row.text("LinOtpSeed"), key)?;
    token.digits = optional_number(row, "LinOtpOtpLen")?;
    token.count_window = optional_number(row, "LinOtpCountWindow")?;
    token.sync_window = optional_number(row, "LinOtpSyncWindow")?;
    token.fail_count_max = optional_number(row, "LinOtpMaxFail")?;
    token.usage = token_fields::usage(&source, row.number("LinOtpFailCount", 0)?)?;
    token.usage.last_match_at = unix_seconds(row.text("LinOtpLastAuthMatch"));
    token.usage.last_success_at = unix_seconds(row.text("LinOtpLastAuthSuccess"));
    token.info = source.info.clone().into_iter().collect();
    token.info.retain(|name, value| !value.is_null() && !VOLATILE_INFO.contains(&name.as_str()));
    match source.token_type.as_str() {
        "qr" | "push" | "u2f" | "fido2" => paired::translate(&source, installation, token)?,
        "radius" => token.seed = Some(decode_hex_text(&seed).ok_or("the RADIUS secret is corrupt")?),
        "ocra2" => {
            if let Some(encrypted) = source.info("sharedSecret") {
                let encrypted = decode_hex_text(&encrypted).unwrap_or_else(|| Secret::new(encrypted));
                let secret =
                    key.decrypt_joined(encrypted.expose()).ok_or("the rollout secret cannot be decrypted")?;
                token.info.insert("sharedSecret".to_owned(), secret.as_str().into());
            }
        }
        "hmac" | "totp" | "motp" | "dpw" | "pw" | "spass" | "yubikey" | "yubico" | "sms" | "email"
        | "voice" | "remote" | "forward" => {}
        other => return Err(format!("Tessera has no token type {other}")),
    }
    Ok(())
}
