#!/usr/bin/env python3
"""Lints and renders the Helm chart with every values file in `deploy/helm/tessera/ci`, then checks the output against the
Kubernetes schemas and additional invariants. `chart.py readme` regenerates the values table in the chart's README.

Needs `helm` in the search path, and the packages PyYAML, jsonschema and kubernetes-validate (`./test deploy` installs them).
"""

import base64
import os
import subprocess
import sys
import tomllib
from pathlib import Path

import jsonschema
import kubernetes_validate
import yaml

from kube import manual
from lookups import Cluster
from tools import require

CHART = Path(__file__).resolve().parent.parent / "helm/tessera"
KUBERNETES = ["1.29", "1.33"]

TEXT = {"type": "string", "minLength": 1}


def strict_object(required, **properties):
    """Returns the schema of an object that allows only the given properties."""
    return {"type": "object", "additionalProperties": False, "required": required, "properties": properties}


ISSUER = strict_object(["name"], name=TEXT, kind={"enum": ["Issuer", "ClusterIssuer"]}, group=TEXT)
REFERENCE = strict_object(["group", "kind", "name"], group={"type": "string"}, kind=TEXT, name=TEXT)
SECRET_KEY = strict_object(["name", "key"], name=TEXT, key=TEXT)
# Schemas for the custom resource fields that the chart uses, based on the CRDs of cert-manager 1, the Prometheus operator
# and the Gateway API.
CUSTOM = {
    ("cert-manager.io/v1", "Issuer"): strict_object(["selfSigned"], selfSigned=strict_object([])),
    ("cert-manager.io/v1", "Certificate"): strict_object(
        ["secretName", "issuerRef"],
        secretName=TEXT,
        commonName={"type": "string", "maxLength": 64},
        dnsNames={"type": "array", "items": TEXT, "minItems": 1},
        isCA={"type": "boolean"},
        usages={"type": "array", "items": {"enum": ["cert sign", "crl sign", "server auth", "client auth"]}},
        duration={"type": "string", "pattern": "^[0-9]+h$"},
        privateKey=strict_object(
            [],
            algorithm={"enum": ["RSA", "ECDSA", "Ed25519"]},
            size={"type": "integer"},
            encoding={"enum": ["PKCS1", "PKCS8"]},
            rotationPolicy={"enum": ["Never", "Always"]},
        ),
        issuerRef=ISSUER,
    ),
    ("monitoring.coreos.com/v1", "ServiceMonitor"): strict_object(
        ["selector", "endpoints"],
        selector=strict_object(["matchLabels"], matchLabels={"type": "object"}),
        jobLabel=TEXT,
        endpoints={
            "type": "array",
            "items": strict_object(
                ["port"],
                port=TEXT,
                path=TEXT,
                interval={"type": "string", "pattern": "^[0-9]+s$"},
                scheme={"enum": ["http", "https"]},
                relabelings={
                    "type": "array",
                    "items": strict_object(["action", "regex"], action={"enum": ["labeldrop"]}, regex=TEXT),
                },
                tlsConfig=strict_object([], serverName=TEXT, ca=strict_object(["secret"], secret=SECRET_KEY)),
            ),
        },
    ),
    ("monitoring.coreos.com/v1", "PrometheusRule"): strict_object(
        ["groups"],
        groups={
            "type": "array",
            "minItems": 1,
            "items": strict_object(
                ["name", "rules"],
                name=TEXT,
                interval=TEXT,
                rules={
                    "type": "array",
                    "minItems": 1,
                    "items": {
                        "type": "object",
                        "required": ["expr"],
                        "properties": {"for": {"type": "string"}, "expr": {"type": ["string", "integer"]}},
                    },
                },
            ),
        },
    ),
    ("gateway.networking.k8s.io/v1", "BackendTLSPolicy"): strict_object(
        ["targetRefs", "validation"],
        targetRefs={"type": "array", "minItems": 1, "items": REFERENCE},
        validation=strict_object(
            ["caCertificateRefs", "hostname"],
            caCertificateRefs={"type": "array", "minItems": 1, "maxItems": 8, "items": REFERENCE},
            hostname=TEXT,
        ),
    ),
    ("gateway.networking.k8s.io/v1", "HTTPRoute"): strict_object(
        ["parentRefs", "rules"],
        parentRefs={"type": "array", "items": strict_object(["name"], name=TEXT, namespace=TEXT, sectionName=TEXT)},
        hostnames={"type": "array", "items": TEXT},
        rules={
            "type": "array",
            "items": strict_object(
                ["backendRefs"],
                timeouts=strict_object(["request"], request=TEXT),
                backendRefs={
                    "type": "array",
                    "items": strict_object(["name", "port"], name=TEXT, port={"type": "integer", "minimum": 1}),
                },
            ),
        },
    ),
}


