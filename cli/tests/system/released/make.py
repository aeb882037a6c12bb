#!/usr/bin/env python3
"""Creates a release's data set in this directory: make.py PROGRAM

See README.md for its contents and when to run this.
"""

import contextlib
import dataclasses
import json
import re
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from harness.client import Client
from harness.cluster import Cluster
from harness.paths import REPOSITORY
from harness.process import run
from harness.wait import wait_for
from released import configuration, logins, tokens
from released.login import Login, wrong_results
from released.namespaces import enter_namespaces
from released.servers import Servers
from released.view import view

HERE = Path(__file__).resolve().parent
SOURCE = REPOSITORY / "node/src/backup/inspect.rs"
# The kinds of records, as `tessera backup verify` names them, and the format level that added them.
KINDS = {
    "tokens": 1,
    "token usages": 1,
    "challenges": 1,
    "realms": 1,
    "resolvers": 1,
    "settings": 1,
    "administrators": 1,
    "revoked sessions": 1,
    "cluster secrets": 1,
    "kept replies": 1,
    "audit trail anchors": 1,
    "lists of nodes": 1,
    "policies": 1,
    "message providers": 1,
    "messages": 1,
    "lists of deleted reports": 1,
    "API keys": 1,
    # A cluster without this record has level 1.
    "format levels": 2,
    "lists of upgrades": 2,
}
# These files are specific to a machine or run, and `tessera dev` recreates them.
EXCLUDED = ("cluster.json", "cluster.log", "node.log")


class DataSetBuilder:
    """Populates a running cluster and records the expected state for later versions."""

    def __init__(self, directory: Path, cluster: Cluster, servers: Servers) -> None:
        self.directory, self.cluster, self.servers = directory, cluster, servers
        self.admin = cluster.administrator()

    def make(self) -> dict[str, Any]:
        """Creates all records in dependency order and returns the contents of `expected.json`."""
        configuration.resolvers(self.cluster, self.admin, self.directory / "cluster")
        configuration.settings(self.admin)
        configuration.providers(self.admin)
        configuration.policies(self.admin)
        key = configuration.administrators(self.admin)
        tokens.enroll(self.admin, tokens.UNDER_FIRST_KEY)
        self.change_cluster_key()
        tokens.enroll(self.admin, tokens.UNDER_SECOND_KEY)
        tokens.change(self.admin)
        now = time.time()
        self.log_in(logins.before(now))
        transactions = {
            "OCRA": tokens.challenge(self.admin, "OCRA", "87654321"),
            "OCRA-COUNTER": tokens.challenge(self.admin, "OCRA-COUNTER", "11223344"),
        }
        self.invite_nodes()
        self.delete_reports()
        self.trim_audit_log()
        self.cluster.tessera("backup", "new-key", self.directory / "backup.key")
        self.make_snapshot()
        counts = self.make_backups()
        self.export_audit_log()
        return {
            "version": self.cluster.tessera("--version").split()[1],
            "made": now,
            "key": key,
            "counts": counts,
            "logins": [dataclasses.asdict(login) for login in logins.after(now, transactions)],
            "view": view(self.admin),
        }

    def log_in(self, attempts: list[Login]) -> None:
        wrong = wrong_results(attempts, self.cluster.urls, self.servers)
        assert not wrong, wrong

    def change_cluster_key(self) -> None:
        """Rotates the cluster key, so that the data has PINs under two keys."""
        self.cluster.tessera("key", "add", self.directory / "cluster/cluster.key")
        wait_for("the second key", lambda: all(2 in node["keys"] for node in self.admin.get("/cluster/keys")["nodes"]))
        self.cluster.tessera("key", "rotate")

    def invite_nodes(self) -> None:
        """Creates one revoked and one pending node invitation."""
        self.admin.post("/cluster/token")
        self.cluster.tessera("cluster", "remove", 4)
        self.admin.post("/cluster/token")

    def delete_reports(self) -> None:
        """Deletes the reports of one realm; the others stay."""
        tomorrow = time.strftime("%Y-%m-%d", time.gmtime(time.time() + 86400))
        self.admin.post("/reporting/delete_before", date=tomorrow, realms="office", status="*")

    def trim_audit_log(self) -> None:
        """Replaces the oldest rows of the audit log with a hash."""
        self.admin.post("/system/setConfig", key="audit.retention_rows", value="100")
        wait_for("the audit log to be trimmed", lambda: self.admin.get("/cluster/history")["anchor"]["row"] > 0)
        self.admin.post("/system/setConfig", key="audit.retention_rows", value="0")

    @contextlib.contextmanager
    def short_lived_records(self) -> Iterator[None]:
        """Ensures that all short-lived records exist: a revoked session, a cached reply and a message in transit."""
        Client(self.cluster.urls[1], "eve", "Eve-2026-geheim").get("/admin/logout")
        messages = self.servers.messages["sms"]
        before = len(messages)
        self.servers.delivering.clear()
        ask = Client(self.cluster.urls[2]).accepted
        asking = threading.Thread(target=ask, kwargs={"key": f"asked {before}", "serial": "SMS", "pass": "s"})
        asking.start()
        wait_for("the message", lambda: len(messages) > before)
        yield
        self.servers.delivering.set()
        asking.join()

    def make_snapshot(self) -> None:
        """Takes a snapshot on each node, with every kind of record and with log entries after it."""
        with self.short_lived_records():
            self.cluster.tessera("cluster", "snapshot")
            # If every kind of record still exists now, it is also in the snapshot.
            self.back_up(self.directory.parent / "after-snapshot.backup", "--backup-key", self.directory / "backup.key")
        self.log_in([Login("hmac, after the snapshot", True, logins.ALICE, "1234", *logins.hotp(6))])
        self.admin.post("/admin/init", type="hmac", serial="BEHIND", otpkey=tokens.SEED)
        self.admin.post("/system/setConfig", key="behind.snapshot", value="yes")

    def make_backups(self) -> dict[str, dict[str, int]]:
        """Creates one backup of each type and returns their record counts by kind."""
        key = ("--backup-key", self.directory / "backup.key")
        passphrase = self.directory / "passphrase"
        passphrase.touch(0o600)
        passphrase.write_text("zwölf Zeichen und mehr\n")
        sorts: dict[str, tuple[str | Path, ...]] = {
            "key": key,
            "passphrase": ("--passphrase-file", passphrase),
            "cluster-key": (*key, "--include-cluster-key", self.directory / "cluster/cluster.key"),
        }
        with self.short_lived_records():
            return {name: self.back_up(self.directory / f"{name}.backup", *options) for name, options in sorts.items()}

    def back_up(self, file: Path, *options: str | Path) -> dict[str, int]:
        """Makes a backup, and checks that it has every kind of record."""
        content = json.loads(self.cluster.tessera("backup", "create", file, *options, "--json"))
        missing = kinds(content["level"]) - content["counts"].keys()
        assert not missing, f"the data set has no {missing}"
        return content["counts"]

    def export_audit_log(self) -> None:
        """Exports the audit log, with the key that verifies its signatures."""
        (self.directory / "audit-key.pem").write_text(self.cluster.tessera("audit", "key"))
        self.cluster.tessera("audit", "export", self.directory / "trail.jsonl")


