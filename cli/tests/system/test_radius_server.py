#!/usr/bin/env python3
"""Tests accounting, NAS-Identifiers and reply attributes with radclient and radsecproxy: radius_server.py PROGRAM

Everything runs in a private network namespace.
"""

import hashlib
import json
import os
import re
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path

from gateway_packets import ACCEPT, PROXY_STATE, REJECT, Request, response_authenticator
from package import run
from tools import TIMEOUT, require, wait_for

URL = "http://127.0.0.1:7480"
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
  CertificateKeyFile {node.key}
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


class Node:
    """One node with anna in the realm `office` and root in the realm `it`. Both log in with the PIN alone."""

    def __init__(self, program, directory):
        self.program, self.directory, data = program, directory, directory / "dev"
        self.ca, self.certificate, self.key = data / "ca.pem", data / "node-1/node.pem", data / "node-1/node-key.pem"
        password = "password-of-the-admin"
        command = [program, "dev", "--nodes=1", "--no-demo", "--data-dir", data, "--admin-password", password]
        self.account = {"TESSERA_USER": "admin", "TESSERA_PASSWORD": password}
        # Unless it is configured, the accounting port may belong to another server.
        with socket.socket(type=socket.SOCK_DGRAM) as other_server:
            other_server.bind(("127.0.0.1", ACCOUNTING))
            with subprocess.Popen([*command, f"--radius-port={LOGIN}"], stdout=subprocess.PIPE, text=True) as dev:
                assert any("is ready." in line for line in dev.stdout)
                dev.terminate()
                dev.communicate()
        settings = {
            "TESSERA_RADIUS_ACCOUNTING_LISTEN": f"127.0.0.1:{ACCOUNTING}",
            "TESSERA_RADIUS_TLS_LISTEN": f"127.0.0.1:{TLS}",
            "TESSERA_RADIUS_CLIENT_CA_FILE": self.ca,
            "TESSERA_CLUSTER_COMMIT_TIMEOUT_MS": "60000",
        }
        subprocess.Popen([program, "server", "--config", data / "node-1/node.toml"], env=settings)
        wait_for("the node", lambda: get("/readyz"))
        key = self.tessera("admin", "api-key", "create", "test", "--scope=admin,system,audit,manage")
        self.account = {"TESSERA_API_KEY": key.strip()}
        for uid, (user, realm) in enumerate([("anna", "office"), ("root", "it")], 2000):
            (directory / realm).write_text(f"{user}:x:{uid}:{uid}::/:/bin/sh\n")
            self.tessera("resolver", "add-passwd", f"{realm}_users", directory / realm)
            self.tessera("realm", "set", realm, "--resolver", f"{realm}_users")
            self.tessera("token", "init", "--type=spass", "--owner", user, "--realm", realm, "--pin", PIN)

    def tessera(self, *arguments, **options):
        settings = {"HOME": self.directory, "TESSERA_URL": URL, **self.account}
        return run(self.program, *arguments, f"--timeout={TIMEOUT}", env=settings, **options)

    def client(self, *arguments, **options):
        return self.tessera("radius", "client", *arguments, **options)

    def add_client(self, name, secret, *options):
        file = self.directory / "secret"
        file.write_text(secret, encoding="utf-8")
        self.client("add", name, "--address=127.0.0.1", "--secret-file", file, *options)

    def set_reply(self, attributes, client="*"):
        options = ["--scope=authorization", "--realm=office", "--client", client]
        self.tessera("policy", "set", "reply", *options, f"--action=radius_reply={attributes}")

    def audit(self, action):
        return self.tessera("audit", "search", "--action", action, "--json")


def get(path):
    try:
        return urllib.request.urlopen(URL + path, timeout=TIMEOUT).read().decode()
    except OSError:
        return ""


def radclient(port, kind, packets, secret=SECRET):
    """Returns radclient's description of the replies, starting with the first one's type."""
    command = ["radclient", "-x", "-p", "32", "-r", "1", "-t", str(TIMEOUT), f"127.0.0.1:{port}", kind, secret]
    done = subprocess.run(command, input=packets, capture_output=True, encoding="utf-8", check=False)
    assert "Received " in done.stdout and "verification failed" not in done.stdout + done.stderr, done
    return done.stdout.partition("Received ")[2]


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
        return int(re.search(rf'tessera_radius_dropped_total{{reason="{reason}"}} (\d+)', get("/metrics"))[1])

    before = count()
    with socket.socket(type=socket.SOCK_DGRAM) as sock:
        sock.bind((source, 0))
        sock.sendto(packet, ("127.0.0.1", port))
        wait_for(f"a packet to be dropped as {reason}", lambda: count() > before)


def passwords(node):
    for encoding in ("utf-8", "cp1252"):
        assert exchange(Request(SECRET, "anna", PIN, encoding=encoding).bytes)[0] == ACCEPT, encoding
    for length in (128, 129):
        assert exchange(Request(SECRET, "anna", "x" * length).bytes)[0] == REJECT
        assert ("too long" in node.audit("validate/radius")) == (length > 128)


def reply_attributes(node):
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
    node.set_reply("; ".join([*attributes, "62=2", "241.5:octets=0x0206000003e8"]))
    decoded = re.findall(r"\t(?!Message-Authenticator)(.*)", log_in(LOGIN, "anna").replace('"', ""))
    assert decoded == [*attributes, "Port-Limit = 2", "IP-Port-Limit = 1000"], decoded


