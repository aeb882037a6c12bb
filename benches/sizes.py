#!/usr/bin/env python3
"""Measure how a three-node cluster scales with the number of tokens: startup, memory, snapshots, listing and logins.

Every token has an owner and a realm. Login runs are interleaved with those of a baseline cluster that has only the load
generator's tokens. Requires `cargo build --release -p tessera -p tessera-benches`, and 5 GB of memory for a million tokens.
"""

import argparse
import hashlib
import tempfile
import time
import urllib.request
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from statistics import median

from servers import RELEASE, BenchCluster, cluster, ratio

LISTS = {"a page of all tokens": "page=1&pagesize=15", "the tokens of a user": "user=user7@owners"}


def seconds(work: Callable[[], object]) -> float:
    start = time.monotonic()
    work()
    return time.monotonic() - start


def fill(nodes: BenchCluster, size: int) -> float:
    """Import `size` tokens, and return the duration of the import in seconds."""
    users, tokens = nodes.directory / "users", nodes.directory / "tokens.csv"
    users.write_text("".join(f"user{number}:*:{number}:1::/:/\n" for number in range(size)))
    rows = (f"T{number:07},{hashlib.sha1(b'%d' % number).hexdigest()},hotp,user{number}\n" for number in range(size))
    tokens.write_text("serial,key,type,user\n" + "".join(rows))
    nodes.tessera("resolver", "add-passwd", "owners", users)
    nodes.tessera("realm", "set", "owners", "--resolver=owners")
    return seconds(lambda: nodes.tessera("token", "import", tokens, "--format=oathcsv", "--realm=owners"))


def snapshot(nodes: BenchCluster) -> float:
    """Snapshot all nodes at once, and return the slowest node's duration in seconds."""
    nodes.tessera("cluster", "snapshot")
    return max(node.client().metric("tessera_raft_snapshot_last_seconds") for node in nodes.nodes)


def list_seconds(nodes: BenchCluster, query: str) -> float:
    name = hashlib.sha1(query.encode()).hexdigest()
    key = nodes.tessera("admin", "api-key", "create", name, "--scope=admin").strip()
    request = urllib.request.Request(f"{nodes.urls[0]}/admin/show?{query}", headers={"Authorization": f"Bearer {key}"})

    def fetch() -> None:
        with urllib.request.urlopen(request) as reply:
            if b"T0000007" not in reply.read():
                raise RuntimeError(f"{query} did not return the expected token")

    return median(seconds(fetch) for _ in range(21))


def column(size: int, directory: Path, port: int, baseline: BenchCluster, args: argparse.Namespace) -> dict[str, str]:
    with cluster(baseline.program, directory, port) as nodes:
        cells = {"import from one file": f"{fill(nodes, size):.1f} s"}
        cells["snapshot"] = f"{snapshot(nodes):.2f} s"
    with ExitStack() as running:
        start = time.monotonic()
        nodes = running.enter_context(cluster(baseline.program, directory, port))
        cells["start of all three"] = f"{time.monotonic() - start:.1f} s"
        cells["memory per node after the start"] = f"{max(nodes.resident_mib()):.0f} MiB"
        rounds = [[one.load(args.clients, args.seconds)["throughput"] for one in (nodes, baseline)] for _ in range(args.rounds)]
        cells["logins per second"] = f"{median(ours for ours, _ in rounds):,.0f}"
        cells["relative to a cluster without these tokens"] = f"{median(ratio(ours, theirs) for ours, theirs in rounds):.2f}"
        for name, query in LISTS.items():
            cells[name] = f"{list_seconds(nodes, query) * 1000:.1f} ms"
    return cells


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("sizes", type=int, nargs="*", default=[1_000, 100_000, 1_000_000])
    parser.add_argument("--program", type=Path, default=RELEASE / "tessera")
    parser.add_argument("--clients", type=int, default=64)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=4, help="duration of each login run")
    parser.add_argument("--port", type=int, default=28600, help="first port of a range of 40")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory, cluster(args.program, Path(directory, "empty"), args.port) as baseline:
        columns = [column(size, Path(directory, str(size)), args.port + 20, baseline, args) for size in args.sizes]
    print("| tokens | " + " | ".join(f"{size:,}" for size in args.sizes) + " |\n|---" + "|---" * len(columns) + "|")
    for name in columns[0]:
        print(f"| {name} | " + " | ".join(cells[name] for cells in columns) + " |")


if __name__ == "__main__":
    main()
