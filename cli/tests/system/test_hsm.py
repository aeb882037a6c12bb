"""Wrapped cluster keys, with SoftHSM and the recipes of docs/reference/key-wrapping.md.

strace records everything that Tessera writes, so the search for unwrapped keys also covers deleted files.
"""

import base64
import contextlib
import itertools
import json
import os
import re
import shlex
import shutil
import signal
from pathlib import Path
from unittest.mock import patch

import pytest
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from harness.cluster import ADMIN, PASSWORD, Node
from harness.manual import block
from harness.otp import SEED, hotps
from harness.paths import PROGRAM
from harness.process import Process, attempt, output_of, require, run
from harness.softhsm import MODULE, PIN, Token
from harness.wait import TIMEOUT, wait_for

PROXY = Path(__file__).with_name("hsm") / "proxy.c"
TRACE = "strace -D -f -qq --seccomp-bpf -e trace=write,writev,pwrite64,pwritev,execve -y -xx -s 1000000".split()
TRACES, PORTS = itertools.count(), itertools.count(8000)
# The nodes of the current case.
NODES = []


def strace():
    return [*TRACE, "-o", f"{next(TRACES)}.trace"]


def traced(arguments):
    done = attempt(*strace(), PROGRAM, *shlex.split(arguments), timeout=TIMEOUT)
    with Path("output").open("a") as log:
        log.write(done.stdout + done.stderr)
    return done


def tessera(arguments):
    return output_of(traced(arguments))


def fails(arguments, message):
    done = traced(arguments)
    output = done.stdout + done.stderr
    assert done.returncode in (1, 2) and message in output and PIN not in output, f"{arguments}: {output}"


def recipe(name):
    return block("reference/key-wrapping.md", name)


class TracedNode(Node):
    """A node that `tessera setup` creates."""

    def __init__(self, name):
        self.port, self.key = next(PORTS), Path(name, "cluster.key")
        super().__init__(Path(name), f"https://127.0.0.1:{self.port}", Path(name, "ca.pem"))
        NODES.append(self)
        self.machine = f"--dir {name} --host 127.0.0.1 --http-port {self.port} --cluster-port {next(PORTS)} --no-radius"
        self.connection = f"--url {self.url} --ca {self.ca} --timeout 90"
        self.server = f"server --config {self.config}"

    def create(self, options=""):
        """Returns the commands that join two more nodes."""
        reply = json.loads(tessera(f"setup {self.machine} --admin-password-file password --json {options}"))
        return [f"setup join 127.0.0.1:{self.port} --token {entry['token']}" for entry in reply["tokens"]]

    def start(self, **environment):
        super().start(*strace(), **os.environ, **environment)

    def stop(self):
        super().stop(signal.SIGTERM)

    def admin(self, command):
        return json.loads(tessera(f"{command} {self.connection} --json"))

    def key_findings(self):
        findings = json.loads(traced(f"doctor {self.connection} --json").stdout)["findings"]
        return {finding["code"]: finding["names"] for finding in findings if finding["code"].startswith("key_file")}

    def edit_keys(self, command, argument=""):
        tessera(f"key {command} {self.key} {argument} --config {self.config}")

    def wait_for_keys(self, ids):
        wait_for(f"keys {ids}", lambda: all(node["keys"] == ids for node in self.admin("key status")["nodes"]))

    def convert(self, settings, method):
        """Wraps the key file of a running node."""
        self.config.write_text(self.config.read_text() + settings)
        self.edit_keys("wrap")
        wait_for("the conversion", lambda: self.admin("config security-module") == {"module": method, "ready": True})


class User:
    def __init__(self, node):
        node.admin("app add plugins --type linotp --address 127.0.0.0/8")
        node.admin(f"token init --type hmac --serial T1 --otpkey {SEED} --pin 1234")
        self.otps = hotps(SEED)

    def log_in(self, *nodes):
        for node in nodes:
            tessera(f"token check --serial T1 1234{next(self.otps)} {node.connection}")


