"""Migrates sites that real LinOTP servers have written, and repeats their logins."""

import gzip
import json
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from harness.otp import SEED, hotp
from linotp_sites.comparison import Caller, losses, migrated, unannounced
from linotp_sites.surroundings import surroundings

pytestmark = pytest.mark.servers
RECORDED = Path(__file__).with_name("linotp_sites") / "recorded"
# The users whose verdicts were seen to differ, by the item that must name them and no one else.
NAMED = {
    "3.4-admins": {"p5": {"emil"}},
    "3.4-gen1": {"p0": {"Kim"}},
    "4.0-rollout": {"p0": {"ben"}, "p2": {"carl"}, "p3": {"dora"}, "p4": {"fred"}},
    "4.0-serials": {"logins-by-serial": {"sue", "fred", "finn"}},
}
ADVICE = {
    "4.0-proxies": ["GET_CLIENT_ADDRESS_FROM_POST_DATA = True", "must list every proxy"],
    "4.0-relay": ["self-signed"],
}


@pytest.fixture(scope="module")
def stores(directory):
    with surroundings(directory):
        yield directory


def unpack(name, directory, stores, changes=""):
    """Writes the old server's files. Returns its configuration file and the recorded steps."""
    site = json.loads(gzip.decompress((RECORDED / f"{name}.json.gz").read_bytes()))
    with closing(sqlite3.connect(directory / "linotp.sqlite")) as database:
        database.executescript(site["database"].replace("@STORES@", str(stores)) + changes)
    (directory / "encKey").write_bytes(bytes.fromhex(site["key"]))
    configuration = directory / site["config_name"]
    configuration.write_text(site["config"].replace("@HERE@", str(directory)))
    return configuration, site["steps"]


@pytest.mark.parametrize("name", sorted(path.name.removesuffix(".json.gz") for path in RECORDED.iterdir()))
def test_every_difference_is_announced(name, tmp_path, stores):
    configuration, steps = unpack(name, tmp_path, stores)
    with migrated(configuration) as (cluster, findings):
        verdicts = list(map(Caller(cluster.url).verdict, steps))
    assert unannounced(findings, steps, verdicts) == []
    named = {finding["name"]: {user for effect in finding["affects"] for user in effect["users"]} for finding in findings}
    for item, users in NAMED.get(name, {}).items():
        assert named[item] == users, item
    for advice in ADVICE.get(name, []):
        assert any(advice in note for finding in findings if losses([finding]) for note in finding["notes"]), advice


def test_administrators_with_a_token_keep_their_permissions(tmp_path, stores):
    """That they need a token is announced for all of them, which would hide any other difference."""
    configuration, steps = unpack("3.4-admins", tmp_path, stores)
    with migrated(configuration) as (cluster, findings):
        for sign_in in (step["params"] for step in steps if step["path"] == "/admin/login"):
            cluster.tessera("token", "init", "--otpkey", SEED, "--owner", sign_in["username"], "--realm=linotp_admins")
            sign_in["otp"] = hotp(SEED, 0)
        verdicts = list(map(Caller(cluster.url).verdict, steps))
    assert unannounced([finding for finding in findings if finding["name"] != "linotp_admins"], steps, verdicts) == []


@pytest.mark.parametrize("name", ["2.11-gen21", "3.4-gen1", "4.0-serials"])
def test_a_site_without_policies_has_no_losses(name, tmp_path, stores):
    configuration, _ = unpack(name, tmp_path, stores, "DELETE FROM Config WHERE Key LIKE '%linotp.Policy.%';")
    with migrated(configuration) as (_, findings):
        assert losses(findings) == []
