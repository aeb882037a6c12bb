//! Ensures that a new writing route is either drawn by the walks or excluded on purpose.

use std::collections::BTreeSet;

use super::changes;
use super::entry_points::EntryPoint;
use crate::server::Server;

const EXCLUDED: &str = include_str!("excluded_routes.txt");
/// Pages are not part of `/openapi.json`.
const PAGE_ROUTES: &str = include_str!("../../../web/src/routes.rs");

fn pages_that_accept_post() -> impl Iterator<Item = &'static str> {
    PAGE_ROUTES.split("_page(").filter_map(|call| {
        let (path, rest) = call.trim_start().strip_prefix('"')?.split_once("\",")?;
        (!rest.split([',', ')']).next()?.ends_with("Get")).then_some(path)
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn every_writing_route_is_drawn_or_excluded_with_a_reason() {
    let document = Server::with_all_endpoints().await.get("/openapi.json").await.json();
    let endpoints =
        document["paths"].as_object().unwrap().iter().filter(|(_, methods)| methods["post"].is_object());
    let mut served: BTreeSet<&str> = pages_that_accept_post().chain([EntryPoint::Radius.path()]).collect();
    served.extend(endpoints.map(|(path, _)| path.as_str()));

    let mut listed: BTreeSet<&str> =
        changes::routes().map(|route| route.path).chain(EntryPoint::ALL.map(EntryPoint::path)).collect();
    for group in EXCLUDED.split("\n\n") {
        assert!(group.starts_with("# "), "no reason is given for {group}");
        for path in group.lines().filter(|line| !line.starts_with('#')).flat_map(str::split_whitespace) {
            assert!(listed.insert(path), "{path} is listed twice");
        }
    }
    let (missing, stale) = (&served - &listed, &listed - &served);
    assert!(
        missing.is_empty(),
        "add these routes to model/changes/ or model/excluded_routes.txt: {missing:?}"
    );
    assert!(stale.is_empty(), "these routes do not exist: {stale:?}");
}
