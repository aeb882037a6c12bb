"""Checks what the chart renders for particular values."""

import base64
import tomllib

import pytest
import yaml

from chart.helm import CHART, find, helm, render
from chart.schemas import validate

pytestmark = [pytest.mark.deploy, pytest.mark.no_namespaces]

GATEWAY = ["gateway.enabled=true", "gateway.parentRefs[0].name=public"]
TLS_POLICY_API = ["--api-versions", "gateway.networking.k8s.io/v1/BackendTLSPolicy"]


def node_toml(*sets, values=None):
    """Returns the rendered node configuration."""
    return tomllib.loads(find(render(values, sets), "ConfigMap")["data"]["node.toml"])


@pytest.fixture
def documents():
    return render(sets=["backup.enabled=true", "scaleDown.job=always"])


def test_eviction_never_loses_quorum():
    for replicas in range(1, 10):
        documents = render(sets=[f"replicas={replicas}"])
        budgets = [document["spec"] for document in documents if document["kind"] == "PodDisruptionBudget"]
        if replicas == 1:
            assert not budgets, "a budget would prevent evicting a single node"
            continue
        left = replicas - budgets[0]["maxUnavailable"]
        assert left > replicas // 2, f"{replicas} nodes: {left} are not a quorum"


def test_account_may_only_create_and_read_the_marker():
    for sets, rights, marks in [
        ([], True, True),
        (["fullnameOverride=authentication"], True, True),
        (["rbac.create=false"], False, True),
        (["persistence.enabled=false"], False, False),
    ]:
        documents = render(sets=sets)
        nodes = next(document for document in documents if document["kind"] == "StatefulSet")
        name, pod = nodes["metadata"]["name"], nodes["spec"]["template"]["spec"]
        provision = pod["initContainers"][0]
        assert (f"--mark={name}-founded" in provision["command"]) == marks, sets
        assert provision["envFrom"][0]["configMapRef"]["name"] == f"{name}-founded"
        mounts = {mount["name"]: mount["mountPath"] for mount in provision["volumeMounts"]}
        assert mounts.get("account") == ("/var/run/secrets/kubernetes.io/serviceaccount" if rights else None), sets
        assert pod["serviceAccountName"] == (name if rights else "default"), sets
        role, binding = (find(documents, kind, name) for kind in ("Role", "RoleBinding"))
        if not rights:
            assert not role and not binding and not find(documents, "ServiceAccount", name), sets
            continue
        allowed = [(rule["resources"], rule.get("resourceNames"), rule["verbs"]) for rule in role["rules"]]
        assert allowed == [(["configmaps"], None, ["create"]), (["configmaps"], [f"{name}-founded"], ["get"])]
        assert binding["subjects"] == [{"kind": "ServiceAccount", "name": name, "namespace": "login"}]
        assert binding["roleRef"]["name"] == name
        # Egress to the Kubernetes API must stay open.
        policy = find(documents, "NetworkPolicy", name)
        assert policy["spec"]["policyTypes"] == ["Ingress"]


def test_jobs_retry_connecting(documents):
    for job in [
        find(documents, "Pod", "otp-test"),
        find(documents, "Job", "otp-scale-down")["spec"]["template"],
        find(documents, "CronJob", "otp-backup")["spec"]["jobTemplate"]["spec"]["template"],
    ]:
        assert {"name": "TESSERA_CONNECT_RETRY", "value": "30"} in job["spec"]["containers"][0]["env"]


def test_jobs_get_no_password(documents):
    jobs = [document for document in documents if document["kind"] in ("Pod", "Job", "CronJob")]
    assert len(jobs) == 4 and all("otp-api-key" in str(job) and "otp-admin" not in str(job) for job in jobs)


def test_backups_are_on_wherever_data_is_kept():
    assert find(render(), "CronJob", "otp-backup")
    assert not find(render(sets=["persistence.enabled=false"]), "CronJob", "otp-backup")


