#!/usr/bin/env python3
"""Tests the HAProxy and nginx configurations in `deploy/load-balancers` against three nodes: balancers.py [PROGRAM]

The nodes run as in `pods.py`, and the configurations are used unmodified. The test checks that:

* policies see the real client address, and clients cannot spoof it;
* with TLS termination, a graceful node shutdown fails no login, and a crash fails only in-flight logins;
* with TLS termination, a valid OTP is accepted even if the node that consumed it never replied, and large uploads work;
* HAProxy starts with an unresolvable node name, follows DNS changes, and queues logins while no node is ready.

Requires the dependencies of `pods.py`, `haproxy`, and `nginx` with the `stream` module.
"""

import contextlib
import http.client
import json
import re
import select
import signal
import socket
import socketserver
import ssl
import struct
import subprocess
import sys
import threading
import time
import urllib.parse
from pathlib import Path

import pods
from haproxy_retry import check_only_logins_are_resent
from pods import RELEASE, SERVICE, TIMEOUT, Load, Pod, run, wait_for
from tools import require

FILES = pods.HERE.parent / "load-balancers"
PROXY, NAME_SERVER = "10.98.3.1", "10.98.0.1"
OFFICE, ELSEWHERE = "10.98.3.7", "10.98.3.8"
# The cluster ID used in the configuration files.
CLUSTER = "7c9e6679-7425-40de-944b-e07fc1f90ae7"
# RFC 4226 appendix D: the seed `12345678901234567890` and its first OTPs.
SEED = "3132333435363738393031323334353637383930"
OTPS = "755224 287082 359152 969429 338314 254676 287922 162583 399871 520489".split()


class Balancer:
    """A proxy that runs one configuration file in its own network namespace."""

    def __init__(self, world, file, wait=True):
        self.file = file
        command = ["haproxy", "-f", FILES / file] if file.startswith("haproxy") else ["nginx", "-c", FILES / file]
        if command[0] == "nginx":
            command += ["-g", "daemon off; error_log stderr warn;"]
        self.log = (world.directory / f"{file}.log").open("ab")
        self.log_start = self.log.tell()
        command = ["ip", "netns", "exec", "proxy", *command]
        self.process = subprocess.Popen([str(part) for part in command], stdout=self.log, stderr=self.log)
        if wait:
            wait_for(f"{file} to serve", self.serves)

    def serves(self):
        assert self.process.poll() is None, f"{self.file}: the proxy exited"
        try:
            return login(OFFICE, "/readyz")[0] == 200
        except OSError:
            return False

    def servers(self):
        """Returns the number of ready nodes according to HAProxy's log."""
        with Path(self.log.name).open() as log:
            log.seek(self.log_start)
            counts = re.findall(r"(\d+) active and \d+ backup servers", log.read())
        return int(counts[-1]) if counts else 3

    def stop(self):
        self.process.terminate()
        self.process.wait()


def context():
    return ssl.create_default_context(cafile="/etc/haproxy/tessera-ca.pem")


def login(source, path, headers=None, method="POST", **parameters):
    """Sends a request through the proxy from the address `source`."""
    client = http.client.HTTPSConnection(SERVICE, 443, timeout=TIMEOUT, context=context())
    client._create_connection = lambda _, timeout, __: socket.create_connection((PROXY, 443), timeout, (source, 0))
    try:
        body = urllib.parse.urlencode(parameters)
        kind = {"Content-Type": "application/x-www-form-urlencoded"}
        if method == "POST" and parameters:
            client.request("POST", path, body, {**kind, **(headers or {})})
        else:
            client.request("GET", f"{path}?{body}", headers=headers or {})
        reply = client.getresponse()
        return reply.status, reply.read()
    finally:
        client.close()


def accepted(source, otp, headers=None, method="POST"):
    status, text = login(source, "/validate/check", headers, method, user="alice", **{"pass": otp})
    assert status == 200, (status, text)
    return json.loads(text)["result"]["value"]


def prepare(world):
    """Sets up the host names and certificates that the configurations expect, in the test's mount namespace."""
    program = world.image / "usr/bin/tessera"
    for directory in ("/etc/haproxy", "/etc/nginx"):
        Path(directory).mkdir(exist_ok=True)
        run("mount", "-t", "tmpfs", "tmpfs", directory)
    keys = world.chart.secrets[f"{RELEASE}-keys"]
    ca, ca_key = world.directory / "ca.pem", world.directory / "ca-key.pem"
    ca.write_bytes(keys["ca.pem"])
    ca_key.touch(0o600)
    ca_key.write_bytes(keys["ca-key.pem"])
    certificate = ["cert", "node", "--cluster-id", CLUSTER, "--node-id", 999, "--host", SERVICE, "--ca", ca]
    files = ["--ca-key", ca_key, "--out", "/etc/nginx/otp.pem", "--key-out", "/etc/nginx/otp-key.pem"]
    run(program, *certificate, *files)
    both = Path("/etc/nginx/otp.pem").read_text() + Path("/etc/nginx/otp-key.pem").read_text()
    Path("/etc/haproxy/otp.pem").write_text(both)
    for directory in ("/etc/haproxy", "/etc/nginx"):
        Path(directory, "tessera-ca.pem").write_bytes(keys["ca.pem"])
    write_hosts(world)
    run("mount", "--bind", world.directory / "hosts", "/etc/hosts")
    # An unreachable DNS server that fails at once.
    (world.directory / "resolv.conf").write_text("nameserver 127.0.0.1\n")
    run("mount", "--bind", world.directory / "resolv.conf", "/etc/resolv.conf")
    world.network.join("proxy", PROXY)
    for address in (OFFICE, ELSEWHERE):
        run("ip", "address", "add", f"{address}/32", "dev", "pods")


