//! Settings kept for compatibility with the LinOTP web interface.

use super::{PIN_CHECK, SettingSpec, setting};

pub(crate) const LINOTP_COMPAT: [SettingSpec; 15] = [
    setting(
        "FailCounterIncOnFalsePin",
        ["Count wrong PINs as failed attempts", "Falsche PINs als Fehlversuch zählen"],
        ["Tessera always counts them.", "Tessera zählt sie immer."],
    ),
    setting(
        "DefaultBlockingTimeout",
        ["Seconds between messages", "Sekunden zwischen Nachrichten"],
        ["", ""],
    )
    .details("This has no effect."),
    setting("totp.timeWindow", ["TOTP time window (seconds)", "TOTP-Zeitfenster (Sekunden)"], ["", ""])
        .details(
            "This value is only displayed. The token's look-ahead window determines how much clock drift \
         is accepted.",
        ),
    setting("remote.server", ["Remote LinOTP server", "Remote-Server (LinOTP)"], ["", ""]),
    setting("remote.realm", ["Remote realm", "Remote-Realm"], ["", ""]),
    setting("remote.resConf", ["Remote resolver", "Remote-Resolver"], ["", ""]),
    setting(
        "remote.local_checkpin",
        ["PIN check for remote tokens", "PIN-Prüfung für Remote-Token"],
        ["", ""],
    )
    .input(PIN_CHECK),
    setting("radius.server", ["RADIUS server", "RADIUS-Server"], ["", ""]),
    setting("radius.secret", ["RADIUS shared secret", "Shared Secret für RADIUS"], ["", ""]),
    setting(
        "radius.local_checkpin",
        ["PIN check for RADIUS tokens", "PIN-Prüfung für RADIUS-Token"],
        ["", ""],
    )
    .input(PIN_CHECK),
    setting("yubico.timeout", ["YubiCloud timeouts", "YubiCloud-Timeouts"], ["", ""]),
    setting("Ocra2ChallengeTimeout", ["OCRA2 challenge timeout", "Timeout für OCRA2-Challenges"], ["", ""]),
    setting("resolver_lookup_cache.enabled", ["Cache resolver lookups", "Resolver-Cache"], ["", ""]),
    setting(
        "resolver_lookup_cache.expiration",
        ["Resolver cache lifetime", "Gültigkeit des Resolver-Caches"],
        ["", ""],
    ),
    setting(
        "certificates.use_system_certificates",
        ["Use system certificates", "System-Zertifikate verwenden"],
        ["", ""],
    )
    .details("This has no effect."),
];
