#!/usr/bin/env python3
"""Runs the Helm chart's pods without Kubernetes: pods.py [PROGRAM]

Starts local processes with the commands, environment, mounts, user and privileges of the rendered StatefulSet. Each pod has
its own network namespace and a root file system with the contents of the container image. This script emulates the kubelet,
the StatefulSet controller and the Service: init containers, probes, restarts, termination, endpoints and volumes.

This is the quick check for CI; `./test kubernetes` covers the chart's operations on a real cluster. Three pods form a cluster
although the first one crashes, and serve logins. A backup is then restored into an IPv6-only cluster, which grows and shrinks.
SoftHSM wraps that cluster's key.

Requires root, `ip`, `helm`, SoftHSM and PyYAML. Everything runs in private namespaces and is removed on exit.
"""

import base64
import ctypes
import hashlib
import hmac
import http.client
import json
import os
import random
import re
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse
from pathlib import Path

import chart
import softhsm
from kubernetes_api import Api
from tools import TIMEOUT, require, wait_for

HERE = Path(__file__).resolve().parent
CHART = HERE.parent / "helm/tessera"
RELEASE, NAMESPACE = "otp", "login"
SERVICE = f"{RELEASE}.{NAMESPACE}.svc.cluster.local"
SERVICE_ADDRESS = "10.99.0.1"
SERVICE_ADDRESS_6 = "fd99::1"
# Addresses of the Kubernetes API.
API_ADDRESS, API_ADDRESS_6 = "10.99.0.2", "fd99::2"
# Seconds for which a terminating pod still receives traffic.
ENDPOINT_DELAY = 1.0
LIBC = ctypes.CDLL(None, use_errno=True)
# These settings only speed up the test.
SETTINGS = ["http.drainSeconds=7", "scaleDown.job=always", "config.log.format=text", "backup.enabled=true"]
# Use the maximum, so that logins do not fail on a slow machine.
SETTINGS.append("config.cluster.commit_timeout_ms=60000")


def run(*command, **options):
    return subprocess.run([str(part) for part in command], check=True, **options)


class Chart:
    """The chart's objects as the API server would store them. Secrets are generated only once, as with `lookup`."""

    def __init__(self):
        self.secrets, self.settings, self.objects = {}, [], {}
        # Objects created outside the chart, and the service account's files.
        self.others, self.account = {}, {}
        self.values_files = []
        self.update()

    def update(self, *settings):
        options = [part for setting in [*SETTINGS, *self.settings, *settings] for part in ("--set", setting)]
        options += [f"--values={path}" for path in self.values_files]
        command = ["helm", "template", RELEASE, CHART, "--namespace", NAMESPACE, "--is-upgrade", *options]
        text = run(*command, capture_output=True, text=True).stdout
        documents = chart.parse(text)
        # Hooks run before the objects are replaced.
        self.former = self.objects.get(("ConfigMap", RELEASE))
        self.objects = {(document["kind"], document["metadata"]["name"]): document for document in documents}
        for (kind, name), document in self.objects.items():
            if kind == "Secret":
                self.secrets.setdefault(name, {key: base64.b64decode(text) for key, text in document["data"].items()})
        self.nodes = self.objects["StatefulSet", RELEASE]["spec"]

    def marker(self):
        """Returns the data of the ConfigMap that marks the cluster as formed."""
        return self.others.get(f"{RELEASE}-founded", {}).get("data")

    def rules(self):
        """Returns the RBAC rules of the pods' service account."""
        return self.objects.get(("Role", RELEASE), {"rules": []})["rules"]

    def files(self, volume):
        """Returns a volume's files and their mode."""
        if "configMap" in volume:
            data = self.objects["ConfigMap", volume["configMap"]["name"]]["data"]
            if volume["configMap"].get("optional"):
                data = self.former["data"] if self.former else {}
            return {name: text.encode() for name, text in data.items()}, 0o644
        source = volume.get("projected") or volume["secret"]
        found = {}
        for part in source.get("sources", [volume]):
            if "secret" not in part:
                found |= self.account
                continue
            secret = part["secret"]
            data = self.secrets[secret.get("name") or secret["secretName"]]
            items = secret.get("items") or [{"key": key, "path": key} for key in data]
            found |= {item["path"]: data[item["key"]] for item in items}
        return found, source["defaultMode"]


