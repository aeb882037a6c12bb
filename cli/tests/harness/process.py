"""Runs programs. The parts of a command are converted to strings, and options go to `subprocess`."""

import re
import shutil
import signal
import subprocess
from pathlib import Path
from typing import Any

from harness.client import is_listening
from harness.wait import TIMEOUT, wait_for

# The files whose last lines are shown when a test fails.
LOGS: set[Path] = set()


def require(*programs: str) -> None:
    """Fails unless every program is in the search path."""
    missing = [program for program in programs if not shutil.which(program)]
    assert not missing, f"not installed: {', '.join(missing)}. `./test TIER` installs what the tests of a tier need."


def attempt(*command: object, **options: Any) -> subprocess.CompletedProcess[str]:
    """Runs a command that may fail."""
    if options.get("input") is None:
        options.setdefault("stdin", subprocess.DEVNULL)
    return subprocess.run([str(part) for part in command], capture_output=True, text=True, check=False, **options)


def output_of(done: subprocess.CompletedProcess[str]) -> str:
    assert done.returncode == 0, f"{done.args}: exit code {done.returncode}\n{done.stdout}{done.stderr}"
    return done.stdout


def run(*command: object, **options: Any) -> str:
    """Runs a command that must succeed, and returns its standard output."""
    return output_of(attempt(*command, **options))


class Process(subprocess.Popen[bytes]):
    """A background process that appends its output to `log`. Leaving a `with` block stops it."""

    def __init__(self, *command: object, log: Path, **options: Any) -> None:
        self.log = log.absolute()
        LOGS.add(self.log)
        with log.open("ab") as file:
            self.log_start = file.tell()
            streams: dict[str, Any] = {"stdin": subprocess.DEVNULL, "stdout": file, "stderr": file}
            super().__init__([str(part) for part in command], **streams | options)

    def __exit__(self, *_: object) -> None:
        self.stop()

    def stop(self, how: signal.Signals = signal.SIGTERM) -> int:
        """Sends the signal and returns the exit code."""
        self.send_signal(how)
        try:
            return self.wait(TIMEOUT)
        finally:
            self.kill()

    def output(self) -> str:
        return self.log.read_bytes()[self.log_start :].decode(errors="replace")

    def check_running(self) -> None:
        assert self.poll() is None, f"{self.args!r}: exit code {self.returncode}\n{self.output()[-6000:]}"

    def wait_for_port(self, port: int) -> None:
        wait_for(f"port {port}", lambda: self.poll() is not None or is_listening(port))
        self.check_running()

    def expect(self, pattern: str, **waiting: float) -> re.Match[str]:
        """Waits until the output matches, and returns the match."""
        wait_for(f"'{pattern}' in {self.log}", lambda: self.poll() is not None or re.search(pattern, self.output()), **waiting)
        found = re.search(pattern, self.output())
        assert found, f"{self.args!r} exited without printing '{pattern}':\n{self.output()[-6000:]}"
        return found
