"""Tests every alert rule with `promtool test rules`.

One Prometheus monitors two Kubernetes clusters and a standalone one. Each case injects a fault into one cluster and checks
that exactly the expected alerts fire, and only for that cluster. Also checks that dashboard queries select a single cluster.

The rules come from the chart, which includes all of `monitoring/alerts.yml`.
"""

import json
import re

import pytest

from chart.helm import render
from harness.paths import REPOSITORY
from harness.process import require, run

pytestmark = [pytest.mark.deploy, pytest.mark.no_namespaces]

# Target labels, as set by the Prometheus operator or by a static configuration.
CLUSTERS = {
    "login": {"job": "tessera", "namespace": "login", "service": "otp-nodes"},
    "test": {"job": "tessera", "namespace": "test", "service": "otp-nodes"},
    "": {"job": "tessera"},
}
RISING, ZERO = "0+1000x{count}", "0x{count}"
# Values on a healthy node for every metric that the rules use. `{age}` makes the counters differ between clusters.
HEALTHY = {
    "up": "1x{count}",
    "tessera_raft_quorum": "1x{count}",
    "tessera_raft_leader": "{first}x{count}",
    'tessera_api_requests_total{endpoint="/validate/check",result="answered"}': RISING,
    'tessera_api_requests_total{endpoint="/validate/check",result="unavailable"}': ZERO,
    'tessera_api_request_duration_seconds_bucket{endpoint="/validate/check",le="0.25"}': RISING,
    'tessera_api_request_duration_seconds_bucket{endpoint="/validate/check",le="1"}': RISING,
    'tessera_api_request_duration_seconds_bucket{endpoint="/validate/check",le="+Inf"}': RISING,
    "tessera_raft_refused_total": ZERO,
    'tessera_api_unserved_total{cause="hashing"}': ZERO,
    "tessera_leavers_halted": ZERO,
    'tessera_doctor_findings{code="node_behind",severity="warning",fix="Wait."}': "1x{count}",
    'tessera_doctor_findings{code="node_cloned",severity="serious",fix="Stop it."}': "_x{count}",
    'tessera_notices_total{result="deferred"}': ZERO,
    "tessera_cluster_unreachable_voters": ZERO,
    "tessera_cluster_missing_voters": ZERO,
    "tessera_raft_diverged_nodes": ZERO,
    "tessera_node_quarantined": ZERO,
    "tessera_raft_history_contradictions_total": ZERO,
    "tessera_raft_history_failing": ZERO,
    "tessera_raft_history_lost_rows": ZERO,
    "tessera_raft_history_rows": "{age}+10x{count}",
    "tessera_raft_history_complete_rows": "{age}+10x{count}",
    "tessera_node_clock_offset_seconds": "0.2x{count}",
    "tessera_raft_supported_format_level": "{level}x{count}",
    "tessera_raft_format_level": "{level}x{count}",
    "tessera_raft_applied_index": "{age}+10x{count}",
    'tessera_raft_sync_seconds_bucket{le="0.1"}': RISING,
    'tessera_raft_sync_seconds_bucket{le="1"}': RISING,
    'tessera_raft_sync_seconds_bucket{le="+Inf"}': RISING,
    "tessera_node_certificate_days": "80x{count}",
    'tessera_connector_questions_total{question="user_by_login",result="answered"}': RISING,
    'tessera_connector_questions_total{question="user_by_login",result="unavailable"}': ZERO,
    "tessera_connector_blocked_servers": ZERO,
    'tessera_passwd_file_hash{resolver="files"}': "{age}x{count}",
    'tessera_otp_results_total{result="accepted",type="any"}': RISING,
    'tessera_otp_results_total{result="rejected",type="any"}': "0+100x{count}",
    "tessera_node_disk_free_bytes": "6000000000x{count}",
    "tessera_node_disk_bytes": "8000000000x{count}",
    'tessera_sink_lag_seconds{sink="siem"}': "3x{count}",
    'tessera_sink_failing{sink="siem"}': ZERO,
    "tessera_backup_verified_timestamp_seconds": "1+240x{count}",
    "tessera_cluster_time_ahead_seconds": ZERO,
}
ALL = (0, 1, 2)
ABSENT = "_x{count}"
DOWN = dict.fromkeys((metric for metric in HEALTHY if metric.startswith("tessera_")), ABSENT) | {"up": ZERO}
# Name, affected nodes, metric overrides (by prefix) and expected alerts.
CASES = [
    ("a node is down", (2,), DOWN, {"TesseraNodeDown"}),
    ("the leader is down and no other is elected", (0,), DOWN, {"TesseraNodeDown", "TesseraNoLeader"}),
    ("two nodes are down", (1, 2), DOWN, {"TesseraNodeDown", "TesseraNoMajority"}),
    ("all nodes are down", ALL, DOWN, {"TesseraNodeDown", "TesseraNoMajority"}),
    ("there are no pods", ALL, dict.fromkeys(HEALTHY, ABSENT), {"TesseraGone"}),
    ("the pod of a voter is gone", ALL, {"tessera_cluster_unreachable_voters": "1x{count}"}, {"TesseraVoterUnreachable"}),
    ("a declared node is not a voter", ALL, {"tessera_cluster_missing_voters": "1x{count}"}, {"TesseraVoterMissing"}),
    ("a node is cut off", (1,), {"tessera_raft_quorum": ZERO}, {"TesseraNoQuorum"}),
    ("the leavers job has halted", ALL, {"tessera_leavers_halted": "1x{count}"}, {"TesseraLeaversHalted"}),
    ("notices are deferred", (0,), {'tessera_notices_total{result="deferred"}': RISING}, {"TesseraNoticesUndelivered"}),
    ("a serious finding", ALL, {'tessera_doctor_findings{code="node_cloned"': "1x{count}"}, {"TesseraDoctorFinding"}),
    ("there is no leader", ALL, {"tessera_raft_leader": ZERO}, {"TesseraNoLeader"}),
    (
        "clients get 503",
        (1,),
        {'tessera_api_requests_total{endpoint="/validate/check",result="un': RISING},
        {"TesseraUnavailableReplies"},
    ),
    ("a node is busy", (1,), {"tessera_api_unserved_total": RISING}, {"TesseraUnservedRequests"}),
    ("the leader is overloaded", (0,), {"tessera_raft_refused_total": RISING}, {"TesseraOverload"}),
    (
        "slow logins",
        (1,),
        {'tessera_api_request_duration_seconds_bucket{endpoint="/validate/check",le="0.25"}': "0+900x{count}"},
        {"TesseraSlowLogins"},
    ),
    ("states differ", (1,), {"tessera_raft_diverged_nodes": "1x{count}"}, {"TesseraStatesDiffer"}),
    ("a node is quarantined", (1,), {"tessera_node_quarantined": "1x{count}"}, {"TesseraNodeQuarantined"}),
    ("a row was changed", (1,), {"tessera_raft_history_contradictions_total": "0+1x{count}"}, {"TesseraAuditContradiction"}),
    ("rows cannot be written", (1,), {"tessera_raft_history_failing": "1x{count}"}, {"TesseraAuditFailing"}),
    ("rows are lost", (1,), {"tessera_raft_history_lost_rows": "9x{count}"}, {"TesseraAuditGap"}),
    ("rows are missing", (1,), {"tessera_raft_history_complete_rows": "5x{count}"}, {"TesseraAuditIncomplete"}),
    ("a clock is slow", (1,), {"tessera_node_clock_offset_seconds": "3x{count}"}, {"TesseraClockOff"}),
    ("a clock is fast", (1,), {"tessera_node_clock_offset_seconds": "-3x{count}"}, {"TesseraClockOff"}),
    ("a node is behind", (1,), {"tessera_raft_applied_index": "5x{count}"}, {"TesseraNodeBehind"}),
    ("an event sink is slow", ALL, {"tessera_sink_lag": "400x{count}"}, {"TesseraSinkBehind"}),
    ("an event sink is down", ALL, {"tessera_sink_failing": "1x{count}"}, {"TesseraSinkBehind"}),
    ("a new cluster has no backup yet", ALL, {"tessera_backup": ZERO}, set()),
    ("a slow disk", (1,), {'tessera_raft_sync_seconds_bucket{le="0.1"}': "0+900x{count}"}, {"TesseraSlowDisk"}),
    ("a certificate expires soon", (1,), {"tessera_node_certificate_days": "20x{count}"}, {"TesseraCertificateEnds"}),
    (
        "a resolver is unavailable",
        (1,),
        {'tessera_connector_questions_total{question="user_by_login",result="un': RISING},
        {"TesseraConnectorUnavailable"},
    ),
    ("a server is blocked", (1,), {"tessera_connector_blocked_servers": "1x{count}"}, {"TesseraServerLeftAlone"}),
    ("passwd files differ", (1,), {"tessera_passwd_file_hash": "7x{count}"}, {"TesseraPasswdFilesDiffer"}),
    ("OTP guessing", ALL, {'tessera_otp_results_total{result="rejected"': "0+3000x{count}"}, {"TesseraManyRejectedLogins"}),
    ("a disk is nearly full", (1,), {"tessera_node_disk_free_bytes": "1000000000x{count}"}, {"TesseraDiskFull"}),
    ("cluster time is a day ahead", ALL, {"tessera_cluster_time_ahead_seconds": "86400x{count}"}, {"TesseraTimeAhead"}),
]
# These cases are evaluated after 37 hours.
SLOW_CASES = [
    ("backups have stopped", ALL, {"tessera_backup": "1x{count}"}, {"TesseraBackupTooOld"}),
    ("the last backup is 35 hours old", ALL, {"tessera_backup": "7200x{count}"}, set()),
    ("there has never been a backup", ALL, {"tessera_backup": ZERO}, {"TesseraBackupMissing"}),
    ("an upgrade is not complete", (1,), {"tessera_raft_supported_format_level": "9x{count}"}, {"TesseraMixedVersions"}),
]


