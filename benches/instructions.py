#!/usr/bin/env python3
"""Instructions of one node for a login, counted by valgrind, so that a busy machine changes little: instructions.py PROGRAM…

Threads that serve clients are the deciding path; replication, the log and the audit trail are the applying path. valgrind hides
the processor's SHA instructions, so hashes run in software and are counted apart.

Needs valgrind, programs with their symbols, and `cargo build --release -p tessera-benches`.
"""

import argparse
import json
import re
import signal
import subprocess
import tempfile
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from servers import answers, cluster, metric, running, wait_for

CLIENTS = 16
SECONDS = 15
# The generator enrols its tokens first, which must not be counted.
WARMUP_COMMITS = 400
COMMITS = "tessera_raft_commits_total"
HASHES = re.compile(r"<?sha[12]::")


@dataclass
class Costs:
    """Instructions of one thread."""

    total: int = 0
    # With all that the hashes call.
    hashing: int = 0
    serves_clients: bool = False


def costs_in(dump: Path) -> Costs:
    costs, function, called = Costs(), "", ""
    for line in dump.read_text().splitlines():
        if line.startswith("fn="):
            function = line[3:]
            costs.serves_clients |= "tessera_api::" in function
        elif line.startswith("cfn="):
            called = line[4:]
        elif line[:1].isdigit():
            # The line behind a call has the whole cost of the function that was called.
            if not called:
                costs.total += int(line.split()[1])
            elif HASHES.match(called) and not HASHES.match(function):
                costs.hashing += int(line.split()[1])
            called = ""
    return costs


@contextmanager
def at_rest(load: subprocess.Popen[bytes]) -> Iterator[None]:
    load.send_signal(signal.SIGSTOP)
    try:
        # Logins under way come to their end.
        time.sleep(1)
        yield
    finally:
        load.send_signal(signal.SIGCONT)


def order(valgrind: subprocess.Popen[bytes], what: str) -> None:
    subprocess.run(["callgrind_control", what, str(valgrind.pid)], check=True, capture_output=True)


def record(program: Path, folder: Path, port: int) -> int:
    """Leaves a dump of each thread in the folder, and returns the number of logins in them."""
    with cluster(program, folder, port, 1) as node:
        config = json.loads((folder / "nodes/cluster.json").read_text())["nodes"][0]["config"]
    counting = ["--tool=callgrind", "--separate-threads=yes", "--compress-strings=no", "--compress-pos=no"]
    # Without fair turns a thread at one of sled's spin locks may keep the holder from running for minutes.
    counting.append("--fair-sched=yes")
    command = ["valgrind", *counting, f"--callgrind-out-file={folder / 'dump'}", program, "server", "--config", config]
    with running(command, folder / "valgrind.log") as valgrind:
        wait_for("the node", lambda: valgrind.poll() is not None or answers(f"{node.urls[0]}/readyz"))
        if valgrind.poll() is not None:
            raise RuntimeError((folder / "valgrind.log").read_text())
        with running(node.command(CLIENTS, 3600, f"--users={CLIENTS * 4}"), folder / "load.log") as load:
            wait_for("logins", lambda: metric(node.urls[0], COMMITS) > WARMUP_COMMITS)
            # The metrics are read outside of what is counted.
            with at_rest(load):
                before = metric(node.urls[0], COMMITS)
                order(valgrind, "--zero")
            time.sleep(SECONDS)
            with at_rest(load):
                order(valgrind, "--dump")
                logins = round(metric(node.urls[0], COMMITS) - before)
        valgrind.kill()
    return logins


def row(program: Path, folder: Path, count: int) -> str:
    paths, hashes = Counter[bool](), 0
    for dump in folder.glob("dump.1-*"):
        costs = costs_in(dump)
        paths[costs.serves_clients] += costs.total - costs.hashing
        hashes += costs.hashing
    figures = [paths[True], paths[False], paths.total(), hashes]
    return f"| {program.name} | {count:,} | " + " | ".join(f"{round(figure / count, -2):,.0f}" for figure in figures) + " |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=Path, nargs="+")
    parser.add_argument("--keep", type=Path, help="a folder for the dumps, which callgrind_annotate reads")
    parser.add_argument("--port", type=int, default=28500)
    wish = parser.parse_args()
    print("| | logins | deciding | applying | together | hashes in software |\n|---|---|---|---|---|---|")
    for program in wish.programs:
        with tempfile.TemporaryDirectory() as temporary:
            folder = (wish.keep or Path(temporary)) / program.name
            folder.mkdir(parents=True)
            print(row(program, folder, record(program, folder, wish.port)), flush=True)


if __name__ == "__main__":
    main()