def helm(*arguments, values=None, text=None):
    """Runs helm and returns a success flag, stdout and stderr."""
    command = ["helm", *arguments]
    if values is not None:
        command += ["--values", str(values)]
    # Ignore the caller's kubeconfig, which may point to a real cluster and run credential plugins.
    environment = {**os.environ, "KUBECONFIG": os.devnull}
    run = subprocess.run(command, env=environment, input=text, capture_output=True, text=True, check=False)
    return run.returncode == 0, run.stdout, run.stderr


def parse(text):
    """Parses helm's output into objects."""
    # Prefer the much faster C parser.
    loader = yaml.CSafeLoader if yaml.__with_libyaml__ else yaml.SafeLoader
    return [document for document in yaml.load_all(text, loader) if document]


def render(values=None, sets=(), namespace="login", options=()):
    """Renders the chart and returns its objects."""
    done, output, stderr = template(values, sets, namespace, options)
    if not done:
        raise AssertionError(f"{values}: {stderr}")
    return parse(output)


def template(values=None, sets=(), namespace="login", options=()):
    """Runs `helm template`."""
    options = [*options, *(part for pair in sets for part in ("--set", pair))]
    return helm("template", "otp", str(CHART), "--namespace", namespace, *options, values=values)


def find(documents, kind, name="otp"):
    """Returns the object with this kind and name, or None."""
    return next((each for each in documents if (each["kind"], each["metadata"]["name"]) == (kind, name)), None)


def validate(document):
    """Validates an object against the Kubernetes schema or its entry in `CUSTOM`."""
    custom = CUSTOM.get((document["apiVersion"], document["kind"]))
    if custom is not None:
        jsonschema.validate(document["spec"], custom)
        return
    for version in KUBERNETES:
        kubernetes_validate.validate(document, version, strict=True)


def secrets_of(node, found):
    """Collects the names of all secrets and config maps that an object refers to."""
    if isinstance(node, dict):
        for key, value in node.items():
            if key in ("secretKeyRef", "configMapKeyRef", "configMap") and isinstance(value, dict):
                found.add(value.get("name"))
            elif key == "secret" and isinstance(value, dict):
                found.add(value.get("secretName") or value.get("name"))
            secrets_of(value, found)
    elif isinstance(node, list):
        for value in node:
            secrets_of(value, found)
    return found


def check_references(name, documents, given):
    """Everything a pod mounts comes from the chart, cert-manager or Kubernetes, or is named in the values."""
    defined = {"kube-root-ca.crt"} | {
        document["metadata"]["name"] for document in documents if document["kind"] in ("Secret", "ConfigMap")
    }
    defined |= {document["spec"]["secretName"] for document in documents if document["kind"] == "Certificate"}
    missing = {used for document in documents for used in secrets_of(document.get("spec", {}), set())} - defined
    undefined = {word for word in missing if word not in given}
    assert not undefined, f"{name}: undefined references: {undefined}"


def check_selectors(name, documents):
    """Every selector matches the node pods and no others."""
    nodes = next(document for document in documents if document["kind"] == "StatefulSet")
    pods = [nodes["spec"]["template"]["metadata"]["labels"]]
    jobs = [document["spec"] for document in documents if document["kind"] == "Job"]
    jobs += [document["spec"]["jobTemplate"]["spec"] for document in documents if document["kind"] == "CronJob"]
    others = [job["template"]["metadata"]["labels"] for job in jobs]
    others += [document["metadata"]["labels"] for document in documents if document["kind"] == "Pod"]
    for document in documents:
        spec = document.get("spec", {})
        selector = {
            "Service": lambda spec=spec: spec["selector"],
            "PodDisruptionBudget": lambda spec=spec: spec["selector"]["matchLabels"],
            "NetworkPolicy": lambda spec=spec: spec["podSelector"]["matchLabels"],
            "StatefulSet": lambda spec=spec: spec["selector"]["matchLabels"],
        }.get(document["kind"])
        if selector is None:
            continue
        chosen = selector().items()
        assert all(chosen <= labels.items() for labels in pods), f"{name}: {document['kind']} does not select the nodes"
        assert not any(chosen <= labels.items() for labels in others), f"{name}: {document['kind']} selects a job"


