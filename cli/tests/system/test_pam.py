"""Tests how the PAM module treats its host and the rest of the stack, as part of `gateways.py`."""

import contextlib
import re
import select
import shlex
import socket
import struct
import subprocess
import threading
from pathlib import Path

from gateway_hosts import ACCEPTED, BROKEN, KEYLESS, LONG_TIMEOUT, NODE, PASSWORD, REFUSED, UNAVAILABLE, SshHost, blocks
from gateway_nodes import PIN, RADIUS, Nodes
from package import run
from tools import TIMEOUT, wait_for

FIRST_PROMPT, CHALLENGE_PROMPT = "Your OTP: ", "Please enter your otp value: "
ACCEPTING_BODY = b'{"result": {"status": true, "value": true}}'


def unusual_hosts(nodes, host):
    run("cc", "-Wall", "-Werror", "-pthread", Path(__file__).with_name("pam_host.c"), "-lpam", "-o", host.root / "pam_host")
    command, service = ["chroot", host.root, "/pam_host"], host.service(NODE)
    for scenario in ("leaks", "forks", "reused-descriptors", "closed-stdio", "signals"):
        run(*command, scenario, service, "olga", PIN, nodes.otp("olga"), PIN, nodes.otp("olga"), timeout=TIMEOUT)
    for scenario in ("threads", "cancellation", "descriptor-limit"):
        run(*command, scenario, service, "nina", PIN, timeout=TIMEOUT)


@contextlib.contextmanager
def fake_node(handle):
    """Yields a port on the first node's address, and passes its first connection to `handle`."""

    def serve():
        with listener:
            connections.append(listener.accept()[0])
        with contextlib.suppress(OSError, ValueError):
            handle(connections[0])

    listener, connections = socket.create_server(("otp1.example.com", 0)), []
    threading.Thread(target=serve, daemon=True).start()
    yield listener.getsockname()[1]
    assert connections, "the module never connected"
    connections[0].close()


def reset(connection):
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    connection.close()


def node_lost_during_prompt(nodes, host):
    """pamtester does not ignore SIGPIPE, so a write to the broken connection would kill it."""
    (crash, crash_signal), crashed = socket.socketpair(), threading.Event()

    def relay(module):
        with contextlib.suppress(OSError), socket.create_connection(("otp1.example.com", 7480)) as node:
            peers = {module: node, node: module}
            while (ready := select.select([crash_signal, *peers], [], [])[0][0]) in peers and (data := ready.recv(65536)):
                peers[ready].sendall(data)
            # After a FIN and a reset, the very first write raises SIGPIPE.
            module.shutdown(socket.SHUT_WR)
        reset(module)
        crashed.set()

    with fake_node(relay) as port:
        service = host.service(f"url=https://otp1.example.com:{port} {NODE}")
        command = ["chroot", host.root, "timeout", str(TIMEOUT), "pamtester", service, "olga", "authenticate"]
        with subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
        ) as login:
            print(PIN, file=login.stdin, flush=True)
            assert login.stderr.read(len(FIRST_PROMPT + CHALLENGE_PROMPT)) == FIRST_PROMPT + CHALLENGE_PROMPT
            crash.close()
            assert crashed.wait(TIMEOUT)
            output = login.communicate(nodes.otp("olga") + "\n")
        assert login.returncode == 0, (login.returncode, output)


def replying(response):
    def handle(connection):
        connection.recv(65536)
        connection.sendall(response)
        connection.shutdown(socket.SHUT_WR)

    return handle


