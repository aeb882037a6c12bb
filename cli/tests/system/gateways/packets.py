"""RADIUS clients: radclient, eapol_test, and hand-built packets, since no tool sends identical bytes to two servers."""

import collections
import hashlib
import hmac
import itertools
import re
import socket
import struct

from harness.process import attempt
from harness.wait import TIMEOUT

# The three nodes of `office.Office`.
RADIUS = [(f"127.0.1.{number}", 1820 + number) for number in (1, 2, 3)]
ACCEPT, REJECT, CHALLENGE = 2, 3, 11
REPLY_MESSAGE, STATE, CALLING_STATION_ID, PROXY_STATE = 18, 24, 31, 33
# Counts each user's requests. A request with the authenticator of an earlier one would be taken for a retransmission.
REQUESTS = collections.defaultdict(itertools.count)


def replies_to(port, kind, packets, secret):
    """Returns radclient's description of the replies, starting with the first one's type."""
    done = attempt("radclient", "-x", "-p32", "-r1", f"-t{TIMEOUT}", f"127.0.0.1:{port}", kind, secret, input=packets)
    assert "Received " in done.stdout and "verification failed" not in done.stdout + done.stderr, done
    return done.stdout.partition("Received ")[2]


def radclient(server, secret, attributes, kind="auth", seconds=TIMEOUT):
    """Returns the reply's type and attributes, or an empty dict if no valid reply arrives."""
    packet = "".join(f"{name} = {value}\n" for name, value in {**attributes, "Message-Authenticator": "0x00"}.items())
    output = attempt("radclient", "-x", "-r1", f"-t{seconds}", "{}:{}".format(*server), kind, secret, input=packet).stdout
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
        return self.send_to(RADIUS[node], source, seconds, times)

    def send_to(self, server, source="127.0.0.1", seconds=TIMEOUT, times=1):
        with socket.socket(type=socket.SOCK_DGRAM) as sock:
            sock.bind((source, 0))
            sock.connect(server)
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


def eapol_test(office, server, secret, user, password, *options, outer=None, inner="auth=PAP"):
    """Logs in with EAP-TTLS and returns the output of eapol_test."""
    lines = ["key_mgmt=WPA-EAP", "eap=TTLS", f'identity="{user}"', f'anonymous_identity="{outer or user}"', f'phase2="{inner}"']
    lines += [f"password={password.encode().hex()}", f'ca_cert="{office.ca}"', 'phase1="tls_disable_session_ticket=0"']
    config = office.directory / "eap.conf"
    config.write_text("\n".join(["network={", *lines, "}\n"]))
    command = ["eapol_test", "-c", config, "-a", server[0], "-p", server[1], "-s", secret, f"-t{TIMEOUT}"]
    return attempt(*command, *options, errors="replace").stdout