def check_security(name, documents):
    """No container runs as root or may write to its image; only `provision` gets a Kubernetes API token."""
    for document in documents:
        spec = document.get("spec", {})
        template = spec.get("jobTemplate", {}).get("spec", spec).get("template")
        pod = template["spec"] if template else spec if document["kind"] == "Pod" else None
        if pod is None:
            continue
        assert pod["automountServiceAccountToken"] is False and pod["enableServiceLinks"] is False, name
        assert pod["securityContext"]["runAsNonRoot"] and pod["securityContext"]["seccompProfile"], name
        for container in pod.get("initContainers", []) + pod["containers"]:
            context = container["securityContext"]
            assert context["readOnlyRootFilesystem"] and not context["allowPrivilegeEscalation"], name
            assert context["capabilities"] == {"drop": ["ALL"]}, name
        for container in pod["containers"]:
            mounted = {mount["name"] for mount in container["volumeMounts"]}
            assert "ca-key" not in mounted, f"{name}: {container['name']} gets the private key of the CA"
            assert "account" not in mounted, f"{name}: {container['name']} gets a token of the Kubernetes API"


def check_budget():
    """An eviction never causes loss of quorum, whatever the cluster size."""
    for replicas in range(1, 10):
        documents = render(sets=[f"replicas={replicas}"])
        budgets = [document["spec"] for document in documents if document["kind"] == "PodDisruptionBudget"]
        if replicas == 1:
            assert not budgets, "a budget would prevent evicting a single node"
            continue
        left = replicas - budgets[0]["maxUnavailable"]
        assert left > replicas // 2, f"{replicas} nodes: {left} are not a quorum"


def check_scaling():
    """Changing the number of nodes changes no running pod; changing another setting does."""

    def template(*sets):
        documents = render(sets=["keys.existingSecret=k", *sets])
        return next(document for document in documents if document["kind"] == "StatefulSet")["spec"]["template"]

    assert template("replicas=3") == template("replicas=5")
    assert template() != template("config.cluster.timing=wan")


