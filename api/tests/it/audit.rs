//! Tests for writing and reading the audit log.

mod auditlog;
mod export;
mod rows;
mod search;

use serde_json::Value;

use crate::cases::cases;
use crate::server::Admin;
use crate::test_cluster::run_cases;

cases! {
    audit_cases_pass_on_a_follower: run_cases();
    search::rows_are_filtered_by_column,
    search::failed_logins_have_a_reason_code,
    search::early_rejections_name_the_action_and_client,
    search::pages_have_rows_of_cells_and_no_envelope,
    search::csv_has_a_header_and_a_trailing_empty_line,
    search::invalid_or_unauthorized_searches_fail,
    auditlog::records_have_all_fields,
    auditlog::records_are_filtered_and_sorted,
    export::an_export_is_chained_and_signed,
    rows::every_call_writes_one_row,
}

/// Sets a policy for `user`. As a side effect, all other administrators lose access to the scope.
pub(crate) async fn set_policy(admin: &Admin<'_>, name: &str, scope: &str, action: &str, user: &str) {
    let form = format!(
        "name={name}&scope={scope}&action={action}&user={user}&realm=*&client=*&time=&active=True&enforce=true"
    );
    assert!(admin.post("/system/setPolicy", &form).await.json()["result"]["status"] == Value::Bool(true));
}
