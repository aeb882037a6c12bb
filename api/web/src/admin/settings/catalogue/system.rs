//! Settings for the audit log, time, the API and the cluster.

use tessera_texts::{Label, msg};

use super::{Group, Input, setting};

pub(super) const AUDIT_LOG: Group = Group {
    id: "trail",
    names: msg::common_audit_log,
    description: Label::EMPTY,
    settings: &[
        setting("audit.retention_days", msg::setting_retention_days, msg::setting_use_0_keep_events)
            .details("Older rows are removed about once an hour."),
        setting("audit.retention_rows", msg::setting_maximum_number_events, msg::setting_use_0_for_no)
            .details("The log may exceed the limit by a tenth."),
    ],
};

pub(super) const UNDO: Group = Group {
    id: "token-changes",
    names: msg::setting_restoring_tokens,
    description: Label::EMPTY,
    settings: &[
        setting(
            "undo.retention_days",
            msg::setting_days_keep_token_changes,
            msg::setting_applies_new_changes_use,
        ),
        setting(
            "undo.max_changes",
            msg::setting_maximum_number_kept_changes,
            msg::setting_further_changes_permanent,
        )
        .details("Use 0 to keep nothing."),
    ],
};

pub(super) const TIME: Group = Group {
    id: "time",
    names: msg::setting_time_and_language,
    description: msg::setting_administrators_choose_their_own,
    settings: &[setting("policy_time_zone", msg::setting_time_zone, msg::setting_used_for_times_in)
        .input(Input::Zone)
        .details(
            "Use an IANA name such as `Europe/Berlin` for daylight saving time. `UTC+1` is one hour ahead \
         of UTC. The zone database is built in, so if a country changes its rules before you upgrade, \
         set a POSIX rule such as `CET-1CEST,M3.5.0,M10.5.0/3`.",
        )],
};

pub(super) const POLICIES_AND_API: Group = Group {
    id: "programs",
    names: msg::setting_policies_and_api,
    description: Label::EMPTY,
    settings: &[
        setting(
            "linotpGetotp.active",
            msg::setting_allow_retrieving_future_codes,
            msg::setting_for_printed_lists_administrators,
        ),
        setting("pagesize", msg::setting_api_page_size, msg::setting_tokens_per_page_unless),
        setting("errors", msg::setting_errors_returned_as_http, msg::setting_comma_separated_error_numbers),
        setting(
            "license.public_key",
            msg::setting_subscription_public_key,
            msg::setting_pem_format_used_verify,
        )
        .input(Input::Lines),
    ],
};

pub(super) const CLUSTER: Group = Group {
    id: "cluster",
    names: msg::common_cluster,
    description: msg::setting_automatic_promotion_and_removal,
    settings: &[
        setting(
            "autopilot.leader_zone",
            msg::setting_preferred_leader_zone,
            msg::setting_leadership_moves_healthy_voter,
        )
        .details(
            "Leadership moves once that node has been healthy for 20 seconds, even after a manual transfer. \
             While the zone is down, any node can lead.",
        ),
        setting(
            "autopilot.promote_after",
            msg::setting_promote_new_nodes_voters,
            msg::setting_how_long_new_node,
        )
        .details("A node is in sync while it is reachable and fewer than 100 log entries behind."),
        setting(
            "autopilot.remove_dead_after",
            msg::setting_remove_dead_nodes_after,
            msg::setting_removal_permanent_use_0,
        )
        .details("A node is removed only if a majority of the remaining voters is reachable."),
        setting("autopilot.voters_min", msg::setting_minimum_voters_after_removal, Label::EMPTY).details(
            "An unreachable node is removed automatically only if at least this many voters remain.",
        ),
    ],
};