def running(ready, replicas=3, pods=""):
    """Yields a StatefulSet and its pods. In `pods`, `1` means ready and `0` means not ready."""
    name = {"name": "otp", "namespace": "login"}
    found = {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": name, "spec": {"replicas": replicas}}
    found["spec"]["volumeClaimTemplates"] = [{"spec": {"resources": {"requests": {"storage": "8Gi"}}}}]
    yield found | {"status": {"replicas": replicas, "readyReplicas": ready} if ready else {"replicas": replicas}}
    for ordinal, state in enumerate(pods):
        conditions = [{"type": "PodScheduled", "status": "True"}, {"type": "Ready", "status": ["False", "True"][int(state)]}]
        metadata = {"name": f"otp-{ordinal}", "namespace": "login"}
        yield {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "status": {"conditions": conditions}}


def in_cluster(objects, *sets, upgrade=True):
    """Renders the chart against a cluster that contains `objects`. Returns the rendered objects or Helm's error."""
    with Cluster(*objects) as address:
        options = ["--dry-run=server", "--disable-openapi-validation", "--kube-apiserver", address]
        done, output, stderr = template(sets=sets, options=[*options, *["--is-upgrade"] * upgrade])
    return parse(output) if done else stderr


def check_degraded():
    """An upgrade is rejected only if it would cause loss of quorum."""
    for pods, refused in [
        ("111", False),
        ("011", True),
        ("101", True),
        # The unready pod is replaced first.
        ("110", False),
        # Quorum is already lost.
        ("001", False),
        ("000", False),
        ("11", False),
        ("01", False),
        ("0111", True),
        ("01111", False),
        ("00111", True),
        # The highest ordinal is replaced first, and the controller waits for it.
        ("10110", False),
        ("11100", False),
    ]:
        objects = list(running(pods.count("1"), len(pods), pods))
        found = in_cluster(objects, f"replicas={len(pods)}")
        assert isinstance(found, str) == refused, pods
        assert not refused or "upgradeWhileDegraded" in found, found
    objects = list(running(2, 3, "011"))
    assert find(in_cluster(objects, "upgradeWhileDegraded=true"), "StatefulSet")
    # If the pods stay the same, none is restarted.
    same = find(in_cluster(running(3)), "StatefulSet")["metadata"]["annotations"]
    objects[0]["metadata"] = objects[0]["metadata"] | {"annotations": same}
    assert find(in_cluster(objects, "replicas=5"), "StatefulSet")["spec"]["replicas"] == 5
    assert isinstance(in_cluster(objects, "image.tag=next"), str)


def check_founded():
    """Once a release has formed a cluster, it keeps its marker for as long as it is installed."""
    own = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "otp-founded", "namespace": "login"}}
    own["data"] = {"founder": "7c9e6679-7425-40de-944b-e07fc1f90ae7"}
    marker = own | {"data": {"TESSERA_CLUSTER_JOIN": "the-former-cluster.invalid:7580"}}
    hook, policy = "helm.sh/hook", "helm.sh/hook-delete-policy"
    replaced = {hook: "pre-upgrade", policy: "before-hook-creation"}
    for what, objects, upgrade, expected in [
        ("a first installation", [], False, None),
        ("a retry before the cluster was formed", running(0), True, None),
        ("an upgrade", running(2, 3, "110"), True, replaced),
        ("the founder's marker, which lets it resume after a crash", [*running(3), own], True, replaced),
        ("the founder's marker before the cluster was formed", [*running(0), own], True, None),
        ("no pods are running", running(0, 0), True, None),
        ("a marked release", [*running(3), marker], True, None),
        ("installed again", [marker], False, {hook: "pre-install", policy: "before-hook-creation,hook-succeeded"}),
    ]:
        found = find(in_cluster(objects, upgrade=upgrade), "ConfigMap", "otp-founded")
        assert (found and found["metadata"]["annotations"]) == expected, f"{what}: {found}"
    assert not find(in_cluster(running(3), "persistence.enabled=false"), "ConfigMap", "otp-founded")


def check_account():
    """The first pod may create the marker under the expected name, and nothing else."""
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
        # Pods may still refer to the service account after the chart stops rendering it.
        kept = {"helm.sh/resource-policy": "keep", "argocd.argoproj.io/sync-options": "Prune=false"}
        assert find(documents, "ServiceAccount", name)["metadata"]["annotations"] == kept
        # Egress to the Kubernetes API must stay open.
        policy = find(documents, "NetworkPolicy", name)
        assert policy["spec"]["policyTypes"] == ["Ingress"]


def check_scale_down():
    """Nodes leave the cluster when their pods are removed, by whatever means, and their volumes are retained."""
    five = find(render(sets=["replicas=5"]), "ConfigMap")
    five["metadata"]["namespace"] = "login"
    for what, objects, sets, upgrade, events in [
        ("an installation", [], [], False, "pre-rollback"),
        ("`kubectl scale`, which Helm has not seen", [*running(3), five], [], True, "pre-upgrade,pre-rollback"),
        ("reverting `kubectl scale`", [*running(3), five], ["replicas=5"], True, "pre-rollback"),
        ("more nodes", running(3), ["replicas=5"], True, "pre-rollback"),
        ("fewer nodes", running(3), ["replicas=1"], True, "pre-upgrade,pre-rollback"),
        ("never", running(3), ["replicas=1", "scaleDown.job=never"], True, None),
        ("a stopped cluster", [*running(0, 0), five], ["replicas=5"], True, "pre-rollback"),
        ("a stopped cluster with the job disabled", [*running(0, 0), five], ["scaleDown.job=never"], True, None),
    ]:
        job = find(in_cluster(objects, *sets, upgrade=upgrade), "Job", "otp-scale-down")
        assert (job and job["metadata"]["annotations"]["helm.sh/hook"]) == events, f"{what}: {job}"
    refused = in_cluster([*running(0, 0), five])
    assert "--set replicas=5" in refused, refused
    assert not find(render(), "Job", "otp-scale-down"), "`kubectl apply` would run it"
    # The job reads the previous revision's configuration, if there is one.
    job = find(render(sets=["scaleDown.job=always"]), "Job", "otp-scale-down")["spec"]["template"]["spec"]
    assert {"--on-stop", "--until-now=/etc/tessera/node.toml"} <= set(job["containers"][0]["command"])
    assert {"name": "config", "configMap": {"name": "otp", "optional": True}} in job["volumes"]
    # Argo CD runs the job before creating anything, so cert-manager's CA does not exist yet.
    sets = ["scaleDown.job=always", "keys.certManager.enabled=true", "keys.existingSecret=otp-keys", "backup.enabled=true"]
    documents = render(sets=sets)
    early = find(documents, "Job", "otp-scale-down")["spec"]["template"]["spec"]
    nightly = find(documents, "CronJob", "otp-backup")["spec"]["jobTemplate"]["spec"]["template"]["spec"]
    for spec, optional in [(early, True), (nightly, None)]:
        ca_source = next(volume["secret"] for volume in spec["volumes"] if volume["name"] == "ca")
        assert (ca_source["secretName"], ca_source.get("optional")) == ("otp-ca", optional)
    assert not secrets_of(early, set()) - {"otp", "otp-ca", "otp-admin"}, "the job has an unexpected dependency"
    policy = find(render(), "StatefulSet")["spec"]["persistentVolumeClaimRetentionPolicy"]
    assert policy == {"whenScaled": "Retain", "whenDeleted": "Retain"}


