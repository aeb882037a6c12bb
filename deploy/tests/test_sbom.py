"""Checks the image's bill of materials."""

import json
import re
import tomllib

import pytest

from harness.paths import REPOSITORY
from harness.process import run

pytestmark = [pytest.mark.deploy, pytest.mark.no_namespaces]


def is_spdx(expression):
    """Reduces the expression by the SPDX grammar, which must leave a single term."""
    rest, count = re.sub(r"[\w.+-]+", lambda word: "&" if word[0] in ("AND", "OR", "WITH") else "x", expression), 1
    while count:
        rest, count = re.subn(r"x +& +x|\(x\)", "x", rest)
    return rest == "x"


@pytest.fixture(scope="module")
def components():
    return json.loads(run(REPOSITORY / "deploy/image/sbom"))["components"]


def test_crates_are_locked_and_listed_once(components):
    crates = [(component["name"], component["version"]) for component in components]
    lock_file = tomllib.loads((REPOSITORY / "Cargo.lock").read_text())
    locked = {(package["name"], package["version"]) for package in lock_file["package"]}
    assert "tessera" in dict(crates) and set(crates) <= locked, set(crates) - locked
    assert len(crates) == len(set(crates)), f"duplicates: {[crate for crate in crates if crates.count(crate) > 1]}"


def test_licences_are_spdx_expressions(components):
    for component in components:
        assert is_spdx(component["licenses"][0]["expression"]), component
