"""Checks the bills of materials and the licence notices."""

import json
import re
import shutil
import tomllib

import pytest

from harness.paths import REPOSITORY
from harness.process import attempt, run

pytestmark = [pytest.mark.deploy, pytest.mark.no_namespaces]


def is_spdx(expression):
    """Reduces the expression by the SPDX grammar, which must leave a single term."""
    rest, count = re.sub(r"[\w.+-]+", lambda word: "&" if word[0] in ("AND", "OR", "WITH") else "x", expression), 1
    while count:
        rest, count = re.subn(r"x +& +x|\(x\)", "x", rest)
    return rest == "x"


@pytest.fixture(scope="module")
def described(tmp_path_factory):
    directory = tmp_path_factory.mktemp("described")
    run(REPOSITORY / "deploy/notices/describe.py", "tessera", directory)
    return directory


@pytest.fixture(scope="module")
def components(described):
    return json.loads((described / "sbom.cdx.json").read_text())["components"]


def test_crates_are_locked_and_listed_once(components):
    crates = [(component["name"], component["version"]) for component in components if "pkg:cargo/" in component["purl"]]
    lock_file = tomllib.loads((REPOSITORY / "Cargo.lock").read_text())
    locked = {(package["name"], package["version"]) for package in lock_file["package"]}
    assert "tessera" in dict(crates) and set(crates) <= locked, set(crates) - locked
    assert len(crates) == len(set(crates)), f"duplicates: {[crate for crate in crates if crates.count(crate) > 1]}"


def test_licences_are_spdx_expressions(components):
    for component in components:
        assert is_spdx(component["licenses"][0]["expression"]), component


def test_every_third_party_component_has_its_licence_text(described, components):
    listing, *texts = re.split(r"\n=+ Text \d+ =+\n", (described / "THIRD-PARTY-NOTICES").read_text())
    licences = {
        entry.split()[0]: "".join(texts[int(number) - 1] for number in re.findall(r": text (\d+)", entry))
        for entry in listing.split("\n\n")[1:]
    }
    assert set(licences) == {component["name"] for component in components if not component["name"].startswith("tessera")}
    assert all(licences.values())
    for name, phrase in {
        "imbl": "Mozilla Public License",
        "microsoft-mimalloc": "Microsoft Corporation",
        "openraft": "END OF TERMS AND CONDITIONS",
        "rust-std": "The Rust Project Developers",
        "sqlite": "May you do good",
        "zstandard": "Meta Platforms",
        "zxcvbn": "Daniel Wolf",
    }.items():
        assert phrase in licences[name], name


@pytest.mark.parametrize(("crate", "message"), [("fxhash", "has no licence text"), ("ring", "compiles C code")])
def test_crate_that_needs_an_exception_is_rejected_without_it(crate, message, tmp_path):
    for path in REPOSITORY.iterdir():
        if path.name != "deploy":
            (tmp_path / path.name).symlink_to(path)
    scripts = shutil.copytree(REPOSITORY / "deploy/notices", tmp_path / "deploy/notices")
    run("sed", "--in-place", f"/^{crate} =/d", scripts / "exceptions.toml")
    done = attempt(scripts / "describe.py", "tessera", tmp_path / "output")
    assert done.returncode == 1 and re.search(f"{crate} .*{message}", done.stderr), done.stderr
