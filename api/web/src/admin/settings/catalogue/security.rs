//! Login security settings.

use tessera_texts::{Label, msg};

use super::{Group, setting};

pub(crate) const SECURITY: Group = Group {
    id: "security",
    names: msg::setting_security,
    description: Label::EMPTY,
    settings: &[
        setting("security.init_resets_counter", msg::setting_enrolling_seed_again_resets, msg::setting_makes_seeds_used_codes)
        .details(
            "`/admin/init` then always acts as with `reset_counter=1`, and each reset is audited. Imports and \
             self-service never reset a counter.",
        ),
        setting("security.max_push_prompts", msg::setting_maximum_unconfirmed_push_prompts, msg::setting_per_user_per_15)
        .details(
            "At the limit, other tokens keep working. Answering a challenge or resetting the token \
             clears the count.",
        ),
        setting("security.max_messages", msg::setting_maximum_unanswered_sms_emails, msg::setting_per_user_per_hour),
        setting("security.max_open_challenges", msg::setting_maximum_open_challenges, msg::setting_per_user_at_limit),
        setting("security.pairing_time", msg::setting_pairing_timeout_for_linotp, Label::EMPTY)
        .details("Applies to `qr` and `push` tokens."),
    ],
};
