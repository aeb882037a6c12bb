"""Sends the plug-ins' requests to privacyIDEA and to Tessera, and lists every difference between the replies.

Usage: compare.py URL PASSWORD   a new cluster, and the password of its administrator

Fails on a difference that intended.toml does not list, and on an entry there that matches nothing.
TESSERA_FLOWS selects flows and guards by name, separated by spaces. Guards build on the flows.
"""

import json
import re
import sys
import tempfile
import tomllib
import traceback
from collections import defaultdict
from fnmatch import fnmatchcase
from pathlib import Path

from flows import FLOWS
from guards import GUARDS
from plugins import outcome
from real_server import PrivacyIdea
from sites import SELECTION, SERVICE_PASSWORD, PrivacyIdeaSite, TesseraSite, selected

ABSENT = "absent"
# Fields with random or time-dependent values. Only their types are compared.
VOLATILE = re.compile(
    r"(^|\.)(time|threadid|transaction_id|transaction_ids\.\d+|challenge|refilltoken|token|response\.\d+|user\.id|tokens\.\d+\.id"
    r"|presence_answer|image|img|link|(googleurl|oathurl|otpkey)\.value(_b32)?)$"
)
GENERATED_SERIAL = re.compile(r"[A-Z0-9]{8,}")


def normalize(field, value):
    is_generated = field.endswith(".serial") and GENERATED_SERIAL.fullmatch(str(value))
    return f"<{type(value).__name__}>" if value and (is_generated or VOLATILE.search(field)) else json.dumps(value)


def differences(theirs, ours, field=""):
    """Yields the field, privacyIDEA's value and Tessera's value for each difference."""
    if isinstance(theirs, list) and isinstance(ours, list):
        # privacyIDEA keeps the transports in a set, so their order changes between runs.
        order = sorted if field.endswith(".transports") else list
        theirs, ours = dict(enumerate(order(theirs))), dict(enumerate(order(ours)))
    if not (isinstance(theirs, dict) and isinstance(ours, dict)):
        if normalize(field, theirs) != normalize(field, ours):
            yield field, normalize(field, theirs), normalize(field, ours)
        return
    for key in theirs | ours:
        child = f"{field}.{key}".lstrip(".")
        if key in theirs and key in ours:
            yield from differences(theirs[key], ours[key], child)
        else:
            yield child, *(normalize(child, side[key]) if key in side else ABSENT for side in (theirs, ours))


def all_differences(theirs, ours):
    for step in filter(ours.__contains__, theirs):
        outcomes = outcome(theirs[step]), outcome(ours[step])
        found = differences(theirs[step], ours[step]) if outcomes[0] == outcomes[1] else [("outcome", *outcomes)]
        yield from ((step, *difference) for difference in found)


def matching_patterns(row, step, field, theirs, ours):
    """Returns the row's step and field patterns that cover a difference; empty if the row does not apply."""
    steps = {pattern for pattern in row["steps"] if fnmatchcase(step, pattern)}
    fields = {pattern for pattern in row["fields"] if fnmatchcase(field, pattern)}
    applies = steps and fields and fnmatchcase(theirs, row["privacyidea"]) and fnmatchcase(ours, row["tessera"])
    return steps | fields if applies else set()


def report(theirs, ours):
    """Prints the intended differences and returns the problems."""
    rows = tomllib.loads(Path(__file__).with_name("intended.toml").read_text(encoding="utf-8"))["difference"]
    unused, found = [{*row["steps"], *row["fields"]} for row in rows], defaultdict(lambda: defaultdict(list))
    for step, *difference in all_differences(theirs, ours):
        reason = None
        for row, remaining in zip(rows, unused, strict=True):
            if patterns := matching_patterns(row, step, *difference):
                remaining -= patterns
                reason = row["reason"]
                break
        found[reason]["{}: privacyIDEA {:.70}, Tessera {:.70}".format(*difference)].append(step)
    problems = [f"unintended: {line}, in {' '.join(steps)}" for line, steps in found.pop(None, {}).items()]
    for reason, lines in found.items():
        print(reason, *(f"    {line} ({len(steps)} steps, first {steps[0]})" for line, steps in lines.items()), sep="\n")
    if SELECTION:
        return problems
    return problems + [f"stale: {sorted(stale)} of {row['reason']!r}" for row, stale in zip(rows, unused, strict=True) if stale]


def run_flows(site, flows):
    """Yields the failures. The other flows still run, so that one run shows all problems."""
    for flow in selected(flows):
        site.flow = flow.__name__
        try:
            flow(site)
        except Exception:
            yield f"{site.flow} failed on {type(site).__name__}:\n{traceback.format_exc()}"


def main(url, password):
    assert len(selected(FLOWS + GUARDS)) >= len(SELECTION), "TESSERA_FLOWS has an unknown name"
    with tempfile.TemporaryDirectory() as directory, PrivacyIdea.start(Path(directory), service=SERVICE_PASSWORD) as server:
        theirs, ours = PrivacyIdeaSite(server, Path(directory)), TesseraSite(url, password, Path(directory))
        problems = [*run_flows(theirs, FLOWS), *run_flows(ours, FLOWS + GUARDS)]
    problems += report(theirs.replies, ours.replies)
    print(*problems, f"compared {len(theirs.replies)} requests: {len(problems)} problems", sep="\n")
    return bool(problems)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
