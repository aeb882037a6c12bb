#!/usr/bin/env python3
"""Checks that no API endpoint can exhaust a node's memory: memory.py PROGRAM [TOKENS [MEBIBYTES]]

Runs a node in its own memory cgroup, as in a pod, and fills it with tokens, users and audit rows. Ten concurrent clients
then call each path in `/openapi.json`, requesting as much data as possible. The node must never be OOM-killed and must still
answer a login after each call.

Needs root and the memory controller, in either version of cgroups.
"""

import collections
import http.client
import json
import os
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse
from pathlib import Path

TOKENS, MEBIBYTES = 500_000, 1024
CLIENTS = 10
CALLS = Path(__file__).with_name("memory_calls.txt")
# The number of assigned tokens.
OWNERS = 20_000
USER, PASSWORD = "admin", "memory-Test-1"
TIMEOUT = 900
# RFC 4226 appendix D.
SEED = "3132333435363738393031323334353637383930"
FORM = "application/x-www-form-urlencoded"


class Cgroup:
    """A memory cgroup, which limits the processes in it."""

    def __init__(self, mebibytes):
        root = Path("/sys/fs/cgroup")
        self.is_v1 = (root / "memory").is_dir()
        self.directory = (root / "memory" if self.is_v1 else root) / f"tessera-{os.getpid()}"
        if not self.is_v1:
            (root / "cgroup.subtree_control").write_text("+memory")
        self.directory.mkdir()
        limit = "memory.limit_in_bytes" if self.is_v1 else "memory.max"
        (self.directory / limit).write_text(str(mebibytes << 20))

    def start(self, *command, **options):
        join = f'echo $$ > "{self.directory}/cgroup.procs" && exec "$@"'
        return subprocess.Popen(["sh", "-c", join, "sh", *map(str, command)], **options)

    def killed(self):
        """Returns the number of OOM kills."""
        text = (self.directory / ("memory.oom_control" if self.is_v1 else "memory.events")).read_text()
        return int(dict(line.split() for line in text.splitlines()).get("oom_kill", 0))

    def remove(self):
        self.directory.rmdir()


class Node:
    """A single-node cluster with an administrator session."""

    def __init__(self, program, directory, group):
        self.program, self.directory, self.group = program, directory, group
        self.port, self.session = free_port(), {}
        ports = ["--http-port", self.port, "--cluster-port", free_port()]
        options = ["--no-demo", "--data-dir", directory / "dev", "--admin-password", PASSWORD, *ports]
        self.log = (directory / "dev.log").open("ab")
        self.process = group.start(program, "dev", *options, stdout=self.log, stderr=self.log)
        deadline = time.monotonic() + 60
        while self.status("/readyz") != 200:
            assert time.monotonic() < deadline and self.process.poll() is None, (directory / "dev.log").read_text()
            time.sleep(0.2)
        self.pid = json.loads((directory / "dev/cluster.json").read_text())["nodes"][0]["pid"]

    def tessera(self, *arguments):
        login = {"TESSERA_URL": f"http://127.0.0.1:{self.port}", "TESSERA_USER": USER, "TESSERA_PASSWORD": PASSWORD}
        environment = {**os.environ, **login, "XDG_STATE_HOME": str(self.directory)}
        command = [str(part) for part in (self.program, *arguments)]
        return subprocess.run(command, check=True, env=environment, stdout=subprocess.PIPE).stdout

    def login(self):
        """Starts a session, because some endpoints do not accept API keys."""
        client = http.client.HTTPConnection("127.0.0.1", self.port, timeout=TIMEOUT)
        client.request("POST", "/admin/login", f"username={USER}&password={PASSWORD}", {"Content-Type": FORM})
        reply = client.getresponse()
        cookies = [value.partition(";")[0] for name, value in reply.getheaders() if name.lower() == "set-cookie"]
        csrf = next(cookie.partition("=")[2] for cookie in cookies if cookie.startswith("csrf_access_token="))
        self.session = {"Cookie": "; ".join(cookies), "X-CSRF-Token": csrf}
        client.close()

    def status(self, path):
        try:
            return self.call("GET", path)[0]
        except OSError:
            return None

    def call(self, method, path, parameters="", file=None):
        """Sends a request and returns the response status and length, discarding the body."""
        client = http.client.HTTPConnection("127.0.0.1", self.port, timeout=TIMEOUT)
        headers = dict(self.session)
        try:
            if file:
                client.request(method, f"{path}?{parameters}", *multipart(file, headers))
            elif method == "POST":
                client.request(method, path, parameters, {**headers, "Content-Type": FORM})
            else:
                client.request(method, f"{path}?{parameters}" if parameters else path, headers=headers)
            reply = client.getresponse()
            length = 0
            while part := reply.read(1 << 20):
                length += len(part)
            return reply.status, length
        finally:
            client.close()

    def peak(self, reset=False):
        """Returns the node's peak memory in MiB. `reset` clears the peak first (see proc(5))."""
        if reset:
            Path(f"/proc/{self.pid}/clear_refs").write_text("5")
        lines = Path(f"/proc/{self.pid}/status").read_text().splitlines()
        return next(int(line.split()[1]) for line in lines if line.startswith("VmHWM:")) >> 10

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        self.process.wait(60)


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return server.getsockname()[1]


