"""Tests the HAProxy and nginx configurations that terminate TLS."""

import json

import pytest

from balancers.checks import check_client_address, check_none_ready
from balancers.faults import ResponseDropper
from balancers.proxy import CA, ELSEWHERE, PROXY, Balancer, accepted, start_nodes, token_of_alice, write_hosts
from harness.client import is_listening
from harness.otp import SEED
from harness.paths import PROGRAM
from harness.process import run
from harness.wait import TIMEOUT, wait_for
from pods.kubelet import Pod
from pods.load import Load
from pods.objects import RELEASE, SERVICE

pytestmark = pytest.mark.deploy
each_proxy = pytest.mark.parametrize("file", ["haproxy.cfg", "nginx.conf"])


@pytest.fixture(scope="module")
def world(directory):
    return start_nodes(directory, f"http.trustedProxies[1]={ResponseDropper.ADDRESS}")


@pytest.fixture(scope="module")
def load(world):
    return Load(world, 4, PROXY)


@pytest.fixture(autouse=True)
def reset_hosts(world):
    write_hosts(world)


def test_nginx_resends_a_login_whose_response_was_lost(world):
    """A GET login whose node died before answering goes to another node, which still accepts the OTP."""
    sent = []

    def is_otp_used():
        (token,) = json.loads(world.tessera("token", "list", "--owner", "alice", "--json"))
        return token["next_counter"] == len(sent)

    dropper = ResponseDropper(world.address(0), is_otp_used)
    write_hosts(world, first=dropper.ADDRESS)
    with dropper.listener, token_of_alice(world) as otps, Balancer(world, "nginx.conf", wait=False):
        # A request would make nginx avoid the failing node for a while.
        wait_for("nginx to listen", lambda: is_listening(443, PROXY))
        for otp in otps:
            sent.append(otp)
            assert accepted(ELSEWHERE, f"1234{otp}", method="GET"), "a valid OTP was rejected on retry"
    assert dropper.dropped > 0, "no response was dropped"


def test_haproxy_starts_with_an_unresolvable_node_name(world):
    write_hosts(world, count=2)
    Balancer(world, "haproxy.cfg").stop()


def test_haproxy_follows_dns_and_queues_logins_while_no_node_is_ready(world):
    check_none_ready(world, "haproxy.cfg")


@each_proxy
def test_client_address_is_forwarded_and_cannot_be_forged(world, file):
    check_client_address(world, file)


@each_proxy
def test_large_token_file_is_uploaded_in_full(world, file):
    content = world.directory / "tokens.csv"
    content.write_text(f"LARGE1, {SEED}, hmac, 6\n" + ("#" * 999 + "\n") * 3000 + f"LARGE2, {SEED}, hmac, 6\n")
    admin = world.chart.secrets[f"{RELEASE}-admin"]
    settings = {
        "TESSERA_URL": f"https://{SERVICE}",
        "TESSERA_CA": str(CA),
        "TESSERA_USER": admin["username"].decode(),
        "TESSERA_PASSWORD": admin["password"].decode(),
    }
    with Balancer(world, file):
        run(PROGRAM, "token", "import", "--format", "oathcsv", f"--timeout={TIMEOUT}", content, env=settings)
    for serial in ("LARGE1", "LARGE2"):
        world.tessera("token", "remove", serial)


@each_proxy
def test_shutdown_fails_no_login_and_a_crash_only_those_in_flight(world, load, file):
    with Balancer(world, file), load.running():
        load.more(10)
        load.check("all nodes")
        world.delete(0)
        load.check("a node stopped gracefully")
        world.create(0)
        wait_for("the node to be back", lambda: world.all_ready(range(3)))
        # Give the proxy time to notice, so that every node serves each client.
        load.more(30)
        world.delete(1, Pod.kill)
        load.more(30)
        broken = [client for client in load.clients if client.failures]
        # Format the lists now, because they keep growing during teardown.
        assert all(len(client.failures) <= 1 for client in broken), str([client.failures for client in broken])
        for client in broken:
            client.failures.clear()
        load.more(10)
        load.check("a node killed")
    world.create(1)
    wait_for("the node to be back", lambda: world.all_ready(range(3)))
