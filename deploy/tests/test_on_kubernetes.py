#!/usr/bin/env python3
"""Runs the Helm chart on a real Kubernetes cluster in private namespaces. See kube/README.md."""

import argparse
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import traceback
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from kube import manual, scenarios
from kube.release import Release

HOSTS = 5


def absolute(path):
    return Path(path).resolve()


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", metavar="SCENARIO", help="such as scaling or scaling-helm4 [default: all]")
    parser.add_argument("--tools", type=absolute, required=True, help="directory where ./test installed Kubernetes and Helm")
    parser.add_argument("--program", type=absolute, required=True)
    parser.add_argument("--previous-program", type=absolute, required=True)
    parser.add_argument("--previous-source", type=absolute, required=True)
    parser.add_argument("--jobs", type=int, default=3, help="scenarios to run in parallel")
    # Set when the script calls itself on the control host.
    parser.add_argument("--inside", type=absolute, help=argparse.SUPPRESS)
    parser.add_argument("--output", type=absolute, help=argparse.SUPPRESS)
    options = parser.parse_args()
    names = {run: {run[0].__name__, run_name(*run)} for run in [*scenarios.PARALLEL, scenarios.LAST]}
    known = set().union(*names.values())
    if unknown := set(options.names) - known:
        parser.error(f"unknown scenario {', '.join(sorted(unknown))}; choose from {', '.join(sorted(known))}")
    options.runs = [run for run in names if not options.names or names[run] & set(options.names)]
    return options


def run_name(scenario, helm):
    return f"{scenario.__name__}-helm{helm}"


def run_scenario(options, scenario, helm):
    """Returns whether the scenario passed."""
    release, started = Release(options, run_name(scenario, helm), helm), time.monotonic()
    try:
        assert release.shell("helm version --short").startswith(f"v{helm}.")
        scenario(release)
    except Exception:
        print(f"FAIL {release.namespace}\n{traceback.format_exc()}", flush=True)
        release.save_diagnostics()
        return False
    finally:
        release.kubectl("delete namespace login --ignore-not-found --wait=false")
    print(f"PASS {release.namespace} in {time.monotonic() - started:.0f} s", flush=True)
    return True


def run_scenarios(options):
    routes = subprocess.check_output(["ip", "route"], text=True).splitlines()
    assert routes and all(route.startswith("10.") and " dev lan " in route for route in routes), f"not isolated: {routes}"
    with ThreadPoolExecutor(options.jobs) as executor:
        parallel = [run for run in options.runs if run != scenarios.LAST]
        passed = list(executor.map(lambda run: run_scenario(options, *run), parallel))
    if scenarios.LAST in options.runs:
        passed.append(run_scenario(options, *scenarios.LAST))
    print(f"{sum(passed)} of {len(passed)} scenarios passed")
    return all(passed)


def import_images(options, cluster):
    program, repository = cluster / "bin/tessera", scenarios.REPOSITORY
    subprocess.check_call(["install", "-D", "--strip", options.program, program])
    images = [
        ["tessera", program, f"{repository}:0.3.0", f"{repository}:next"],
        ["tool", shutil.which("ls"), "docker.io/library/busybox:1.37"],
    ]
    if scenarios.previous in dict(options.runs):
        images.append(["tessera", options.previous_program, f"{repository}:previous"])
    for image in images:
        subprocess.check_call([manual.HERE / "image", cluster, *image])


def run_in_new_cluster(options):
    manual.check_coverage()
    os.environ["PATH"] = f"{options.tools}/kubernetes/bin:/usr/sbin:/usr/bin:/sbin:/bin"
    for signum in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(signum, signal.default_int_handler)
    output = Path(tempfile.mkdtemp(prefix="tessera-kubernetes-"))
    cluster, passed = output / "cluster", False
    try:
        subprocess.check_call([manual.HERE / "up", cluster, str(HOSTS)])
        import_images(options, cluster)
        command = [cluster / "enter", sys.executable, "-B", *sys.argv, "--inside", cluster, "--output", output]
        # Keep `enter` alive on interruption: the PID namespace cannot end until it has reaped its child.
        passed = subprocess.Popen(command, start_new_session=True).wait() == 0
    finally:
        if (cluster / "log").exists():
            (cluster / "log").rename(output / "kubernetes")
            subprocess.check_call([manual.HERE / "down", cluster])
        if passed:
            shutil.rmtree(output)
        else:
            print(f"logs: {output}", file=sys.stderr)
    return passed


def main():
    options = parse_options()
    passed = run_scenarios(options) if options.inside else run_in_new_cluster(options)
    sys.exit(0 if passed else 1)


if __name__ == "__main__":
    main()
