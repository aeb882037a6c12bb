#!/usr/bin/env python3
"""Tries every alert rule with `promtool test rules`: one Prometheus watches two clusters on Kubernetes and one without, and
for each alert something happens to one of them. Exactly the alerts that belong to it fire, for that cluster alone. The
dashboard shows one cluster at a time.

Needs `promtool` and `helm` in the search path. The rules are those of the chart, which has all of `monitoring/alerts.yml`.
"""

import json
import re
import subprocess
import sys
import tempfile
from pathlib import Path

import yaml

import chart
from tools import require

HERE = Path(__file__).resolve().parent
# The labels that the Prometheus operator gives pods, and those of a list of targets.
CLUSTERS = {
    "login": {"job": "tessera", "namespace": "login", "service": "otp-nodes"},
    "test": {"job": "tessera", "namespace": "test", "service": "otp-nodes"},
    "": {"job": "tessera"},
}
GROWS, RESTS = "0+1000x{count}", "0x{count}"
# Every metric of the rules on a healthy node. `{age}` differs between the clusters, like every counter.
HEALTHY = {
    "up": "1x{count}",
    "tessera_raft_quorum": "1x{count}",
    "tessera_raft_leader": "{first}x{count}",
    'tessera_api_requests_total{endpoint="/validate/check",result="answered"}': GROWS,
    'tessera_api_requests_total{endpoint="/validate/check",result="unavailable"}': RESTS,
    'tessera_api_request_duration_seconds_bucket{endpoint="/validate/check",le="0.25"}': GROWS,
    'tessera_api_request_duration_seconds_bucket{endpoint="/validate/check",le="1"}': GROWS,
    'tessera_api_request_duration_seconds_bucket{endpoint="/validate/check",le="+Inf"}': GROWS,
    "tessera_raft_refused_total": RESTS,
    "tessera_raft_diverged_nodes": RESTS,
    "tessera_raft_history_contradictions_total": RESTS,
    "tessera_raft_history_rows": "{age}+10x{count}",
    "tessera_raft_history_complete_rows": "{age}+10x{count}",
    "tessera_node_clock_offset_seconds": "0.2x{count}",
    "tessera_raft_supported_format_level": "{level}x{count}",
    "tessera_raft_format_level": "{level}x{count}",
    "tessera_raft_applied_index": "{age}+10x{count}",
    'tessera_raft_sync_seconds_bucket{le="0.1"}': GROWS,
    'tessera_raft_sync_seconds_bucket{le="1"}': GROWS,
    'tessera_raft_sync_seconds_bucket{le="+Inf"}': GROWS,
    "tessera_node_certificate_days": "80x{count}",
    'tessera_connector_questions_total{question="user_by_login",result="answered"}': GROWS,
    'tessera_connector_questions_total{question="user_by_login",result="unavailable"}': RESTS,
    "tessera_connector_blocked_servers": RESTS,
    'tessera_passwd_file_hash{resolver="files"}': "{age}x{count}",
    'tessera_otp_results_total{result="accepted",type="any"}': GROWS,
    'tessera_otp_results_total{result="rejected",type="any"}': "0+100x{count}",
    "tessera_node_disk_free_bytes": "6000000000x{count}",
    "tessera_node_disk_bytes": "8000000000x{count}",
    "tessera_cluster_time_ahead_seconds": RESTS,
}
ALL = (0, 1, 2)
GONE = "_x{count}"
DOWN = dict.fromkeys((metric for metric in HEALTHY if metric.startswith("tessera_")), GONE) | {"up": RESTS}
# What happens, on which nodes, with which metrics (by their beginning), and which alerts fire. What waits for a day is last.
CASES = [
    ("a node is down", (2,), DOWN, {"TesseraNodeDown"}),
    ("the leader is down and no other is elected", (0,), DOWN, {"TesseraNodeDown", "TesseraNoLeader"}),
    ("two nodes are down", (1, 2), DOWN, {"TesseraNodeDown", "TesseraNoMajority"}),
    ("all nodes are down", ALL, DOWN, {"TesseraNodeDown", "TesseraNoMajority"}),
    ("there are no pods", ALL, dict.fromkeys(HEALTHY, GONE), {"TesseraGone"}),
    ("a node is cut off", (1,), {"tessera_raft_quorum": RESTS}, {"TesseraNoQuorum"}),
    ("nobody leads", ALL, {"tessera_raft_leader": RESTS}, {"TesseraNoLeader"}),
    (
        "clients get 503",
        (1,),
        {'tessera_api_requests_total{endpoint="/validate/check",result="un': GROWS},
        {"TesseraUnavailableReplies"},
    ),
    ("more requests than the leader takes", (0,), {"tessera_raft_refused_total": GROWS}, {"TesseraOverload"}),
    (
        "slow logins",
        (1,),
        {'tessera_api_request_duration_seconds_bucket{endpoint="/validate/check",le="0.25"}': "0+900x{count}"},
        {"TesseraSlowLogins"},
    ),
    ("states differ", (1,), {"tessera_raft_diverged_nodes": "1x{count}"}, {"TesseraStatesDiffer"}),
    ("a row was changed", (1,), {"tessera_raft_history_contradictions_total": "0+1x{count}"}, {"TesseraAuditContradiction"}),
    ("rows are missing", (1,), {"tessera_raft_history_complete_rows": "5x{count}"}, {"TesseraAuditIncomplete"}),
    ("a clock is slow", (1,), {"tessera_node_clock_offset_seconds": "3x{count}"}, {"TesseraClockOff"}),
    ("a clock is fast", (1,), {"tessera_node_clock_offset_seconds": "-3x{count}"}, {"TesseraClockOff"}),
    ("a node is behind", (1,), {"tessera_raft_applied_index": "5x{count}"}, {"TesseraNodeBehind"}),
    ("a slow disk", (1,), {'tessera_raft_sync_seconds_bucket{le="0.1"}': "0+900x{count}"}, {"TesseraSlowDisk"}),
    ("a certificate ends", (1,), {"tessera_node_certificate_days": "20x{count}"}, {"TesseraCertificateEnds"}),
    (
        "a directory does not answer",
        (1,),
        {'tessera_connector_questions_total{question="user_by_login",result="un': GROWS},
        {"TesseraConnectorUnavailable"},
    ),
    ("a server is left alone", (1,), {"tessera_connector_blocked_servers": "1x{count}"}, {"TesseraServerLeftAlone"}),
    ("another passwd file", (1,), {"tessera_passwd_file_hash": "7x{count}"}, {"TesseraPasswdFilesDiffer"}),
    ("somebody guesses", ALL, {'tessera_otp_results_total{result="rejected"': "0+3000x{count}"}, {"TesseraManyRejectedLogins"}),
    ("a disk is nearly full", (1,), {"tessera_node_disk_free_bytes": "1000000000x{count}"}, {"TesseraDiskFull"}),
    ("a stored time of tomorrow", ALL, {"tessera_cluster_time_ahead_seconds": "86400x{count}"}, {"TesseraTimeAhead"}),
    ("an upgrade is not complete", (1,), {"tessera_raft_supported_format_level": "9x{count}"}, {"TesseraMixedVersions"}),
]


