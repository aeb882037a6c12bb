//! Checks the documentation, dashboard and alert rules against the metrics of a running node.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use axum::body::Body;
use http::header::AUTHORIZATION;
use http::{Request, StatusCode};
use serde_json::Value;

use crate::server::{Admin, Server, TEST_TIMEOUT, TestResponse};
use crate::tools::{python, require_program};

/// An address outside all private networks (RFC 5737).
const EXTERNAL_IP: Ipv4Addr = Ipv4Addr::new(203, 0, 113, 5);

/// Metric families that have samples only with several nodes or an event sink, with their labels.
const WITHOUT_SAMPLES: [(&str, &[&str]); 3] = [
    ("tessera_raft_follower_lag_entries", &["node"]),
    ("tessera_sink_failing", &["sink"]),
    ("tessera_sink_lag_seconds", &["sink"]),
];

/// A metric parsed from `/metrics`.
#[derive(Debug, Default)]
pub(crate) struct Family {
    pub(crate) kind: String,
    pub(crate) help: String,
    pub(crate) labels: BTreeSet<String>,
}

fn workspace_root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap().to_owned()
}

fn read(path: &str) -> String {
    std::fs::read_to_string(workspace_root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// Reads the Prometheus text format.
fn parse(text: &str) -> BTreeMap<String, Family> {
    let mut families: BTreeMap<String, Family> = BTreeMap::new();
    for line in text.lines() {
        if let Some(rest) = line.strip_prefix("# HELP ") {
            let (name, help) = rest.split_once(' ').unwrap();
            let previous =
                families.insert(name.to_owned(), Family { help: help.to_owned(), ..Family::default() });
            assert!(previous.is_none(), "duplicate metric {name}");
        } else if let Some(rest) = line.strip_prefix("# TYPE ") {
            let (name, kind) = rest.split_once(' ').unwrap();
            families.get_mut(name).unwrap().kind = kind.to_owned();
        } else {
            let (sample, value) = line.rsplit_once(' ').unwrap();
            assert!(value.parse::<f64>().is_ok(), "{line}");
            let (name, labels) = sample.split_once('{').unwrap_or((sample, ""));
            let name =
                family_of(name, &|name| families.get(name).is_some_and(|family| !family.kind.is_empty()));
            let family = families.get_mut(name).unwrap();
            for label in labels.trim_end_matches('}').split("\",").filter(|label| !label.is_empty()) {
                let label = label.split_once('=').unwrap().0;
                if label != "le" {
                    family.labels.insert(label.to_owned());
                }
            }
        }
    }
    families
}

/// Returns the metric family of a sample, stripping any histogram suffix.
fn family_of<'a>(name: &'a str, exists: &dyn Fn(&str) -> bool) -> &'a str {
    if exists(name) {
        return name;
    }
    let base = ["_bucket", "_sum", "_count"].iter().find_map(|suffix| name.strip_suffix(suffix));
    base.filter(|base| exists(base)).unwrap_or(name)
}

async fn key(admin: &Admin<'_>, scope: &str) -> String {
    let new = admin.post("/admins/keys/create", &format!("name=key-{scope}&scope={scope}")).await.value();
    new["key"].as_str().unwrap().to_owned()
}

async fn read_metrics_with_key(server: &Server, key: &str) -> TestResponse {
    let request = Request::get("/metrics").header(AUTHORIZATION, format!("Bearer {key}"));
    server.send_from(EXTERNAL_IP, request.body(Body::empty()).unwrap()).await
}

#[tokio::test(flavor = "multi_thread")]
async fn metrics_require_an_allowed_address_or_key() {
    let server = Server::start().await;
    let admin = server.admin().await;
    let get = |proxy: bool| {
        let request = Request::get("/metrics");
        let request = if proxy { request.header("x-forwarded-for", "127.0.0.1") } else { request };
        request.body(Body::empty()).unwrap()
    };
    assert_eq!(server.send_from(Ipv4Addr::LOCALHOST, get(false)).await.status, StatusCode::OK);
    assert_eq!(server.send_from(EXTERNAL_IP, get(false)).await.status, StatusCode::FORBIDDEN);
    assert_eq!(server.send_from(EXTERNAL_IP, get(true)).await.status, StatusCode::FORBIDDEN);
    let via_proxy = server.send_from(Ipv4Addr::LOCALHOST, get(true)).await;
    assert_eq!(via_proxy.status, StatusCode::FORBIDDEN, "the client behind the proxy is unknown");
    let form = format!("mayOverwriteClient={EXTERNAL_IP}");
    admin.post("/system/setConfig", &form).await.value();
    let spoofed = Request::get("/metrics?client=127.0.0.1").body(Body::empty()).unwrap();
    let spoofed = server.send_from(EXTERNAL_IP, spoofed).await;
    assert_eq!(spoofed.status, StatusCode::FORBIDDEN, "the client parameter must not grant access");
    for (key, status) in [
        (key(&admin, "monitoring").await, StatusCode::OK),
        (key(&admin, "admin").await, StatusCode::FORBIDDEN),
        ("tsk.nobody.x".to_owned(), StatusCode::UNAUTHORIZED),
    ] {
        assert_eq!(read_metrics_with_key(&server, &key).await.status, status, "{key}");
    }
}