def check_failing_scale_down():
    """An upgrade that would fail after its job has removed nodes is rejected beforehand."""
    replicas = {"f:spec": {"f:replicas": {}}}
    helm4 = {"manager": "helm", "operation": "Apply", "fieldsV1": replicas}
    scaled = {"manager": "kubectl", "operation": "Update", "subresource": "scale", "fieldsV1": replicas}
    edited = scaled | {"fieldsV1": {"f:spec": {"f:template": {"f:spec": {"f:containers": {}}}}}}
    restarted = scaled | {"fieldsV1": {"f:spec": {"f:template": {"f:metadata": {"f:annotations": {}}}}}}
    conflict = None if helm("version", "--short")[1].startswith("v3") else "/metadata/managedFields/1"
    for owners, setting, error in [
        ([helm4, scaled], "replicas=1", conflict),
        ([helm4, edited], "replicas=1", conflict),
        ([helm4, scaled], "replicas=3", None),
        ([helm4, restarted], "replicas=1", None),
        ([helm4 | {"operation": "Update"}, scaled], "replicas=1", None),
        ([helm4], "replicas=1,persistence.size=9Gi", "persistence"),
        ([helm4], "replicas=1,persistence.size=8192Mi", None),
        ([helm4], "replicas=1,persistence.storageClass=fast", "persistence"),
        ([helm4], "replicas=1,persistence.enabled=false", "persistence"),
    ]:
        nodes = next(running(3))
        nodes["metadata"]["managedFields"] = owners
        found = in_cluster([nodes], setting)
        assert error in found if error else isinstance(found, list), (owners, setting, found)


def check_secrets():
    """Generated Secrets cannot be overwritten, and existing ones are rendered unchanged."""
    secrets = [item for item in render(sets=["backup.enabled=true"]) if item["kind"] == "Secret"]
    assert [secret.get("immutable") for secret in secrets] == [True] * 3
    for secret in secrets:
        secret["metadata"]["namespace"] = "login"
    admin = find(secrets, "Secret", "otp-admin")
    released = admin | {"type": "kubernetes.io/basic-auth", "immutable": None}
    assert admin["type"] != released["type"], "only the type protects a mutable Secret"
    for existing, setting in [(secrets, "admin.user=other"), ([released], "admin.user=admin")]:
        documents = in_cluster(existing, "backup.enabled=true", setting)
        for secret in existing:
            rendered = find(documents, "Secret", secret["metadata"]["name"])
            assert all(rendered.get(key) == secret[key] for key in ("data", "type", "immutable")), secret["metadata"]


