//! Settings kept for compatibility with the LinOTP web interface.

use super::{COUNT, PIN_CHECK, SettingSpec, SettingType, setting};

pub(crate) const LINOTP_COMPAT: [SettingSpec; 15] = [
    setting(
        "FailCounterIncOnFalsePin",
        SettingType::Switch,
        "True",
        ["Count wrong PINs as failed attempts", "Falsche PINs als Fehlversuch zählen"],
        ["Tessera always counts them.", "Tessera zählt sie immer."],
    ),
    setting(
        "DefaultBlockingTimeout",
        COUNT,
        "0",
        ["Seconds between messages", "Sekunden zwischen Nachrichten"],
        ["", ""],
    )
    .details("This has no effect."),
    setting(
        "totp.timeWindow",
        COUNT,
        "180",
        ["TOTP time window (seconds)", "TOTP-Zeitfenster (Sekunden)"],
        ["", ""],
    )
    .details(
        "This value is only displayed. The token's look-ahead window determines how much clock drift \
         is accepted.",
    ),
    setting(
        "remote.server",
        SettingType::Text,
        "",
        ["Remote LinOTP server", "Remote-Server (LinOTP)"],
        ["", ""],
    ),
    setting("remote.realm", SettingType::Text, "", ["Remote realm", "Remote-Realm"], ["", ""]),
    setting("remote.resConf", SettingType::Text, "", ["Remote resolver", "Remote-Resolver"], ["", ""]),
    setting(
        "remote.local_checkpin",
        PIN_CHECK,
        "0",
        ["PIN check for remote tokens", "PIN-Prüfung für Remote-Token"],
        ["", ""],
    ),
    setting("radius.server", SettingType::Text, "", ["RADIUS server", "RADIUS-Server"], ["", ""]),
    setting(
        "radius.secret",
        SettingType::Secret,
        "",
        ["RADIUS shared secret", "Shared Secret für RADIUS"],
        ["", ""],
    ),
    setting(
        "radius.local_checkpin",
        PIN_CHECK,
        "0",
        ["PIN check for RADIUS tokens", "PIN-Prüfung für RADIUS-Token"],
        ["", ""],
    ),
    setting("yubico.timeout", SettingType::Text, "", ["YubiCloud timeouts", "YubiCloud-Timeouts"], ["", ""]),
    setting(
        "Ocra2ChallengeTimeout",
        SettingType::Text,
        "",
        ["OCRA2 challenge timeout", "Timeout für OCRA2-Challenges"],
        ["", ""],
    ),
    setting(
        "resolver_lookup_cache.enabled",
        SettingType::Switch,
        "False",
        ["Cache resolver lookups", "Resolver-Cache"],
        ["", ""],
    ),
    setting(
        "resolver_lookup_cache.expiration",
        SettingType::Duration,
        "36h",
        ["Resolver cache lifetime", "Gültigkeit des Resolver-Caches"],
        ["", ""],
    ),
    setting(
        "certificates.use_system_certificates",
        SettingType::Switch,
        "False",
        ["Use system certificates", "System-Zertifikate verwenden"],
        ["", ""],
    )
    .details("This has no effect."),
];
