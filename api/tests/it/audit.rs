//! Writing and reading the audit log.

mod auditlog;
mod rows;
mod search;
mod trail;

use serde_json::Value;

use crate::everywhere::Trio;
use crate::server::Admin;

#[tokio::test(flavor = "multi_thread")]
async fn every_call_at_leader_and_follower() {
    let cluster = Trio::start().await;
    cluster.everywhere(search::rows_are_found_by_their_columns).await;
    cluster.everywhere(search::pages_have_rows_of_cells_and_no_envelope).await;
    cluster.everywhere(search::csv_begins_with_the_names_and_ends_with_an_empty_line).await;
    cluster.everywhere(search::what_cannot_be_searched_is_an_error).await;
    cluster.everywhere(auditlog::records_have_all_their_members).await;
    cluster.everywhere(auditlog::records_are_filtered_and_sorted).await;
    cluster.everywhere(trail::an_export_is_chained_and_signed).await;
    cluster.everywhere(rows::every_call_leaves_one_row).await;
}

/// Sets a policy for `user`, which denies the scope to all other administrators.
pub(crate) async fn set_policy(admin: &Admin<'_>, name: &str, scope: &str, action: &str, user: &str) {
    let form = format!(
        "name={name}&scope={scope}&action={action}&user={user}&realm=*&client=*&time=&active=True&enforce=true"
    );
    assert!(admin.post("/system/setPolicy", &form).await.json()["result"]["status"] == Value::Bool(true));
}
