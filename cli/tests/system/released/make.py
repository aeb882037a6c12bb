#!/usr/bin/env python3
"""Freezes a data set of the program TESSERA_BIN. See README.md."""

import argparse
import sys
import tempfile
from pathlib import Path

sys.path.extend(map(str, Path(__file__).resolve().parents[1:3]))

from harness.paths import PROGRAM
from harness.process import run
from released.archive import CHECKSUMS, FROZEN, checksum_line
from released.data_set import make_data_set
from released.namespaces import enter_namespaces


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--output", type=Path, help="directory for the file [default: frozen/VERSION]")
    output = parser.parse_args().output or FROZEN / run(PROGRAM, "--version").split()[1]
    file = output.resolve() / "data.tar.gz"
    if file.exists():
        sys.exit(f"already frozen: {file}")
    enter_namespaces()
    with tempfile.TemporaryDirectory(prefix="tessera-released-") as scratch:
        content = make_data_set(Path(scratch))
    output.mkdir(parents=True, exist_ok=True)
    file.write_bytes(content)
    if file.is_relative_to(FROZEN):
        with CHECKSUMS.open("a") as checksums:
            print(checksum_line(file), file=checksums)
    print(f"{file}: {len(content) >> 10} KiB")


if __name__ == "__main__":
    main()
