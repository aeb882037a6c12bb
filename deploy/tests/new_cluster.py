"""The configuration that every way to start a cluster must give."""

import json
from pathlib import Path
from typing import Any

from harness.cluster import Cluster


def comparable(export: str) -> Any:
    """Parses `tessera config export --json`, without the setting that follows the host's name."""
    configuration = json.loads(export)
    configuration.get("settings", {}).pop("site_name", None)
    return configuration


def after_manual_setup(directory: Path, admin: str) -> Any:
    """Returns the configuration of a node that has started from a hand-written file."""
    with Cluster(directory / "manual", port=7470, cluster_port=7570) as cluster:
        cluster.create({"admin.user": admin}).start(like_linotp=False)
        cluster.account["TESSERA_USER"] = admin
        configuration = comparable(cluster.tessera("config", "export", "--json"))
    assert "self_enrollment_portal" in configuration["policies"] and not configuration.get("applications")
    return configuration
