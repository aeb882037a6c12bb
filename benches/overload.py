#!/usr/bin/env python3
"""Offer one node one, three and ten times its capacity, and count the logins that it accepts within five seconds.

Meanwhile, another address logs in once a second, each time on a new connection.
For bare logins, a cgroup limits the node's CPU so that this script can outrun it, which needs root.
Requires an idle machine, `slapd`, `openssl` and `cargo build --release -p tessera`.
"""

import argparse
import asyncio
import gc
import itertools
import re
import resource
import tempfile
from collections.abc import Awaitable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from statistics import median

from harness.cluster import PASSWORD
from harness.openldap import User, openldap
from harness.otp import hotp
from open_loop import CLIENT_TIMEOUT, Login, Send, capacity, offer, over_http, over_radius
from plot import plot_overload
from servers import RELEASE, BenchCluster, cluster

# `bare` reuses connections, and `reconnect` opens one for each login.
KINDS = ("bare", "reconnect", "ldap", "bcrypt")
# `secret` with cost 10, from the Python package `bcrypt`.
BCRYPT = "$2b$10$ZlpO5Gwmmp7sjWN7iNoyge9DJPIeJPer3/St4ZeUr4NV1bFz.tsrK"
# The share of the capacity that is offered before and after the load.
NORMAL_LOAD = 0.2


def parse_args() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", type=Path, default=RELEASE / "tessera")
    parser.add_argument("--kinds", nargs="+", choices=KINDS, default=KINDS)
    parser.add_argument("--loads", nargs="+", type=int, default=[1, 3, 10], help="multiples of the capacity")
    parser.add_argument("--seconds", type=int, default=15, help="duration of each load")
    parser.add_argument("--users", type=int, default=20_000)
    parser.add_argument("--cpu", type=float, default=3, help="percent of a core for bare logins; 0 for no limit")
    parser.add_argument("--plot", type=Path, help="write a PNG")
    parser.add_argument("--port", type=int, default=28900, help="first port of a range of 30")
    return parser.parse_args()


@contextmanager
def cpu_limit(pid: int, percent: float) -> Iterator[None]:
    root, quota = Path("/sys/fs/cgroup"), round(percent * 1000)
    is_v1 = (root / "cpu").is_dir()
    own = re.findall(r"[:,]cpu(?:,\w+)*:/(.*)" if is_v1 else r"0::/(.*)", Path("/proc/self/cgroup").read_text())[0]
    root = root / "cpu" if is_v1 else root
    home = root / own if (root / own).is_dir() else root
    if not is_v1:
        (root / "cgroup.subtree_control").write_text("+cpu")
    group = Path(tempfile.mkdtemp(prefix="tessera-", dir=home if is_v1 else root))
    try:
        (group / ("cpu.cfs_quota_us" if is_v1 else "cpu.max")).write_text(str(quota))
        (group / "cgroup.procs").write_text(str(pid))
        yield
    finally:
        (home / "cgroup.procs").write_text(str(pid))
        group.rmdir()


@contextmanager
def site(kind: str, args: argparse.Namespace) -> Iterator[tuple[BenchCluster, Send, Iterator[tuple[str, str]]]]:
    """Yields a node, the way to log in, and fresh credentials."""
    users = [User(number, rounds=60_000 if kind == "ldap" else 0) for number in range(args.users)]
    radius_port, ldap_port = args.port + 20, args.port + 25
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        node = stack.enter_context(cluster(args.program, directory, args.port, 1, f"--radius-port={radius_port}"))
        (directory / "users").write_text("".join(f"{user.login}:{BCRYPT}:{user.number}:1::/:\n" for user in users))
        resolver = ["--type=passwd", f"--file={directory / 'users'}"]
        if kind == "ldap":
            resolver = stack.enter_context(openldap(directory / "ldap", ldap_port, users))
        node.tessera("resolver", "add", "staff", *resolver, "--no-test")
        node.tessera("realm", "set", "bench", "--resolver=staff")
        tokens = directory / "tokens.csv"
        tokens.write_text(
            "serial,key,type,user\n" + "".join(f"T{user.number},{user.seed},hotp,{user.login}\n" for user in users)
        )
        node.tessera("token", "import", tokens, "--format=oathcsv", "--realm=bench")
        node.tessera(
            "radius", "client", "add", "vpn", "--address=127.0.0.1", "--realm=bench", "--secret-file=-", input=PASSWORD
        )
        if kind in ("ldap", "bcrypt"):
            node.tessera("policy", "set", "password", "--scope=authentication", "--action=otppin=password", "--realm=bench")
        elif args.cpu:
            stack.enter_context(cpu_limit(node.pids[0], args.cpu))
        password = {"ldap": users[0].password, "bcrypt": "secret"}.get(kind, "")
        # A token accepts the next ten OTPs, so a user who loses more logins in a row is rejected. Raise --users then.
        logins = (
            (f"{user.login}@bench", password + hotp(user.seed, counter)) for counter in itertools.count() for user in users
        )
        yield node, over_radius(radius_port) if kind == "ldap" else over_http(args.port, reuse=kind != "reconnect"), logins