class Network:
    """One bridge, and a namespace for each pod."""

    def __init__(self):
        run("ip", "link", "set", "lo", "up")
        # Give the bridge a fixed MAC address, so that it does not change as pods come and go.
        run("ip", "link", "add", "pods", "address", "02:00:00:00:00:01", "type", "bridge")
        run("ip", "address", "add", "10.98.0.1/16", "dev", "pods")
        run("ip", "address", "add", f"{SERVICE_ADDRESS}/32", "dev", "pods")
        run("ip", "address", "add", "fd98::1/64", "dev", "pods", "nodad")
        run("ip", "address", "add", f"{SERVICE_ADDRESS_6}/128", "dev", "pods", "nodad")
        run("ip", "address", "add", f"{API_ADDRESS}/32", "dev", "pods")
        run("ip", "address", "add", f"{API_ADDRESS_6}/128", "dev", "pods", "nodad")
        run("ip", "link", "set", "pods", "up")

    def join(self, name, address):
        run("ip", "netns", "add", name)
        run("ip", "link", "add", f"v{name}", "type", "veth", "peer", "name", "eth0", "netns", name)
        run("ip", "link", "set", f"v{name}", "master", "pods", "up")
        bits, gateway, more = (64, "fd98::1", ["nodad"]) if ":" in address else (16, "10.98.0.1", [])
        for command in (
            ["address", "add", f"{address}/{bits}", "dev", "eth0", *more],
            ["link", "set", "eth0", "up"],
            ["link", "set", "lo", "up"],
            ["route", "add", "default", "via", gateway],
        ):
            run("ip", "-n", name, *command)

    def leave(self, name):
        # The kernel tears down namespaces asynchronously, and the pod may return under the same name before then.
        run("ip", "link", "delete", f"v{name}")
        run("ip", "netns", "delete", name)


class Container:
    """A process with the root file system, user and privileges of a container."""

    USER = 65532

    def __init__(self, pod, spec, log):
        self.spec = spec
        environment = self.environment(pod, spec)
        root, namespace = pod.mount(spec), f"/run/netns/{pod.name}"

        def enter():
            network = os.open(namespace, os.O_RDONLY)
            assert LIBC.setns(network, 0) == 0
            os.close(network)
            os.chroot(root)
            os.chdir("/")
            for capability in range(64):
                LIBC.prctl(24, capability, 0, 0, 0)  # PR_CAPBSET_DROP
            os.setgroups([self.USER])
            os.setresgid(self.USER, self.USER, self.USER)
            os.setresuid(self.USER, self.USER, self.USER)
            assert LIBC.prctl(38, 1, 0, 0, 0) == 0  # PR_SET_NO_NEW_PRIVS

        self.process = subprocess.Popen(
            spec["command"], env=environment, preexec_fn=enter, stdin=subprocess.DEVNULL, stdout=log, stderr=log
        )

    @staticmethod
    def environment(pod, spec):
        """Builds the environment as the kubelet does, including `$(NAME)` expansion."""
        host = API_ADDRESS_6 if pod.world.ipv6 else API_ADDRESS
        found = {"PATH": "/usr/bin", "KUBERNETES_SERVICE_HOST": host, "KUBERNETES_SERVICE_PORT": "443"}
        for source in spec.get("envFrom", []):
            assert source["configMapRef"]["optional"]
            found |= pod.chart.others.get(source["configMapRef"]["name"], {"data": {}})["data"]
        for entry in spec.get("env", []):
            source = entry.get("valueFrom", {})
            if "fieldRef" in source:
                value = {"metadata.name": pod.name}[source["fieldRef"]["fieldPath"]]
            elif "secretKeyRef" in source:
                reference = source["secretKeyRef"]
                value = pod.chart.secrets[reference["name"]][reference["key"]].decode()
            else:
                value = entry["value"]
                for name, known in found.items():
                    value = value.replace(f"$({name})", known)
            found[entry["name"]] = value
        return found


