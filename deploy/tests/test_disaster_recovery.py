"""Runs the pages on production, backups and disaster recovery on three machines.

The cases share a cluster on purpose: each recovery must leave one that survives the next disaster.
"""

import json
import re
import shutil
from types import SimpleNamespace

import pytest

from artefacts.production import TESTERS_PASSWORD
from harness.manual import blocks_in_order, named_blocks
from harness.otp import hotp, seed_in, totp
from harness.wait import wait_for
from machines import Machine, in_parallel, prepare_machines, write_hosts

pytestmark = pytest.mark.deploy
PRODUCTION = named_blocks("get-started/production.md")
SCHEDULE, SCHEDULE_AGAIN, CREATE_BACKUP, VERIFY_BACKUP = blocks_in_order(
    "operations/backup.md", "schedule", "schedule-again", "create", "verify"
)
RECOVER_OWNER, RENUMBER, START, RECOVER_CLUSTER, READ_STOPPED_NODE, RESTORE = blocks_in_order(
    "operations/disaster-recovery.md", "recover-owner", "renumber", "start", "recover-cluster", "read-stopped-node", "restore"
)
FIRST_PASSWORD, NEW_PASSWORD = "correct-horse-battery", "staple-in-a-haystack"
LOGIN = "sudo tessera login --user olga --password -"
SKIPPED_OTPS = 10
PORTAL_KEY = "the-key-of-the-portal-application"


def login_dialogue(password):
    return [("Administrator", "olga"), ("Password for", password)]


def is_accepted(machine, otp):
    """Logs the tester in at the machine's name."""
    command = (
        f"sudo curl --cacert /etc/tessera/ca.pem https://{machine.name}:7480/validate/check "
        f"-H 'X-Tessera-Application-Key: {PORTAL_KEY}' -d user=tester -d pass={TESTERS_PASSWORD}{otp}"
    )
    result = json.loads(machine.run(command))["result"]
    assert result["status"], result
    return result["value"]


class Token:
    """A counter-based token of the tester, which allows many logins in a row."""

    def __init__(self, machine, serial):
        self.seed = seed_in(machine.run(f"tessera token init --type hmac --serial {serial} --owner tester"))
        self.counter, self.used = 0, []

    def press(self):
        self.counter += 1
        return hotp(self.seed, self.counter - 1)

    def log_in(self, *machines):
        for machine in machines:
            machine.wait_until_ready(machine.name)
            self.used.append(self.press())
            assert is_accepted(machine, self.used[-1]), f"the login at {machine.name} failed"

    def check_used_otps(self, machine):
        for otp in self.used:
            assert not is_accepted(machine, otp), f"{otp} of {self.used} was accepted twice"
            # A locked token would reject anything.
            machine.run("tessera token reset --yes --owner tester")


def grow(machine, output, others):
    """Runs the join commands that `machine` has printed."""
    commands = re.findall(r"sudo tessera setup join \S+ --token \S+", output)
    in_parallel(
        Machine.run, others, [f"{command} --host {other.name}" for command, other in zip(commands, others, strict=True)]
    )
    machine.wait_for_three_voters()


def findings(machine):
    return {
        finding["code"]: finding for finding in json.loads(machine.attempt("sudo tessera doctor --json").stdout)["findings"]
    }


def set_up(first, *others):
    (first.home / "admin-password").write_text(f"{FIRST_PASSWORD}\n")
    tokens = re.findall(r"--token (\S+)", first.run(PRODUCTION["create"]))

    def join(machine, token):
        machine.run(PRODUCTION["join"].replace("TOKEN", token).replace("otp2.example.com", machine.name))

    in_parallel(join, others, tokens)
    first.wait_for_three_voters()
    code = totp(seed_in(first.run(PRODUCTION["enroll"])))
    first.run("tessera app add portal --type api --secret-file -", PORTAL_KEY)
    assert is_accepted(first, code)
    token = Token(first, "DAILY")
    token.used.append(code)
    token.log_in(first, *others)
    return token


def schedule_backups(first, second, third):
    # Setup has created the key.
    assert "new backup key" not in first.answer(SCHEDULE, login_dialogue(FIRST_PASSWORD))
    first.run("sudo cp /etc/tessera-backup/backup.key .")
    for machine in (second, third):
        shutil.copy(first.home / "backup.key", machine.home)
    assert "new backup key" not in second.answer(SCHEDULE_AGAIN, login_dialogue(FIRST_PASSWORD))


@pytest.fixture(scope="module")
def site(package, directory):
    """The machines, the tester's token and the Owner's current password."""
    layer = prepare_machines(package, directory)
    machines = [Machine(number, layer) for number in (1, 2, 3)]
    token = set_up(*machines)
    schedule_backups(*machines)
    return SimpleNamespace(machines=machines, token=token, password=FIRST_PASSWORD)


def test_second_machine_keeps_the_first_backup_key(site):
    second = site.machines[1]
    second.run("sudo tessera backup verify /var/backups/tessera/* --backup-key backup.key")
    second.fails("tessera backup new-key other.key; sudo tessera backup enable --backup-key other.key", "holds another key")


def test_owner_recovers_from_a_lost_phone(site):
    first, _, third = site.machines
    first.run(PRODUCTION["protect"])
    assert "OTP" in third.attempt(LOGIN, FIRST_PASSWORD).stderr
    third.answer(RECOVER_OWNER, [("assword", NEW_PASSWORD), ("repeat", NEW_PASSWORD), *login_dialogue(NEW_PASSWORD)])
    site.password = NEW_PASSWORD
    third.run("sudo tessera admin api-key create robot --scope audit")
    first.fails("tessera token list", "not authenticated")
    first.run(LOGIN, site.password)


