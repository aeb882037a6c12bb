"""Tests scheduled backups with the installed package. Called by package.py, which creates the node's keys.

systemd does not run here, so the test runs the unit's command as the unit's user.
"""

import json
import re
import shlex
import ssl
import subprocess
import time
import urllib.request

from tools import TIMEOUT, wait_for

URL = "https://127.0.0.1:7480"
LOGIN = "--user admin --password long-enough --timeout 120"
ENABLE = f"tessera backup enable {LOGIN}"
SERVER = f"--url {URL} --ca /etc/tessera/ca.pem"
DIRECTORY = "/var/backups/tessera"
TIMER_LINK = "etc/systemd/system/timers.target.wants/tessera-backup.timer"
CONFIG = f"""
[node]
id = 1
data_dir = "/var/lib/tessera"
[cluster]
id = "7c9e6679-7425-40de-944b-e07fc1f90ae7"
advertise = "127.0.0.1:7580"
bootstrap = true
commit_timeout_ms = 60000
key_file = "cluster.key"
ca_file = "ca.pem"
certificate_file = "node.pem"
private_key_file = "node-key.pem"
[http]
url = "{URL}"
certificate_file = "https.pem"
private_key_file = "https-key.pem"
[admin]
user = "admin"
password = "long-enough"
"""


def as_user(user, command):
    return f"setpriv --reuid {user} --regid {user} --clear-groups --no-new-privs {command}"


class Machine:
    def __init__(self, root):
        self.root = root
        unit = dict(re.findall(r"^(\w+)=(.*)$", self.run("cat /lib/systemd/system/tessera-backup.service"), re.MULTILINE))
        self.job = as_user(unit["User"], f"env -i {unit['Environment']} {unit['ExecStart']} --timeout 120")

    def attempt(self, script):
        command = ["chroot", self.root, "sh", "-ec", script]
        return subprocess.run(command, capture_output=True, text=True, check=False, timeout=TIMEOUT)

    def run(self, script):
        done = self.attempt(script)
        assert done.returncode == 0, f"{script}: {done.stdout}{done.stderr}"
        return done.stdout

    def fails(self, script, message):
        done = self.attempt(script)
        assert done.returncode != 0 and message in done.stderr, f"{script}: {done.stdout}{done.stderr}"

    def admin(self, command):
        return json.loads(self.attempt(f"tessera {command} {SERVER} {LOGIN} --json").stdout)

    def backups(self, directory=DIRECTORY):
        return set(self.run(f"ls {directory}").split())

    def last_verified(self):
        context = ssl.create_default_context(cafile=self.root / "etc/tessera/ca.pem")
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
        with opener.open(f"{URL}/metrics", timeout=TIMEOUT) as reply:
            found = re.search(rb"^tessera_backup_verified_timestamp_seconds (\d+)$", reply.read(), re.MULTILINE)
        return found and int(found[1])

    def doctor_warns(self):
        return any(finding["code"] == "no_recent_backup" for finding in self.admin("doctor")["findings"])


def check_failed_attempts(machine):
    """A failed attempt does not enable the timer, and a backup that was downloaded but not stored does not count."""
    machine.fails(machine.job, "tessera backup enable")
    machine.fails(as_user("tessera", ENABLE), "use sudo")
    machine.fails(ENABLE.replace("long-enough", "wrong"), "Bad username or password")
    machine.fails(f"{ENABLE} --schedule sometimes", "invalid --schedule")
    machine.fails(f"{ENABLE} --directory /var/lib", "not a directory owned by")
    assert not machine.run("ls /etc/tessera-backup") and not machine.admin("admin api-key list")

    machine.run(f"mkdir -p {DIRECTORY}; mount -t tmpfs -o size=4k,uid=$(id -u tessera-backup) tmpfs {DIRECTORY}")
    machine.run(f"echo full > {DIRECTORY}/filler")
    machine.fails(ENABLE, "No space left on device")
    assert machine.backups() == {"filler"} and not (machine.root / TIMER_LINK).is_symlink()
    assert machine.last_verified() == 0 and machine.doctor_warns()
    machine.run(f"umount {DIRECTORY}; rmdir {DIRECTORY}")


