"""Invites users through a mail server with Microsoft 365's limits, with time scaled down.

Usage: mail_quota.py FIRST_OF_TWO_FREE_PORTS rollout|quota|budget USERS
"""

import contextlib
import json
import re
import subprocess
import sys
import tempfile
import threading
from pathlib import Path

from harness.cluster import Cluster
from harness.paths import REPOSITORY
from harness.process import Process
from harness.wait import wait_for

PORT, SCENARIO, USERS = int(sys.argv[1]), sys.argv[2], int(sys.argv[3])
MAIL_SERVER = REPOSITORY / "connectors/tests/it/mail_server.py"
ADDRESSES = [f"user{number:05}@example.org" for number in range(USERS)]
# In seconds. Long enough that a node without a budget would exceed the limit.
MINUTE = 1 if USERS > 1000 else 3
# The defaults for smtp.office365.com.
BUDGET = f"--set BACKGROUND_PER_MINUTE={15 * 60 // MINUTE} --set BACKGROUND_PER_DAY=6000"
INVITE = "user invitations start --realm office --rate 60000"

cleanup = contextlib.ExitStack()


def tessera(command, *arguments):
    return cluster.json(*command.split(), *arguments)


class Mailbox:
    def __init__(self, name, settings="", **options):
        # Only the system's Python has aiosmtpd.
        command = ["/usr/bin/python3", MAIL_SERVER, json.dumps({"minute": MINUTE, **options})]
        server = cleanup.enter_context(Process(*command, log=Path(f"{name}.log"), stdout=subprocess.PIPE, stderr=None))
        port = int(server.stdout.readline())
        self.mails = []
        threading.Thread(target=self.collect, args=[server.stdout], daemon=True).start()
        tessera(f"provider add {name} --type email --plain --server 127.0.0.1:{port} --from otp@example.org {settings}")

    def collect(self, lines):
        for line in lines:
            self.mails.append(json.loads(line))

    def invited(self):
        return [mail["to"] for mail in self.mails if mail["to"].startswith("user")]

    def to(self, user):
        return [mail["source"] for mail in self.mails if mail["to"].startswith(user)]

    def wait_for_invitations(self, count):
        wait_for(f"{count} invitations", lambda: len(self.invited()) >= count, interval=0.05)


def start_site(bad_addresses=()):
    """Anna logs in by email, and Bert gets notices."""
    cluster.start_dev()
    addresses = ["anna@example.org", "bert@example.org", *bad_addresses, *ADDRESSES]
    rows = [f"{address.split('@')[0]},{number},{address}\n" for number, address in enumerate(addresses, 1)]
    Path("users.csv").write_text("username,userid,email\n" + "".join(rows))
    tessera("user import users.csv --resolver staff")
    tessera("realm set office --resolver staff")
    tessera("config set selfservice.url https://otp.example.org")
    tessera("config set EmailBlockingTimeout 0")
    tessera("token init --type email --owner anna --realm office --pin 1234 --email anna@example.org")
    give_bert_a_token()


def give_bert_a_token():
    tessera("token init --type totp --owner bert --realm office")


def check(parameters):
    return json.loads(cluster.nodes[0].client().text(f"/validate/check?user=anna&realm=office&{parameters}"))


def log_in(mailbox):
    before = len(mailbox.to("anna"))
    challenge = check("pass=1234")
    assert "transactionid" in challenge.get("detail", {}), challenge
    [mail] = wait_for("code", lambda: mailbox.to("anna")[before:], interval=0.05)
    code = re.search(r"\d{6}", mail.split("\r\n\r\n", 1)[1])[0]
    reply = check(f"pass={code}&transactionid={challenge['detail']['transactionid']}")
    assert reply["result"]["value"] is True, reply


def expect_pause(number, sent, cause):
    job = wait_for("pause", lambda: (job := tessera(f"user invitations show {number}")["job"]).get("error") and job)
    assert (job["phase"], job["sent"], job["failed"]) == ("inviting", sent, 0), job
    assert cause in job["error"], job
    # A new job spares the test the 30 seconds until this one retries.
    tessera(f"user invitations cancel {number}")


def finish_through_backup(post):
    backup = Mailbox("backup")
    tessera("policy set mail --scope authentication --realm office --action", "email_provider=post backup")
    assert tessera(f"{INVITE} --wait")["failures"] == []
    backup.wait_for_invitations(USERS - len(post.invited()))
    assert sorted(post.invited() + backup.invited()) == ADDRESSES
    return backup


def rollout():
    start_site(["mal formed@example.org", *(f"unknown{number}@example.org" for number in range(4))])
    post, logins, notices = Mailbox("post", BUDGET, latency=0.002), 0, 0
    tessera(INVITE)
    while len(post.invited()) < USERS:
        log_in(post)
        if logins % (USERS // 20 + 10) == 0:
            give_bert_a_token()
            notices += 1
        logins += 1
        post.wait_for_invitations(min(len(post.invited()) + 2, USERS))
    job = tessera("user invitations show 1 --wait")["job"]
    assert (job["sent"], job["failed"]) == (USERS, 5), job
    assert sorted(post.invited()) == ADDRESSES
    wait_for("notices", lambda: len(post.to("bert")) == notices)
    delayed = [mail["to"] for mail in post.mails if mail["delayed"]]
    assert not delayed, f"throttled by the mail server: {delayed}"
    print(f"{USERS} invitations, {logins} logins and {notices} notices, none delayed")


def quota():
    start_site()
    post = Mailbox("post", used=9995)
    tessera(INVITE)
    expect_pause(1, 5, "SubmissionQuotaExceededException")
    give_bert_a_token()
    backup = finish_through_backup(post)
    log_in(backup)
    wait_for("notice", lambda: backup.to("bert"))


def budget():
    start_site()
    post = Mailbox("post", "--set BACKGROUND_PER_DAY=10")
    tessera(INVITE)
    expect_pause(1, 9, "BACKGROUND_PER_DAY")
    cluster.stop()
    cluster.start_dev()
    give_bert_a_token()
    wait_for("notice from the reserve", lambda: post.to("bert"))
    finish_through_backup(post)
    assert len(post.invited()) == 9
    log_in(post)


with tempfile.TemporaryDirectory() as directory, contextlib.chdir(directory), cleanup:
    cluster = cleanup.enter_context(Cluster(Path("dev"), port=PORT, cluster_port=PORT + 1))
    {"rollout": rollout, "quota": quota, "budget": budget}[SCENARIO]()
