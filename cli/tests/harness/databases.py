"""Run private PostgreSQL and MariaDB servers. Requires root, and a network of the test's own for the default ports."""

import shutil
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from signal import SIGINT

from harness.cluster import PASSWORD
from harness.process import Process, attempt, run
from harness.wait import wait_for


def resolver_options(driver: str, directory: Path) -> list[str]:
    secret = directory / f"{driver}.password"
    secret.write_text(PASSWORD)
    return [
        "--type=sql",
        f"--driver={driver}",
        "--server=127.0.0.1",
        "--database=staff",
        "--account=otp",
        f"--secret-file={secret}",
    ]


@contextmanager
def mariadb(directory: Path, statements: str) -> Iterator[list[str]]:
    """Run the server and the statements, and yield the options that `tessera resolver add` needs for it."""
    common, socket = ["--no-defaults", "--user=root"], f"--socket={directory}/mariadb.socket"
    data = f"--datadir={directory}/mariadb"
    run("mariadb-install-db", *common, data, "--skip-test-db", "--auth-root-authentication-method=normal")
    command = ["/usr/sbin/mariadbd", *common, data, socket, "--bind-address=127.0.0.1", "--skip-name-resolve"]
    with Process(*command, log=directory / "mariadb.log"):
        wait_for("MariaDB", lambda: attempt("mariadb", *common, socket, input="SELECT 1").returncode == 0)
        account = f"CREATE USER otp IDENTIFIED BY '{PASSWORD}'; GRANT SELECT ON staff.* TO otp;"
        run("mariadb", *common, socket, input=f"CREATE DATABASE staff; USE staff; {account} {statements}")
        yield resolver_options("mysql", directory)


@contextmanager
def postgresql(directory: Path, statements: str) -> Iterator[list[str]]:
    """Like `mariadb`."""
    programs = max(Path("/usr/lib/postgresql").glob("*/bin"))
    # PostgreSQL refuses to run as root, and only root can enter the test's directory.
    with tempfile.TemporaryDirectory() as data:
        shutil.chown(data, "nobody")
        nobody = {"user": "nobody", "cwd": data}
        run(programs / "initdb", "--no-sync", "--encoding=UTF8", "--username=root", "--auth-host=scram-sha-256", data, **nobody)
        with Process(programs / "postgres", "-D", data, "-k", data, "-F", log=directory / "postgresql.log", **nobody) as server:
            client = [programs / "psql", "-X", "--set=ON_ERROR_STOP=1", f"--host={data}", "--username=root"]
            wait_for("PostgreSQL", lambda: attempt(*client, "postgres", input="CREATE DATABASE staff").returncode == 0)
            run(*client, "staff", input=f"CREATE ROLE otp LOGIN PASSWORD '{PASSWORD}' IN ROLE pg_read_all_data; {statements}")
            yield resolver_options("postgresql", directory)
            # SIGTERM would wait for the nodes to disconnect.
            server.stop(SIGINT)
