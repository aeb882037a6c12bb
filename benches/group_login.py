#!/usr/bin/env python3
"""Measure logins with a group condition in Samba domains of several sizes.

Fails if a median exceeds 100 ms in the first domain, or twice the first domain's in a later one.
Requires root, Samba's domain controller and `ldbadd`, and uses a private network namespace.
"""

import argparse
import json
import os
import sys
import tempfile
import time
import urllib.parse
import urllib.request
from pathlib import Path
from statistics import median

from harness.domain_controller import PASSWORD, dn_of
from harness.otp import hotps
from harness.process import run
from harness.wait import wait_for
from samba_domain import LOGINS, create, domain_controller
from servers import RELEASE, BenchCluster, cluster

CONDITIONS = {"group": "--owner=group:VPN", "memberOf": f"--owner=#memberOf == {dn_of('VPN')}"}


def milliseconds(node: BenchCluster, login: str, otp: str) -> float:
    password = PASSWORD if login == "member" else ""
    request = urllib.parse.urlencode({"user": login, "realm": "bench", "pass": password + otp}).encode()
    start = time.monotonic()
    with urllib.request.urlopen(f"{node.urls[0]}/validate/check", request, timeout=60) as reply:
        result = json.load(reply)["result"]
    elapsed = time.monotonic() - start
    if not result.get("value"):
        raise RuntimeError(f"{login} was rejected after {elapsed:.1f} s: {result}")
    return elapsed * 1000


def measure(node: BenchCluster, resolver: list[str], rounds: int) -> dict[str, float]:
    node.tessera("resolver", "add", "domain", "--no-test", *resolver)
    node.tessera("realm", "set", "bench", "--resolver=domain")
    # A policy finds its group in the roster, which can take longer to load than a request may.
    wait_for("the groups", lambda: "VPN" in node.attempt("user", "groups", "--realm=bench").stdout, timeout=300)
    otps = {}
    for login in LOGINS:
        seed = login.ljust(20).encode().hex()
        node.tessera("token", "init", f"--otpkey={seed}", f"--owner={login}", "--realm=bench")
        otps[login] = hotps(seed)
    medians = {}
    for name, condition in CONDITIONS.items():
        # Only members need the Windows password, so a wrong match in either direction rejects the login.
        node.tessera("policy", "set", "vpn", "--scope=authentication", "--realm=bench", "--action=otppin=1", condition)
        for login in LOGINS:
            medians[f"`{name}`, {login}"] = median(milliseconds(node, login, next(otps[login])) for _ in range(rounds))
    return medians


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("users", type=int, nargs="*", default=[2000, 20000])
    parser.add_argument("--program", type=Path, default=RELEASE / "tessera")
    parser.add_argument("--keep", type=Path, metavar="DIRECTORY", help="keep the domains here, and reuse them")
    parser.add_argument("--rounds", type=int, default=51)
    parser.add_argument("--limit", type=float, default=100, metavar="MS", help="the limit in the first domain")
    parser.add_argument("--in-namespace", action="store_true", help=argparse.SUPPRESS)
    args = parser.parse_args()
    if not args.in_namespace:
        os.execvp("unshare", ["unshare", "--net", sys.executable, *sys.argv, "--in-namespace"])
    run("ip", "link", "set", "lo", "up")
    results = []
    for users in args.users:
        with tempfile.TemporaryDirectory() as temporary:
            scratch = Path(temporary)
            create(domain := (args.keep or scratch).resolve() / str(users), users)
            with domain_controller(domain, scratch) as resolver, cluster(args.program, scratch, 28900, 1) as node:
                results.append(measure(node, resolver, args.rounds))
    print("| login |", *(f"{users:,} users |" for users in args.users))
    print("|---" * (len(results) + 1) + "|")
    for name in results[0]:
        print(f"| {name} |", *(f"{result[name]:.0f} ms |" for result in results))
    if any(first > args.limit or result[name] > 2 * first for name, first in results[0].items() for result in results):
        sys.exit("a login is too slow")


if __name__ == "__main__":
    main()
