"""Compares Tessera with a live LinOTP 2.11.1 on generated sites: alone, and side by side as the manual describes."""

import os
import shlex

import pytest

from harness.manual import block
from linotp_sites.comparison import Caller, losses, migrated, unannounced
from linotp_sites.generator import Site
from linotp_sites.live import linotp
from linotp_sites.surroundings import surroundings

pytestmark = pytest.mark.soak
FIRST_SEED, SITES = int(os.environ.get("TESSERA_SITE_SEED", "1")), int(os.environ.get("TESSERA_SITES", "20"))
LOGINS = 60


@pytest.fixture(scope="module")
def stores(directory):
    with surroundings(directory):
        yield directory


def run_step(cluster, name, old_url=""):
    """Runs the first command of a step in the manual."""
    command = block("get-started/migrate.md", name).replace("\\\n", "").splitlines()[0]
    cluster.tessera(*shlex.split(command.replace("https://old.example.com", old_url))[1:])


def replayed(caller, steps):
    """Describes the steps whose code works again. A user who gets in with any text proves nothing."""
    again = [step for step in steps if caller.verdict(step) == "accept"]
    return [step["what"] for step in again if caller.verdict(step | {"params": step["params"] | {"pass": "x"}}) != "accept"]


def test_an_untouched_installation_has_no_losses(tmp_path):
    with linotp(tmp_path) as old, migrated(old.configuration) as (_, findings):
        assert losses(findings) == []


@pytest.mark.parametrize("seed", range(FIRST_SEED, FIRST_SEED + SITES))
def test_generated_site(seed, tmp_path, stores):
    with linotp(tmp_path) as old:
        site = Site(seed, old.administrator, stores)
        print(*site.policies, sep="\n")
        alone, side_by_side = site.logins(LOGINS), site.logins(LOGINS)
        with migrated(old.configuration) as (cluster, findings):
            # These tests fail many logins from few addresses.
            cluster.tessera("config", "set", "protection.gateways", "0.0.0.0/0")
            old_server, new_server = Caller(old.url), Caller(cluster.url)
            for step in alone:
                step["linotp"] = [old_server.verdict(step)]
            assert unannounced(findings, alone, list(map(new_server.verdict, alone))) == []

            with old.changes_undone():
                for step in side_by_side:
                    step["linotp"] = [old_server.verdict(step)]
            run_step(cluster, "forward", old.url)
            verdicts = list(map(new_server.verdict, side_by_side))
            assert unannounced(findings, side_by_side, verdicts) == []

            used = [step for step, got in zip(side_by_side, verdicts, strict=True) if got == "accept" and step["is_one_time"]]
            print(f"{len(used)} codes were accepted side by side")
            assert replayed(new_server, used) == replayed(old_server, used) == []
            run_step(cluster, "switch")
            assert replayed(new_server, used) == []
