"""An EAP-TTLS client (RFC 5281). Unlike eapol_test, it can put any attribute into the tunnel."""

import contextlib
import os
import socket
import ssl
import struct
from pathlib import Path

from gateways.packets import STATE
from harness.radius import CHALLENGE, signature
from harness.wait import TIMEOUT

USER_NAME, EAP_MESSAGE, MESSAGE_AUTHENTICATOR = 1, 79, 80
RESPONSE, IDENTITY, TTLS = 2, 1, 21
HAS_LENGTH, HAS_VENDOR = 0x80, 0x80


def avp(code: int, text: str, vendor: int = 0) -> bytes:
    data = (struct.pack("!I", vendor) if vendor else b"") + text.encode()
    return struct.pack("!IBxH", code, HAS_VENDOR if vendor else 0, 8 + len(data)) + data + bytes(-len(data) % 4)


class Conversation:
    def __init__(self, sock: socket.socket, secret: str) -> None:
        self.sock, self.secret, self.identifier = sock, secret.encode(), 0
        self.state: list[tuple[int, bytes]] = []

    def send(self, method: int, data: bytes) -> tuple[int, bytes]:
        """Returns the reply's RADIUS code and TLS data."""
        eap = struct.pack("!BBHB", RESPONSE, self.identifier, 5 + len(data), method) + data
        attributes = [(MESSAGE_AUTHENTICATOR, bytes(16)), (USER_NAME, b"anonymous"), *self.state]
        attributes += [(EAP_MESSAGE, eap[at : at + 253]) for at in range(0, len(eap), 253)]
        body = b"".join(bytes([kind, len(value) + 2]) + value for kind, value in attributes)
        packet = struct.pack("!BBH", 1, self.identifier, 20 + len(body)) + os.urandom(16) + body
        self.sock.send(packet[:22] + signature(self.secret, packet, packet[4:20]) + packet[38:])
        reply = self.sock.recv(4096)
        eap, rest = b"", reply[20:]
        while rest:
            kind, value, rest = rest[0], rest[2 : rest[1]], rest[rest[1] :]
            if kind == EAP_MESSAGE:
                eap += value
            elif kind == STATE:
                self.state = [(STATE, value)]
        if reply[0] != CHALLENGE:
            return reply[0], b""
        self.identifier = eap[1]
        return CHALLENGE, eap[10 if eap[5] & HAS_LENGTH else 6 :]


def log_in(source: str, secret: str, ca: Path, tunneled: bytes) -> int:
    """Returns the code of the local FreeRADIUS's last reply."""
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    tls = ssl.create_default_context(cafile=ca).wrap_bio(incoming, outgoing, server_hostname="otp1.example.com")
    with socket.socket(type=socket.SOCK_DGRAM) as sock:
        sock.bind((source, 0))
        sock.connect(("127.0.0.1", 1812))
        sock.settimeout(TIMEOUT)
        conversation = Conversation(sock, secret)
        conversation.send(IDENTITY, b"anonymous")
        while True:
            with contextlib.suppress(ssl.SSLWantReadError):
                tls.do_handshake()
                break
            # An empty response acknowledges a fragment.
            code, data = conversation.send(TTLS, b"\0" + outgoing.read())
            assert code == CHALLENGE, "the handshake failed"
            incoming.write(data)
        tls.write(tunneled)
        return conversation.send(TTLS, b"\0" + outgoing.read())[0]