def write_hosts(world, count=3, first=None):
    """Writes the addresses of the nodes and the proxy to the hosts file."""
    addresses = [first or world.address(0), world.address(1), world.address(2)]
    lines = [f"{address} otp{number}.example.com" for number, address in enumerate(addresses[:count], 1)]
    (world.directory / "hosts").write_text("\n".join(["127.0.0.1 localhost", f"{PROXY} {SERVICE}", *lines, ""]))


class ResponseDropper:
    """Simulates a node that processes a request and dies before it responds."""

    ADDRESS = "10.98.0.1"

    def __init__(self, node):
        self.node, self.dropped = node, 0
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
            # Give the node time to process the request.
            time.sleep(1)
            self.dropped += 1


def check_retry(world):
    """A GET login whose node died before answering goes to another node, which still accepts the OTP."""
    dropper = ResponseDropper(world.address(0))
    write_hosts(world, first=dropper.ADDRESS)
    balancer = Balancer(world, "nginx.conf")
    world.tessera("token", "init", "--type", "hmac", "--serial", "ONCE", "--otpkey", SEED, "--owner", "alice", "--pin", "1234")
    dropper.dropped = 0
    for otp in OTPS:
        assert accepted(ELSEWHERE, f"1234{otp}", method="GET"), "a valid OTP was rejected on retry"
        # The delays add up to more than the time for which nginx avoids a failed node.
        time.sleep(0.4)
    assert dropper.dropped > 0, "no response was dropped"
    world.tessera("token", "remove", "ONCE")
    dropper.listener.close()
    balancer.stop()
    write_hosts(world)
    print(f"nginx.conf: {dropper.dropped} of {len(OTPS)} logins by GET were sent twice, all accepted", flush=True)


def check_large_file(world, file):
    """A token file of several megabytes is uploaded in full."""
    content = world.directory / "tokens.csv"
    content.write_text(f"LARGE1, {SEED}, hmac, 6\n" + "\n" * 3_000_000 + f"LARGE2, {SEED}, hmac, 6\n")
    admin = world.chart.secrets[f"{RELEASE}-admin"]
    settings = {
        "TESSERA_URL": f"https://{SERVICE}",
        "TESSERA_CA": "/etc/haproxy/tessera-ca.pem",
        "TESSERA_USER": admin["username"].decode(),
        "TESSERA_PASSWORD": admin["password"].decode(),
    }
    command = [world.image / "usr/bin/tessera", "token", "import", "--format", "oathcsv", f"--timeout={TIMEOUT}", content]
    run(*command, env=settings, stdout=subprocess.DEVNULL)
    for serial in ("LARGE1", "LARGE2"):
        world.tessera("token", "remove", serial)
    print(f"{file}: uploaded {content.stat().st_size >> 20} MiB", flush=True)


def check_unknown_name(world, file):
    """The proxy starts even if a node's name does not resolve."""
    write_hosts(world, count=2)
    Balancer(world, file).stop()
    write_hosts(world)
    print(f"{file}: starts with an unresolvable node name", flush=True)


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


def check_none_ready(world, file):
    """Two nodes stall until HAProxy marks all three as down. A login must be queued, not rejected."""
    serial = f"WAIT{file}"
    world.tessera("token", "init", "--type", "hmac", "--serial", serial, "--otpkey", SEED, "--owner", "alice", "--pin", "1234")

    def signal_nodes(signum):
        for ordinal in (0, 1):
            world.pods[ordinal].container.process.send_signal(signum)

    with changing_dns(world) as moved:
        balancer = Balancer(world, file, wait=False)
        wait_for("HAProxy to mark the old addresses as down", lambda: balancer.servers() == 0)
        moved.set()
        wait_for("HAProxy to find the nodes", lambda: balancer.servers() == 3 and balancer.serves())
        signal_nodes(signal.SIGSTOP)
        wait_for("HAProxy to mark all nodes as down", lambda: balancer.servers() == 0)
        threading.Timer(0.5, signal_nodes, [signal.SIGCONT]).start()
        assert accepted(ELSEWHERE, f"1234{OTPS[0]}"), f"{file}: a login that had to wait was refused"
        wait_for("the nodes to be back", lambda: balancer.servers() == 3 and world.all_ready(range(3)))
        balancer.stop()
    world.tessera("token", "remove", serial)
    print(f"{file}: follows DNS changes, and a login waits while no node is ready", flush=True)


