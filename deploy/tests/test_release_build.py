"""The checks and the error handling of deploy/release/build, in a small repository whose slow steps are mocks."""

import os
import shutil

import pytest

from harness.paths import REPOSITORY
from harness.process import attempt, output_of

pytestmark = [pytest.mark.deploy, pytest.mark.no_namespaces]
BUILD = "deploy/release/build"
MOCKS = {
    "deploy/release/check-tools": "",
    "deploy/release/check-updates": "",
    "deploy/notices/describe.py": "",
    "deploy/release/compile": 'mkdir -p target/programs; cat "$@" >target/programs/profile',
    "deploy/release/package": 'cp -r "$1" "$2"',
    "test": 'test -e "$TESSERA_ARTEFACTS/profile"',
}
FILES = {
    ".gitignore": "target",
    ".ci/install.sh": "install_for_release() { :; }",
    "Cargo.toml": 'version = "1.2.3"',
    "deploy/helm/tessera/Chart.yaml": "version: 1.2.3\nappVersion: 1.2.3",
} | {name: f'#!/bin/sh -e\n[ "$FAILING" != "${{0##*/}}" ]\n{script}' for name, script in MOCKS.items()}


@pytest.fixture
def shell(tmp_path):
    def shell(script):
        environment = {"PATH": os.environ["PATH"], "TESSERA_MAINTAINER": "Ann <ann@example.com>"}
        return attempt("sh", "-ec", script, cwd=tmp_path, env=environment)

    shutil.copytree(REPOSITORY / "deploy/release", tmp_path / "deploy/release")
    for name, text in FILES.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text + "\n")
        (tmp_path / name).chmod(0o755)
    output_of(shell("git init; git config user.name Ann; git config user.email ann@example.com; git add .; git commit -m one"))
    return shell


def test_builds_again_with_the_profile_of_the_previous_build(shell, tmp_path):
    output_of(shell(f"echo counts | {BUILD}; git tag v1.2.3; {BUILD} target/artefacts/profile"))
    assert (tmp_path / "target/artefacts/profile").read_text() == "counts\n"


@pytest.mark.parametrize(
    ("before", "message"),
    [
        ("touch new;", "not clean"),
        ("git tag v1.2.4;", "HEAD is tagged v1.2.4"),
        ("git tag v1.2.3; git commit --allow-empty -m two;", "tag of another commit"),
        ("sed -i 2s/3/4/ deploy/helm/tessera/Chart.yaml; git commit -am two;", "appVersion is not 1.2.3"),
        ("TESSERA_MAINTAINER=", "TESSERA_MAINTAINER"),
        ("TESSERA_MAINTAINER=ann@example.com", "TESSERA_MAINTAINER"),
        ("TESSERA_HOMEPAGE=example.com", "TESSERA_HOMEPAGE"),
        ("TESSERA_IMAGE=example.com/tessera:1", "TESSERA_IMAGE"),
        ("FAILING=check-tools", ""),
        ("FAILING=check-updates", ""),
        ("FAILING=describe.py", ""),
    ],
)
def test_mistake_is_found_before_compiling(shell, tmp_path, before, message):
    done = shell(f"{before} {BUILD}")
    assert done.returncode == 1 and message in done.stderr, done.stderr
    assert not (tmp_path / "target").exists()


@pytest.mark.parametrize("step", ["compile", "package", "test"])
def test_failed_step_leaves_no_release(shell, tmp_path, step):
    output_of(shell(BUILD))
    assert shell(f"FAILING={step} {BUILD}").returncode == 1
    assert not list(tmp_path.glob("target/artefacts*"))
