"""The command blocks of the manual's two Kubernetes pages."""

import re
from pathlib import Path

from harness.manual import named_blocks

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]


def blocks(checkout=ROOT):
    return named_blocks(*(str(checkout / "docs" / part / "kubernetes.md") for part in ("get-started", "operations")))


def check_coverage():
    """Every block is used by a scenario, and every block that a scenario uses exists."""
    used = {name for path in HERE.glob("*.py") for name in re.findall(r'\.follow\("([a-z-]+)"', path.read_text())}
    assert used == set(blocks()), f"the manual and the Kubernetes scenarios differ in: {used ^ set(blocks())}"