/// Background tasks update these metrics at any time, so they are excluded from comparisons.
const BACKGROUND_METRICS: [&str; 4] = [
    "tessera_cluster_failure_tolerance",
    "tessera_doctor_findings",
    "tessera_raft_history_complete_rows",
    "tessera_node_certificate_days",
];
/// Size metrics are rounded to a multiple of this value, using a random threshold, so that they do not reveal the size
/// of a login. Free disk space also depends on other processes.
const SIZE_ROUNDING_STEP: u64 = 65_536;

/// Returns the value of the store's counter or gauge `tessera_raft_{name}`.
pub(crate) fn raft_metric(server: &Server, name: &str) -> u64 {
    let text = prometheus::TextEncoder::new().encode_to_string(&server.node.store().metrics()).unwrap();
    let prefix = format!("tessera_raft_{name} ");
    text.lines().find_map(|line| line.strip_prefix(&prefix)).unwrap().parse().unwrap()
}

/// Waits until the Raft metrics show the latest log index. They are updated only after the reply is sent.
async fn wait_for_raft_metrics(server: &Server) {
    let (store, began) = (server.node.store(), Instant::now());
    loop {
        let numbers @ [applied_index, log_entries] =
            ["applied_index", "log_entries"].map(|name| raft_metric(server, name));
        let status = store.status();
        // No log entries have been purged, and indices start at 0.
        if [applied_index, status.applied_index, status.last_log_index] == [log_entries - 1; 3] {
            return;
        }
        assert!(began.elapsed() < TEST_TIMEOUT, "{numbers:?} {status:?}");
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}

/// Returns how a login changes the metrics, ignoring durations and sizes.
async fn metric_deltas(server: &Server, form: &str) -> BTreeMap<String, String> {
    let read = async || -> BTreeMap<String, String> {
        wait_for_raft_metrics(server).await;
        let text = server.get("/metrics").await.text();
        let mut samples = BTreeMap::new();
        for (name, value) in
            text.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.rsplit_once(' '))
        {
            if name.ends_with("_bytes") || name.ends_with("_bytes_total") {
                assert_eq!(
                    value.parse::<u64>().unwrap() % SIZE_ROUNDING_STEP,
                    0,
                    "{name} shows the size of a login"
                );
            } else if !name.contains("_seconds")
                && !BACKGROUND_METRICS.iter().any(|family| name.starts_with(family))
            {
                samples.insert(name.to_owned(), value.to_owned());
            }
        }
        samples
    };
    let before = read().await;
    assert_eq!(server.post("/validate/check", form).await.value(), false, "{form}");
    let after = read().await;
    let number = |text: &str| text.parse::<i64>().unwrap();
    let changed = after.into_iter().filter(|(name, value)| before.get(name) != Some(value));
    changed
        .map(|(name, value)| (name.clone(), (number(&value) - number(&before[&name])).to_string()))
        .collect()
}

/// The metrics must not distinguish a correct PIN, a wrong PIN, a missing token and an unknown user.
#[tokio::test(flavor = "multi_thread")]
async fn metrics_do_not_distinguish_failed_logins() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice&pin=1234").await;
    server.post("/validate/check", "user=alice&pass=0").await;
    server.get("/metrics").await;
    let logins = [
        "user=alice&pass=1234000000",
        "user=alice&pass=4321000000",
        "user=bob&pass=1234000000",
        "user=eve&pass=1",
    ];
    // A job of the new node may commit during one measurement. What a login causes shows in both.
    let own_deltas = async |login| {
        let all = [metric_deltas(&server, login).await, metric_deltas(&server, login).await];
        all.into_iter().min_by_key(|deltas| deltas.get("tessera_raft_applied_index").cloned()).unwrap()
    };
    let first = own_deltas(logins[0]).await;
    assert!(!first.is_empty());
    for login in &logins[1..] {
        assert_eq!(own_deltas(login).await, first, "{login}");
    }
}

