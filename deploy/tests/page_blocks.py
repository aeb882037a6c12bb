"""Reads the command blocks of the manual's pages by the name in the `<!-- test: NAME -->` comment above each."""

import re
from pathlib import Path

DOCS = Path(__file__).resolve().parents[2] / "docs"


def named_blocks(*pages):
    """Returns the blocks by name. Fails on a block that has neither a name nor a reason why it is not tested."""
    found = {}
    text = "".join((DOCS / page).read_text() for page in pages)
    blocks = re.findall(r"([^\n]*)\n```\w*\n(.*?)\n```\n", text, re.DOTALL)
    assert text.count("```") == 2 * len(blocks), f"a block in {pages} is indented or not closed"
    for comment, commands in blocks:
        if not comment.startswith("<!-- not tested: "):
            name = re.fullmatch(r"<!-- test: ([a-z-]+) -->", comment)
            assert name and name[1] not in found, f"this block needs a unique `<!-- test: NAME -->` above it:\n{commands}"
            found[name[1]] = commands
    return found


def blocks_in_order(page, *names):
    """Returns the page's blocks. Fails unless they are exactly those named, so that a new block cannot stay untested."""
    found = named_blocks(page)
    assert tuple(found) == names, f"docs/{page} has the blocks {tuple(found)}, but the test runs {names}"
    return found.values()
