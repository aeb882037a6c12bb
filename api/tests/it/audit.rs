//! Tests for writing and reading the audit log.

mod auditlog;
mod export;
mod rows;
mod search;

use serde_json::Value;

use crate::server::Admin;
use crate::test_cluster::TestCluster;

#[tokio::test(flavor = "multi_thread")]
async fn all_cases_on_leader_and_follower() {
    let cluster = TestCluster::start().await;
    cluster.run_on_leader_and_follower(search::rows_are_filtered_by_column).await;
    cluster.run_on_leader_and_follower(search::failed_logins_have_a_reason_code).await;
    cluster.run_on_leader_and_follower(search::early_rejections_name_the_action_and_client).await;
    cluster.run_on_leader_and_follower(search::pages_have_rows_of_cells_and_no_envelope).await;
    cluster.run_on_leader_and_follower(search::csv_has_a_header_and_a_trailing_empty_line).await;
    cluster.run_on_leader_and_follower(search::invalid_or_unauthorized_searches_fail).await;
    cluster.run_on_leader_and_follower(auditlog::records_have_all_fields).await;
    cluster.run_on_leader_and_follower(auditlog::records_are_filtered_and_sorted).await;
    cluster.run_on_leader_and_follower(export::an_export_is_chained_and_signed).await;
    cluster.run_on_leader_and_follower(rows::every_call_writes_one_row).await;
}

/// Sets a policy for `user`. As a side effect, all other administrators lose access to the scope.
pub(crate) async fn set_policy(admin: &Admin<'_>, name: &str, scope: &str, action: &str, user: &str) {
    let form = format!(
        "name={name}&scope={scope}&action={action}&user={user}&realm=*&client=*&time=&active=True&enforce=true"
    );
    assert!(admin.post("/system/setPolicy", &form).await.json()["result"]["status"] == Value::Bool(true));
}
