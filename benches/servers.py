"""Servers on this machine for the scripts beside this file, and the load generator. Everything listens on 127.0.0.1."""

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

RELEASE = Path(os.environ.get("CARGO_TARGET_DIR", Path(__file__).parent.parent / "target")).resolve() / "release"
LOAD_GENERATOR = Path(os.environ.get("TESSERA_BENCH", RELEASE / "tessera-bench"))
PASSWORD = "password of the benchmark"
START_SECONDS = 300


def wait_for(what: str, is_there: Callable[[], object]) -> None:
    deadline = time.monotonic() + START_SECONDS
    while not is_there():
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited in vain for {what}")
        time.sleep(0.02)


def answers(url: str) -> bool:
    try:
        with urllib.request.urlopen(url, timeout=5):
            return True
    except OSError:
        return False


def metric(url: str, name: str) -> float:
    """The value of a node's metric, whose name has its labels; 0 if there is none."""
    with urllib.request.urlopen(f"{url}/metrics", timeout=60) as reply:
        lines = reply.read().decode().splitlines()
    return sum(float(line.split()[-1]) for line in lines if line.startswith(f"{name} "))


@contextmanager
def running(command: list[Any], log: Path) -> Iterator[subprocess.Popen[bytes]]:
    with log.open("w") as out, subprocess.Popen([str(word) for word in command], stdout=out, stderr=out) as process:
        try:
            yield process
        finally:
            process.terminate()


@dataclass
class Server:
    """Something that `tessera-bench` can be aimed at."""

    urls: list[str]
    options: list[str]
    pids: list[int]

    def command(self, clients: int, seconds: int, *more: str) -> list[Any]:
        load = [f"--connections={clients}", f"--seconds={seconds}", *more]
        return [LOAD_GENERATOR, "--json", *(f"--url={url}" for url in self.urls), *self.options, *load]

    def load(self, clients: int, seconds: int, *more: str) -> dict[str, Any]:
        """The report of one run. A wrong verdict ends the benchmark."""
        run = subprocess.run(self.command(clients, seconds, *more), stdout=subprocess.PIPE, text=True, check=False)
        if run.returncode:
            raise RuntimeError(f"the load ended with status {run.returncode}: {run.stdout}")
        report: dict[str, Any] = json.loads(run.stdout)
        return report


@dataclass
class Cluster(Server):
    program: Path
    folder: Path

    def run(self, *words: object) -> str:
        """What a command of the administrator prints."""
        account = {"TESSERA_URL": ",".join(self.urls), "TESSERA_USER": "admin", "TESSERA_PASSWORD": PASSWORD}
        command = [str(word) for word in (self.program, *words)]
        return subprocess.run(
            command, env=account | {"HOME": str(self.folder)}, stdout=subprocess.PIPE, text=True, check=True
        ).stdout


@contextmanager
def cluster(program: Path, folder: Path, port: int, nodes: int = 3, *more: str) -> Iterator[Cluster]:
    """Durable nodes, which go on with the data in the folder. Takes twenty ports."""
    folder.mkdir(exist_ok=True)
    places = [f"--data-dir={folder / 'nodes'}", f"--http-port={port}", f"--cluster-port={port + 10}"]
    command = [program, "dev", "--no-demo", f"--nodes={nodes}", f"--admin-password={PASSWORD}", *places, *more]
    with running(command, log := folder / "dev.log") as dev:
        wait_for("the cluster", lambda: "is ready." in log.read_text() or dev.poll() is not None)
        if dev.poll() is not None:
            raise RuntimeError(log.read_text())
        pids = [node["pid"] for node in json.loads((folder / "nodes/cluster.json").read_text())["nodes"]]
        options = [f"--admin-password={PASSWORD}", f"--passwd-file={folder / 'bench.passwd'}"]
        yield Cluster([f"http://127.0.0.1:{port + node}" for node in range(nodes)], options, pids, program, folder)


@contextmanager
def etcd(program: Path, folder: Path, port: int) -> Iterator[Server]:
    """Three members with etcd's defaults: durable, and without TLS. Takes twenty ports."""
    folder.mkdir()
    urls, peers = ([f"http://127.0.0.1:{first + member}" for member in range(3)] for first in (port, port + 10))
    everybody = ",".join(f"m{member}={peer}" for member, peer in enumerate(peers))
    with ExitStack() as members:
        pids = []
        for member, (url, peer) in enumerate(zip(urls, peers, strict=True)):
            command = [program, f"--name=m{member}", f"--data-dir={folder / str(member)}", f"--initial-cluster={everybody}"]
            command += [f"--listen-client-urls={url}", f"--advertise-client-urls={url}"]
            command += [f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}"]
            pids.append(members.enter_context(running(command, folder / f"{member}.log")).pid)
        wait_for("etcd", lambda: all(answers(f"{url}/health") for url in urls))
        yield Server(urls, ["--yardstick=etcd"], pids)


@contextmanager
def yes_server(folder: Path, port: int) -> Iterator[Server]:
    with running([RELEASE / "yes-server", port], folder / "yes.log") as process:
        wait_for("yes-server", lambda: answers(f"http://127.0.0.1:{port}/"))
        yield Server([f"http://127.0.0.1:{port}"], ["--yardstick=yes"], [process.pid])
