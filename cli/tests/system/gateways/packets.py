"""RADIUS clients for `gateways.py`: radclient, a FreeRADIUS proxy, and hand-built packets. The last are needed because no
existing tool sends identical bytes to two servers."""

import collections
import hashlib
import hmac
import itertools
import re
import socket
import struct
import subprocess

from gateway_nodes import RADIUS
from tools import TIMEOUT, wait_for

ACCEPT, REJECT, CHALLENGE = 2, 3, 11
REPLY_MESSAGE, STATE, CALLING_STATION_ID, PROXY_STATE = 18, 24, 31, 33
# Counts each user's requests. A request with the authenticator of an earlier one would be taken for a retransmission.
REQUESTS = collections.defaultdict(itertools.count)


def radclient(server, secret, attributes, kind="auth", seconds=TIMEOUT):
    """Returns the reply's type and attributes, or an empty dict if no valid reply arrives."""
    packet = "".join(f"{name} = {value}\n" for name, value in {**attributes, "Message-Authenticator": "0x00"}.items())
    command = ["radclient", "-x", "-r", "1", "-t", str(seconds), "{}:{}".format(*server), kind, secret]
    output = subprocess.run(command, input=packet, capture_output=True, encoding="utf-8", check=False).stdout
    assert "Sent " in output, output
    kind = re.search(r"^Received (Access-\w+)(.*)", output, re.MULTILINE | re.DOTALL)
    return {"type": kind[1], **dict(re.findall(r"\t(\S+) = (.*)", kind[2]))} if kind else {}


def log_in(server, secret, user, password, state=None, seconds=TIMEOUT):
    attributes = {"User-Name": f"'{user}'", "User-Password": f"'{password}'", **({"State": state} if state else {})}
    return radclient(server, secret, attributes, seconds=seconds)


def signature(secret, packet, authenticator):
    """Computes the Message-Authenticator of a packet in which it is the first attribute."""
    return hmac.digest(secret, packet[:4] + authenticator + packet[20:22] + bytes(16) + packet[38:], "md5")


def response_authenticator(secret, reply, request):
    return hashlib.md5(reply[:4] + request[4:20] + reply[20:] + secret).digest()


class Request:
    """An Access-Request (RFC 2865)."""

    def __init__(self, secret, user, password, more=(), signed=True, encoding="utf-8"):
        self.secret, clear = secret.encode(), password.encode(encoding)
        hidden = hashlib.md5(f"{user} {next(REQUESTS[user])}".encode()).digest()
        for at in range(0, len(clear) or 1, 16):
            pad = hashlib.md5(self.secret + hidden[-16:]).digest()
            hidden += bytes(a ^ b for a, b in zip(clear[at : at + 16].ljust(16, b"\0"), pad, strict=True))
        attributes = [(80, bytes(16))] * signed + [(1, user.encode()), (2, hidden[16:]), *more]
        body = b"".join(bytes([kind, len(value) + 2]) + value for kind, value in attributes)
        self.bytes = struct.pack("!BBH", 1, 7, 20 + len(body)) + hidden[:16] + body
        if signed:
            self.bytes = self.bytes[:22] + signature(self.secret, self.bytes, hidden[:16]) + self.bytes[38:]

    def send(self, node, source="127.0.0.1", seconds=TIMEOUT, times=1):
        with socket.socket(type=socket.SOCK_DGRAM) as sock:
            sock.bind((source, 0))
            sock.connect(RADIUS[node])
            sock.settimeout(seconds)
            for _ in range(times):
                sock.send(self.bytes)
            try:
                return self.read(sock.recv(4096))
            except (TimeoutError, ConnectionRefusedError):
                return None, []

    def read(self, reply):
        """Verifies both authenticators and returns the reply's code and attributes."""
        assert reply[4:20] == response_authenticator(self.secret, reply, self.bytes)
        assert reply[20:38] == bytes([80, 18]) + signature(self.secret, reply, self.bytes[4:20])
        attributes, rest = [], reply[38:]
        while rest:
            attributes.append((rest[0], rest[2 : rest[1]]))
            rest = rest[rest[1] :]
        return reply[0], attributes


