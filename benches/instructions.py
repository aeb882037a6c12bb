#!/usr/bin/env python3
"""Instructions of one node for a login, counted by valgrind, so that a busy machine changes little: instructions.py PROGRAM…

Threads that serve clients are the deciding path; replication, the log and the audit trail are the applying path. valgrind hides
the processor's SHA instructions, so hashes run in software and are counted apart.

Needs valgrind, programs with their symbols, and `cargo build --release -p tessera-benches`.
"""

import argparse
import json
import re
import subprocess
import tempfile
from collections import Counter
from pathlib import Path

from servers import answers, cluster, metric, running, wait_for

CLIENTS = 16
SECONDS = 15
# The generator enrols its tokens first, which must not be counted.
WARMUP_COMMITS = 400
HASHES = re.compile(r"sha1::|sha2::")


def own_costs(dump: Path) -> tuple[Counter[str], Counter[str]]:
    """Instructions in each function itself, and how often each was called, from a dump of callgrind."""
    costs, calls, function, called, is_call = Counter[str](), Counter[str](), "", "", False
    for line in dump.read_text().splitlines():
        if line.startswith("fn="):
            function = line[3:]
        elif line.startswith("cfn="):
            called = line[4:]
        elif line.startswith("calls="):
            calls[called] += int(line[6:].split()[0])
            is_call = True
        elif line[:1].isdigit():
            # The line behind a call has the cost of the function that was called.
            costs[function] += 0 if is_call else int(line.split()[1])
            is_call = False
    return costs, calls


def record(program: Path, folder: Path, port: int) -> None:
    """Leaves a dump of each thread in the folder."""
    with cluster(program, folder, port, 1) as node:
        config = json.loads((folder / "nodes/cluster.json").read_text())["nodes"][0]["config"]
    counting = ["--tool=callgrind", "--separate-threads=yes", "--compress-strings=no", "--compress-pos=no"]
    command = ["valgrind", *counting, f"--callgrind-out-file={folder / 'dump'}", program, "server", "--config", config]
    with running(command, folder / "valgrind.log") as valgrind:
        wait_for("the node", lambda: valgrind.poll() is not None or answers(f"{node.urls[0]}/readyz"))
        if valgrind.poll() is not None:
            raise RuntimeError((folder / "valgrind.log").read_text())
        with running(node.command(CLIENTS, 3600, f"--users={CLIENTS * 4}"), folder / "load.log"):
            wait_for("logins", lambda: metric(node.urls[0], "tessera_raft_commits_total") > WARMUP_COMMITS)
            subprocess.run(["callgrind_control", "--zero", str(valgrind.pid)], check=True, capture_output=True)
            try:
                valgrind.wait(SECONDS)
            except subprocess.TimeoutExpired:
                subprocess.run(["callgrind_control", "--dump", str(valgrind.pid)], check=True, capture_output=True)
        valgrind.kill()


def row(program: Path, folder: Path) -> str:
    paths, hashes, count = Counter[bool](), 0, 0
    for dump in folder.glob("dump.1-*"):
        costs, calls = own_costs(dump)
        hashing = sum(cost for function, cost in costs.items() if HASHES.search(function))
        paths[any("tessera_api::" in function for function in costs)] += costs.total() - hashing
        hashes += hashing
        count += sum(number for function, number in calls.items() if function.endswith("audit::Login::of"))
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
            record(program, folder, wish.port)
            print(row(program, folder), flush=True)


if __name__ == "__main__":
    main()
