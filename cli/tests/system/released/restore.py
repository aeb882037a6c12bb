"""Restores a backup into a new single-node cluster."""

from pathlib import Path

from program import Program

# Differs from the id of the backed-up cluster.
CLUSTER = "0b0f7b52-5c5e-4a0f-9d43-0c7b3e1f6a11"
# Avoids the ports of the data set's nodes.
URL = "http://127.0.0.1:7490"
CONFIGURATION = f"""
[node]
id = 1
data_dir = "data"
[cluster]
id = "{CLUSTER}"
listen = "127.0.0.1:7590"
advertise = "127.0.0.1:7590"
bootstrap = true
key_file = "cluster.key"
ca_file = "ca.pem"
certificate_file = "node.pem"
private_key_file = "node-key.pem"
[http]
listen = "127.0.0.1:7490"
plain = true
[session]
cookie_secure = false
"""


def restore(program: Program, directory: Path, backup: Path, secret: list[str | Path], cluster_key: Path | None) -> Path:
    """Restores into a new directory and returns the config path. Without `cluster_key`, the backup must contain the key."""
    directory.mkdir(0o700)
    ca, ca_key = directory / "ca.pem", directory / "ca-key.pem"
    program.run("cert", "ca", "--cluster-id", CLUSTER, "--out", ca, "--key-out", ca_key)
    identity = ("--cluster-id", CLUSTER, "--node-id", 1, "--host", "127.0.0.1")
    files = ("--out", directory / "node.pem", "--key-out", directory / "node-key.pem")
    program.run("cert", "node", *identity, "--ca", ca, "--ca-key", ca_key, *files)
    if cluster_key:
        (directory / "cluster.key").touch(0o600)
        (directory / "cluster.key").write_bytes(cluster_key.read_bytes())
    configuration = directory / "node.toml"
    configuration.write_text(CONFIGURATION)
    program.run("backup", "restore", backup, *secret, "--config", configuration)
    return configuration
