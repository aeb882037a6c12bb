"""Reads the command blocks of the manual's pages by the name in the `<!-- test: NAME -->` comment above each."""

import re

from harness.paths import REPOSITORY

DOCS = REPOSITORY / "docs"


def blocks(page: str, language: str = r"\w+") -> list[str]:
    """Returns all blocks in the language, for a page whose blocks have no names."""
    return re.findall(rf"```{language}\n(.*?)```", (DOCS / page).read_text(), re.DOTALL)


def named_blocks(*pages: str) -> dict[str, str]:
    """Returns the blocks by name. Fails on a block that has neither a name nor a reason why it is not tested."""
    found: dict[str, str] = {}
    text = "".join((DOCS / page).read_text() for page in pages)
    blocks = re.findall(r"([^\n]*)\n```\w*\n(.*?)\n```\n", text, re.DOTALL)
    assert text.count("```") == 2 * len(blocks), f"a block in {pages} is indented or not closed"
    for comment, commands in blocks:
        if not comment.startswith("<!-- not tested: "):
            name = re.fullmatch(r"<!-- test: ([a-z-]+) -->", comment)
            assert name and name[1] not in found, f"this block needs a unique `<!-- test: NAME -->` above it:\n{commands}"
            found[name[1]] = commands
    return found


def blocks_in_order(page: str, *names: str) -> list[str]:
    """Returns the page's blocks. Fails unless they are exactly those named, so that a new block cannot stay untested."""
    found = named_blocks(page)
    assert tuple(found) == names, f"docs/{page} has the blocks {tuple(found)}, but the test runs {names}"
    return list(found.values())


def block(page: str, name: str) -> str:
    """Returns one block of a page whose other blocks need no test."""
    found = re.search(rf"<!-- test: {name} -->\n```\w*\n(.*?)```", (DOCS / page).read_text(), re.DOTALL)
    assert found, f"docs/{page} has no block named {name}"
    return found[1]
