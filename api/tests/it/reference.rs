//! Runs the LinOTP API test cases, whose modules mirror the URLs, on the leader and on a follower.

use std::panic::AssertUnwindSafe;

use futures::FutureExt as _;

use crate::everywhere::Trio;
use crate::{admin, api_v2, manage, system};

/// Runs every case, even after one has failed, and returns the names of those that did.
macro_rules! failed {
    ($cluster:ident: $($case:path),+ $(,)?) => {{
        let mut failed = Vec::new();
        $(
            if AssertUnwindSafe($cluster.everywhere($case)).catch_unwind().await.is_err() {
                $cluster.restore().await;
                failed.push(stringify!($case));
            }
        )+
        failed
    }};
}

#[tokio::test(flavor = "multi_thread")]
async fn every_call_at_leader_and_follower() {
    let cluster = Trio::start().await;
    let failed = failed! { cluster:
        admin::find::tokens_are_found_by_an_otp,
        admin::find::free_serials_are_proposed,
        admin::find::look_ups_of_other_types_and_tokens_have_their_answers,
        admin::find::pin_and_owner_are_copied,
        admin::init::enrolment_shows_seed_and_url,
        admin::init::generated_tokens_get_a_serial_of_their_type,
        admin::init::each_refusal_has_its_number,
        admin::init::qr_parameter_changes_the_form,
        admin::lifecycle::tokens_are_removed,
        admin::lifecycle::tokens_are_disabled_and_enabled,
        admin::lifecycle::tokens_are_assigned_and_unassigned,
        admin::lifecycle::fail_counters_are_reset,
        admin::lifecycle::tokens_are_resynchronised,
        admin::loadtokens::an_uploaded_file_is_answered_in_xml_and_its_tokens_work,
        admin::loadtokens::a_bad_row_stops_everything_unless_it_may_not,
        admin::loadtokens::a_dry_run_changes_nothing_and_a_report_has_a_line_for_each_batch,
        admin::loadtokens::a_plain_field_is_answered_in_json,
        admin::loadtokens::refusals_are_json_or_xml,
        admin::loadtokens::a_large_file_needs_a_session,
        admin::set::properties_are_set_by_names_in_any_case,
        admin::set::each_refusal_has_its_number,
        admin::show::tokens_are_listed_in_pages,
        admin::show::tokens_are_listed_as_csv,
        admin::show::users_are_listed_on_one_line,
        admin::types::detail_of_an_enrolment_depends_on_the_type,
        admin::types::refusals_say_what_is_missing,
        admin::types::values_of_each_type_log_in,
        admin::types::device_pin_of_motp_can_be_changed,
        admin::types::lost_token_is_replaced_by_a_password,
        admin::validity::set_validity,
        admin::owner::get_token_owner,
        admin::owner::tokenrealm,
        admin::owner::unpair,
        admin::check_status::checkstatus,
        admin::why::a_user_learns_why,
        system::configuration_is_set_read_and_deleted,
        system::key_errors_limits_httperror,
        system::realms_are_listed_with_their_resolvers,
        system::realms_are_changed_and_deleted,
        system::resolvers_are_shown_and_deleted,
        system::policy::policies_are_set_shown_checked_and_deleted,
        system::policy::faulty_policies_are_refused_with_their_numbers,
        system::policy::administrators_without_the_right_get_410,
        system::policy::policies_go_through_a_file,
        system::policy::definitions_have_type_description_and_values,
        system::policy::logins_follow_policies,
        system::policy::clients_are_told_that_a_challenge_was_created,
        system::policy::policies_are_explained,
        system::policy::a_draft_is_explained_and_not_stored,
        system::support::support,
        system::support::security_module,
        api_v2::tokens::list,
        api_v2::tokens::one,
        api_v2::tokens::rights,
        api_v2::realms::list,
        api_v2::realms::users,
        api_v2::resolvers::list,
        api_v2::resolvers::users,
        api_v2::resolvers::user,
        manage::context,
        manage::tokenview_flexi,
        manage::userview_flexi,
    };
    assert!(failed.is_empty(), "{failed:#?}");
}
