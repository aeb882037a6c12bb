"""Renders the chart, and finds things in the result."""

import functools
import os

import yaml

from chart.lookups import Cluster
from harness.paths import REPOSITORY
from harness.process import attempt, output_of, require

CHART = REPOSITORY / "deploy/helm/tessera"


def helm(*arguments, values=None):
    require("helm")
    options = ["--values", values] if values else []
    # Ignore the caller's kubeconfig, which may point to a real cluster and run credential plugins.
    return attempt("helm", *arguments, *options, env=os.environ | {"KUBECONFIG": os.devnull})


def parse(text):
    """Parses helm's output into objects."""
    # Prefer the much faster C parser.
    loader = yaml.CSafeLoader if yaml.__with_libyaml__ else yaml.SafeLoader
    return [document for document in yaml.load_all(text, loader) if document]


def template(values=None, sets=(), namespace="login", options=()):
    """Runs `helm template`."""
    options = [*options, *(part for pair in sets for part in ("--set", pair))]
    return helm("template", "otp", str(CHART), "--namespace", namespace, *options, values=values)


@functools.cache
def manifests(*arguments):
    return output_of(template(*arguments))


def render(values=None, sets=(), namespace="login", options=()):
    """Renders the chart and returns its objects."""
    return parse(manifests(values, tuple(sets), namespace, tuple(options)))


def in_cluster(objects, *sets, upgrade=True):
    """Renders the chart against a cluster that contains `objects`. Returns the rendered objects or Helm's error."""
    with Cluster(*objects) as address:
        options = ["--dry-run=server", "--disable-openapi-validation", "--kube-apiserver", address]
        done = template(sets=sets, options=[*options, *["--is-upgrade"] * upgrade])
    return done.stderr if done.returncode else parse(done.stdout)


def find(documents, kind, name="otp"):
    """Returns the object with this kind and name, or None."""
    return next((each for each in documents if (each["kind"], each["metadata"]["name"]) == (kind, name)), None)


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
