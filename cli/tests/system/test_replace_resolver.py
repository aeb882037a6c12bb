"""Replaces one OpenLDAP server with another while its users log in."""

import collections
import itertools
import threading
from functools import partial

import pytest

from harness.openldap import User, group, openldap
from harness.otp import hotp
from harness.wait import run_concurrently, wait_for

CLIENTS = 6
BLOCKED = 3


def is_restricted(user):
    return bool({"team-1", "team-2"} & set(user.groups)) or user.number == BLOCKED


def has_token(user):
    return user.number % 100 != 7


def set_up(cluster, tokens, users):
    cluster.tessera("realm", "set", "staff", "--resolver=before")
    rows = (f"T{user.number},{user.seed},hotp,{user.login}\n" for user in users if has_token(user))
    tokens.write_text("serial,key,type,user\n" + "".join(rows))
    cluster.tessera("token", "import", tokens, "--format=oathcsv", "--realm=staff")
    admin = cluster.administrator()
    for name, scope, action, who in [
        ("logins", "authentication", "otppin=password, passthru", "*"),
        ("allowed", "authorization", "authorize", "*, !group:team-1"),
        ("denied", "authorization", "authorize=false", f"before:#memberOf == {group('team-2')}"),
    ]:
        admin.post("/system/setPolicy", name=name, scope=scope, action=action, user=who, realm="staff")
    cluster.tessera("user", "block", f"user{BLOCKED}", "--realm=staff")


class Load:
    """Each client has its own users, so that it knows their next OTPs."""

    def __init__(self, cluster, users):
        self.cluster, self.users, self.is_done = cluster, users, threading.Event()
        self.rounds, self.wrong = [0] * CLIENTS, []

    def run_client(self, index):
        client, counters = self.cluster.nodes[index % 3].client(), collections.Counter()
        # Every other login is by one of the first users, who include each kind.
        own = self.users[index::CLIENTS]
        for user in itertools.chain.from_iterable(zip(itertools.cycle(own[:3]), itertools.cycle(own))):
            attempts = [(user.password, not has_token(user) and not is_restricted(user))]
            if has_token(user):
                attempts.append((user.password + hotp(user.seed, counters[user.number]), not is_restricted(user)))
                counters[user.number] += not is_restricted(user)
            for password, expected in attempts:
                if client.accepted(user=user.login, realm="staff", **{"pass": password}) != expected:
                    self.wrong.append((user.login, password, expected))
            self.rounds[index] += 1
            if self.is_done.is_set():
                return

    def wait(self):
        before = list(self.rounds)
        wait_for("more logins", lambda: all(now >= then + 10 for now, then in zip(self.rounds, before, strict=True)))


@pytest.mark.parametrize("count", [pytest.param(300, marks=pytest.mark.servers), pytest.param(10_000, marks=pytest.mark.long)])
def test_no_login_fails_and_no_restriction_lapses(new_cluster, tmp_path, count):
    users, port = [User(number) for number in range(count)], 3900 if count < 1000 else 3910
    cluster = new_cluster(size=3, port=port + 4000, cluster_port=port + 4100).start_dev()
    cluster.use_api_key()
    load = Load(cluster, users[:-1])

    def replace():
        try:
            load.wait()
            preview, done = (cluster.json("resolver", "replace", "before", "after", flag) for flag in ("--dry-run", "--yes"))
            load.wait()
            cluster.tessera("resolver", "delete", "before", "--yes")
            load.wait()
            return preview, done
        finally:
            load.is_done.set()

    # The servers give the same users and groups different entryUUIDs. The last user has no new account.
    with openldap(tmp_path / "old", port, users) as old, openldap(tmp_path / "new", port + 1, users[:-1]) as new:
        cluster.tessera("resolver", "add", "before", *old)
        cluster.tessera("resolver", "add", "after", *new)
        set_up(cluster, tmp_path / "tokens.csv", users)
        by_id = {"name": "by_id", "scope": "authorization", "action": "authorize=false", "realm": "staff"}
        account = cluster.administrator().get("/admin/userlist", realm="staff", username="user0")[0]["userid"]
        cluster.administrator().post("/system/setPolicy", user=f"#entryUUID == {account}", **by_id)
        differences = cluster.json("resolver", "replace", "before", "after", "--dry-run")["differences"]
        assert [one["examples"] for one in differences] == [["user0"]], "an attribute that is not mapped"
        cluster.administrator().post("/system/delPolicy", name="by_id")

        (preview, done), *_ = run_concurrently(replace, *(partial(load.run_client, index) for index in range(CLIENTS)))
        assert load.wrong == []

        # Only the restrictions have kept these users out, and not a lock.
        for policy in ("denied", "allowed"):
            cluster.administrator().post("/system/delPolicy", name=policy)
        cluster.tessera("user", "unblock", f"user{BLOCKED}", "--realm=staff")
        for user in filter(is_restricted, users[:CLIENTS]):
            password = user.password + hotp(user.seed, 0)
            assert cluster.nodes[0].client().accepted(user=user.login, realm="staff", **{"pass": password})

    assert preview == done | {"dry_run": True}
    assert (done["tokens"], done["tokens_left"]) == (sum(map(has_token, users)) - 1, 1)
    assert done["unmatched_users"] == [{"login": users[-1].login, "has_tokens": True}]
    assert (done["realms"], done["policies"], done["unmatched_groups"]) == (["staff"], ["allowed", "denied"], [])

    def logins(method):
        rows = cluster.json("audit", "search", "--action=validate/*", f"--method={method}")["pageRecords"]
        return {(row["method"], has_token(users[int(row["user"].removeprefix("user"))])) for row in rows}

    assert (logins("one_factor"), logins("hmac")) == ({("password", False)}, {("hmac", True)})