class Pod:
    """A pod and the part of the kubelet that looks after it."""

    def __init__(self, world, name, address, template, volumes):
        self.world, self.chart, self.name, self.address = world, world.chart, name, address
        self.spec = template["spec"]
        self.directory = world.directory / "pods" / f"{name}-{time.monotonic_ns()}"
        self.volumes, self.mounted = volumes, []
        self.ready, self.terminating, self.failure, self.restarts = False, False, None, 0
        self.container = None
        self.log = (world.directory / f"{name}.log").open("ab")
        world.network.join(name, address)
        self.thread = threading.Thread(target=self.supervise, daemon=True)
        self.thread.start()

    def mount(self, container):
        """Mounts a read-only root with the image's contents and the container's volumes."""
        root = self.directory / container["name"]
        if root.exists():
            return root
        shutil.copytree(self.world.image, root, copy_function=os.link, symlinks=True)
        (root / "etc/hosts").write_text(self.world.hosts(self.name))
        for mount in container.get("volumeMounts", []):
            target = root / mount["mountPath"].lstrip("/")
            target.mkdir(parents=True, exist_ok=True)
        (root / "proc").mkdir()
        (root / "dev").mkdir()
        (root / "dev/null").touch()
        self.bind(root, root, read_only=True)
        self.bind("/proc", root / "proc", read_only=True)
        self.bind("/dev/null", root / "dev/null", read_only=False)
        for mount in container.get("volumeMounts", []):
            source = self.volume(mount["name"])
            self.bind(source, root / mount["mountPath"].lstrip("/"), read_only=mount.get("readOnly", False))
        return root

    def bind(self, source, target, read_only):
        run("mount", "--bind", source, target)
        self.mounted.append(target)
        if read_only:
            run("mount", "-o", "remount,bind,ro", target)

    def volume(self, name):
        """Returns a volume's directory, with the owner and the modes that the kubelet gives it for `fsGroup`."""
        if name in self.volumes:
            return self.volumes[name]
        directory = self.directory / "volumes" / name
        if not directory.exists():
            volume = next(volume for volume in self.spec["volumes"] if volume["name"] == name)
            if "emptyDir" in volume:
                return self.volumes.setdefault(name, self.world.claim(name))
            files, mode = self.chart.files(volume)
            # Like the kubelet, link the files through a versioned directory, which allows atomic updates.
            data = directory / "..1"
            data.mkdir(parents=True)
            for path, content in files.items():
                (data / path).write_bytes(content)
                (data / path).chmod(mode | 0o440)
                os.chown(data / path, 0, Container.USER)
                (directory / path).symlink_to(f"..data/{path}")
            (directory / "..data").symlink_to("..1")
        return directory

    def supervise(self):
        """Runs the init containers, then keeps the server running."""
        try:
            for spec in self.spec.get("initContainers", []):
                while not self.terminating:
                    self.container = Container(self, spec, self.log)
                    if self.container.process.wait() == 0:
                        break
                    self.restarts += 1
                    time.sleep(1)
            while not self.terminating:
                self.container = Container(self, self.spec["containers"][0], self.log)
                self.probe()
                if not self.terminating:
                    # Back off like the kubelet.
                    self.restarts += 1
                    time.sleep(0 if self.restarts == 1 else 10)
        except Exception as error:  # pylint: disable=broad-except
            self.failure = error

    def probe(self):
        """Runs the probes until the process exits."""
        spec, process = self.container.spec, self.container.process
        started, failures, due = False, dict.fromkeys(["startup", "liveness", "readiness"], 0), {}
        while process.poll() is None:
            kinds = ["liveness", "readiness"] if started else ["startup"]
            for kind in kinds:
                probe = spec[f"{kind}Probe"]
                if due.get(kind, 0) > time.monotonic():
                    continue
                due[kind] = time.monotonic() + probe.get("periodSeconds", 10)
                good = self.http_probe(probe)
                failures[kind] = 0 if good else failures[kind] + 1
                if kind == "startup":
                    started = good
                elif kind == "readiness" and good:
                    self.ready = True
                if failures[kind] < probe.get("failureThreshold", 3):
                    continue
                if kind == "readiness":
                    self.ready = False
                else:
                    self.failure = AssertionError(f"{self.name}: the {kind} probe has failed")
                    process.kill()
            time.sleep(0.05)
        self.ready = False

    def http_probe(self, probe):
        """Runs an HTTP probe. Skips certificate checks like the kubelet, but tolerates a slow node."""
        target = probe["httpGet"]
        port = next(port["containerPort"] for port in self.container.spec["ports"] if port["name"] == target["port"])
        context = ssl._create_unverified_context()  # pylint: disable=protected-access
        client = http.client.HTTPSConnection(self.address, port, timeout=TIMEOUT, context=context)
        try:
            client.request("GET", target["path"])
            return 200 <= client.getresponse().status < 400
        except OSError:
            return False
        finally:
            client.close()

    def stop(self):
        """Stops the pod gracefully. Fails if the pod does not exit on its own."""
        self.terminating = True
        grace = self.spec["terminationGracePeriodSeconds"]
        begin = time.monotonic()
        process = self.container.process
        if process.poll() is None:
            process.send_signal(signal.SIGTERM)
        try:
            process.wait(TIMEOUT)
        except subprocess.TimeoutExpired as error:
            raise AssertionError(f"{self.name} did not exit within {TIMEOUT} s") from error
        print(f"{self.name} exited after {time.monotonic() - begin:.1f} s; its grace period is {grace} s", flush=True)
        self.clean()

    def kill(self):
        self.terminating = True
        self.container.process.kill()
        self.clean()

    def clean(self):
        self.container.process.wait()
        self.thread.join()
        self.log.close()
        self.unmount()
        self.world.network.leave(self.name)

    def unmount(self):
        while self.mounted:
            run("umount", self.mounted.pop())


