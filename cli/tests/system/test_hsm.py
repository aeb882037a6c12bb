#!/usr/bin/env python3
"""Tests wrapped cluster keys on real processes: hsm.py PROGRAM

Uses SoftHSM and the systemd-creds recipe of docs/operations/cluster-key.md.
If `vault` follows the program, tests that recipe instead.
strace records everything that Tessera writes, so the search for unwrapped keys also covers deleted files.

Requires root. Everything runs in private namespaces and is removed on exit.
"""

import base64
import itertools
import json
import os
import re
import shlex
import shutil
import ssl
import subprocess
import sys
import tempfile
import urllib.request
from pathlib import Path

from softhsm import MODULE, PIN, Token
from tools import TIMEOUT, require, wait_for

HERE = Path(__file__).resolve().parent
PROGRAM = Path(sys.argv[1]).resolve()
PASSWORD = "correct-horse-battery"
SEED = "3132333435363738393031323334353637383930"
TRACE = "strace -D -f -qq --seccomp-bpf -e trace=write,writev,pwrite64,pwritev,execve -y -xx -s 1000000".split()
TRACES, PORTS = itertools.count(), itertools.count(8000)


def traced(arguments):
    return [*TRACE, "-o", f"{next(TRACES)}.trace", PROGRAM, *shlex.split(arguments)]


def attempt(arguments):
    done = subprocess.run(traced(arguments), capture_output=True, text=True, check=False, timeout=TIMEOUT)
    with Path("output").open("a") as log:
        log.write(done.stdout + done.stderr)
    return done


def tessera(arguments):
    done = attempt(arguments)
    assert done.returncode == 0, f"{arguments}: {done.stdout}{done.stderr}"
    return done.stdout


def fails(arguments, message):
    done = attempt(arguments)
    output = done.stdout + done.stderr
    assert done.returncode in (1, 2) and message in output and PIN not in output, f"{arguments}: {output}"


def recipe(name):
    manual = (HERE.parents[1] / "docs/operations/cluster-key.md").read_text()
    return re.search(rf"<!-- test: {name} -->\n```\w+\n(.*?)```", manual, re.DOTALL)[1]


class Node:
    def __init__(self, name):
        self.directory, self.port = Path(name), next(PORTS)
        self.key, self.config, self.log = (self.directory / file for file in ("cluster.key", "node.toml", "log"))
        self.machine = f"--dir {name} --host 127.0.0.1 --http-port {self.port} --cluster-port {next(PORTS)} --no-radius"
        self.connection = f"--url https://127.0.0.1:{self.port} --ca {name}/ca.pem --timeout 90"
        self.server = f"server --config {self.config}"

    def create(self, options=""):
        """Returns the commands that join two more nodes."""
        reply = json.loads(tessera(f"setup {self.machine} --admin-password-file password --json {options}"))
        return [f"setup join 127.0.0.1:{self.port} --token {entry['token']}" for entry in reply["tokens"]]

    def start(self, **environment):
        with self.log.open("a") as log:
            self.process = subprocess.Popen(traced(self.server), stdout=log, stderr=log, env={**os.environ, **environment})
        wait_for("the node to be ready", self.is_ready)

    def is_ready(self):
        assert self.process.poll() is None, self.log.read_text()
        context = ssl.create_default_context(cafile=self.directory / "ca.pem")
        try:
            with urllib.request.urlopen(f"https://127.0.0.1:{self.port}/readyz", context=context, timeout=TIMEOUT):
                return True
        except OSError:
            return False

    def stop(self):
        self.process.terminate()
        assert self.process.wait(TIMEOUT) == 0

    def admin(self, command):
        return json.loads(tessera(f"{command} {self.connection} --json"))

    def key_findings(self):
        findings = json.loads(attempt(f"doctor {self.connection} --json").stdout)["findings"]
        return {finding["code"]: finding["names"] for finding in findings if finding["code"].startswith("key_file")}

    def edit_keys(self, command, argument=""):
        tessera(f"key {command} {self.key} {argument} --config {self.config}")

    def wait_for_keys(self, ids):
        wait_for(f"keys {ids}", lambda: all(node["keys"] == ids for node in self.admin("key status")["nodes"]))

    def wait_for_log(self, message):
        wait_for(message, lambda: message in self.log.read_text())

    def convert(self, settings, method):
        """Wraps the key file of a running node."""
        self.config.write_text(self.config.read_text() + settings)
        self.edit_keys("wrap")
        wait_for("the conversion", lambda: self.admin("config security-module") == {"module": method, "ready": True})


