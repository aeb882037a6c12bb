"""Finds, creates and opens what is frozen of a release."""

import hashlib
import json
import shutil
import sys
import time
from pathlib import Path

from harness.cluster import Cluster
from harness.paths import PROGRAM
from harness.process import attempt, run
from released.configuration import ADMIN_PASSWORD

FROZEN = Path(__file__).resolve().with_name("frozen")
CHECKSUMS = FROZEN.with_suffix(".sha256")


def freeze(directory):
    """Runs `make.py` as for a release."""
    run(sys.executable, Path(__file__).with_name("make.py"), "--output", directory)
    return directory


def checksum_line(file):
    """Returns a line of `CHECKSUMS`, in the format of sha256sum."""
    return f"{hashlib.sha256(file.read_bytes()).hexdigest()}  {file.relative_to(FROZEN.parent)}"


def unpack(release, directory, file="data.tar.gz"):
    """Extracts a release's data, and returns its `expected.json`."""
    run("tar", "--extract", "--no-same-owner", "--file", release / file, "--directory", directory)
    expected = json.loads((directory / "expected.json").read_text())
    assert time.time() > expected["made"], "the clock is wrong: the data set was created in the future"
    # The time of the last change to the settings, which a conversion sets.
    expected["view"].get("settings", {}).pop("Config", None)
    return expected


def stored_cluster(directory, **ports):
    """Returns the three stopped nodes of a data set, with new certificates if any is about to expire."""
    cluster_id = json.loads((directory / "cluster/dev.json").read_text())["cluster_id"]
    cluster = Cluster(directory / "cluster", 3, cluster_id=cluster_id, password=ADMIN_PASSWORD, **ports)
    certificates = [cluster.ca, *(node.certificate for node in cluster.nodes)]
    if any(attempt("openssl", "x509", "-noout", "-checkend", "86400", "-in", file).returncode for file in certificates):
        for file in cluster.directory.rglob("*.pem"):
            file.unlink()
        run(PROGRAM, "cert", "ca", "--cluster-id", cluster.id, "--out", cluster.ca, "--key-out", cluster.ca_key)
        for node_id, node in enumerate(cluster.nodes, 1):
            cluster.issue_certificate(node_id, node.certificate, node.private_key, cluster.host)
    return cluster


def verify_backup(backup, cluster_key):
    """Checks that every secret opens, and returns the report. `backup` is the file and the option that decrypts it."""
    content = json.loads(run(PROGRAM, "backup", "verify", *backup, "--cluster-key", cluster_key, "--json"))
    assert content["keys"] and all(key["opened"] for key in content["keys"]), content
    return content


def restored_cluster(backup, cluster_key, radius_port):
    """Restores a backup to a new node, which is not started yet."""
    cluster = Cluster(backup[0].with_name("restored"), port=7490, cluster_port=7590, password=ADMIN_PASSWORD)
    # Only the user files, which the resolvers find by relative paths.
    shutil.copytree(cluster_key.parent, cluster.directory, ignore=shutil.ignore_patterns("node*", "data", "*.pem", "*.key"))
    cluster.create({"admin.password": None, "members": None, "radius.listen": f"127.0.0.1:{radius_port}"}).key.unlink()
    if not verify_backup(backup, cluster_key)["included_keys"]:
        shutil.copy(cluster_key, cluster.key)
    cluster.tessera("backup", "restore", "--advance-counters=0", *backup, "--config", cluster.nodes[0].config)
    return cluster


def check_consistency(cluster):
    """Fails if two nodes differ or a row of the audit log was changed."""
    cluster.tessera("cluster", "compare")
    cluster.tessera("audit", "verify")
