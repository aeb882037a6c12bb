"""Compares the current listings with the frozen ones, and finds the commands and routes that no call covers."""

import re

from released.archive import FROZEN

# What remains of a line without this pattern identifies its item.
TYPES = {
    "fields.txt": r"(\[\])* \S+$",
    "names.txt": r" (counter|gauge|histogram|GET|POST)$",
}
NOT_COVERED = {
    **dict.fromkeys(("tessera completion", "tessera dev kill-leader", "tessera manual", "tessera server"), "ignores --json"),
    **dict.fromkeys(("tessera audit key", "tessera policy export", "tessera token export"), "keeps its format with --json"),
    **dict.fromkeys(("tessera backup enable", "tessera backup run"), "needs the Debian package's account and files in /etc"),
    "tessera logout": "prints an empty object",
    "/": "only redirects",
    "/metrics": "is text; names.txt has the metrics",
    "/openapi.json": "has the fields of the OpenAPI standard; names.txt has its routes and parameters",
}


def without_fields(names, fields):
    commands = {name.removeprefix("cli ") for name in names if name.startswith("cli ") and " -" not in name}
    groups = {command.rpartition(" ")[0] for command in commands}
    routes = {name.split()[1] for name in names if name.startswith("route ")}
    sources = {field.partition(": ")[0].removeprefix("GET ").removeprefix("POST ") for field in fields}
    # Some sources end in an argument.
    return (commands - groups | routes) - sources - {source.rpartition(" ")[0] for source in sources}


def item_of(part, line):
    return re.sub(TYPES[part], "", line)


def breaks(part, current, is_kept=lambda _: False, frozen=FROZEN):
    """Describes each line of a release's listing that `current` lacks. Returns an empty string if there is none."""
    # An integer is also a number.
    known = current | {line.removesuffix("integer") + "number" for line in current if line.endswith(" integer")}
    files, report, by_item = sorted(frozen.glob(f"*/{part}")), [], {}
    assert files, f"no release has {part}"
    for line in sorted(current):
        by_item.setdefault(item_of(part, line), []).append(line)
    for file in files:
        for line in file.read_text().splitlines():
            if line not in known and not is_kept(line):
                report.append(f"release {file.parent.name}: {line}")
                report += [f"    now: {now}" for now in by_item.get(item_of(part, line), ["gone"])]
    advice = "Programs written for a release would break. Restore the old form, and add the new one beside it. "
    return "\n".join([f"{advice}Never edit {part}; see cli/tests/system/released/README.md.", *report]) if report else ""
