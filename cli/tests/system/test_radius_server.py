"""Tests accounting, NAS-Identifiers and reply attributes with radclient and radsecproxy."""

import hashlib
import json
import re
import socket
import ssl
import struct

import pytest

from gateways.packets import PROXY_STATE, Request, replies_to
from gateways.site import Site
from harness.client import Client
from harness.cluster import Cluster
from harness.process import Process, require
from harness.radius import ACCEPT, REJECT, response_authenticator
from harness.wait import TIMEOUT, wait_for

pytestmark = pytest.mark.servers

LOGIN, ACCOUNTING, TLS, PROXY = 1812, 1813, 2083, 1912
SECRET, OTHER_SECRET = "secret-of-the-gateway", "secret-of-the-console"
PIN = "Grüße-€-„Šœ“"
NAS_IDENTIFIER = 32
ACCOUNTING_REQUEST, ACCOUNTING_RESPONSE = 4, 5
ACCEPTED, REJECTED, ACKNOWLEDGED = "Access-Accept", "Access-Reject", "Accounting-Response"

RADSECPROXY = """
ListenUDP 127.0.0.1:{proxy_port}
tls default {{
  CACertificateFile {node.ca}
  CertificateFile {node.certificate}
  CertificateKeyFile {node.private_key}
}}
client 127.0.0.1 {{
  type udp
  secret {secret}
}}
server 127.0.0.1 {{
  type tls
  secret radsec
}}
realm * {{
  server 127.0.0.1
  accountingServer 127.0.0.1
}}
"""


@pytest.fixture
def site(tmp_path):
    """One node with anna in the realm `office` and root in the realm `it`. Both log in with the PIN alone."""
    require("radclient", "radsecproxy")
    ports = {"listen": LOGIN, "accounting_listen": ACCOUNTING, "tls_listen": TLS}
    settings = {f"radius.{key}": f"127.0.0.1:{port}" for key, port in ports.items()}
    # The URL puts `localhost` into the node's certificate, which the TLS clients also present.
    with Cluster(tmp_path, urls=["http://localhost:7480"]) as cluster:
        site = Site(cluster.create(settings | {"radius.client_ca_file": cluster.ca}).start(), "admin,system,audit,manage")
        for uid, (user, realm) in enumerate([("anna", "office"), ("root", "it")], 2000):
            (tmp_path / realm).write_text(f"{user}:x:{uid}:{uid}::/:/bin/sh\n")
            site.tessera("resolver", "add-passwd", f"{realm}_users", tmp_path / realm)
            site.tessera("realm", "set", realm, "--resolver", f"{realm}_users")
            site.tessera("token", "init", "--type=spass", "--owner", user, "--realm", realm, "--pin", PIN)
        add_client(site, "vpn", f"\ufeff {SECRET} \t\r\n\n", "--realm=office")
        yield site


def add_client(site, name, secret, *options):
    (site.directory / "secret").write_text(secret, encoding="utf-8")
    site.radius_client("add", name, "--address=127.0.0.1", "--secret-file=secret", *options)


def set_reply(site, attributes, client="*"):
    options = ["--scope=authorization", "--realm=office", "--client", client]
    site.tessera("policy", "set", "reply", *options, f"--action=radius_reply={attributes}")


def radclient(port, kind, packets, secret=SECRET):
    return replies_to(port, kind, packets, secret)


def log_in(port, user, nas=None, secret=SECRET):
    packet = f"User-Name={user}, User-Password='{PIN}', Message-Authenticator=0x00"
    return radclient(port, "auth", packet + (f", NAS-Identifier={nas}" if nas else ""), secret)


def hashed_request(code, secret, body=b""):
    """Builds a request whose authenticator is a hash (RFC 2866 section 3)."""
    head = struct.pack("!BBH", code, 9, 20 + len(body))
    return head + hashlib.md5(head + bytes(16) + body + secret.encode()).digest() + body


def exchange(packet):
    with socket.socket(type=socket.SOCK_DGRAM) as sock:
        sock.settimeout(TIMEOUT)
        sock.sendto(packet, ("127.0.0.1", LOGIN))
        return sock.recv(4096)


def assert_dropped(packet, reason, port=LOGIN, source="127.0.0.1"):
    def count():
        metrics = Client("http://127.0.0.1:7480").text("/metrics")
        return int(re.search(rf'tessera_radius_dropped_total{{reason="{reason}"}} (\d+)', metrics)[1])

    before = count()
    with socket.socket(type=socket.SOCK_DGRAM) as sock:
        sock.bind((source, 0))
        sock.sendto(packet, ("127.0.0.1", port))
        wait_for(f"a packet to be dropped as {reason}", lambda: count() > before)


def test_the_accounting_port_is_not_taken_unless_configured(tmp_path):
    with socket.socket(type=socket.SOCK_DGRAM) as other_server, Cluster(tmp_path / "dev") as cluster:
        other_server.bind(("127.0.0.1", ACCOUNTING))
        cluster.start_dev(f"--radius-port={LOGIN}").stop()


