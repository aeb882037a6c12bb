"""Runs the attackers against a manual setup, a migration and the data of each release.

deploy/tests does the same after `tessera setup` and the chart.
"""

import shutil

import pytest

from harness.attackers import attack
from harness.cluster import ADMIN, Cluster
from linotp_sites.comparison import migrated
from linotp_sites.surroundings import surroundings
from released import archive, conversions
from released.configuration import ADMIN_PASSWORD
from test_linotp_recorded import unpack

pytestmark = pytest.mark.deploy


def test_after_a_manual_setup(tmp_path):
    with Cluster(tmp_path).create().start(like_linotp=False) as cluster:
        attack(cluster.administrator(), ADMIN, cluster.password)


def test_after_a_migration(tmp_path, directory):
    with surroundings(directory), migrated(unpack("4.0-serials", tmp_path, directory)[0]) as (cluster, _):
        attack(cluster.administrator(), ADMIN, cluster.password)


def stored_cluster(release, directory):
    archive.unpack(archive.FROZEN / release, directory)
    if release == "0.2.0-57e2a245":
        shutil.copy(directory / "node-1/ca.pem", directory)
        return Cluster(directory, 3, https=True, port=28010, password=ADMIN_PASSWORD)
    ports = {"port": 27950, "cluster_port": 27960} if release == "0.2.0-98a997d" else {}
    return archive.stored_cluster(directory, **ports)


@pytest.mark.parametrize("release", sorted(path.name for path in archive.FROZEN.iterdir()))
def test_after_an_upgrade(release, tmp_path):
    with stored_cluster(release, tmp_path) as cluster:
        conversions.start(cluster)
        attack(cluster.administrator(), ADMIN, cluster.password)
