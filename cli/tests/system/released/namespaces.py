"""Isolates `make.py` in network and PID namespaces, so that the stored ports are free and no process outlives it."""

import os
import subprocess
import sys

MARK = "TESSERA_RELEASED_ALONE"


def enter_namespaces() -> None:
    """Re-executes this script in new namespaces. Returns only if it is already running inside them.

    Requires root or unprivileged user namespaces.
    """
    if MARK in os.environ:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        return
    command = ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
    if os.geteuid() != 0:
        command.append("--map-root-user")
    result = subprocess.run([*command, sys.executable, *sys.argv], env={**os.environ, MARK: "1"}, check=False)
    sys.exit(result.returncode)