def calls(name):
    """Returns the IDs of the processes that made this call to the proxy module."""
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


def unwrap(token, key_file):
    """Returns a key file's data key and cluster keys, without using Tessera."""
    pattern = r"^(tessera-wrapped.*)data-key (\S+)\ncontent (\S+)"
    header, *parts = re.search(pattern, key_file.read_text(), re.MULTILINE | re.DOTALL).groups()
    wrapped, content = map(base64.b64decode, parts)
    data_key = token.tool(f"--decrypt --id 01 --mechanism AES-CBC --iv {wrapped[:16].hex()}", wrapped[16:])
    text = AESGCM(data_key).decrypt(content[:12], content[12:], header.encode()).decode()
    return data_key, [bytes.fromhex(key) for key in re.findall(r"^key \d+ (\w+)$", text, re.MULTILINE)]


def kill_nodes():
    while NODES:
        NODES.pop().kill()


def check_leaks(token, *key_files, count=1):
    """Kills the nodes, searches for the PIN and for all keys, and returns the `count` cluster keys."""
    kill_nodes()
    unwrapped = [unwrap(token, Path(path)) for path in [*key_files, *Path().glob("*/cluster.key")]]
    keys = {key for _, keys in unwrapped for key in keys}
    assert len(keys) == count
    assert leaks(keys | {data_key for data_key, _ in unwrapped}) == []
    assert leaks([PIN.encode()]) == [Path("softhsm/pin")]
    return keys


@pytest.fixture(autouse=True)
def working_directory(tmp_path):
    """Keeps all files of a case where `leaks` searches."""
    require("strace")
    environment = {"PATH": os.environ["PATH"], "HOME": str(tmp_path), "TMPDIR": str(tmp_path)}
    environment.update(
        TESSERA_USER=ADMIN, TESSERA_PASSWORD=PASSWORD, TESSERA_HTTP_DRAIN_SECONDS="0", TESSERA_CONNECT_RETRY="60"
    )
    with contextlib.chdir(tmp_path), patch.dict(os.environ, environment, clear=True):
        Path("password").write_text(PASSWORD)
        tessera("backup new-key backup.key")
        yield
        kill_nodes()


@pytest.fixture
def token():
    """A SoftHSM token, which `hsm.toml` reaches through the proxy module."""
    require("cc")
    token = Token(Path.cwd() / "softhsm")
    os.environ.update(token.environment)
    defines = [f'-DDIRECTORY="{Path.cwd()}"', f'-DMODULE="{MODULE}"']
    run("cc", "-shared", "-fPIC", "-Wall", "-Werror", *defines, PROXY, "-o", "proxy.so")
    Path("hsm.toml").write_text(token.settings(module="proxy.so") + "timeout_seconds = 120\n")
    return token


@pytest.fixture
def nodes(token):
    first, *others = nodes = [TracedNode(f"node{number}") for number in (1, 2, 3)]
    joins = first.create("--key-wrap hsm.toml")
    first.start()
    for node, join in zip(others, joins, strict=True):
        tessera(f"{join} {node.machine} --key-wrap hsm.toml")
        node.start()
        assert node.key.read_text() == first.key.read_text()
    wait_for("three voters", lambda: "3 of 3 voters" in tessera(f"cluster status {first.connection}"))
    return nodes


@pytest.mark.deploy
def test_search_finds_a_key_that_was_on_disk_briefly(token):
    TracedNode("node").create("--key-wrap hsm.toml")
    keys = check_leaks(token)
    tessera("key unwrap node/cluster.key plain.key --config hsm.toml")
    Path("plain.key").unlink()
    assert [path.suffix for path in leaks(keys)] == [".trace"]


