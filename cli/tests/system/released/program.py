"""Runs the binary under test, as a CLI or as a cluster."""

import os
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from client import Client

ADMIN, PASSWORD = "admin", "Stored-2026-geheim"
# The data set's three nodes use the default ports of `tessera dev`.
URLS = [f"http://127.0.0.1:{port}" for port in (7480, 7481, 7482)]
# In seconds.
TIMEOUT = 90


def wait_for(what: str, condition: Callable[[], bool]) -> None:
    """Waits until a condition holds."""
    deadline = time.monotonic() + TIMEOUT
    while not condition():
        assert time.monotonic() < deadline, f"timed out after {TIMEOUT} s waiting for {what}"
        time.sleep(0.1)


class Program:
    """Runs `tessera` in a clean environment."""

    def __init__(self, path: Path, directory: Path) -> None:
        self.path, self.directory = path, directory
        # The caller's variables could name another cluster or override the configuration.
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(directory)}
        # A slow machine must not turn a request into a 503.
        self.environment["TESSERA_CLUSTER_COMMIT_TIMEOUT_MS"] = "60000"

    def run(self, *arguments: Any, **environment: str) -> str:
        """Runs a command that must succeed; returns its output."""
        command = [str(part) for part in (self.path, *arguments)]
        result = subprocess.run(
            command, env=self.environment | environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False
        )
        if result.returncode:
            raise AssertionError(f"{' '.join(command)}: exit code {result.returncode}\n{result.stdout}{result.stderr}")
        return result.stdout

    def administer(self, *arguments: Any, urls: list[str] = URLS) -> str:
        """Runs a command as the administrator."""
        return self.run(
            *arguments, f"--timeout={TIMEOUT}", TESSERA_URL=",".join(urls), TESSERA_USER=ADMIN, TESSERA_PASSWORD=PASSWORD
        )


class Cluster:
    """A context manager that runs the servers and checks that they exit cleanly."""

    def __init__(self, program: Program, *arguments: Any, urls: list[str] = URLS) -> None:
        self.program, self.urls = program, urls
        self.command = [str(part) for part in (program.path, *arguments)]
        self.log = program.directory / "servers.log"

    def __enter__(self) -> "Cluster":
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(
                self.command, env=self.program.environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )
        deadline = time.monotonic() + TIMEOUT
        while not all(map(self.is_ready, self.urls)):
            if self.process.poll() is not None or time.monotonic() > deadline:
                self.process.kill()
                raise AssertionError(f"{' '.join(self.command)}: not ready\n{self.logs()}")
            time.sleep(0.1)
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        # Unlike SIGTERM, SIGINT skips connection draining.
        self.process.send_signal(signal.SIGINT)
        code = self.process.wait(TIMEOUT)
        assert kind or code == 0, f"{' '.join(self.command)}: exit code {code}\n{self.logs()}"

    def logs(self) -> str:
        """Returns the tail of each server's log."""
        files = sorted(self.program.directory.rglob("*.log"))
        return "\n".join(f"--- {file.name} in {file.parent.name}\n{file.read_text(errors='replace')[-2000:]}" for file in files)

    @staticmethod
    def is_ready(url: str) -> bool:
        try:
            return Client(url).send("GET", "/readyz", {}, {})[0] == 200
        except OSError:
            return False

    def administrator(self, node: int = 0) -> Client:
        """Returns a client that is logged in as the administrator."""
        return Client(self.urls[node], ADMIN, PASSWORD)
