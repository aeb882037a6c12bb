#!/usr/bin/env python3
"""Runs three nodes under the load that `deploy/dist/build` optimises the server for.

Code that never runs here is compiled for size, so besides logins the load has an import, lists, a snapshot and a restart.
Needs `cargo build --release -p tessera-benches`, or the load generator's path in TESSERA_BENCH.
"""

import argparse
import tempfile
from pathlib import Path

from servers import cluster
from sizes import LISTS, fill, list_seconds, snapshot


def train(program: Path, folder: Path, port: int, tokens: int, seconds: int) -> None:
    """Each process writes its counters when it ends."""
    radius = port + 20
    place = (program, folder, port, 3, f"--radius-port={radius}")
    with cluster(*place) as nodes:
        fill(nodes, tokens)
        snapshot(nodes)
    with cluster(*place) as nodes:
        for query in LISTS.values():
            list_seconds(nodes, query)
        nodes.load(64, 2 * seconds)
        nodes.load(64, seconds, "--mode=mixed")
        nodes.load(64, seconds, *(f"--radius=127.0.0.1:{radius + node}" for node in range(3)))
        nodes.load(1, seconds)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path)
    parser.add_argument("--port", type=int, default=28700, help="the first of forty")
    parser.add_argument("--tokens", type=int, default=10_000)
    parser.add_argument("--seconds", type=int, default=5, help="of each kind of login")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        train(args.program.resolve(), Path(folder), args.port, args.tokens, args.seconds)


if __name__ == "__main__":
    main()