def test_password_encodings_and_lengths(site):
    for encoding in ("utf-8", "cp1252"):
        assert exchange(Request(SECRET, "anna", PIN, encoding=encoding).bytes)[0] == ACCEPT, encoding
    for length in (128, 129):
        assert exchange(Request(SECRET, "anna", "x" * length).bytes)[0] == REJECT
        assert ("too long" in site.audit("validate/radius")) == (length > 128)


def test_reply_attributes_match_the_dictionaries(site):
    """radclient decodes the reply with its own dictionaries, and must print what the policy says."""
    attributes = [
        "Service-Type = Administrative-User",
        "Termination-Action = RADIUS-Request",
        "Tunnel-Type:1 = VLAN",
        "Tunnel-Type:2 = L2TP",
        "Tunnel-Medium-Type:1 = IEEE-802",
        "Tunnel-Private-Group-Id:1 = 10",
        "Framed-IPv6-Address = 2001:db8::7",
        "Framed-IPv6-Prefix = 2001:db8:1::/64",
        "Delegated-IPv6-Prefix = 2001:db8:2::/56",
        "DNS-Server-IPv6-Address = 2001:db8::53",
        "DNS-Server-IPv6-Address = 2001:db8::54",
        "Framed-Interface-Id = 1:2:3:4",
        "Fortinet-Access-Profile = super_admin",
    ]
    set_reply(site, "; ".join([*attributes, "62=2", "241.5:octets=0x0206000003e8"]))
    decoded = re.findall(r"\t(?!Message-Authenticator)(.*)", log_in(LOGIN, "anna").replace('"', ""))
    assert decoded == [*attributes, "Port-Limit = 2", "IP-Port-Limit = 1000"], decoded


def test_only_valid_accounting_is_acknowledged(site):
    for port in (LOGIN, ACCOUNTING):
        for extra in ("", ", Message-Authenticator=0x00"):
            assert radclient(port, "acct", f"Acct-Status-Type=Start, User-Name=anna{extra}").startswith(ACKNOWLEDGED)
    assert radclient(ACCOUNTING, "status", "Message-Authenticator=0x00").startswith(ACKNOWLEDGED)
    states = bytes([PROXY_STATE, 3, 1, PROXY_STATE, 3, 2])
    request = hashed_request(ACCOUNTING_REQUEST, SECRET, states)
    reply = exchange(request)
    assert (reply[0], reply[4:]) == (ACCOUNTING_RESPONSE, response_authenticator(SECRET.encode(), reply, request) + states)
    assert_dropped(request, "unknown_client", source="127.0.0.2")
    assert_dropped(Request(SECRET, "anna", PIN).bytes, "no_login", ACCOUNTING)
    site.radius_client("set", "vpn", "--allow-unsigned")
    wrong_signature = hashed_request(ACCOUNTING_REQUEST, SECRET, bytes([80, 18]) + bytes(16))
    for invalid in (hashed_request(ACCOUNTING_REQUEST, OTHER_SECRET), request[:-1] + b"x", wrong_signature):
        assert_dropped(invalid, "wrong_secret", ACCOUNTING)
    assert "anna" not in site.audit("radius/accounting")


def test_sessions_are_recorded_on_request(site):
    site.radius_client("set", "vpn", "--record-accounting", "--allow-unsigned=false")
    stop = "Stop, Acct-Session-Time=61, Acct-Input-Octets=5, Acct-Input-Gigawords=1, Acct-Terminate-Cause=Idle-Timeout"
    for status in ("Start", "Interim-Update", stop):
        radclient(
            ACCOUNTING, "acct", f"User-Name=anna, Acct-Session-Id=s1, Framed-IP-Address=10.0.0.7, Acct-Status-Type={status}"
        )
    rows = site.audit("radius/accounting")
    assert rows.count("gateway vpn, session s1, address 10.0.0.7") == 2, rows
    assert "session started" in rows and "61 s, 4294967301 bytes in, cause Idle-Timeout" in rows, rows


def test_the_nas_identifier_selects_policies(site):
    set_reply(site, "Filter-Id=guests", "127.0.0.1 nas:wlan")
    explain = ["policy", "explain", "radius_reply", "--scope=authorization", "--owner=anna", "--realm=office"]
    for nas, applies in [("WLAN", True), ("other", False)]:
        assert ("guests" in log_in(LOGIN, "anna", nas)) == applies
        assert ("guests" in site.radius_client("test", "vpn", "anna", "--nas-identifier", nas, input=PIN)) == applies
        assert ("does not match" not in site.tessera(*explain, f"--client=127.0.0.1 nas:{nas}")) == applies


