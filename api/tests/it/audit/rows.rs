//! Tests which calls are written to the audit log.

use serde_json::Value;
use tessera_core::audit::AuditLogRow;

use crate::oidc::client::Client;
use crate::server::Server;

/// Path prefixes of audited endpoints.
const AUDITED_PREFIXES: [&str; 14] = [
    "/validate/",
    "/admin/",
    "/admins/",
    "/migration/",
    "/system/",
    "/audit/",
    "/monitoring/",
    "/reporting/",
    "/tools/",
    "/gettoken/",
    "/api/v2/",
    "/userservice/",
    "/manage/tokenview_flexi",
    "/manage/userview_flexi",
];

const UNAUDITED_PATHS: [&str; 3] =
    ["/userservice/pre_context", "/system/previewLostRights", "/admin/undo/list"];

fn action_of(url: &str) -> &str {
    match url {
        "/admin/undo/restore" => "undo/restore",
        "/system/testProviderDraft" => "system/testProvider",
        "/system/testResolverDraft" => "admin/testresolver",
        _ => &url[1..],
    }
}

/// Calls every documented endpoint, mostly without its required parameters. Audited calls must write exactly one row;
/// other calls write one only if rejected.
pub(super) async fn every_call_writes_one_row(server: &Server) {
    let document = server.get("/openapi.json").await.json();
    let mut admin = server.admin().await;
    server.realm(&admin).await;
    Client::register(&admin, "wiki", "").await;
    // The first call creates the signing keys, which has its own row.
    server.get("/oidc/jwks").await;
    let head = async || {
        let head = server.node.store().barrier().await.unwrap().audit_head().number;
        server.node.store().wait_for_audit_log().await.unwrap();
        head
    };
    let mut call_count = 0;
    let mut mismatches = Vec::new();
    for (path, methods) in document["paths"].as_object().unwrap() {
        // Skip calls that end the session or that change or stop the cluster.
        let skipped = ["/admin/logout", "/cluster/backup", "/cluster/leave"].contains(&path.as_str());
        if skipped || path.starts_with("/cluster/") {
            continue;
        }
        for method in
            methods.as_object().unwrap().keys().filter(|method| ["get", "post"].contains(&method.as_str()))
        {
            let url = path.replace(['{', '}'], "");
            let before = head().await;
            let answer = if method == "get" { admin.get(&url).await } else { admin.post(&url, "").await };
            assert!(answer.status.as_u16() < 500, "{method} {url}: {}", answer.status);
            let rows: Vec<(String, Value)> = (before + 1..=head().await)
                .filter_map(|number| match server.node.store().audit_log().row(number).unwrap() {
                    Some(AuditLogRow::Audit(row)) => Some((row.action.to_string(), row.success.into())),
                    _ => None,
                })
                // One of the calls starts the leavers job, which reports later.
                .filter(|(action, _)| !action.starts_with("leavers/"))
                .collect();
            let audited = AUDITED_PREFIXES.iter().any(|prefix| path.starts_with(prefix))
                && !UNAUDITED_PATHS.contains(&path.as_str());
            let right = match rows.as_slice() {
                [] => !audited,
                [(action, success)] => {
                    *action == action_of(&url) && (audited || *success == Value::Bool(false))
                }
                _ => false,
            };
            if !right {
                mismatches.push(format!("{method} {url}: {rows:?}"));
            }
            call_count += 1;
        }
        if path == "/admin/login" {
            admin = server.admin().await;
        }
    }
    assert_eq!(mismatches, Vec::<String>::new());
    assert!(call_count > 60, "only {call_count} calls");
}

#[tokio::test(flavor = "multi_thread")]
async fn audit_rows_record_unknown_serials_and_admin_login_names() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    let rows = async |action: &str| {
        let page = admin.get(&format!("/api/v2/auditlog/?action=admin/{action}")).await.value();
        page["pageRecords"].as_array().unwrap().clone()
    };
    let sign_ins = rows("login").await;
    assert!(!sign_ins.is_empty());
    for row in sign_ins {
        assert_eq!(row["administrator"], "'admin@linotp_admins (LinOTP_local_admins)'");
    }
    let mut missing = Vec::new();
    for (action, extra) in [
        ("disable", ""),
        ("enable", ""),
        ("reset", ""),
        ("remove", ""),
        ("unassign", ""),
        ("unpair", ""),
        ("losttoken", ""),
        ("getTokenOwner", ""),
        ("checkstatus", ""),
        ("assign", "user=alice"),
        ("set", "description=x"),
        ("setPin", "userpin=1"),
        ("resync", "otp1=1&otp2=2"),
        ("tokenrealm", "realms=myrealm"),
        ("totp_lookup", "otp=1"),
        ("setValidity", "tokens=NOSUCH&countAuthMax=1"),
    ] {
        admin.post(&format!("/admin/{action}"), &format!("serial=NOSUCH&{extra}")).await;
        if rows(action).await[0]["serial"] != "NOSUCH" {
            missing.push(action);
        }
    }
    assert_eq!(missing, [""; 0]);
}
