"""Checks that a new data set has every kind of record, by the labels of `tessera backup verify`."""

import re

from harness.paths import REPOSITORY

SOURCE = REPOSITORY / "core/src/record/key.rs"
# raft/tests/it/golden_format/ fixes the bytes of these, and the data of earlier releases have them.
NOT_COVERED = {
    "audit log gaps": "a gap requires every node to lose audit rows, and the data set has to show that none are lost",
    "event sink framings": "only earlier releases detected them",
    "revoked sessions": "administrators' sessions are stored now, and deleted when they end",
    "lists of setup tokens": "they require nodes with HTTPS, which `tessera dev` does not run",
}
# A count cannot tell these kinds apart. Add a kind here only once `records.py` creates it.
SHARED_LABELS = {
    "login protection records": {"FamiliarNetworks", "UnfamiliarFailures", "LockedAttempts", "SourceFailures", "SourceBlock"},
    "configuration history records": {"ConfigHistory", "ConfigChange"},
    "trust records": {"TokenTrust", "RequiredFactor"},
    "records of the leavers job": {"Leavers", "LeaverMark"},
    "migration records": {"MigratedToken", "MigratedAdmin", "MigratedPolicy", "LearnedLogins"},
}


def check_kinds(counts: dict[str, int]) -> None:
    labels: dict[str, set[str]] = {}
    for kind, label in re.findall(r'(?m)^    (\w+).*\s+=> \w+, "(.*)";$', SOURCE.read_text()):
        labels.setdefault(label, set()).add(kind)
    assert labels.keys() >= counts.keys() | NOT_COVERED.keys(), f"the program's labels are not those of {SOURCE}"
    changed = [label for label, kinds in labels.items() if len(kinds) > 1 and kinds != SHARED_LABELS.get(label)]
    missing = [label for label, kinds in labels.items() if counts.get(label, 0) < len(kinds) and label not in NOT_COVERED]
    assert not changed + missing, f"the data set lacks some kinds of {changed + missing}; create them in records.py"
