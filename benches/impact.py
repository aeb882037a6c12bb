#!/usr/bin/env python3
"""Measure how long the impact of a draft takes, and fail if it exceeds two seconds.

The audit rows come from real logins of all users, who are in a passwd file. The times include starting the CLI and signing in.
Requires `cargo build --release -p tessera -p tessera-benches`.
"""

import argparse
import sys
import tempfile
import time
from pathlib import Path
from statistics import median

from servers import RELEASE, BenchCluster, cluster

# Each draft affects every user.
DRAFTS = {
    "policy": "policy set draft --scope=authentication --action=otppin=password --realm=bench",
    "application": "app add wiki --type=api --address=127.0.0.1 --realm=bench --methods=totp",
    "realm": "realm delete bench",
}


def milliseconds(node: BenchCluster, command: str, users: int) -> float:
    start = time.monotonic()
    impact = node.json(*command.split(), "--dry-run")["impact"]
    elapsed = time.monotonic() - start
    if not impact["complete"] or sum(len(group["users"]) for group in impact["groups"]) != users:
        raise RuntimeError(f"`{command}` did not name all users: {impact['summary']} {impact['notes']}")
    return elapsed * 1000


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--users", type=int, default=5000)
    parser.add_argument("--audit-rows", type=int, default=1_000_000)
    parser.add_argument("--program", type=Path, default=RELEASE / "tessera")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=20, help="duration of each run that fills the audit log")
    parser.add_argument("--limit", type=float, default=2000, metavar="MS", help="fail if a draft takes longer")
    parser.add_argument("--port", type=int, default=28900, help="first port of a range of 20")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory, cluster(args.program, Path(directory), args.port, 1) as node:
        logins = 0
        while logins < args.audit_rows:
            logins += node.load(min(256, args.users), args.seconds, "--warmup=0", f"--users={args.users}")["good"]
        samples = {
            name: [milliseconds(node, command, args.users) for _ in range(args.rounds)] for name, command in DRAFTS.items()
        }
    print(f"{args.users:,} users, {logins:,} logins\n\n| draft | first | median | slowest |\n|---|---|---|---|")
    for name, times in samples.items():
        print(f"| {name} | {times[0]:.0f} ms | {median(times):.0f} ms | {max(times):.0f} ms |")
    if any(max(times) > args.limit for times in samples.values()):
        sys.exit(f"a draft took more than {args.limit} ms")


if __name__ == "__main__":
    main()
