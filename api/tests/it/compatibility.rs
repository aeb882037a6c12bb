//! Checks the endpoint table in `docs/compatibility.md` against the endpoints that a node serves.

use std::collections::BTreeSet;

use crate::server::Server;

const TABLE: &str = include_str!("../../../docs/compatibility.md");

/// The first segments of LinOTP's paths.
const LINOTP_CONTROLLERS: [&str; 14] = [
    "validate",
    "admin",
    "system",
    "audit",
    "api",
    "monitoring",
    "reporting",
    "gettoken",
    "tools",
    "maintenance",
    "healthcheck",
    "manage",
    "userservice",
    "u2f",
];

/// Tessera's additions under LinOTP's paths.
const EXTENSIONS: &[&str] = &[
    "/admin/endsessions",
    "/admin/invite",
    "/admin/invitations/cancel",
    "/admin/invitations/list",
    "/admin/invitations/remind",
    "/admin/invitations/show",
    "/admin/invitations/start",
    "/admin/purge",
    "/admin/undo/list",
    "/admin/undo/restore",
    "/admin/userstatus",
    "/admin/loginstats",
    "/admin/verify",
    "/admin/why",
    "/audit/key",
    "/audit/trail",
    "/system/changeRealmAliases",
    "/system/config/apply",
    "/system/config/diff",
    "/system/config/export",
    "/system/config/history",
    "/system/config/rollback",
    "/system/doctor",
    "/system/explainPolicy",
    "/system/getPolicy/{file}",
    "/system/previewLostRights",
    "/system/delRadiusClient",
    "/system/getRadiusClients",
    "/system/getSelfEnrollment",
    "/system/getSinks",
    "/system/setSink",
    "/system/delSink",
    "/system/testSink",
    "/system/leavers/plan",
    "/system/leavers/run",
    "/system/leavers/status",
    "/system/setSelfEnrollment",
    "/system/getBlockedSources",
    "/system/unblockSource",
    "/system/setRadiusClient",
    "/system/testRadiusClient",
    "/validate/initialize",
];

#[tokio::test(flavor = "multi_thread")]
async fn endpoint_table_matches_the_routes() {
    let server = Server::with_all_endpoints().await;
    let document = server.get("/openapi.json").await.json();
    let is_linotp = |path: &str| LINOTP_CONTROLLERS.iter().any(|first| path.split('/').nth(1) == Some(first));
    let served: BTreeSet<&str> = document["paths"]
        .as_object()
        .unwrap()
        .keys()
        .map(String::as_str)
        .filter(|path| is_linotp(path) && !EXTENSIONS.contains(path))
        .collect();
    let rows = TABLE.lines().filter_map(|line| {
        let (path, rest) = line.strip_prefix("| `/")?.split_once("` | ")?;
        Some((format!("/{path}"), rest.split(" | ").next()?))
    });
    let mut documented = BTreeSet::new();
    for (path, state) in rows {
        assert!(["same", "corrected", "absent"].contains(&state), "{path}: {state}");
        if state != "absent" {
            documented.insert(path);
        }
    }
    let documented: BTreeSet<&str> = documented.iter().map(String::as_str).collect();
    assert!(documented.len() > 60, "the table was not found");
    assert_eq!(served, documented, "served endpoints differ from docs/compatibility.md");
}
