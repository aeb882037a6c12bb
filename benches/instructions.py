#!/usr/bin/env python3
"""Count a node's instructions per login with valgrind, which is insensitive to machine load: instructions.py PROGRAM…

"Deciding" covers the threads that serve clients; "applying" covers replication, the log and the audit log. valgrind hides
the CPU's SHA extensions, so hashing runs in software and is reported separately.

Requires valgrind, binaries with symbols, and `cargo build --release -p tessera-benches`.
"""

import argparse
import re
import signal
import tempfile
import time
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from harness.process import Process, run
from harness.wait import wait_for
from servers import cluster

# Skip the load generator's initial token enrollment.
WARMUP_COMMITS_PER_CLIENT = 25
COMMITS = "tessera_raft_commits_total"
HASHES = re.compile(r"<?sha[12]::")


@dataclass
class Costs:
    """Instruction counts for one thread."""

    total: int = 0
    # Includes everything that the hash functions call.
    hashing: int = 0
    serves_clients: bool = False


def parse_dump(dump: Path) -> Costs:
    costs, function, called = Costs(), "", ""
    for line in dump.read_text().splitlines():
        if line.startswith("fn="):
            function = line[3:]
            costs.serves_clients |= "tessera_api" in function
        elif line.startswith("cfn="):
            called = line[4:]
        elif line[:1].isdigit():
            # The line after a call record holds the callee's inclusive cost.
            if not called:
                costs.total += int(line.split()[1])
            elif HASHES.match(called) and not HASHES.match(function):
                costs.hashing += int(line.split()[1])
            called = ""
    return costs


@contextmanager
def paused(load: Process) -> Iterator[None]:
    load.send_signal(signal.SIGSTOP)
    try:
        # Let in-flight logins finish.
        time.sleep(1)
        yield
    finally:
        load.send_signal(signal.SIGCONT)


def record(program: Path, directory: Path, port: int, clients: int, seconds: int) -> int:
    """Write a callgrind dump per thread to the directory, and return the number of logins that the dumps cover."""
    callgrind_options = ["--tool=callgrind", "--separate-threads=yes", "--compress-strings=no", "--compress-pos=no"]
    # Without fair scheduling, a thread spinning on one of sled's locks can starve the lock holder for minutes.
    callgrind_options.append("--fair-sched=yes")
    with cluster(program, directory, port, 1) as target:
        target.stop()
        (node,) = target.nodes
        node.start("valgrind", *callgrind_options, f"--callgrind-out-file={directory / 'dump'}")
        with Process(*target.command(clients, 3600, f"--users={clients * 4}"), log=directory / "load.log") as load:
            wait_for("logins", lambda: node.client().metric(COMMITS) > clients * WARMUP_COMMITS_PER_CLIENT)
            # Read the metrics outside the measured interval.
            with paused(load):
                before = node.client().metric(COMMITS)
                run("callgrind_control", "--zero", node.process.pid)
            time.sleep(seconds)
            with paused(load):
                run("callgrind_control", "--dump", node.process.pid)
                return round(node.client().metric(COMMITS) - before)


def table_row(program: Path, directory: Path, count: int) -> str:
    paths, hashes = Counter[bool](), 0
    for dump in directory.glob("dump.1-*"):
        costs = parse_dump(dump)
        paths[costs.serves_clients] += costs.total - costs.hashing
        hashes += costs.hashing
    if not (count and paths[True] and paths[False]):
        raise RuntimeError(f"the dumps of {program} lack logins or symbols")
    figures = [paths[True], paths[False], paths.total(), hashes]
    return f"| {program.name} | {count:,} | " + " | ".join(f"{round(figure / count, -2):,.0f}" for figure in figures) + " |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=Path, nargs="+")
    parser.add_argument("--keep", type=Path, help="keep the dumps in this directory, for callgrind_annotate")
    parser.add_argument("--clients", type=int, default=16)
    parser.add_argument("--seconds", type=int, default=15)
    parser.add_argument("--port", type=int, default=28500)
    args = parser.parse_args()
    print("| | logins | deciding | applying | total | software hashing |\n|---|---|---|---|---|---|")
    for program in args.programs:
        with tempfile.TemporaryDirectory() as temporary:
            directory = (args.keep or Path(temporary)) / program.name
            directory.mkdir(parents=True)
            print(table_row(program, directory, record(program, directory, args.port, args.clients, args.seconds)), flush=True)


if __name__ == "__main__":
    main()