def check_scheduled_runs(machine):
    machine.run(f"{ENABLE} --keep 2")
    (first,) = machine.backups()
    assert (machine.root / TIMER_LINK).is_symlink() and not machine.doctor_warns()
    assert abs(machine.last_verified() - time.time()) < TIMEOUT
    machine.run(machine.job)
    machine.run(machine.job)
    assert len(machine.backups()) == 2 and first not in machine.backups()


def check_privileges(machine):
    machine.fails(as_user("tessera-backup", "cat /etc/tessera/cluster.key"), "Permission denied")
    for path in (DIRECTORY, "/etc/tessera-backup"):
        machine.fails(as_user("tessera", f"ls {path}"), "Permission denied")
    for command in ("token list", "cluster status"):
        machine.fails(f"TESSERA_API_KEY=$(cat /etc/tessera-backup/api.key) tessera {command} {SERVER}", "lacks the scope")


def check_reconfiguration(machine):
    """Enabling again, here with a saved login, replaces a revoked API key and keeps the backup key."""
    backups = machine.backups()
    (key,) = machine.admin("admin api-key list")
    machine.admin(f"admin api-key revoke {key['name']}")
    machine.fails(machine.job, "not authenticated")
    assert machine.backups() == backups

    machine.run(f"tessera login {SERVER} {LOGIN}")
    result = json.loads(machine.run("tessera backup enable --directory /srv/otp --schedule hourly --json --timeout 120"))
    assert result["keep"] == 2 and len(machine.backups("/srv/otp")) == 1
    drop_ins = machine.run("cat /etc/systemd/system/tessera-backup.*.d/*.conf")
    assert "ReadWritePaths=/srv/otp\n" in drop_ins and "OnCalendar=\nOnCalendar=hourly\n" in drop_ins
    problems = machine.run("systemd-analyze verify tessera.service tessera-backup.timer tessera-backup.service 2>&1")
    assert "tessera" not in problems, problems
    keys = "--backup-key /etc/tessera-backup/backup.key --cluster-key /etc/tessera/cluster.key"
    assert "all opened" in machine.run(f"tessera backup verify {DIRECTORY}/{max(backups)} {keys}")


def check_calls_to_systemd(machine):
    machine.run("mkdir -p /run/systemd/system /mock")
    (machine.root / "mock/systemctl").write_text('#!/bin/sh\necho "$*" >> /mock/calls\n')
    machine.run(f"chmod +x /mock/systemctl; PATH=/mock:$PATH {ENABLE}; rmdir /run/systemd/system")
    calls = machine.run("cat /mock/calls").splitlines()
    assert calls == ["daemon-reload", "start tessera-backup.service", "enable --now tessera-backup.timer"], calls


def check_backups(root):
    machine = Machine(root)
    (root / "etc/tessera/node.toml").write_text(CONFIG)
    machine.run("install -d -m 700 -o tessera -g tessera /var/lib/tessera")
    server = as_user("tessera", "env TESSERA_LOG_LEVEL=error tessera server --config /etc/tessera/node.toml")
    with subprocess.Popen(["chroot", root, *shlex.split(server)]) as node:
        try:
            wait_for("the node", lambda: node.poll() or machine.attempt(f"{server} --check-ready").returncode == 0)
            wait_for("the backup metric", lambda: machine.last_verified() == 0)
            check_failed_attempts(machine)
            check_scheduled_runs(machine)
            check_privileges(machine)
            check_reconfiguration(machine)
            check_calls_to_systemd(machine)
        finally:
            node.kill()
    backups = machine.backups("/srv/otp")
    machine.fails(f"{machine.job} --connect-retry 1", "cannot connect")
    assert machine.backups("/srv/otp") == backups


def check_purged(root):
    assert (root / "etc/tessera-backup/backup.key").exists() and any((root / "srv/otp").iterdir())
    assert not (root / TIMER_LINK).is_symlink() and not list(root.glob("etc/systemd/system/tessera-backup.*"))
