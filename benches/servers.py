"""Start local servers and run the load generator for the benchmark scripts. Everything listens on 127.0.0.1."""

import json
import math
import os
import re
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from harness.client import responds
from harness.cluster import PASSWORD, Cluster
from harness.paths import TARGET
from harness.process import Process
from harness.wait import wait_for
from relay import OFFSET, relays

RELEASE = TARGET / "release"
LOAD_GENERATOR = Path(os.environ.get("TESSERA_BENCH", RELEASE / "tessera-bench"))
# The number of tokens that each load enrolls, unless its options choose the accounts.
USERS = os.environ.get("TESSERA_BENCH_USERS")


def ratio(rate: float, other: float) -> float:
    """A rate is zero if all replies of a short run came after its end."""
    return rate / other if other else math.nan


@dataclass
class Server:
    """A target for `tessera-bench`."""

    urls: list[str]
    options: list[str]

    def command(self, clients: int, seconds: int, *extra: str) -> list[Any]:
        load = [f"--connections={clients}", f"--seconds={seconds}", *extra]
        if USERS and not any(option.startswith(("--users", "--accounts")) for option in extra):
            load.append(f"--users={USERS}")
        return [LOAD_GENERATOR, "--json", *(f"--url={url}" for url in self.urls), *self.options, *load]

    def load(self, clients: int, seconds: int, *extra: str) -> dict[str, Any]:
        """Run the load generator and return its report. An unexpected result aborts the benchmark."""
        run = subprocess.run(self.command(clients, seconds, *extra), stdout=subprocess.PIPE, text=True, check=False)
        if run.returncode:
            raise RuntimeError(f"tessera-bench exited with status {run.returncode}: {run.stdout}")
        report: dict[str, Any] = json.loads(run.stdout)
        if not report["good"] + report["late"]:
            raise RuntimeError(f"no request was answered: {report}")
        return report


class BenchCluster(Cluster, Server):
    """A cluster that is also a target for the load generator."""

    def resident_mib(self) -> list[float]:
        statuses = (Path(f"/proc/{pid}/status").read_text() for pid in self.pids)
        return [int(re.findall(r"VmRSS:\s*(\d+)", status)[0]) / 1024 for status in statuses]


@contextmanager
def cluster(program: Path, directory: Path, port: int, size: int = 3, *extra: str) -> Iterator[BenchCluster]:
    """Run a durable cluster that reuses any data in the directory. Uses 20 ports."""
    directory.mkdir(exist_ok=True)
    with BenchCluster(directory / "nodes", size, port=port, cluster_port=port + 10, program=program) as nodes:
        nodes.options = [f"--admin-password={PASSWORD}", f"--passwd-file={directory / 'bench.passwd'}"]
        yield nodes.start_dev(*extra, environment=os.environ)


@contextmanager
def three_sites(program: Path, directory: Path, port: int, round_trip_ms: int) -> Iterator[Server]:
    """Run three nodes with a round trip between any two of them. Clients stay local. Uses 20 ports."""
    with cluster(program, directory, port) as sites:
        sites.stop()
        advertised = range(port + 10, port + 13)
        with relays(advertised, round_trip_ms):
            for node, relay in zip(sites.nodes, advertised, strict=True):
                node.spawn(**os.environ | {"TESSERA_CLUSTER_LISTEN": f"127.0.0.1:{relay + OFFSET}"})
            sites.wait_until_ready()
            yield sites


@contextmanager
def etcd(program: Path, directory: Path, port: int, round_trip_ms: int = 0) -> Iterator[Server]:
    """Run three etcd members with default settings: durable, without TLS. Uses 20 ports."""
    directory.mkdir()
    urls, peers = ([f"http://127.0.0.1:{first + member}" for member in range(3)] for first in (port, port + 10))
    initial_cluster = ",".join(f"m{member}={peer}" for member, peer in enumerate(peers))
    with ExitStack() as members:
        listen = port + 10
        if round_trip_ms:
            members.enter_context(relays(range(listen, listen + 3), round_trip_ms))
            listen += OFFSET
        for member, (url, peer) in enumerate(zip(urls, peers, strict=True)):
            command = [
                program,
                f"--name=m{member}",
                f"--data-dir={directory / str(member)}",
                f"--initial-cluster={initial_cluster}",
            ]
            command += [f"--listen-client-urls={url}", f"--advertise-client-urls={url}"]
            command += [f"--listen-peer-urls=http://127.0.0.1:{listen + member}", f"--initial-advertise-peer-urls={peer}"]
            members.enter_context(Process(*command, log=directory / f"{member}.log"))
        wait_for("etcd", lambda: all(responds(f"{url}/health") for url in urls))
        yield Server(urls, ["--yardstick=etcd"])


@contextmanager
def yes_server(directory: Path, port: int) -> Iterator[Server]:
    with Process(LOAD_GENERATOR.with_name("yes-server"), port, log=directory / "yes.log") as process:
        process.wait_for_port(port)
        yield Server([f"http://127.0.0.1:{port}"], ["--yardstick=yes"])