def series(changed, nodes, changes, count):
    """Yields the series of all nodes, applying `changes` to the given nodes of the cluster `changed`."""
    for age, (cluster, common) in enumerate(CLUSTERS.items(), 1):
        for node in ALL:
            for metric, values in HEALTHY.items():
                if cluster == changed and node in nodes:
                    values = next((new for prefix, new in changes.items() if metric.startswith(prefix)), values)
                labels = common | {"instance": f"{cluster or 'host'}{node}:7480"}
                name, _, own = metric.rstrip("}").partition("{")
                pairs = [own] * bool(own) + [f'{key}="{value}"' for key, value in labels.items()]
                text = values.format(count=count, first=int(node == 0), age=age * 100_000, level=age)
                yield {"series": f"{name}{{{','.join(pairs)}}}", "values": text}


def rule_test(changed, nodes, changes, alerts, interval=15, count=80):
    """Builds a `promtool` test that checks which alerts are firing at the end, per cluster."""
    samples = [{"labels": f'{{alertname="{alert}",namespace="{changed}"}}', "value": 1} for alert in sorted(alerts)]
    for sample in samples:
        sample["labels"] = sample["labels"].replace(',namespace=""', "")
    firing = 'max by (alertname, namespace) (ALERTS{alertstate="firing"})'
    return {
        "interval": f"{interval}s",
        "input_series": list(series(changed, nodes, changes, count)),
        "promql_expr_test": [{"expr": firing, "eval_time": f"{interval * count}s", "exp_samples": samples}],
    }


