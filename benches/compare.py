#!/usr/bin/env python3
"""Compare the login throughput of a three-node cluster with other servers on this machine.

Runs are interleaved; the report shows medians and per-round ratios. Requires an idle machine and
`cargo build --release -p tessera -p tessera-benches`.
"""

import argparse
import random
import tempfile
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path
from statistics import median
from typing import Any

from servers import RELEASE, Server, cluster, etcd, ratio, three_sites, yes_server


@dataclass
class Candidate:
    name: str
    server: Server
    options: list[str] = field(default_factory=list)


def parse_args() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", type=Path, default=RELEASE / "tessera")
    parser.add_argument("--before", type=Path, action="append", default=[], help="another tessera binary to compare with")
    parser.add_argument("--etcd", type=Path, help="path to the etcd binary")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--round-trip", type=int, default=0, metavar="MS", help="delay between any two nodes")
    mode.add_argument("--all", action="store_true", help="also measure wrong OTPs, RADIUS, one node and a no-op server")
    parser.add_argument("--clients", type=int, nargs="+", default=[1, 64, 256])
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=5)
    parser.add_argument("--plot", type=Path, metavar="PNG", help="also plot throughput against latency; needs matplotlib")
    parser.add_argument("--port", type=int, default=28000, help="first port of a range of a few hundred")
    return parser.parse_args()


def start(args: argparse.Namespace, servers: ExitStack) -> list[Candidate]:
    directory = Path(servers.enter_context(tempfile.TemporaryDirectory()))
    ports = iter(range(args.port, 65536, 20))
    radius = next(ports)

    def nodes(program: Path, name: str, *extra: str) -> Server:
        if args.round_trip:
            return servers.enter_context(three_sites(program, directory / name, next(ports), args.round_trip))
        return servers.enter_context(cluster(program, directory / name, next(ports), 3, *extra))

    ours = nodes(args.program, "ours", f"--radius-port={radius}")
    candidates = [Candidate("Tessera logins", ours)]
    candidates += [Candidate(program.name, nodes(program, str(number))) for number, program in enumerate(args.before)]
    if args.etcd:
        members = etcd(args.etcd, directory / "etcd", next(ports), args.round_trip)
        candidates.append(Candidate("etcd puts", servers.enter_context(members)))
    if args.all:
        candidates += [
            Candidate("wrong OTPs", ours, ["--mode=wrong"]),
            Candidate("RADIUS", ours, [f"--radius=127.0.0.1:{radius + node}" for node in range(3)]),
            Candidate("one node", servers.enter_context(cluster(args.program, directory / "one", next(ports), 1))),
            Candidate("HTTP only", servers.enter_context(yes_server(directory, next(ports)))),
        ]
    return candidates


def run_interleaved(candidates: list[Candidate], clients: int, args: argparse.Namespace) -> list[list[dict[str, Any]]]:
    """Return each candidate's runs. The order is shuffled every round, because a run is affected by the one before it."""
    results: list[list[dict[str, Any]]] = [[] for _ in candidates]
    for _ in range(args.rounds):
        for candidate, runs in random.sample(list(zip(candidates, results, strict=True)), len(candidates)):
            runs.append(candidate.server.load(clients, args.seconds, *candidate.options))
    return results


def table_row(name: str, clients: int, runs: list[dict[str, Any]], ours: list[dict[str, Any]]) -> str:
    p50, p99 = (median(run["latency_us"][part] for run in runs) / 1000 for part in ("p50", "p99"))
    ratios = [ratio(our["throughput"], run["throughput"]) for our, run in zip(ours, runs, strict=True)]
    relative = "" if runs is ours else f"{median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"
    errors = sum(run["errors"] for run in runs)
    rate = f"{median(run['throughput'] for run in runs):,.0f}" + (f" ({errors} errors)" if errors else "")
    return f"| {clients} | {name} | {rate} | {p50:.2f} ms | {p99:.1f} ms | {relative} |"


def main() -> None:
    args = parse_args()
    if args.plot:
        from plot import plot  # Only this option needs matplotlib.
    curves: dict[str, dict[int, list[dict[str, Any]]]] = {}
    with ExitStack() as servers:
        candidates = start(args, servers)
        print("| clients | | per second | p50 | p99 | Tessera logins / this row |\n|---|---|---|---|---|---|")
        for clients in args.clients:
            results = run_interleaved(candidates, clients, args)
            for candidate, runs in zip(candidates, results, strict=True):
                print(table_row(candidate.name, clients, runs, results[0]), flush=True)
                curves.setdefault(candidate.name, {})[clients] = runs
    if args.plot:
        plot(curves, args.plot)


if __name__ == "__main__":
    main()