def test_nodes_know_the_expected_voters(documents):
    voters = find(documents, "ConfigMap")["data"]["voters"].split(",")
    assert voters == [f"otp-{ordinal}.otp-nodes.login.svc.cluster.local:7580" for ordinal in range(3)]


def test_no_port_is_declared_twice(documents):
    pod = find(documents, "StatefulSet")["spec"]["template"]["spec"]
    ports = [port["containerPort"] for each in pod["initContainers"] + pod["containers"] for port in each.get("ports", [])]
    assert len(ports) == len(set(ports)), ports


def test_configuration_file_is_applied_by_a_job():
    """The job gets the file unchanged, next to its secrets, and a new file restarts no node."""
    values = CHART / "ci/apply-values.yaml"
    documents, default = render(values), render()
    assert find(documents, "ConfigMap", "otp-apply")["data"] == {
        "tessera.toml": yaml.safe_load(values.read_text())["apply"]["file"]
    }
    job = find(documents, "Job", "otp-apply")
    assert job["metadata"]["annotations"]["helm.sh/hook"] == "post-install,post-upgrade,post-rollback"
    pod = job["spec"]["template"]["spec"]
    assert pod["volumes"][1]["projected"]["sources"] == [
        {"configMap": {"name": "otp-apply"}},
        {"secret": {"name": "otp-config"}},
    ]
    container = pod["containers"][0]
    assert container["command"][1:4] == ["config", "apply", f"{container['volumeMounts'][1]['mountPath']}/tessera.toml"]
    assert "--prune" in container["command"]
    assert "--prune" not in str(find(render(sets=["apply.file=[settings]"]), "Job", "otp-apply"))
    assert find(documents, "StatefulSet") == find(render(sets=["apply.file=[settings]"]), "StatefulSet")
    assert "cluster,system" in str(find(documents, "StatefulSet")) and "API_KEY_SCOPES" not in str(default)
    assert "otp-apply" not in str(default)


def test_restore_gets_as_much_memory_as_a_node():
    for sets, memory in [((), "256Mi"), (("restore.file=a", "restore.claim=b", "restore.keySecret=c"), "7Gi")]:
        documents = render(sets=["replicas=1", "resources.limits.memory=7Gi", *sets])
        pod = find(documents, "StatefulSet")["spec"]["template"]["spec"]
        assert pod["initContainers"][0]["resources"]["limits"]["memory"] == memory


def test_cookies_are_secure_if_clients_use_tls():
    plain = "http.tls.mode=off"
    for sets, secure in [
        ([], True),
        ([plain], False),
        ([plain, *GATEWAY], True),
        ([plain, "ingress.enabled=true", "ingress.hosts[0]=otp.example.com"], True),
        ([plain, *GATEWAY, "config.session.cookie_secure=false"], False),
    ]:
        assert node_toml(*sets).get("session", {}).get("cookie_secure", True) == secure, sets


def test_listeners_follow_the_radius_and_ipv6_values():
    assert "listen" not in node_toml()["http"] and "radius" not in node_toml()
    radius = node_toml("radius.enabled=true", "radius.clientCaFile=ca", "files.ca=text")["radius"]
    assert radius == {"listen": ":1812", "tls_listen": ":2083", "client_ca_file": "/srv/tessera/ca"}
    services = [item for item in render(sets=["radius.enabled=true"]) if item["kind"] == "Service"]
    udp_ports = [port for service in services for port in service["spec"]["ports"] if port.get("protocol") == "UDP"]
    assert {port["port"]: port["targetPort"] for port in udp_ports} == {1812: "radius", 1813: "radius"}
    both = node_toml("ipv6=true")
    assert (both["http"]["listen"], both["cluster"]["listen"]) == ("[::]:7480", "[::]:7580")


