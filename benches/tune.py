#!/usr/bin/env python3
"""Builds the program for speed, as target/tuned/tessera: once with counters, and again by what they have counted under load.

A login runs through much code, little of it twice, so the processor mostly waits for instructions. Knowing what is hot, the
compiler packs that together. What is not counted is compiled for size, so the load has imports, lists and a restart too.

Needs `cargo build --release -p tessera-benches`, and the compiler's own llvm-profdata: `rustup component add llvm-tools`.
"""

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from servers import RELEASE, cluster
from sizes import LISTS, fill, list_seconds, snapshot

TARGET = RELEASE.parent
PROGRAM = TARGET / "tuned/tessera"
COUNTS = TARGET / "tuned/counts"
TOKENS = 10_000
# Moves the cold parts of hot functions away, and orders the rest for few lines of the cache.
PACKED = ("-Cllvm-args=-enable-split-machine-functions", "-Cllvm-args=-enable-ext-tsp-block-placement")


def rustc(what: str) -> str:
    return subprocess.run(["rustc", "--print", what], stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def build(*options: str) -> Path:
    # With a target named, the flags leave build scripts and macros alone.
    host = rustc("host-tuple")
    flags = [*os.environ.get("RUSTFLAGS", "").split(), *options]
    command = ["cargo", "build", "--locked", "--package=tessera", "--profile=tuned", f"--target={host}"]
    subprocess.run(
        command, env=os.environ | {"CARGO_ENCODED_RUSTFLAGS": "\x1f".join(flags)}, cwd=Path(__file__).parent, check=True
    )
    return TARGET / host / "tuned/tessera"


def train(program: Path, folder: Path, port: int) -> None:
    """Each process writes its counters when it ends."""
    radius = port + 20
    place = (program, folder, port, 3, f"--radius-port={radius}")
    with cluster(*place) as nodes:
        fill(nodes, TOKENS)
        snapshot(nodes)
    with cluster(*place) as nodes:
        for query in LISTS.values():
            list_seconds(nodes, query)
        nodes.load(64, 10)
        nodes.load(64, 5, "--mode=mixed")
        nodes.load(64, 5, *(f"--radius=127.0.0.1:{radius + node}" for node in range(3)))
        nodes.load(1, 5)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--port", type=int, default=28700, help="the first of forty")
    wish = parser.parse_args()
    profdata = Path(rustc("target-libdir")).parent / "bin/llvm-profdata"
    for needed in (profdata, RELEASE / "tessera-bench"):
        if not needed.exists():
            sys.exit(f"{needed} is missing, see --help")
    counting = build(f"-Cprofile-generate={COUNTS}")
    shutil.rmtree(COUNTS, ignore_errors=True)
    with tempfile.TemporaryDirectory() as folder:
        train(counting, Path(folder), wish.port)
    merged = COUNTS / "all.profdata"
    subprocess.run([profdata, "merge", f"--output={merged}", *COUNTS.glob("*.profraw")], check=True)
    shutil.copy(build(f"-Cprofile-use={merged}", *PACKED), PROGRAM)
    print(PROGRAM)


if __name__ == "__main__":
    main()
