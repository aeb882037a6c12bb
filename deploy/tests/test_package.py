"""The Debian packages and the systemd units."""

import re

import pytest

from harness.paths import REPOSITORY
from harness.process import require, run
from installed import System, as_user, install

pytestmark = pytest.mark.deploy
UNITS = REPOSITORY / "deploy/systemd"


@pytest.fixture(scope="module")
def system(package, directory):
    return System(install(package, directory))


def test_package_has_all_files_and_root_owns_them(package):
    files = run("dpkg-deb", "--contents", package)
    for path in (
        "usr/bin/tessera",
        "lib/systemd/system/tessera.service",
        "usr/share/man/man1/tessera.1.gz",
        "usr/share/man/man1/tessera-cluster-join.1.gz",
        "usr/share/bash-completion/completions/tessera",
        "usr/share/zsh/vendor-completions/_tessera",
        "usr/share/fish/vendor_completions.d/tessera.fish",
        "usr/share/doc/tessera/node.example.toml",
        "usr/share/doc/tessera/copyright",
    ):
        assert re.search(rf" (\./)?(usr/)?{re.escape(path)}$", files, re.MULTILINE), f"{path} is missing:\n{files}"
    assert not re.search(r"^\S+ (?!root/root|0/0)", files, re.MULTILINE), "a file does not belong to root"


@pytest.mark.parametrize("unit", ["tessera.service", "tessera-backup.service"])
def test_unit_is_hardened(unit):
    require("systemd-analyze")
    run("systemd-analyze", "security", "--offline=true", "--threshold=19", UNITS / unit)


def test_stop_timeout_covers_the_longest_drain():
    keys = (REPOSITORY / "deploy/node.example.toml").read_text()
    longest = int(re.search(r" to (\d+)\.\n#drain_seconds =", keys)[1])
    longest += int(re.search(r" to (\d+)\.\n#commit_timeout_ms =", keys)[1]) // 1000
    allowed = int(re.search(r"^TimeoutStopSec=(\d+)$", (UNITS / "tessera.service").read_text(), re.MULTILINE)[1])
    assert allowed >= longest + 30, f"a stop timeout of {allowed} s is too short to drain for {longest} s"


def test_installs_the_program_and_its_user(system):
    assert system.run("tessera --version").startswith("tessera ")
    assert "tessera" in system.run("id tessera") and "750 root tessera" in system.run("stat -c '%a %U %G' /etc/tessera")


def test_manual_page_renders_without_warnings(system):
    require("man")
    page = system.run("MANWIDTH=100 man --warnings tessera-cluster-provision 2>&1")
    assert "TESSERA-CLUSTER-PROVISION" in page.upper() and "warning" not in page, page


def test_bash_completes_commands(system):
    completed = system.run(
        "bash -c '. /usr/share/bash-completion/completions/tessera; COMP_WORDS=(tessera clu); COMP_CWORD=1; "
        "_tessera tessera clu tessera; echo ${COMPREPLY[@]}'"
    )
    assert completed.strip() == "cluster", completed


def test_example_configuration_is_valid(system):
    system.install_example_configuration()
    checked = system.run(as_user("tessera", "tessera server --config /etc/tessera/node.toml --check-config"))
    assert "node 1 of cluster" in checked, checked
