"""The program under test: as a command, and as the servers of a cluster."""

import os
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from client import Client

ADMIN, PASSWORD = "admin", "Stored-2026-geheim"
# Where the three nodes of the data set answer: the default ports of `tessera dev`.
URLS = [f"http://127.0.0.1:{port}" for port in (7480, 7481, 7482)]
# How long anything may take, in seconds.
PATIENCE = 90


def wait_for(what: str, condition: Callable[[], bool]) -> None:
    """Waits until a condition holds."""
    deadline = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < deadline, f"not within {PATIENCE} s: {what}"
        time.sleep(0.1)


class Program:
    """A `tessera` that knows only our cluster."""

    def __init__(self, path: Path, folder: Path) -> None:
        self.path, self.folder = path, folder
        # The caller's variables could name another cluster or override the configuration.
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(folder)}
        # A slow machine must not turn a request into a 503.
        self.environment["TESSERA_CLUSTER_COMMIT_TIMEOUT_MS"] = "60000"

    def run(self, *arguments: Any, **environment: str) -> str:
        """Runs a command that must succeed; returns its output."""
        command = [str(part) for part in (self.path, *arguments)]
        ended = subprocess.run(
            command, env=self.environment | environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False
        )
        if ended.returncode:
            raise AssertionError(f"{' '.join(command)}: exit code {ended.returncode}\n{ended.stdout}{ended.stderr}")
        return ended.stdout

    def administer(self, *arguments: Any, urls: list[str] = URLS) -> str:
        """Runs a command as the administrator."""
        return self.run(
            *arguments, f"--timeout={PATIENCE}", TESSERA_URL=",".join(urls), TESSERA_USER=ADMIN, TESSERA_PASSWORD=PASSWORD
        )


class Cluster:
    """Servers that run during a `with` block; they must end cleanly."""

    def __init__(self, program: Program, *arguments: Any, urls: list[str] = URLS) -> None:
        self.program, self.urls = program, urls
        self.command = [str(part) for part in (program.path, *arguments)]
        self.log = program.folder / "servers.log"

    def __enter__(self) -> "Cluster":
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(
                self.command, env=self.program.environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )
        deadline = time.monotonic() + PATIENCE
        while not all(map(self.is_ready, self.urls)):
            if self.process.poll() is not None or time.monotonic() > deadline:
                self.process.kill()
                raise AssertionError(f"{' '.join(self.command)}: not ready\n{self.logs()}")
            time.sleep(0.1)
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        # Unlike SIGTERM, this does not wait for clients to go elsewhere.
        self.process.send_signal(signal.SIGINT)
        code = self.process.wait(PATIENCE)
        assert kind or code == 0, f"{' '.join(self.command)}: exit code {code}\n{self.logs()}"

    def logs(self) -> str:
        """The end of each server's log."""
        files = sorted(self.program.folder.rglob("*.log"))
        return "\n".join(f"--- {file.name} in {file.parent.name}\n{file.read_text(errors='replace')[-2000:]}" for file in files)

    @staticmethod
    def is_ready(url: str) -> bool:
        """Whether a node can decide."""
        try:
            return Client(url).send("GET", "/readyz", {}, {})[0] == 200
        except OSError:
            return False

    def administrator(self, node: int = 0) -> Client:
        """Logged in at one of the nodes."""
        return Client(self.urls[node], ADMIN, PASSWORD)
