#!/usr/bin/env python3
"""Measure the time and peak memory of `tessera migrate` against a three-node cluster.

The old database is a test sample whose first HOTP token is copied, each copy with an owner, a realm and a hashed PIN.
Requires `cargo build --release`.
"""

import argparse
import os
import shutil
import sqlite3
import subprocess
import tempfile
import time
from contextlib import closing
from pathlib import Path

from harness.paths import REPOSITORY
from servers import RELEASE, BenchCluster, cluster

SAMPLES = REPOSITORY / "cli/tests/it/migrate/samples"
KEY_FILES = {"linotp": "encKey", "privacyidea": "enckey"}
FIRST_ID = 10_000


def multiply(database: sqlite3.Connection, table: str, token_column: str, **changes: str) -> None:
    """Replace a table's rows with copies of those of token 1. In `changes`, `n` is the ID of the copy."""
    changes = {"id": "NULL", token_column: "n"} | changes
    values = ", ".join(changes.get(row[1], f'"{row[1]}"') for row in database.execute(f"PRAGMA table_info({table})"))
    database.execute(f"INSERT INTO {table} SELECT {values} FROM numbers, {table} WHERE {token_column} = 1")
    database.execute(f"DELETE FROM {table} WHERE {token_column} < {FIRST_ID}")


def create_database(product: str, directory: Path, tokens: int) -> None:
    """Write `old.sqlite`, with a passwd file as its only resolver."""
    ids, users = range(FIRST_ID, FIRST_ID + tokens), directory / "users"
    users.write_text("".join(f"user{n}:*:{n}:1::/:/\n" for n in ids))
    path = shutil.copyfile(SAMPLES / product / f"{product}.sqlite", directory / "old.sqlite")
    with closing(sqlite3.connect(path)) as database, database:
        database.execute("CREATE TEMP TABLE numbers (n INTEGER)")
        database.executemany("INSERT INTO numbers VALUES (?)", zip(ids))
        multiply(database, "tokenrealm", "token_id")
        if product == "linotp":
            multiply(database, "Token", "LinOtpTokenId", LinOtpTokenSerialnumber="'T' || n", LinOtpUserid="n")
            database.execute("DELETE FROM Config WHERE Key LIKE '%.werkldap' OR Key LIKE '%.portalsql'")
            database.execute("UPDATE Config SET Value = ? WHERE Key LIKE '%.fileName.%'", [str(users)])
        else:
            multiply(database, "token", "id", serial="'T' || n")
            multiply(database, "tokenowner", "token_id", user_id="n")
            multiply(database, "tokeninfo", "token_id")
            database.execute("DELETE FROM resolver WHERE rtype != 'passwdresolver'")
            database.execute("UPDATE resolverconfig SET Value = ? WHERE Key = 'fileName'", [str(users)])


def measure(nodes: BenchCluster, product: str, arguments: list[str]) -> str:
    source = ["--from=old.sqlite", f"--key-file={SAMPLES / product / KEY_FILES[product]}"]
    command = [str(nodes.program), "migrate", *arguments, *source]
    start = time.monotonic()
    with subprocess.Popen(command, cwd=nodes.directory, env=nodes.environment, stdout=subprocess.DEVNULL) as process:
        _, status, usage = os.wait4(process.pid, 0)
    if status:
        raise RuntimeError(f"migrate {arguments[0]} failed")
    return f"| {product} | `{arguments[0]}` | {time.monotonic() - start:.1f} s | {usage.ru_maxrss // 1024} MiB |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", type=Path, default=RELEASE / "tessera")
    parser.add_argument("--tokens", type=int, default=100_000)
    parser.add_argument("--port", type=int, default=23700, help="the first of 20 ports")
    args = parser.parse_args()
    print("| source | command | time | peak memory of the command |\n|---|---|---|---|")
    for product in KEY_FILES:
        with tempfile.TemporaryDirectory() as temp, cluster(args.program.resolve(), Path(temp), args.port) as nodes:
            create_database(product, nodes.directory, args.tokens)
            for arguments in (["check"], ["run", "--accept=all"], ["sync"], ["compare"]):
                print(measure(nodes, product, arguments), flush=True)
            if f"migrated tokens: {args.tokens}\n" not in nodes.tessera("migrate", "status"):
                raise RuntimeError("some tokens were not migrated")


if __name__ == "__main__":
    main()
