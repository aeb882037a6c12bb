"""Lints and renders the chart with every values file in its `ci` directory, and checks its documentation."""

import pytest

from chart.helm import CHART, helm, render, secrets_of
from chart.readme import README, readme
from chart.schemas import validate
from harness.process import output_of
from kube import manual

pytestmark = [pytest.mark.deploy, pytest.mark.no_namespaces]

EXAMPLES = sorted(CHART.glob("ci/*-values.yaml"))


@pytest.fixture(params=EXAMPLES, ids=lambda path: path.name.removesuffix("-values.yaml"))
def values(request):
    return request.param


@pytest.fixture
def documents(values):
    return render(values)


def test_examples_are_found():
    assert len(EXAMPLES) >= 12


def test_lint_passes(values):
    output_of(helm("lint", "--strict", CHART, values=values))


def test_objects_match_their_schemas(documents):
    for document in documents:
        try:
            validate(document)
        except Exception as error:
            raise AssertionError(f"{document['kind']} {document['metadata']['name']}: {error}") from error


def test_references_are_defined(values, documents):
    """Everything a pod mounts comes from the chart, cert-manager or Kubernetes, or is named in the values."""
    defined = {"kube-root-ca.crt"} | {
        document["metadata"]["name"] for document in documents if document["kind"] in ("Secret", "ConfigMap")
    }
    defined |= {document["spec"]["secretName"] for document in documents if document["kind"] == "Certificate"}
    missing = {used for document in documents for used in secrets_of(document.get("spec", {}), set())} - defined
    undefined = {word for word in missing if word not in values.read_text()}
    assert not undefined, f"undefined references: {undefined}"


def test_selectors_match_only_nodes(documents):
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
        assert all(chosen <= labels.items() for labels in pods), f"{document['kind']} does not select the nodes"
        assert not any(chosen <= labels.items() for labels in others), f"{document['kind']} selects a job"


def test_containers_are_unprivileged(documents):
    """No container runs as root or may write to its image; only `provision` gets a Kubernetes API token."""
    for document in documents:
        spec = document.get("spec", {})
        template = spec.get("jobTemplate", {}).get("spec", spec).get("template")
        pod = template["spec"] if template else spec if document["kind"] == "Pod" else None
        if pod is None:
            continue
        assert pod["automountServiceAccountToken"] is False and pod["enableServiceLinks"] is False
        assert pod["securityContext"]["runAsNonRoot"] and pod["securityContext"]["seccompProfile"]
        for container in pod.get("initContainers", []) + pod["containers"]:
            context = container["securityContext"]
            assert context["readOnlyRootFilesystem"] and not context["allowPrivilegeEscalation"]
            assert context["capabilities"] == {"drop": ["ALL"]}
        for container in pod["containers"]:
            mounted = {mount["name"] for mount in container["volumeMounts"]}
            assert "ca-key" not in mounted, f"{container['name']} gets the private key of the CA"
            assert "account" not in mounted, f"{container['name']} gets a token of the Kubernetes API"


def test_readme_lists_the_current_values():
    assert readme() == README.read_text(), "stale README.md: run deploy/tests/chart/readme.py"


def test_kubernetes_scenarios_cover_the_manual():
    manual.check_coverage()
