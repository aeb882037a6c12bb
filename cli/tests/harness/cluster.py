"""Tessera nodes as real processes, and the CLI that administers them."""

import json
import os
import re
import signal
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from subprocess import CompletedProcess
from typing import Any, Self
from urllib.parse import urlsplit

from harness.client import Client, responds
from harness.paths import PROGRAM
from harness.process import LOGS, Process, attempt, output_of, run
from harness.wait import TIMEOUT, run_concurrently, wait_for

ADMIN, PASSWORD = "admin", "password-of-the-admin"
# The arguments of `tessera` that admit clients without a key, from any address.
ADMIT_ALL = ("app", "add", "linotp", "--type=linotp", "--address=0.0.0.0/0", "--address=::/0")
CLUSTER_ID = "7c9e6679-7425-40de-944b-e07fc1f90ae7"


def clean_environment(home: Path) -> dict[str, str]:
    """Leaves out the caller's Tessera and proxy settings, which could name another cluster or override the configuration."""
    kept = {name: value for name, value in os.environ.items() if not re.match(r"(?i)TESSERA_|XDG_|.*_proxy$", name)}
    return kept | {"HOME": str(home)}


class Node:
    """The server that `node.toml` in the directory configures."""

    process: Process

    def __init__(self, directory: Path, url: str, ca: Path | None = None, program: Path = PROGRAM) -> None:
        self.directory, self.url, self.ca, self.program = directory, url, ca, program
        self.config, self.log = directory / "node.toml", directory / "node.log"
        self.certificate, self.private_key = directory / "node.pem", directory / "node-key.pem"
        self.settings: dict[str, object] = {}

    def configure(self, settings: Mapping[str, object]) -> None:
        """Writes `node.toml` from these and earlier settings, such as `{"radius.listen": ":1812"}`. None removes a key."""
        self.settings |= settings
        self.config.write_text("".join(f"{key} = {toml(value)}\n" for key, value in self.settings.items() if value is not None))

    def spawn(self, *wrapper: object, **environment: str) -> None:
        """Starts the server without waiting for it. `wrapper` is a command that runs it, such as strace."""
        environment = clean_environment(self.directory.absolute()) | environment
        self.process = Process(*wrapper, self.program, "server", "--config", self.config, log=self.log, env=environment)

    def start(self, *wrapper: object, **environment: str) -> None:
        self.spawn(*wrapper, **environment)
        self.wait_until_ready()

    def is_ready(self) -> bool:
        self.process.check_running()
        return responds(f"{self.url}/readyz", self.ca)

    def wait_until_ready(self) -> None:
        wait_for(f"{self.url} to be ready", self.is_ready)

    def wait_for_log(self, text: str) -> None:
        """Waits for the text in what the node has logged since its last start."""
        self.process.expect(re.escape(text))

    def stop(self, how: signal.Signals = signal.SIGINT) -> None:
        """Checks that the server exits cleanly. Unlike SIGTERM, SIGINT skips connection draining."""
        assert self.process.stop(how) == 0, self.process.output()[-6000:]

    def kill(self) -> None:
        if hasattr(self, "process"):
            self.process.stop(signal.SIGKILL)

    def client(self) -> Client:
        return Client(self.url, ca=self.ca)


def toml(value: object) -> str:
    if isinstance(value, dict):
        return "{" + ", ".join(f"{key} = {toml(item)}" for key, item in value.items()) + "}"
    if isinstance(value, list):
        return f"[{', '.join(map(toml, value))}]"
    return json.dumps(value, default=str, ensure_ascii=False)


