"""The command blocks of docs/kubernetes.md."""

import re
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]


def blocks():
    """Returns the blocks by name. Fails on a block that has neither a name nor a reason why it is not tested."""
    found = {}
    text = (ROOT / "docs/kubernetes.md").read_text()
    for comment, commands in re.findall(r"([^\n]*)\n```\w*\n(.*?)\n```\n", text, re.DOTALL):
        if not comment.startswith("<!-- not tested: "):
            name = re.fullmatch(r"<!-- test: ([a-z-]+) -->", comment)
            assert name and name[1] not in found, f"this block needs a unique `<!-- test: NAME -->` above it:\n{commands}"
            found[name[1]] = commands
    return found


def check_coverage():
    """Every block is used by a scenario, and every block that a scenario uses exists."""
    used = {name for path in HERE.glob("*.py") for name in re.findall(r'\.follow\("([a-z-]+)"', path.read_text())}
    assert used == set(blocks()), f"docs/kubernetes.md and the Kubernetes scenarios differ in: {used ^ set(blocks())}"