def check_pods():
    """Jobs retry connecting, nodes know the expected voters, and no port is declared twice."""
    documents = render(sets=["backup.enabled=true", "scaleDown.job=always"])
    for job in [
        find(documents, "Pod", "otp-test"),
        find(documents, "Job", "otp-scale-down")["spec"]["template"],
        find(documents, "CronJob", "otp-backup")["spec"]["jobTemplate"]["spec"]["template"],
    ]:
        assert {"name": "TESSERA_CONNECT_RETRY", "value": "30"} in job["spec"]["containers"][0]["env"]
    voters = find(documents, "ConfigMap")["data"]["voters"].split(",")
    assert voters == [f"otp-{ordinal}.otp-nodes.login.svc.cluster.local:7580" for ordinal in range(3)]
    pod = find(documents, "StatefulSet")["spec"]["template"]["spec"]
    ports = [port["containerPort"] for each in pod["initContainers"] + pod["containers"] for port in each.get("ports", [])]
    assert len(ports) == len(set(ports)), ports


def check_apply():
    """The job gets the file unchanged, next to its secrets, and a new file restarts no node."""
    values = CHART / "ci/apply-values.yaml"
    documents, default = render(values), render(sets=["apply=null"])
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
    assert find(documents, "StatefulSet") == find(default, "StatefulSet")
    assert "otp-apply" not in str(default)


def check_restore():
    """Restoring needs as much memory as a node."""
    for sets, memory in [((), "256Mi"), (("restore.file=a", "restore.claim=b", "restore.keySecret=c"), "7Gi")]:
        documents = render(sets=["replicas=1", "resources.limits.memory=7Gi", *sets])
        pod = find(documents, "StatefulSet")["spec"]["template"]["spec"]
        assert pod["initContainers"][0]["resources"]["limits"]["memory"] == memory


def node_toml(*sets, values=None):
    """Returns the rendered node configuration."""
    return tomllib.loads(find(render(values, sets), "ConfigMap")["data"]["node.toml"])


def check_configuration():
    """Settings derived from the chart values are consistent."""
    plain = "http.tls.mode=off"
    gateway = ["gateway.enabled=true", "gateway.parentRefs[0].name=public"]
    for sets, secure in [
        ([], True),
        ([plain], False),
        ([plain, *gateway], True),
        ([plain, "ingress.enabled=true", "ingress.hosts[0]=otp.example.com"], True),
        ([plain, *gateway, "config.session.cookie_secure=false"], False),
    ]:
        assert node_toml(*sets).get("session", {}).get("cookie_secure", True) == secure, sets
    assert "listen" not in node_toml()["http"] and "radius" not in node_toml()
    radius = node_toml("radius.enabled=true", "radius.clientCaFile=ca", "files.ca=text")["radius"]
    assert radius == {"listen": ":1812", "tls_listen": ":2083", "client_ca_file": "/srv/tessera/ca"}
    services = [item for item in render(sets=["radius.enabled=true"]) if item["kind"] == "Service"]
    udp_ports = [port for service in services for port in service["spec"]["ports"] if port.get("protocol") == "UDP"]
    assert {port["port"]: port["targetPort"] for port in udp_ports} == {1812: "radius", 1813: "radius"}
    both = node_toml("ipv6=true")
    assert (both["http"]["listen"], both["cluster"]["listen"]) == ("[::]:7480", "[::]:7580")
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


def check_routes():
    """The Gateway and Ingress match the nodes' TLS settings and body size limit."""
    known = ["--api-versions", "gateway.networking.k8s.io/v1/BackendTLSPolicy"]
    gateway = ["gateway.enabled=true", "gateway.parentRefs[0].name=public"]
    for sets, ca_source in [
        ([], "otp-ca"),
        (["keys.existingSecret=otp-keys", "gateway.caConfigMap=company"], "company"),
        (["keys.existingSecret=otp-keys"], None),
        (["http.tls.mode=off"], None),
    ]:
        documents = render(sets=[*gateway, *sets], options=known)
        policy = find(documents, "BackendTLSPolicy")
        assert (policy and policy["spec"]["validation"]["caCertificateRefs"][0]["name"]) == ca_source, sets
        if policy:
            validate(policy)
            container = find(documents, "StatefulSet")["spec"]["template"]["spec"]["initContainers"][0]
            hosts = next(part for part in container["command"] if part.startswith("--host="))
            assert policy["spec"]["validation"]["hostname"] in hosts.removeprefix("--host=").split(",")
    documents = render(sets=[*gateway, "gateway.timeout=10m"], options=known)
    assert find(documents, "HTTPRoute")["spec"]["rules"][0]["timeouts"] == {"request": "10m"}
    ca = find(documents, "Secret", "otp-keys")["data"]["ca.pem"]
    assert find(documents, "ConfigMap", "otp-ca")["data"]["ca.crt"].encode() == base64.b64decode(ca)
    ingress = ["ingress.enabled=true", "ingress.hosts[0]=otp.example.com"]
    size = "nginx.ingress.kubernetes.io/proxy-body-size"
    annotations = find(render(sets=ingress), "Ingress")["metadata"]["annotations"]
    assert (annotations[size], annotations["nginx.ingress.kubernetes.io/proxy-read-timeout"]) == ("256m", "600")
    own = f"ingress.annotations.{size.replace('.', chr(92) + '.')}=8m"
    assert find(render(sets=[*ingress, own]), "Ingress")["metadata"]["annotations"][size] == "8m"


