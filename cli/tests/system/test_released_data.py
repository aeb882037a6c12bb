#!/usr/bin/env python3
"""Checks that data stored by released versions is still complete and usable: check.py [PROGRAM]

See README.md for the changes that a later version may make to the data.
"""

import json
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

import otp
from client import Client
from login import Login
from namespaces import enter_namespaces
from program import Cluster, Program, wait_for
from repairs import ON_LOAD, ON_UPGRADE, repaired
from restore import URL, restore
from servers import Servers
from tokens import SEED
from view import differences, view

HERE = Path(__file__).resolve().parent
# A cluster restored from a backup has its own audit log, reports and nodes.
NOT_IN_BACKUPS = {"audit trail", "reports", "nodes"}


class Check:
    """Checks one unpacked data set."""

    def __init__(self, directory: Path, program: Program, servers: Servers) -> None:
        self.directory, self.program, self.servers = directory, program, servers
        self.expected = json.loads((directory / "expected.json").read_text())
        self.release = self.expected["version"]
        self.view = self.expected["view"] | repaired(self.expected["view"], ON_LOAD, self.release)
        self.logins = [Login(**login) for login in self.expected["logins"]]
        # Collect all failures, since they are mostly independent.
        self.checks, self.failures = 0, []

    def expect(self, about: str, found: Any, right: Any = True) -> None:
        """Records a failure if the values differ."""
        self.checks += 1
        if found != right:
            self.failures.append(f"{about}: {found!r}, not {right!r}")

    def compare(self, about: str, expected: dict[str, Any], admin: Client) -> None:
        """Checks that the state visible to administrators is unchanged."""
        self.checks += len(expected)
        self.failures += [f"{about}: {difference}" for difference in differences(expected, view(admin))]

    def log_in(self, about: str, cluster: Cluster, attempts: list[tuple[Login, bool]]) -> None:
        """Attempts the logins, rotating across the nodes."""
        for number, (login, accepted) in enumerate(attempts):
            url = cluster.urls[number % len(cluster.urls)]
            self.expect(f"{about}: login, {login.about}", login.is_accepted(url, self.servers), accepted)

    def all(self) -> None:
        """Starts the stored cluster, upgrades it and restarts it."""
        renew_certificates(self.directory / "cluster")
        dev = ("dev", "--data-dir", self.directory / "cluster", "--no-demo")
        with Cluster(self.program, *dev) as cluster:
            self.data(cluster)
            # Check the backups while the upgrade runs, which takes a few seconds.
            for name, counts in self.expected["counts"].items():
                self.backup(name, counts)
            seen = self.upgrade(cluster)
        with Cluster(self.program, *dev) as cluster:
            self.compare("upgraded data", seen, cluster.administrator())
            self.log_in("upgraded data", cluster, [(login, login.accepted) for login in self.logins if login.is_repeatable])
        trail, key = self.directory / "trail.jsonl", self.directory / "audit-key.pem"
        # 0.1.0 did not sign the log before an export.
        options = ["--allow-unsigned-tail"] if self.release == "0.1.0" else []
        self.program.run("audit", "verify", "--file", trail, "--key", key, *options)

    def data(self, cluster: Cluster) -> None:
        """Checks the contents of the data directories."""
        admin = cluster.administrator()
        later = repaired(self.view, ON_UPGRADE, self.release)
        self.compare("data", {section: value for section, value in self.view.items() if section not in later}, admin)
        self.log_in("data", cluster, [(login, login.accepted) for login in self.logins])
        key_client = Client(cluster.urls[1], key=self.expected["key"])
        self.expect(
            "data: tokens that an API key may see", key_client.get("/admin/show", serial="HOTP")["resultset"]["tokens"], 1
        )
        status, _ = key_client.send("GET", "/system/getConfig", {}, {})
        self.expect("data: request outside the API key's scope", status, 403)

    def upgrade(self, cluster: Cluster) -> dict[str, Any]:
        """Waits for the format upgrade, writes new data and returns the state visible to administrators."""
        admin = cluster.administrator()
        wait_for("the upgrade", lambda: is_upgraded(admin))
        later = repaired(self.view, ON_UPGRADE, self.release)
        wait_for(f"the repairs {later}", lambda: not list(differences(later, view(admin))))
        admin.post("/admin/init", type="hmac", serial="NEW", otpkey=SEED)
        # These fail if two nodes differ or a row of the audit log was changed.
        self.program.administer("cluster", "compare")
        self.program.administer("audit", "verify")
        return view(admin)

    def backup(self, name: str, counts: dict[str, int]) -> None:
        """A backup is complete, and a new cluster can start from it."""
        about = f"backup {name}"
        file, cluster_key = self.directory / f"{name}.backup", self.directory / "cluster/cluster.key"
        secret: list[str | Path] = ["--backup-key", self.directory / "backup.key"]
        if name == "passphrase":
            secret = ["--passphrase-file", self.directory / "passphrase"]
        content = json.loads(self.program.run("backup", "verify", file, *secret, "--cluster-key", cluster_key, "--json"))
        self.expect(f"{about}: records", content["counts"], counts)
        self.expect(f"{about}: secrets that fail to decrypt", [key for key in content["keys"] if not key["opened"]], [])
        # Restore next to the nodes, so that relative paths to user files resolve.
        directory = self.directory / "cluster" / name
        configuration = restore(self.program, directory, file, secret, None if content["included_keys"] else cluster_key)
        with Cluster(self.program, "server", "--config", configuration, urls=[URL]) as cluster:
            kept = {section: value for section, value in self.view.items() if section not in NOT_IN_BACKUPS}
            self.compare(about, kept, cluster.administrator())
            right = [login.accepted if login.restored is None else login.restored for login in self.logins]
            self.log_in(about, cluster, list(zip(self.logins, right, strict=True)))


