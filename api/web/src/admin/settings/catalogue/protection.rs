//! Settings against password spraying.

use tessera_core::settings::protection::{GATEWAYS, SPRAYING_USERS};
use tessera_texts::{Label, msg};

use super::{Group, Input, setting};

pub(crate) const PROTECTION: Group = Group {
    id: "protection",
    names: msg::setting_attack_protection,
    description: Label::EMPTY,
    settings: &[
        setting(SPRAYING_USERS, msg::setting_spraying_threshold, msg::setting_number_different_users_with),
        setting(
            "protection.spraying_window",
            msg::setting_spraying_window,
            msg::setting_how_long_failure_counts,
        ),
        setting("protection.block_time", msg::setting_block_duration, msg::setting_at_most_7_days),
        setting(GATEWAYS, msg::setting_trusted_gateways, msg::setting_pam_hosts_and_applications)
            .input(Input::Networks)
            .details("They send the address in the `calling_station_id` parameter."),
    ],
};