def faulty_nodes(nodes, host):
    truncated = replying(b"HTTP/1.1 200 OK\r\nContent-Length: 999\r\n\r\n" + ACCEPTING_BODY)
    for scheme, fault in [
        ("https", reset),
        ("https", replying(b"not TLS")),
        ("http", reset),
        ("http", truncated),
        ("http", replying(b"HTTP/1.1 502 Bad Gateway\r\n\r\n")),
        ("http", lambda _: None),
    ]:
        with fake_node(fault) as port:
            assert host.pam(f"url={scheme}://otp1.example.com:{port} {NODE}", "olga", nodes.password_of("olga")) == ACCEPTED
    chunks = b"%x\r\n%s\r\n0\r\n\r\n" % (len(ACCEPTING_BODY), ACCEPTING_BODY)
    for handle, expected in [
        (replying(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + chunks), ACCEPTED),
        (replying(b"HTTP/1.0 200 OK\r\n\r\n" + ACCEPTING_BODY + b" " * 1_000_000), ACCEPTED),
        (replying(b"HTTP/1.1 500 Error\r\n\r\n" + ACCEPTING_BODY), REFUSED),
        (replying(b"HTTP/1.1 200 OK\r\n\r\n<html>"), REFUSED),
        (truncated, UNAVAILABLE),
    ]:
        with fake_node(handle) as port:
            assert host.pam(f"url=http://otp1.example.com:{port} {LONG_TIMEOUT}", "olga", "any") == expected


def standard_options(nodes, host):
    def after_pam_unix(options, *typed):
        return host.pam(f"{NODE} {options}", "olga", "\n".join(typed), before="auth optional pam_unix.so nodelay\n")

    for options in ("try_first_pass", "no_warn use_authtok expose_account nullok nodelay audit quiet authtok_type=OTP"):
        assert host.pam(f"{NODE} {options}", "olga", "") == REFUSED
        assert host.pam(f"{NODE} {options}", "olga", nodes.password_of("olga")) == ACCEPTED
    assert after_pam_unix("try_first_pass", nodes.password_of("olga")) == ACCEPTED
    assert after_pam_unix("try_first_pass", PIN, nodes.otp("olga")) == ACCEPTED
    assert after_pam_unix("try_first_pass", PASSWORD, PASSWORD) == REFUSED
    assert nodes.failures("olga") == 1, "a repeated password counts once"
    assert after_pam_unix("try_first_pass", PIN, "", nodes.password_of("olga")) == REFUSED, "a failed challenge is final"
    assert after_pam_unix("try_first_pass", PASSWORD, nodes.password_of("ghost")) == REFUSED
    then_pam_unix = "try_first_pass\nauth required pam_unix.so use_first_pass nodelay"
    assert after_pam_unix(then_pam_unix, PASSWORD, nodes.password_of("olga")) == ACCEPTED
    right = nodes.password_of("olga")
    assert after_pam_unix(f"tokenlength={len(right.encode())} {then_pam_unix}", PASSWORD + right) == ACCEPTED
    other_realm = f"auth sufficient pam_tessera.so {NODE} realm=elsewhere forward_pass\n"
    assert host.pam(f"{NODE} try_first_pass", "olga", nodes.password_of("olga"), before=other_realm) == ACCEPTED


def empty_passwords(nodes, host):
    nodes.tessera("token", "init", "--type", "spass", "--serial", "paul", "--owner", "paul", "--pin", "")
    for options in (NODE, f"{NODE} try_first_pass nullok", f"{NODE} use_first_pass tokenlength=0"):
        assert host.pam(options, "paul", "") == ACCEPTED
        assert host.pam(options, "paul", "", operation="authenticate(PAM_DISALLOW_NULL_AUTHTOK)") == REFUSED
    assert host.ssh("paul", "") == (False, [FIRST_PROMPT])
    nodes.tessera("token", "set-pin", "olga", "")
    assert host.ssh("olga", "", "") == (False, [FIRST_PROMPT, CHALLENGE_PROMPT])
    assert host.ssh("olga", "", nodes.otp("olga"))[0], "an empty PIN may still trigger a challenge"
    nodes.tessera("token", "set-pin", "olga", PIN)