class User:
    def __init__(self, node):
        node.admin(f"token init --type hmac --serial T1 --otpkey {SEED} --pin 1234")
        self.otps = iter(subprocess.check_output(["oathtool", "--window=200", SEED], text=True).split())

    def log_in(self, *nodes):
        for node in nodes:
            tessera(f"token check --serial T1 1234{next(self.otps)} {node.connection}")


def calls(name):
    """Returns the IDs of the processes that made this call to hsm_proxy.c."""
    return re.findall(rf"{name} (\d+)", Path("calls").read_text())


def escaped(data):
    """Returns bytes as strace prints them."""
    return "".join(f"\\x{byte:02x}" for byte in data).encode()


def leaks(secrets):
    """Returns the files that contain a secret, and the traces that show one in a write or in arguments."""
    forms = [form for secret in secrets for form in (secret, secret.hex().encode(), secret.hex().upper().encode())]
    # Base64 depends on the alignment, and its first and last characters on the neighbouring bytes.
    forms += [base64.b64encode(bytes(shift) + form)[4:-4] for form in forms for shift in range(3)]
    forms += [escaped(form) for form in forms]
    found, pipe, null = [], b"<" + escaped(b"pipe:"), b"<" + escaped(b"/dev/null")
    for path in filter(Path.is_file, Path().rglob("*")):
        content = path.read_bytes()
        if path.suffix == ".trace":
            content = b"\n".join(line for line in content.splitlines() if pipe not in line and null not in line)
        if any(form in content for form in forms):
            found.append(path)
    return found


def set_up_cluster(token):
    first, *others = nodes = [Node(f"node{number}") for number in (1, 2, 3)]
    joins = first.create("--key-wrap hsm.toml")
    first.start()
    # Neither mistake uses up the setup token.
    Path("typo.toml").write_text(token.settings(key="typo"))
    fails(f"{joins[0]} {others[0].machine}", "--key-wrap")
    fails(f"{joins[0]} {others[0].machine} --key-wrap typo.toml", "no AES key with the label 'typo'")
    for node, join in zip(others, joins, strict=True):
        tessera(f"{join} {node.machine} --key-wrap hsm.toml")
        node.start()
        assert node.key.read_text() == first.key.read_text()
    assert first.admin("config security-module") == {"module": "pkcs11", "ready": True}
    assert re.search(r"core file size +0 +0", Path(f"/proc/{first.process.pid}/limits").read_text())
    return nodes


def check_outage(token, nodes, user):
    first, second, third = nodes
    token.tokens.rename("unplugged")
    token.tokens.mkdir()
    loads = calls("load")
    user.log_in(*nodes * 3)
    assert first.key_findings() == {}
    first.admin(f"backup create outage.backup --backup-key backup.key --include-cluster-key {first.key}")
    assert calls("load") == loads
    third.stop()
    fails(third.server, "failed to unwrap the cluster key file: the PKCS#11 token 'tessera' was not found")
    fails(f"key add {third.key} --config {third.config}", "was not found")
    assert third.key.read_text() == first.key.read_text()
    user.log_in(first, second)
    Path("unplugged").rename(token.tokens)
    check_failed_starts(token, third)
    Path("read-write").touch()
    third.start()
    user.log_in(third)
    Path("read-write").unlink()


def check_failed_starts(token, node):
    logins = len(calls("login"))
    token.pin_file.write_text("wrong-pin")
    fails(node.server, "rejected the PIN")
    fails(node.server, "more attempts could lock it")
    fails(f"{node.server} --check-config", "more attempts could lock it")
    token.pin_file.write_text(PIN, encoding="utf-16")
    fails(node.server, "one line of UTF-8 text")
    token.pin_file.write_text(PIN)
    Path("final-try").touch()
    fails(node.server, "would lock after one more wrong PIN")
    assert len(calls("login")) == logins + 1
    Path("final-try").rename("hang")
    config = node.config.read_text()
    for changed, message in [
        (config.replace("timeout_seconds = 120", "timeout_seconds = 1"), "timed out after 1 s"),
        (config.replace("proxy.so", "missing.so"), "missing.so: cannot open shared object file"),
        (config.split("[key_wrap]")[0], "no [key_wrap] section"),
    ]:
        node.config.write_text(changed)
        fails(node.server, message)
    assert not any(Path("/proc", pid).exists() for pid in calls("hang"))
    Path("hang").unlink()
    node.config.write_text(config)


