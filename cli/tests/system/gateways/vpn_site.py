"""The system, network, directory and node that the VPN guides assume, and a runner for their commands."""

import contextlib
import os
import re
import socket
from pathlib import Path

import pytest

from gateways.site import STAND_INS, Site
from harness.cluster import Cluster
from harness.manual import DOCS, blocks
from harness.overlay import mount_overlay
from harness.paths import PROGRAM, REPOSITORY
from harness.process import Process, require, run

GATEWAY, NODES = "192.0.2.10", ["192.0.2.21", "192.0.2.22", "192.0.2.23"]
LOGS = Path("/run/logs")
END_OF_INPUT = b"\x04"
# Bob's password is the longest that fits into a static challenge. Dora has no token, and Erik is in no group.
PASSWORDS = {"alice": "Grüße:€,2026", "bob": "b" * 84} | {user: f"{user}'s password" for user in ("carl", "dora", "erik")}
GROUPS = {
    "vpn": ["alice", "bob", "carl", "dora"],
    "vpn-staff": ["alice", "carl", "dora"],
    "printers": ["alice"],
    "vpn-admins": ["alice"],
}
SLAPD_CONFIG = """
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
modulepath /usr/lib/ldap
moduleload back_mdb
moduleload memberof
database mdb
suffix dc=example
directory /run/ldap
"""


def enter_overlay(directory):
    """Moves this process into a disposable copy of the system."""
    root = mount_overlay(directory)
    run("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", root / "run")
    # These may be on other file systems, which the overlay leaves out.
    for path in (DOCS, REPOSITORY / "cli/tests", PROGRAM.parent, Path(pytest.__file__).parents[1]):
        run("mount", "--bind", "--read-only", "--mkdir", path, f"{root}{path}")
    os.chroot(root)
    for path in (LOGS, Path("/run/home"), Path("/run/ldap")):
        path.mkdir()
    os.chdir("/run/home")
    os.environ.clear()
    os.environ.update(PATH="/usr/sbin:/usr/bin:/sbin:/bin", HOME="/run/home", LC_ALL="C.UTF-8")


def set_up_network():
    """One node answers at all three addresses, and sees the gateway's address as the source."""
    Path("/etc/hosts").write_text(f"127.0.0.1 localhost {socket.gethostname()}\n{GATEWAY} vpn.example.com\n")
    run("ip", "address", "add", GATEWAY, "dev", "lo")
    for node in NODES:
        run("ip", "route", "add", "local", node, "dev", "lo", "src", GATEWAY)


@contextlib.contextmanager
def on_terminal(name, command, typed):
    """Yields a background process that reads the lines in `typed` from a terminal."""
    keyboard, terminal = os.openpty()
    os.write(keyboard, "".join(f"{line}\n" for line in typed).encode() + END_OF_INPUT)
    (LOGS / name).write_text("")
    with Process(*command, log=LOGS / name, stdin=terminal, start_new_session=True) as process:
        os.close(terminal)
        yield process
    os.close(keyboard)


def start_directory():
    entries = ["dn: dc=example\nobjectClass: domain\ndc: example\n"]
    for user, password in PASSWORDS.items():
        groups = "".join(f"memberOf: cn={group},dc=example\n" for group, members in GROUPS.items() if user in members)
        names = f"uid: {user}\ncn: {user}\nsn: {user}"
        entries.append(f"dn: uid={user},dc=example\nobjectClass: inetOrgPerson\n{names}\nuserPassword: {password}\n{groups}")
    for group, users in GROUPS.items():
        members = "".join(f"member: uid={user},dc=example\n" for user in users)
        entries.append(f"dn: cn={group},dc=example\nobjectClass: groupOfNames\ncn: {group}\n{members}")
    Path("slapd.conf").write_text(SLAPD_CONFIG)
    run("slapadd", "-f", "slapd.conf", input="\n".join(entries))
    run("slapd", "-f", "slapd.conf", "-h", "ldap://127.0.0.1")


def start_site(directory):
    require("openssl", *(f"/usr/sbin/{name}" for name in ("ocserv", "openconnect", "openvpn", "slapd")))
    enter_overlay(directory)
    set_up_network()
    start_directory()
    site = Site(Cluster(Path("data")).create({"radius.listen": ":1812"}).start(), "admin,system,audit")
    os.environ.update(site.cluster.environment, HOME="/run/home")
    server = ["--type=ldap", "--server=ldap://127.0.0.1", "--base=dc=example", "--set=EnforceTLS=False"]
    site.tessera(
        "resolver", "add", "staff", *server, "--account=uid=dora,dc=example", "--secret-file=-", input=PASSWORDS["dora"]
    )
    site.tessera("realm", "set", "office", "--resolver=staff")
    for user in ("alice", "bob", "carl", "erik"):
        site.enroll(user, "--serial", user)
    return site


def run_commands(page):
    """Runs the page's `sh` blocks, with longer RADIUS timeouts."""
    for block in blocks(f"guides/{page}", "sh"):
        run("bash", "-euc", STAND_INS + re.sub(r"(wait=|radius_timeout )\d+", r"\g<1>60", block))


def follow_recipe(page):
    """Runs the page's commands, then starts its service with the command line of the systemd unit."""
    run_commands(page)
    name, at, instance = Path("/run/unit").read_text().strip().partition("@")
    unit = Path(f"/lib/systemd/system/{name}{at}.service").read_text().replace("%i", instance).replace("%t", "/run")
    settings = dict(re.findall(r"^(\w+)=(.*)", unit, re.MULTILINE))
    return Process(
        *settings["ExecStart"].split(), log=LOGS / name, start_new_session=True, cwd=settings.get("WorkingDirectory")
    )
