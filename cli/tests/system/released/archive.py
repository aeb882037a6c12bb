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
from harness.wait import wait_for
from released.configuration import ADMIN_PASSWORD

FROZEN = Path(__file__).resolve().with_name("frozen")
CHECKSUMS = FROZEN.with_suffix(".sha256")


def freeze(part, directory):
    """Runs `make.py` as for a release, and returns the file."""
    run(sys.executable, Path(__file__).with_name("make.py"), "--output", directory, "--only", part)
    return directory / part


def current_lines(part, directory):
    return set(freeze(part, directory).read_text().splitlines())


def checksum_line(file):
    """Returns a line of `CHECKSUMS`, in the format of sha256sum."""
    return f"{hashlib.sha256(file.read_bytes()).hexdigest()}  {file.relative_to(FROZEN.parent)}"


def unpack(release, directory, file="data.tar.gz"):
    """Extracts a release's data, and returns its `expected.json`."""
    run("tar", "--extract", "--no-same-owner", "--file", release / file, "--directory", directory)
    expected = json.loads((directory / "expected.json").read_text())
    assert time.time() > expected["made"], "the clock is wrong: the data set was created in the future"
    return expected


def stored_cluster(directory, **ports):
    """Removes all certificates if any is about to expire. `tessera dev` then regenerates them."""
    cluster = Cluster(directory / "cluster", 3, password=ADMIN_PASSWORD, **ports)
    certificates = [cluster.ca, *(node.certificate for node in cluster.nodes)]
    if any(attempt("openssl", "x509", "-noout", "-checkend", "86400", "-in", file).returncode for file in certificates):
        for file in cluster.directory.rglob("*.pem"):
            file.unlink()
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
    cluster.tessera("backup", "restore", *backup, "--config", cluster.nodes[0].config)
    return cluster


def wait_for_upgrade(admin):
    """Waits until the cluster uses the newest format that its nodes support."""

    def is_upgraded():
        status = admin.get("/cluster/status")
        return all(node["supported_level"] == status["format_level"] for node in status["nodes"])

    wait_for("the upgrade", is_upgraded)


def check_consistency(cluster):
    """Fails if two nodes differ or a row of the audit log was changed."""
    cluster.tessera("cluster", "compare")
    cluster.tessera("audit", "verify")


def unreviewed_level(cluster):
    """Returns the format level whose upgrade steps the doctor reminds of, if any."""
    findings = json.loads(cluster.attempt("doctor", "--json").stdout)["findings"]
    return next((int(finding["names"][0]) for finding in findings if finding["code"] == "upgrade_steps"), None)


def check_upgrade_reminder(cluster, level):
    """Checks that the doctor names the starting level, and stops once the steps are reviewed."""
    assert unreviewed_level(cluster) == level
    cluster.tessera("config", "set", "upgrade.reviewed_level", cluster.json("cluster", "status")["format_level"])
    assert unreviewed_level(cluster) is None
