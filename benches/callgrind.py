"""Count a process's instructions and calls with Valgrind."""

import re
from collections import Counter
from pathlib import Path

from harness.process import run

HASHES = re.compile(r"<?sha[12]::")
ALLOCATORS = re.compile(r"mi_(m|z|re)alloc")
DECIDE = re.compile(r"tessera_core::decide::decide(_dyn)?$")


def command(directory: Path) -> list[str]:
    options = ["--separate-threads=yes", "--compress-strings=no", "--compress-pos=no", f"--callgrind-out-file={directory}/dump"]
    # Without fair scheduling, a thread spinning on one of sled's locks can starve the lock holder for minutes.
    return ["valgrind", "--tool=callgrind", "--fair-sched=yes", *options]


def count_thread(dump: Path) -> Counter[str]:
    counts, function, called = Counter[str](), "", ""
    for line in dump.read_text().splitlines():
        if line.startswith("fn="):
            function = line[3:]
        elif line.startswith("cfn="):
            called = line[4:]
        elif line.startswith("calls="):
            calls = int(line[6:].split()[0])
            if ALLOCATORS.match(called) and not function.lstrip("_").startswith("mi_"):
                counts["allocations"] += calls
            elif DECIDE.match(called):
                counts["decide"] += calls
        elif line[:1].isdigit():
            # The line after a call record holds the callee's inclusive cost.
            if not called:
                counts["applying"] += int(line.split()[1])
            elif HASHES.match(called) and not HASHES.match(function):
                # Valgrind hides the CPU's SHA extensions, so hashing in software would dominate.
                counts["applying"] -= int(line.split()[1])
            called = ""
    if counts["decide"]:
        counts["deciding"] = counts.pop("applying")
    return counts


class Callgrind:
    """Counts between `start` and `stop`, in a process that runs under `command(directory)`."""

    SETTLE_SECONDS = 0.3

    def __init__(self, pid: int, directory: Path) -> None:
        self.pid, self.directory = pid, directory

    def start(self) -> None:
        run("callgrind_control", "--zero", self.pid)

    def stop(self) -> Counter[str]:
        earlier = set(self.directory.glob("dump.*"))
        run("callgrind_control", "--dump", self.pid)
        counts = sum(map(count_thread, set(self.directory.glob("dump.*")) - earlier), Counter[str]())
        if not (counts["deciding"] and counts["applying"]):
            raise RuntimeError(f"the dumps in {self.directory} lack symbols")
        return counts
