//! Settings for new tokens, lockout and resync.

use tessera_texts::{Label, msg};

use super::{Group, HASHES, Input, setting};

pub(super) const NEW_TOKENS: Group = Group {
    id: "new",
    names: msg::setting_new_tokens,
    description: msg::setting_existing_tokens_not_affected,
    settings: &[
        setting("DefaultOtpLen", msg::common_code_length, msg::setting_some_apps_support_only)
            .input(Input::Choice(&[("6", msg::setting_6), ("8", msg::setting_8), ("10", msg::setting_10)])),
        setting("site_name", msg::common_organization_name, msg::setting_shown_in_portal_and)
            .details("A new cluster starts with the domain of its nodes."),
        setting("totp.timeStep", msg::setting_totp_time_step, msg::setting_most_apps_support_only)
            .input(Input::Choice(&[("30", msg::setting_30_seconds), ("60", msg::setting_60_seconds)])),
        setting("totp.hashlib", msg::setting_totp_hash_algorithm, msg::setting_used_unless_token_specifies)
            .input(HASHES),
        setting("hotp.hashlib", msg::setting_hotp_hash_algorithm, msg::setting_used_unless_token_specifies)
            .input(HASHES),
        setting("totp.timeShift", msg::setting_totp_time_offset_seconds, msg::setting_only_for_devices_ship),
    ],
};

pub(super) const LOCKOUT: Group = Group {
    id: "locks",
    names: msg::setting_lockout_and_resync,
    description: Label::EMPTY,
    settings: &[
        setting(
            "DefaultMaxFailCount",
            msg::common_maximum_failed_attempts,
            msg::setting_applies_new_tokens_token,
        ),
        setting(
            "DefaultLockEnds",
            msg::setting_initial_lockout_duration,
            msg::setting_repeated_lockouts_last_longer,
        ),
        setting(
            "DefaultResetFailCount",
            msg::setting_reset_failed_attempts_on,
            msg::setting_applies_counter_based_tokens,
        ),
        setting("DefaultCountWindow", msg::common_look_ahead_window, msg::setting_number_unused_codes_can),
        setting("DefaultSyncWindow", msg::common_resync_window, msg::setting_number_codes_checked_during),
    ],
};
