//! `/audit/search`.

use http::StatusCode;
use http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use serde_json::{Value, json};

use super::set_policy;
use crate::server::{OTPS, Server};

/// The names of a row's cells, in order.
const CELLS: [&str; 17] = [
    "number",
    "date",
    "sig_check",
    "missing_line",
    "action",
    "success",
    "serial",
    "token_type",
    "user",
    "realm",
    "administrator",
    "action_detail",
    "info",
    "linotp_server",
    "client",
    "log_level",
    "clearance_level",
];

/// Extracts the named columns from each row of a reply.
fn columns(reply: &Value, names: &[&str]) -> Vec<Vec<Value>> {
    let index = |name: &&str| CELLS.iter().position(|known| known == name).unwrap();
    let rows = reply["rows"].as_array().unwrap();
    rows.iter().map(|row| names.iter().map(|name| row["cell"][index(name)].clone()).collect()).collect()
}

pub(super) async fn rows_are_filtered_by_column(server: &Server) {
    let admin = server.admin_with_realm().await;
    admin.enroll("S1", "user=alice").await;
    server.post("/validate/check", "user=alice&pass=000000").await;
    server.post("/validate/check", &format!("user=alice&pass={}", OTPS[0])).await;
    let find = async |query: &str| {
        let reply = admin.get(&format!("/audit/search?page=1&sortorder=desc&{query}")).await.json();
        columns(&reply, &["action", "success"])
    };
    let check = |success: &str| vec![json!("validate/check"), json!(success)];
    assert_eq!(find("rp=2&user=al%25&action=validate%25").await, [check("1"), check("0")]);
    // Rows must match both conditions.
    let both = "rp=1&qtype=extsearch&query=user%3Dal%25%3Bsuccess%3D0";
    assert_eq!(find(both).await, [check("0")]);
    assert_eq!(find("rp=1&query=S1&qtype=serial&action=nothing").await, [check("1")]);
    assert_eq!(find("rp=1&serial=S1&action=admin/init").await, [[json!("admin/init"), json!("1")]]);
    assert_eq!(find("rp=5&user=nobody&serial=nothing&or=true").await, Vec::<Vec<Value>>::new());
    let today =
        admin.get("/audit/search?rp=1").await.json()["rows"][0]["cell"][1].as_str().unwrap()[..10].to_owned();
    assert_eq!(find(&format!("rp=1&serial=S1&date={today}%25")).await, [check("1")]);
    assert_eq!(find("rp=1&serial=S1&date=1999%25").await, Vec::<Vec<Value>>::new());
    // This endpoint treats `client` as a search pattern, not as the caller's address.
    assert_eq!(find("rp=1&serial=S1&client=127%25").await, [check("1")]);
    assert_eq!(find("rp=1&serial=S1&client=192.0.2.1").await, Vec::<Vec<Value>>::new());
}

pub(super) async fn failed_logins_have_a_reason_code(server: &Server) {
    let admin = server.admin_with_realm().await;
    admin.enroll("R1", "user=bob").await;
    for (otp, reason) in [("000000", Some(json!("wrong_otp"))), (OTPS[0], None)] {
        server.post("/validate/check", &format!("user=bob&pass={otp}")).await;
        let found = admin.get("/audit/search?rp=1&sortorder=desc&action=validate/check").await.json();
        assert_eq!(found["rows"][0].get("reason"), reason.as_ref());
        let listing = admin.get("/api/v2/auditlog/?action=validate/check").await.value();
        assert_eq!(listing["pageRecords"][0].get("reason"), reason.as_ref());
    }
}

pub(super) async fn early_rejections_name_the_action_and_client(server: &Server) {
    server.get("/validate/initialize?type=x").await.error();
    let found = server.admin().await.get("/audit/search?rp=1&action=validate/initialize").await.json();
    assert_eq!(columns(&found, &["success", "client"]), [["0", "127.0.0.1"]]);
}

pub(super) async fn pages_have_rows_of_cells_and_no_envelope(server: &Server) {
    let admin = server.admin().await;
    admin.enroll("S2", "").await;
    let reply =
        admin.get("/audit/search?serial=S2&sortname=number&sortorder=desc&rp=1&headers=").await.json();
    assert_eq!(reply["page"], 1);
    assert!(reply.get("result").is_none(), "there is no envelope");
    let row = &reply["rows"][0];
    assert_eq!((&row["data"], &row["id"]), (&json!(CELLS), &row["cell"][0]));
    let names = &CELLS[2..];
    let expected = json!([
        "OK",
        "",
        "admin/init",
        "1",
        "S2",
        "HMAC",
        "",
        "",
        "'admin@linotp_admins (LinOTP_local_admins)'",
        "tokennum = 1",
        "",
        server.node.name(),
        "127.0.0.1",
        "INFO",
        0
    ]);
    assert_eq!(json!(columns(&reply, names)[0]), expected);
    let date = row["cell"][1].as_str().unwrap();
    assert!(date.len() == 29 && date.ends_with("+00:00") && date.as_bytes()[10] == b'T', "{date}");
    // Each search writes an audit row, which shows up in the next search's total.
    let total =
        async || admin.get("/audit/search?page=7&rp=1&action=audit/search").await.json()["total"].as_u64();
    let before = total().await.unwrap();
    assert_eq!(total().await, Some(before + 1));
}

pub(super) async fn csv_has_a_header_and_a_trailing_empty_line(server: &Server) {
    let admin = server.admin().await;
    admin.enroll("S3", "").await;
    let answer =
        admin.get("/audit/search?outform=csv&headers=&serial=S3&action=admin/init&delimiter=x").await;
    assert_eq!(answer.headers[CONTENT_TYPE], "text/csv; charset=utf-8");
    assert_eq!(answer.headers[CONTENT_DISPOSITION], "attachment; filename=linotp-audit.csv");
    let text = answer.text();
    let lines: Vec<&str> = text.split('\n').collect();
    // The CSV starts with a header and ends with an empty line.
    let names: Vec<String> = CELLS.iter().map(|name| format!("\"{name}\"")).collect();
    assert_eq!(lines[0], names.join(","));
    let last = lines.len() - 1;
    assert_eq!((lines[last - 1], lines[last]), ("", ""));
    assert!(lines[last - 2].contains(",\"OK\",\"\",\"admin/init\",\"1\",\"S3\",\"HMAC\","), "{text}");
    assert!(lines[last - 2].ends_with(",\"127.0.0.1\",\"INFO\",0"), "{text}");
}

pub(super) async fn invalid_or_unauthorized_searches_fail(server: &Server) {
    assert_eq!(server.get("/audit/search").await.status, StatusCode::UNAUTHORIZED);
    let admin = server.admin().await;
    let (code, message, _) = admin.get("/audit/search?sortname=colour").await.error();
    assert!(code == -311 && message.contains("action_detail"), "{message}");
    set_policy(&admin, "viewer", "audit", "view", "somebody").await;
    let (code, _, _) = admin.get("/audit/search").await.error();
    assert_eq!(code, 410);
    set_policy(&admin, "viewer", "audit", "view", "admin").await;
    assert_eq!(admin.get("/audit/search?rp=1").await.status, StatusCode::OK);
    assert!(admin.get("/audit/search?rp=1").await.json()["total"].as_u64() > Some(1));
}