def series(changed, nodes, changes, count):
    """All metrics of all nodes, with the changes at some nodes of one cluster."""
    for age, (cluster, common) in enumerate(CLUSTERS.items(), 1):
        for node in ALL:
            for metric, values in HEALTHY.items():
                if cluster == changed and node in nodes:
                    values = next((new for begin, new in changes.items() if metric.startswith(begin)), values)
                labels = common | {"instance": f"{cluster or 'host'}{node}:7480"}
                name, _, own = metric.rstrip("}").partition("{")
                pairs = [own] * bool(own) + [f'{key}="{value}"' for key, value in labels.items()]
                text = values.format(count=count, first=int(node == 0), age=age * 100_000, level=age)
                yield {"series": f"{name}{{{','.join(pairs)}}}", "values": text}


def story(name, changed, nodes, changes, alerts, interval=15, count=80):
    """A test for `promtool`: what fires at the end, by cluster."""
    samples = [{"labels": f'{{alertname="{alert}",namespace="{changed}"}}', "value": 1} for alert in sorted(alerts)]
    for sample in samples:
        sample["labels"] = sample["labels"].replace(',namespace=""', "")
    firing = 'max by (alertname, namespace) (ALERTS{alertstate="firing"})'
    return {
        "name": name,
        "interval": f"{interval}s",
        "input_series": list(series(changed, nodes, changes, count)),
        "promql_expr_test": [{"expr": firing, "eval_time": f"{interval * count}s", "exp_samples": samples}],
    }


