"""Fixtures for `gateways.py`: three HTTPS nodes with the host names from the documentation, test users, and a phone."""

import base64
import contextlib
import datetime
import hashlib
import json
import ssl
import subprocess
import threading
import urllib.parse
import urllib.request
from concurrent.futures import ThreadPoolExecutor

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding, rsa
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from package import run
from tools import TIMEOUT, wait_for

# Contains characters that need escaping.
PIN = "ä &+=%41"
HOST_USERS = ["alice", "bob", "boss", "carla", "dora", "olga", "paul"]
USERS = [*HOST_USERS, "eva", "finn", "ghost", "gina", "hugo", "ida", "jan", "kim", "lea", "max", "nina"]
WITHOUT_TOKEN = {"carla", "jan", "kim", "lea", "nina", "paul"}
NAMES = {f"otp{number}.example.com": f"127.0.1.{number}" for number in (1, 2, 3)}
URLS = [f"https://{name}:7480" for name in NAMES]
RADIUS = [(address, port) for port, address in enumerate(NAMES.values(), 1821)]
# A node bound to a wildcard address must reply from the address that received the request.
LISTEN = ["0.0.0.0:1821", ":1822", "127.0.1.3:1823"]


def run_concurrently(*cases):
    """Runs the cases in threads, since they are I/O-bound, and returns their results."""
    with ThreadPoolExecutor(len(cases)) as pool:
        return list(pool.map(lambda case: case(), cases))