@pytest.fixture(scope="module")
def rules():
    """Returns the deduplicated rules of the releases `login/otp` and `test/otp`."""
    groups = {}
    for namespace in ("login", "test"):
        values = ["monitoring.rules=true"]
        found = next(each for each in render(sets=values, namespace=namespace) if each["kind"] == "PrometheusRule")
        groups |= {str(group): group for group in found["spec"]["groups"]}
    for number, group in enumerate(groups.values()):
        group["name"] += f"-{number}"
    return {"groups": list(groups.values())}


def panels():
    """Yields the dashboard's queries as recording rules, with the Grafana variables substituted."""
    dashboard = json.loads((REPOSITORY / "deploy/monitoring/grafana-dashboard.json").read_text())
    for panel in dashboard["panels"]:
        for number, target in enumerate(panel["targets"]):
            query = target["expr"]
            assert len(re.findall(r"\btessera_\w+\{\$\{cluster:raw\}", query)) == len(re.findall(r"\btessera_", query)), query
            query = query.replace("${cluster:raw}", 'job="tessera",namespace="login"').replace("$__rate_interval", "1m")
            yield {"record": f"panel_{panel['id']}_{number}", "expr": query}


def promtool(command, file, content):
    require("promtool")
    file.write_text(json.dumps(content))
    run("promtool", command, "rules", file)


@pytest.fixture
def check(rules, tmp_path):
    """Runs a `promtool` test. Its cost grows with the number of evaluations; faults are constant, so few are needed."""
    (tmp_path / "rules.json").write_text(json.dumps(rules))

    def check(test, every="1m"):
        promtool("test", tmp_path / "test.json", {"rule_files": ["rules.json"], "evaluation_interval": every, "tests": [test]})

    return check


def each_fault(cases):
    return pytest.mark.parametrize("fault", [pytest.param(fault, id=name.replace(" ", "-")) for name, *fault in cases])


def test_every_alert_has_a_case(rules):
    names = {rule["alert"] for group in rules["groups"] for rule in group["rules"]}
    covered = set().union(*(alerts for *_, alerts in CASES + SLOW_CASES))
    assert names == covered, f"alerts and test cases do not match: {names ^ covered}"


def test_healthy_clusters_raise_no_alert(check):
    check(rule_test("", (), {}, set()))


@each_fault(CASES)
def test_alerts_on_kubernetes(check, fault):
    check(rule_test("login", *fault))


@each_fault(CASES[:4])
def test_alerts_without_kubernetes(check, fault):
    check(rule_test("", *fault))


@each_fault(SLOW_CASES)
def test_alerts_after_37_hours(check, fault):
    check(rule_test("login", *fault, interval=240, count=555), every="12m")


def test_dashboard_queries_are_valid_and_select_one_cluster(tmp_path):
    promtool("check", tmp_path / "panels.json", {"groups": [{"name": "panels", "rules": list(panels())}]})
