"""A mock of the Kubernetes ConfigMap API that enforces the service account's RBAC rules."""

import contextlib
import json
import socket
import ssl
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from harness.wait import simulate_latency

CONFIG_MAP_BYTES_MAX = 1024 * 1024


class Ipv6Server(ThreadingHTTPServer):
    address_family = socket.AF_INET6


class Api:
    """An HTTPS server that responds as described in the Kubernetes API reference."""

    def __init__(self, addresses, certificate, key, rules):
        """`rules` returns the current rules of the account's role."""
        self.token, self.rules = "token-of-the-service-account", rules
        self.config_maps = {}
        # Method and status of each request.
        self.answered = []
        # Called after an object is created, before the response is sent.
        self.created = lambda: None
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        for address in addresses:
            server = (Ipv6Server if ":" in address else ThreadingHTTPServer)((address, 443), self.handler())
            server.socket = context.wrap_socket(server.socket, server_side=True)
            threading.Thread(target=server.serve_forever, daemon=True).start()

    def handler(self):
        """Returns the request handler class."""
        api = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self):  # pylint: disable=invalid-name
                self.reply(*api.answer("get", self.path, self.headers, None))

            def do_POST(self):  # pylint: disable=invalid-name
                body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                self.reply(*api.answer("create", self.path, self.headers, body))

            def reply(self, status, found):
                text = json.dumps(found).encode()
                self.send_response(status)
                self.send_header("Content-Type", "application/json")
                self.send_header("Content-Length", str(len(text)))
                # The client may have died in the meantime.
                with contextlib.suppress(OSError):
                    self.end_headers()
                    self.wfile.write(text)

            def log_message(self, *_):
                """Suppresses request logging."""

        return Handler

    def answer(self, verb, path, headers, body):
        """Returns the response status and body."""
        simulate_latency()
        status, found = self.decide(verb, path, headers, body)
        self.answered.append((verb, status))
        if status == 201:
            self.created()
        return status, found

    def decide(self, verb, path, headers, body):
        """Authenticates, authorizes and executes a request."""
        if headers["Authorization"] != f"Bearer {self.token}":
            return failure(401, "Unauthorized", "Unauthorized")
        prefix = "/api/v1/namespaces/login/configmaps"
        name = path.removeprefix(prefix).removeprefix("/")
        if not path.startswith(prefix) or not self.is_allowed(verb, name):
            return failure(403, "Forbidden", f"configmaps {name!r} is forbidden: cannot {verb} resource")
        if verb == "create":
            assert (body["apiVersion"], body["kind"]) == ("v1", "ConfigMap"), body
            name = body["metadata"]["name"]
            if sum(len(value.encode()) for value in body.get("data", {}).values()) > CONFIG_MAP_BYTES_MAX:
                return failure(422, "Invalid", f'ConfigMap "{name}" is invalid: Too long')
            if name in self.config_maps:
                return failure(409, "AlreadyExists", f'configmaps "{name}" already exists')
            self.config_maps[name] = body
            return 201, body
        if name not in self.config_maps:
            return failure(404, "NotFound", f'configmaps "{name}" not found')
        return 200, self.config_maps[name]

    def is_allowed(self, verb, name):
        """Applies the RBAC rules. As in Kubernetes, `create` cannot be restricted by resource name."""
        for rule in self.rules():
            names = rule.get("resourceNames")
            if "configmaps" in rule["resources"] and verb in rule["verbs"] and (not names or name in names):
                return True
        return False


def failure(status, reason, message):
    """Returns the status code and a Kubernetes `Status` object."""
    found = {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": reason, "message": message, "code": status}
    return status, found
