#!/usr/bin/env python3
"""Time one command that returns unassigned tokens to their owners on three nodes, then check every owner's logins.

Requires `cargo build --release -p tessera`.
"""

import argparse
import json
import tempfile
import urllib.parse
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from servers import RELEASE, Cluster, cluster
from sizes import seconds

# RFC 4226, appendix D.
SEED, OTPS = b"12345678901234567890".hex(), ("755224", "287082")


def enroll(nodes: Cluster, count: int) -> None:
    """Give each of `count` users a token with its own PIN."""
    users, tokens, owners = (nodes.directory / name for name in ("users", "tokens.csv", "owners.csv"))
    users.write_text("".join(f"user{number}:*:{number}:1::/:/\n" for number in range(count)))
    tokens.write_text("".join(f"T{number:07},{SEED},hotp\n" for number in range(count)))
    owners.write_text("".join(f"T{number:07},user{number},pin{number}\n" for number in range(count)))
    nodes.run("resolver", "add-passwd", "owners", users)
    nodes.run("realm", "set", "owners", "--resolver=owners")
    nodes.run("token", "import", tokens, "--format=oathcsv", "--realm=owners")
    nodes.run("token", "assign", "--file", owners, "--realm=owners")
    # A limit makes the restore look up every owner.
    nodes.run("policy", "set", "limit", "--scope=enrollment", "--action=maxtoken=2", "--realm=owners")


def accepted_logins(nodes: Cluster, count: int, otp: str) -> int:
    def log_in(number: int) -> bool:
        form = urllib.parse.urlencode({"user": f"user{number}", "realm": "owners", "pass": f"pin{number}{otp}"})
        with urllib.request.urlopen(f"{nodes.urls[number % 3]}/validate/check", form.encode()) as reply:
            return bool(json.load(reply)["result"]["value"])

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
        mistake = seconds(lambda: nodes.run("token", "unassign", "--realm=owners", "--yes"))
        operation = json.loads(nodes.run("undo", "list", "--json"))["operations"][0]["id"]
        restore = seconds(lambda: nodes.run("undo", "restore", operation))
        replayed, after = (accepted_logins(nodes, args.tokens, otp) for otp in OTPS)
    print(f"{args.tokens:,} tokens: unassigned in {mistake:.1f} s, restored in {restore:.1f} s")
    print(f"accepted: {before:,} logins before, {replayed:,} replays, {after:,} logins after")
    if (before, replayed, after) != (args.tokens, 0, args.tokens):
        raise SystemExit("unexpected login results")


if __name__ == "__main__":
    main()
