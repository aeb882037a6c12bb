#!/usr/bin/env python3
"""Freezes this checkout and its program (TESSERA_BIN) as a release. See README.md."""

import argparse
import sys
import tempfile
from pathlib import Path

sys.path.extend(map(str, Path(__file__).resolve().parents[1:3]))

from harness.paths import PROGRAM
from harness.process import run
from released.archive import CHECKSUMS, FROZEN, checksum_line
from released.calls import reply_fields
from released.data_set import make_data_set
from released.names import public_names
from released.namespaces import enter_namespaces


def listing(lines: set[str]) -> bytes:
    return "".join(f"{line}\n" for line in sorted(lines)).encode()


# Each takes a scratch directory and returns the file's content.
PARTS = {
    "names.txt": lambda scratch: listing(public_names(scratch)),
    "fields.txt": lambda scratch: listing(reply_fields(scratch)),
    "data.tar.gz": make_data_set,
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--output", type=Path, help="directory for the files [default: frozen/VERSION]")
    parser.add_argument("--only", choices=PARTS, help="create just this file")
    options = parser.parse_args()
    output = options.output or FROZEN / run(PROGRAM, "--version").split()[1]
    files = [output.resolve() / part for part in PARTS if options.only in (None, part)]
    if existing := [str(file) for file in files if file.exists()]:
        sys.exit(f"already frozen: {', '.join(existing)}")
    enter_namespaces()
    contents = {}
    for file in files:
        with tempfile.TemporaryDirectory(prefix="tessera-released-") as scratch:
            contents[file] = PARTS[file.name](Path(scratch))
    output.mkdir(parents=True, exist_ok=True)
    for file, content in contents.items():
        file.write_bytes(content)
        if file.is_relative_to(FROZEN):
            with CHECKSUMS.open("a") as checksums:
                print(checksum_line(file), file=checksums)
        print(f"{file}: {len(content) >> 10} KiB")


if __name__ == "__main__":
    main()
