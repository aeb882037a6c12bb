#!/usr/bin/env python3
"""Time one command that returns unassigned tokens to their owners on three nodes, then check every owner's logins.

Requires `cargo build --release -p tessera`.
"""

import argparse
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness.otp import SEED, hotp
from servers import RELEASE, BenchCluster, cluster
from sizes import seconds

OTPS = hotp(SEED, 0), hotp(SEED, 1)


def enroll(nodes: BenchCluster, count: int) -> None:
    """Give each of `count` users a token with its own PIN."""
    users, tokens, owners = (nodes.directory / name for name in ("users", "tokens.csv", "owners.csv"))
    users.write_text("".join(f"user{number}:*:{number}:1::/:/\n" for number in range(count)))
    tokens.write_text("".join(f"T{number:07},{SEED},hotp\n" for number in range(count)))
    owners.write_text("".join(f"T{number:07},user{number},pin{number}\n" for number in range(count)))
    nodes.tessera("resolver", "add-passwd", "owners", users)
    nodes.tessera("realm", "set", "owners", "--resolver=owners")
    nodes.tessera("token", "import", tokens, "--format=oathcsv", "--realm=owners")
    nodes.tessera("token", "assign", "--file", owners, "--realm=owners")
    # A limit makes the restore look up every owner.
    nodes.tessera("policy", "set", "limit", "--scope=enrollment", "--action=maxtoken=2", "--realm=owners")


def accepted_logins(nodes: BenchCluster, count: int, otp: str) -> int:
    def log_in(number: int) -> bool:
        form = {"user": f"user{number}", "realm": "owners", "pass": f"pin{number}{otp}"}
        return nodes.nodes[number % 3].client().accepted(**form)

    with ThreadPoolExecutor(16) as pool:
        return sum(pool.map(log_in, range(count)))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--tokens", type=int, default=8000)
    parser.add_argument("--program", type=Path, default=RELEASE / "tessera")
    parser.add_argument("--port", type=int, default=28860, help="first port of a range of 20")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory, cluster(args.program, Path(directory), args.port) as nodes:
        enroll(nodes, args.tokens)
        before = accepted_logins(nodes, args.tokens, OTPS[0])
        mistake = seconds(lambda: nodes.tessera("token", "unassign", "--realm=owners", "--yes"))
        operation = nodes.json("undo", "list")["operations"][0]["id"]
        restore = seconds(lambda: nodes.tessera("undo", "restore", operation))
        replayed, after = (accepted_logins(nodes, args.tokens, otp) for otp in OTPS)
    print(f"{args.tokens:,} tokens: unassigned in {mistake:.1f} s, restored in {restore:.1f} s")
    print(f"accepted: {before:,} logins before, {replayed:,} replays, {after:,} logins after")
    if (before, replayed, after) != (args.tokens, 0, args.tokens):
        raise SystemExit("unexpected login results")


if __name__ == "__main__":
    main()
