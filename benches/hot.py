#!/usr/bin/env python3
"""Writes cli/hot-functions.txt: the functions that three nodes spend their time in while users log in.

The linker puts them side by side (cli/build.rs). A name that is gone does no harm, and one that is missing only costs time. So
run this after a change to the path of a login, or for a new compiler.

Needs perf with the right to watch the nodes, and `cargo build --release -p tessera -p tessera-benches`.
"""

import argparse
import re
import subprocess
import tempfile
from collections import Counter
from itertools import accumulate
from pathlib import Path

from servers import RELEASE, cluster, running

LIST = Path(__file__).parent.parent / "cli/hot-functions.txt"
HEAD = "# Made by benches/hot.py for build.rs. `*` stands for what differs from build to build.\n"
# Of code. Twice as much gains nothing: what is added is mostly cold.
BYTES_MAX = 1200 * 1024


def output(*command: object) -> list[str]:
    return subprocess.run([str(word) for word in command], stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()


def pattern(symbol: str) -> str:
    """A symbol without the hashes of the compiler, in its older way of naming or in the newer one."""
    symbol = re.sub(r"\.llvm\.\d+$", "", symbol)
    return re.sub(r"Cs[0-9a-zA-Z]{8,12}_", "Cs*_", re.sub(r"17h[0-9a-f]{16}E$", "17h*", symbol))


def sampled(program: Path, folder: Path, port: int) -> Counter[str]:
    radius, samples = port + 20, folder / "perf.data"
    with cluster(program, folder, port, 3, f"--radius-port={radius}") as nodes:
        nodes.load(64, 1)
        watch = ["perf", "record", "--freq=5000", f"--output={samples}", f"--pid={','.join(map(str, nodes.pids))}"]
        with running(watch, folder / "perf.log"):
            nodes.load(64, 10)
            nodes.load(64, 3, "--mode=wrong")
            nodes.load(64, 3, *(f"--radius=127.0.0.1:{radius + node}" for node in range(3)))
            nodes.load(1, 3)
    lines = output("perf", "script", f"--input={samples}", "--fields=ip,sym", "--no-demangle")
    return Counter(pattern(line.split()[-1]) for line in lines)


def sizes(program: Path) -> Counter[str]:
    """Bytes by name. A generic function has one name for all its types."""
    found = Counter[str]()
    for words in map(str.split, output("nm", "--print-size", program)):
        if len(words) == 4 and words[2] in "tT":
            found[pattern(words[3])] += int(words[1], 16)
    return found


def hottest(samples: Counter[str], size: Counter[str]) -> list[str]:
    """Those with the most samples for each byte first."""
    names = sorted((name for name in samples if size[name]), key=lambda name: (-samples[name] / size[name], name))
    return [name for name, end in zip(names, accumulate(size[name] for name in names), strict=True) if end <= BYTES_MAX]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", type=Path, default=RELEASE / "tessera")
    parser.add_argument("--port", type=int, default=28800, help="the first of forty")
    wish = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        samples = sampled(wish.program, Path(folder), wish.port)
    size = sizes(wish.program)
    names = hottest(samples, size)
    LIST.write_text(HEAD + "".join(f"{name}\n" for name in names))
    share = sum(samples[name] for name in names) / sum(count for name, count in samples.items() if size[name])
    print(f"{len(names)} names, with {share:.0%} of the program's time")


if __name__ == "__main__":
    main()
