"""For `gateways.py`: three nodes with HTTPS under the names of the manual, their users, and a phone."""

import base64
import datetime
import json
import secrets
import ssl
import subprocess
import threading
import urllib.parse
import urllib.request
import uuid

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding, rsa
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from package import run
from pods import wait_for

# What has to be quoted on the way.
PIN = "ä &+=%41"
USERS = ["alice", "bob", "boss", "carla", "dora"]
NAMES = {f"otp{number}.example.com": f"127.0.1.{number}" for number in (1, 2, 3)}
URLS = [f"https://{name}:7480" for name in NAMES]


class Nodes:
    def __init__(self, program, folder):
        self.program, self.folder, self.ca, self.hosts = program, folder, folder / "ca.pem", folder / "hosts"
        self.hosts.write_text("127.0.0.1 localhost\n" + "".join(f"{address} {name}\n" for name, address in NAMES.items()))
        run("mount", "--bind", self.hosts, "/etc/hosts")
        self.password = secrets.token_hex(8)
        self.start()
        (folder / "users").write_text("".join(f"{user}:*:{id}:{id}::/:/bin/sh\n" for id, user in enumerate(USERS, 2000)))
        self.tessera("resolver", "add-passwd", "files", folder / "users")
        self.tessera("realm", "set", "office", "--resolver", "files")
        self.policy("ask", "authentication", f"challenge_response=HMAC, pushtoken_pairing_callback_url={URLS[2]}/ttype/push")
        self.policy("app", "enrollment", "push_app=privacyidea")
        self.otps = {}
        for user in set(USERS) - {"carla"}:
            seed = secrets.token_hex(20)
            self.tessera("token", "init", "--serial", user, "--otpkey", seed, "--owner", user, "--pin", PIN)
            self.otps[user] = iter(run("oathtool", "--window", 50, seed).split())

    def start(self):
        """`tessera dev` founds the cluster; its nodes are then started with certificates."""
        data, pem, key = self.folder / "nodes", self.folder / "https.pem", self.folder / "https-key.pem"
        command = [self.program, "dev", "--nodes", "3", "--no-demo", "--data-dir", data, "--admin-password", self.password]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as dev:
            assert any("is ready." in line for line in dev.stdout)
            nodes = json.loads((data / "cluster.json").read_text())["nodes"]
            dev.terminate()
            dev.communicate()
        cluster, ca_key = f"--cluster-id={uuid.uuid4()}", self.folder / "ca-key.pem"
        run(self.program, "cert", "ca", cluster, "--out", self.ca, "--key-out", ca_key)
        files = ["--ca", self.ca, "--ca-key", ca_key, "--out", pem, "--key-out", key]
        run(self.program, "cert", "node", cluster, "--node-id=1", *files, *(f"--host={name}" for name in NAMES))
        self.tls = ssl.create_default_context(cafile=self.ca)
        self.processes = []
        for node, address in zip(nodes, NAMES.values(), strict=True):
            http = {"LISTEN": f"{address}:7480", "PLAIN": "false", "CERTIFICATE_FILE": pem, "PRIVATE_KEY_FILE": key}
            settings = {f"TESSERA_HTTP_{name}": value for name, value in http.items()}
            with (self.folder / f"{address}.log").open("w") as log:
                command = [self.program, "server", "--config", node["config"]]
                self.processes.append(subprocess.Popen(command, env=settings, stdout=log, stderr=log))
        wait_for("the nodes", self.are_ready)

    def are_ready(self):
        try:
            return all(urllib.request.urlopen(f"{url}/readyz", timeout=5, context=self.tls) for url in URLS)
        except OSError:
            return False

    def tessera(self, *arguments):
        settings = {"TESSERA_URL": URLS[0], "TESSERA_CA": self.ca, "TESSERA_USER": "admin", "TESSERA_PASSWORD": self.password}
        return run(self.program, *arguments, env={"HOME": self.folder, **settings})

    def policy(self, name, scope, action):
        self.tessera("policy", "set", name, "--scope", scope, "--action", action, "--realm", "office")

    def lead(self, node):
        if json.loads(self.tessera("cluster", "status", "--json"))["leader"] != node:
            self.tessera("cluster", "transfer-leadership", node)

    def otp(self, user):
        return next(self.otps[user])


class Phone:
    """It has the privacyIDEA Authenticator."""

    def __init__(self, nodes, user):
        shown = nodes.tessera("token", "init", "--type", "push", "--owner", user, "--pin", PIN)
        uri = next(word for word in shown.split() if word.startswith("otpauth:"))
        code = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(uri).query))
        self.tls, self.url, self.serial = nodes.tls, code["url"], code["serial"]
        self.key = rsa.generate_private_key(public_exponent=65537, key_size=2048)
        public = base64.b64encode(self.key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo))
        assert self.send("POST", enrollment_credential=code["enrollment_credential"], fbtoken="none", pubkey=public)

    def send(self, method, **fields):
        query = urllib.parse.urlencode({"serial": self.serial, **fields})
        request = (self.url, query.encode()) if method == "POST" else (f"{self.url}?{query}",)
        return json.load(urllib.request.urlopen(*request, timeout=10, context=self.tls))["result"]["value"]

    def sign(self, *parts):
        return base64.b32encode(self.key.sign("|".join(parts).encode(), padding.PKCS1v15(), hashes.SHA256()))

    def asked(self):
        now = datetime.datetime.now(datetime.UTC).isoformat()
        return self.send("GET", timestamp=now, signature=self.sign(self.serial, now))

    def answer_later(self, seconds, button=None, declines=False):
        def answer():
            wait_for("the phone to be asked", self.asked)
            (nonce,) = (request["nonce"] for request in self.asked())
            fields = {"decline": 1} if declines else {"presence_answer": button} if button else {}
            words = ["decline"] if declines else fields.values()
            self.send("POST", nonce=nonce, signature=self.sign(nonce, self.serial, *words), **fields)

        threading.Timer(seconds, answer).start()
