"""Checks the load balancers' timeouts and retry rules, without a cluster."""

import http.client
import http.server
import re
import socket
import threading

import pytest

from balancers.proxy import FILES
from harness.client import Client
from harness.paths import REPOSITORY
from harness.process import Process, require

pytestmark = pytest.mark.deploy


def test_no_example_gives_up_before_a_node():
    """A node gives up after 20 s, plus the longest push_wait."""
    actions = (REPOSITORY / "docs/reference/policy-actions.md").read_text()
    longest = 20 + int(re.search(r"`push_wait`\*\* \(0 to (\d+)", actions)[1])
    for file in [*FILES.iterdir(), FILES.parent / "compose/haproxy.cfg"]:
        found = re.findall(r"(?:timeout server|proxy_read_timeout|proxy_timeout) (\d+)([sm])\b", file.read_text())
        assert min(int(number) * {"s": 1, "m": 60}[unit] for number, unit in found) > longest, file


def test_no_example_gives_up_on_a_handshake_before_a_node():
    """A busy node declines a handshake after 2 s."""
    for file in [FILES / "haproxy.cfg", FILES / "nginx.conf", FILES.parent / "compose/haproxy.cfg"]:
        assert int(re.search(r"(?:timeout connect|proxy_connect_timeout) (\d+)s", file.read_text())[1]) > 2, file


@pytest.mark.parametrize("example", ["load-balancers", "compose"])
def test_haproxy_resends_only_logins(example, tmp_path):
    """Runs the rules, without TLS, in front of a server that drops every first request."""
    require("haproxy")
    config, file = (FILES.parent / example / "haproxy.cfg").read_text(), tmp_path / "haproxy.cfg"
    received = []

    class Node(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            received.append((self.headers["Idempotency-Key"], self.rfile.read(int(self.headers["Content-Length"]))))
            if len(received) > 1:
                self.send_response_only(200)
                self.end_headers()

    def post(path, headers):
        received.clear()
        return Client(f"http://127.0.0.1:{listener.getsockname()[1]}").send("POST", path, "pass=1", headers)[0]

    with http.server.HTTPServer(("127.0.0.1", 0), Node) as node, socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=node.serve_forever, args=[0.01], daemon=True).start()
        rules = re.sub(r"(?m)^ +(default-)?server .*\n|^resolvers .*\n( .*\n)+", "", config)
        rules = re.sub(r"bind :\d+ .*", f"bind fd@{listener.fileno()}", rules)
        file.write_text(f"{rules}    server node 127.0.0.1:{node.server_port}\n")
        with Process("haproxy", "-f", file, log=tmp_path / "haproxy.log", pass_fds=[listener.fileno()]):
            assert post("/validate/check", {}) == 200
            assert received[0][0]
            assert received[0] == received[1], received
            assert post("/validate/simplecheck", {"Idempotency-Key": "own"}) == 200
            assert received == [("own", b"pass=1")] * 2, received
            assert post("/admin/init", {}) == 502
            assert received == [(None, b"pass=1")], received
        node.shutdown()