@dataclass
class Run:
    logins: list[Login]
    # The load's first and last second.
    start: int
    end: int

    def accepted_per_second(self) -> list[int]:
        """By the time of the reply."""
        times = [login.due + login.latency for login in self.logins if login.is_accepted and login.latency <= CLIENT_TIMEOUT]
        return [sum(second <= time < second + 1 for time in times) for second in range(int(self.logins[-1].due) + 1)]

    def recovery_seconds(self) -> float:
        """Returns how long after the load the last login arrived that failed or was unusually slow."""
        before = [login.latency for login in self.logins if login.due < self.start]
        limit = 2 * max(before) + 0.1
        late = [login.due for login in self.logins if not login.is_accepted or login.latency > limit]
        return max([*late, self.end]) - self.end


async def measure(kind: str, args: argparse.Namespace) -> dict[int, list[float]]:
    """Prints a row for each load, and returns its accepted logins per second as shares of the capacity."""
    curves = {}
    calm, clients = max(args.seconds // 5, 1), 8 if kind in ("ldap", "bcrypt") else 64

    def send_as_bystander(user: str, credential: str) -> Awaitable[bool | None]:
        """Opens a new connection from another address."""
        return over_http(args.port, "127.0.0.2")(user, credential)

    with site(kind, args) as (node, send, logins):
        await capacity(send, logins, clients, calm)
        rate = await capacity(send, logins, clients, 2 * calm)
        for load in args.loads:
            phases = [(rate * NORMAL_LOAD, calm), (rate * load, args.seconds), (rate * NORMAL_LOAD, 3 * calm)]
            crowd, others = await asyncio.gather(
                offer(send, logins, phases), offer(send_as_bystander, logins, [(1, calm + args.seconds)])
            )
            run = Run(sorted(crowd + others, key=lambda login: login.due), calm, calm + args.seconds)
            counts = run.accepted_per_second()
            served = [login.latency for login in run.logins if login.is_accepted and run.start <= login.due < run.end]
            peak = int(re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{node.pids[0]}/status").read_text())[0]) >> 10
            row = [kind, f"{rate:.0f}", load, f"{sum(counts[run.start : run.end]) / args.seconds / rate:.0%}"]
            row += [f"{sum(bool(login.is_accepted) for login in others[calm:])} of {args.seconds}"]
            row += [sum(login.is_accepted is False for login in run.logins), f"{median(served or [0]):.2f} s"]
            print("|", " | ".join(map(str, [*row, f"{run.recovery_seconds():.1f} s", f"{peak} MiB"])), "|", flush=True)
            curves[load] = [count / rate for count in counts]
    return curves


def main() -> None:
    args = parse_args()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    # A collection would pause the schedule.
    gc.disable()
    print("| login | capacity | load | accepted in time | other address | rejected | median latency | recovery | peak memory |")
    print("|---" * 9 + "|")
    curves = {kind: asyncio.run(measure(kind, args)) for kind in args.kinds}
    if args.plot:
        calm = max(args.seconds // 5, 1)
        plot_overload(curves, range(calm, calm + args.seconds), args.plot)


if __name__ == "__main__":
    main()
