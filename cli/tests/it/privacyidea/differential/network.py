"""The site's network. All hosts are loopback addresses, and Tessera is inside `INTERNAL`."""

import contextlib
import http.client
import json
import socket
import urllib.parse
from dataclasses import dataclass

from real_server import TIMEOUT

INTERNAL, OFFICE = "127.0.0.0/16", "127.0.1.0/24"
TESSERA, DESK, KIOSK, BRANCH = "127.0.0.1", "127.0.1.5", "127.0.1.66", "127.0.2.9"
GATEWAY, PROXY, OUTSIDE = "127.0.3.1", "127.0.4.1", "127.9.0.7"


@dataclass(frozen=True)
class Client:
    address: str
    parameter: str = ""
    forwarded_for: str = ""

    def post(self, url, fields, headers):
        parts = urllib.parse.urlsplit(url)
        headers = {"Content-Type": "application/x-www-form-urlencoded", "User-Agent": "intranet/2.0", **headers}
        if self.forwarded_for:
            headers["X-Forwarded-For"] = self.forwarded_for
        body = urllib.parse.urlencode(fields | ({"client": self.parameter} if self.parameter else {}))
        connection = http.client.HTTPConnection(parts.netloc, timeout=TIMEOUT, source_address=(self.address, 0))
        with contextlib.closing(connection):
            connection.request("POST", parts.path, body, headers)
            reply = connection.getresponse()
            content = reply.read()
        return {"http": reply.status, **(json.loads(content) if content.startswith(b"{") else {})}


CLIENTS = {
    Client(DESK): 25,
    Client(KIOSK): 8,
    Client(BRANCH): 12,
    Client(OUTSIDE): 20,
    Client(GATEWAY): 3,
    Client(GATEWAY, parameter=OUTSIDE): 12,
    Client(GATEWAY, parameter=DESK): 6,
    Client(PROXY, forwarded_for=OUTSIDE): 6,
    Client(PROXY, forwarded_for=DESK): 4,
    Client(OUTSIDE, parameter=DESK): 2,
    Client(OUTSIDE, forwarded_for=DESK): 2,
}


@contextlib.contextmanager
def reserved_port():
    """A bound socket keeps the kernel from handing the port out, while a server with SO_REUSEADDR can listen on it."""
    with socket.socket() as holder:
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        yield holder.getsockname()[1]
