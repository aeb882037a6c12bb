"""Runs the chart's pods on a simulated Kubernetes. `./test kubernetes` covers the chart's operations on a real one."""

import json
import re
import shutil
import time

import pytest

from chart.helm import CHART
from harness import softhsm
from harness.attackers import attack
from harness.client import Client
from harness.paths import PROGRAM
from harness.process import run
from harness.wait import wait_for
from new_cluster import after_manual_setup, comparable
from pods.kubelet import Container, Pod
from pods.load import Load
from pods.objects import RELEASE
from pods.world import World

pytestmark = pytest.mark.deploy


@pytest.fixture(scope="module")
def world(directory):
    """Three pods, the first of which was killed right after it had created the marker."""
    world = World(directory)
    world.api.created = lambda: world.pods[0].container.process.kill()
    world.scale(3)
    world.api.created = lambda: None
    return world


def members(world):
    """Returns the member IDs by pod name."""
    status = json.loads(world.job(world.chart.objects["Pod", f"{RELEASE}-test"]["spec"], ["cluster", "status", "--json"]))
    assert all(node["voter"] and node["reachable"] for node in status["nodes"]), status
    return {node["raft_addr"].split(".")[0]: int(node["id"]) for node in status["nodes"]}


def backup(world):
    """Runs the nightly job three times with a retention of two, and returns the name of the newest backup."""
    world.chart.update("replicas=3", "backup.keep=2")
    spec = world.chart.objects["CronJob", f"{RELEASE}-backup"]["spec"]["jobTemplate"]["spec"]["template"]["spec"]
    second = 0
    for _ in range(3):
        # Backup names have one-second resolution.
        wait_for("the next second", lambda second=second: int(time.time()) > second)
        world.job(spec, volumes={"backups": world.backups})
        second = int(time.time())
    names = sorted(path.name for path in world.backups.iterdir())
    assert len(names) == 2, names
    return names[-1]


def wrap_cluster_key(world, keys):
    """Wraps the key in the Secret `keys`, and provides the volume and the PIN that the example values name."""
    token = softhsm.Token(world.hsm)
    key_file, settings = world.directory / "cluster.key", world.directory / "hsm.toml"
    key_file.touch(0o600)
    key_file.write_bytes(keys["cluster.key"])
    settings.write_text(token.settings())
    token.run(PROGRAM, "key", "wrap", key_file, "--config", settings)
    keys["cluster.key"] = key_file.read_bytes()
    for library in [softhsm.MODULE, *re.findall(r"=> (\S+)", run("ldd", softhsm.MODULE))]:
        if not (world.image / library.lstrip("/")).exists():
            shutil.copy(library, world.hsm)
    (world.hsm / "softhsm2.conf").write_text("directories.tokendir = /opt/hsm/tokens\n")
    run("chown", "-R", Container.USER, token.tokens)
    world.chart.secrets["otp-hsm"] = {"pin": softhsm.PIN.encode()}
    world.chart.values_file = CHART / "ci/key-wrap-values.yaml"


def restore_from_backup(world, name):
    """Restores the backup into a new IPv6-only cluster with its own ID and CA."""
    for ordinal in list(world.pods):
        world.delete(ordinal, Pod.kill)
    world.claims.clear()
    world.left.clear()
    # A new release, installed without permission to create roles.
    world.chart.others.clear()
    settings = ["rbac.create=false"]
    world.ipv6 = True
    keys = world.chart.secrets[f"{RELEASE}-keys"]
    keys["cluster-id"] = b"0b0f7b52-5c5e-4a0f-9d43-0c7b3e1f6a11"
    files = [world.directory / "new-ca.pem", world.directory / "new-ca-key.pem"]
    command = ["cert", "ca", "--cluster-id", keys["cluster-id"].decode(), "--out", files[0], "--key-out", files[1]]
    run(PROGRAM, *command)
    keys["ca.pem"], keys["ca-key.pem"] = (path.read_bytes() for path in files)
    wrap_cluster_key(world, keys)
    restore = {"file": name, "claim": "backups", "keySecret": f"{RELEASE}-backup-key", "advanceCounters": 100}
    world.chart.settings = settings + [f"restore.{key}={value}" for key, value in restore.items()]
    world.scale(1)
    world.chart.settings = settings
    world.scale(2)


def test_founder_resumes_after_a_crash(world):
    assert [pod.restarts for pod in world.pods.values()] == [1, 0, 0], "only the founding pod may restart"
    assert list(world.chart.marker()) == ["founder"] and world.api.answered.count(("create", 201)) == 1, world.api.answered
    assert not {status for _, status in world.api.answered} & {401, 403}, world.api.answered
    assert sorted(members(world)) == ["otp-0", "otp-1", "otp-2"]


def test_chart_gives_the_same_cluster_as_a_manual_setup(world, tmp_path):
    assert comparable(world.tessera("config", "export", "--json")) == after_manual_setup(tmp_path, "admin")


def test_backup_is_restored_with_ipv6_and_an_hsm_then_scaled(world):
    """Replaces the cluster, so it comes last."""
    load = Load(world, 2)
    with load.running():
        load.more(10)
    load.check("three nodes")
    owner, password = Client("http://service"), world.chart.secrets[f"{RELEASE}-admin"]["password"].decode()
    owner.connect = load.clients[0].connect
    owner.post("/admin/login", username="admin", password=password)
    # From here on, the password alone opens nothing, but all jobs must work.
    attack(owner, "admin", password)

    restore_from_backup(world, backup(world))
    load.trust()
    for client in load.clients:
        # The restore advanced the counters by this much.
        client.counter += 100
    with load.running():
        load.more(10)
    load.check("a new cluster from the backup")
    world.scale(1)
    assert members(world) == {"otp-0": 1}