def move(machines, network):
    in_parallel(Machine.run, machines, ["sudo systemctl stop tessera"] * len(machines))
    for machine in machines:
        machine.renumber(network)


def test_machines_are_renumbered_in_dns(site):
    machines = site.machines
    move(machines, "203.0.113")
    for machine in machines:
        write_hosts(machine.root, "203.0.113")
        machine.run(START)
    site.token.log_in(*machines)


def test_machines_are_renumbered_in_the_configuration(site):
    """DNS is updated only afterwards, so every address that the cluster has stored is dead."""
    machines = site.machines
    move(machines, "198.51.100")
    for machine in machines:
        swapped = {machines[0].address: machine.address, machine.address: machines[0].address}
        lines = "".join(swapped.get(part, part) for part in re.split(r"([\d.]+)", RENUMBER))
        config = machine.root / "etc/tessera/node.toml"
        config.write_text(re.sub(r"advertise = .*", f'{lines}\ncertificate_hosts = ["{machine.name}"]', config.read_text()))
        machine.run(START)
    for machine in machines:
        machine.wait_until_ready(machine.address)
    # The saved session leads to the old address.
    machines[0].run(LOGIN, site.password)
    wait_for("the new addresses", lambda: "example.com" not in machines[0].run("tessera cluster status --json"))
    for machine in machines:
        write_hosts(machine.root, "198.51.100")
    site.token.log_in(*machines)


def test_cluster_is_rebuilt_from_one_survivor(site):
    (first, second, survivor), token = site.machines, site.token
    survivor.run(LOGIN, site.password)
    stolen = Token(first, "STOLEN")
    stolen.log_in(first)
    survivor.run("sudo tessera token disable STOLEN; sudo tessera token list")
    # The survivor misses the last logins.
    survivor.run("ip link set eth0 down")
    wait_for("a leader among the others", lambda: first.attempt("tessera token list").returncode == 0)
    token.log_in(first, second)
    first.destroy()
    second.destroy()
    survivor.run("sudo systemctl stop tessera; ip link set eth0 up")
    survivor.run(READ_STOPPED_NODE)
    assert "STOLEN" in (survivor.home / "audit.jsonl").read_text()
    survivor.run(START)

    output = survivor.answer(RECOVER_CLUSTER, [("stay off?", "y")])
    survivor.run(LOGIN, site.password)
    token.check_used_otps(survivor)
    grow(survivor, output, [first, second])
    token.counter += SKIPPED_OTPS
    token.log_in(first, second, survivor)
    stolen.counter += SKIPPED_OTPS
    assert not any(is_accepted(machine, stolen.press()) for machine in (first, second, survivor))
    # Only the revocation kept it out.
    survivor.run("tessera token enable STOLEN")
    stolen.log_in(survivor)

    assert "backup_node_lost" in findings(survivor)
    first.answer(SCHEDULE_AGAIN, login_dialogue(site.password))
    assert "backup_node_lost" not in findings(survivor)
    search = "tessera audit search --action admin/disable"
    wait_for("the old audit rows on a new node", lambda: "STOLEN" in first.attempt(search).stdout)
    first.run("tessera audit verify")


def check_failed_restores(machine):
    machine.run("tessera key new wrong.key; tessera backup new-key other.key; head -c -1 tessera.backup > short.backup")
    for right, wrong, message in [
        ("--cluster-key cluster.key", "", "pass it with --cluster-key"),
        ("cluster.key", "wrong.key", "failed to restore"),
        ("backup.key", "other.key", "failed to restore"),
        ("tessera.backup", "short.backup", "failed to restore"),
        ("ca-key.pem", "cluster.key", "no private key"),
    ]:
        machine.fails(RESTORE.replace(right, wrong), message)


def test_cluster_is_rebuilt_from_a_backup(site):
    (first, second, third), token = site.machines, site.token
    first.run("rm backup.key; cd /etc/tessera; sudo cp cluster.key ca.pem ca-key.pem node.toml ~")
    first.run("sed -i '/^.http.$/a trusted_proxies = [\"192.0.2.99\"]' node.toml")
    first.run(CREATE_BACKUP)
    assert "all opened" in first.run(VERIFY_BACKUP)
    token.used.clear()
    token.log_in(second, third)
    for machine in (first, second, third):
        machine.destroy()
    check_failed_restores(first)
    # The data directory is a file system of its own.
    first.run("mkdir -p /var/lib/tessera/lost+found")
    output = first.run(RESTORE)
    assert "no_recent_backup" in output and "backup_node_lost" not in output, output
    first.fails(RESTORE, "already exists")
    first.run("cmp ca.pem /etc/tessera/ca.pem; grep 192.0.2.99 /etc/tessera/node.toml")
    # The Owner has not enrolled a token since being recovered, and a restore ends that grace period.
    first.answer(RECOVER_OWNER, [("assword", site.password), ("repeat", site.password), *login_dialogue(site.password)])
    first.answer(SCHEDULE_AGAIN, login_dialogue(site.password))
    token.check_used_otps(first)
    grow(first, output, [second, third])
    token.counter += SKIPPED_OTPS
    token.log_in(first, second, third)
