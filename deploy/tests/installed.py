"""Disposable copies of this system with the Debian package installed."""

import shutil
import tempfile
from pathlib import Path

from harness.cluster import CLUSTER_ID
from harness.overlay import mount_overlay
from harness.process import attempt, output_of, run
from harness.wait import TIMEOUT

ENVIRONMENT = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/home/operator"}


def as_user(user, command):
    return f"setpriv --reuid {user} --regid {user} --clear-groups --no-new-privs {command}"


def add_script(root, name, text):
    (root / "usr/local/bin" / name).write_text(text)
    (root / "usr/local/bin" / name).chmod(0o755)


def install(package, directory, command="dpkg --install tessera_*.deb"):
    """Installs the package on an overlay, and returns the layer with the changes."""
    root = mount_overlay(directory)
    add_script(root, "sudo", '#!/bin/sh\nexec "$@"\n')
    for name in ("download", "home/operator"):
        (root / name).mkdir(exist_ok=True)
    shutil.copy(package, root / "download")
    # There is no network from which to fetch the recommended time daemon.
    (root / "etc/apt/apt.conf.d/99tessera-test").write_text('APT::Install-Recommends "false";\n')
    # Without this file, Debian skips the slow rebuild of the index of all manual pages.
    (root / "var/lib/man-db/auto-update").unlink(missing_ok=True)
    run("chroot", root, "sh", "-ec", f"cd /download; {command}", env=ENVIRONMENT)
    run("umount", "--recursive", "--lazy", root)
    return directory / "changes/upper"


class System:
    """A new overlay on the layer that `install` has returned."""

    def __init__(self, layer, name="system"):
        directory = Path(tempfile.mkdtemp(prefix=f"{name}-", dir=layer.parent))
        self.root, self.changes, work = directory / "root", directory / "upper", directory / "work"
        self.home = self.root / "home/operator"
        for path in (self.root, self.changes, work):
            path.mkdir()
        run("mount", "-t", "overlay", "overlay", "-o", f"lowerdir={layer}:/,upperdir={self.changes},workdir={work}", self.root)
        for path in ("proc", "dev"):
            run("mount", "--rbind", f"/{path}", self.root / path)
        self.shell = ["chroot", self.root, "env", "-C", "/home/operator", "sh", "-ec"]

    def attempt(self, script, stdin=""):
        return attempt(*self.shell, script, input=stdin, env=ENVIRONMENT, timeout=TIMEOUT)

    def run(self, script, stdin=""):
        return output_of(self.attempt(script, stdin))

    def fails(self, script, message):
        done = self.attempt(script)
        assert done.returncode != 0 and message in done.stderr, f"{script}: {done.stdout}{done.stderr}"

    def install_example_configuration(self):
        """Also creates the files that the example refers to."""
        self.run(f"""
            cd /etc/tessera
            cp /usr/share/doc/tessera/node.example.toml node.toml
            tessera key new cluster.key
            tessera cert ca --cluster-id {CLUSTER_ID} --out ca.pem --key-out ~/ca-key.pem
            tessera cert node --cluster-id {CLUSTER_ID} --node-id 1 --host 127.0.0.1 --ca ca.pem --ca-key ~/ca-key.pem \
                --out node.pem --key-out node-key.pem
            cp node.pem https.pem; cp node-key.pem https-key.pem; chgrp tessera *; chmod 640 *
        """)