def test_the_nas_identifier_selects_the_client(site):
    add_client(site, "ssh", SECRET, "--realm=it", "--nas-identifier=fw-ssh")
    add_client(site, "console", OTHER_SECRET, "--realm=it", "--nas-identifier=fw-admin")
    listed = {
        client["name"]: client["nas_identifier"] for client in json.loads(site.radius_client("list", "--json"))["clients"]
    }
    assert listed == {"console": "fw-admin", "ssh": "fw-ssh", "vpn": None}
    for nas, secret, member in [
        (None, SECRET, "anna"),
        ("fw", SECRET, "anna"),
        ("FW-SSH", SECRET, "root"),
        ("fw-admin", OTHER_SECRET, "root"),
    ]:
        for user in ("anna", "root"):
            assert log_in(LOGIN, user, nas, secret).startswith(ACCEPTED if user == member else REJECTED), (nas, user)
    assert exchange(Request(SECRET, "root", PIN, [(NAS_IDENTIFIER, b"fw-ssh\0")]).bytes)[0] == ACCEPT
    assert_dropped(Request(SECRET, "root", PIN, [(NAS_IDENTIFIER, b"fw-admin")]).bytes, "wrong_secret")
    assert_dropped(Request(OTHER_SECRET, "root", PIN).bytes, "wrong_secret")
    site.radius_client("remove", "vpn")
    assert_dropped(Request(SECRET, "root", PIN).bytes, "unknown_nas_identifier")
    for secret in (SECRET, OTHER_SECRET):
        assert radclient(LOGIN, "status", "Message-Authenticator=0x00", secret).startswith(ACCEPTED)
        assert radclient(ACCOUNTING, "acct", "Acct-Status-Type=Accounting-On", secret).startswith(ACKNOWLEDGED)


def test_the_address_of_the_user_is_audited(site):
    for attributes, expected in [
        ("PaloAlto-Client-Source-IP=198.51.100.1", "198.51.100.1"),
        ("PaloAlto-Client-Source-IP='2001:db8::2', Calling-Station-Id=' '", "2001:db8::2"),
        ("Cisco-AVPair='mdm-tlv=ip:source-ip=203.0.113.1', Cisco-AVPair='ip:source-ip=198.51.100.3'", "198.51.100.3"),
        ("PaloAlto-Client-Source-IP=203.0.113.1, Calling-Station-Id=198.51.100.4", "198.51.100.4"),
        ("PaloAlto-Client-Source-IP=203.0.113.1/24, Cisco-AVPair='ip:source-ip=198.51.100.5'", "198.51.100.5"),
        ("PaloAlto-Client-Source-IP=0.0.0.0, Cisco-AVPair='ip:source-ip=198.51.100.6'", "198.51.100.6"),
        ("PaloAlto-Client-Source-IP=198.51.100.7, Calling-Station-Id='02-00-00-00-00-01'", "198.51.100.7"),
        ("Calling-Station-Id='02-00-00-00-00-02'", "02-00-00-00-00-02"),
    ]:
        packet = f"User-Name=anna, User-Password='{PIN}', Message-Authenticator=0x00, {attributes}"
        assert radclient(LOGIN, "auth", packet).startswith(ACCEPTED)
        rows = site.audit("validate/radius")
        assert expected in rows and "203.0.113.1" not in rows, (attributes, rows)


@pytest.fixture
def node(site):
    """The node, with a TLS client for each realm."""
    for realm in ("office", "it"):
        site.radius_client(
            "add", realm, "--address=127.0.0.1", "--certificate=localhost", "--realm", realm, "--nas-identifier", realm
        )
    return site.cluster.nodes[0]


def test_radsecproxy_relays_bursts_and_logins(site, node, request):
    site.radius_client("set", "it", "--record-accounting")
    config = site.directory / "radsecproxy.conf"
    config.write_text(RADSECPROXY.format(node=node, proxy_port=PROXY, secret=SECRET))
    proxy = Process("radsecproxy", "-f", "-c", config, log=site.directory / "radsecproxy.log")
    request.addfinalizer(proxy.stop)
    proxy.expect(" up\n")
    # A connection has 256 identifiers, and an unanswered request keeps its own. The second burst exceeds the recording limit.
    for nas, count in [("office", 280), ("it", 620)]:
        burst = (f"User-Name=anna, NAS-Identifier={nas}, Acct-Status-Type=Start, Acct-Session-Id={n}" for n in range(count))
        assert radclient(PROXY, "acct", "\n\n".join(burst)).count(ACKNOWLEDGED) == count
    assert "gateway it, session" in site.audit("radius/accounting")
    for nas, member in [("office", "anna"), ("unknown", None), (None, None), ("it", "root")]:
        for user in ("anna", "root"):
            assert log_in(PROXY, user, nas).startswith(ACCEPTED if user == member else REJECTED), (nas, user)


def test_unsupported_requests_get_a_nak(node):
    """Disconnect and CoA requests get a NAK with Error-Cause 406 (RFC 6614 section 2.5)."""
    tls = ssl.create_default_context(cafile=node.ca)
    tls.load_cert_chain(node.certificate, node.private_key)
    with tls.wrap_socket(socket.create_connection(("127.0.0.1", TLS), TIMEOUT), server_hostname="localhost") as sock:
        for code, nak in [(40, 42), (43, 45)]:
            sock.sendall(hashed_request(code, "radsec"))
            reply = sock.recv(4096)
            assert reply[0] == nak and reply.endswith(struct.pack("!BBI", 101, 6, 406)), reply
