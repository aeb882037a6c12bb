"""Runs the chart's pods without Kubernetes, each in its own network namespace and with the image's root file system."""

import os
import random
import socket
import tempfile
import threading
import time

from harness.cluster import ADMIT_ALL
from harness.paths import PROGRAM, REPOSITORY
from harness.process import run
from harness.wait import TIMEOUT, wait_for
from pods.kubelet import Container, Pod
from pods.kubernetes_api import Api
from pods.network import API_ADDRESS, API_ADDRESS_6, SERVICE_ADDRESS, SERVICE_ADDRESS_6, Network
from pods.objects import NAMESPACE, RELEASE, SERVICE, Chart

# Seconds for which a terminating pod still receives traffic.
ENDPOINT_DELAY = 1.0
ACCOUNT = {"username": "TESSERA_USER", "password": "TESSERA_PASSWORD"}


class World:
    """Emulates the StatefulSet controller, the Service and the volumes."""

    def __init__(self, directory, image=None):
        self.directory, self.chart, self.network = directory, Chart(), Network()
        self.image = image or directory / "image"
        if not image:
            run(REPOSITORY / "deploy/image/assemble-root", PROGRAM, self.image)
        self.pods, self.claims, self.left = {}, {}, {}
        self.api = self.serve_api()
        self.backups, self.hsm = self.claim("backups"), self.claim("hsm")
        self.sessions = 0
        self.ipv6 = self.admits_all = False
        threading.Thread(target=self.serve, daemon=True).start()

    def serve_api(self):
        """Starts the mock Kubernetes API with a certificate from a separate CA."""
        identifier = "5d0c9f0a-6f6c-4f5d-8a39-0a2f7f1f1c77"
        ca, ca_key, own, own_key = (self.directory / f"kubernetes-{name}.pem" for name in ("ca", "ca-key", "own", "own-key"))
        program = self.image / "usr/bin/tessera"
        run(program, "cert", "ca", "--cluster-id", identifier, "--out", ca, "--key-out", ca_key)
        names = ["--cluster-id", identifier, "--node-id", 1, "--host", API_ADDRESS, "--host", API_ADDRESS_6]
        run(program, "cert", "node", *names, "--ca", ca, "--ca-key", ca_key, "--out", own, "--key-out", own_key)
        api = Api([API_ADDRESS, API_ADDRESS_6], own, own_key, self.chart.rules)
        account = {"token": api.token, "ca.crt": ca.read_text(), "namespace": NAMESPACE}
        self.chart.account = {name: text.encode() for name, text in account.items()}
        self.chart.others = api.config_maps
        return api

    def address(self, ordinal, part=1):
        return f"fd98::{part}:{ordinal + 1}" if self.ipv6 else f"10.98.{part}.{ordinal + 1}"

    def service(self):
        return SERVICE_ADDRESS_6 if self.ipv6 else SERVICE_ADDRESS

    def hosts(self, own):
        """Returns a hosts file that stands in for cluster DNS."""
        lines = ["127.0.0.1 localhost", f"{self.service()} {SERVICE}"]
        for ordinal in range(9):
            name = f"{RELEASE}-{ordinal}"
            lines.append(f"{self.address(ordinal)} {name}.{RELEASE}-nodes.{NAMESPACE}.svc.cluster.local {name}")
        return "\n".join(lines) + f"\n# {own}\n"

    def claim(self, name):
        """Creates an empty volume, with the owner and mode that result from `fsGroup`."""
        claim = self.directory / "claims" / f"{name}-{time.monotonic_ns()}"
        claim.mkdir(parents=True)
        os.chown(claim, 0, Container.USER)
        claim.chmod(0o2775)
        return claim

    def create(self, ordinal):
        name = f"{RELEASE}-{ordinal}"
        if ordinal not in self.claims:
            self.claims[ordinal] = self.claim(name)
        volumes = {"data": self.claims[ordinal], "backups": self.backups, "hsm": self.hsm}
        self.pods[ordinal] = Pod(self, name, self.address(ordinal), self.chart.nodes["template"], volumes)

    def delete(self, ordinal, how=Pod.stop):
        pod = self.pods[ordinal]
        self.left[pod.address] = time.monotonic() + (ENDPOINT_DELAY if pod.ready else 0)
        how(pod)
        del self.pods[ordinal]

    def endpoints(self):
        """Returns the Service's endpoints. A terminating pod remains listed briefly."""
        now = time.monotonic()
        found = [pod.address for pod in list(self.pods.values()) if pod.ready and not pod.terminating]
        return found + [address for address, until in list(self.left.items()) if until > now]

    def all_ready(self, ordinals):
        for pod in self.pods.values():
            if pod.failure:
                raise pod.failure
        return all(self.pods[ordinal].ready for ordinal in ordinals)

    def scale(self, replicas):
        """Emulates `helm upgrade --set replicas=…`: runs the scale-down job if needed, then creates and deletes pods."""
        self.chart.update(f"replicas={replicas}")
        if replicas < len(self.pods):
            self.job(self.chart.objects["Job", f"{RELEASE}-scale-down"]["spec"]["template"]["spec"])
        for ordinal in range(replicas):
            if ordinal not in self.pods:
                self.create(ordinal)
        for ordinal in set(self.pods) - set(range(replicas)):
            self.delete(ordinal)
        wait_for(f"{replicas} pods to be ready", lambda: self.all_ready(range(replicas)))

    def job(self, spec, more=(), volumes=None):
        """Runs a command to completion in a pod and returns its output."""
        self.sessions += 1
        name = f"job{self.sessions}"
        self.network.join(name, self.address(self.sessions, part=2))
        pod = Pod.__new__(Pod)
        pod.world, pod.chart, pod.name, pod.spec = self, self.chart, name, spec
        pod.directory, pod.volumes, pod.mounted = self.directory / "pods" / name, volumes or {}, []
        container = spec["containers"][0]
        if more:
            options = ["--ca", "/run/secrets/ca/ca.pem", f"--timeout={TIMEOUT}"]
            container = {**container, "command": ["/usr/bin/tessera", *more, *options]}
        try:
            with tempfile.TemporaryFile() as output:
                status = Container(pod, container, output).process.wait()
                output.seek(0)
                text = output.read().decode()
        finally:
            pod.unmount()
            self.network.leave(name)
        assert status == 0, f"{container['command']}: {text}"
        return text

    def tessera(self, *arguments):
        """Runs a command in the pod of `helm test`, but with the first administrator's password."""
        spec = self.chart.objects["Pod", f"{RELEASE}-test"]["spec"]
        (container,) = spec["containers"]
        admin = self.chart.secrets[f"{RELEASE}-admin"]
        env = [entry for entry in container["env"] if entry["name"] != "TESSERA_API_KEY"]
        env += [{"name": name, "value": admin[key].decode()} for key, name in ACCOUNT.items()]
        return self.job(spec | {"containers": [container | {"env": env}]}, arguments)

    def admit_all(self):
        if not self.admits_all:
            self.tessera(*ADMIT_ALL)
        self.admits_all = True

    def serve(self):
        """Proxies each connection to the Service address to an endpoint, or refuses it if there is none."""

        def copy(source, target):
            try:
                while data := source.recv(65536):
                    target.sendall(data)
                target.shutdown(socket.SHUT_WR)
            except OSError:
                pass

        listener, choices = None, random.Random(SERVICE)
        while True:
            address, is_served = self.service(), bool(self.endpoints())
            if listener and not (is_served and listener.getsockname()[0] == address):
                listener.close()
                listener = None
            if not is_served:
                time.sleep(0.1)
                continue
            if listener is None:
                listener = socket.create_server((address, 443), family=socket.AF_INET6 if ":" in address else socket.AF_INET)
                listener.settimeout(0.2)
            try:
                client, _ = listener.accept()
                # The kernel accepts the connection even for a busy node, so only a deleted pod runs into this timeout.
                server = socket.create_connection((choices.choice(self.endpoints()), 7480), timeout=5)
            except (OSError, IndexError):
                continue
            server.settimeout(None)
            client.settimeout(None)
            for pair in ((client, server), (server, client)):
                threading.Thread(target=copy, args=pair, daemon=True).start()
