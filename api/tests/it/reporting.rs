//! Tests for the `/reporting` endpoints.

use http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use serde_json::{Value, json};

use crate::audit::set_policy;
use crate::cases::cases;
use crate::server::{Admin, Server};
use crate::test_cluster::run_cases;

cases! {
    reporting_cases_pass_on_a_follower: run_cases();
    counts_are_reported_when_they_change,
    period_falls_back_to_the_previous_count,
    reports_are_deleted,
    rights_and_parameters_are_checked,
}

/// Deletes reports left by earlier cases, then enrolls two tokens and removes one.
async fn create_reports(server: &Server, admin: &Admin<'_>) {
    server.realm(admin).await;
    assert!(admin.post("/reporting/delete_all", "status=*").await.value().is_u64());
    set_policy(admin, "reports", "reporting", "token_total,token_status%3Dactive%26assigned", "").await;
    admin.enroll("R1", "user=alice").await;
    admin.enroll("R2", "realm=myrealm").await;
    assert_eq!(admin.post("/admin/remove", "serial=R2").await.value(), 1);
}

async fn counts_are_reported_when_they_change(server: &Server) {
    let admin = server.admin().await;
    create_reports(server, &admin).await;
    let reply = admin.get("/reporting/show?realms=myrealm&status=total&page=1&pagesize=2").await;
    assert!(!reply.text().contains('\n'), "the reply should be a single line");
    let reply = reply.json();
    assert_eq!(reply["detail"], json!({"pages": 2, "pagesize": 2, "report_rows": 3, "page": 1}));
    let rows = reply["result"]["value"].as_array().unwrap();
    let actual: Vec<Value> =
        rows.iter().map(|row| json!([row["event"], row["parameter"], row["count"]])).collect();
    assert_eq!(actual, [json!(["token_init", "total", 1]), json!(["token_init", "total", 2])]);
    let newest =
        admin.get("/reporting/show?status=*&sortdir=desc&sortby=count&page=1&pagesize=1").await.json();
    assert_eq!(newest["result"]["value"][0]["count"], 2);
    let peak =
        admin.get("/reporting/maximum?realms=myrealm&status=total,assigned%26active,inactive").await.value();
    assert_eq!(peak, json!({"myrealm": {"total": 2, "active&assigned": 1, "inactive": -1}}));
    for (until, is_empty) in [("2001-01-01", true), ("2060-01-01", false)] {
        let rows = admin.get(&format!("/reporting/show?until={until}")).await.value();
        assert_eq!(rows.as_array().unwrap().is_empty(), is_empty, "{until}");
    }
    let csv = admin.get("/reporting/show?outform=csv&status=total").await;
    assert_eq!(csv.headers[CONTENT_TYPE], "text/csv; charset=utf-8");
    assert_eq!(csv.headers[CONTENT_DISPOSITION], "attachment; filename=linotp-reports.csv");
    let text = csv.text();
    let (head, rows) = text.split_once('\n').unwrap();
    assert!(head.starts_with("\"timestamp\",\"event\",\"realm\","), "{head}");
    assert!(rows.contains("\"token_remove\",\"myrealm\",\"total\",\"\",1,"), "{rows}");
}

async fn period_falls_back_to_the_previous_count(server: &Server) {
    let admin = server.admin().await;
    create_reports(server, &admin).await;
    let peak = async |query: &str| {
        let value = admin.get(&format!("/reporting/period?realms=myrealm&{query}")).await.value();
        value["realms"][0]["maxtokencount"]["total"].clone()
    };
    assert_eq!(peak("").await, 2);
    assert_eq!(peak("from=9998-01-01&to=9999-01-01").await, 1, "expected the previous count");
    assert_eq!(peak("to=2000-01-01").await, Value::Null);
    let period = admin.get("/reporting/period?from=2026-11-21&to=2026-11-22").await.value()["period"].clone();
    assert_eq!(period, json!({"from": "2026-11-21T00:00:00", "to": "2026-11-22T00:00:00"}));
}

async fn reports_are_deleted(server: &Server) {
    let admin = server.admin().await;
    create_reports(server, &admin).await;
    let delete = async |path: &str, form: &str| admin.post(&format!("/reporting/{path}"), form).await.value();
    assert_eq!(delete("delete_before", "date=2000-01-01&status=*").await, 0);
    assert_eq!(delete("delete_all", "realms=myrealm").await, 3);
    assert_eq!(delete("delete_all", "realms=myrealm").await, 0);
    assert_eq!(delete("delete_before", "date=9999-01-01&status=*").await, 3);
    assert_eq!(
        admin.get("/reporting/maximum?realms=myrealm").await.value(),
        json!({"myrealm": {"total": -1}})
    );
    let empty = admin.get("/reporting/show?outform=csv").await;
    assert!(empty.body.is_empty());
}

async fn rights_and_parameters_are_checked(server: &Server) {
    let admin = server.admin().await;
    for (path, form) in
        [("delete_before", ""), ("delete_before", "date=21.11.2026"), ("delete_all", "status=lost")]
    {
        assert_eq!(admin.post(&format!("/reporting/{path}"), form).await.error().0, -311, "{path} {form}");
    }
    assert_eq!(admin.get("/reporting/maximum?status=lost").await.error().0, -311);
    assert_eq!(admin.get("/reporting/period?from=yesterday").await.error().0, -311);
    set_policy(&admin, "readers", "reporting.access", "maximum", "admin").await;
    assert!(admin.get("/reporting/maximum").await.value().is_object());
    assert_eq!(admin.get("/reporting/show").await.error().0, 410);
    assert_eq!(admin.post("/reporting/delete_all", "").await.error().0, 410);
}