# Port 1912 proxies over UDP and 1913 over TLS. Port 1914 terminates EAP-TTLS and proxies the inner password.
PROXY = """
libdir = /usr/lib/freeradius
run_dir = FOLDER
logdir = FOLDER
max_request_time = 120
thread pool {
}
security {
  reject_delay = 0
}
client all {
  ipaddr = 127.0.0.1
  secret = testing123
}
modules {
  eap {
    default_eap_type = ttls
    tls-config own {
      CERTIFICATE
    }
    ttls {
      tls = own
      virtual_server = inner
    }
  }
}
home_server tls {
  type = auth
  ipaddr = 127.0.1.2
  port = 2083
  proto = tcp
  secret = radsec
  tls {
    CERTIFICATE
  }
}
home_server_pool tls {
  home_server = tls
}
realm tls {
  auth_pool = tls
}
home_server_pool udp {
  type = fail-over
  home_server = node0
  home_server = node1
  home_server = node2
}
realm udp {
  auth_pool = udp
}
"""
NODE = """
home_server node{} {{
  type = auth
  ipaddr = {}
  port = {}
  secret = {}
  require_message_authenticator = yes
  response_window = {}
  status_check = status-server
}}
"""


def virtual_server(name, port, realm):
    listen = f"listen {{\n type = auth\n ipaddr = 127.0.0.1\n port = {port}\n}}\n" if port else ""
    passing = f"authorize {{\n update control {{\n &Proxy-To-Realm := {realm}\n }}\n}}\n"
    ending = "".join(f"{section} {{\n eap\n}}\n" for section in ("authorize", "authenticate", "post-proxy"))
    return f"server {name} {{\n{listen}{passing if realm else ending}}}\n"


def start_freeradius(command, file):
    with file.open("w") as log:
        server = subprocess.Popen([*command, "-fxxl", "stdout"], stdout=log, stderr=log)
    wait_for("FreeRADIUS", lambda: server.poll() is not None or "Ready to process" in file.read_text())
    assert server.poll() is None, file.read_text()[-2000:]
    return server


def start_proxy(nodes, secret, response_window):
    """Starts FreeRADIUS, which gives up on a node that has not answered for `response_window` seconds."""
    files = f"private_key_file = {nodes.key}\ncertificate_file = {nodes.pem}\nca_file = {nodes.ca}"
    text = "".join(NODE.format(number, *node, secret, response_window) for number, node in enumerate(RADIUS))
    text += PROXY.replace("FOLDER", str(nodes.directory)).replace("CERTIFICATE", files)
    for server in [("udp", 1912, "udp"), ("tls", 1913, "tls"), ("eap", 1914, None), ("inner", None, "udp")]:
        text += virtual_server(*server)
    (nodes.directory / "radiusd.conf").write_text(text)
    return start_freeradius(["freeradius", "-d", nodes.directory], nodes.directory / "proxy.log")


def eapol_test(nodes, server, secret, user, password):
    """Logs in with EAP-TTLS/PAP and returns the output of eapol_test."""
    lines = ["key_mgmt=WPA-EAP", "eap=TTLS", f'identity="{user}"', f"password={password.encode().hex()}", 'phase2="auth=PAP"']
    (nodes.directory / "eap.conf").write_text("\n".join(["network={", *lines, f'ca_cert="{nodes.ca}"', "}\n"]))
    command = ["eapol_test", "-c", nodes.directory / "eap.conf", "-a", server[0], "-p", str(server[1]), "-s", secret]
    command += ["-t", str(TIMEOUT)]
    return subprocess.run(command, capture_output=True, text=True, errors="replace", check=False).stdout
