//! Generates `docs/reference/metrics.md` from the metrics of a running node.

use crate::markdown::table_row;
use crate::metrics::metric_families;

const INTRODUCTION: &str = "\
<!-- Generated from api/src/metrics.rs. Do not edit; see CONTRIBUTING.md. -->
# Metrics

Every node serves these metrics at `/metrics`, in the Prometheus text format. Some are coarser or missing unless you use an
API key. [Monitoring](../operations/monitoring.md) explains how to collect them and what to watch.

| Metric | Type | Labels | Description |
|---|---|---|---|
";

#[tokio::test(flavor = "multi_thread")]
async fn metrics_reference_is_current() {
    let mut page = INTRODUCTION.to_owned();
    for (name, family) in metric_families().await {
        let labels: Vec<String> = family.labels.iter().map(|label| format!("`{label}`")).collect();
        page.push_str(&table_row(&[&format!("`{name}`"), &family.kind, &labels.join(", "), &family.help]));
    }
    expect_test::expect_file![concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/metrics.md")]
        .assert_eq(&page);
}
