"""Data stored by released versions is still complete and usable. released/README.md lists the changes that are allowed."""

import itertools
import json

import pytest

from harness.client import Client
from harness.paths import PROGRAM
from harness.process import run
from released import archive, conversions
from released.login import RADIUS_PORT, Login, wrong_results
from released.repairs import ALWAYS, WITH_AUDIT_LOG, repaired
from released.servers import Servers
from released.services import Services
from released.tokens import SEED
from released.view import after_restore, differences, view

# The data of the two releases named 0.2.0 has another layout, and its own tests.
RELEASES = sorted(path.name for path in archive.FROZEN.iterdir() if not path.name.startswith("0.2.0-"))
# The option that opens each backup, and its file.
BACKUPS = {
    "key": ("--backup-key", "backup.key"),
    "cluster-key": ("--backup-key", "backup.key"),
    "passphrase": ("--passphrase-file", "passphrase"),
}
# A cluster restored from a backup has its own audit log, reports and nodes.
NOT_IN_BACKUPS = {"audit trail", "reports", "nodes"}
# A restore forgets the first OTP of its resynchronization.
HALF_RESYNCED = "token HALF-RESYNCED"
# A token proves identity only in its own realms.
NOW_REJECTED = {"a trusted token in another realm's portal": {"accepted": False}}
RENAMED_KINDS = {"recovered administrators": "Owners without a token"}


class DataSet:
    def __init__(self, release, directory):
        self.directory, self.expected = directory, archive.unpack(release, directory)
        self.release, self.cluster_key = self.expected["version"], directory / "cluster/cluster.key"
        self.view = repaired(self.expected["view"], ALWAYS, self.release)
        self.logins = [Login(**login | NOW_REJECTED.get(login["about"], {})) for login in self.expected["logins"]]

    def backup(self, name):
        option, secret = BACKUPS[name]
        return [self.directory / f"{name}.backup", option, self.directory / secret]

    def open(self, source):
        """Returns a stopped cluster with its expected view and logins. `source` is "nodes" or the name of a backup."""
        if source == "nodes":
            return archive.stored_cluster(self.directory), repaired(self.view, WITH_AUDIT_LOG, self.release), self.logins
        expected = {section: value for section, value in after_restore(self.view).items() if section not in NOT_IN_BACKUPS}
        expected["API keys"] = {name: key | {"invalidated": True} for name, key in expected["API keys"].items()}
        info = json.loads(expected[HALF_RESYNCED]["LinOtp.TokenInfo"])
        del info["otp1c"], info["dueDate"]
        expected[HALF_RESYNCED] = expected[HALF_RESYNCED] | {"LinOtp.TokenInfo": json.dumps(info)}
        logins = [one.after_restore() for one in self.logins]
        return archive.restored_cluster(self.backup(source), self.cluster_key, RADIUS_PORT), expected, logins


@pytest.fixture(scope="module", params=[*RELEASES, "unreleased"])
def release(request, directory):
    return archive.FROZEN / request.param if request.param in RELEASES else archive.freeze(directory)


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


@pytest.mark.deploy
def test_stored_cluster_opens_and_restarts(data, servers):
    cluster, expected, logins = data.open("nodes")
    with cluster:
        check_state(cluster.start(), servers, expected, logins)
        key_client = Client(cluster.urls[1], key=data.expected["key"])
        assert key_client.get("/admin/show", serial="HOTP")["resultset"]["tokens"] == 1
        assert key_client.send("GET", "/system/getConfig")[0] == 403

        admin = cluster.administrator()
        admin.post("/admin/init", type="hmac", serial="NEW", otpkey=SEED)
        archive.check_consistency(cluster)
        converted = view(admin, "history" in expected)
        cluster.stop()

        check_state(cluster.start(), servers, converted, [login for login in logins if login.is_repeatable])
        cluster.stop()


@pytest.mark.deploy
@pytest.mark.parametrize("name", BACKUPS)
def test_backup_is_complete_and_starts_a_new_cluster(data, servers, name):
    assert data.expected["counts"].keys() == BACKUPS.keys()
    counts = {RENAMED_KINDS.get(kind, kind): count for kind, count in data.expected["counts"][name].items()}
    assert archive.verify_backup(data.backup(name), data.cluster_key)["counts"] == counts
    cluster, expected, logins = data.open(name)
    with cluster:
        check_state(cluster.start(), servers, expected, logins)
        cluster.stop()


def crash_cases():
    """A backup needs only one node. The oldest release runs with three, because one of its conversions reads the audit log."""
    quick = [(RELEASES[0], "nodes"), (RELEASES[-1], "key")]
    for case in itertools.product(RELEASES, ("nodes", "key")):
        yield pytest.param(*case, marks=pytest.mark.deploy if case in quick else pytest.mark.long)


@pytest.mark.parametrize(("version", "source"), list(crash_cases()))
def test_conversions_survive_crashes_and_leave_nothing_to_do(version, source, servers, tmp_path):
    cluster, expected, logins = DataSet(archive.FROZEN / version, tmp_path).open(source)
    with cluster:
        interrupted = conversions.crash_in_each(cluster)
        assert (version, source) != (RELEASES[0], "nodes") or interrupted == conversions.CONVERSIONS
        conversions.start(cluster)
        check_state(cluster, servers, expected, logins)
        archive.check_consistency(cluster)
        cluster.stop()
        conversions.check_nothing_is_left(cluster)


@pytest.mark.deploy
def test_exported_audit_log_verifies(data):
    # 0.1.0 did not sign the log before an export.
    options = ["--allow-unsigned-tail"] if data.release == "0.1.0" else []
    run(PROGRAM, "audit", "verify", "--file", "trail.jsonl", "--key", "audit-key.pem", *options, cwd=data.directory)