class Nodes:
    def __init__(self, program, directory, token_owners=USERS):
        self.program, self.directory, self.ca, self.hosts = program, directory, directory / "ca.pem", directory / "hosts"
        self.hosts.write_text("127.0.0.1 localhost\n" + "".join(f"{address} {name}\n" for name, address in NAMES.items()))
        run("mount", "--bind", self.hosts, "/etc/hosts")
        self.password = "password-of-the-admin"
        self.start()
        self.account = {"TESSERA_USER": "admin", "TESSERA_PASSWORD": self.password}
        key = self.tessera("admin", "api-key", "create", "test", "--scope=admin,system,audit,cluster,monitoring,manage")
        self.account = {"TESSERA_API_KEY": key.strip()}
        hashed = run("openssl", "passwd", "-6", PIN).strip()
        (directory / "users").write_text(
            "".join(f"{user}:{hashed}:{id}:{id}::/:/bin/sh\n" for id, user in enumerate(USERS, 2000))
        )
        self.tessera("resolver", "add-passwd", "files", directory / "users")
        self.tessera("realm", "set", "office", "--resolver", "files")
        self.policy("ask", "authentication", f"challenge_response=HMAC, pushtoken_pairing_callback_url={URLS[2]}/ttype/push")
        self.policy("app", "enrollment", "push_app=privacyidea")
        self.otps = {}
        for user in set(token_owners) - WITHOUT_TOKEN:
            seed = hashlib.sha1(user.encode()).hexdigest()
            self.tessera("token", "init", "--serial", user, "--otpkey", seed, "--owner", user, "--pin", PIN)
            self.otps[user] = iter(run("oathtool", "--window", 120, seed).split())
        # Nina logs in with the PIN alone, so unanswered requests cannot move her token out of its window.
        self.tessera("token", "init", "--type", "spass", "--serial", "nina", "--owner", "nina", "--pin", PIN)

    def start(self):
        """Bootstraps the cluster with `tessera dev`, then restarts its nodes with HTTPS certificates."""
        data, pem, key = self.directory / "nodes", self.directory / "https.pem", self.directory / "https-key.pem"
        command = [self.program, "dev", "--nodes", "3", "--no-demo", "--data-dir", data, "--admin-password", self.password]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as dev:
            assert any("is ready." in line for line in dev.stdout)
            nodes = json.loads((data / "cluster.json").read_text())["nodes"]
            dev.terminate()
            dev.communicate()
        cluster, ca_key = "--cluster-id=7c9e6679-7425-40de-944b-e07fc1f90ae7", self.directory / "ca-key.pem"
        run(self.program, "cert", "ca", cluster, "--out", self.ca, "--key-out", ca_key)
        files = ["--ca", self.ca, "--ca-key", ca_key, "--out", pem, "--key-out", key]
        run(self.program, "cert", "node", cluster, "--node-id=1", *files, *(f"--host={name}" for name in NAMES))
        self.tls = ssl.create_default_context(cafile=self.ca)
        self.pem, self.key, self.processes = pem, key, []
        for node, address, radius in zip(nodes, NAMES.values(), LISTEN, strict=True):
            http = {"LISTEN": f"{address}:7480", "PLAIN": "false", "CERTIFICATE_FILE": pem, "PRIVATE_KEY_FILE": key}
            settings = {f"TESSERA_HTTP_{name}": value for name, value in http.items()}
            settings["TESSERA_HTTP_COMPATIBILITY"] = "privacyidea,getsession"
            settings["TESSERA_CLUSTER_COMMIT_TIMEOUT_MS"] = "60000"
            for name, value in {"LISTEN": radius, "TLS_LISTEN": f"{address}:2083", "CLIENT_CA_FILE": self.ca}.items():
                settings[f"TESSERA_RADIUS_{name}"] = value
            with (self.directory / f"{address}.log").open("w") as log:
                command = [self.program, "server", "--config", node["config"]]
                self.processes.append(subprocess.Popen(command, env=settings, stdout=log, stderr=log))
        wait_for("the nodes", self.are_ready)

    def are_ready(self):
        for process, address in zip(self.processes, NAMES.values(), strict=True):
            log = self.directory / f"{address}.log"
            assert process.poll() is None, f"{log.read_text()[-6000:]}\nthe node at {address} exited"
        try:
            return all(urllib.request.urlopen(f"{url}/readyz", timeout=TIMEOUT, context=self.tls) for url in URLS)
        except OSError:
            return False

    def tessera(self, *arguments, **options):
        settings = {"HOME": self.directory, "TESSERA_URL": URLS[0], "TESSERA_CA": self.ca, **self.account}
        return run(self.program, *arguments, f"--timeout={TIMEOUT}", env=settings, **options)

    def policy(self, name, scope, action, user="*"):
        self.tessera("policy", "set", name, "--scope", scope, "--action", action, "--realm", "office", "--owner", user)

    def get(self, path):
        request = urllib.request.Request(URLS[0] + path, headers={"Authorization": f"Bearer {self.account['TESSERA_API_KEY']}"})
        return urllib.request.urlopen(request, timeout=TIMEOUT, context=self.tls).read().decode()

    def failures(self, serial):
        return json.loads(self.get(f"/api/v2/tokens/{serial}"))["result"]["value"]["usageData"]["failedLoginAttempts"]

    def password_of(self, user):
        return PIN + self.otp(user)

    def leader(self):
        return json.loads(self.tessera("cluster", "status", "--json"))["leader"]

    def make_leader(self, node):
        def is_leader():
            # A leadership transfer may be rejected right after an election.
            with contextlib.suppress(AssertionError):
                return self.leader() == node or self.tessera("cluster", "transfer-leadership", node)
            return False

        wait_for(f"node {node} to become leader", is_leader)

    def otp(self, user):
        return next(self.otps[user])


class Phone:
    """Simulates the privacyIDEA Authenticator app."""

    def __init__(self, nodes, user):
        output = nodes.tessera("token", "init", "--type", "push", "--owner", user, "--pin", PIN)
        uri = next(word for word in output.split() if word.startswith("otpauth:"))
        code = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(uri).query))
        self.tls, self.url, self.serial = nodes.tls, code["url"], code["serial"]
        self.key = rsa.generate_private_key(public_exponent=65537, key_size=2048)
        public = base64.b64encode(self.key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo))
        paired = self.send("POST", enrollment_credential=code["enrollment_credential"], fbtoken="none", pubkey=public)
        assert paired["result"]["value"]

    def send(self, method, **fields):
        query = urllib.parse.urlencode({"serial": self.serial, **fields})
        request = (self.url, query.encode()) if method == "POST" else (f"{self.url}?{query}",)
        return json.load(urllib.request.urlopen(*request, timeout=TIMEOUT, context=self.tls))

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
