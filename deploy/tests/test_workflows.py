"""Checks the hosted workflows as far as that is possible without their host."""

import os
import re
import subprocess

import pytest
import yaml

from harness.paths import REPOSITORY, TARGET
from harness.process import run

pytestmark = [pytest.mark.deploy, pytest.mark.no_namespaces]

WORKFLOWS = REPOSITORY / ".github/workflows"


def jobs(name):
    return yaml.safe_load((WORKFLOWS / name).read_text())["jobs"]


def tiers_of(job):
    return set(job["strategy"]["matrix"]["tier"]) if "strategy" in job else {job["with"]["tier"]}


def test_actionlint_finds_nothing():
    assert run(TARGET / "tools/actionlint/bin/actionlint", *WORKFLOWS.iterdir()) == ""


def test_every_tier_has_a_job():
    in_ci = set(re.search(r"set -- (.*)", (REPOSITORY / ".ci/run").read_text())[1].split())
    every = set(re.findall(r"^tier_(\w+)\(\)", (REPOSITORY / "test").read_text(), re.MULTILINE))
    assert tiers_of(jobs("tests.yml")["x86-64"]) == in_ci
    # deploy/release/build runs the tier `artefacts`.
    assert set().union(*map(tiers_of, jobs("weekly.yml").values())) == every - in_ci - {"artefacts"}


def test_steps_only_call_scripts_of_the_repository():
    steps = [step for path in WORKFLOWS.iterdir() for job in jobs(path.name).values() for step in job.get("steps", [])]
    commands = [step["run"] for step in steps if "run" in step]
    assert commands
    for command in commands:
        assert not re.search(r"[\n;&|]|\$\{\{", command), command
        assert os.access(REPOSITORY / command.split()[0], os.X_OK), command


@pytest.mark.parametrize(("second_chart", "uploads"), [("chart", 5), ("another chart", 0)])
def test_a_draft_is_uploaded_only_if_the_checksums_of_both_architectures_hold(tmp_path, second_chart, uploads):
    for machine, chart in [("x86_64", "chart"), ("aarch64", second_chart)]:
        directory = tmp_path / machine
        directory.mkdir()
        (directory / "chart.tgz").write_text(chart)
        (directory / f"{machine}.rpm").write_text(machine)
        (directory / f"SHA256SUMS-{machine}").write_text(run("sh", "-c", "sha256sum *", cwd=directory))
    (tmp_path / "gh").symlink_to("/bin/echo")
    draft = subprocess.run(
        [REPOSITORY / ".ci/hosted", "draft", "v1.2.3", tmp_path / "x86_64", tmp_path / "aarch64"],
        env={"PATH": f"{tmp_path}:{os.environ['PATH']}"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert (draft.returncode == 0, draft.stdout.count(" /")) == (uploads > 0, uploads), draft


@pytest.mark.parametrize(
    ("variable", "missing"), [("PRIVATE_KEY", "TESSERA_SIGNING_KEY"), ("TESSERA_SIGNING_KEY", "PRIVATE_KEY")]
)
def test_half_of_the_signing_settings_stops_a_release(variable, missing):
    result = subprocess.run(
        [REPOSITORY / ".ci/hosted", "import-key"], env={variable: "x"}, capture_output=True, text=True, check=False
    )
    assert result.returncode != 0 and missing in result.stderr
