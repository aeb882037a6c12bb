"""Run the benchmark scripts once with tiny sizes, to check that they still work.

`tessera-bench` and `yes-server` must be next to the program. The scripts spend much of their time waiting for clusters to
start and stop, so `--alone --jobs 3` saves time.
"""

import os
import re
import sys
from pathlib import Path

import pytest

import growth
from harness.paths import PROGRAM
from harness.process import run

pytestmark = [pytest.mark.benches, pytest.mark.no_namespaces]

HERE = Path(__file__).resolve().parent
ONCE = "--rounds=1 --seconds=1 --clients=4"
# The slowest come first, so that the others run beside them.
COMMANDS = {
    "compare": "compare.py --program={program} --etcd=etcd --all --plot=plot.png " + ONCE,
    "train": "train.py {program} --tokens=20 --clients=4 --seconds=1",
    "overload": "overload.py --program={program} --loads=2 --seconds=1 --users=3000 --cpu=0 --plot=plot.png",
    "growth": "growth.py --program={program} --users 12 12 --rounds=1 --tolerance=inf",
    "three_sites": "compare.py --program={program} --round-trip=10 " + ONCE,
    "realistic": "realistic.py --program={program} --application --users=60 --rate=20 " + ONCE,
    "protection": "protection.py --program={program} --burst=30 " + ONCE,
    "oidc": "oidc.py --program={program} --sign-ins=10 --users=8 " + ONCE,
    "sizes": "sizes.py --program={program} 20 " + ONCE,
    "migration": "migration.py --program={program} --tokens=20",
    "tokens": "tokens.sh",
    "dashboard": "dashboard.py --program={program} --tokens=20 --audit-rows=1 --seconds=1 --rounds=2",
    "impact": "impact.py --program={program} --users=4 --audit-rows=20 --seconds=1 --rounds=1 --limit=inf",
    "undo": "undo.py --program={program} --tokens=20",
}
# Under Valgrind, a debug build takes minutes. `./test soak` runs cost.py on the optimised build.
# It also runs group_login.py, which needs root and a Samba domain.
EXCLUDED = {"cost.py", "group_login.py"}
FIRST_PORT, PORTS_PER_COMMAND = 30000, 120


@pytest.mark.parametrize("name", COMMANDS)
def test_script_succeeds(name: str, tmp_path: Path) -> None:
    script, *options = (word.format(program=PROGRAM) for word in COMMANDS[name].split())
    port = FIRST_PORT + list(COMMANDS).index(name) * PORTS_PER_COMMAND
    environment = os.environ | {"TESSERA_BIN": str(PROGRAM), "TESSERA_BENCH": str(PROGRAM.with_name("tessera-bench"))}
    environment |= {"TESSERA_BENCH_USERS": "8"}
    if script == "tokens.sh":
        environment |= {"FILE": "20", "ALL": "60", "LOAD_SECONDS": "1", "IDLE_SECONDS": "0", "PORT": str(port)}
        run(HERE / script, cwd=tmp_path, env=environment)
    else:
        run(sys.executable, HERE / script, *options, f"--port={port}", cwd=tmp_path, env=environment)


def test_every_script_has_a_command() -> None:
    scripts = {path.name for path in HERE.iterdir() if path.is_file() and path.read_bytes().startswith(b"#!")}
    assert scripts - EXCLUDED == {command.split()[0] for command in COMMANDS.values()}


def test_growth_has_every_listing_command() -> None:
    reference = (HERE.parent / "docs/reference/cli.md").read_text()
    listings = re.findall(r"^#+ `?tessera (.*\b(?:list|export|search|status|history|groups|plan))`?$", reference, re.MULTILINE)
    measured = growth.reading_commands() + growth.CHANGING
    assert "user list" in listings
    assert [name for name in listings if not any(command.startswith(name) for command in measured)] == []


def test_growth_has_every_admin_page() -> None:
    routes = (HERE.parent / "api/web/src/routes.rs").read_text()
    pages = set(re.findall(r'"/manage/([^"]*)", (?!Post)', routes))
    assert "users" in pages
    # The first is no admin page yet, and the others only confirm a command that is measured or concerns one token.
    pages -= {"login", "undo/review", "undo/purge"}
    measured = [page.partition("?")[0] for page in growth.PAGES.split()]
    patterns = [re.sub(r"\{\w+\}", "[^/]+", page) for page in pages]
    assert [pattern for pattern in patterns if not any(re.fullmatch(pattern, page) for page in measured)] == []


def test_training_needs_only_the_standard_library() -> None:
    run(sys.executable, "-E", "-S", HERE / "train.py", "--help")
