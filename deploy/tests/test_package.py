#!/usr/bin/env python3
"""Builds the Debian package and installs it on a disposable overlay of this system: package.py [PROGRAM]

Needs root, `cargo deb`, dpkg-dev, lintian, man and systemd-analyze.
"""

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from package_backup import check_backups, check_purged
from tools import require

REPOSITORY = Path(__file__).resolve().parent.parent.parent
# Lintian findings that are not defects outside Debian's archive.
ACCEPTED = [
    "bogus-mail-host",
    "initial-upload-closes-no-bugs",
    # cargo-deb puts the full licence text in the copyright file.
    "copyright-file-contains-full-apache-2-license",
    "copyright-not-using-common-license-for-apache2",
    "copyright-without-copyright-notice",
]


def run(*command, **options):
    done = subprocess.run([str(part) for part in command], capture_output=True, text=True, check=False, **options)
    assert done.returncode == 0, f"{command}: {done.stdout}{done.stderr}"
    return done.stdout


def mount_overlay(directory):
    """Mounts an overlay of the root file system that keeps its changes in memory."""
    for name in ("changes", "root"):
        (directory / name).mkdir()
    run("mount", "-t", "tmpfs", "tmpfs", directory / "changes")
    for name in ("upper", "work"):
        (directory / "changes" / name).mkdir()
    layers = f"lowerdir=/,upperdir={directory}/changes/upper,workdir={directory}/changes/work"
    run("mount", "-t", "overlay", "overlay", "-o", layers, directory / "root")
    for name in ("proc", "dev"):
        run("mount", "--rbind", f"/{name}", directory / "root" / name)
    return directory / "root"


def check_content(package):
    files = run("dpkg-deb", "--contents", package)
    for path in (
        "usr/bin/tessera",
        "lib/systemd/system/tessera.service",
        "usr/share/man/man1/tessera.1.gz",
        "usr/share/man/man1/tessera-cluster-join.1.gz",
        "usr/share/bash-completion/completions/tessera",
        "usr/share/zsh/vendor-completions/_tessera",
        "usr/share/fish/vendor_completions.d/tessera.fish",
        "usr/share/doc/tessera/node.example.toml",
        "usr/share/doc/tessera/copyright",
    ):
        assert re.search(rf" (\./)?(usr/)?{re.escape(path)}$", files, re.MULTILINE), f"{path} is missing:\n{files}"
    assert not re.search(r"^\S+ (?!root/root|0/0)", files, re.MULTILINE), "a file does not belong to root"


def check_lint(package):
    done = subprocess.run(
        ["lintian", "--allow-root", "--tag-display-limit", "0", str(package)], capture_output=True, text=True, check=False
    )
    # 2 means that there are findings. After any other error the output is empty, which would look like a clean package.
    assert done.returncode in (0, 2), f"lintian failed: {done.stderr}"
    lines = [line for line in done.stdout.splitlines() if line.startswith(("E:", "W:"))]
    serious = [line for line in lines if not any(tag in line for tag in ACCEPTED)]
    assert not serious, "\n".join(serious)


def check_stop_timeout(unit):
    """systemd's stop timeout covers the longest configurable drain time."""
    keys = (REPOSITORY / "deploy/node.example.toml").read_text()
    longest = int(re.search(r" to (\d+)\.\n#drain_seconds =", keys)[1])
    longest += int(re.search(r" to (\d+)\.\n#commit_timeout_ms =", keys)[1]) // 1000
    allowed = int(re.search(r"^TimeoutStopSec=(\d+)$", unit.read_text(), re.MULTILINE)[1])
    assert allowed >= longest + 30, f"a stop timeout of {allowed} s is too short to drain for {longest} s"


def check_installed(package, root):
    """Installs, uses and purges the package."""

    def inside(script):
        return run("chroot", root, "sh", "-ec", script)

    copy = root / "tmp/tessera.deb"
    copy.write_bytes(package.read_bytes())
    # Without this file, Debian skips the slow rebuild of the index of all manual pages.
    inside("rm -f /var/lib/man-db/auto-update")
    inside("dpkg --install /tmp/tessera.deb")
    assert inside("tessera --version").startswith("tessera ")
    assert "tessera" in inside("id tessera") and "750 root tessera" in inside("stat -c '%a %U %G' /etc/tessera")
    page = inside("MANWIDTH=100 man --warnings tessera-cluster-provision 2>&1")
    assert "TESSERA-CLUSTER-PROVISION" in page.upper() and "warning" not in page, page
    completed = inside(
        "bash -c '. /usr/share/bash-completion/completions/tessera; COMP_WORDS=(tessera clu); COMP_CWORD=1; "
        "_tessera tessera clu tessera; echo ${COMPREPLY[@]}'"
    )
    assert completed.strip() == "cluster", completed
    # Install the example configuration and create the files that it refers to.
    inside("install -m 640 -g tessera /usr/share/doc/tessera/node.example.toml /etc/tessera/node.toml")
    inside(
        "cd /etc/tessera; id=7c9e6679-7425-40de-944b-e07fc1f90ae7; tessera key new cluster.key; "
        "tessera cert ca --cluster-id $id --out ca.pem --key-out /root/ca-key.pem; "
        "tessera cert node --cluster-id $id --node-id 1 --host 127.0.0.1 --ca ca.pem --ca-key /root/ca-key.pem --out node.pem "
        "--key-out node-key.pem; cp node.pem https.pem; cp node-key.pem https-key.pem; chgrp tessera *; chmod 640 *"
    )
    checked = inside(
        "setpriv --reuid tessera --regid tessera --clear-groups tessera server --config /etc/tessera/node.toml --check-config"
    )
    assert "node 1 of cluster" in checked, checked
    check_backups(root)
    inside("dpkg --purge tessera")
    check_purged(root)
    assert (root / "etc/tessera/cluster.key").exists(), "the cluster key was removed with the package"


def main():
    program = Path(sys.argv[1] if len(sys.argv) > 1 else REPOSITORY / "target/debug/tessera").resolve()
    if "TESSERA_PACKAGE_INSIDE" not in os.environ:
        require("cargo-deb", "dpkg-shlibdeps", "lintian", "man", "systemd-analyze", "unshare", "ip")
        run(REPOSITORY / "deploy/debian/build", program, "--fast")
        environment = {**os.environ, "TESSERA_PACKAGE_INSIDE": "1"}
        # Private mounts and a private network, which disappear afterwards.
        command = ["unshare", "--mount", "--net", sys.executable, __file__, program]
        sys.exit(subprocess.run(command, env=environment, check=False).returncode)
    run("ip", "link", "set", "lo", "up")
    package = max((REPOSITORY / "target/debian").glob("tessera_*.deb"), key=lambda path: path.stat().st_mtime)
    unit = REPOSITORY / "deploy/systemd/tessera.service"
    exposure = run("systemd-analyze", "security", "--offline=true", "--threshold=19", unit).splitlines()[-1]
    print(exposure.strip())
    run("systemd-analyze", "security", "--offline=true", "--threshold=19", unit.with_name("tessera-backup.service"))
    check_stop_timeout(unit)
    check_content(package)
    check_lint(package)
    with tempfile.TemporaryDirectory(prefix="tessera-package-") as directory:
        root = mount_overlay(Path(directory))
        try:
            check_installed(package, root)
        finally:
            run("umount", "--recursive", "--lazy", root)
            run("umount", Path(directory) / "changes")
    print(f"{package.name}: {package.stat().st_size // 1024 // 1024} MiB, installed, used and purged")


if __name__ == "__main__":
    main()
