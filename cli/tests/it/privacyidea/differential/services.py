"""Mocks of what a site depends on: SMS gateway, mail server, YubiCloud, a remote OTP server and a RADIUS server."""

import base64
import contextlib
import email
import email.policy
import hashlib
import hmac
import http.server
import json
import re
import socketserver
import threading
import urllib.parse

from harness.wait import simulate_latency

RADIUS_SECRET = "secret-of-the-radius-server"
YUBICO_KEY = base64.b64encode(b"key of the YubiCloud").decode()
# The RADIUS server also accepts this from users without a token.
RADIUS_PASSWORD = "radius-password"


class Web(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        path, _, query = self.path.partition("?")
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        fields = (
            json.loads(body)
            if body.startswith("{")
            else dict(urllib.parse.parse_qsl(f"{query}&{body}", keep_blank_values=True))
        )
        reply = {"/sms": self.sms, "/yubicloud": self.yubicloud}.get(path, self.remote)(fields).encode()
        simulate_latency()
        self.send_response(200)
        self.send_header("Content-Length", str(len(reply)))
        self.end_headers()
        self.wfile.write(reply)

    do_POST = do_GET

    def sms(self, fields):
        self.server.inbox[re.sub(r"\D", "", str(fields.get("to")))] = str(fields["text"])
        return '{"id":7,"status":"queued"}'

    def yubicloud(self, fields):
        otp, nonce, used = fields.get("otp"), fields.get("nonce", ""), self.server.nonces
        if not (otp and fields.get("id") and 16 <= len(nonce) <= 40):
            status = "MISSING_PARAMETER"
        elif self.server.redeem(otp):
            status, used[otp] = "OK", nonce
        elif otp in used:
            status = "REPLAYED_REQUEST" if used[otp] == nonce else "REPLAYED_OTP"
        else:
            status = "BAD_OTP"
        lines = [f"nonce={nonce}", f"otp={otp}", f"status={status}"]
        signature = hmac.digest(base64.b64decode(YUBICO_KEY), "&".join(lines).encode(), "sha1")
        return "\r\n".join([f"h={base64.b64encode(signature).decode()}", *lines, ""])

    def remote(self, fields):
        if "pass" not in fields:
            return json.dumps({"result": {"status": False, "error": {"code": 905, "message": "Missing parameter: 'pass'"}}})
        is_valid = self.server.redeem(fields["pass"])
        return json.dumps({"result": {"status": True, "value": is_valid}, "detail": {"serial": "FAR1"}})

    def log_message(self, *_):
        pass


class Mail(socketserver.StreamRequestHandler):
    def handle(self):
        self.wfile.write(b"220 ready\r\n")
        for line in self.rfile:
            simulate_latency()
            command = line[:4].upper()
            if command == b"RCPT":
                recipient = re.search("<(.*)>", line.decode())[1]
            elif command == b"DATA":
                self.wfile.write(b"354 continue\r\n")
                message = email.message_from_bytes(b"".join(iter(self.rfile.readline, b".\r\n")), policy=email.policy.default)
                self.server.inbox[recipient] = message.get_body(("plain", "html")).get_content()
            self.wfile.write(b"221 bye\r\n" if command == b"QUIT" else b"250 ok\r\n")


class Radius(socketserver.BaseRequestHandler):
    def handle(self):
        (packet, channel), secret, attributes = self.request, RADIUS_SECRET.encode(), {}
        authenticator, rest = packet[4:20], packet[20:]
        while rest:
            attributes[rest[0]], rest = rest[2 : rest[1]], rest[rest[1] :]
        mask = hashlib.md5(secret + authenticator).digest()
        password = bytes(a ^ b for a, b in zip(attributes.get(2, b""), mask, strict=False)).rstrip(b"\0")
        is_valid = password == RADIUS_PASSWORD.encode() or self.server.redeem(password.decode("latin-1"))
        head = bytes([2 if is_valid else 3, packet[1], 0, 38])
        signature = b"\x50\x12" + hmac.digest(secret, head + authenticator + b"\x50\x12" + bytes(16), "md5")
        simulate_latency()
        channel.sendto(head + hashlib.md5(head + authenticator + signature + secret).digest() + signature, self.client_address)


class Services(contextlib.ExitStack):
    def __init__(self):
        super().__init__()
        # The latest message for each address, or for the digits of a phone number.
        self.inbox = {}
        # What the YubiCloud, the remote server and the RADIUS server accept, once.
        self.valid_otp = None
        self.url = f"http://127.0.0.1:{self.serve(socketserver.ThreadingTCPServer, Web)}"
        self.mail_port = self.serve(socketserver.ThreadingTCPServer, Mail)
        self.radius_port = self.serve(socketserver.UDPServer, Radius)

    def issue(self, otp):
        self.valid_otp = otp
        return otp

    def redeem(self, otp):
        if is_valid := bool(otp) and otp == self.valid_otp:
            self.valid_otp = None
        return is_valid

    def serve(self, kind, handler):
        server = self.enter_context(kind(("127.0.0.1", 0), handler))
        server.inbox, server.redeem, server.daemon_threads = self.inbox, self.redeem, True
        # The nonce with which the YubiCloud accepted each OTP.
        server.nonces = {}
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.callback(server.shutdown)
        return server.server_address[1]
