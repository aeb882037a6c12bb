"""Scheduled backups with the installed package.

systemd does not run here, so the test runs the unit's command as the unit's user.
"""

import json
import re
import signal
import time

import pytest

from harness.client import Client
from harness.cluster import CLUSTER_ID
from harness.process import Process
from harness.wait import TIMEOUT, wait_for
from installed import ENVIRONMENT, System, as_user, install

pytestmark = pytest.mark.deploy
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
id = "{CLUSTER_ID}"
advertise = "127.0.0.1:7580"
bootstrap = true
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


class BackupMachine(System):
    def __init__(self, layer):
        super().__init__(layer)
        unit = dict(re.findall(r"^(\w+)=(.*)$", self.run("cat /lib/systemd/system/tessera-backup.service"), re.MULTILINE))
        self.job = as_user(unit["User"], f"env -i {unit['Environment']} {unit['ExecStart']} --timeout 120")

    def admin(self, command):
        return json.loads(self.attempt(f"tessera {command} {SERVER} {LOGIN} --json").stdout)

    def backups(self, directory=DIRECTORY):
        return set(self.run(f"ls {directory}").split())

    def last_verified(self):
        metrics = Client(URL, ca=self.root / "etc/tessera/ca.pem").text("/metrics")
        found = re.search(r"^tessera_backup_verified_timestamp_seconds (\d+)$", metrics, re.MULTILINE)
        return found and int(found[1])

    def doctor_warns(self):
        return any(finding["code"] == "no_recent_backup" for finding in self.admin("doctor")["findings"])


@pytest.fixture(scope="module")
def layer(package, directory):
    return install(package, directory)


@pytest.fixture
def machine(layer, tmp_path):
    """A new system with a running node and no backups."""
    machine = BackupMachine(layer)
    machine.install_example_configuration()
    (machine.root / "etc/tessera/node.toml").write_text(CONFIG)
    machine.run("install -d -m 700 -o tessera -g tessera /var/lib/tessera")
    server = as_user("tessera", "tessera server --config /etc/tessera/node.toml")
    with Process(*machine.shell, f"exec {server}", log=tmp_path / "node.log", env=ENVIRONMENT) as machine.node:
        wait_for("the node", lambda: machine.node.check_running() or machine.attempt(f"{server} --check-ready").returncode == 0)
        wait_for("the backup metric", lambda: machine.last_verified() == 0)
        yield machine
        machine.node.kill()


def test_failed_attempts_neither_enable_the_timer_nor_count_as_backups(machine):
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
    machine.run(ENABLE)
    assert len(machine.backups()) == len(machine.admin("admin api-key list")) == 1


def test_job_keeps_the_newest_backups(machine):
    machine.run(f"{ENABLE} --keep 2")
    (first,) = machine.backups()
    assert (machine.root / TIMER_LINK).is_symlink() and not machine.doctor_warns()
    assert abs(machine.last_verified() - time.time()) < TIMEOUT
    machine.run(machine.job)
    machine.run(machine.job)
    assert len(machine.backups()) == 2 and first not in machine.backups()


def test_job_and_node_have_separate_privileges(machine):
    machine.run(ENABLE)
    machine.fails(as_user("tessera-backup", "cat /etc/tessera/cluster.key"), "Permission denied")
    for path in (DIRECTORY, "/etc/tessera-backup"):
        machine.fails(as_user("tessera", f"ls {path}"), "Permission denied")
    for command in ("token list", "cluster status"):
        machine.fails(f"TESSERA_API_KEY=$(cat /etc/tessera-backup/api.key) tessera {command} {SERVER}", "lacks the scope")


def test_enabling_again_replaces_a_revoked_api_key_and_keeps_the_backup_key(machine):
    machine.run(f"{ENABLE} --keep 2")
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


def test_systemd_runs_the_job_once_before_the_timer_is_enabled(machine):
    machine.run("mkdir -p /run/systemd/system /mock")
    (machine.root / "mock/systemctl").write_text('#!/bin/sh\necho "$*" >> /mock/calls\n')
    machine.run(f"chmod +x /mock/systemctl; PATH=/mock:$PATH {ENABLE}; rmdir /run/systemd/system")
    calls = machine.run("cat /mock/calls").splitlines()
    assert calls == ["daemon-reload", "start tessera-backup.service", "enable --now tessera-backup.timer"], calls


def test_backups_and_keys_survive_a_stopped_node_and_a_purge(machine):
    machine.run(f"{ENABLE} --directory /srv/otp --schedule hourly --keep 1")
    machine.node.stop(signal.SIGKILL)
    backups, root = machine.backups("/srv/otp"), machine.root
    machine.fails(f"{machine.job} --connect-retry 1", "cannot connect")
    assert machine.backups("/srv/otp") == backups
    machine.run("dpkg --purge tessera")
    assert (root / "etc/tessera/cluster.key").exists(), "the cluster key was removed with the package"
    assert (root / "etc/tessera-backup/backup.key").exists() and any((root / "srv/otp").iterdir())
    assert not (root / TIMER_LINK).is_symlink() and not list(root.glob("etc/systemd/system/tessera-backup.*"))
