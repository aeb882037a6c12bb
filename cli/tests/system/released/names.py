"""Lists the public names: commands, options, routes, parameters, policy actions, settings, metrics and so on."""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml

from harness.cluster import Cluster
from harness.paths import PROGRAM, REPOSITORY
from harness.process import attempt, run


def chart_values(values: Any) -> Iterator[str]:
    for name, value in values.items() if isinstance(values, dict) else ():
        yield name
        yield from (f"{name}.{inner}" for inner in chart_values(value))


def metrics(page: str) -> Iterator[str]:
    for name, kind, labels in re.findall(r"(?m)^\| `(\w+)` \| (\w+) \|(.*?)\|", page):
        yield f"{name} {kind}"
        yield from (f"{name} label {label}" for label in re.findall(r"\w+", labels))


HEADINGS = re.compile(r"(?m)^### `(.+)`").findall
# Other tests keep the reference pages equal to the code.
SOURCES = {
    "config": ("docs/reference/configuration.md", HEADINGS),
    "setting": ("docs/reference/settings.md", HEADINGS),
    "doctor": ("docs/reference/doctor.md", HEADINGS),
    "metric": ("docs/reference/metrics.md", metrics),
    "event": ("docs/reference/events.md", re.compile(r"(?m)^\| `([\w.]+)` \|").findall),
    "chart": ("deploy/helm/tessera/values.yaml", lambda text: chart_values(yaml.safe_load(text))),
    "alert": ("deploy/monitoring/alerts.yml", re.compile(r"- alert: (\w+)").findall),
    "pam": ("client/pam/src/options.rs", re.compile(r'"(\w+)"(?=\s+(?:=>|\|))').findall),
}


def listed(label: str, description: str) -> list[str]:
    """Returns the words of a note such as `[possible values: a, b]`."""
    return re.findall(r"[\w-]+", " ".join(re.findall(rf"\[{label}: (.*?)\]", " ".join(description.split()))))


def commands(*path: str) -> Iterator[str]:
    text, name = run(PROGRAM, *path, "-h"), " ".join(("cli tessera", *path))
    yield name
    yield from (f"environment {variable}" for variable in re.findall(r"\bTESSERA_\w*[A-Z]", text))
    options = re.split(r"(?m)^Examples?:", text)[0]
    for short, flag, description in re.findall(r"(?m)^(?:  (-\w), | {6})(--[\w-]+)(.*(?:\n {8}.*)*)", options):
        if flag != "--help":
            yield from (f"{name} {word}" for word in (short, flag, *listed("alias(?:es)?", description)) if word)
            yield from (f"{name} {flag} {value}" for value in listed("possible values", description))
    for section in re.findall(r"(?m)^(?!Example|Usage)\S.*:\n((?: .*\n)+)", text):
        for command in set(re.findall(r"(?m)^  ([a-z][a-z-]*)  ", section)) - {"help"}:
            yield from commands(*path, command)


def is_hidden_alias(name: str) -> bool:
    """Returns True for a command or option that is missing from the help but still accepted."""
    words = name.split()
    # The program may print its help before it checks an option's value.
    if words[0] != "cli" or words[-2].startswith("-"):
        return False
    if words[-1].startswith("-"):
        return any(attempt(PROGRAM, *words[2:], *value, "-h").returncode == 0 for value in ([], ["1"]))
    return attempt(PROGRAM, "help", *words[2:]).returncode == 0


def served(directory: Path) -> Iterator[str]:
    with Cluster(directory) as cluster:
        cluster.create({"http.compatibility": ["privacyidea", "getsession"], "http.disabled_controllers": []})
        admin = cluster.start().administrator()
        paths, actions = json.loads(admin.text("/openapi.json"))["paths"], admin.get("/system/getPolicyDef")
    yield from ("cookie " + re.sub("_[0-9a-f]{8}$", "_CLUSTER", name) for name in admin.cookies)
    yield from (f"action {scope} {action}" for scope in actions for action in actions[scope])
    for path, methods in paths.items():
        for method, call in methods.items():
            yield f"route {path} {method.upper()}"
            yield from (f"parameter {path} {parameter['name']}" for parameter in call.get("parameters", []))
            for body in call.get("requestBody", {}).get("content", {}).values():
                yield from (f"parameter {path} {name}" for name in body["schema"].get("properties", {}))


def public_names(directory: Path) -> set[str]:
    written = {f"{kind} {name}" for kind, (file, parse) in SOURCES.items() for name in parse((REPOSITORY / file).read_text())}
    return {*written, *commands(), *served(directory)}
