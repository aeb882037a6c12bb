"""Mock external servers for the data set's tokens. They capture messages and accept preconfigured OTPs.

Their ports are stored in the data. The ports are free because the test has its own network namespace.
"""

import base64
import contextlib
import email
import email.policy
import hashlib
import hmac
import json
import re
import socketserver
import struct
import threading
import time
import urllib.parse
from collections.abc import Iterator
from email.message import EmailMessage
from http.server import BaseHTTPRequestHandler
from typing import Any

from harness.wait import simulate_latency

WEB, MAIL, RADIUS = 8001, 8025, 1812
CLOSED_PORT = 9
YUBICO_KEY = base64.b64encode(b"a shared secret of yubico").decode()
RADIUS_SECRET = b"geheim"
# Credentials for the SMS gateway and the remote server. The data set stores the password encrypted.
AUTHORIZATION = "Basic " + base64.b64encode(b"otp:geheim").decode()
# The maximum time for which a message is delayed. The cluster's timeout is slightly longer.
MAX_DELAY_SECONDS = 8


@contextlib.contextmanager
def serving(server: socketserver.BaseServer) -> Iterator[None]:
    with server:
        threading.Thread(target=server.serve_forever, args=[0.05], daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()


class Servers(contextlib.ExitStack):
    """A context manager that runs all mock servers."""

    def __init__(self) -> None:
        super().__init__()
        self.messages: dict[str, list[str]] = {"sms": [], "email": [], "voice": []}
        self.right: dict[str, set[str]] = {"remote": set(), "radius": set(), "yubico": set()}
        # While cleared, messages wait at the SMS gateway.
        self.delivering = threading.Event()
        self.delivering.set()

    def __enter__(self) -> "Servers":
        servers = self

        class Web(WebServer):
            def answer(self, path: str, form: dict[str, str], text: str) -> str:
                return servers.answer(path, form, text, self.headers.get("Authorization", ""))

        class Mail(MailServer):
            def on_message(self, message: EmailMessage) -> None:
                text = message.get_body(("plain",)).get_content()
                # Security notices and invitations arrive at any time and contain no OTP.
                if "alice@" in message["To"] and "Token: " not in text:
                    servers.messages["email"].append(text)

        class Radius(RadiusServer):
            def is_valid(self, password: str) -> bool:
                return password in servers.right["radius"]

        self.enter_context(serving(TcpServer(("127.0.0.1", WEB), Web)))
        self.enter_context(serving(TcpServer(("127.0.0.1", MAIL), Mail)))
        self.enter_context(serving(socketserver.ThreadingUDPServer(("127.0.0.1", RADIUS), Radius)))
        return self

    def answer(self, path: str, form: dict[str, str], text: str, authorization: str) -> str:
        """Handles HTTP requests to the voice service, YubiCloud, the SMS gateway and a remote LinOTP server."""
        if path == "/voice":
            self.messages["voice"].append(json.loads(text)["call"]["otp"])
            return "{}"
        if path == "/wsapi/2.0/verify":
            return yubico_answer(form, form["otp"] in self.right["yubico"])
        if authorization != AUTHORIZATION:
            return "wrong password"
        if path == "/sms":
            self.messages["sms"].append(form["text"])
            self.delivering.wait(MAX_DELAY_SECONDS)
            return "ID 1"
        if "pass" not in form:
            return json.dumps({"result": {"status": False, "error": {"code": 905, "message": "Missing parameter: 'pass'"}}})
        accepted = form["pass"] in self.right["remote"]
        return json.dumps({"version": "LinOTP 3", "jsonrpc": "2.0", "result": {"status": True, "value": accepted}, "id": 0})

    def code(self, channel: str) -> str:
        """Returns the OTP in the last message."""
        found = re.search(r"\b\d{6}\b", self.messages[channel][-1])
        assert found, f"no OTP in {self.messages[channel][-1]!r}"
        return found.group()


class TcpServer(socketserver.ThreadingTCPServer):
    """A server that can rebind its port immediately."""

    allow_reuse_address = daemon_threads = True


class WebServer(BaseHTTPRequestHandler):
    """An HTTP handler that reads parameters from the URL or the body."""

    protocol_version = "HTTP/1.1"

    def answer(self, path: str, form: dict[str, str], text: str) -> str:
        """Returns the response body, and may set `status`."""
        raise NotImplementedError

    def do_GET(self) -> None:
        path, _, query = self.path.partition("?")
        text = self.rfile.read(int(self.headers.get("Content-Length") or 0)).decode()
        self.status = 200
        body = self.answer(path, dict(urllib.parse.parse_qsl(query or text, keep_blank_values=True)), text).encode()
        simulate_latency()
        self.send_response(self.status)
        self.send_header("Content-Type", "application/json" if body.startswith(b"{") else "text/plain")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET

    def log_message(self, *_: Any) -> None:
        """Suppresses request logging."""


def yubico_answer(form: dict[str, str], accepted: bool) -> str:
    """Builds a signed reply for version 2.0 of Yubico's validation protocol."""
    now = time.strftime("%Y-%m-%dT%H:%M:%SZ0000", time.gmtime())
    reply = {"nonce": form["nonce"], "otp": form["otp"], "status": "OK" if accepted else "BAD_OTP", "t": now}
    if "id" not in form or not 16 <= len(form["nonce"]) <= 40:
        reply = {"status": "MISSING_PARAMETER", "t": now}
    signed = "&".join(f"{name}={value}" for name, value in reply.items())
    signature = base64.b64encode(hmac.digest(base64.b64decode(YUBICO_KEY), signed.encode(), "sha1")).decode()
    return "".join(f"{name}={value}\r\n" for name, value in {"h": signature, **reply}.items())


class MailServer(socketserver.StreamRequestHandler):
    """Just enough SMTP for one message."""

    def on_message(self, message: EmailMessage) -> None:
        raise NotImplementedError

    def send_line(self, text: str) -> None:
        simulate_latency()
        self.wfile.write(text.encode() + b"\r\n")

    def handle(self) -> None:
        self.send_line("220 ready")
        while line := self.rfile.readline():
            if line.upper().startswith(b"DATA"):
                self.send_line("354 go on")
                content = b"".join(iter(self.rfile.readline, b".\r\n"))
                self.on_message(email.message_from_bytes(content, policy=email.policy.default))
            self.send_line("550 5.1.1 unknown" if b"<bounce@" in line else "451 later" if b"<busy@" in line else "250 good")


class RadiusServer(socketserver.BaseRequestHandler):
    """RFC 2865, with the Message-Authenticator of RFC 2869."""

    def is_valid(self, password: str) -> bool:
        raise NotImplementedError

    def handle(self) -> None:
        packet, connection = self.request
        accepted = self.is_valid(radius_password(packet))
        head = struct.pack(">BBH", 2 if accepted else 3, packet[1], 38)
        mark = b"\x50\x12"
        mark += hmac.digest(RADIUS_SECRET, head + packet[4:20] + mark + bytes(16), "md5")
        authenticator = hashlib.md5(head + packet[4:20] + mark + RADIUS_SECRET).digest()
        simulate_latency()
        connection.sendto(head + authenticator + mark, self.client_address)


def radius_password(packet: bytes) -> str:
    """Decodes a request's User-Password attribute (RFC 2865 section 5.2)."""
    hidden, at = b"", 20
    while at < len(packet):
        if packet[at] == 2:
            hidden = packet[at + 2 : at + packet[at + 1]]
        at += packet[at + 1]
    clear, before = b"", packet[4:20]
    for start in range(0, len(hidden), 16):
        pad = hashlib.md5(RADIUS_SECRET + before).digest()
        before = hidden[start : start + 16]
        clear += bytes(a ^ b for a, b in zip(before, pad, strict=True))
    return clear.rstrip(b"\0").decode(errors="replace")
