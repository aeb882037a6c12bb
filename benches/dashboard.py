#!/usr/bin/env python3
"""Measure the dashboard and the filtered user list on a cluster with many tokens and audit rows.

Requests alternate with those for a plain page, which shows the cost of the session and the layout. Every token has its own
user, and the audit rows come from real logins. Requires `cargo build --release -p tessera -p tessera-benches`.
"""

import argparse
import tempfile
import time
import urllib.request
from pathlib import Path
from statistics import median, quantiles

from servers import RELEASE, BenchCluster, cluster
from sizes import fill

BASELINE = "plain page"
# Each page's path, and text that it must contain. With `wait=true`, the dashboard leaves no card for later.
PAGES = {
    BASELINE: ("/manage/messages", "Messages"),
    "dashboard, 24 hours": ("/manage/?wait=true", "realm=owners&amp;status=enrolled"),
    "dashboard, 30 days": ("/manage/?wait=true&period=30d", "Show as table"),
    "users, enrolled": ("/manage/users?realm=owners&status=enrolled", "/manage/users/owners/user"),
    "users, enrolled, with a search": ("/manage/users?status=enrolled&q=ser7", "/manage/users/owners/user7"),
}


def add_logins(nodes: BenchCluster, count: int, seconds: int) -> int:
    """Send at least `count` logins, a fifth of which are rejected. Return the number sent."""
    sent = 0
    while sent < count:
        sent += nodes.load(64, seconds, "--mode=mixed", "--warmup=0", "--users=64")["good"]
    return sent


def milliseconds(url: str, cookie: str, expected: str) -> float:
    start = time.monotonic()
    with urllib.request.urlopen(urllib.request.Request(url, headers={"Cookie": cookie})) as reply:
        page = reply.read().decode()
    elapsed = time.monotonic() - start
    if expected not in page or "data-pending" in page:
        raise RuntimeError(f"{url} returned an incomplete page")
    return elapsed * 1000


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--tokens", type=int, default=100_000)
    parser.add_argument("--audit-rows", type=int, default=1_000_000)
    parser.add_argument("--program", type=Path, default=RELEASE / "tessera")
    parser.add_argument("--rounds", type=int, default=40)
    parser.add_argument("--seconds", type=int, default=10, help="duration of each run that fills the audit log")
    parser.add_argument("--port", type=int, default=28700, help="first port of a range of 20")
    args = parser.parse_args()
    samples: dict[str, list[float]] = {name: [] for name in PAGES}
    with tempfile.TemporaryDirectory() as directory, cluster(args.program, Path(directory), args.port) as nodes:
        fill(nodes, args.tokens)
        logins = add_logins(nodes, args.audit_rows, args.seconds)
        cookie = "; ".join(map("=".join, nodes.administrator().cookies.items()))
        for _ in range(1 + args.rounds):
            for name, (path, expected) in PAGES.items():
                samples[name].append(milliseconds(nodes.urls[0] + path, cookie, expected))
    baseline = median(samples[BASELINE][1:])
    print(f"{args.tokens:,} tokens, {logins:,} logins\n")
    print("| page | first request | median | p95 | median relative to the plain page |\n|---|---|---|---|---|")
    for name, (first, *rest) in samples.items():
        p95 = quantiles(rest, n=20)[-1]
        print(f"| {name} | {first:.0f} ms | {median(rest):.1f} ms | {p95:.1f} ms | {median(rest) / baseline:.1f} |")


if __name__ == "__main__":
    main()