class World:
    """Emulates the StatefulSet controller, the Service and the volumes."""

    def __init__(self, program, directory):
        self.directory, self.chart, self.network = directory, Chart(), Network()
        self.image = directory / "image"
        run(HERE.parent / "image/assemble-root", program, self.image)
        self.pods, self.claims, self.left = {}, {}, {}
        self.api = self.serve_api()
        self.backups, self.hsm = self.claim("backups"), self.claim("hsm")
        self.sessions = 0
        self.ipv6 = False
        threading.Thread(target=self.serve, daemon=True).start()

    def serve_api(self):
        """Starts the mock Kubernetes API with a certificate from a separate CA."""
        identifier = "5d0c9f0a-6f6c-4f5d-8a39-0a2f7f1f1c77"
        ca, ca_key, own, own_key = (self.directory / f"kubernetes-{name}.pem" for name in ("ca", "ca-key", "own", "own-key"))
        program = self.image / "usr/bin/tessera"
        command = [program, "cert", "ca", "--cluster-id", identifier, "--out", ca, "--key-out", ca_key]
        run(*command, stdout=subprocess.DEVNULL)
        hosts = ["--host", API_ADDRESS, "--host", API_ADDRESS_6]
        command = [
            program,
            "cert",
            "node",
            "--cluster-id",
            identifier,
            "--node-id",
            "1",
            *hosts,
            "--ca",
            ca,
            "--ca-key",
            ca_key,
        ]
        run(*command, "--out", own, "--key-out", own_key, stdout=subprocess.DEVNULL)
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
        """Runs an administrator's command in the pod of `helm test`."""
        return self.job(self.chart.objects["Pod", f"{RELEASE}-test"]["spec"], arguments)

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
            if not self.endpoints():
                if listener:
                    listener.close()
                    listener = None
                time.sleep(0.1)
                continue
            if listener is None:
                listener = socket.create_server((self.service(), 443), family=socket.AF_INET6 if self.ipv6 else socket.AF_INET)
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


