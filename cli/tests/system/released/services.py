"""Mock directories and event receivers. Their ports and secrets are stored in the data."""

import base64
import contextlib
import hmac
import json
import re
from socketserver import StreamRequestHandler

from released.servers import MailServer, TcpServer, WebServer, serving

WEB, MAIL, SYSLOG, LDAP = range(28040, 28044)
SCIM_URL, SCIM_TOKEN = f"http://127.0.0.1:{WEB}/scim", "token-of-the-scim-server"
WEBHOOK_KEY = b"key-that-signs-the-webhook-2026!"
WEBHOOK = {
    "url": f"http://127.0.0.1:{WEB}/events",
    "authorization": "Splunk geheim",
    "secret": "whsec_" + base64.b64encode(WEBHOOK_KEY).decode(),
}
# It ends in six digits, like a password with an OTP.
LDAP_PASSWORD = "Sommer202612"
SCIM = "urn:ietf:params:scim"
SCIM_USERS = [
    {"schemas": [f"{SCIM}:schemas:core:2.0:User"], "id": f"id-{name}", "userName": name, "active": True, "groups": groups}
    for name, groups in (("sina", [{"value": "g-7", "display": "Remote access"}]), ("sven", []))
]


class Services(contextlib.ExitStack):
    """A context manager that runs the mocks and collects what they receive."""

    def __init__(self, web_port=WEB):
        super().__init__()
        self.web_port = web_port

    def __enter__(self):
        self.events, self.syslog, self.mails, self.failed_binds = [], [], [], []
        for port, handler in ((self.web_port, Web), (MAIL, Mail), (SYSLOG, Syslog), (LDAP, Directory)):
            server = TcpServer(("127.0.0.1", port), handler)
            server.services = self
            self.enter_context(serving(server))
        return self

    def links(self, subject):
        """Returns the link in each email with this subject, by user."""
        return {
            mail["To"].addresses[0].username: re.search(r"https://\S+", mail.get_body(("plain",)).get_content())[0]
            for mail in self.mails
            if mail["Subject"] == subject
        }

    def event_users(self):
        """Returns the users in the webhook's events, in order and without repeats."""
        return list(dict.fromkeys(event["data"].get("user") for event in self.events))


class Web(WebServer):
    def answer(self, path, form, text):
        if path == "/events":
            return self.receive_events(text)
        if path == "/validate/check":
            # The old server of a migration.
            return json.dumps({"result": {"status": True, "value": True}})
        is_authorized = self.headers["Authorization"] == f"Bearer {SCIM_TOKEN}"
        if is_authorized and (found := scim_resource(path, form)):
            return json.dumps(found)
        self.status = 404 if is_authorized else 401
        return json.dumps({"schemas": [f"{SCIM}:api:messages:2.0:Error"], "status": str(self.status)})

    def receive_events(self, text):
        """Verifies the signature as in the Standard Webhooks specification."""
        signed = f"{self.headers['webhook-id']}.{self.headers['webhook-timestamp']}.{text}".encode()
        signature = "v1," + base64.b64encode(hmac.digest(WEBHOOK_KEY, signed, "sha256")).decode()
        if signature in self.headers["webhook-signature"].split() and self.headers["Authorization"] == WEBHOOK["authorization"]:
            payload = json.loads(text)
            self.server.services.events += payload["data"] if payload["type"] == "batch" else [payload]
        else:
            self.status = 401
        return "{}"


def scim_resource(path, query):
    if path not in ("/scim/Users", "/scim/Groups"):
        return next((user for user in SCIM_USERS if path == f"/scim/Users/{user['id']}"), None)
    found, start = SCIM_USERS if path == "/scim/Users" else [], int(query.get("startIndex", 1))
    if "filter" in query:
        found = [user for user in found if f'"{user["userName"]}"' in query["filter"].lower()]
    page = {"totalResults": len(found), "startIndex": start, "Resources": found[start - 1 :][: int(query.get("count", 100))]}
    return {"schemas": [f"{SCIM}:api:messages:2.0:ListResponse"], **page}


class Mail(MailServer):
    def on_message(self, message):
        self.server.services.mails.append(message)


class Syslog(StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            self.server.services.syslog.append(line.decode())


def ber(tag, *parts):
    """Encodes an element of less than 128 bytes."""
    return bytes([tag, sum(map(len, parts))]) + b"".join(parts)


def ber_elements(data):
    """Yields the tag and content of each element."""
    while data:
        start = 2 + (data[1] & 127 if data[1] & 128 else 0)
        end = start + (int.from_bytes(data[2:start]) if start > 2 else data[1])
        yield data[0], data[start:end]
        data = data[end:]


class Directory(StreamRequestHandler):
    """An LDAP server (RFC 4511) on which every search finds `lena`."""

    BIND, SEARCH, EXTENDED = 0x60, 0x63, 0x77
    SUCCESS, PROTOCOL_ERROR, INVALID_CREDENTIALS = 0, 2, 49

    def handle(self):
        while head := self.rfile.read(2):
            size = int.from_bytes(self.rfile.read(head[1] & 127)) if head[1] & 128 else head[1]
            (_, message_id), request, *_ = ber_elements(self.rfile.read(size))
            self.wfile.write(b"".join(ber(0x30, ber(2, message_id), reply) for reply in self.replies(*request)))

    def replies(self, operation, request):
        def result(tag, code):
            return ber(tag, ber(10, bytes([code])), ber(4), ber(4))

        if operation == self.BIND:
            password = list(ber_elements(request))[2][1].decode()
            if is_wrong := password not in ("", "geheim", LDAP_PASSWORD):
                self.server.services.failed_binds.append(password)
            yield result(0x61, self.INVALID_CREDENTIALS if is_wrong else self.SUCCESS)
        elif operation == self.SEARCH:
            attributes = [ber(0x30, ber(4, name), ber(0x31, ber(4, b"lena"))) for name in (b"uid", b"entryUUID")]
            yield ber(0x64, ber(4, b"uid=lena,dc=example"), ber(0x30, *attributes))
            yield result(0x65, self.SUCCESS)
        elif operation == self.EXTENDED:
            yield result(0x78, self.PROTOCOL_ERROR)
