"""Runs the release's server, client and PAM module in a root directory whose only C library is the oldest supported one."""

import shutil
from pathlib import Path

import pytest

from artefacts import files
from artefacts.logins import Alice, write_users
from artefacts.production import PASSWORD
from harness.client import responds
from harness.paths import TARGET
from harness.process import Process, attempt, run
from harness.wait import wait_for

pytestmark = pytest.mark.artefacts
SYSROOT = TARGET / f"tools/glibc/{files.MACHINE}-conda-linux-gnu/sysroot"
# A name, so that the programs use glibc's resolver.
URL = "https://localhost:7480"
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin", "HOME": "/root"}
# From <security/_pam_types.h>.
PAM_SUCCESS, PAM_AUTH_ERR = 0, 7


def build_pam_program(root):
    library, versions = root / "lib64/libpam.so.0", root / "libpam.map"
    versions.write_text("LIBPAM_1.0 { pam_get_*; pam_set_*; }; LIBPAM_EXTENSION_1.0 { pam_syslog; };")
    cc = ["cc", f"--sysroot={SYSROOT}", f"-B{SYSROOT}/usr/lib64", f"-L{SYSROOT}/usr/lib64", f"-Wl,-rpath-link={SYSROOT}/lib64"]
    shared = ["-shared", "-fPIC", f"-Wl,-soname={library.name},--version-script={versions}", "-idirafter", "/usr/include"]
    run(*cc, *shared, Path(__file__).with_name("artefacts") / "libpam.c", "-ldl", "-o", library)
    run(*cc, library, "-o", root / "pam")


@pytest.fixture
def root(tmp_path):
    shutil.copytree(SYSROOT / "lib64", tmp_path / "lib64")
    (tmp_path / "lib").symlink_to("lib64")
    shutil.copy(TARGET / "tools/libgcc/lib/libgcc_s.so.1", tmp_path / "lib64")
    for name in ("etc", "proc", "root", "tmp"):
        (tmp_path / name).mkdir()
    run("mount", "--types", "proc", "proc", tmp_path / "proc")
    (tmp_path / "etc/hosts").write_text("127.0.0.1 localhost\n")
    (tmp_path / "etc/nsswitch.conf").write_text("hosts: files\n")
    assert "version 2.28" in run("chroot", tmp_path, "/lib64/libc.so.6")
    build_pam_program(tmp_path)
    files.unpack(files.ARCHIVE, tmp_path / "server")
    files.unpack(files.CLIENT, tmp_path / "client")
    return tmp_path


def test_programs_log_in(root):
    server = ["chroot", root, "/server/bin/tessera"]

    def client(arguments, stdin=None):
        return run("chroot", root, "/client/tessera", *arguments.split(), input=stdin, env=ENVIRONMENT)

    def pam_accepts(password):
        options = [f"url={URL}", "CA_file=/node/ca.pem", "key_file=/key"]
        done = attempt("chroot", root, "/pam", "/server/lib/security/pam_tessera.so", "alice", password, *options)
        assert done.returncode in (PAM_SUCCESS, PAM_AUTH_ERR), done
        return done.returncode == PAM_SUCCESS

    setup = "setup --dir /node --host localhost --admin olga --admin-password-file -"
    run(*server, *setup.split(), input=PASSWORD, env=ENVIRONMENT)
    with Process(*server, "server", "--config", "/node/node.toml", log=root / "node.log", env=ENVIRONMENT) as node:
        node.wait_for_port(7480)
        wait_for("the node to be ready", lambda: responds(f"{URL}/readyz", root / "node/ca.pem"))
        client(f"login --url {URL} --ca /node/ca.pem --user olga --password -", PASSWORD)
        write_users(root)
        alice = Alice(client)
        (root / "key").touch(0o600)
        (root / "key").write_text(client("app add ssh --type pam --realm office --first-factor pin"))
        alice.check_login(pam_accepts)
        assert node.stop() == 0