@pytest.mark.deploy
def test_joining_needs_the_wrapping_key(token):
    first, second = TracedNode("node1"), TracedNode("node2")
    join, _ = first.create("--key-wrap hsm.toml")
    first.start()
    assert first.admin("config security-module") == {"module": "pkcs11", "ready": True}
    assert re.search(r"core file size +0 +0", Path(f"/proc/{first.process.pid}/limits").read_text())
    # Neither mistake uses up the setup token.
    Path("typo.toml").write_text(token.settings(key="typo"))
    fails(f"{join} {second.machine}", "--key-wrap")
    fails(f"{join} {second.machine} --key-wrap typo.toml", "no AES key with the label 'typo'")
    tessera(f"{join} {second.machine} --key-wrap hsm.toml")
    second.start()
    check_leaks(token)


@pytest.mark.deploy
def test_running_nodes_survive_an_outage_of_the_hsm(token, nodes):
    first, second, third = nodes
    user = User(first)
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
    Path("read-write").touch()
    third.start()
    user.log_in(third)
    check_leaks(token)


@pytest.mark.deploy
def test_failed_starts_name_the_cause_and_do_not_lock_the_token(token):
    node = TracedNode("node")
    node.create("--key-wrap hsm.toml")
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
    node.start()
    check_leaks(token)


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
    node = TracedNode(name)
    node.create("--key-wrap hsm.toml")
    node.key.unlink()
    shutil.rmtree(node.directory / "data")
    tessera(f"backup restore {backup} --advance-counters 0 --backup-key backup.key --config {node.config}")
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
    kill_nodes()
    restored = TracedNode("restored")
    command = f"setup restore full.backup --backup-key backup.key --advance-counters 0 {restored.machine}"
    fails(command, "--key-wrap")
    tessera(f"{command} --key-wrap {first.config}")
    assert restored.key.read_text() == first.key.read_text()
    restored.start()
    user.log_in(restored)
    restored.stop()


@pytest.mark.deploy
def test_rotated_key_is_backed_up_and_restored_without_leaking(token, nodes):
    shutil.copy(nodes[0].key, "first.key")
    user = User(nodes[0])
    check_rotation(nodes, user)
    check_backup(nodes, user)
    check_leaks(token, "first.key", "next.key", count=2)


@pytest.mark.deploy
def test_plain_key_is_wrapped_and_moved_to_another_wrapping_key(token):
    first, second = TracedNode("plain1"), TracedNode("plain2")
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


@pytest.mark.deploy
def test_systemd_credential_wraps_the_key():
    require("systemd-creds", "openssl")
    os.environ["SYSTEMD_CREDENTIAL_SECRET"] = str(Path.cwd() / "host-secret")
    secret = os.urandom(32).hex()
    encrypt = "systemd-creds encrypt --with-key=host --name=wrap - wrap.cred"
    run(*encrypt.split(), input=secret)
    Path("wrap").write_text(recipe("credential-script").replace("/etc/tessera", str(Path.cwd())))
    Path("wrap").chmod(0o755)
    Path("credential.toml").write_text(recipe("credential").replace("/etc/tessera", str(Path.cwd())))
    node = TracedNode("credential")
    node.create("--key-wrap credential.toml")
    Path("wrap.cred").unlink()
    fails(node.server, "wrap failed (exit status: 1)")
    # What systemd does for LoadCredentialEncrypted=.
    Path("credentials").mkdir()
    Path("credentials/wrap").write_text(secret)
    node.start(CREDENTIALS_DIRECTORY=str(Path.cwd() / "credentials"))
    User(node).log_in(node)
    assert node.admin("config security-module")["module"] == "command"


@pytest.fixture
def vault():
    """Starts Vault. Yields a function that runs a command and returns True on success."""
    require("vault")
    os.environ.update(VAULT_ADDR="http://127.0.0.1:8200", VAULT_TOKEN="test")
    with Process(*"vault server -dev -dev-root-token-id=test -log-level=error".split(), log=Path("vault.log")):
        yield lambda command: attempt("vault", *command.split()).returncode == 0


@pytest.mark.soak
def test_vault_wraps_the_key(vault):
    wait_for("Vault", lambda: vault("secrets enable transit"))
    assert vault("write -f transit/keys/tessera")
    node = TracedNode("vault")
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
