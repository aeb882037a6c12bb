#!/usr/bin/env python3
"""Checks that the image's bill of materials lists each crate once, with a well-formed SPDX licence expression."""

import json
import re
import subprocess
import tomllib
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


def is_spdx(expression):
    """Reduces the expression by the SPDX grammar, which must leave a single term."""
    rest, count = re.sub(r"[\w.+-]+", lambda word: "&" if word[0] in ("AND", "OR", "WITH") else "x", expression), 1
    while count:
        rest, count = re.subn(r"x +& +x|\(x\)", "x", rest)
    return rest == "x"


def main():
    components = json.loads(subprocess.check_output([ROOT / "deploy/image/sbom"]))["components"]
    crates = [(component["name"], component["version"]) for component in components]
    locked = {(package["name"], package["version"]) for package in tomllib.loads((ROOT / "Cargo.lock").read_text())["package"]}
    assert "tessera" in dict(crates) and set(crates) <= locked, set(crates) - locked
    assert len(crates) == len(set(crates)), f"duplicates: {[crate for crate in crates if crates.count(crate) > 1]}"
    for component in components:
        assert is_spdx(component["licenses"][0]["expression"]), component
    print(f"{len(crates)} crates")


if __name__ == "__main__":
    main()
