"""Runs the unmodified configurations of `deploy/load-balancers` in front of three simulated pods."""

import contextlib
import http.client
import itertools
import json
import re
from pathlib import Path

from harness.client import Client
from harness.cluster import CLUSTER_ID
from harness.otp import SEED, hotp
from harness.paths import PROGRAM, REPOSITORY
from harness.process import Process, require, run
from harness.wait import TIMEOUT, wait_for
from pods.objects import RELEASE, SERVICE
from pods.world import World

FILES = REPOSITORY / "deploy/load-balancers"
CA = Path("/etc/haproxy/tessera-ca.pem")
PROXY, OFFICE, ELSEWHERE = "10.98.3.1", "10.98.3.7", "10.98.3.8"
SERIALS = itertools.count()


class Balancer(Process):
    """A proxy that runs one configuration file in its own network namespace."""

    def __init__(self, world, file, wait=True):
        command = ["haproxy", "-f", FILES / file] if file.startswith("haproxy") else ["nginx", "-c", FILES / file]
        if command[0] == "nginx":
            command += ["-g", "daemon off; error_log stderr warn;"]
        require(command[0])
        super().__init__("ip", "netns", "exec", "proxy", *command, log=world.directory / f"{file}.log")
        if wait:
            wait_for(f"{file} to serve", self.serves)

    def serves(self):
        self.check_running()
        try:
            return ClientAt(OFFICE).send("GET", "/readyz")[0] == 200
        except OSError:
            return False

    def servers(self):
        """Returns the number of ready nodes according to HAProxy's log."""
        counts = re.findall(r"(\d+) active and \d+ backup servers", self.output())
        return int(counts[-1]) if counts else 3


class ClientAt(Client):
    """Connects to the proxy from the address `source`."""

    def __init__(self, source):
        super().__init__(f"https://{SERVICE}", ca=CA)
        self.source = source

    def connect(self):
        return http.client.HTTPSConnection(SERVICE, timeout=TIMEOUT, context=self.tls, source_address=(self.source, 0))


def accepted(source, otp, headers=None, method="POST"):
    status, text = ClientAt(source).send(method, "/validate/check", {"user": "alice", "pass": otp}, headers)
    assert status == 200, (status, text)
    return json.loads(text)["result"]["value"]


def prepare(world):
    """Sets up the host names and certificates that the configurations expect, in the test's mount namespace."""
    for directory in ("/etc/haproxy", "/etc/nginx"):
        Path(directory).mkdir(exist_ok=True)
        run("mount", "-t", "tmpfs", "tmpfs", directory)
    keys = world.chart.secrets[f"{RELEASE}-keys"]
    ca, ca_key = world.directory / "ca.pem", world.directory / "ca-key.pem"
    ca.write_bytes(keys["ca.pem"])
    ca_key.touch(0o600)
    ca_key.write_bytes(keys["ca-key.pem"])
    certificate = ["cert", "node", "--cluster-id", CLUSTER_ID, "--node-id", 999, "--host", SERVICE, "--ca", ca]
    files = ["--ca-key", ca_key, "--out", "/etc/nginx/otp.pem", "--key-out", "/etc/nginx/otp-key.pem"]
    run(PROGRAM, *certificate, *files)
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


def start_nodes(directory, setting):
    """Returns a cluster that trusts the proxy, and in which alice needs no PIN from the office."""
    world = World(directory)
    # The configuration files name this ID.
    world.chart.secrets[f"{RELEASE}-keys"]["cluster-id"] = CLUSTER_ID.encode()
    users = "alice:*:1001:1001:Alice Example,,,,alice@example.com:/home/alice:/bin/sh"
    world.chart.settings = [setting, f"http.trustedProxies[0]={PROXY}", f"files.users={users}".replace(",", "\\,")]
    prepare(world)
    world.scale(3)
    world.admit_all()
    world.tessera("resolver", "add-passwd", "files", "/srv/tessera/users")
    world.tessera("realm", "set", "office", "--resolver", "files")
    world.tessera("realm", "default", "office")
    policy = ["--scope", "authentication", "--action", "otppin=2", "--realm", "*", "--client", OFFICE]
    world.tessera("policy", "set", "office", *policy)
    return world


@contextlib.contextmanager
def token_of_alice(world):
    """Yields the first OTPs of a token with the PIN 1234."""
    serial = f"ALICE{next(SERIALS)}"
    world.tessera("token", "init", "--type", "hmac", "--serial", serial, "--otpkey", SEED, "--owner", "alice", "--pin", "1234")
    try:
        yield [hotp(SEED, counter) for counter in range(10)]
    finally:
        world.tessera("token", "remove", serial)
