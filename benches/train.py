#!/usr/bin/env python3
"""Run a three-node cluster under the training load for the profile-guided build in `deploy/dist/build`.

Code that never runs here is optimised for size, so the load covers an import, listings, a snapshot and a restart as well as
bare and realistic logins. Requires `slapd`, `openssl`, and either `cargo build --release -p tessera-benches` or the load
generator's path in TESSERA_BENCH.
"""

import argparse
import tempfile
from pathlib import Path

from harness.cluster import PASSWORD
from harness.openldap import User, openldap
from realistic import add_application, add_policies, add_users, check_both_factors, radius_options, write_accounts
from servers import cluster
from sizes import LISTS, fill, list_seconds, snapshot


def train(program: Path, directory: Path, port: int, tokens: int, clients: int, seconds: int) -> None:
    """Run the training load. Each process writes its profile counters on exit."""
    radius = port + 20
    cluster_args = (program, directory, port, 3, f"--radius-port={radius}")
    with cluster(*cluster_args) as nodes:
        fill(nodes, tokens)
        snapshot(nodes)
    with cluster(*cluster_args) as nodes:
        for query in LISTS.values():
            list_seconds(nodes, query)
        nodes.load(clients, 2 * seconds)
        nodes.load(clients, seconds, "--mode=mixed")
        nodes.load(clients, seconds, *radius_options(radius))
        nodes.load(1, seconds)


def train_realistic(program: Path, directory: Path, port: int, tokens: int, clients: int, seconds: int) -> None:
    """Send the logins of `realistic.py` to a cluster with its policies, and to one with its application."""
    users = [User(number) for number in range(tokens + 2 * clients)]
    radius, accounts = port + 20, directory / "accounts.csv"
    write_accounts(accounts, users[:-1])
    # Each user can log in once. The rate limit and the spare users keep a fast machine from running out of them.
    options = ["--warmup=0", f"--rate={tokens // seconds}", *radius_options(radius), f"--accounts={accounts}"]
    with openldap(directory / "ldap", port + 30, users) as resolver_options:
        with cluster(program, directory / "policies", port, 3, f"--radius-port={radius}") as nodes:
            add_users(nodes, resolver_options, users)
            add_policies(nodes)
            check_both_factors(nodes, users[-1])
            nodes.load(clients, seconds, *options)
        with cluster(program, directory / "application", port, 3, f"--radius-port={radius}") as nodes:
            add_users(nodes, resolver_options, users)
            add_application(nodes)
            nodes.load(clients, seconds, *options, f"--radius-secret={PASSWORD}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path)
    parser.add_argument("--port", type=int, default=28700, help="first port of a range of 40")
    parser.add_argument("--tokens", type=int, default=10_000)
    parser.add_argument("--clients", type=int, default=64)
    parser.add_argument("--seconds", type=int, default=5, help="duration of each kind of login load")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        for load in (train, train_realistic):
            load(args.program.resolve(), Path(directory), args.port, args.tokens, args.clients, args.seconds)


if __name__ == "__main__":
    main()