def check_reused_values():
    """`helm upgrade --reuse-values` hides the defaults of new keys."""
    new = ["ipv6", "zoneLabel", "radius", "rbac", "upgradeWhileDegraded", "ingress.snippets", "gateway.caConfigMap"]
    routes = ["gateway.enabled=true", "gateway.parentRefs[0].name=a", "ingress.enabled=true", "ingress.hosts[0]=b"]
    assert len(render(sets=["keys.wrap=null"])) == len(render())
    assert len(render(sets=routes)) == len(render(sets=[*routes, *(f"{key}=null" for key in new)]))


def check_invalid_values():
    """Invalid values are rejected with an error that names the key."""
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
        ("export.pod=otp-1", "backup.enabled"),
    ]:
        done, _, stderr = helm("template", "otp", str(CHART), "--set", setting)
        assert not done and word in stderr, f"{setting}: {stderr}"


def table():
    """Builds a Markdown table of the values, their defaults and their comments, in file order."""
    rows, path, comment = [], [], []
    for line in (CHART / "values.yaml").read_text().splitlines():
        stripped = line.strip()
        if stripped.startswith("# -- "):
            comment = [stripped[5:]]
        elif stripped.startswith("# ") and comment:
            comment.append(stripped[2:])
        elif stripped and not stripped.startswith("#"):
            depth = (len(line) - len(line.lstrip())) // 2
            key, value = stripped.split(":", 1)
            path = [*path[:depth], key]
            if comment:
                shown = value.strip() or "see values.yaml"
                rows.append(f"| `{'.'.join(path)}` | `{shown}` | {' '.join(comment)} |")
            comment = []
        else:
            comment = []
    return "\n".join(["| key | default | meaning |", "|---|---|---|", *rows]) + "\n"


def readme():
    """Returns README.md with an up-to-date values table."""
    begin, end = "<!-- values: written by `deploy/tests/chart.py readme` -->\n", "<!-- end of values -->\n"
    text = (CHART / "README.md").read_text()
    head, rest = text.split(begin)
    return head + begin + table() + end + rest.split(end)[1]


def main():
    if sys.argv[1:] == ["readme"]:
        (CHART / "README.md").write_text(readme())
        return
    require("helm")
    assert readme() == (CHART / "README.md").read_text(), "stale README.md: run deploy/tests/chart.py readme"
    sets = sorted((CHART / "ci").glob("*-values.yaml"))
    assert len(sets) >= 12
    count = 0
    for values in sets:
        done, output, stderr = helm("lint", "--strict", str(CHART), values=values)
        assert done, f"{values.name}: {output}{stderr}"
        documents = render(values)
        for document in documents:
            try:
                validate(document)
            except Exception as error:
                raise AssertionError(f"{values.name}: {document['kind']} {document['metadata']['name']}: {error}") from error
        check_references(values.name, documents, values.read_text())
        check_selectors(values.name, documents)
        check_security(values.name, documents)
        count += len(documents)
    check_budget()
    check_scaling()
    check_invalid_values()
    check_degraded()
    check_founded()
    check_account()
    check_scale_down()
    check_failing_scale_down()
    check_secrets()
    check_pods()
    manual.check_coverage()
    check_apply()
    check_restore()
    check_configuration()
    check_routes()
    check_reused_values()
    print(f"{len(sets)} sets of values, {count} objects valid for Kubernetes {' and '.join(KUBERNETES)}")


if __name__ == "__main__":
    main()
