//! Runs the LinOTP API test cases on the leader and on a follower. The test modules are named after the URLs.

use std::panic::AssertUnwindSafe;

use futures::FutureExt as _;

use crate::test_cluster::TestCluster;
use crate::{admin, api_v2, manage, system};

/// Runs all test cases without stopping at a failure, and returns the names of the failed ones.
macro_rules! failed {
    ($cluster:ident: $($case:path),+ $(,)?) => {{
        let mut failed = Vec::new();
        $(
            if AssertUnwindSafe($cluster.run_on_leader_and_follower($case)).catch_unwind().await.is_err() {
                $cluster.restore().await;
                failed.push(stringify!($case));
            }
        )+
        failed
    }};
}

#[tokio::test(flavor = "multi_thread")]
async fn reference_cases_pass_on_leader_and_follower() {
    let cluster = TestCluster::start().await;
    let failed = failed! { cluster:
        admin::find::tokens_are_found_by_otp,
        admin::find::unused_serials_are_suggested,
        admin::find::totp_lookup_handles_other_types_and_unknown_tokens,
        admin::find::pin_and_owner_are_copied,
        admin::init::enrollment_returns_seed_and_url,
        admin::init::generated_serials_have_the_type_prefix,
        admin::init::errors_have_linotp_codes,
        admin::init::qr_parameter_selects_the_reply_format,
        admin::lifecycle::tokens_are_removed,
        admin::lifecycle::tokens_are_disabled_and_enabled,
        admin::lifecycle::tokens_are_assigned_and_unassigned,
        admin::lifecycle::fail_counters_are_reset,
        admin::lifecycle::tokens_are_resynchronised,
        admin::loadtokens::upload_imports_tokens_and_replies_in_xml,
        admin::loadtokens::bad_row_aborts_only_a_strict_import,
        admin::loadtokens::dry_run_streams_batches_without_importing,
        admin::loadtokens::plain_form_field_upload_gets_a_json_reply,
        admin::loadtokens::refusals_are_json_or_xml,
        admin::loadtokens::uploading_a_large_file_requires_a_session,
        admin::set::property_names_are_case_insensitive,
        admin::set::errors_have_linotp_codes,
        admin::show::tokens_are_listed_in_pages,
        admin::show::tokens_are_listed_as_csv,
        admin::show::users_are_listed_on_one_line,
        admin::types::enrollment_detail_depends_on_the_type,
        admin::types::errors_name_the_missing_parameter,
        admin::types::each_token_type_can_log_in,
        admin::types::motp_device_pin_can_be_changed,
        admin::types::lost_token_is_replaced_by_a_password,
        admin::validity::set_validity,
        admin::owner::get_token_owner,
        admin::owner::tokenrealm,
        admin::owner::unpair,
        admin::check_status::checkstatus,
        admin::why::explains_why_a_user_cannot_log_in,
        system::configuration_is_set_read_and_deleted,
        system::errors_setting_restricts_the_httperror_parameter,
        system::realms_are_listed_with_their_resolvers,
        system::realms_are_changed_and_deleted,
        system::resolvers_are_shown_and_deleted,
        system::policy::policies_are_set_shown_checked_and_deleted,
        system::policy::invalid_policies_return_linotp_codes,
        system::policy::missing_permission_returns_410,
        system::policy::policies_round_trip_through_a_file,
        system::policy::definitions_have_type_description_and_values,
        system::policy::logins_follow_policies,
        system::policy::detail_on_fail_reports_challenge_created,
        system::policy::policies_are_explained,
        system::policy::a_draft_is_explained_and_not_stored,
        system::support::check_support_endpoints,
        system::support::security_module,
        api_v2::tokens::list,
        api_v2::tokens::get_by_serial,
        api_v2::tokens::permissions_are_enforced,
        api_v2::realms::list,
        api_v2::realms::users,
        api_v2::resolvers::list,
        api_v2::resolvers::users,
        api_v2::resolvers::user,
        manage::check_context_endpoint,
        manage::tokenview_flexi,
        manage::userview_flexi,
    };
    assert!(failed.is_empty(), "{failed:#?}");
}
