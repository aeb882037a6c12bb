"""Fixtures for `vpn.py`: the network, directory and node that the recipes assume, and a runner for their commands."""

import hashlib
import json
import os
import re
import socket
import subprocess
import urllib.request
from pathlib import Path

from package import mount_overlay, run
from tools import TIMEOUT, wait_for

GATEWAY, NODES = "192.0.2.10", ["192.0.2.21", "192.0.2.22", "192.0.2.23"]
URL = "http://127.0.0.1:7480"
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
# `apt install` only checks that the packages are there, and `systemctl` only records which unit to start.
STAND_INS = """
apt() { shift; dpkg --status "$@" >/dev/null; }
systemctl() { echo "${@: -1}" >/run/unit; }
"""


def enter_overlay(program, directory):
    """Moves this process into a disposable copy of the system, in which `program` is installed."""
    root = mount_overlay(directory)
    run("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", root / "run")
    (root / "run/bin").mkdir()
    (root / "run/bin/tessera").touch()
    run("mount", "--bind", program, root / "run/bin/tessera")
    os.chroot(root)
    for path in (LOGS, Path("/run/home"), Path("/run/ldap")):
        path.mkdir()
    os.chdir("/run/home")
    os.environ.clear()
    os.environ.update(PATH="/run/bin:/usr/sbin:/usr/bin:/sbin:/bin", HOME="/run/home", LC_ALL="C.UTF-8")


def set_up_network():
    """One node answers at all three addresses, and sees the gateway's address as the source."""
    Path("/etc/hosts").write_text(f"127.0.0.1 localhost {socket.gethostname()}\n{GATEWAY} vpn.example.com\n")
    run("ip", "link", "set", "lo", "up")
    run("ip", "address", "add", GATEWAY, "dev", "lo")
    for node in NODES:
        run("ip", "route", "add", "local", node, "dev", "lo", "src", GATEWAY)


class Process:
    """A background process that reads `typed` from a terminal and writes its output to a file in `LOGS`."""

    def __init__(self, name, command, typed=(), **options):
        self.log = LOGS / name
        self.keyboard, terminal = os.openpty()
        os.write(self.keyboard, "".join(f"{line}\n" for line in typed).encode() + END_OF_INPUT)
        with self.log.open("w") as log:
            self.process = subprocess.Popen(command, stdin=terminal, stdout=log, stderr=log, start_new_session=True, **options)
        os.close(terminal)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.wait(TIMEOUT)
        os.close(self.keyboard)

    def output(self):
        return self.log.read_text(errors="replace")

    def expect(self, pattern):
        """Waits until the output matches, and returns the match."""
        wait_for(pattern, lambda: self.process.poll() is not None or re.search(pattern, self.output()))
        assert (found := re.search(pattern, self.output())), f"{self.log.name} exited without printing {pattern}"
        return found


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


def is_ready():
    try:
        return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"{URL}/readyz", timeout=TIMEOUT)
    except OSError:
        return False


def start_node():
    password = "password-of-the-admin"
    with Process("dev", ["tessera", "dev", "--no-demo", "--data-dir=data", f"--admin-password={password}"]) as dev:
        dev.expect("is ready")
        (node,) = json.loads(Path("data/cluster.json").read_text())["nodes"]
    settings = {"TESSERA_RADIUS_LISTEN": ":1812", "TESSERA_CLUSTER_COMMIT_TIMEOUT_MS": "60000"}
    Process("node", ["tessera", "server", "--config", node["config"]], env=os.environ | settings)
    wait_for("the node", is_ready)
    os.environ["TESSERA_URL"] = URL
    admin = os.environ | {"TESSERA_USER": "admin", "TESSERA_PASSWORD": password}
    os.environ["TESSERA_API_KEY"] = tessera("admin api-key create test --scope=admin,system,audit", env=admin).strip()


def tessera(arguments, **options):
    return run("tessera", *arguments.split(), f"--timeout={TIMEOUT}", **options)


def enroll_users():
    """Returns a function that gives a user's next OTP."""
    Path("bind.password").write_text(PASSWORDS["dora"])
    account = "--account=uid=dora,dc=example --secret-file=bind.password"
    tessera(f"resolver add staff --type=ldap --server=ldap://127.0.0.1 --base=dc=example {account} --set=EnforceTLS=False")
    tessera("realm set office --resolver=staff")
    otps = {}
    for user in ("alice", "bob", "carl", "erik"):
        seed = hashlib.sha1(user.encode()).hexdigest()
        tessera(f"token init --serial={user} --otpkey={seed} --owner={user}")
        otps[user] = iter(run("oathtool", "--window=50", seed).split())
    return lambda user: next(otps[user])


def run_commands(page):
    """Runs the page's `sh` blocks, with longer RADIUS timeouts."""
    for block in re.findall(r"```sh\n(.*?)```", page, re.DOTALL):
        run("bash", "-euc", STAND_INS + re.sub(r"(wait=|radius_timeout )\d+", r"\g<1>60", block))


def follow_recipe(page):
    """Runs the page's commands, then starts its service with the command line of the systemd unit."""
    run_commands(page)
    name, at, instance = Path("/run/unit").read_text().strip().partition("@")
    unit = Path(f"/lib/systemd/system/{name}{at}.service").read_text().replace("%i", instance).replace("%t", "/run")
    settings = dict(re.findall(r"^(\w+)=(.*)", unit, re.MULTILINE))
    return Process(name, settings["ExecStart"].split(), cwd=settings.get("WorkingDirectory"))
