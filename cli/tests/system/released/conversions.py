"""Interrupts and repeats the conversions of stored data, with the switches of a debug build."""

import re
import shutil
import signal
import tempfile
from pathlib import Path

import pytest

from harness.wait import wait_for

# In the order of core/src/upgrade.rs. Every release lacks the last one.
CONVERSIONS = """
    url-passwords connections token-realms key-counters resolver-links owner-logins admin-tokens passkey-standing pairings
    password-sign-in userservice administrators defaults callers exact-ids switches
""".split()
LOG_LINE = re.compile(r'converted stored data.*?\bconversion="?([\w-]+).*?\brecords=(\d+)')
WITH_AND_WITHOUT_CRASHES = [pytest.param(False, marks=pytest.mark.deploy), pytest.param(True, marks=pytest.mark.long)]


def logged(nodes):
    """Returns the name and the number of written records for each conversion that the nodes have run since their start."""
    return [(name, int(records)) for node in nodes for name, records in LOG_LINE.findall(node.process.output())]


def start(cluster, **switches):
    """Starts the nodes, and waits until they are ready and have run the last conversion. Returns `logged`."""
    for node in cluster.nodes:
        node.spawn(**switches)
    cluster.wait_until_ready()
    wait_for("the last conversion", lambda: CONVERSIONS[-1] in dict(logged(cluster.nodes)))
    return logged(cluster.nodes)


def kill(cluster):
    for node in cluster.nodes:
        node.kill()


def find_pending(cluster):
    """Returns the conversions that the data lacks. It runs them to find out, and then puts the data back."""
    with tempfile.TemporaryDirectory() as scratch:
        copies = {node.directory / "data": Path(scratch, node.directory.name) for node in cluster.nodes}
        for data, copy in copies.items():
            shutil.copytree(data, copy)
        names = dict(start(cluster)).keys()
        kill(cluster)
        for data, copy in copies.items():
            shutil.rmtree(data)
            shutil.move(copy, data)
    assert names <= set(CONVERSIONS), f"add {names - set(CONVERSIONS)} to CONVERSIONS"
    return [name for name in CONVERSIONS if name in names]


def crash_in(cluster, name):
    """Starts the nodes, waits until one aborts during the conversion, and kills the others."""

    def exit_codes():
        codes = {node.process.poll() for node in cluster.nodes} - {None}
        later = CONVERSIONS[CONVERSIONS.index(name) + 1 :]
        assert not dict(logged(cluster.nodes)).keys() & later, f"the nodes have gone past {name}"
        return codes

    for node in cluster.nodes:
        node.spawn(TESSERA_TEST_ABORT_IN_CONVERSION=name)
    assert wait_for(f"a node to abort in {name}", exit_codes) == {-signal.SIGABRT}
    kill(cluster)


def crash_in_each(cluster):
    """Crashes in each pending conversion in turn, and returns their names. The nodes are stopped before and afterwards."""
    names = find_pending(cluster)
    for name in names:
        crash_in(cluster, name)
    return names


def check_nothing_is_left(cluster):
    """Starts the stopped nodes so that they run every conversion again, and checks that none writes anything."""
    start(cluster, TESSERA_TEST_REPEAT_CONVERSIONS="1")
    cluster.stop()
    assert set(logged(cluster.nodes)) == {(name, 0) for name in CONVERSIONS}, logged(cluster.nodes)