pub(crate) async fn metric_families() -> BTreeMap<String, Family> {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice").await;
    server.post("/validate/check", "user=alice&pass=755224").await;
    let mut families = parse(&read_metrics_with_key(&server, &key(&admin, "monitoring").await).await.text());
    for (name, labels) in WITHOUT_SAMPLES {
        let family = families.get_mut(name).unwrap();
        assert!(family.labels.is_empty(), "{name} has samples; remove it from WITHOUT_SAMPLES");
        family.labels = labels.iter().map(|label| (*label).to_owned()).collect();
    }
    families
}

/// Returns the metrics named in a Prometheus expression.
fn metric_names(expression: &str) -> BTreeSet<&str> {
    let is_name = |c: char| c.is_ascii_alphanumeric() || c == '_';
    // Skip file names such as `tessera_0.1.0-1_amd64.deb`.
    let is_metric = |word: &&str| {
        word.strip_prefix("tessera_").is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_lowercase()))
    };
    expression.split(|c| !is_name(c)).filter(is_metric).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn metric_names_are_valid_and_documented() {
    let families = metric_families().await;
    for (name, family) in &families {
        assert!(name.starts_with("tessera_"), "{name}");
        assert_eq!(name.ends_with("_total"), family.kind == "counter", "{name} is a {}", family.kind);
        assert!(family.help.ends_with('.') && !family.help.contains('|'), "{name}: {}", family.help);
        for bad_suffix in ["_milliseconds", "_ms", "_micros", "_kb", "_percent"] {
            assert!(!name.contains(bad_suffix), "{name}: base units only");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn dashboard_and_alerts_use_metrics_that_exist() {
    let families = metric_families().await;
    let exists = |name: &str| families.contains_key(name);
    let check = |location: &str, expression: &str| {
        for name in metric_names(expression) {
            assert!(exists(family_of(name, &exists)), "{location}: there is no metric {name}");
        }
    };
    let dashboard: Value = serde_json::from_str(&read("deploy/monitoring/grafana-dashboard.json")).unwrap();
    let panels = dashboard["panels"].as_array().unwrap();
    let mut ids = BTreeSet::new();
    for panel in panels {
        let title = panel["title"].as_str().unwrap();
        assert!(ids.insert(panel["id"].as_u64().unwrap()), "{title} has the id of another panel");
        for target in panel["targets"].as_array().unwrap() {
            let expression = target["expr"].as_str().unwrap();
            assert!(!metric_names(expression).is_empty(), "{title}: {expression}");
            check(title, expression);
        }
    }
    let alerts = read("deploy/monitoring/alerts.yml");
    let expressions: Vec<&str> =
        alerts.lines().filter_map(|line| line.trim_start().strip_prefix("expr: ")).collect();
    assert_eq!(expressions.len(), alerts.matches("- alert: ").count());
    assert!(expressions.len() >= 10);
    for expression in expressions {
        check("alerts.yml", expression);
    }
    // The most important metrics must have alerts.
    for name in
        ["tessera_raft_diverged_nodes", "tessera_raft_quorum", "tessera_raft_history_contradictions_total"]
    {
        assert!(alerts.contains(name), "no alert for {name}");
    }
    let troubleshooting = read("docs/operations/troubleshooting.md");
    assert!(troubleshooting.contains("\n## Diverged nodes\n"), "the alerts name this section");
    for entry in std::fs::read_dir(workspace_root().join("docs/operations")).unwrap() {
        let path = entry.unwrap().path();
        // `tessera_api=debug` is a log filter, not a metric.
        let page = std::fs::read_to_string(&path).unwrap().replace("tessera_api=", "");
        check(path.to_str().unwrap(), &page);
    }
}

/// Every rule needs an expression, severity, summary and description, as in the Prometheus documentation.
#[test]
fn alert_rules_are_complete() {
    let text = read("deploy/monitoring/alerts.yml");
    assert!(!text.contains('\t'));
    let rules: Vec<&str> = text.split("      - alert: ").skip(1).collect();
    for rule in rules {
        let name = rule.lines().next().unwrap();
        assert!(name.starts_with("Tessera"), "{name}");
        for required in [
            "\n        expr: ",
            "\n          severity: ",
            "\n          summary: \"",
            "\n          description: \"",
        ] {
            assert_eq!(rule.matches(required).count(), 1, "{name}: {required}");
        }
    }
}

#[test]
#[ignore = "servers: needs Python with PyYAML"]
fn prometheus_files_are_valid_yaml() {
    require_program(python(), &["-c", "import yaml"]);
    for file in ["alerts.yml", "prometheus.example.yml"] {
        let path = workspace_root().join("deploy/monitoring").join(file);
        let program = "import sys, yaml; yaml.safe_load(open(sys.argv[1]))";
        let status = Command::new(python()).args(["-c", program]).arg(&path).status().unwrap();
        assert!(status.success(), "{file} is not YAML");
    }
}