def accounting(node):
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
    node.client("set", "vpn", "--allow-unsigned")
    wrong_signature = hashed_request(ACCOUNTING_REQUEST, SECRET, bytes([80, 18]) + bytes(16))
    for invalid in (hashed_request(ACCOUNTING_REQUEST, OTHER_SECRET), request[:-1] + b"x", wrong_signature):
        assert_dropped(invalid, "wrong_secret", ACCOUNTING)
    assert "anna" not in node.audit("radius/accounting")

    node.client("set", "vpn", "--record-accounting", "--allow-unsigned=false")
    stop = "Stop, Acct-Session-Time=61, Acct-Input-Octets=5, Acct-Input-Gigawords=1, Acct-Terminate-Cause=Idle-Timeout"
    for status in ("Start", "Interim-Update", stop):
        radclient(
            ACCOUNTING, "acct", f"User-Name=anna, Acct-Session-Id=s1, Framed-IP-Address=10.0.0.7, Acct-Status-Type={status}"
        )
    rows = node.audit("radius/accounting")
    assert rows.count("gateway vpn, session s1, address 10.0.0.7") == 2, rows
    assert "session started" in rows and "61 s, 4294967301 bytes in, cause Idle-Timeout" in rows, rows


def nas_policies(node):
    node.set_reply("Filter-Id=guests", "127.0.0.1 nas:wlan")
    explain = ["policy", "explain", "radius_reply", "--scope=authorization", "--owner=anna", "--realm=office"]
    for nas, applies in [("WLAN", True), ("other", False)]:
        assert ("guests" in log_in(LOGIN, "anna", nas)) == applies
        assert ("guests" in node.client("test", "vpn", "anna", "--nas-identifier", nas, input=PIN)) == applies
        assert ("does not match" not in node.tessera(*explain, f"--client=127.0.0.1 nas:{nas}")) == applies


def nas_clients(node):
    node.add_client("ssh", SECRET, "--realm=it", "--nas-identifier=fw-ssh")
    node.add_client("console", OTHER_SECRET, "--realm=it", "--nas-identifier=fw-admin")
    listed = {client["name"]: client["nas_identifier"] for client in json.loads(node.client("list", "--json"))["clients"]}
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
    node.client("remove", "vpn")
    assert_dropped(Request(SECRET, "root", PIN).bytes, "unknown_nas_identifier")
    for secret in (SECRET, OTHER_SECRET):
        assert radclient(LOGIN, "status", "Message-Authenticator=0x00", secret).startswith(ACCEPTED)
        assert radclient(ACCOUNTING, "acct", "Acct-Status-Type=Accounting-On", secret).startswith(ACKNOWLEDGED)


def user_addresses(node):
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
        rows = node.audit("validate/radius")
        assert expected in rows and "203.0.113.1" not in rows, (attributes, rows)


def over_tls(node):
    for realm in ("office", "it"):
        node.client("add", realm, "--address=127.0.0.1", "--certificate=localhost", "--realm", realm, "--nas-identifier", realm)
    node.client("set", "it", "--record-accounting")
    config = node.directory / "radsecproxy.conf"
    config.write_text(RADSECPROXY.format(node=node, proxy_port=PROXY, secret=SECRET))
    log = node.directory / "radsecproxy.log"
    with log.open("w") as file:
        subprocess.Popen(["radsecproxy", "-f", "-c", config], stderr=file)
    wait_for("radsecproxy to connect", lambda: " up\n" in log.read_text())
    # A connection has 256 identifiers, and an unanswered request keeps its own. The second burst exceeds the recording limit.
    for nas, count in [("office", 280), ("it", 620)]:
        burst = (f"User-Name=anna, NAS-Identifier={nas}, Acct-Status-Type=Start, Acct-Session-Id={n}" for n in range(count))
        assert radclient(PROXY, "acct", "\n\n".join(burst)).count(ACKNOWLEDGED) == count
    assert "gateway it, session" in node.audit("radius/accounting")
    for nas, member in [("office", "anna"), ("unknown", None), (None, None), ("it", "root")]:
        for user in ("anna", "root"):
            assert log_in(PROXY, user, nas).startswith(ACCEPTED if user == member else REJECTED), (nas, user)


def unsupported_requests(node):
    """Disconnect and CoA requests get a NAK with Error-Cause 406 (RFC 6614 section 2.5)."""
    tls = ssl.create_default_context(cafile=node.ca)
    tls.load_cert_chain(node.certificate, node.key)
    with tls.wrap_socket(socket.create_connection(("127.0.0.1", TLS), TIMEOUT), server_hostname="localhost") as sock:
        for code, nak in [(40, 42), (43, 45)]:
            sock.sendall(hashed_request(code, "radsec"))
            reply = sock.recv(4096)
            assert reply[0] == nak and reply.endswith(struct.pack("!BBI", 101, 6, 406)), reply


def main():
    program, *inside = (Path(argument).resolve() for argument in sys.argv[1:])
    if inside:
        assert os.getpid() == 1, "the extra argument is for internal use"
        run("ip", "link", "set", "lo", "up")
        node = Node(program, *inside)
        node.add_client("vpn", f"\ufeff {SECRET} \t\r\n\n", "--realm=office")
        over_udp = (passwords, user_addresses, reply_attributes, accounting, nas_policies, nas_clients)
        for test in (*over_udp, over_tls, unsupported_requests):
            test(node)
            print(f"{test.__name__}: ok", flush=True)
        return
    require("ip", "radclient", "radsecproxy", "unshare")
    # All servers are killed when PID 1 of the namespace exits.
    unshare = ["unshare", "--mount", "--net", "--pid", "--mount-proc", "--kill-child", sys.executable, __file__]
    with tempfile.TemporaryDirectory(prefix="tessera-radius-") as directory:
        sys.exit(subprocess.run([*unshare, program, directory], check=False).returncode)


if __name__ == "__main__":
    main()
