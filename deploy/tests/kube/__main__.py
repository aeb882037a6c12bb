"""Runs one scenario. `test_on_kubernetes.py` starts this on the cluster's control host."""

import argparse
from pathlib import Path

from harness.process import run
from kube import scenarios
from kube.release import Release

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("scenario")
parser.add_argument("helm", type=int)
for name in ("tools", "sources", "inside", "output"):
    parser.add_argument(f"--{name}", type=Path, required=True)
options = parser.parse_args()

routes = run("ip", "route").splitlines()
assert routes and all(route.startswith("10.") and " dev lan " in route for route in routes), f"not isolated: {routes}"
release = Release(options, f"{options.scenario}-helm{options.helm}".replace("_", "-"), options.helm)
try:
    assert release.shell("helm version --short").startswith(f"v{options.helm}.")
    getattr(scenarios, options.scenario)(release)
except Exception:
    release.save_diagnostics()
    raise
finally:
    release.kubectl("delete namespace login --ignore-not-found --wait=false")
