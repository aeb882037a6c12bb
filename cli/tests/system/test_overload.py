"""A crowd, a slow directory and slow hashes, with the default timeouts. `benches/overload.py` measures the rates."""

import asyncio
import collections
import itertools
import json
import os
import signal
import time
from contextlib import closing
from functools import partial
from pathlib import Path
from urllib.parse import urlencode

import pytest

from harness.cluster import PASSWORD
from harness.openldap import User, openldap
from harness.otp import SEED, hotp
from harness.process import run
from harness.radius import ACCEPT, REJECT, AccessRequest
from harness.wait import run_concurrently, wait_for

pytestmark = pytest.mark.servers

LDAP_PORT, RADIUS_PORTS = 3890, [1820, 1821, 1822]
CROWD = 600
# `secret`, from the Python package `bcrypt`. A debug build checks it in about half a second.
SLOW_BCRYPT = "$2b$10$ZlpO5Gwmmp7sjWN7iNoyge9DJPIeJPer3/St4ZeUr4NV1bFz.tsrK"


def log_in(user, counter, first_node=0):
    """Like a gateway that resends every three seconds, to the next node, for five minutes."""
    ports = itertools.islice(itertools.cycle(RADIUS_PORTS), first_node, first_node + 100)
    return AccessRequest(PASSWORD, user.login, user.password + hotp(user.seed, counter)).exchange(list(ports), 3)


def log_in_together(users, counter):
    async def crowd():
        return await asyncio.gather(*(log_in(user, counter, user.number % 3) for user in users))

    return collections.Counter(asyncio.run(crowd()))


def unserved(cluster, cause):
    return sum(node.client().metric(f'tessera_api_unserved_total{{cause="{cause}"}}') for node in cluster.nodes)


def test_a_crowd_gets_in_through_a_slow_directory(new_cluster, tmp_path):
    users = [User(number, rounds=60_000) for number in range(CROWD)]
    cluster = new_cluster(size=3).start_dev(f"--radius-port={RADIUS_PORTS[0]}")
    cluster.use_api_key()
    with openldap(tmp_path / "ldap", LDAP_PORT, users) as resolver:
        cluster.tessera("resolver", "add", "directory", *resolver)
        cluster.tessera("realm", "set", "staff", "--resolver=directory")
        tokens = tmp_path / "tokens.csv"
        tokens.write_text(
            "serial,key,type,user\n" + "".join(f"T{user.number},{user.seed},hotp,{user.login}\n" for user in users)
        )
        cluster.tessera("token", "import", tokens, "--format=oathcsv", "--realm=staff")
        vpn = ["--type=radius", "--address=127.0.0.1", "--secret-file=-", "--realm=staff"]
        cluster.tessera("app", "add", "vpn", *vpn, input=PASSWORD)

        assert log_in_together(users, 0) == {ACCEPT: CROWD}
        assert unserved(cluster, "busy_directory") > 0, "the directory was too fast for this test"
        listed = cluster.administrator().get("/admin/show", pagesize=CROWD)["data"]
        assert [(row["LinOtp.Count"], row["LinOtp.FailCount"]) for row in listed] == [(1, 0)] * CROWD
        assert log_in_together(users[::10], 0) == {REJECT: CROWD // 10}

        slapd = ["--full", str(tmp_path / "ldap/slapd.conf")]
        run("pkill", f"-{signal.SIGSTOP.value}", *slapd)
        try:
            # They count as busy for ten seconds, because of the crowd.
            assert log_in_together(users[:6], 1) == {REJECT: 6}
        finally:
            run("pkill", f"-{signal.SIGCONT.value}", *slapd)
        assert log_in_together(users[6:12], 1) == {ACCEPT: 6}, "the first logins after the directory's return"


def test_a_login_that_is_turned_away_says_why_and_keeps_its_otp(new_cluster, tmp_path):
    names = [f"user{number}" for number in range(150)]
    cluster = new_cluster(port=7490, cluster_port=7590).create().start()
    cluster.use_api_key()
    (tmp_path / "users").write_text("".join(f"{name}:{SLOW_BCRYPT}:{uid}:1::/:\n" for uid, name in enumerate(names)))
    cluster.tessera("resolver", "add", "staff", "--type=passwd", "--file", tmp_path / "users")
    cluster.tessera("realm", "set", "staff", "--resolver=staff")
    cluster.tessera("policy", "set", "password", "--scope=authentication", "--action=otppin=password", "--realm=staff")
    admin = cluster.administrator()
    for name in names:
        admin.post("/admin/init", type="hmac", otpkey=SEED, user=name, realm="staff")
    senders = {
        "any": {},
        "problem": {"Accept": "application/problem+json"},
        "library": {"User-Agent": "tessera-client/0.3.0", "Accept": "*/*"},
        "pam": {"User-Agent": "tessera-client/0.3.0"},
    }

    def check(name, sender):
        login = {"user": f"{name}@staff", "pass": "secret" + hotp(SEED, 0)}
        with cluster.nodes[0].client().open("POST", "/validate/check", login, senders[sender]) as reply:
            return name, sender, reply.status, reply.headers, reply.read()

    replies = run_concurrently(*(partial(check, *pair) for pair in zip(names, itertools.cycle(senders))))
    busy = [reply for reply in replies if reply[2] != 200]
    assert all(json.loads(body)["result"]["value"] for *_, status, _, body in replies if status == 200)
    assert {(sender, status) for _, sender, status, *_ in busy} == {
        ("any", 503),
        ("problem", 503),
        ("library", 503),
        ("pam", 429),
    }
    for _, sender, _, headers, body in busy:
        assert (headers["Retry-After"], headers["Tessera-Error-Cause"]) == ("1", "hashing")
        assert json.loads(body)["cause"] == "hashing" if sender == "problem" else not body
    assert unserved(cluster, "hashing") == len(busy)
    cluster.nodes[0].wait_for_log("more passwords to hash")
    listed = admin.get("/admin/show", pagesize=len(names))["data"]
    assert collections.Counter((row["LinOtp.Count"], row["LinOtp.FailCount"]) for row in listed) == {
        (0, 0): len(busy),
        (1, 0): len(names) - len(busy),
    }


def test_a_login_that_the_node_reads_too_late_keeps_its_otp(new_cluster):
    cluster = new_cluster(port=7495, cluster_port=7595).start_dev()
    cluster.administrator().post("/admin/init", type="hmac", otpkey=SEED, serial="T1")
    client, login = cluster.nodes[0].client(), {"serial": "T1", "pass": hotp(SEED, 0)}
    with closing(client.connect()) as connection:
        os.kill(cluster.pids[0], signal.SIGSTOP)
        try:
            # The signal takes a moment to stop all threads.
            tasks = Path(f"/proc/{cluster.pids[0]}/task")
            wait_for("the node to stop", lambda: all("(stopped)" in task.read_text() for task in tasks.glob("*/status")))
            connection.request("GET", f"/validate/check_s?{urlencode(login)}")
            # More than half of the commit timeout.
            time.sleep(3)
        finally:
            os.kill(cluster.pids[0], signal.SIGCONT)
        reply = connection.getresponse()
        assert (reply.status, reply.headers["Retry-After"]) == (503, "1")
    assert client.post("/validate/check_s", **login) is True