def addresses(world, file):
    """A client address policy allows logins without a PIN from the office only."""
    serial = f"ALICE{file}"
    world.tessera("token", "init", "--type", "hmac", "--serial", serial, "--otpkey", SEED, "--owner", "alice", "--pin", "1234")
    forged = {"X-Forwarded-For": OFFICE, "Forwarded": f"for={OFFICE}", "X-Real-IP": OFFICE}
    assert accepted(OFFICE, OTPS[0]), f"{file}: the client's address is not forwarded"
    assert not accepted(ELSEWHERE, OTPS[1]), f"{file}: every client matches the office policy"
    assert not accepted(ELSEWHERE, OTPS[2], forged), f"{file}: a client can spoof its address"
    assert accepted(ELSEWHERE, f"1234{OTPS[3]}", forged), f"{file}: a login with the PIN must work from anywhere"
    world.tessera("token", "remove", serial)
    print(f"{file}: the client's address is forwarded and cannot be forged", flush=True)


def failures(world, file, load):
    """Stops one node gracefully and kills another."""
    load.more(10)
    load.report(f"{file}, all nodes")
    world.delete(0)
    load.report(f"{file}, a node stopped gracefully")
    world.create(0)
    wait_for("the node to be back", lambda: world.all_ready(range(3)))
    # Give the proxy time to notice, so that every node serves each client.
    load.more(30)
    world.delete(1, Pod.kill)
    load.more(30)
    broken = [client for client in load.clients if client.failures]
    lost = sum(len(client.failures) for client in broken)
    # Format the lists now, because they keep growing during teardown.
    assert all(len(client.failures) <= 1 for client in broken), str([client.failures for client in broken])
    for client in broken:
        client.failures.clear()
    load.more(10)
    load.report(f"{file}, a node killed ({lost} in-flight logins lost)")
    world.create(1)
    wait_for("the node to be back", lambda: world.all_ready(range(3)))


def check_timeouts():
    """No example may give up before a node does: after 20 s, plus the longest push_wait."""
    actions = (FILES.parents[1] / "docs/reference/policy-actions.md").read_text()
    longest = 20 + int(re.search(r"`push_wait`\*\* \(0 to (\d+)", actions)[1])
    for file in [*FILES.iterdir(), FILES.parent / "compose/haproxy.cfg"]:
        found = re.findall(r"(?:timeout server|proxy_read_timeout|proxy_timeout) (\d+)([sm])\b", file.read_text())
        assert min(int(number) * {"s": 1, "m": 60}[unit] for number, unit in found) > longest, file


def scenario(world):
    world.chart.secrets[f"{RELEASE}-keys"]["cluster-id"] = CLUSTER.encode()
    users = "alice:*:1001:1001:Alice Example,,,,alice@example.com:/home/alice:/bin/sh"
    dropper = f"http.trustedProxies[1]={ResponseDropper.ADDRESS}"
    world.chart.settings = [dropper, f"http.trustedProxies[0]={PROXY}", f"files.users={users}".replace(",", "\\,")]
    prepare(world)
    world.scale(3)
    world.tessera("resolver", "add-passwd", "files", "/srv/tessera/users")
    world.tessera("realm", "set", "office", "--resolver", "files")
    world.tessera("realm", "default", "office")
    policy = ["--scope", "authentication", "--action", "otppin=2", "--realm", "*", "--client", OFFICE]
    world.tessera("policy", "set", "office", *policy)

    load = Load(world, 4, PROXY)
    check_retry(world)
    check_timeouts()
    check_only_logins_are_resent((FILES / "haproxy.cfg").read_text())
    check_only_logins_are_resent((FILES.parent / "compose/haproxy.cfg").read_text())
    check_unknown_name(world, "haproxy.cfg")
    check_none_ready(world, "haproxy.cfg")
    for file in ("haproxy.cfg", "nginx.conf"):
        balancer = Balancer(world, file)
        addresses(world, file)
        check_large_file(world, file)
        load.begin()
        failures(world, file, load)
        load.end()
        balancer.stop()

    # The remaining configurations use the PROXY protocol, so enable it on the nodes.
    world.chart.settings.remove(dropper)
    world.chart.settings.append("config.http.proxy_protocol=true")
    world.chart.update("replicas=3")
    for ordinal in range(3):
        world.delete(ordinal, Pod.kill)
    for ordinal in range(3):
        world.create(ordinal)
    wait_for("the nodes to be back", lambda: world.all_ready(range(3)))
    check_none_ready(world, "haproxy-passthrough.cfg")
    for file in ("haproxy-passthrough.cfg", "nginx-passthrough.conf"):
        balancer = Balancer(world, file)
        addresses(world, file)
        balancer.stop()


if __name__ == "__main__":
    require("haproxy", "nginx")
    sys.exit(pods.run_isolated(__file__, scenario))