class Client:
    """A user who logs in constantly through the service, with a new OTP each time."""

    def __init__(self, world, serial, proxy=None):
        self.world, self.serial, self.proxy, self.context = world, serial, proxy, None
        self.seed = hashlib.sha1(serial.encode()).digest()
        self.counter, self.choices = 0, random.Random(serial)
        self.accepted, self.failures, self.longest, self.stopping, self.thread = 0, [], 0.0, False, None

    def otp(self, counter):
        """RFC 4226 section 5.3."""
        digest = hmac.new(self.seed, counter.to_bytes(8, "big"), "sha1").digest()
        start = digest[-1] & 15
        return f"{(int.from_bytes(digest[start : start + 4], 'big') & 0x7FFFFFFF) % 10**6:06}"

    def connect(self):
        address = self.proxy or self.choices.choice(self.world.endpoints())
        client = http.client.HTTPSConnection(SERVICE, 443, timeout=TIMEOUT, context=self.context)
        client._create_connection = lambda _, timeout, source: socket.create_connection(
            (address, 443 if self.proxy else 7480), timeout
        )
        client.at = address
        return client

    def run(self):
        client = None
        while not self.stopping:
            begin = time.monotonic()
            try:
                client = client or self.connect()
                body = urllib.parse.urlencode({"serial": self.serial, "pass": self.otp(self.counter)})
                client.request("POST", "/validate/check_s", body, {"Content-Type": "application/x-www-form-urlencoded"})
                reply = client.getresponse()
                text = reply.read()
                if reply.status != 200 or json.loads(text)["result"]["value"] is not True:
                    raise ValueError(f"{reply.status} {text[:200]}")
                if reply.will_close:
                    client = None
            except Exception as error:  # pylint: disable=broad-except
                self.failures.append(f"{time.strftime('%H:%M:%S')} {getattr(client, 'at', '?')}: {error!r}")
                client = None
            else:
                self.accepted += 1
            self.counter += 1
            self.longest = max(self.longest, time.monotonic() - begin)


class Load:
    """A group of clients and their results."""

    def __init__(self, world, count, proxy=None):
        self.world = world
        self.clients = [Client(world, f"HOTP{number}", proxy) for number in range(count)]
        self.trust()
        for client in self.clients:
            arguments = ["--type", "hmac", "--serial", client.serial, "--otpkey", client.seed.hex()]
            world.tessera("token", "init", *arguments)

    def trust(self):
        """Makes the clients trust the cluster's CA."""
        ca_pem = self.world.chart.secrets[f"{RELEASE}-keys"]["ca.pem"].decode()
        for client in self.clients:
            client.context = ssl.create_default_context(cadata=ca_pem)

    def begin(self):
        for client in self.clients:
            client.stopping = False
            client.thread = threading.Thread(target=client.run, daemon=True)
            client.thread.start()

    def report(self, what):
        failures = [failure for client in self.clients for failure in client.failures]
        accepted = sum(client.accepted for client in self.clients)
        longest = max(client.longest for client in self.clients)
        assert not failures, f"{what}: {len(failures)} failed: {failures[:5]}"
        print(f"{what}: {accepted} logins so far, none refused, longest {longest:.2f} s", flush=True)

    def more(self, count):
        """Waits until every client has attempted this many more logins. `report` checks the results."""
        goals = [client.counter + count for client in self.clients]
        wait_for(
            "more logins",
            lambda: all(client.counter >= goal for client, goal in zip(self.clients, goals, strict=True)),
        )

    def end(self):
        for client in self.clients:
            client.stopping = True
        for client in self.clients:
            client.thread.join()


def members(world):
    """Returns the member IDs by pod name."""
    status = json.loads(world.tessera("cluster", "status", "--json"))
    assert all(node["voter"] and node["reachable"] for node in status["nodes"]), status
    return {node["raft_addr"].split(".")[0]: int(node["id"]) for node in status["nodes"]}


def backup(world):
    """Runs the nightly job three times with a retention of two, and returns the name of the newest backup."""
    world.chart.update("replicas=3", "backup.keep=2")
    spec = world.chart.objects["CronJob", f"{RELEASE}-backup"]["spec"]["jobTemplate"]["spec"]["template"]["spec"]
    for _ in range(3):
        world.job(spec, volumes={"backups": world.backups})
        # Backup names have one-second resolution.
        second = int(time.time())
        wait_for("the next second", lambda second=second: int(time.time()) > second)
    names = sorted(path.name for path in world.backups.iterdir())
    assert len(names) == 2, names
    return names[-1]


def first_start(world):
    """The founding node dies after creating the marker, and resumes after a restart."""
    world.api.created = lambda: world.pods[0].container.process.kill()
    world.scale(3)
    world.api.created = lambda: None
    assert [pod.restarts for pod in world.pods.values()] == [1, 0, 0], "only the founding pod may restart"
    assert list(world.chart.marker()) == ["founder"] and world.api.answered.count(("create", 201)) == 1, world.api.answered
    assert not {status for _, status in world.api.answered} & {401, 403}, world.api.answered


