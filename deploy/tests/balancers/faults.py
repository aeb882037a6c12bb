"""Faults between a load balancer and the nodes."""

import contextlib
import select
import socket
import socketserver
import struct
import threading

from balancers.proxy import write_hosts
from harness.wait import wait_for

NAME_SERVER = "10.98.0.1"


class ResponseDropper:
    """Simulates a node that processes a request and dies before it responds."""

    ADDRESS = "10.98.0.1"

    def __init__(self, node, is_processed):
        self.node, self.is_processed, self.dropped = node, is_processed, 0
        self.listener = socket.create_server((self.ADDRESS, 7480))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            try:
                client, _ = self.listener.accept()
            except OSError:
                return
            threading.Thread(target=self.relay, args=(client,), daemon=True).start()

    def relay(self, client):
        """Relays the TLS handshake and the request, but not the response."""
        with client, socket.create_connection((self.node, 7480)) as server:
            sent, encrypted = b"", 0
            # In TLS 1.3, the client's first encrypted record finishes the handshake and the second carries the request.
            while encrypted < 2:
                for source in select.select([client, server], [], [])[0]:
                    data = source.recv(65536)
                    if not data:
                        return
                    (server if source is client else client).sendall(data)
                    sent += data if source is client else b""
                while len(sent) >= 5 and len(sent) >= (size := 5 + int.from_bytes(sent[3:5], "big")):
                    encrypted += sent[0] == 23
                    sent = sent[size:]
            # Data from the node proves nothing, because it may be a session ticket.
            wait_for("the node to process the request", self.is_processed)
            self.dropped += 1


@contextlib.contextmanager
def changing_dns(world):
    """Serves the node names over DNS. They resolve to unused addresses until the yielded event is set."""
    moved, resolver = threading.Event(), world.directory / "resolv.conf"

    class Answer(socketserver.BaseRequestHandler):
        def handle(self):
            # RFC 1035 section 4.1: a header of 12 bytes, then the name (`otp1…`), the type and the class.
            query, sender = self.request
            question = query[12 : query.index(0, 12) + 5]
            record = b""
            if question[1:4] == b"otp" and question[-4:-2] == b"\0\1":
                address = world.address(int(question[4:5]) - 1, part=1 if moved.is_set() else 9)
                record = struct.pack(">HHHIH", 0xC00C, 1, 1, 1, 4) + socket.inet_aton(address)
            header = query[:2] + struct.pack(">5H", 0x8180, 1, bool(record), 0, 0)
            sender.sendto(header + question + record, self.client_address)

    before = resolver.read_text()
    with socketserver.UDPServer((NAME_SERVER, 53), Answer) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        resolver.write_text(f"nameserver {NAME_SERVER}\n")
        write_hosts(world, count=0)
        try:
            yield moved
        finally:
            server.shutdown()
            resolver.write_text(before)
            write_hosts(world)
