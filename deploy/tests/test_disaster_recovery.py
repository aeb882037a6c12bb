#!/usr/bin/env python3
"""Runs the pages on production, backups and disaster recovery in sequence, on three machines. Needs root and package.py."""

import json
import re
import shutil

from package import run
from page_blocks import blocks_in_order, named_blocks
from setup_machines import Machine, in_parallel, run_on_machines, write_hosts
from tools import wait_for

PRODUCTION = named_blocks("get-started/production.md")
SCHEDULE, SCHEDULE_AGAIN, CREATE_BACKUP, VERIFY_BACKUP = blocks_in_order(
    "operations/backup.md", "schedule", "schedule-again", "create", "verify"
)
RECOVER_OWNER, RENUMBER, START, RECOVER_CLUSTER, READ_STOPPED_NODE, RESTORE = blocks_in_order(
    "operations/disaster-recovery.md", "recover-owner", "renumber", "start", "recover-cluster", "read-stopped-node", "restore"
)
FIRST_PASSWORD, PASSWORD = "correct-horse-battery", "staple-in-a-haystack"
LOGIN = "sudo tessera login --user olga --password -"
SKIPPED_OTPS = 10


def login_dialogue(password):
    return [("Administrator", "olga"), ("Password for", password)]


def is_accepted(machine, otp):
    """Logs alice in at the machine's name."""
    command = PRODUCTION["login"].replace("otp1.example.com", machine.name).replace("CODE", otp)
    result = json.loads(machine.run(command))["result"]
    assert result["status"], result
    return result["value"]


def seed_in(output):
    return re.search(r"secret=(\w+)", output)[1]


def copy(source, target, *names):
    for name in names:
        shutil.copy(source.home / name, target.home)


class Token:
    """A counter-based token of alice, which allows many logins in a row."""

    def __init__(self, machine, serial):
        self.seed = seed_in(
            machine.run(f"tessera token init --type hmac --serial {serial} --owner alice --realm office --pin 1234")
        )
        self.counter, self.used = 0, []

    def press(self):
        self.counter += 1
        return run("oathtool", "--hotp", "--base32", "--counter", self.counter - 1, self.seed).strip()

    def log_in(self, *machines):
        for machine in machines:
            machine.wait_until_ready(machine.name)
            self.used.append(self.press())
            assert is_accepted(machine, self.used[-1]), f"the login at {machine.name} failed"

    def check_used_otps(self, machine):
        for otp in self.used:
            assert not is_accepted(machine, otp), f"{otp} of {self.used} was accepted twice"
            # A locked token would reject anything.
            machine.run("tessera token reset --yes --owner alice --realm office")


def grow(machine, output, others):
    """Runs the join commands that `machine` has printed."""
    commands = re.findall(r"sudo tessera setup join \S+ --token \S+", output)
    in_parallel(
        Machine.run, others, [f"{command} --host {other.name}" for command, other in zip(commands, others, strict=True)]
    )
    wait_for("three voters", lambda: "3 of 3 voters" in machine.run("tessera cluster status"))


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
    code = run("oathtool", "--totp", "--base32", seed_in(first.run(PRODUCTION["enroll"]))).strip()
    assert is_accepted(first, code)
    token = Token(first, "DAILY")
    token.used.append(code)
    token.log_in(first, *others)
    return token


def schedule_backups(first, second, third):
    assert "new backup key" in first.answer(SCHEDULE, login_dialogue(FIRST_PASSWORD))
    first.run("sudo cp /etc/tessera-backup/backup.key .")
    for machine in (second, third):
        copy(first, machine, "backup.key")
    assert "new backup key" not in second.answer(SCHEDULE_AGAIN, login_dialogue(FIRST_PASSWORD))
    second.run("sudo tessera backup verify /var/backups/tessera/* --backup-key backup.key")
    second.fails("tessera backup new-key other.key; sudo tessera backup enable --backup-key other.key", "holds another key")


def lose_phone(first, third):
    first.run("tessera token init --type totp --owner olga --realm linotp_admins --pin 4711")
    first.run(findings(first)["admin_mfa_missing"]["command"])
    assert "OTP" in third.attempt(LOGIN, FIRST_PASSWORD).stderr
    third.answer(RECOVER_OWNER, [("assword", PASSWORD), ("repeat", PASSWORD), *login_dialogue(PASSWORD)])
    third.run("sudo tessera admin api-key create robot --scope audit")
    first.fails("tessera token list", "not authenticated")


def move(machines, network):
    in_parallel(Machine.run, machines, ["sudo systemctl stop tessera"] * len(machines))
    for machine in machines:
        machine.renumber(network)


def renumber_in_dns(machines):
    move(machines, "203.0.113")
    for machine in machines:
        write_hosts(machine.root, "203.0.113")
        machine.run(START)


def renumber_in_configuration(machines):
    """DNS is updated only afterwards, so every address that the cluster has stored is dead."""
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
    machines[0].run(LOGIN, PASSWORD)
    wait_for("the new addresses", lambda: "example.com" not in machines[0].run("tessera cluster status --json"))
    for machine in machines:
        write_hosts(machine.root, "198.51.100")


def lose_two(first, second, survivor, token):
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
    survivor.run(LOGIN, PASSWORD)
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
    first.answer(SCHEDULE_AGAIN, login_dialogue(PASSWORD))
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


def lose_all(first, second, third, token):
    first.run("rm backup.key; cd /etc/tessera; sudo cp cluster.key ca.pem ca-key.pem ~")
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
    first.run("cmp ca.pem /etc/tessera/ca.pem")
    first.answer(SCHEDULE_AGAIN, login_dialogue(PASSWORD))
    token.check_used_otps(first)
    grow(first, output, [second, third])
    token.counter += SKIPPED_OTPS
    token.log_in(first, second, third)


def check_all(machines):
    token = set_up(*machines)
    schedule_backups(*machines)
    print("three nodes, a login at each by name, backups on two", flush=True)
    lose_phone(machines[0], machines[2])
    print("the Owner is back in without her phone", flush=True)
    for renumber in (renumber_in_dns, renumber_in_configuration):
        renumber(machines)
        token.log_in(*machines)
    print("all machines have new addresses", flush=True)
    lose_two(*machines, token)
    print("three nodes from one survivor", flush=True)
    lose_all(*machines, token)
    print("three nodes from a backup", flush=True)


if __name__ == "__main__":
    run_on_machines(3, check_all)
