"""Upgrades three hosts from the latest release's package, as docs/operations/upgrading.md says, while users log in."""

import contextlib
import json
import re
import secrets
import threading
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from http.client import HTTPException

import pytest

from artefacts import files
from artefacts.hosts import BRIDGE, Host, prepare_hosts
from artefacts.logins import radius_result, write_users
from artefacts.production import PAGE, PASSWORD, PIN, create_cluster
from harness.client import ApiError
from harness.otp import hotp
from harness.paths import TARGET
from harness.process import attempt
from harness.wait import wait_for

pytestmark = pytest.mark.artefacts
# In seconds. The pause keeps the replays within a user's rate limit, and the timeout is the manual's.
PAUSE, CLIENT_TIMEOUT = 1, 15
USERS_PER_PROTOCOL = 9


def radius(secret, host, name, password, _key):
    """Builds a new packet for each node, so a node that uses up an OTP without replying fails the login."""
    request = f"User-Name={name},User-Password={password},Message-Authenticator=0x00"
    return radius_result(attempt("radclient", "-r", 1, "-t", CLIENT_TIMEOUT, host.address, "auth", secret, input=request))


def https(host, name, password, key):
    client = host.client()
    client.timeout = CLIENT_TIMEOUT
    try:
        return client.accepted(key, user=f"{name}@office", **{"pass": password})
    except (OSError, HTTPException):
        return None
    except ApiError as error:
        if error.status != 503:
            raise
        return None


class User:
    """Asks each node at most once per login, and moves on only if a node gives no decision."""

    def __init__(self, name, send, hosts):
        self.name, self.send, self.hosts = name, send, hosts
        self.seed, self.logins, self.failovers = secrets.token_hex(20), 0, 0

    def is_accepted(self, counter, hosts):
        key = secrets.token_hex()
        for host in hosts:
            if (result := self.send(host, self.name, PIN + hotp(self.seed, counter), key)) is not None:
                return result
            self.failovers += 1
        raise AssertionError(f"no node has answered {self.name}")

    def run(self, stop):
        while not stop.wait(PAUSE):
            assert self.is_accepted(self.logins, self.hosts), f"login {self.logins} of {self.name} was rejected"
            assert not self.is_accepted(self.logins, self.hosts[::-1]), f"login {self.logins} of {self.name} was accepted twice"
            self.logins += 1


def enroll_users(hosts):
    """Returns RADIUS and HTTPS users. Each node is the first choice of a third of them."""
    first, secret = hosts[0], secrets.token_hex(16)
    users = [
        User(f"{protocol}{number}", send, hosts[number % 3 :] + hosts[: number % 3])
        for protocol, send in {"radius": partial(radius, secret), "https": https}.items()
        for number in range(USERS_PER_PROTOCOL)
    ]
    write_users(first.home, [user.name for user in users])
    first.tessera("resolver add staff --type passwd --file users --in-cluster")
    first.tessera("realm set office --resolver staff")
    first.run(f"sudo tessera radius client add vpn --address {BRIDGE} --realm office --secret-file -", secret)
    for user in users:
        first.tessera(f"token init --type hmac --otpkey {user.seed} --owner {user.name} --realm office --pin {PIN}")
    return users


@contextlib.contextmanager
def logging_in(users):
    """Yields a function that waits for more logins of every user."""
    stop = threading.Event()

    def wait_for_logins():
        goals = {user: user.logins + 3 for user in users}

        def are_reached():
            for task in tasks:
                if task.done():
                    task.result()
            return all(user.logins >= goal for user, goal in goals.items())

        wait_for("more logins", are_reached)

    with ThreadPoolExecutor(len(users)) as pool:
        tasks = [pool.submit(user.run, stop) for user in users]
        try:
            yield wait_for_logins
        finally:
            stop.set()
    for task in tasks:
        task.result()


def levels(hosts, key, metric="tessera_raft_format_level"):
    return {host.client(key).metric(metric) for host in hosts}


def has_no_lag(host):
    nodes = json.loads(host.tessera("cluster status --json"))["nodes"]
    return all(node["reachable"] and node["lag"] == 0 for node in nodes)


def examine_with_new_client(host):
    files.unpack(files.CLIENT, host.home)
    host.run("sudo cat /etc/tessera/ca.pem >ca.pem")
    host.run(f"./tessera login --url https://{host.name}:7480 --ca ca.pem --user admin --password -", PASSWORD)
    return host.run("./tessera cluster status")


@pytest.fixture(scope="module")
def prepared(directory):
    return prepare_hosts(directory)


@pytest.fixture
def hosts(prepared):
    given = prepared, files.find(files.DEB, TARGET / "released/target/debian")
    with Host(1, *given) as first, Host(2, *given) as second, Host(3, *given) as third:
        yield first, second, third


def test_upgrade_fails_no_login(hosts):
    first = hosts[0]
    for host in hosts:
        host.run(f"{PAGE['install']}; rm tessera_*.deb")
        host.upload(files.find(files.DEB))
    create_cluster(*hosts)
    users = enroll_users(hosts)
    key = re.search(r"tsk[.][!-~]+", first.tessera("admin api-key create metrics --scope monitoring"))[0]
    assert "leader" in examine_with_new_client(first)
    first.tessera("backup enable")
    old_levels = levels(hosts, key)
    with logging_in(users) as wait_for_logins:
        wait_for_logins()
        for host in hosts:
            assert levels(hosts, key) == old_levels
            old_process = host.service("MainPID")
            host.run(PAGE["install"])
            assert host.service("MainPID") != old_process
            host.wait_until_ready()
            wait_for("the nodes to catch up", lambda: has_no_lag(first))
            wait_for_logins()
        supported = levels(hosts, key, "tessera_raft_supported_format_level")
        wait_for("the new format level", lambda: levels(hosts, key) == supported)
        wait_for_logins()
    for user in users:
        assert not user.is_accepted(0, hosts), "an OTP from before the upgrade was accepted again"
    print(f"{sum(user.logins for user in users)} logins, each replayed; {sum(user.failovers for user in users)} failovers")
    nodes = json.loads(first.tessera("cluster status --json"))["nodes"]
    assert {node["version"] for node in nodes} == {first.run("./tessera --version").split()[1]}
    assert [host.service("NRestarts") for host in hosts] == ["0"] * 3
    first.run("systemctl is-active tessera-backup.timer; sudo systemctl start tessera-backup")
