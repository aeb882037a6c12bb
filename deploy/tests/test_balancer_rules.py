"""Runs the rules of `haproxy.cfg`, without TLS, in front of a server that drops every first request."""

import http.client
import http.server
import re
import socket
import subprocess
import tempfile
import threading


def check_only_logins_are_resent(config):
    received = []

    class Node(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            received.append((self.headers["Idempotency-Key"], self.rfile.read(int(self.headers["Content-Length"]))))
            if len(received) > 1:
                self.send_response_only(200)
                self.end_headers()

    def post(path, headers):
        received.clear()
        connection = http.client.HTTPConnection(*listener.getsockname(), timeout=60)
        connection.request("POST", path, "pass=1", headers)
        return connection.getresponse().status

    with (
        http.server.HTTPServer(("127.0.0.1", 0), Node) as node,
        socket.create_server(("127.0.0.1", 0)) as listener,
        tempfile.NamedTemporaryFile("w") as file,
    ):
        threading.Thread(target=node.serve_forever, daemon=True).start()
        rules = re.sub(r"(?m)^ +(default-)?server .*\n|^resolvers .*\n( .*\n)+", "", config)
        rules = re.sub(r"bind :\d+ .*", f"bind fd@{listener.fileno()}", rules)
        print(f"{rules}    server node 127.0.0.1:{node.server_port}", file=file, flush=True)
        with subprocess.Popen(["haproxy", "-q", "-f", file.name], pass_fds=[listener.fileno()]) as proxy:
            try:
                assert post("/validate/check", {}) == 200
                assert received[0][0]
                assert received[0] == received[1], received
                assert post("/validate/simplecheck", {"Idempotency-Key": "own"}) == 200
                assert received == [("own", b"pass=1")] * 2, received
                assert post("/admin/init", {}) == 502
                assert received == [(None, b"pass=1")], received
            finally:
                proxy.terminate()
                node.shutdown()
