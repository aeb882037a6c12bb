#!/usr/bin/env python3
"""Print the cost of one login, for each program in turn: cost.py OLD-PROGRAM NEW-PROGRAM

The kernel's counts are for three nodes together. Instructions and allocations are for one node under Valgrind, without
hashing: "deciding" covers the threads that serve clients, and "applying" replication, the log and the audit log.
The row "idle" is for one second without logins, and "quiet" for one login per second.

Requires an idle machine, root, perf, valgrind, slapd, openssl, programs with symbols, and
`cargo build --release -p tessera-benches`.
"""

import argparse
import re
import signal
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import callgrind
import realistic
from harness.client import Client
from harness.cluster import PASSWORD
from harness.openldap import User, openldap
from harness.process import Process
from harness.wait import wait_for
from kernel_counts import KernelCounts
from servers import BenchCluster, cluster

LOGINS = ["idle", "quiet", "lone", "bare", "policies", "application"]
KERNEL_COLUMNS = ["CPU µs", "system calls", "wake-ups", "log bytes"]
VALGRIND_COLUMNS = ["deciding", "applying", "allocations", "decide"]
RESULTS = re.compile(r'^tessera_otp_results_total{result="(\w+)".* (\d+)$', re.MULTILINE)
# Logins per second. At these rates, a login shares no work with the next one.
RATES = {"idle": 0, "quiet": 1, "lone": 30}
# Periodic work dominates an idle or quiet cluster, so its runs are this many times longer.
PERIODIC_FACTOR = 20
TOTP_SECONDS = 30
PORTS_PER_SITE = 25


@dataclass
class Site:
    program: Path
    nodes: BenchCluster
    new_counter: Callable[[], KernelCounts | callgrind.Callgrind]
    clients: int
    options: list[str]

    def logins(self) -> int:
        """Return how many logins the nodes have accepted. Any other result would make the counts meaningless."""
        results = Counter[str]()
        for node in self.nodes.nodes:
            for result, count in RESULTS.findall(node.client().text("/metrics")):
                results[result] += int(count)
        if set(+results) - {"accepted"}:
            raise RuntimeError(f"not every login was accepted: {dict(results)}")
        return results["accepted"]

    def measure_idle(self, seconds: int) -> dict[str, float]:
        """Return the counts per second."""
        counter = self.new_counter()
        counter.start()
        time.sleep(seconds)
        return {name: count / seconds for name, count in counter.stop().items()}

    def measure(self, seconds: int, uses_up_accounts: bool) -> dict[str, float]:
        """Return the counts per login."""
        # A user's first login writes more, and bare loads have four users per client.
        warm = self.logins() + 10 + self.clients * 6
        counter, log = self.new_counter(), self.nodes.directory / "load.log"
        with Process(*self.nodes.command(self.clients, 3600, *self.options), log=log) as load:
            wait_for(f"logins; see {log}", lambda: self.logins() > warm)
            with paused(load, counter.SETTLE_SECONDS):
                before = self.logins()
                counter.start()
            time.sleep(seconds)
            if load.poll() is not None:
                raise RuntimeError(f"the load ended early; raise --users if it ran out of accounts: {log.read_text()}")
            with paused(load, counter.SETTLE_SECONDS):
                counts = counter.stop()
                logins = self.logins() - before
            if uses_up_accounts:
                load.wait()
        return {name: count / logins for name, count in counts.items()}


@contextmanager
def paused(load: Process, settle_seconds: float) -> Iterator[None]:
    """Lets the logins in flight finish, so that metrics can be read without counting that work or missing a login."""
    load.send_signal(signal.SIGSTOP)
    try:
        time.sleep(settle_seconds)
        yield
    finally:
        load.send_signal(signal.SIGCONT)


@contextmanager
def start_site(
    program: Path, directory: Path, port: int, login: str, ldap: list[str], users: list[User], *, is_traced: bool
) -> Iterator[Site]:
    (size, clients), radius = (1, 16) if is_traced else (3, 64), port + 20
    with cluster(program, directory, port, size, f"--radius-port={radius}") as nodes:
        options = [f"--users={clients * 4}"]
        if login in RATES:
            clients, options = 1, [f"--rate={RATES[login]}", "--users=4"]
        elif login != "bare":
            realistic.add_users(nodes, ldap, users)
            realistic.write_accounts(directory / "accounts.csv", users)
            options = [*realistic.radius_options(radius)[:size], f"--accounts={directory / 'accounts.csv'}"]
            if login == "policies":
                realistic.add_policies(nodes)
            else:
                realistic.add_application(nodes)
                options.append(f"--radius-secret={PASSWORD}")
        if is_traced:
            nodes.stop()
            nodes.nodes[0].start(*callgrind.command(directory))
            yield Site(program, nodes, partial(callgrind.Callgrind, nodes.nodes[0].process.pid, directory), clients, options)
        else:
            key = nodes.tessera("admin", "api-key", "create", "counts", "--scope=monitoring:read").strip()
            yield Site(program, nodes, partial(KernelCounts, nodes, Client(nodes.url, key=key)), clients, options)


def print_rows(
    args: argparse.Namespace, directory: Path, login: str, ldap: list[str], users: list[User], *, is_traced: bool
) -> None:
    columns = VALGRIND_COLUMNS if is_traced else KERNEL_COLUMNS
    with ExitStack() as running:
        sites = []
        for number, program in enumerate(args.programs):
            home, port = directory / f"{login}-{number}{'-traced' * is_traced}", args.port + 1 + number * PORTS_PER_SITE
            sites.append(running.enter_context(start_site(program, home, port, login, ldap, users, is_traced=is_traced)))
        seconds = args.seconds * (PERIODIC_FACTOR if login in {"idle", "quiet"} else 1)
        for visit in [""] if login in {*RATES, "bare"} else [", first", ", returning"]:
            if visit == ", returning":
                time.sleep(TOTP_SECONDS - time.time() % TOTP_SECONDS)
            for site in sites:
                costs = site.measure_idle(seconds) if login == "idle" else site.measure(seconds, visit == ", first")
                figures = " | ".join(f"{costs.get(name, 0):,.{0 if costs.get(name, 0) > 100 else 1}f}" for name in columns)
                print(f"| {login}{visit} | {site.program} | {figures} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=Path, nargs="+")
    parser.add_argument("--logins", nargs="+", choices=LOGINS, default=LOGINS)
    parser.add_argument("--only", choices=["kernel", "valgrind"])
    parser.add_argument("--keep", type=Path, help="keep the dumps below this directory, for callgrind_annotate")
    parser.add_argument("--users", type=int, default=20_000, help="each logs in once per run; a twentieth under Valgrind")
    parser.add_argument("--seconds", type=int, default=3)
    parser.add_argument("--port", type=int, default=28500, help=f"first port of {PORTS_PER_SITE} per program")
    args = parser.parse_args()
    users = [User(number) for number in range(args.users)]
    with tempfile.TemporaryDirectory() as temporary, openldap(Path(temporary) / "ldap", args.port, users) as ldap:
        directory = args.keep or Path(temporary)
        directory.mkdir(exist_ok=True)
        for tool, columns in [("kernel", KERNEL_COLUMNS), ("valgrind", VALGRIND_COLUMNS)]:
            if args.only in {None, tool}:
                is_traced = tool == "valgrind"
                print(f"\n| login | program | {' | '.join(columns)} |\n{'|---' * (len(columns) + 2)}|")
                for login in [login for login in args.logins if not (is_traced and login in RATES)]:
                    print_rows(args, directory, login, ldap, users[:: 20 if is_traced else 1], is_traced=is_traced)


if __name__ == "__main__":
    main()
