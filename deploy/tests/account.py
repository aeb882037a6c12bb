"""What pods use of the Kubernetes API: ConfigMaps, as far as the role of the token's account allows."""

import contextlib
import json
import socket
import ssl
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class ServerOf6(ThreadingHTTPServer):
    """The same on IPv6."""

    address_family = socket.AF_INET6


class Api:
    """Answers over HTTPS in the forms of the Kubernetes API reference."""

    def __init__(self, addresses, certificate, key, rules):
        """`rules` returns the current rules of the account's role."""
        self.token, self.rules = "token-of-the-service-account", rules
        # By name.
        self.config_maps = {}
        # Method and status of each request.
        self.answered = []
        # Called when an object has been created but nobody knows of it yet.
        self.created = lambda: None
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        for address in addresses:
            server = (ServerOf6 if ":" in address else ThreadingHTTPServer)((address, 443), self.handler())
            server.socket = context.wrap_socket(server.socket, server_side=True)
            threading.Thread(target=server.serve_forever, daemon=True).start()

    def handler(self):
        """The class of which the server creates an object for each connection."""
        api = self

        class Handler(BaseHTTPRequestHandler):
            """One request."""

            def do_GET(self):  # pylint: disable=invalid-name
                """Reads an object."""
                self.reply(*api.answer("get", self.path, self.headers, None))

            def do_POST(self):  # pylint: disable=invalid-name
                """Creates an object."""
                body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                self.reply(*api.answer("create", self.path, self.headers, body))

            def reply(self, status, found):
                """Sends an object."""
                text = json.dumps(found).encode()
                self.send_response(status)
                self.send_header("Content-Type", "application/json")
                self.send_header("Content-Length", str(len(text)))
                # The client may have died in the meantime.
                with contextlib.suppress(OSError):
                    self.end_headers()
                    self.wfile.write(text)

            def log_message(self, *_):
                """Nothing is logged."""

        return Handler

    def answer(self, verb, path, headers, body):
        """Status and body."""
        status, found = self.decide(verb, path, headers, body)
        self.answered.append((verb, status))
        if status == 201:
            self.created()
        return status, found

    def decide(self, verb, path, headers, body):
        """What the API server checks: who is it, are they allowed to do that, is it possible."""
        if headers["Authorization"] != f"Bearer {self.token}":
            return failure(401, "Unauthorized", "Unauthorized")
        folder = "/api/v1/namespaces/login/configmaps"
        name = path.removeprefix(folder).removeprefix("/")
        if not path.startswith(folder) or not self.may(verb, name):
            return failure(403, "Forbidden", f"configmaps {name!r} is forbidden: cannot {verb} resource")
        if verb == "create":
            assert (body["apiVersion"], body["kind"]) == ("v1", "ConfigMap"), body
            name = body["metadata"]["name"]
            if name in self.config_maps:
                return failure(409, "AlreadyExists", f'configmaps "{name}" already exists')
            self.config_maps[name] = body
            return 201, body
        if name not in self.config_maps:
            return failure(404, "NotFound", f'configmaps "{name}" not found')
        return 200, self.config_maps[name]

    def may(self, verb, name):
        """The rules of RBAC. They ignore the name of an object to be created, so no rule can demand one."""
        for rule in self.rules():
            names = rule.get("resourceNames")
            if "configmaps" in rule["resources"] and verb in rule["verbs"] and (not names or name in names):
                return True
        return False


def failure(status, reason, message):
    """A `Status` object."""
    found = {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": reason, "message": message, "code": status}
    return status, found