def test_grace_period_covers_draining_and_the_commit_timeout():
    for sets, seconds in [([], 10), (["http.drainSeconds=25"], 25), (["config.http.drain_seconds=90"], 90)]:
        assert node_toml(*sets)["http"]["drain_seconds"] == seconds
        pod = find(render(sets=sets), "StatefulSet")["spec"]["template"]["spec"]
        assert pod["terminationGracePeriodSeconds"] >= seconds + 15, f"{sets}: the grace period is too short for draining"
    for sets, seconds in [
        ([], 150),
        (["config.cluster.commit_timeout_ms=30500"], 176),
        (["config.cluster.commit_timeout_ms=500"], 146),
    ]:
        pod = find(render(sets=sets), "StatefulSet")["spec"]["template"]["spec"]
        assert pod["terminationGracePeriodSeconds"] == seconds, sets


def test_gateway_verifies_the_nodes():
    for sets, ca_source in [
        ([], "otp-ca"),
        (["keys.existingSecret=otp-keys", "gateway.caConfigMap=company"], "company"),
        (["keys.existingSecret=otp-keys"], None),
        (["http.tls.mode=off"], None),
    ]:
        documents = render(sets=[*GATEWAY, *sets], options=TLS_POLICY_API)
        policy = find(documents, "BackendTLSPolicy")
        assert (policy and policy["spec"]["validation"]["caCertificateRefs"][0]["name"]) == ca_source, sets
        if policy:
            validate(policy)
            container = find(documents, "StatefulSet")["spec"]["template"]["spec"]["initContainers"][0]
            hosts = next(part for part in container["command"] if part.startswith("--host="))
            assert policy["spec"]["validation"]["hostname"] in hosts.removeprefix("--host=").split(",")


def test_gateway_gets_the_timeout_and_the_ca():
    documents = render(sets=[*GATEWAY, "gateway.timeout=10m"], options=TLS_POLICY_API)
    assert find(documents, "HTTPRoute")["spec"]["rules"][0]["timeouts"] == {"request": "10m"}
    ca = find(documents, "Secret", "otp-keys")["data"]["ca.pem"]
    assert find(documents, "ConfigMap", "otp-ca")["data"]["ca.crt"].encode() == base64.b64decode(ca)


def test_ingress_allows_large_and_slow_requests():
    ingress = ["ingress.enabled=true", "ingress.hosts[0]=otp.example.com"]
    size = "nginx.ingress.kubernetes.io/proxy-body-size"
    annotations = find(render(sets=ingress), "Ingress")["metadata"]["annotations"]
    assert (annotations[size], annotations["nginx.ingress.kubernetes.io/proxy-read-timeout"]) == ("256m", "600")
    own = f"ingress.annotations.{size.replace('.', chr(92) + '.')}=8m"
    assert find(render(sets=[*ingress, own]), "Ingress")["metadata"]["annotations"][size] == "8m"


def test_invalid_values_are_rejected_by_name():
    for setting, word in [
        ("replicas=0", "replicas"),
        ("replicas=11", "replicas"),
        ("replica=3", "replica"),
        ("http.tls.mode=on", "mode"),
        ("http.tls.mode=secret", "http.tls.secretName"),
        ("http.tls.mode=certManager", "http.tls.hosts"),
        ("ingress.enabled=true", "ingress.hosts"),
        ("persistence.size=lots", "size"),
        ("http.trustedProxies[0]=ingress", "trustedProxies"),
        ("config.htp.threads=1", "htp"),
        ("keys.wrap.settings.pkcs11_key=a", "keys.existingSecret"),
        ("antiAffinity=none", "antiAffinity"),
        ("restore.file=a.backup", "restore.file"),
        ("recover.pod=otp-7", "recover.pod must be one of"),
        ("export.pod=otp-1,backup.enabled=false", "backup.enabled"),
    ]:
        done = helm("template", "otp", str(CHART), "--set", setting)
        assert done.returncode and word in done.stderr, f"{setting}: {done.stderr}"
