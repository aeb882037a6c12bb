"""Runs the Helm chart on a real Kubernetes cluster. See kube/README.md."""

import os
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.paths import PROGRAM, REPOSITORY, TARGET
from harness.process import attempt, run
from kube import manual, scenarios

# `kube/up` creates its own namespaces.
pytestmark = [pytest.mark.kubernetes, pytest.mark.no_namespaces]

HOSTS, PARALLEL_SCENARIOS = 5, 3
TOOLS = TARGET / "tools"


@pytest.fixture(scope="module")
def selected(request):
    """The selected scenarios, each with its Helm version."""
    params = [item.callspec.params for item in request.session.items if item.path == request.path]
    return [(each["scenario"], each["helm"]) for each in params]


def import_images(cluster, selected):
    program, repository = cluster / "bin/tessera", scenarios.REPOSITORY
    run("install", "-D", "--strip", PROGRAM, program)
    images = [
        ["tessera", program, f"{repository}:0.5.0", f"{repository}:next"],
        ["tool", shutil.which("ls"), "docker.io/library/busybox:1.37"],
    ]
    if scenarios.previous in dict(selected):
        released = os.environ.get("TESSERA_PREVIOUS_BIN") or TARGET / "previous/target/debug/tessera"
        images.append(["tessera", released, f"{repository}:previous"])
    for image in images:
        run(manual.HERE / "image", cluster, *image)


@pytest.fixture(scope="module")
def kubernetes(directory, selected):
    """The directory of a running cluster."""
    manual.check_coverage()
    os.environ["PATH"] = f"{TOOLS}/kubernetes/bin:/usr/sbin:/usr/bin:/sbin:/bin"
    cluster = directory / "cluster"
    # Removes the cluster when its input closes, and so even if this process is killed.
    command = ["sh", "-c", 'read -r _; mv cluster/log kubernetes && "$0" cluster', manual.HERE / "down"]
    with subprocess.Popen(command, cwd=directory, stdin=subprocess.PIPE, start_new_session=True) as cleanup:
        run(manual.HERE / "up", cluster, HOSTS)
        import_images(cluster, selected)
        yield cluster
    assert cleanup.returncode == 0, "failed to remove the cluster"


def run_scenario(cluster, scenario, helm):
    python = ["env", f"PYTHONPATH={REPOSITORY}/cli/tests:{manual.HERE.parent}", sys.executable, "-B"]
    paths = ["--tools", TOOLS, "--sources", TARGET, "--inside", cluster, "--output", cluster.parent]
    # Keep `enter` alive on interruption: the PID namespace cannot end until it has reaped its child.
    return attempt(cluster / "enter", *python, "-m", "kube", scenario.__name__, helm, *paths, start_new_session=True)


@pytest.fixture(scope="module")
def started(kubernetes, selected, pytestconfig):
    """Starts scenarios ahead of their cases, because they mostly wait."""
    parallel = [each for each in selected if each != scenarios.LAST and not pytestconfig.option.alone]
    with ThreadPoolExecutor(1) as large, ThreadPoolExecutor(PARALLEL_SCENARIOS - 1) as small:

        def start(scenario, helm):
            executor = large if scenario in scenarios.LARGE else small
            return executor.submit(run_scenario, kubernetes, scenario, helm)

        yield {each: start(*each) for each in parallel}
        for executor in (large, small):
            executor.shutdown(wait=False, cancel_futures=True)


@pytest.mark.parametrize(
    ("scenario", "helm"), [*scenarios.PARALLEL, scenarios.LAST], ids=lambda value: getattr(value, "__name__", f"helm{value}")
)
def test_scenario(kubernetes, started, scenario, helm):
    future = started.get((scenario, helm))
    done = future.result() if future else run_scenario(kubernetes, scenario, helm)
    print(done.stdout + done.stderr)
    assert done.returncode == 0, f"logs: {kubernetes.parent}"
