#!/usr/bin/env python3
"""Run the benchmark scripts once with tiny sizes, to check that they still work. `./test benches` calls this."""

import argparse
import os
import shlex
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent
ONCE = "--rounds=1 --seconds=1 --clients=4"
# The slowest come first, so that the others run beside them.
COMMANDS = [
    "compare.py --program={program} --etcd=etcd --all --plot=plot.png " + ONCE,
    "train.py {program} --tokens=20 --clients=4 --seconds=1",
    "compare.py --program={program} --round-trip=10 " + ONCE,
    "realistic.py --program={program} --application --users=60 --rate=20 " + ONCE,
    "protection.py --program={program} --burst=30 " + ONCE,
    "sizes.py --program={program} 20 " + ONCE,
    "migration.py --program={program} --tokens=20",
    "tokens.sh",
    "dashboard.py --program={program} --tokens=20 --audit-rows=1 --seconds=1 --rounds=2",
    "impact.py --program={program} --users=4 --audit-rows=20 --seconds=1 --rounds=1 --limit=inf",
    "undo.py --program={program} --tokens=20",
]
# Under Valgrind, a debug build takes minutes. `./test soak` runs instructions.py on the optimised build.
# It also runs group_login.py, which needs root and a Samba domain.
EXCLUDED = {"smoke.py", "instructions.py", "group_login.py"}
PORTS_PER_COMMAND = 120


def passes(command: str, program: Path, port: int) -> bool:
    script, *options = shlex.split(command.format(program=shlex.quote(str(program))))
    environment = os.environ | {"TESSERA_BIN": str(program), "TESSERA_BENCH": str(program.with_name("tessera-bench"))}
    environment["TESSERA_BENCH_USERS"] = "8"
    if script == "tokens.sh":
        environment |= {"FILE": "20", "ALL": "60", "LOAD_SECONDS": "1", "IDLE_SECONDS": "0", "PORT": str(port)}
        words = [str(HERE / script)]
    else:
        words = [sys.executable, str(HERE / script), *options, f"--port={port}"]
    start = time.monotonic()
    with tempfile.TemporaryDirectory() as directory:
        run = subprocess.run(words, cwd=directory, env=environment, capture_output=True, text=True, check=False)
    result = f"FAILED: {shlex.join(words)}\n{run.stdout}{run.stderr}" if run.returncode else "ok"
    print(f"{time.monotonic() - start:3.0f} s {script} {result}", flush=True)
    return run.returncode == 0


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="tessera-bench and yes-server must be in the same directory")
    parser.add_argument("scripts", nargs="*", help="file names [default: all]")
    parser.add_argument("--port", type=int, default=30000, help="first port of a range of 2,000")
    args = parser.parse_args()
    executables = {path.name for path in HERE.iterdir() if path.is_file() and path.read_bytes().startswith(b"#!")}
    scripts = set(args.scripts) or executables - EXCLUDED
    if missing := scripts - {command.split()[0] for command in COMMANDS}:
        sys.exit(f"COMMANDS in {__file__} has no entry for {', '.join(sorted(missing))}")
    # The scripts spend much of their time waiting for clusters to start and stop.
    with ThreadPoolExecutor(3) as pool:
        runs = [
            pool.submit(passes, command, args.program.resolve(), args.port + number * PORTS_PER_COMMAND)
            for number, command in enumerate(COMMANDS)
            if command.split()[0] in scripts
        ]
    if not all(run.result() for run in runs):
        sys.exit("a benchmark failed")


if __name__ == "__main__":
    main()