def is_upgraded(admin: Client) -> bool:
    """Returns True if the cluster uses the newest format that its nodes support."""
    status = admin.get("/cluster/status")
    return all(node["supported_level"] == status["format_level"] for node in status["nodes"])


def renew_certificates(cluster: Path) -> None:
    """Removes all certificates if any is about to expire. `tessera dev` then regenerates them."""
    for file in [cluster / "ca.pem", *cluster.glob("node-*/node.pem")]:
        command = ["openssl", "x509", "-noout", "-checkend", "86400", "-in", str(file)]
        if subprocess.run(command, stdout=subprocess.DEVNULL, check=False).returncode:
            for pem in cluster.rglob("*.pem"):
                pem.unlink()
            return


def check(archive: Path, path: Path) -> bool:
    """Returns True if the data set passes all checks."""
    with tempfile.TemporaryDirectory(prefix="tessera-released-") as name, Servers() as servers:
        directory = Path(name)
        subprocess.run(["tar", "--extract", "--no-same-owner", "--file", archive, "--directory", directory], check=True)
        program = Program(path, directory)
        subject = Check(directory, program, servers)
        assert time.time() > subject.expected["made"], "the clock is wrong: the data set was created in the future"
        subject.all()
        version = program.run("--version").strip()
    for failure in subject.failures:
        print(failure)
    release = archive.name.removesuffix(".tar.gz")
    print(f"{version} on the data of {release}: {subject.checks} checks, {len(subject.failures)} failures", flush=True)
    return not subject.failures


def main() -> None:
    """Checks all data sets, oldest first."""
    enter_namespaces()
    otp.check_test_vectors()
    path = Path(sys.argv[1] if len(sys.argv) > 1 else HERE.parents[2] / "target/debug/tessera").resolve()
    good = [check(archive, path) for archive in sorted(HERE.glob("*.tar.gz"))]
    sys.exit(0 if good and all(good) else 1)


if __name__ == "__main__":
    main()
