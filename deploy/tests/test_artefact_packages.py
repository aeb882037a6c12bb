"""Installs each package and archive of a release on a fresh host, and logs in with it."""

import pytest

from artefacts import files
from artefacts.hosts import Host, prepare_hosts
from artefacts.logins import Alice, over_https, write_users
from artefacts.production import PAGE, PASSWORD, create_cluster
from harness.manual import block
from harness.process import run

pytestmark = pytest.mark.artefacts
# Debian's RPM database is empty, so it satisfies no dependency.
NO_DEPENDENCIES = "--nodeps"


@pytest.fixture(scope="module")
def image(directory):
    return prepare_hosts(directory)


@pytest.fixture
def server(image):
    with Host(1, image) as host:
        yield host


@pytest.fixture
def workstation(image):
    with Host(2, image) as host:
        yield host


def set_up(server):
    create_cluster(server)
    write_users(server.home)
    return Alice(server.tessera)


@pytest.fixture
def alice(server):
    """A user of a server with the Debian package."""
    server.upload(files.find(files.DEB))
    server.run(PAGE["install"])
    return set_up(server)


def check_pam(alice, server, host, module):
    host.upload(server.root / "etc/tessera/ca.pem")
    key = server.tessera("app add ssh --type pam --realm office --first-factor pin")
    host.run("sudo apt install pamtester; sudo install -m 644 ca.pem /etc; cat >key; sudo install -m 600 key /etc", key)
    rule = f"auth required {module} url=https://{server.name}:7480 CA_file=/etc/ca.pem key_file=/etc/key\n"
    (host.root / "etc/pam.d/tessera").write_text(rule)

    def is_accepted(password):
        done = host.attempt("sudo pamtester tessera alice authenticate", f"{password}\n")
        assert done.returncode == 0 or "Authentication failure" in done.stderr, done
        return done.returncode == 0

    alice.check_login(is_accepted)


def check_removal(server, remove, install, alice):
    """Removing the package stops the node and its backups, and keeps its keys and data."""
    server.tessera("backup enable")
    server.run(remove)
    assert server.attempt("systemctl is-active tessera tessera-backup.timer").stdout.split() == ["inactive"] * 2
    assert not server.run("find /usr/bin /etc/systemd -name 'tessera*'")
    server.run(f"{install}; sudo systemctl enable --now tessera")
    server.wait_until_ready()
    alice.check_login(over_https(server.client()))


def test_checksums_cover_every_file():
    checked = run("sha256sum", "--check", "--strict", files.CHECKSUMS, cwd=files.DIRECTORY)
    names = {line.rpartition(":")[0] for line in checked.splitlines()}
    exempt = {files.CHECKSUMS, f"{files.CHECKSUMS}.asc", "signing-key.asc"}
    assert names - exempt == {path.name for path in files.DIRECTORY.iterdir()} - exempt


def test_debian_packages(server, workstation, alice):
    workstation.upload(files.find(files.PAM_DEB))
    workstation.run(f"sudo apt install ./{files.PAM_DEB}")
    check_pam(alice, server, workstation, "pam_tessera.so")
    check_removal(server, "sudo apt purge tessera", PAGE["install"], alice)


def test_rpm_packages(server):
    server.upload(*map(files.find, (files.RPM, files.PAM_RPM, files.CHECKSUMS)))
    server.run("sudo apt install rpm")
    assert server.run(PAGE["verify"]).count(".rpm: OK") == 2
    install = f"{PAGE['install-rpm']} {NO_DEPENDENCIES}"
    # rpm only warns if some of the scriptlets fail.
    assert "scriptlet" not in server.run(f"{install} {files.PAM_RPM} 2>&1")
    alice = set_up(server)
    # Debian's libpam searches another directory.
    check_pam(alice, server, server, "/usr/lib64/security/pam_tessera.so")

    # A reinstallation runs the same scriptlets as an upgrade, with the same arguments.
    old_process = server.service("MainPID")
    assert "scriptlet" not in server.run(f"sudo rpm --reinstall {NO_DEPENDENCIES} *.rpm 2>&1")
    assert server.service("MainPID") not in (old_process, "0") and server.service("UnitFileState") == "enabled"
    server.wait_until_ready()
    alice.check_login(over_https(server.client()))
    server.run(f"sudo rpm --verify {NO_DEPENDENCIES} tessera pam_tessera")

    check_removal(server, "sudo rpm --erase tessera pam_tessera", install, alice)
    assert not (server.root / "usr/lib64/security/pam_tessera.so").exists()


def test_archive(server):
    server.upload(files.find(files.ARCHIVE))
    server.run(block("reference/platforms.md", "archive"))
    check_pam(set_up(server), server, server, "/usr/lib/security/pam_tessera.so")


def test_client(server, workstation, alice):
    workstation.upload(files.find(files.CLIENT))
    (workstation.home / "ca.pem").write_text(server.run("sudo cat /etc/tessera/ca.pem"))
    workstation.run(f"tar --extract --strip-components=1 --file {files.CLIENT}")
    workstation.run(f"./tessera login --url https://{server.name}:7480 --ca ca.pem --user olga --password -", PASSWORD)
    workstation.run("./tessera app add wiki --type api --realm office --first-factor pin")
    alice.check_login(lambda password: workstation.attempt("./tessera app test wiki alice", password).returncode == 0)