class Cluster:
    """Nodes with the file layout of `tessera dev`, on consecutive ports. Leaving a `with` block ends them.

    Start them with `create().start()`, or with `start_dev()`. Over HTTPS, they present their node certificates.
    """

    def __init__(
        self,
        directory: Path,
        size: int = 1,
        *,
        https: bool = False,
        host: str = "127.0.0.1",
        urls: Sequence[str] = (),
        port: int = 7480,
        cluster_port: int = 7580,
        cluster_id: str = CLUSTER_ID,
        password: str = PASSWORD,
        program: Path = PROGRAM,
    ) -> None:
        self.directory, self.program, self.password = directory.absolute(), program, password
        self.id, self.host, self.port, self.cluster_port = cluster_id, host, port, cluster_port
        self.ca, self.ca_key, self.key = (self.directory / name for name in ("ca.pem", "ca-key.pem", "cluster.key"))
        self.urls = list(urls) or [f"{'https' if https else 'http'}://{host}:{port + index}" for index in range(size)]
        self.nodes = [Node(self.directory / f"node-{number}", url, self.ca, program) for number, url in enumerate(self.urls, 1)]
        self.url = self.urls[0]
        self.dev: Process | None = None
        self.account = {"TESSERA_USER": ADMIN, "TESSERA_PASSWORD": password}

    def __enter__(self) -> Self:
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        for node in self.nodes:
            if failure and node.log.exists():
                print(f"--- {node.log}\n{node.log.read_text(errors='replace')[-3000:]}", file=sys.stderr)
            node.kill()
        if self.dev:
            self.dev.stop()

    def create(self, settings: Mapping[str, object] | None = None) -> Self:
        """Writes the keys, certificates and configuration. `settings` apply to every node."""
        self.directory.mkdir(parents=True, exist_ok=True)
        run(self.program, "key", "new", self.key)
        run(self.program, "cert", "ca", "--cluster-id", self.id, "--out", self.ca, "--key-out", self.ca_key)
        members = [
            {"id": index + 1, "cluster": f"{self.host}:{self.cluster_port + index}", "http": url}
            for index, url in enumerate(self.urls)
        ]
        for index, node in enumerate(self.nodes):
            node.directory.mkdir()
            self.issue_certificate(index + 1, node.certificate, node.private_key, *{self.host, urlsplit(node.url).hostname})
            node.settings = {
                "members": members,
                "node.id": index + 1,
                "node.name": node.directory.name,
                "node.data_dir": "data",
                "admin.password": self.password,
                "cluster.id": self.id,
                "cluster.listen": f"127.0.0.1:{self.cluster_port + index}",
                "cluster.advertise": members[index]["cluster"],
                "cluster.bootstrap": index == 0,
                "cluster.key_file": self.key,
                "cluster.ca_file": self.ca,
                "cluster.certificate_file": node.certificate,
                "cluster.private_key_file": node.private_key,
                "http.listen": f"127.0.0.1:{self.port + index}",
                "http.url": node.url,
            }
            if node.url.startswith("https:"):
                node.settings |= {"http.certificate_file": node.certificate, "http.private_key_file": node.private_key}
            else:
                node.settings |= {"http.plain": True, "session.cookie_secure": False}
            node.configure(settings or {})
        return self

    def issue_certificate(self, node_id: int, certificate: Path, key: Path, *hosts: object) -> None:
        names = [f"--cluster-id={self.id}", f"--node-id={node_id}", *(f"--host={host}" for host in hosts)]
        files = ["--ca", self.ca, "--ca-key", self.ca_key, "--out", certificate, "--key-out", key]
        run(self.program, "cert", "node", *names, *files)

    def start(self, *, like_linotp: bool = True) -> Self:
        """Unless told otherwise, a new cluster then has no policies and admits every client, like a new LinOTP."""
        is_new = self.is_new()
        for node in self.nodes:
            node.spawn()
        self.wait_until_ready()
        if is_new and like_linotp:
            self.admit_all().post("/system/delPolicy", name="self_enrollment_portal")
        return self

    def is_new(self) -> bool:
        return not any(self.nodes[0].directory.glob("data/*"))

    def admit_all(self) -> Client:
        """Admits clients without a key from any address, and returns the administrator's session."""
        admin = self.administrator()
        admin.post("/system/setApplication", name="linotp", type="linotp", address="0.0.0.0/0,::/0")
        return admin

    def wait_until_ready(self) -> None:
        wait_for("the nodes to be ready", lambda: sum(node.is_ready() for node in self.nodes) == len(self.nodes))

    def start_dev(self, *options: object, environment: Mapping[str, str] | None = None) -> Self:
        """Lets `tessera dev` run the nodes, over HTTP. It reuses any data in the directory."""
        command = ["dev", "--no-demo", f"--nodes={len(self.nodes)}", f"--admin-password={self.password}"]
        command += [f"--data-dir={self.directory}", f"--http-port={self.port}", f"--cluster-port={self.cluster_port}"]
        LOGS.update(node.log for node in self.nodes)
        environment = {**clean_environment(self.directory), **(environment or {})}
        self.dev = Process(self.program, *command, *options, log=self.directory.with_suffix(".log"), env=environment)
        # Benchmarks time the start with a large data set.
        self.dev.expect(r"is ready\.", timeout=300, interval=0.02)
        return self

    def stop(self) -> None:
        """Checks that all servers exit cleanly."""
        if dev := self.dev:
            self.dev = None
            assert dev.stop(signal.SIGINT) == 0, dev.output()
        else:
            run_concurrently(*(node.stop for node in self.nodes))

    @property
    def pids(self) -> list[int]:
        if self.dev:
            return [node["pid"] for node in json.loads((self.directory / "cluster.json").read_text())["nodes"]]
        return [node.process.pid for node in self.nodes]

    @property
    def environment(self) -> dict[str, str]:
        """The variables with which `tessera`, also in a shell, administers this cluster."""
        connection = {"PATH": f"{self.program.parent}:{os.environ['PATH']}", "TESSERA_URL": ",".join(self.urls)}
        if self.url.startswith("https:"):
            connection["TESSERA_CA"] = str(self.ca)
        return clean_environment(self.directory) | connection | self.account

    def attempt(self, *arguments: object, **options: Any) -> CompletedProcess[str]:
        """Runs a CLI command that may fail."""
        return attempt(self.program, f"--timeout={TIMEOUT}", *arguments, **{"env": self.environment} | options)

    def tessera(self, *arguments: object, **options: Any) -> str:
        """Runs a CLI command that must succeed, and returns its output."""
        return output_of(self.attempt(*arguments, **options))

    def json(self, *arguments: object, **options: Any) -> Any:
        return json.loads(self.tessera(*arguments, "--json", **options))

    def use_api_key(self, scopes: str = "admin,system,audit,cluster,monitoring,manage,tools") -> str:
        """Switches the CLI to a new API key, which saves hashing the password for every command."""
        key = self.tessera("admin", "api-key", "create", "test", f"--scope={scopes}").strip()
        self.account = {"TESSERA_API_KEY": key}
        return key

    def administrator(self, index: int = 0) -> Client:
        """Starts a session at a node."""
        return Client(self.urls[index], ADMIN, self.password, ca=self.ca)
