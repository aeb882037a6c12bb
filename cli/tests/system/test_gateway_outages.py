"""Tests how sshd, FreeRADIUS and RADIUS clients behave while three nodes fail one by one."""

import signal

import pytest

from gateways.freeradius import PROXY, Gateway, RestGateway
from gateways.hosts import PASSWORD, STRICT, SshHost
from gateways.office import PIN, Office
from gateways.packets import RADIUS, log_in, radclient
from harness.radius import ACCEPT
from harness.wait import TIMEOUT, run_concurrently, wait_for

pytestmark = pytest.mark.deploy


def radius_works(office, gateway, is_expected):
    """Returns True if logins and health checks succeed on the last node and via the proxy, False if all time out.

    `is_expected` only sets how long to wait: detecting an outage takes the full timeout.
    """

    def accepted_by_proxy():
        reply = log_in(PROXY, "testing123", "nina", PIN, seconds=3)
        return reply if reply.get("type") == "Access-Accept" else {}

    def through_proxy():
        # The proxy only marks a node as dead after a request times out.
        if is_expected:
            return wait_for("the proxy to find a working node", accepted_by_proxy)
        return accepted_by_proxy() or accepted_by_proxy() or accepted_by_proxy()

    def directly():
        login, status = (TIMEOUT, TIMEOUT) if is_expected else (7, 2)
        reply = log_in(RADIUS[2], gateway.secret, "eva", office.password_of("eva"), seconds=login)
        return reply, radclient(RADIUS[2], gateway.secret, {}, "status", seconds=status)

    replies, proxied = run_concurrently(directly, through_proxy)
    kinds = [reply.get("type") for reply in (*replies, proxied)]
    assert kinds in (["Access-Accept"] * 3, [None] * 3), kinds
    return all(kinds)


def test_clients_fail_over_and_then_admit_only_the_emergency_group(new_cluster, pam_package):
    office = Office(new_cluster, token_owners=["alice", "bob", "boss", "dora", "eva"])
    host, radius, gateway = SshHost(office, pam_package), RestGateway(office), Gateway(office, response_window=2)
    nodes = office.cluster.nodes
    office.tessera("token", "set-pin", "dora", "")
    office.make_leader(1)

    def logins(should_work):
        host.set_long_timeout(should_work)
        return run_concurrently(
            lambda: host.ssh("alice", PIN + office.otp("alice"), PASSWORD),
            lambda: host.ssh("boss", PIN + office.otp("boss"), PASSWORD),
            lambda: host.ssh("dora", office.otp("dora"), PASSWORD, port=STRICT),
            lambda: radius.ask("bob", PIN + office.otp("bob"), seconds=TIMEOUT if should_work else 10).get("type"),
            lambda: radius_works(office, gateway, should_work),
        )

    working = [(True, ["Your OTP: "]), (True, ["Your OTP: "]), (True, ["Your OTP: "]), "Access-Accept", True]
    out = [(False, ["Your OTP: "]), (True, ["Your OTP: ", "Password: "]), (False, ["Your OTP: "]), None, False]
    host.run("usermod -aG emergency dora")
    # FreeRADIUS keeps its connection to the first node, which then fails.
    assert radius.ask("bob", office.password_of("bob"))["type"] == "Access-Accept"
    for what, node, sent, expected in [
        ("the leader frozen", 0, signal.SIGSTOP, working),
        ("the leader killed", 0, signal.SIGKILL, working),
        ("two nodes dead", 1, signal.SIGKILL, out),
        ("all nodes dead", 2, signal.SIGKILL, out),
    ]:
        if expected is working:
            # Use a new request each time, because the cluster caches a reply for only a minute.
            lost = gateway.request("eva")
            assert (answered := lost.send(0))[0] == ACCEPT
        nodes[node].process.send_signal(sent)
        found = logins(expected is working)
        assert found == expected, (what, found)
        assert expected is out or lost.send(1) == answered
        if sent == signal.SIGSTOP:
            nodes[node].process.send_signal(signal.SIGCONT)
            wait_for("the nodes to be ready", lambda: all(node.is_ready() for node in nodes))
            wait_for("the node to be back", lambda: gateway.request("nina", PIN).send(0, seconds=10)[0] == ACCEPT)
            office.make_leader(1)
    assert not host.ssh("boss", "", "wrong")[0]
    host.run("dpkg --purge libpam-tessera")
    assert host.ssh("boss", PASSWORD) == (True, ["Password: "])
    assert host.ssh("alice", PASSWORD) == (False, [])
    assert "cluster unavailable" in host.log()
    host.check_log()
    office.check_not_stored(gateway.secret)
