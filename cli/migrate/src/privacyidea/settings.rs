//! privacyIDEA's `config` table, including the defaults that apply if a row is missing.

use zeroize::Zeroizing;

use super::proxies;
use super::token_types::tessera_type;
use crate::database::{Row, is_true};
use crate::installation::Installation;
use crate::plan::Plan;
use crate::report::{Direction, Kind, Logins};

const LOCK_TIMEOUT: &str = "failcounter_clear_timeout";
const VALIDITY: &str = "ChallengeValidityTime";

/// The old name, Tessera's name and the old server's default.
const SWITCHES: [(&str, &str, bool); 4] = [
    ("splitAtSign", "splitAtSign", true),
    ("PrependPin", "PrependPin", true),
    ("AutoResync", "AutoResync", false),
    ("IncFailCountOnFalsePin", "FailCounterIncOnFalsePin", true),
];

/// Like [`SWITCHES`], for durations.
const DURATIONS: [(&str, &str, &str); 5] = [
    ("AutoResyncTimeout", "AutoResyncTimeout", "300"),
    ("DefaultChallengeValidityTime", "DefaultChallengeValidityTime", "120"),
    ("email.validtime", "EmailChallengeValidityTime", "120"),
    ("sms.providerTimeout", "SMSProviderTimeout", "300"),
    ("sms.providerTimeout", "SmsChallengeValidityTime", "300"),
];

/// Settings that have the same name and meaning in Tessera.
const COPIED: &str = "DefaultMaxFailCount DefaultCountWindow DefaultSyncWindow DefaultOtpLen hotp.hashlib \
    totp.hashlib totp.timeStep totp.timeWindow totp.timeShift yubico.id yubico.secret yubico.url \
    remote.verify_ssl_certificate";

/// Bookkeeping, and settings that are translated together with the tokens or providers that use them.
const UNREPORTED: &str = "__timestamp__ subscription.* sms.identifier email.identifier radius.server radius.secret \
    no_auth_counter";

/// Settings that decide no login, or only those with a token that is left out and reported itself.
const HARMLESS: &str = "DefaultResetFailCount ResetFailcounterOnPIN SerialLength UserCacheExpiration \
    ReturnSamlAttributes ReturnSamlAttributesOnFail DisableAutoChallengeJanitor PushChallengeFinalizeGrace \
    UiLoginDisplayHelpButton UiLoginDisplayRealmBox recovery.identifier radius.dictfile radius.identifier \
    remote.server yubico.do_post webauthn.trust_anchor_dir email.concurrent_challenges daypassword.* question.* \
    tiqr.* u2f.*";

/// The mail server that applies if `email.identifier` is not set.
const INLINE_EMAIL: &str =
    "email.mailserver email.mailfrom email.port email.tls email.username email.password";

pub(super) fn translate(rows: &[Row], product: &str, installation: &mut Installation, plan: &mut Plan) {
    let is_secret = |row: &Row| row.text("Type") == "password";
    for row in rows {
        let (key, stored) = (row.text("Key"), row.text("Value"));
        let value = if is_secret(row) {
            installation.keys.config.decrypt_joined(stored)
        } else {
            Some(Zeroizing::new(stored.to_owned()))
        };
        if let Some(value) = value {
            installation.config.insert(key.to_owned(), value);
        } else {
            let entry = plan.report.entry(Kind::Setting, key);
            entry.mark_left_out("the value cannot be decrypted").affect(Direction::Either, Logins::all());
        }
    }
    add_defaults(installation, product, plan);
    for row in rows {
        if let Some(value) = filled(installation, row.text("Key")) {
            translate_one(row.text("Key"), value, is_secret(row), installation, plan);
        }
    }
}

/// Returns a setting unless it is missing or blank.
pub(super) fn filled<'a>(installation: &'a Installation, key: &str) -> Option<&'a str> {
    installation.setting(key).filter(|value| !value.trim().is_empty())
}

/// Returns the seconds after which a locked token works again. The old server ignores a value that is not a number.
pub(super) fn lock_seconds(installation: &Installation) -> Option<u32> {
    let minutes: u32 = installation.setting(LOCK_TIMEOUT)?.trim().parse().ok()?;
    (minutes > 0).then(|| minutes.saturating_mul(60))
}

