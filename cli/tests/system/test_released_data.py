"""Data stored by released versions is still complete and usable. released/README.md lists the changes that are allowed."""

import dataclasses
import json
import shutil
import time
from pathlib import Path

import pytest

from harness.client import Client
from harness.cluster import Cluster
from harness.paths import PROGRAM
from harness.process import attempt, run
from harness.wait import wait_for
from released.configuration import ADMIN_PASSWORD
from released.login import Login, wrong_results
from released.repairs import ON_LOAD, ON_UPGRADE, repaired
from released.servers import Servers
from released.tokens import SEED
from released.view import differences, view

pytestmark = pytest.mark.deploy
ARCHIVES = sorted(Path(__file__).with_name("released").glob("*.tar.gz"))
# The option that opens each backup, and its file.
BACKUPS = {
    "key": ("--backup-key", "backup.key"),
    "cluster-key": ("--backup-key", "backup.key"),
    "passphrase": ("--passphrase-file", "passphrase"),
}
# A cluster restored from a backup has its own audit log, reports and nodes.
NOT_IN_BACKUPS = {"audit trail", "reports", "nodes"}


class DataSet:
    def __init__(self, archive, directory):
        run("tar", "--extract", "--no-same-owner", "--file", archive, "--directory", directory)
        self.directory, self.expected = directory, json.loads((directory / "expected.json").read_text())
        assert time.time() > self.expected["made"], "the clock is wrong: the data set was created in the future"
        self.release = self.expected["version"]
        self.view = self.expected["view"] | repaired(self.expected["view"], ON_LOAD, self.release)
        self.logins = [Login(**login) for login in self.expected["logins"]]

    def view_without(self, sections):
        return {section: value for section, value in self.view.items() if section not in sections}


@pytest.fixture(params=ARCHIVES, ids=lambda archive: archive.name.removesuffix(".tar.gz"))
def data(request, tmp_path):
    return DataSet(request.param, tmp_path)


@pytest.fixture
def servers():
    with Servers() as servers:
        yield servers


def is_upgraded(admin):
    """Returns True if the cluster uses the newest format that its nodes support."""
    status = admin.get("/cluster/status")
    return all(node["supported_level"] == status["format_level"] for node in status["nodes"])


def renew_certificates(cluster):
    """Removes all certificates if any is about to expire. `tessera dev` then regenerates them."""
    for file in [cluster / "ca.pem", *cluster.glob("node-*/node.pem")]:
        if attempt("openssl", "x509", "-noout", "-checkend", "86400", "-in", file).returncode:
            for pem in cluster.rglob("*.pem"):
                pem.unlink()
            return


def check_state(cluster, servers, expected, logins):
    """Reports all failures at once, since they are mostly independent."""
    failures = [*differences(expected, view(cluster.administrator())), *wrong_results(logins, cluster.urls, servers)]
    assert not failures, "\n".join(failures)


def test_data_sets_exist():
    assert ARCHIVES


def test_stored_cluster_opens_upgrades_and_restarts(data, servers):
    later = repaired(data.view, ON_UPGRADE, data.release)
    with Cluster(data.directory / "cluster", 3, password=ADMIN_PASSWORD) as cluster:
        renew_certificates(cluster.directory)
        check_state(cluster.start_dev(), servers, data.view_without(later), data.logins)
        key_client = Client(cluster.urls[1], key=data.expected["key"])
        assert key_client.get("/admin/show", serial="HOTP")["resultset"]["tokens"] == 1
        assert key_client.send("GET", "/system/getConfig")[0] == 403

        admin = cluster.administrator()
        wait_for("the upgrade", lambda: is_upgraded(admin))
        wait_for(f"the repairs {later}", lambda: not list(differences(later, view(admin))))
        admin.post("/admin/init", type="hmac", serial="NEW", otpkey=SEED)
        # These fail if two nodes differ or a row of the audit log was changed.
        cluster.tessera("cluster", "compare")
        cluster.tessera("audit", "verify")
        upgraded = view(admin)
        cluster.stop()

        check_state(cluster.start_dev(), servers, upgraded, [login for login in data.logins if login.is_repeatable])
        cluster.stop()


@pytest.mark.parametrize("name", BACKUPS)
def test_backup_is_complete_and_starts_a_new_cluster(data, servers, name):
    assert data.expected["counts"].keys() == BACKUPS.keys()
    option, secret = BACKUPS[name]
    backup, old_key = (
        [data.directory / f"{name}.backup", option, data.directory / secret],
        data.directory / "cluster/cluster.key",
    )
    content = json.loads(run(PROGRAM, "backup", "verify", *backup, "--cluster-key", old_key, "--json"))
    assert content["counts"] == data.expected["counts"][name]
    assert [key for key in content["keys"] if not key["opened"]] == []

    with Cluster(data.directory / "restored", port=7490, cluster_port=7590, password=ADMIN_PASSWORD) as cluster:
        # Only the user files, which the resolvers find by relative paths.
        shutil.copytree(old_key.parent, cluster.directory, ignore=shutil.ignore_patterns("node-*", "*.pem", "*.key"))
        cluster.create({"admin.password": None, "members": None}).key.unlink()
        if not content["included_keys"]:
            shutil.copy(old_key, cluster.key)
        cluster.tessera("backup", "restore", *backup, "--config", cluster.nodes[0].config)
        logins = [one if one.restored is None else dataclasses.replace(one, accepted=one.restored) for one in data.logins]
        check_state(cluster.start(), servers, data.view_without(NOT_IN_BACKUPS), logins)
        cluster.stop()


def test_exported_audit_log_verifies(data):
    # 0.1.0 did not sign the log before an export.
    options = ["--allow-unsigned-tail"] if data.release == "0.1.0" else []
    run(PROGRAM, "audit", "verify", "--file", "trail.jsonl", "--key", "audit-key.pem", *options, cwd=data.directory)
