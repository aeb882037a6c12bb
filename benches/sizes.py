#!/usr/bin/env python3
"""How three nodes grow with their tokens: start, memory, snapshot, list and login at several sizes, in one table.

Every token has an owner and a realm. Logins are measured in turns with a cluster that has only the load generator's tokens.
Needs `cargo build --release -p tessera -p tessera-benches`, and 5 GB of memory for a million tokens.
"""

import argparse
import hashlib
import re
import tempfile
import time
import urllib.request
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from statistics import median

from servers import RELEASE, Cluster, Server, cluster, metric

ROUNDS = 5
CLIENTS = 64
SECONDS = 4
LISTS = {"a page of all tokens": "page=1&pagesize=15", "the tokens of a user": "user=user7@owners"}


def seconds(work: Callable[[], object]) -> float:
    begin = time.monotonic()
    work()
    return time.monotonic() - begin


def fill(nodes: Cluster, size: int) -> float:
    """Returns the seconds of the import."""
    users, tokens = nodes.folder / "users", nodes.folder / "tokens.csv"
    users.write_text("".join(f"user{number}:*:{number}:1::/:/\n" for number in range(size)))
    rows = (f"T{number:07},{hashlib.sha1(b'%d' % number).hexdigest()},hotp,user{number}\n" for number in range(size))
    tokens.write_text("serial,key,type,user\n" + "".join(rows))
    nodes.run("resolver", "add-passwd", "owners", users)
    nodes.run("realm", "set", "owners", "--resolver=owners")
    return seconds(lambda: nodes.run("token", "import", tokens, "--format=oathcsv", "--realm=owners"))


def snapshot(nodes: Cluster) -> float:
    """Seconds of the slowest node, when all make one at once."""
    nodes.run("cluster", "snapshot")
    return max(metric(url, "tessera_raft_snapshot_last_seconds") for url in nodes.urls)


def mebibytes(nodes: Server) -> float:
    resident = (re.findall(r"VmRSS:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[0] for pid in nodes.pids)
    return max(map(int, resident)) / 1024


def list_seconds(nodes: Cluster, query: str) -> float:
    name = hashlib.sha1(query.encode()).hexdigest()
    key = nodes.run("admin", "api-key", "create", name, "--scope=admin").strip()
    request = urllib.request.Request(f"{nodes.urls[0]}/admin/show?{query}", headers={"Authorization": f"Bearer {key}"})

    def ask() -> None:
        with urllib.request.urlopen(request) as reply:
            if b"T0000007" not in reply.read():
                raise RuntimeError(f"{query} has not found the token")

    return median(seconds(ask) for _ in range(21))


def column(size: int, folder: Path, port: int, empty: Cluster) -> dict[str, str]:
    with cluster(empty.program, folder, port) as nodes:
        cells = {"import from one file": f"{fill(nodes, size):.1f} s"}
        cells["snapshot"] = f"{snapshot(nodes):.2f} s"
    with ExitStack() as running:
        begin = time.monotonic()
        nodes = running.enter_context(cluster(empty.program, folder, port))
        cells["start of all three"] = f"{time.monotonic() - begin:.1f} s"
        cells["memory of a node then"] = f"{mebibytes(nodes):.0f} MiB"
        rounds = [[one.load(CLIENTS, SECONDS)["throughput"] for one in (nodes, empty)] for _ in range(ROUNDS)]
        cells["logins per second"] = f"{median(ours for ours, _ in rounds):,.0f}"
        cells["of those without these tokens"] = f"{median(ours / theirs for ours, theirs in rounds):.2f}"
        for name, query in LISTS.items():
            cells[name] = f"{list_seconds(nodes, query) * 1000:.1f} ms"
    return cells


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("sizes", type=int, nargs="*", default=[1_000, 100_000, 1_000_000])
    parser.add_argument("--program", type=Path, default=RELEASE / "tessera")
    parser.add_argument("--port", type=int, default=28600, help="the first of forty")
    wish = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, cluster(wish.program, Path(folder, "empty"), wish.port) as empty:
        columns = [column(size, Path(folder, str(size)), wish.port + 20, empty) for size in wish.sizes]
    print("| tokens | " + " | ".join(f"{size:,}" for size in wish.sizes) + " |\n|---" + "|---" * len(columns) + "|")
    for name in columns[0]:
        print(f"| {name} | " + " | ".join(cells[name] for cells in columns) + " |")


if __name__ == "__main__":
    main()