def wrap_cluster_key(world, keys):
    """Wraps the key in the Secret `keys`, and provides the volume and the PIN that the example values name."""
    token = softhsm.Token(world.hsm)
    key_file, settings = world.directory / "cluster.key", world.directory / "hsm.toml"
    key_file.touch(0o600)
    key_file.write_bytes(keys["cluster.key"])
    settings.write_text(token.settings())
    token.run(world.image / "usr/bin/tessera", "key", "wrap", key_file, "--config", settings)
    keys["cluster.key"] = key_file.read_bytes()
    for library in [softhsm.MODULE, *re.findall(r"=> (\S+)", token.run("ldd", softhsm.MODULE).decode())]:
        if not (world.image / library.lstrip("/")).exists():
            shutil.copy(library, world.hsm)
    (world.hsm / "softhsm2.conf").write_text("directories.tokendir = /opt/hsm/tokens\n")
    run("chown", "-R", Container.USER, token.tokens)
    world.chart.secrets["otp-hsm"] = {"pin": softhsm.PIN.encode()}
    world.chart.values_files.append(CHART / "ci/key-wrap-values.yaml")


def restore_from_backup(world, name):
    """Restores the backup into a new IPv6-only cluster with its own ID and CA."""
    for ordinal in list(world.pods):
        world.delete(ordinal, Pod.kill)
    world.claims.clear()
    # A new release, installed without permission to create roles.
    world.chart.others.clear()
    SETTINGS.append("rbac.create=false")
    world.ipv6 = True
    keys = world.chart.secrets[f"{RELEASE}-keys"]
    keys["cluster-id"] = b"0b0f7b52-5c5e-4a0f-9d43-0c7b3e1f6a11"
    files = [world.directory / "new-ca.pem", world.directory / "new-ca-key.pem"]
    command = ["cert", "ca", "--cluster-id", keys["cluster-id"].decode(), "--out", files[0], "--key-out", files[1]]
    run(world.image / "usr/bin/tessera", *command, stdout=subprocess.DEVNULL)
    keys["ca.pem"], keys["ca-key.pem"] = (path.read_bytes() for path in files)
    wrap_cluster_key(world, keys)
    restore = {"file": name, "claim": "backups", "keySecret": f"{RELEASE}-backup-key", "advanceCounters": 100}
    world.chart.settings = [f"restore.{key}={value}" for key, value in restore.items()]
    world.scale(1)
    world.chart.settings = []
    world.scale(2)


def quick_check(world):
    first_start(world)
    assert sorted(members(world)) == ["otp-0", "otp-1", "otp-2"]
    load = Load(world, 2)
    load.begin()
    load.more(10)
    load.end()
    load.report("three nodes")

    restore_from_backup(world, backup(world))
    load.trust()
    for client in load.clients:
        # The restore advanced the counters by this much.
        client.counter += 100
    load.begin()
    load.more(10)
    load.end()
    load.report("a new cluster from the backup")
    world.scale(1)
    assert members(world) == {"otp-0": 1}


def run_isolated(script, scenario):
    """Runs a scenario in temporary network, mount and PID namespaces."""
    program = Path(sys.argv[1] if len(sys.argv) > 1 else HERE.parent.parent / "target/debug/tessera").resolve()
    if "TESSERA_PODS_INSIDE" not in os.environ:
        require("helm", "ip", "unshare")
        command = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", sys.executable]
        environment = {**os.environ, "TESSERA_PODS_INSIDE": "1"}
        sys.exit(subprocess.run([*command, script, program], env=environment, check=False).returncode)
    with tempfile.TemporaryDirectory(prefix="tessera-pods-", ignore_cleanup_errors=True) as directory:
        directory = Path(directory)
        directory.chmod(0o755)
        run("mount", "-t", "tmpfs", "tmpfs", "/run")
        world = World(program, directory)
        try:
            scenario(world)
        except BaseException:
            for log in sorted(directory.glob("*.log")):
                print(f"--- {log.name}\n{log.read_text(errors='replace')[-6000:]}", file=sys.stderr)
            raise
        finally:
            for pod in world.pods.values():
                pod.kill()


if __name__ == "__main__":
    run_isolated(__file__, quick_check)
