"""A client without a credential must not stop the logins of other addresses, nor open a host's emergency rule."""

import contextlib
import itertools
import socket
import ssl
import threading
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPException, HTTPSConnection
from urllib.parse import urlencode

import pytest

from gateways.hosts import PASSWORD, SshHost
from gateways.office import NAMES, PIN, Office
from gateways.packets import Request
from harness.client import responds
from harness.openldap import User, openldap
from harness.otp import hotp
from harness.radius import ACCEPT
from harness.wait import TIMEOUT, wait_for

pytestmark = pytest.mark.deploy

GREEDY = ("127.0.0.9", 0)
# Leaves 256 connections for HTTP, 64 for RADIUS and 32 for handshakes at the cluster port.
FEW_FILES = ("prlimit", "--nofile=512")


@pytest.fixture(scope="module")
def office(new_cluster):
    office = Office(new_cluster, token_owners=["alice", "boss"])
    for node in office.cluster.nodes:
        node.stop()
        node.start(*FEW_FILES)
    return office


@pytest.fixture(scope="module")
def host(office, pam_package):
    return SshHost(office, pam_package)


@contextlib.contextmanager
def repeating(*tasks):
    """Repeats each task in its own thread until the block ends."""
    stop = threading.Event()

    def repeat(task):
        while not stop.is_set():
            task()

    with ThreadPoolExecutor(len(tasks)) as pool:
        running = [pool.submit(repeat, task) for task in tasks]
        try:
            yield
        finally:
            stop.set()
        for task in running:
            task.result()


def greedy_connections(office, name, count):
    tls = ssl.create_default_context(cafile=office.ca)
    return [HTTPSConnection(name, 7480, timeout=TIMEOUT, source_address=GREEDY, context=tls) for _ in range(count)]


def send(connection, *request):
    """Returns the status, or None if the node has closed the connection. The next request then opens it again."""
    try:
        connection.request(*request)
        with connection.getresponse() as reply:
            reply.read()
            return reply.status
    except (ConnectionError, ssl.SSLError, HTTPException):
        connection.close()
        return None


def silent_connections(stack, address, count):
    return [stack.enter_context(socket.create_connection(address, TIMEOUT, GREEDY)) for _ in range(count)]


def check_logins(office, host, user, password):
    for node in office.cluster.nodes:
        assert responds(f"{node.url}/readyz", office.ca)
        assert node.client().accepted(user=user, realm="office", **{"pass": password()})
    assert host.ssh("boss", PIN + "000000", PASSWORD) == (False, ["Your OTP: "]), "the emergency rule must not apply"
    assert host.ssh("boss", office.password_of("boss")) == (True, ["Your OTP: "])


def test_an_address_that_holds_connections_displaces_only_its_own(office, host):
    held = {name: greedy_connections(office, name, 300) for name in NAMES}
    bystander = office.cluster.nodes[0].client().connect()
    assert send(bystander, "GET", "/healthz") == 200

    def keep_busy(connections):
        assert {send(connection, "GET", "/healthz") for connection in connections} <= {200, None}

    for connections in held.values():
        keep_busy(connections)
    for node in office.cluster.nodes:
        node.process.expect(r"connection limit reached.*http.*256.*127\.0\.0\.9")
    # The newest connections stay, and a few more keep arriving.
    with repeating(*(lambda connections=connections: keep_busy(connections[::-1][:270]) for connections in held.values())):
        for _ in range(3):
            check_logins(office, host, "alice", lambda: office.password_of("alice"))
    assert send(bystander, "GET", "/healthz") == 200, "the oldest connection of all"
    for connection in itertools.chain([bystander], *held.values()):
        connection.close()


def test_silent_connections_to_the_other_ports_stop_nothing(office, host):
    office.radius_client("add", "proxy", "--address=127.0.0.0/24", "--certificate=otp1.example.com", "--realm=office")
    tls, (first, _, last) = ssl.create_default_context(cafile=office.ca), office.cluster.nodes
    tls.load_cert_chain(office.pem, office.key)
    with contextlib.ExitStack() as stack:
        silent_connections(stack, ("otp1.example.com", 2083), 100)
        first.process.expect("connection limit reached.*radius")
        request = Request("radsec", "alice", office.password_of("alice"))
        with tls.wrap_socket(
            socket.create_connection(("otp1.example.com", 2083)), server_hostname="otp1.example.com"
        ) as gateway:
            gateway.sendall(request.bytes)
            assert request.read(gateway.recv(4096))[0] == ACCEPT
        # More than the node has files.
        silent_connections(stack, ("127.0.0.1", office.cluster.cluster_port), 600)
        first.process.expect("connection limit reached.*cluster")
        last.stop()
        last.start(*FEW_FILES)
        check_logins(office, host, "alice", lambda: office.password_of("alice"))
    assert "Too many open files" not in first.process.output()


def test_the_clients_of_a_proxy_have_their_own_shares(new_cluster):
    cluster = new_cluster(port=7490, cluster_port=7590)
    (node,) = cluster.create({"http.proxy_protocol": True, "http.trusted_proxies": [GREEDY[0]]}).nodes
    node.start(*FEW_FILES)

    def is_served(connection, header=""):
        with contextlib.suppress(ConnectionError):
            connection.sendall(f"{header}HEAD /healthz HTTP/1.1\r\nHost: a\r\n\r\n".encode())
            return connection.recv(4096).startswith(b"HTTP/1.1 200")

    with contextlib.ExitStack() as stack:
        opened = []
        for client in ["192.0.2.1", *["192.0.2.2"] * 300]:
            opened += silent_connections(stack, ("127.0.0.1", 7490), 1)
            assert is_served(opened[-1], f"PROXY TCP4 {client} 192.0.2.9 56324 443\r\n")
        assert is_served(opened[0]) and not is_served(opened[1]) and is_served(opened[-1])
    node.process.expect(r"connection limit reached.*192\.0\.2\.2")


def test_long_names_do_not_take_the_directory_down(office, host, tmp_path):
    user, counter, statuses = User(1), itertools.count(), []
    # OpenLDAP needs quadratic time to put these accents in order.
    form = urlencode({"user": "e" + "\u0301\u0323" * 70_000, "realm": "office", "pass": "x"})
    request = ("POST", "/validate/check", form, {"Content-Type": "application/x-www-form-urlencoded"})
    with openldap(tmp_path / "ldap", 3890, [user]) as resolver:
        office.tessera("resolver", "add", "directory", *resolver)
        office.tessera("realm", "set", "office", "--resolver=files", "--resolver=directory")
        office.tessera("token", "init", "--otpkey", user.seed, "--owner", user.login, "--pin", PIN)

        def has_outlasted_the_names():
            check_logins(office, host, user.login, lambda: PIN + hotp(user.seed, next(counter)))
            return len(statuses) >= 50

        clients = greedy_connections(office, "otp1.example.com", 5)
        with repeating(*(lambda client=client: statuses.append(send(client, *request)) for client in clients)):
            wait_for("fifty long names", has_outlasted_the_names)
        assert has_outlasted_the_names()
        assert office.api.metric("tessera_connector_blocked_servers") == 0
        office.tessera("realm", "set", "office", "--resolver=files")
