//! Settings kept for compatibility with the LinOTP web interface.

use tessera_texts::{Label, msg};

use super::{PIN_CHECK, SettingSpec, setting};

pub(crate) const LINOTP_COMPAT: [SettingSpec; 15] = [
    setting(
        "FailCounterIncOnFalsePin",
        msg::setting_count_wrong_pins_as,
        msg::setting_tessera_always_counts_them,
    ),
    setting("DefaultBlockingTimeout", msg::setting_seconds_between_messages, Label::EMPTY)
        .details("This has no effect."),
    setting("totp.timeWindow", msg::setting_totp_time_window_seconds, Label::EMPTY).details(
        "This value is only displayed. The token's look-ahead window determines how much clock drift \
         is accepted.",
    ),
    setting("remote.server", msg::setting_remote_linotp_server, Label::EMPTY),
    setting("remote.realm", msg::common_remote_realm, Label::EMPTY),
    setting("remote.resConf", msg::setting_remote_resolver, Label::EMPTY),
    setting("remote.local_checkpin", msg::setting_pin_check_for_remote, Label::EMPTY).input(PIN_CHECK),
    setting("radius.server", msg::common_radius_server, Label::EMPTY),
    setting("radius.secret", msg::setting_radius_shared_secret, Label::EMPTY),
    setting("radius.local_checkpin", msg::setting_pin_check_for_radius, Label::EMPTY).input(PIN_CHECK),
    setting("yubico.timeout", msg::setting_yubicloud_timeouts, Label::EMPTY),
    setting("Ocra2ChallengeTimeout", msg::setting_ocra2_challenge_timeout, Label::EMPTY),
    setting("resolver_lookup_cache.enabled", msg::setting_cache_resolver_lookups, Label::EMPTY),
    setting("resolver_lookup_cache.expiration", msg::setting_resolver_cache_lifetime, Label::EMPTY),
    setting("certificates.use_system_certificates", msg::setting_use_system_certificates, Label::EMPTY)
        .details("This has no effect."),
];
