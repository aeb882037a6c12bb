"""Three HTTPS nodes with the host names from the manual, their users, and a phone."""

import base64
import datetime
import functools
import json
import shutil
import threading
import urllib.parse

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding, rsa
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from gateways.site import Site
from harness.client import Client
from harness.cluster import CLUSTER_ID
from harness.overlay import mount_overlay
from harness.paths import PROGRAM, REPOSITORY
from harness.process import require, run
from harness.wait import wait_for

# Contains characters that need escaping.
PIN = "ä &+=%41"
HOST_USERS = ["alice", "bob", "boss", "carla", "dora", "olga", "paul"]
USERS = [*HOST_USERS, "eva", "finn", "ghost", "gina", "hugo", "ida", "jan", "kim", "lea", "max", "nina"]
NAMES = {f"otp{number}.example.com": f"127.0.1.{number}" for number in (1, 2, 3)}
URLS = [f"https://{name}:7480" for name in NAMES]
# A node bound to a wildcard address must reply from the address that received the request.
LISTEN = ["0.0.0.0:1821", ":1822", "127.0.1.3:1823"]


class Office(Site):
    """The realm `office`. Each token owner has an HOTP token, with the user name as its serial."""

    def __init__(self, new_cluster, token_owners):
        require("openssl")
        super().__init__(self.start(new_cluster(urls=URLS).create()), "admin,system,audit,cluster,monitoring,manage", PIN)
        hashed, users = run("openssl", "passwd", "-6", PIN).strip(), self.directory / "users"
        users.write_text("".join(f"{user}:{hashed}:{id}:{id}::/:/bin/sh\n" for id, user in enumerate(USERS, 2000)))
        self.tessera("resolver", "add-passwd", "files", users)
        self.tessera("realm", "set", "office", "--resolver", "files")
        self.policy("ask", "authentication", f"challenge_response=HMAC, pushtoken_pairing_callback_url={URLS[2]}/ttype/push")
        self.policy("app", "enrollment", "push_app=privacyidea")
        for user in token_owners:
            self.enroll(user, "--serial", user, "--pin", PIN)
        # Nina logs in with the PIN alone, so unanswered requests cannot move her token out of its window.
        self.tessera("token", "init", "--type", "spass", "--serial", "nina", "--owner", "nina", "--pin", PIN)
        # The first node gets most requests. Make it a follower, so that it learns of commits before it has applied them.
        self.make_leader(2)

    def start(self, cluster):
        """Starts the nodes with an HTTPS certificate from another CA than the one that they use among themselves."""
        names = ("hosts", "https-ca.pem", "https-ca-key.pem", "https.pem", "https-key.pem")
        hosts, self.ca, ca_key, self.pem, self.key = (cluster.directory / name for name in names)
        hosts.write_text("127.0.0.1 localhost\n" + "".join(f"{address} {name}\n" for name, address in NAMES.items()))
        run("mount", "--bind", hosts, "/etc/hosts")
        run(PROGRAM, "cert", "ca", "--cluster-id", CLUSTER_ID, "--out", self.ca, "--key-out", ca_key)
        cluster.ca, cluster.ca_key = self.ca, ca_key
        cluster.issue_certificate(1, self.pem, self.key, *NAMES)
        for node, address, radius in zip(cluster.nodes, NAMES.values(), LISTEN, strict=True):
            node.ca = self.ca
            node.configure({"http.listen": f"{address}:7480", "http.compatibility": ["privacyidea", "getsession"]})
            node.configure({"http.certificate_file": self.pem, "http.private_key_file": self.key})
            node.configure({"radius.listen": radius, "radius.tls_listen": f"{address}:2083", "radius.client_ca_file": self.ca})
        return cluster.start()

    @functools.cached_property
    def root(self):
        """A disposable copy of this system, with the files that the guides expect."""
        root = mount_overlay(self.directory)
        shutil.copytree(REPOSITORY / "deploy/freeradius", root / "deploy/freeradius")
        shutil.copy("/etc/hosts", root / "etc/hosts")
        for file in (self.ca, self.pem, self.key):
            shutil.copy(file, root)
        return root

    def check_not_stored(self, secret):
        """Ends the nodes, and searches their logs and data."""
        for node in self.cluster.nodes:
            node.kill()
            for file in node.directory.rglob("*"):
                assert not file.is_file() or secret.encode() not in file.read_bytes(), file

    def failures(self, serial):
        return self.api.get(f"/api/v2/tokens/{serial}")["usageData"]["failedLoginAttempts"]

    def make_leader(self, node):
        def is_leader():
            # A leadership transfer may be rejected right after an election.
            status = self.cluster.attempt("cluster", "status", "--json")
            leader = status.returncode == 0 and json.loads(status.stdout)["leader"]
            return leader == node or self.cluster.attempt("cluster", "transfer-leadership", node).returncode == 0

        wait_for(f"node {node} to become leader", is_leader)


class Phone:
    """Simulates the privacyIDEA Authenticator app."""

    def __init__(self, office, user):
        output = office.tessera("token", "init", "--type", "push", "--owner", user, "--pin", PIN)
        uri = next(word for word in output.split() if word.startswith("otpauth:"))
        code = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(uri).query))
        self.server, self.serial = Client(code["url"], ca=office.ca), code["serial"]
        self.key = rsa.generate_private_key(public_exponent=65537, key_size=2048)
        public = base64.b64encode(self.key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo))
        paired = self.send("POST", enrollment_credential=code["enrollment_credential"], fbtoken="none", pubkey=public)
        assert paired["result"]["value"]

    def send(self, method, **fields):
        status, reply = self.server.send(method, "", {"serial": self.serial, **fields})
        assert status == 200, reply
        return json.loads(reply)

    def sign(self, *parts):
        return base64.b32encode(self.key.sign("|".join(parts).encode(), padding.PKCS1v15(), hashes.SHA256()))

    def pending_challenges(self):
        now = datetime.datetime.now(datetime.UTC).isoformat()
        return self.send("GET", timestamp=now, signature=self.sign(self.serial, now))["result"]["value"]

    def answer(self, button=None, declines=False):
        wait_for("a push challenge", self.pending_challenges)
        (nonce,) = (request["nonce"] for request in self.pending_challenges())
        fields = {"decline": 1} if declines else {"presence_answer": button} if button else {}
        words = ["decline"] if declines else fields.values()
        return self.send("POST", nonce=nonce, signature=self.sign(nonce, self.serial, *words), **fields)

    def answer_later(self, seconds, **how):
        threading.Timer(seconds, self.answer, kwargs=how).start()
