"""Renders the chart for upgrades and rollbacks, mostly against a mock cluster."""

import pytest

from chart.helm import find, helm, in_cluster, render, secrets_of

pytestmark = [pytest.mark.deploy, pytest.mark.no_namespaces]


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


def test_scaling_restarts_no_pod():
    """Changing the number of nodes changes no running pod; changing another setting does."""

    def template(*sets):
        documents = render(sets=["keys.existingSecret=k", *sets])
        return next(document for document in documents if document["kind"] == "StatefulSet")["spec"]["template"]

    assert template("replicas=3") == template("replicas=5")
    assert template() != template("config.cluster.timing=wan")


def test_upgrade_is_rejected_only_if_it_would_lose_quorum():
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


def test_degraded_upgrade_is_allowed_if_forced_or_no_pod_restarts():
    objects = list(running(2, 3, "011"))
    assert find(in_cluster(objects, "upgradeWhileDegraded=true"), "StatefulSet")
    # If the pods stay the same, none is restarted.
    same = find(in_cluster(running(3)), "StatefulSet")["metadata"]["annotations"]
    objects[0]["metadata"] = objects[0]["metadata"] | {"annotations": same}
    assert find(in_cluster(objects, "replicas=5"), "StatefulSet")["spec"]["replicas"] == 5
    assert isinstance(in_cluster(objects, "image.tag=next"), str)


def test_formed_cluster_keeps_its_marker_while_installed():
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


def test_scale_down_job_runs_however_pods_are_removed():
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


def test_scale_down_job_reads_the_previous_configuration():
    job = find(render(sets=["scaleDown.job=always"]), "Job", "otp-scale-down")["spec"]["template"]["spec"]
    assert {"--on-stop", "--until-now=/etc/tessera/node.toml"} <= set(job["containers"][0]["command"])
    assert {"name": "config", "configMap": {"name": "otp", "optional": True}} in job["volumes"]


def test_scale_down_job_can_run_before_installation():
    # Argo CD runs the job before creating anything, so cert-manager's CA does not exist yet.
    sets = ["scaleDown.job=always", "keys.certManager.enabled=true", "keys.existingSecret=otp-keys", "backup.enabled=true"]
    documents = render(sets=sets)
    early = find(documents, "Job", "otp-scale-down")["spec"]["template"]["spec"]
    nightly = find(documents, "CronJob", "otp-backup")["spec"]["jobTemplate"]["spec"]["template"]["spec"]
    for spec, optional in [(early, True), (nightly, None)]:
        ca_source = next(volume["secret"] for volume in spec["volumes"] if volume["name"] == "ca")
        assert (ca_source["secretName"], ca_source.get("optional")) == ("otp-ca", optional)
    assert not secrets_of(early, set()) - {"otp", "otp-ca", "otp-admin"}, "the job has an unexpected dependency"


def test_volumes_are_retained():
    policy = find(render(), "StatefulSet")["spec"]["persistentVolumeClaimRetentionPolicy"]
    assert policy == {"whenScaled": "Retain", "whenDeleted": "Retain"}


def test_failing_scale_down_is_rejected_before_nodes_leave():
    replicas = {"f:spec": {"f:replicas": {}}}
    helm4 = {"manager": "helm", "operation": "Apply", "fieldsV1": replicas}
    scaled = {"manager": "kubectl", "operation": "Update", "subresource": "scale", "fieldsV1": replicas}
    edited = scaled | {"fieldsV1": {"f:spec": {"f:template": {"f:spec": {"f:containers": {}}}}}}
    restarted = scaled | {"fieldsV1": {"f:spec": {"f:template": {"f:metadata": {"f:annotations": {}}}}}}
    conflict = None if helm("version", "--short").stdout.startswith("v3") else "/metadata/managedFields/1"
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


def test_secrets_are_never_overwritten():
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


def test_values_of_earlier_releases_can_be_reused():
    """`helm upgrade --reuse-values` hides the defaults of new keys."""
    new = ["ipv6", "zoneLabel", "radius", "rbac", "upgradeWhileDegraded", "ingress.snippets", "gateway.caConfigMap"]
    routes = ["gateway.enabled=true", "gateway.parentRefs[0].name=a", "ingress.enabled=true", "ingress.hosts[0]=b"]
    assert len(render(sets=["keys.wrap=null"])) == len(render())
    assert len(render(sets=routes)) == len(render(sets=[*routes, *(f"{key}=null" for key in new)]))
