#!/usr/bin/env python3
"""Run a three-node cluster under the training load for the profile-guided build in `deploy/dist/build`.

Code that never runs here is optimised for size, so the load covers an import, listings, a snapshot and a restart as well as
logins. Requires `cargo build --release -p tessera-benches`, or the load generator's path in TESSERA_BENCH.
"""

import argparse
import tempfile
from pathlib import Path

from servers import cluster
from sizes import LISTS, fill, list_seconds, snapshot


def train(program: Path, directory: Path, port: int, tokens: int, seconds: int) -> None:
    """Run the training load. Each process writes its profile counters on exit."""
    radius = port + 20
    cluster_args = (program, directory, port, 3, f"--radius-port={radius}")
    with cluster(*cluster_args) as nodes:
        fill(nodes, tokens)
        snapshot(nodes)
    with cluster(*cluster_args) as nodes:
        for query in LISTS.values():
            list_seconds(nodes, query)
        nodes.load(64, 2 * seconds)
        nodes.load(64, seconds, "--mode=mixed")
        nodes.load(64, seconds, *(f"--radius=127.0.0.1:{radius + node}" for node in range(3)))
        nodes.load(1, seconds)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path)
    parser.add_argument("--port", type=int, default=28700, help="first port of a range of 40")
    parser.add_argument("--tokens", type=int, default=10_000)
    parser.add_argument("--seconds", type=int, default=5, help="duration of each kind of login load")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        train(args.program.resolve(), Path(directory), args.port, args.tokens, args.seconds)


if __name__ == "__main__":
    main()
