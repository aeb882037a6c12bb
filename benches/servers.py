"""Start local servers and run the load generator for the benchmark scripts. Everything listens on 127.0.0.1."""

import json
import os
import subprocess
import time
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from relay import OFFSET, relays

RELEASE = Path(os.environ.get("CARGO_TARGET_DIR", Path(__file__).parent.parent / "target")).resolve() / "release"
LOAD_GENERATOR = Path(os.environ.get("TESSERA_BENCH", RELEASE / "tessera-bench"))
# The number of tokens that each load enrolls, unless its options choose the accounts.
USERS = os.environ.get("TESSERA_BENCH_USERS")
PASSWORD = "password of the benchmark"
START_SECONDS = 300


def wait_for(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + START_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"timed out waiting for {what}")
        time.sleep(0.02)


def responds(url: str) -> bool:
    try:
        with urllib.request.urlopen(url, timeout=5):
            return True
    except OSError:
        return False


def metric(url: str, name: str) -> float:
    """Return the value of a node's metric, or 0 if it is absent. `name` must include any labels."""
    with urllib.request.urlopen(f"{url}/metrics", timeout=60) as reply:
        lines = reply.read().decode().splitlines()
    return sum(float(line.split()[-1]) for line in lines if line.startswith(f"{name} "))


@contextmanager
def running(command: list[Any], log: Path) -> Iterator[subprocess.Popen[bytes]]:
    with log.open("w") as out, subprocess.Popen([str(arg) for arg in command], stdout=out, stderr=out) as process:
        try:
            yield process
        finally:
            process.terminate()


@dataclass
class Server:
    """A target for `tessera-bench`."""

    urls: list[str]
    options: list[str]
    pids: list[int]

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


@dataclass
class Cluster(Server):
    program: Path
    directory: Path

    def run(self, *args: object) -> str:
        """Run a CLI command as the administrator and return its output."""
        account = {"TESSERA_URL": ",".join(self.urls), "TESSERA_USER": "admin", "TESSERA_PASSWORD": PASSWORD}
        command = [str(arg) for arg in (self.program, *args)]
        return subprocess.run(
            command, env=account | {"HOME": str(self.directory)}, stdout=subprocess.PIPE, text=True, check=True
        ).stdout


@contextmanager
def cluster(program: Path, directory: Path, port: int, nodes: int = 3, *extra: str) -> Iterator[Cluster]:
    """Run a durable cluster that reuses any data in the directory. Uses 20 ports."""
    directory.mkdir(exist_ok=True)
    locations = [f"--data-dir={directory / 'nodes'}", f"--http-port={port}", f"--cluster-port={port + 10}"]
    command = [program, "dev", "--no-demo", f"--nodes={nodes}", f"--admin-password={PASSWORD}", *locations, *extra]
    with running(command, log := directory / "dev.log") as dev:
        wait_for("the cluster", lambda: "is ready." in log.read_text() or dev.poll() is not None)
        if dev.poll() is not None:
            raise RuntimeError(log.read_text())
        pids = [node["pid"] for node in json.loads((directory / "nodes/cluster.json").read_text())["nodes"]]
        options = [f"--admin-password={PASSWORD}", f"--passwd-file={directory / 'bench.passwd'}"]
        yield Cluster([f"http://127.0.0.1:{port + node}" for node in range(nodes)], options, pids, program, directory)


@contextmanager
def three_sites(program: Path, directory: Path, port: int, round_trip_ms: int) -> Iterator[Server]:
    """Run three nodes with a round trip between any two of them. Clients stay local. Uses 20 ports."""
    with cluster(program, directory, port) as created:
        urls, options = created.urls, created.options
    advertised = range(port + 10, port + 13)
    with relays(advertised, round_trip_ms), ExitStack() as nodes:
        pids = []
        for number, relay in enumerate(advertised, start=1):
            command = ["env", f"TESSERA_CLUSTER_LISTEN=127.0.0.1:{relay + OFFSET}", program, "server"]
            command.append(f"--config={directory}/nodes/node-{number}/node.toml")
            pids.append(nodes.enter_context(running(command, directory / f"{number}.log")).pid)
        wait_for("the cluster", lambda: all(responds(f"{url}/readyz") for url in urls))
        yield Server(urls, options, pids)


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
        pids = []
        for member, (url, peer) in enumerate(zip(urls, peers, strict=True)):
            command = [
                program,
                f"--name=m{member}",
                f"--data-dir={directory / str(member)}",
                f"--initial-cluster={initial_cluster}",
            ]
            command += [f"--listen-client-urls={url}", f"--advertise-client-urls={url}"]
            command += [f"--listen-peer-urls=http://127.0.0.1:{listen + member}", f"--initial-advertise-peer-urls={peer}"]
            pids.append(members.enter_context(running(command, directory / f"{member}.log")).pid)
        wait_for("etcd", lambda: all(responds(f"{url}/health") for url in urls))
        yield Server(urls, ["--yardstick=etcd"], pids)


@contextmanager
def yes_server(directory: Path, port: int) -> Iterator[Server]:
    with running([LOAD_GENERATOR.with_name("yes-server"), port], directory / "yes.log") as process:
        wait_for("yes-server", lambda: responds(f"http://127.0.0.1:{port}/"))
        yield Server([f"http://127.0.0.1:{port}"], ["--yardstick=yes"], [process.pid])
