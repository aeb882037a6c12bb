"""Runs pods as local processes, with the commands, environment, mounts, user and probes of their specification."""

import ctypes
import http.client
import os
import shutil
import ssl
import subprocess
import threading
import time
from pathlib import Path

from harness.process import LOGS, run
from harness.wait import TIMEOUT
from pods.network import API_ADDRESS, API_ADDRESS_6

LIBC = ctypes.CDLL(None, use_errno=True)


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
        LOGS.add(Path(self.log.name))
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
        was_ready = False
        while process.poll() is None:
            kinds = ["liveness", "readiness"] if started else ["startup"]
            for kind in kinds:
                probe = spec[f"{kind}Probe"]
                is_due = due.get(kind, 0) <= time.monotonic()
                if not is_due and (was_ready or kind == "liveness"):
                    continue
                good = self.http_probe(probe)
                # Extra probes only shorten the wait for a new pod, so their failures do not count.
                if not good and not is_due:
                    continue
                due[kind] = time.monotonic() + probe.get("periodSeconds", 10)
                failures[kind] = 0 if good else failures[kind] + 1
                if kind == "startup":
                    started = good
                elif kind == "readiness" and good:
                    self.ready = was_ready = True
                if failures[kind] < probe.get("failureThreshold", 3):
                    continue
                if kind == "readiness":
                    self.ready = False
                else:
                    self.failure = AssertionError(f"{self.name}: the {kind} probe has failed")
                    process.kill()
            time.sleep(0.2)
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
        self.container.process.terminate()
        self.container.process.wait(TIMEOUT)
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
