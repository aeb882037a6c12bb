"""Creates a release's `data.tar.gz`. README.md describes its contents."""

import contextlib
import dataclasses
import json
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from harness.client import Client
from harness.cluster import Cluster
from harness.process import run
from harness.wait import wait_for
from released import configuration, logins, tokens
from released.kinds import check_kinds
from released.login import RADIUS_PORT, Login, wrong_results
from released.records import Records
from released.servers import Servers
from released.services import Services
from released.view import view

# These files are specific to a machine or run.
EXCLUDED = ("cluster.json", "cluster.log", "node.log", ".local")


class DataSetBuilder:
    """Populates a running cluster and records the expected state for later versions."""

    def __init__(self, directory: Path, cluster: Cluster, servers: Servers) -> None:
        self.directory, self.cluster, self.servers = directory, cluster, servers
        self.admin = cluster.administrator()
        cluster.tessera("login")
        cluster.account = {}

    def make(self) -> dict[str, Any]:
        """Creates all records in dependency order and returns the contents of `expected.json`."""
        configuration.resolvers(self.cluster, self.admin, self.directory / "cluster")
        configuration.settings(self.admin)
        configuration.providers(self.admin)
        configuration.policies(self.admin)
        key = configuration.administrators(self.admin)
        tokens.enroll(self.admin, tokens.UNDER_FIRST_KEY)
        more_logins = Records(self.cluster, self.admin).create()
        self.change_cluster_key()
        tokens.enroll(self.admin, tokens.UNDER_SECOND_KEY)
        tokens.change(self.admin)
        # In the past, so that the current time steps are unused even if the data set is tested at once.
        now = time.time() - 60
        self.log_in(logins.before(now))
        transactions = {
            "OCRA": tokens.challenge(self.admin, "OCRA", "87654321"),
            "OCRA-COUNTER": tokens.challenge(self.admin, "OCRA-COUNTER", "11223344"),
        }
        self.queue_notice()
        Client(self.cluster.urls[1], "eve", "Eve-2026-geheim").get("/admin/logout")
        self.invite_nodes()
        self.delete_reports()
        self.trim_audit_log()
        self.cluster.tessera("backup", "new-key", self.directory / "backup.key")
        # The first backup leaves a timestamp for the others to contain.
        self.cluster.tessera("backup", "create", "../first.backup", "--backup-key=backup.key", cwd=self.directory)
        self.make_snapshot()
        counts = self.make_backups()
        self.export_audit_log()
        return {
            "version": self.cluster.tessera("--version").split()[1],
            "made": now,
            "key": key,
            "counts": counts,
            "logins": [dataclasses.asdict(login) for login in logins.after(now, transactions) + more_logins],
            "view": self.lasting_view(),
        }

    def lasting_view(self) -> dict[str, Any]:
        seen = view(self.admin)
        # This token sends a message for each backup, and so differs between them.
        del seen["token TRANSIT"]
        # An invitation's token is removed when its link expires, which also adds a report.
        del seen["reports"]["works"]
        return {name: section for name, section in seen.items() if not name.startswith("token TOTP0")}

    def log_in(self, attempts: list[Login]) -> None:
        wrong = wrong_results(attempts, self.cluster.urls, self.servers)
        assert not wrong, wrong

    def change_cluster_key(self) -> None:
        """Rotates the cluster key, so that the data has PINs under two keys."""
        self.cluster.tessera("key", "add", self.directory / "cluster/cluster.key")
        wait_for("the second key", lambda: all(2 in node["keys"] for node in self.admin.get("/cluster/keys")["nodes"]))
        self.cluster.tessera("key", "rotate")

    def queue_notice(self) -> None:
        """The mail server defers this notice, which would also delay any later invitations."""
        self.admin.post("/system/setConfig", key="notifications.events", value="pin")
        self.admin.post("/admin/set", serial="BUSY", pin="new")

    def invite_nodes(self) -> None:
        """Creates one revoked and one pending node invitation."""
        self.cluster.tessera("cluster", "remove", self.admin.post("/cluster/token")["node"])
        self.admin.post("/cluster/token")

    def delete_reports(self) -> None:
        """Deletes the reports of one realm; the others stay."""
        tomorrow = time.strftime("%Y-%m-%d", time.gmtime(time.time() + 86400))
        self.admin.post("/reporting/delete_before", date=tomorrow, realms="office", status="*")

    def trim_audit_log(self) -> None:
        """Replaces the oldest rows of the audit log with a hash."""
        self.admin.post("/system/setConfig", key="audit.retention_rows", value="100")
        wait_for("the audit log to be trimmed", lambda: self.admin.get("/cluster/history")["anchor"]["row"] > 0, interval=1)
        self.admin.post("/system/setConfig", key="audit.retention_rows", value="0")

    @contextlib.contextmanager
    def short_lived_records(self) -> Iterator[None]:
        """Ensures that a cached reply and a message in transit exist, for a few seconds."""
        messages = self.servers.messages["sms"]
        before = len(messages)
        self.servers.delivering.clear()
        ask = Client(self.cluster.urls[2]).accepted
        asking = threading.Thread(target=ask, kwargs={"key": f"asked {before}", "serial": "TRANSIT", "pass": "s"})
        asking.start()
        wait_for("the message", lambda: len(messages) > before)
        yield
        self.servers.delivering.set()
        asking.join()

    def make_snapshot(self) -> None:
        """Takes a snapshot on each node, with every kind of record and with log entries after it."""
        # If every kind of record still exists in this backup, it is also in the snapshot.
        self.back_up(self.directory.parent / "check.backup", "--backup-key", self.directory / "backup.key", snapshot=True)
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
        return {name: self.back_up(self.directory / f"{name}.backup", *options) for name, options in sorts.items()}

    def back_up(self, file: Path, *options: str | Path, snapshot: bool = False) -> dict[str, int]:
        """Makes a backup, and checks that it has every kind of record."""

        def catch_message() -> dict[str, int] | None:
            file.unlink(missing_ok=True)
            with self.short_lived_records():
                if snapshot:
                    self.cluster.tessera("cluster", "snapshot")
                counts = self.cluster.json("backup", "create", file, *options)["counts"]
            return counts if "messages" in counts else None

        # A delivery cannot be held for as long as a busy machine may need.
        counts = wait_for("a backup with a message in transit", catch_message)
        check_kinds(counts)
        return counts

    def export_audit_log(self) -> None:
        """Exports the audit log, with the key that verifies its signatures."""
        (self.directory / "audit-key.pem").write_text(self.cluster.tessera("audit", "key"))
        self.cluster.tessera("audit", "export", self.directory / "trail.jsonl")


def make_data_set(scratch: Path) -> bytes:
    directory, archive = scratch / "set", scratch / "data.tar.gz"
    directory.mkdir()
    with Servers() as servers, Services(), Cluster(directory / "cluster", 3, password=configuration.ADMIN_PASSWORD) as cluster:
        expected = DataSetBuilder(directory, cluster.start_dev(f"--radius-port={RADIUS_PORT}"), servers).make()
        cluster.stop()
    (directory / "expected.json").write_text(json.dumps(expected, ensure_ascii=False, indent=1, sort_keys=True))
    options = ["--owner=0", "--group=0", *(f"--exclude={name}" for name in EXCLUDED)]
    parts = sorted(part.name for part in directory.iterdir())
    run("tar", "--create", "--gzip", "--file", archive, "--directory", directory, *options, *parts)
    return archive.read_bytes()