def rules():
    """The rules of the releases `login/otp` and `test/otp`, each rule once."""
    groups = {}
    for namespace in ("login", "test"):
        values = ["monitoring.rules=true"]
        found = next(each for each in chart.render(sets=values, namespace=namespace) if each["kind"] == "PrometheusRule")
        groups |= {str(group): group for group in found["spec"]["groups"]}
    for number, group in enumerate(groups.values()):
        group["name"] += f"-{number}"
    return {"groups": list(groups.values())}


def panels():
    """The dashboard's queries as rules, with the values Grafana inserts for its variables."""
    dashboard = json.loads((HERE.parent / "monitoring/grafana-dashboard.json").read_text())
    for panel in dashboard["panels"]:
        for number, target in enumerate(panel["targets"]):
            query = target["expr"]
            assert len(re.findall(r"\btessera_\w+\{\$\{cluster:raw\}", query)) == len(re.findall(r"\btessera_", query)), query
            query = query.replace("${cluster:raw}", 'job="tessera",namespace="login"').replace("$__rate_interval", "1m")
            yield {"record": f"panel_{panel['id']}_{number}", "expr": query}


def main():
    """Runs all cases for the cluster on Kubernetes, and the most telling ones for the other."""
    require("helm", "promtool")
    found = rules()
    names = {rule["alert"] for group in found["groups"] for rule in group["rules"]}
    tried = set().union(*(alerts for *_, alerts in CASES))
    assert names == tried, f"alerts without a case, or the other way round: {names ^ tried}"
    day = CASES[-1]
    tests = [story("all is well", "", (), {}, set())]
    tests += [story(name, "login", *rest) for name, *rest in CASES[:-1]]
    tests += [story(f"{name}, without Kubernetes", "", *rest) for name, *rest in CASES[:4]]
    # Evaluated less often; otherwise it would take longer than all others.
    slow = [story(day[0], "login", *day[1:], interval=240, count=375)]
    with tempfile.TemporaryDirectory(prefix="tessera-alerts-") as folder:
        (Path(folder) / "rules.yml").write_text(yaml.safe_dump(found))
        for interval, some in (("15s", tests), ("240s", slow)):
            content = {"rule_files": ["rules.yml"], "evaluation_interval": interval, "tests": some}
            (Path(folder) / f"{interval}.yml").write_text(yaml.safe_dump(content))
        (Path(folder) / "panels.yml").write_text(yaml.safe_dump({"groups": [{"name": "panels", "rules": list(panels())}]}))
        for command in (["check", "rules", "panels.yml"], ["test", "rules", "15s.yml", "240s.yml"]):
            done = subprocess.run(["promtool", *command], cwd=folder, capture_output=True, text=True, check=False)
            if done.returncode:
                sys.exit(done.stdout + done.stderr)
    print(f"{len(names)} alert rules, {len(tests) + len(slow)} cases")


if __name__ == "__main__":
    main()
