#!/usr/bin/env python3
"""Logins at three nodes, in turns with other servers on the same machine: medians, and the ratios of each round.

Needs `cargo build --release -p tessera -p tessera-benches`, and a machine that does nothing else.
"""

import argparse
import random
import tempfile
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path
from statistics import median
from typing import Any

from servers import RELEASE, Server, cluster, etcd, yes_server


@dataclass
class Contestant:
    name: str
    server: Server
    options: list[str] = field(default_factory=list)


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", type=Path, default=RELEASE / "tessera")
    parser.add_argument("--before", type=Path, action="append", default=[], help="another version of tessera")
    parser.add_argument("--etcd", type=Path, help="the program etcd")
    parser.add_argument("--all", action="store_true", help="also wrong OTPs, RADIUS, one node, and a server that does nothing")
    parser.add_argument("--clients", type=int, nargs="+", default=[1, 64, 256])
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=5)
    parser.add_argument("--port", type=int, default=28000, help="the first of some hundred")
    return parser.parse_args()


def start(wish: argparse.Namespace, servers: ExitStack) -> list[Contestant]:
    folder = Path(servers.enter_context(tempfile.TemporaryDirectory()))
    ports = iter(range(wish.port, 65536, 20))
    radius = next(ports)
    ours = servers.enter_context(cluster(wish.program, folder / "ours", next(ports), 3, f"--radius-port={radius}"))
    contestants = [Contestant("three nodes", ours)]
    for number, program in enumerate(wish.before):
        contestants.append(Contestant(program.name, servers.enter_context(cluster(program, folder / str(number), next(ports)))))
    if wish.etcd:
        contestants.append(Contestant("puts at etcd", servers.enter_context(etcd(wish.etcd, folder / "etcd", next(ports)))))
    if wish.all:
        contestants += [
            Contestant("wrong OTPs", ours, ["--mode=wrong"]),
            Contestant("by RADIUS", ours, [f"--radius=127.0.0.1:{radius + node}" for node in range(3)]),
            Contestant("one node", servers.enter_context(cluster(wish.program, folder / "one", next(ports), 1))),
            Contestant("HTTP alone", servers.enter_context(yes_server(folder, next(ports)))),
        ]
    return contestants


def in_turns(contestants: list[Contestant], clients: int, wish: argparse.Namespace) -> list[list[dict[str, Any]]]:
    """The runs of each contestant. Every round has another order, because a run is slower or faster by what came before it."""
    results: list[list[dict[str, Any]]] = [[] for _ in contestants]
    for _ in range(wish.rounds):
        for one, runs in random.sample(list(zip(contestants, results, strict=True)), len(contestants)):
            runs.append(one.server.load(clients, wish.seconds, *one.options))
    return results


def row(name: str, clients: int, runs: list[dict[str, Any]], ours: list[dict[str, Any]]) -> str:
    p50, p99 = (median(run["latency_us"][part] for run in runs) / 1000 for part in ("p50", "p99"))
    ratios = [our["throughput"] / run["throughput"] for our, run in zip(ours, runs, strict=True)]
    ratio = "" if runs is ours else f"{median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"
    errors = sum(run["errors"] for run in runs)
    rate = f"{median(run['throughput'] for run in runs):,.0f}" + (f" ({errors} errors)" if errors else "")
    return f"| {clients} | {name} | {rate} | {p50:.2f} ms | {p99:.1f} ms | {ratio} |"


def main() -> None:
    wish = arguments()
    with ExitStack() as servers:
        contestants = start(wish, servers)
        print("| clients | | per second | p50 | p99 | three nodes to this |\n|---|---|---|---|---|---|")
        for clients in wish.clients:
            results = in_turns(contestants, clients, wish)
            for one, runs in zip(contestants, results, strict=True):
                print(row(one.name, clients, runs, results[0]), flush=True)


if __name__ == "__main__":
    main()
