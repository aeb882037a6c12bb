"""A release of the chart in its own namespace, and the shell of the operator who manages it."""

import base64
import contextlib
import functools
import json
import os
import re
import subprocess
import threading
import time

import yaml

from harness import wait
from harness.cluster import ADMIT_ALL
from kube import manual
from kube.logins import PIN, User

# In seconds. They only guard against hangs.
COMMAND_TIMEOUT, WAIT_TIMEOUT = 700, 300
USERS = "alice:*:1001:1001::/:/bin/sh\nbob:*:1002:1002::/:/bin/sh\ncarol:*:1003:1003::/:/bin/sh\n"
# Poll slowly, because most conditions start a process.
wait_for = functools.partial(wait.wait_for, timeout=WAIT_TIMEOUT, interval=2)


def is_ready(pod):
    conditions = {condition["type"]: condition["status"] for condition in pod["status"].get("conditions", [])}
    return conditions.get("Ready") == "True" and "deletionTimestamp" not in pod["metadata"]


class Release:
    def __init__(self, options, namespace, helm):
        self.options, self.namespace, self.helm, self.name = options, namespace, helm, "otp"
        self.admits_clients = True
        self.directory = options.output / namespace
        self.directory.mkdir()
        self.ca_file = self.directory / "trusted.pem"
        path = f"{options.tools}/helm{helm}/bin:{options.inside}/bin:{os.environ['PATH']}"
        self.environment = {**os.environ, "HOME": str(self.directory), "PATH": path, "TESSERA_CONNECT_RETRY": "60"}
        self.environment["chart"] = "deploy/helm/tessera"
        self.users = [User(self, "alice", keep_alive=False), User(self, "bob", keep_alive=True)]
        self.use_checkout(manual.ROOT)
        self.follow("values")
        self.set_values(files={"users": USERS}, resources={"requests": {"cpu": "50m", "memory": "128Mi"}})

    @property
    def service(self):
        return f"{self.name}.{self.namespace}.svc.cluster.local"

    def use_checkout(self, root):
        self.checkout = root
        (self.directory / "deploy").unlink(missing_ok=True)
        (self.directory / "deploy").symlink_to(root / "deploy")

    def set_values(self, **values):
        path = self.directory / "values.yaml"
        path.write_text(yaml.safe_dump(yaml.safe_load(path.read_text()) | values))

    def shell(self, script, fails=False, **variables):
        """Runs a script in this release's namespace. Returns stdout, or stderr if it `fails`. `None` accepts any status."""
        script = re.sub(r"(-n|namespace) login\b", rf"\1 {self.namespace}", script)
        cleanup = "trap 'kill $(jobs -p) 2>/dev/null || true' EXIT"
        command = ["timeout", str(COMMAND_TIMEOUT), "bash", "-euo", "pipefail", "-c", f"{cleanup}\n{script}"]
        with (self.directory / "commands.log").open("a") as log:
            print(f"{time.strftime('%T')} $ {script}", file=log, flush=True)
            environment = self.environment | variables
            result = subprocess.run(command, cwd=self.directory, env=environment, input="", capture_output=True, text=True)
            log.write(("" if "-o json" in script[-20:] else result.stdout) + result.stderr)
        assert fails in (None, result.returncode != 0), f"exit code {result.returncode} from:\n{script}\n{result.stderr}"
        return result.stderr if fails else result.stdout

    def follow(self, block, **options):
        """Runs a block of the manual's Kubernetes pages."""
        return self.shell(manual.blocks()[block], **options)

    def kubectl(self, arguments, **options):
        return self.shell(f"kubectl -n login {arguments}", **options)

    def upgrade(self, arguments, **options):
        return self.shell(f"helm upgrade otp deploy/helm/tessera -n login --reset-then-reuse-values {arguments}", **options)

    def get(self, arguments):
        return json.loads(self.kubectl(f"get {arguments} -o json"))

    def pods(self):
        selector = f"app.kubernetes.io/instance={self.name},app.kubernetes.io/component=node"
        return {pod["metadata"]["name"]: pod for pod in self.get(f"pods -l {selector}")["items"]}

    def pod_ids(self):
        return {pod["metadata"]["uid"] for pod in self.pods().values()}

    def secrets(self):
        found = self.get("secrets --field-selector type!=helm.sh/release.v1")["items"]
        return {each["metadata"]["name"]: {key: each.get(key) for key in ("data", "type", "immutable")} for each in found}

    def install(self):
        self.kubectl("create namespace login")
        self.kubectl("label namespace login pod-security.kubernetes.io/enforce=restricted")
        self.shell(manual.blocks(self.checkout)["install"])
        return self.enroll()

    def sign_in(self):
        secrets = self.secrets()
        self.ca_file.write_bytes(base64.b64decode(secrets[f"{self.name}-keys"]["data"]["ca.pem"]))
        password = base64.b64decode(secrets["otp-admin"]["data"]["password"]).decode()
        self.shell(f"tessera login --url https://{self.service} --ca {self.ca_file} --user admin", TESSERA_PASSWORD=password)

    def enroll(self):
        """Gives each user a token, and returns the voters."""
        self.sign_in()
        if self.admits_clients:
            self.shell(f"tessera {' '.join(ADMIT_ALL)}")
        self.shell("tessera resolver add-passwd files /srv/tessera/users")
        self.shell("tessera realm set office --resolver files; tessera realm default office")
        for user in self.users:
            self.give_token(user)
        return self.wait_for_voters(3)

    def give_token(self, user):
        self.shell(f"tessera token init --otpkey {user.seed} --owner {user.name} --pin {PIN}")

    def status(self):
        return json.loads(self.shell("tessera cluster status --json"))

    def leader(self):
        status = self.status()
        return next(node["name"] for node in status["nodes"] if node["id"] == status["leader"])

    def wait_for_pods(self, count):
        wait_for(f"{count} ready pods", lambda: [is_ready(pod) for pod in self.pods().values()] == [True] * count)

    def wait_for_voters(self, count):
        """Waits until there are exactly `count` pods and nodes, all healthy. Returns the node IDs by pod name."""

        def voters():
            nodes = self.status()["nodes"]
            healthy = [node["voter"] and node["reachable"] for node in nodes] == [True] * count
            return healthy and {node["raft_addr"].split(".")[0]: node["id"] for node in nodes}

        self.wait_for_pods(count)
        return wait_for(f"{count} reachable voters", voters)

    def wait_for_logins(self):
        goals = {user: user.counter + 3 for user in self.users}
        wait_for("more logins", lambda: all(user.counter >= goal for user, goal in goals.items()))

    @contextlib.contextmanager
    def logins(self, operation, failures_per_user=0):
        """Keeps the users logging in during an operation, then checks that their used OTPs stay used."""
        stop, started = threading.Event(), time.monotonic()
        threads = [threading.Thread(target=user.run, args=[stop]) for user in self.users]
        for user, thread in zip(self.users, threads, strict=True):
            user.accepted, user.failures, user.longest = 0, [], 0.0
            thread.start()
        try:
            yield
            self.wait_for_logins()
        finally:
            stop.set()
            for thread in threads:
                thread.join()
        failures = sorted(failure for user in self.users for failure in user.failures)
        accepted, longest = sum(user.accepted for user in self.users), max(user.longest for user in self.users)
        summary = f"{time.monotonic() - started:.0f} s, {accepted} logins, {len(failures)} failed, longest {longest:.1f} s"
        print(f"{self.namespace}: {operation}: {summary}", flush=True)
        assert all(len(user.failures) <= failures_per_user for user in self.users), failures[:10]
        self.check_tokens()

    def check_tokens(self):
        for user in self.users:
            assert not user.login(user.password(user.counter - 1)), "a used OTP was accepted"
            assert user.login(user.next_password()), "a valid OTP was rejected"
            user.disconnect()

    @contextlib.contextmanager
    def recorded_logs(self):
        """Yields the path of a file that collects the logs of the current pods and of their replacements."""
        since = time.strftime("--since-time=%FT%TZ", time.gmtime())
        path = self.directory / f"restart-{time.strftime('%H%M%S')}.log"
        command = ["kubectl", "-n", self.namespace, "logs", "--follow", "--prefix", "-c", "tessera", since]
        with path.open("a") as log:
            readers = [subprocess.Popen([*command, pod], stdout=log) for pod in self.pods()]
        try:
            yield path
        finally:
            for reader in readers:
                reader.kill()
                reader.wait()
        for pod in self.pods():
            self.kubectl(f"logs {pod} --prefix -c tessera {since} >> {path}")

    @contextlib.contextmanager
    def quiet_logs(self):
        """Fails if a node logs an error or an openraft warning."""
        with self.recorded_logs() as path:
            yield
        text = path.read_text()
        assert '"level":"INFO"' in text, "no log lines were captured"
        noise = [line for line in text.splitlines() if re.search(r'"level":"ERROR"|"level":"WARN".*"target":"openraft', line)]
        assert not noise, f"a planned restart logged {len(noise)} errors or openraft warnings:\n" + "\n".join(noise[:5])

    def save_diagnostics(self):
        self.kubectl("get pods,jobs,pvc,events -o wide > objects.log", fails=None)
        for pod in self.kubectl("get pods -o name", fails=None).split():
            for container in ("provision", "tessera"):
                self.kubectl(f"logs {pod} -c {container} >> {pod.removeprefix('pod/')}.log", fails=None)