def check_rotation(nodes, user):
    """The module crashes, and then hangs, while the nodes load a new key."""
    first = nodes[0]
    shutil.copy(first.key, "next.key")
    tessera("key add next.key --config hsm.toml")
    Path("crash").touch()
    for node in nodes:
        shutil.copy("next.key", node.key)
    wait_for("the finding", lambda: first.key_findings() == {"key_file_unreadable": ["1", "2", "3"]})
    first.wait_for_log("SIGABRT")
    user.log_in(*nodes)
    hung = len(calls("hang"))
    Path("crash").rename("hang")
    wait_for("a hung helper on each node", lambda: len(calls("hang")) >= hung + 3)
    user.log_in(*nodes)
    first.wait_for_keys([1])
    Path("hang").unlink()
    first.wait_for_keys([1, 2])
    assert first.admin("key rotate")["removable"] == [1]
    for node in nodes:
        node.edit_keys("remove", 1)
    first.wait_for_keys([2])
    wait_for("no finding", lambda: first.key_findings() == {})
    user.log_in(*nodes)


def restore(name, backup):
    node = Node(name)
    node.create("--key-wrap hsm.toml")
    node.key.unlink()
    shutil.rmtree(node.directory / "data")
    tessera(f"backup restore {backup} --backup-key backup.key --config {node.config}")
    assert "method pkcs11" in node.key.read_text()
    node.start()
    return node


def check_backup(nodes, user):
    first = nodes[0]
    create, verify = "backup create full.backup --backup-key backup.key", "backup verify full.backup --backup-key backup.key"
    fails(f"{create} --include-cluster-key first.key {first.connection}", "is missing key 2")
    assert first.admin(f"{create} --include-cluster-key {first.key}")["key_wrap"] == "pkcs11"
    assert "not checked" in tessera(verify)
    assert "all opened" in tessera(f"{verify} --config hsm.toml")
    assert "all opened" in tessera(f"{verify} --config hsm.toml --cluster-key {first.key}")
    for node in nodes:
        node.process.kill()
        node.process.wait()
    restored = Node("restored")
    command = f"setup restore full.backup --backup-key backup.key --advance-counters 0 {restored.machine}"
    fails(command, "--key-wrap")
    tessera(f"{command} --key-wrap {first.config}")
    assert restored.key.read_text() == first.key.read_text()
    restored.start()
    user.log_in(restored)
    restored.stop()


def check_leaks(token):
    unwrapped = [token.unwrap(path) for path in [Path("first.key"), Path("next.key"), *Path().glob("*/cluster.key")]]
    keys = {key for _, keys in unwrapped for key in keys}
    assert len(keys) == 2
    assert (found := leaks(keys | {data_key for data_key, _ in unwrapped})) == [], found
    assert (found := leaks([PIN.encode()])) == [Path("softhsm/pin")], found
    # The search does find a key that was on disk only briefly.
    tessera("key unwrap next.key plain.key --config hsm.toml")
    Path("plain.key").unlink()
    assert [path.suffix for path in leaks(keys)] == [".trace"]


def check_conversion(token):
    """Converts a running cluster, and moves a key file to another wrapping key."""
    first, second = Node("plain1"), Node("plain2")
    join, _ = first.create()
    first.start()
    user = User(first)
    assert first.admin("config security-module")["module"] == "default"
    first.admin(f"backup create plain.backup --backup-key backup.key --include-cluster-key {first.key}")
    tessera(f"{join} {second.machine} --key-wrap hsm.toml")
    second.start()
    wait_for("the finding", lambda: first.key_findings() == {"key_file_not_wrapped": ["1"]})
    first.convert(token.settings(), "pkcs11")
    wait_for("no finding", lambda: first.key_findings() == {})
    user.log_in(first, second)
    restored = restore("plain3", "plain.backup")
    restored.stop()
    token.add_key("successor", "02")
    restored.config.write_text(restored.config.read_text().replace("cluster-wrap", "successor"))
    fails(restored.server, "wrapped with a different key")
    restored.edit_keys("wrap", "--from hsm.toml")
    restored.start()
    user.log_in(restored)
    for node in (first, second, restored):
        node.process.kill()


