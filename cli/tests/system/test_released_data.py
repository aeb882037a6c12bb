"""Data stored by released versions is still complete and usable. released/README.md lists the changes that are allowed."""

import dataclasses

import pytest

from harness.client import Client
from harness.paths import PROGRAM
from harness.process import run
from harness.wait import wait_for
from released import archive
from released.login import RADIUS_PORT, Login, wrong_results
from released.repairs import ON_LOAD, ON_UPGRADE, repaired
from released.servers import Servers
from released.services import Services
from released.tokens import SEED
from released.view import differences, view

pytestmark = pytest.mark.deploy
# The data of the two releases named 0.2.0 has another layout, and its own tests.
RELEASES = sorted({"0.1.0", *(path.name for path in archive.FROZEN.iterdir() if not path.name.startswith("0.2.0-"))})
# The option that opens each backup, and its file.
BACKUPS = {
    "key": ("--backup-key", "backup.key"),
    "cluster-key": ("--backup-key", "backup.key"),
    "passphrase": ("--passphrase-file", "passphrase"),
}
# A cluster restored from a backup has its own audit log, reports and nodes.
NOT_IN_BACKUPS = {"audit trail", "reports", "nodes"}


class DataSet:
    def __init__(self, release, directory):
        self.directory, self.expected = directory, archive.unpack(release, directory)
        self.release = self.expected["version"]
        self.view = self.expected["view"] | repaired(self.expected["view"], ON_LOAD, self.release)
        self.logins = [Login(**login) for login in self.expected["logins"]]

    def view_without(self, sections):
        return {section: value for section, value in self.view.items() if section not in sections}


@pytest.fixture(scope="module", params=[*RELEASES, "unreleased"])
def release(request, directory):
    return archive.FROZEN / request.param if request.param in RELEASES else archive.freeze("data.tar.gz", directory).parent


@pytest.fixture
def data(release, tmp_path):
    return DataSet(release, tmp_path)


@pytest.fixture
def servers():
    with Servers() as servers, Services():
        yield servers


def check_state(cluster, servers, expected, logins):
    """Reports all failures at once, since they are mostly independent."""
    found = view(cluster.administrator(), "history" in expected)
    failures = [*differences(expected, found), *wrong_results(logins, cluster.urls, servers)]
    assert not failures, "\n".join(failures)


def test_stored_cluster_opens_upgrades_and_restarts(data, servers):
    later = repaired(data.view, ON_UPGRADE, data.release)
    with archive.stored_cluster(data.directory) as cluster:
        check_state(cluster.start_dev(), servers, data.view_without(later), data.logins)
        key_client = Client(cluster.urls[1], key=data.expected["key"])
        assert key_client.get("/admin/show", serial="HOTP")["resultset"]["tokens"] == 1
        assert key_client.send("GET", "/system/getConfig")[0] == 403

        admin = cluster.administrator()
        archive.wait_for_upgrade(admin)
        wait_for(f"the repairs {later}", lambda: not list(differences(later, view(admin, "history" in later))))
        admin.post("/admin/init", type="hmac", serial="NEW", otpkey=SEED)
        if data.release == "0.1.0":
            archive.check_upgrade_reminder(cluster, 1)
        archive.check_consistency(cluster)
        upgraded = view(admin, "history" in data.view)
        cluster.stop()

        check_state(cluster.start_dev(), servers, upgraded, [login for login in data.logins if login.is_repeatable])
        cluster.stop()


@pytest.mark.parametrize("name", BACKUPS)
def test_backup_is_complete_and_starts_a_new_cluster(data, servers, name):
    assert data.expected["counts"].keys() == BACKUPS.keys()
    option, secret = BACKUPS[name]
    backup = [data.directory / f"{name}.backup", option, data.directory / secret]
    key = data.directory / "cluster/cluster.key"
    assert archive.verify_backup(backup, key)["counts"] == data.expected["counts"][name]
    with archive.restored_cluster(backup, key, RADIUS_PORT) as cluster:
        logins = [one if one.restored is None else dataclasses.replace(one, accepted=one.restored) for one in data.logins]
        for api_key in data.view["API keys"].values():
            api_key["invalidated"] = True
        check_state(cluster.start(), servers, data.view_without(NOT_IN_BACKUPS), logins)
        if (data.release, name) == ("0.1.0", "key"):
            assert archive.unreviewed_level(cluster) == 1
        cluster.stop()


def test_exported_audit_log_verifies(data):
    # 0.1.0 did not sign the log before an export.
    options = ["--allow-unsigned-tail"] if data.release == "0.1.0" else []
    run(PROGRAM, "audit", "verify", "--file", "trail.jsonl", "--key", "audit-key.pem", *options, cwd=data.directory)