def dummy_passwords(nodes, host):
    """Ghost has a token but no account on the host. Olga has both, but is in this sshd's `DenyUsers`."""

    def assert_not_counted(user, *answers):
        logged = host.log().count("dummy password")
        succeeded, prompts = host.ssh(user, *answers, port=KEYLESS)
        assert (succeeded, len(prompts), nodes.failures(user)) == (False, len(answers), 0), (user, answers, prompts)
        wait_for("the log line", lambda: host.log().count("dummy password") > logged)

    host.service(NODE, name="keyless")
    for length in (1, 6, 13, 14, 600):
        assert_not_counted("ghost", "1" * length)
    assert_not_counted("olga", nodes.password_of("olga"))
    assert host.ssh("alice", nodes.password_of("alice"), port=KEYLESS)[0]
    nodes.tessera("token", "set-pin", "ghost", "")
    assert_not_counted("ghost", "", "123456")
    nodes.tessera("token", "set-pin", "ghost", PIN)
    host.service(f"{NODE} use_first_pass tokenlength=6,8", name="keyless")
    assert_not_counted("ghost", PASSWORD + "123456")
    host.service(f"{NODE} try_first_pass", before="auth optional pam_unix.so nodelay\n", name="keyless")
    assert_not_counted("ghost", PASSWORD, "123456")


def application_keys(nodes: Nodes, host: SshHost) -> None:
    """Follows `docs/guides/ssh.md`, but without a group, because the users come from a passwd file."""
    (command,) = re.findall(r"tessera (app add ssh .*) >", "".join(blocks("ssh.md", "sh")))
    key_file, options = host.root / "etc/security/tessera.key", f"{NODE} key_file=/etc/security/tessera.key"
    assert host.pam(options, "alice", nodes.password_of("alice")) == BROKEN
    for content in ("\n", "two\nlines\n"):
        key_file.write_text(content)
        assert host.pam(options, "alice", nodes.password_of("alice")) == BROKEN
    old_key = nodes.tessera(*command.replace("--group admins", "").split())
    key_file.write_text(old_key)
    (rule,) = blocks("ssh.md", "pam")
    (host.root / "etc/pam.d/keyless").write_text(rule.replace("key_file=", f"{LONG_TIMEOUT} key_file="))
    assert host.ssh("alice", nodes.otp("alice"), port=KEYLESS) == (True, [FIRST_PROMPT])
    new_key = nodes.tessera("app", "key", "add", "ssh")
    assert host.ssh("alice", "", nodes.otp("alice"), port=KEYLESS) == (True, [FIRST_PROMPT, CHALLENGE_PROMPT])
    nodes.tessera("app", "key", "revoke", "ssh")
    for typed in (nodes.otp("boss"), nodes.password_of("boss")):
        assert host.ssh("boss", typed, PASSWORD, port=KEYLESS) == (False, [FIRST_PROMPT]), "a revoked key is no outage"
    key_file.write_text(new_key)
    assert host.pam(options, "boss", nodes.otp("boss")) == ACCEPTED
    assert old_key.strip() not in host.log()


def pam_radius(nodes, host):
    """Follows "Through RADIUS" in `docs/guides/ssh.md`, with this test's addresses."""
    source, (address, port) = "127.0.0.30", RADIUS[0]
    (command,) = (block for block in blocks("ssh.md", "sh") if block.startswith("tessera app add shell"))
    secret = nodes.tessera(*shlex.split(command.replace("192.0.2.30", source))[1:]).strip()
    (host.root / "etc/pam_radius_auth.conf").write_text(f"{address}:{port} {secret} 60 {source}\n")
    (host.root / "etc/pam.d/keyless").write_text("auth required pam_radius_auth.so\n")
    right = nodes.password_of("alice")
    assert host.ssh("alice", right, port=KEYLESS)[0]
    for wrong in ([right], [PIN, ""], [PIN, nodes.otp("olga")]):
        assert not host.ssh("alice", *wrong, port=KEYLESS)[0], wrong
    assert host.ssh("alice", PIN, nodes.otp("alice"), port=KEYLESS)[0]
    assert not host.ssh("ghost", nodes.password_of("ghost"), port=KEYLESS)[0]
    assert nodes.failures("ghost") == 0, "the cluster must not count sshd's dummy password either"


PAM_TESTS = [
    unusual_hosts,
    node_lost_during_prompt,
    faulty_nodes,
    standard_options,
    empty_passwords,
    dummy_passwords,
    application_keys,
    pam_radius,
]