def check_softhsm():
    token = Token(Path.cwd() / "softhsm")
    os.environ.update(token.environment)
    defines = [f'-DDIRECTORY="{Path.cwd()}"', f'-DMODULE="{MODULE}"']
    subprocess.run(["cc", "-shared", "-fPIC", "-Wall", "-Werror", *defines, HERE / "hsm_proxy.c", "-o", "proxy.so"], check=True)
    Path("hsm.toml").write_text(token.settings(module="proxy.so") + "timeout_seconds = 120\n")
    tessera("backup new-key backup.key")
    nodes = set_up_cluster(token)
    shutil.copy(nodes[0].key, "first.key")
    user = User(nodes[0])
    check_outage(token, nodes, user)
    check_rotation(nodes, user)
    check_backup(nodes, user)
    check_leaks(token)
    check_conversion(token)
    print("SoftHSM: setup, outage, rotation, backup, restore and conversion passed", flush=True)


def check_systemd_credential():
    require("systemd-creds")
    os.environ["SYSTEMD_CREDENTIAL_SECRET"] = str(Path.cwd() / "host-secret")
    secret = os.urandom(32).hex()
    encrypt = "systemd-creds encrypt --with-key=host --name=wrap - wrap.cred"
    subprocess.run(encrypt.split(), input=secret, text=True, check=True)
    Path("wrap").write_text(recipe("credential-script").replace("/etc/tessera", str(Path.cwd())))
    Path("wrap").chmod(0o755)
    Path("credential.toml").write_text(recipe("credential").replace("/etc/tessera", str(Path.cwd())))
    node = Node("credential")
    node.create("--key-wrap credential.toml")
    Path("wrap.cred").unlink()
    fails(node.server, "wrap failed (exit status: 1)")
    # What systemd does for LoadCredentialEncrypted=.
    Path("credentials").mkdir()
    Path("credentials/wrap").write_text(secret)
    node.start(CREDENTIALS_DIRECTORY=str(Path.cwd() / "credentials"))
    User(node).log_in(node)
    assert node.admin("config security-module")["module"] == "command"
    print("systemd-creds: passed")


def check_vault():
    def vault(command):
        return subprocess.run(["vault", *command.split()], capture_output=True, check=False).returncode == 0

    require("vault")
    os.environ.update(VAULT_ADDR="http://127.0.0.1:8200", VAULT_TOKEN="test")
    subprocess.Popen("vault server -dev -dev-root-token-id=test -log-level=error".split(), stdout=subprocess.DEVNULL)
    wait_for("Vault", lambda: vault("secrets enable transit"))
    assert vault("write -f transit/keys/tessera")
    node = Node("vault")
    node.create()
    node.start()
    user = User(node)
    node.convert(recipe("vault").replace("/usr/bin/vault", shutil.which("vault")), "command")
    node.edit_keys("add")
    node.wait_for_keys([1, 2])
    node.admin("key rotate")
    node.stop()
    node.start()
    assert vault("operator seal")
    user.log_in(node)
    node.stop()
    fails(node.server, "Vault is sealed")
    print("Vault: passed")


def main():
    if os.getpid() != 1:
        require("cc", "ip", "oathtool", "openssl", "strace", "unshare")
        unshare = ["unshare", "--net", "--pid", "--mount-proc", "--kill-child", sys.executable, HERE / "hsm.py"]
        with tempfile.TemporaryDirectory(prefix="tessera-hsm-") as directory:
            environment = {"PATH": os.environ["PATH"], "HOME": directory, "TMPDIR": directory}
            command = [*unshare, PROGRAM, *sys.argv[2:]]
            sys.exit(subprocess.run(command, cwd=directory, env=environment, stdin=subprocess.DEVNULL, check=False).returncode)
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    os.environ.update(TESSERA_USER="admin", TESSERA_PASSWORD=PASSWORD, TESSERA_HTTP_DRAIN_SECONDS="0")
    # Requests must not time out on a slow machine.
    os.environ.update(TESSERA_CLUSTER_COMMIT_TIMEOUT_MS="60000", TESSERA_CONNECT_RETRY="60")
    Path("password").write_text(PASSWORD)
    try:
        for check in [check_vault] if sys.argv[2:] == ["vault"] else [check_softhsm, check_systemd_credential]:
            check()
    except BaseException:
        for log in filter(Path.is_file, sorted(Path().glob("*/log"))):
            print(f"--- {log}\n{log.read_text()[-1500:]}", file=sys.stderr)
        raise


if __name__ == "__main__":
    main()