/// Adds the settings that need a value even without a row, because the cluster's value may not be the old default.
fn add_defaults(installation: &Installation, product: &str, plan: &mut Plan) {
    for (old, new, default) in SWITCHES {
        let is_on = installation.setting(old).map_or(default, is_true);
        plan.add_setting(new, if is_on { "True" } else { "False" }, false);
        if old == "IncFailCountOnFalsePin" && !is_on {
            let entry = plan.report.entry(Kind::Setting, new);
            entry.note("Tessera always counts a wrong PIN as a failure, so tokens lock sooner");
            entry.affect(Direction::MayReject, Logins::with_locked_tokens());
        }
    }
    for (old, new, default) in DURATIONS {
        plan.add_setting(new, filled(installation, old).unwrap_or(default), false);
    }
    let validity = filled(installation, "DefaultChallengeValidityTime").unwrap_or("120");
    for (key, value) in [
        ("PushChallengeValidityTime", validity),
        ("FIDO2ChallengeValidityTime", validity),
        // The old server sends a message for every challenge. `security.max_messages` still limits their number.
        ("SMSBlockingTimeout", "0"),
        ("EmailBlockingTimeout", "0"),
        ("RADIUS_NAS_IDENTIFIER", product),
    ] {
        plan.add_setting(key, value, false);
    }
    let Some(seconds) = lock_seconds(installation) else { return plan.report.announce_expiring_locks() };
    plan.add_setting("DefaultLockEnds", &seconds.to_string(), false);
    plan.report
        .entry(Kind::Setting, "DefaultLockEnds")
        .note("after a lock ends, Tessera allows three attempts and then locks the token for twice as long");
}

fn translate_one(key: &str, value: &str, is_secret: bool, installation: &Installation, plan: &mut Plan) {
    let is_in = |list: &str| {
        list.split(' ')
            .any(|name| name.strip_suffix('*').map_or(name == key, |prefix| key.starts_with(prefix)))
    };
    if is_in(UNREPORTED)
        || SWITCHES.iter().any(|row| row.0 == key)
        || DURATIONS.iter().any(|row| row.0 == key)
    {
        return;
    }
    if let Some(name) = validity_key(key).or_else(|| is_in(COPIED).then(|| key.to_owned())) {
        return plan.add_setting(&name, value, is_secret);
    }
    let rejects = |token_type| (Direction::MayReject, Logins::with_token_types(&[token_type]));
    let effect = match key {
        proxies::SETTING => return proxies::translate(value, plan),
        "radius.nas_identifier" => return plan.add_setting("RADIUS_NAS_IDENTIFIER", value, false),
        LOCK_TIMEOUT => {
            plan.report.entry(Kind::Setting, key).translate_to("DefaultLockEnds");
            return;
        }
        "totp.useTimeShift" => {
            (!is_true(value)).then(|| (Direction::Either, Logins::with_token_types(&["totp"])))
        }
        "sms.concurrent_challenges" => is_true(value).then(|| rejects("sms")),
        "sms.provider" | "sms.providerConfig" => {
            filled(installation, "sms.identifier").is_none().then(|| rejects("sms"))
        }
        _ if is_in(INLINE_EMAIL) => {
            filled(installation, "email.identifier").is_none().then(|| rejects("email"))
        }
        _ if is_in("yubikey.apiid.*") => Some(rejects("yubikey")),
        _ if is_in(HARMLESS) || is_unused_validity(key) => None,
        _ => Some((Direction::Either, Logins::all())),
    };
    let entry = plan.report.entry(Kind::Setting, key).mark_left_out("the setting has no equivalent");
    if let Some((direction, logins)) = effect {
        entry.affect(direction, logins);
    }
}

/// Returns Tessera's name for a token type's challenge lifetime.
fn validity_key(key: &str) -> Option<String> {
    let name = match key.strip_suffix(VALIDITY)? {
        "Hotp" => "Hmac",
        "Webauthn" => "FIDO2",
        "Push" | "Edupush" => "Push",
        name @ ("Totp" | "Motp" | "Pw" | "Tan" | "Yubikey" | "Yubico" | "Remote" | "Radius") => name,
        _ => return None,
    };
    Some(format!("{name}{VALIDITY}"))
}

/// Returns true for a challenge lifetime that the old server ignores, or whose token type is not migrated.
fn is_unused_validity(key: &str) -> bool {
    key.strip_suffix(VALIDITY)
        .is_some_and(|name| matches!(tessera_type(name), None | Some("sms" | "email" | "u2f")))
}
