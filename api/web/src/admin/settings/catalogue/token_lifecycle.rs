//! Settings for security notices and the leavers job.

use tessera_texts::msg;

use super::{Group, setting};

pub(super) const NOTICES: Group = Group {
    id: "notices",
    names: msg::setting_security_notices,
    description: msg::setting_users_get_email_when,
    settings: &[
        setting("notifications.events", msg::setting_changes_report, msg::setting_all_none_or_some).details(
            "`added` covers assignment, completed enrollment and a new seed, phone number or address. \
             `removed` covers deletion, unassignment, reassignment and unpairing. `locked` includes locks \
             for unfamiliar networks. One request causes one email per user and event, listing up to ten \
             serials. Key rotation, `tessera migrate` and moving tokens between resolvers send nothing. \
             `none` also discards queued notices as they come due.",
        ),
        setting(
            "notifications.per_minute",
            msg::setting_notices_per_minute,
            msg::setting_stay_below_mail_servers,
        )
        .details(
            "Users' own changes are sent first and bulk changes last. A user gets at most one `locked` \
             notice a day, and 30 notices an hour for their own changes. The queue holds about 200,000 \
             notices, and one transaction can add 2,500. If the hourly or queue limit drops a notice, the \
             audit entry of the change says so.",
        ),
    ],
};

pub(super) const LEAVERS: Group = Group {
    id: "leavers",
    names: msg::common_leavers,
    description: msg::setting_job_stops_if_would,
    settings: &[
        setting(
            "leavers.enabled",
            msg::setting_run_leavers_job_daily,
            msg::setting_disables_tokens_whose_owner,
        ),
        setting(
            "leavers.unused_after",
            msg::setting_also_disable_tokens_unused,
            msg::setting_for_example_180d_or,
        ),
        setting("leavers.remove_after", msg::setting_delete_these_tokens_after, msg::setting_at_least_1d_or),
    ],
};