def kinds(level: int) -> set[str]:
    """Returns the kinds of records that exist at a format level."""
    known = set(re.findall(r'Key::.* => "(.+)"', SOURCE.read_text()))
    assert known == KINDS.keys(), f"KINDS does not match {SOURCE}: {known ^ KINDS.keys()}"
    return {kind for kind, since in KINDS.items() if since <= level}


def main() -> None:
    """Creates and archives the data set."""
    enter_namespaces()
    with tempfile.TemporaryDirectory(prefix="tessera-released-") as name:
        program, directory = Path(sys.argv[1]).resolve(), Path(name, "set")
        archive = HERE / f"{run(program, '--version').split()[1]}.tar.gz"
        assert not archive.exists(), f"{archive} is frozen"
        directory.mkdir()
        cluster = Cluster(directory / "cluster", 3, password=configuration.ADMIN_PASSWORD, program=program)
        with Servers() as servers, cluster:
            expected = DataSetBuilder(directory, cluster.start_dev(), servers).make()
            cluster.stop()
        (directory / "expected.json").write_text(json.dumps(expected, ensure_ascii=False, indent=1, sort_keys=True))
        options = ["--owner=0", "--group=0", *(f"--exclude={name}" for name in EXCLUDED)]
        parts = sorted(part.name for part in directory.iterdir())
        run("tar", "--create", "--gzip", "--file", archive, "--directory", directory, *options, *parts)
        print(f"{archive.name}: {archive.stat().st_size >> 10} KiB")


if __name__ == "__main__":
    main()
