"""Renders the chart for upgrades and rollbacks, mostly against a mock cluster."""

import pytest

from chart.helm import find, helm, in_cluster, render, secrets_of, template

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


def test_only_an_installation_deletes_the_marker():
    marker = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "otp-founded", "namespace": "login"}}
    deleted = {"helm.sh/hook": "pre-install", "helm.sh/hook-delete-policy": "before-hook-creation,hook-succeeded"}
    for what, objects, upgrade, expected in [
        ("a first installation", [], False, None),
        ("an upgrade", [*running(3), marker], True, None),
        ("an upgrade after the StatefulSet was deleted", [marker], True, None),
        ("installed again", [marker], False, deleted),
    ]:
        found = find(in_cluster(objects, upgrade=upgrade), "ConfigMap", "otp-founded")
        assert (found and found["metadata"]["annotations"]) == expected, f"{what}: {found}"


def test_rolling_upgrade_starts_only_from_the_previous_release():
    for version, has_volumes, advice in [
        ("0.3.0", True, "`kubectl -n login delete statefulset otp --cascade=foreground`"),
        # Stopping all pods would lose the data.
        ("0.3.0", False, "upgrade to chart 0.4.0 first"),
        ("0.4.0", True, None),
        ("0.10.0", True, None),
    ]:
        nodes = next(running(3))
        nodes["metadata"]["labels"] = {"app.kubernetes.io/version": version}
        if not has_volumes:
            del nodes["spec"]["volumeClaimTemplates"]
        found = in_cluster([nodes])
        assert advice in found if advice else isinstance(found, list), (version, found)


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
    assert not secrets_of(early, set()) - {"otp", "otp-ca", "otp-api-key"}, "the job has an unexpected dependency"
    assert early["containers"][0]["env"][1]["valueFrom"]["secretKeyRef"]["optional"]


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
    assert [secret.get("immutable") for secret in secrets] == [True] * 4
    for secret in secrets:
        secret["metadata"]["namespace"] = "login"
    admin = find(secrets, "Secret", "otp-admin")
    mutable = admin | {"type": "kubernetes.io/basic-auth", "immutable": None}
    assert admin["type"] != mutable["type"], "only the type protects a mutable Secret"
    for existing, setting in [(secrets, "admin.user=other"), ([mutable], "admin.user=admin")]:
        documents = in_cluster(existing, "backup.enabled=true", setting)
        for secret in existing:
            rendered = find(documents, "Secret", secret["metadata"]["name"])
            assert all(rendered.get(key) == secret[key] for key in ("data", "type", "immutable")), secret["metadata"]


def test_backup_volume_gets_the_class_of_the_nodes_unless_it_exists():
    def rendered(objects, nodes_class):
        return find(in_cluster(objects, f"persistence.storageClass={nodes_class}"), "PersistentVolumeClaim", "otp-backups")

    for first, expected in [("slow", "slow"), ("", None)]:
        claim = rendered([], first)
        assert claim["spec"].get("storageClassName") == expected
        # Kubernetes fills in its default class, which no revision may name.
        claim["metadata"]["namespace"] = "login"
        claim["spec"].setdefault("storageClassName", "standard")
        assert rendered([claim], "fast")["spec"].get("storageClassName") == expected


def test_values_of_the_previous_release_get_an_api_key():
    assert find(render(sets=["jobs=null"]), "Secret", "otp-api-key")


def test_reused_values_that_lack_a_section_are_rejected_with_advice():
    for missing in (["export"], ["apply", "export", "keys.wrap", "radius", "rbac", "recover"]):
        done = template(sets=[f"{key}=null" for key in missing])
        assert done.returncode and "upgrade with --reset-then-reuse-values" in done.stderr, done.stderr