def multipart(file, headers):
    """Returns the body and headers of a file upload."""
    head = b'--part\r\nContent-Disposition: form-data; name="file"; filename="file"\r\n\r\n'
    body = head + file.read_bytes() + b"\r\n--part--\r\n"
    return body, {**headers, "Content-Type": "multipart/form-data; boundary=part"}


def fill(node, count):
    """Creates the users and tokens."""
    users, tokens, owners = (node.directory / name for name in ("users", "tokens.csv", "owners.csv"))
    user_count = min(count // 2, 100_000)
    with users.open("w") as file:
        file.writelines(f"user{n}:x:{n}:100:User Number{n},Room {n},,,user{n}@example.com:/:/\n" for n in range(user_count))
    with tokens.open("w") as file:
        file.writelines(f"T{n:07},{n:040x}\n" for n in range(count))
    with owners.open("w") as file:
        file.writelines(f"T{n:07},user{n}\n" for n in range(min(user_count, OWNERS)))
    (node.directory / "some").write_text("".join(users.read_text().splitlines(keepends=True)[:10_000]))
    node.tessera("resolver", "add", "people", "--type", "passwd", "--file", users)
    node.tessera("realm", "set", "people", "--resolver", "people")
    node.tessera("realm", "default", "people")
    node.tessera("token", "import", tokens, "--format", "oathcsv")
    node.tessera("token", "assign", "--file", owners)
    node.tessera("token", "init", "--type", "pw", "--serial", "PW", "--otpkey", "geheim")
    # Without these, invitations and the leavers job stop before they read any users. No mail is delivered.
    node.tessera("config", "set", "selfservice.url", "https://otp.example.com")
    node.tessera("config", "set", "leavers.enabled", "true")
    mail = ["--server", f"127.0.0.1:{free_port()}", "--from", "otp@example.com", "--no-test"]
    node.tessera("provider", "add", "mail", "--type", "email", *mail)


class Call:
    """A parsed line of `CALLS`."""

    def __init__(self, line, directory):
        line, _, file = line.partition("<")
        self.method, self.described, parameters = (line.split() + [""])[:3]
        self.file = directory / file.strip() if file else None
        named, rest = dict(urllib.parse.parse_qsl(parameters)), []
        self.path = self.described
        for name, value in named.items():
            if f"{{{name}}}" in self.path:
                self.path = self.path.replace(f"{{{name}}}", value)
            else:
                rest.append(f"{name}={urllib.parse.quote(value)}")
        self.parameters = "&".join(rest) or parameters * (self.path == self.described)
        self.line = " ".join(line.split())


def call_concurrently(node, call):
    """Makes the call from all clients at once. Returns the counts by status and the largest response size."""
    seen, longest = collections.Counter(), 0
    replies = []

    def ask():
        try:
            replies.append(node.call(call.method, call.path, call.parameters, call.file))
        except (OSError, http.client.HTTPException) as error:
            replies.append((type(error).__name__, 0))

    clients = [threading.Thread(target=ask) for _ in range(CLIENTS)]
    for client in clients:
        client.start()
    for client in clients:
        client.join()
    for status, length in replies:
        seen[status] += 1
        longest = max(longest, length)
    return seen, longest


def check_all(node, directory):
    """Makes each call and returns its cost: peak in MiB, seconds, the replies and the longest of them."""
    calls = [Call(line, directory) for line in CALLS.read_text().splitlines() if not line.startswith("#")]
    results = []
    for call in calls:
        node.login()
        node.peak(reset=True)
        start = time.monotonic()
        seen, longest = call_concurrently(node, call)
        seconds = time.monotonic() - start
        assert not node.group.killed(), f"{call.line}: the node was OOM-killed"
        assert node.call("POST", "/validate/check_s", "serial=PW&pass=geheim")[0] == 200, call.line
        results.append((node.peak(), seconds, call.line, dict(seen), longest))
        print(f"{node.peak():5} MiB {seconds:6.1f} s  {call.line}  {dict(seen)} {longest:,} bytes", flush=True)
    return results


def main(program, count=TOKENS, mebibytes=MEBIBYTES):
    with tempfile.TemporaryDirectory(prefix="tessera-memory-") as directory:
        group = Cgroup(mebibytes)
        node = Node(program, Path(directory), group)
        try:
            fill(node, count)
            print(f"{count} tokens: {node.peak()} MiB peak during import", flush=True)
            peak, _, line, *_ = max(check_all(node, Path(directory)))
            print(f"{count} tokens, {mebibytes} MiB: peak of {peak} MiB, caused by {line}")
        finally:
            node.stop()
            group.remove()


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), *map(int, sys.argv[2:]))
