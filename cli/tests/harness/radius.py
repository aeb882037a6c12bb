"""Hand-built RADIUS packets, and an asynchronous client that can stand in for a crowd."""

import asyncio
import collections
import hashlib
import hmac
import itertools
import socket
import struct
from collections.abc import Iterator, Sequence

ACCEPT, REJECT, CHALLENGE = 2, 3, 11
Attribute = tuple[int, bytes]
# Counts each user's requests. A request with the authenticator of an earlier one would be taken for a retransmission.
REQUESTS: dict[str, Iterator[int]] = collections.defaultdict(itertools.count)


def signature(secret: bytes, packet: bytes, authenticator: bytes) -> bytes:
    """Computes the Message-Authenticator of a packet in which it is the first attribute."""
    return hmac.digest(secret, packet[:4] + authenticator + packet[20:22] + bytes(16) + packet[38:], "md5")


def response_authenticator(secret: bytes, reply: bytes, request: bytes) -> bytes:
    return hashlib.md5(reply[:4] + request[4:20] + reply[20:] + secret).digest()


class AccessRequest:
    """RFC 2865."""

    def __init__(
        self,
        secret: str,
        user: str,
        password: str,
        more: Sequence[Attribute] = (),
        signed: bool = True,
        encoding: str = "utf-8",
    ) -> None:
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

    def read(self, reply: bytes) -> tuple[int, list[Attribute]]:
        """Verifies both authenticators and returns the reply's code and attributes."""
        assert reply[4:20] == response_authenticator(self.secret, reply, self.bytes)
        assert reply[20:38] == bytes([80, 18]) + signature(self.secret, reply, self.bytes[4:20])
        attributes, rest = [], reply[38:]
        while rest:
            attributes.append((rest[0], rest[2 : rest[1]]))
            rest = rest[rest[1] :]
        return reply[0], attributes

    async def exchange(self, ports: Sequence[int], interval: float) -> int | None:
        """Sends the packet to each local port in turn, as a gateway retransmits. Returns the first reply's code."""
        loop = asyncio.get_running_loop()
        with socket.socket(type=socket.SOCK_DGRAM) as sock:
            sock.bind(("127.0.0.1", 0))
            sock.setblocking(False)
            for port in ports:
                sock.sendto(self.bytes, ("127.0.0.1", port))
                try:
                    async with asyncio.timeout(interval):
                        reply = await loop.sock_recv(sock, 4096)
                except TimeoutError:
                    continue
                # The port may have belonged to another request, whose reply is late.
                if reply[4:20] == response_authenticator(self.secret, reply, self.bytes):
                    return self.read(reply)[0]
        return None
