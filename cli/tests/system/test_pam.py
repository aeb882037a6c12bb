"""Tests the PAM module against three nodes: in sshd and OpenVPN, in unusual hosts, and with other modules."""

import contextlib
import re
import select
import shlex
import socket
import struct
import subprocess
import threading
from pathlib import Path

import pytest

from gateways.hosts import ACCEPTED, BROKEN, KEYLESS, LONG_TIMEOUT, NODE, PASSWORD, REFUSED, UNAVAILABLE, SshHost
from gateways.office import PIN, Office, Phone
from gateways.packets import RADIUS
from harness.manual import blocks
from harness.process import Process, require, run
from harness.wait import TIMEOUT, wait_for

pytestmark = pytest.mark.deploy

FIRST_PROMPT, CHALLENGE_PROMPT = "Your OTP: ", "Please enter your otp value: "
ACCEPTING_BODY = b'{"result": {"status": true, "value": true}}'
TRUNCATED = b"HTTP/1.1 200 OK\r\nContent-Length: 999\r\n\r\n" + ACCEPTING_BODY


@pytest.fixture(scope="module")
def office(new_cluster):
    return Office(new_cluster, token_owners=["alice", "boss", "dora", "ghost", "hugo", "olga"])


@pytest.fixture(scope="module")
def host(office, pam_package):
    host = SshHost(office, pam_package)
    yield host
    host.check_log()


def test_ssh_accepts_an_otp_once(office, host):
    right = PIN + office.otp("alice")
    assert host.ssh("alice", right) == (True, ["Your OTP: "])
    assert host.ssh("alice", right) == (False, ["Your OTP: "])


def test_ssh_relays_a_challenge(office, host):
    assert host.ssh("alice", PIN, office.otp("alice")) == (True, ["Your OTP: ", "Please enter your otp value: "])
    assert not host.ssh("alice", PIN, "000000")[0]


def test_a_rejection_is_no_emergency(host):
    for wrong in (PIN + "000000", "", PASSWORD, "x" * 900):
        assert host.ssh("boss", wrong, PASSWORD) == (False, ["Your OTP: "]), "the emergency rule must not apply"


def test_an_exempt_user_needs_only_a_key(host):
    assert host.ssh("root") == (True, [])


def test_ssh_waits_for_a_push(office, host):
    phone = Phone(office, "carla")
    assert host.ssh("carla", PIN, lambda prompt: phone.answer_later(0.5, button=prompt.splitlines()[0][-1]))[0]
    succeeded, prompts = host.ssh("carla", PIN, lambda _: phone.answer_later(0, declines=True), PASSWORD)
    assert not succeeded and len(prompts) == 2, prompts
    # During the delay, the module also tries a second node, which waits for the same confirmation.
    office.policy("wait", "authentication", "push_wait=60, push_confirmation=plain", "carla")
    phone.answer_later(3)
    assert host.ssh("carla", PIN) == (True, ["Your OTP: "])
    assert host.pam(f"{NODE} timeout=1", "carla", PIN) == REFUSED, "an unanswered push is not an outage"
    office.tessera("policy", "delete", "wait")


def test_connection_options(office, host):
    by_address = "url=https://127.0.1.1:7480/validate/simplecheck"
    for line, expected in [
        (f"{by_address} CA_path=/etc/ssl/tessera nosslhostnameverify {LONG_TIMEOUT}", ACCEPTED),
        (f"{by_address} CA_path=/etc/ssl/tessera", UNAVAILABLE),
        (f"{by_address} nosslhostnameverify", UNAVAILABLE),
        ("url=https://otp1.example.com:7480", UNAVAILABLE),
        (f"{by_address} nosslcertverify {LONG_TIMEOUT}", ACCEPTED),
        (f"{NODE} realm=elsewhere", REFUSED),
        (f"{NODE} relam=office", BROKEN),
        (f"{NODE} CA_file=/nothing", BROKEN),
    ]:
        assert host.pam(line, "alice", PIN + office.otp("alice")) == expected, line
    wait_for("the log line", lambda: 'user "alice": option relam: unknown option' in host.log())


def test_a_latin_1_password_is_accepted(office, host):
    assert host.pam(NODE, "alice", PIN + office.otp("alice"), encoding="latin-1") == ACCEPTED


def test_tokenlength_leaves_the_password_to_the_next_module(office, host):
    office.tessera("token", "set-pin", "dora", "")
    stacked = f"{NODE} use_first_pass tokenlength=8,6\nauth required pam_unix.so use_first_pass nodelay"
    assert host.pam(stacked, "dora", PASSWORD + office.otp("dora")) == ACCEPTED
    assert host.pam(stacked, "dora", "wrong" + office.otp("dora")) == REFUSED
    assert host.pam(stacked, "dora", PASSWORD + "000000") == REFUSED


def test_the_module_does_not_disturb_its_host(office, host):
    require("cc")
    run(
        "cc",
        "-Wall",
        "-Werror",
        "-pthread",
        Path(__file__).parent / "gateways/pam_host.c",
        "-lpam",
        "-o",
        host.root / "pam_host",
    )
    command, service = ["chroot", host.root, "/pam_host"], host.service(NODE)
    for scenario in ("leaks", "forks", "reused-descriptors", "closed-stdio", "signals"):
        run(*command, scenario, service, "olga", PIN, office.otp("olga"), PIN, office.otp("olga"), timeout=TIMEOUT)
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


def test_a_node_may_be_lost_during_the_prompt(office, host):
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
            output = login.communicate(office.otp("olga") + "\n")
        assert login.returncode == 0, (login.returncode, output)


def replying(response):
    def handle(connection):
        connection.recv(65536)
        connection.sendall(response)
        connection.shutdown(socket.SHUT_WR)

    return handle


def test_a_faulty_node_is_skipped(office, host):
    for scheme, fault in [
        ("https", reset),
        ("https", replying(b"not TLS")),
        ("http", reset),
        ("http", replying(TRUNCATED)),
        ("http", replying(b"HTTP/1.1 502 Bad Gateway\r\n\r\n")),
        ("http", lambda _: None),
    ]:
        with fake_node(fault) as port:
            assert host.pam(f"url={scheme}://otp1.example.com:{port} {NODE}", "olga", office.password_of("olga")) == ACCEPTED


def test_a_busy_node_is_skipped_and_is_no_outage(office, host):
    for scheme, busy in [
        ("http", replying(b"HTTP/1.1 429 Too Many Requests\r\nTessera-Error-Cause: hashing\r\n\r\n")),
        # The alert `user_canceled` of RFC 8446, section 6.
        ("https", replying(bytes.fromhex("15 0303 0002 02 5a"))),
    ]:
        with fake_node(busy) as port:
            assert host.pam(f"url={scheme}://otp1.example.com:{port} {NODE}", "olga", office.password_of("olga")) == ACCEPTED
        # After its first reply, the node is too busy even for a health check.
        with fake_node(busy) as port:
            assert host.pam(f"url={scheme}://otp1.example.com:{port} {LONG_TIMEOUT}", "olga", "any") == REFUSED


def test_only_a_complete_successful_response_accepts(host):
    chunks = b"%x\r\n%s\r\n0\r\n\r\n" % (len(ACCEPTING_BODY), ACCEPTING_BODY)
    for handle, expected in [
        (replying(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + chunks), ACCEPTED),
        (replying(b"HTTP/1.0 200 OK\r\n\r\n" + ACCEPTING_BODY + b" " * 1_000_000), ACCEPTED),
        (replying(b"HTTP/1.1 500 Error\r\n\r\n" + ACCEPTING_BODY), REFUSED),
        (replying(b"HTTP/1.1 200 OK\r\n\r\n<html>"), REFUSED),
        (replying(TRUNCATED), UNAVAILABLE),
    ]:
        with fake_node(handle) as port:
            assert host.pam(f"url=http://otp1.example.com:{port} {LONG_TIMEOUT}", "olga", "any") == expected


def test_standard_options_are_understood(office, host):
    for options in ("try_first_pass", "no_warn use_authtok expose_account nullok nodelay audit quiet authtok_type=OTP"):
        assert host.pam(f"{NODE} {options}", "olga", "") == REFUSED
        assert host.pam(f"{NODE} {options}", "olga", office.password_of("olga")) == ACCEPTED


def test_try_first_pass_falls_back_to_a_prompt(office, host):
    def after_pam_unix(options, *typed):
        return host.pam(f"{NODE} {options}", "olga", "\n".join(typed), before="auth optional pam_unix.so nodelay\n")

    assert after_pam_unix("try_first_pass", office.password_of("olga")) == ACCEPTED
    assert after_pam_unix("try_first_pass", PIN, office.otp("olga")) == ACCEPTED
    assert after_pam_unix("try_first_pass", PASSWORD, PASSWORD) == REFUSED
    assert office.failures("olga") == 1, "a repeated password counts once"
    assert after_pam_unix("try_first_pass", PIN, "", office.password_of("olga")) == REFUSED, "a failed challenge is final"
    assert after_pam_unix("try_first_pass", PASSWORD, office.password_of("ghost")) == REFUSED
    then_pam_unix = "try_first_pass\nauth required pam_unix.so use_first_pass nodelay"
    assert after_pam_unix(then_pam_unix, PASSWORD, office.password_of("olga")) == ACCEPTED
    right = office.password_of("olga")
    assert after_pam_unix(f"tokenlength={len(right.encode())} {then_pam_unix}", PASSWORD + right) == ACCEPTED
    other_realm = f"auth sufficient pam_tessera.so {NODE} realm=elsewhere forward_pass\n"
    assert host.pam(f"{NODE} try_first_pass", "olga", office.password_of("olga"), before=other_realm) == ACCEPTED


def test_empty_passwords_obey_the_host(office, host):
    office.tessera("token", "init", "--type", "spass", "--serial", "paul", "--owner", "paul", "--pin", "")
    for options in (NODE, f"{NODE} try_first_pass nullok", f"{NODE} use_first_pass tokenlength=0"):
        assert host.pam(options, "paul", "") == ACCEPTED
        assert host.pam(options, "paul", "", operation="authenticate(PAM_DISALLOW_NULL_AUTHTOK)") == REFUSED
    assert host.ssh("paul", "") == (False, [FIRST_PROMPT])
    office.tessera("token", "set-pin", "olga", "")
    assert host.ssh("olga", "", "") == (False, [FIRST_PROMPT, CHALLENGE_PROMPT])
    assert host.ssh("olga", "", office.otp("olga"))[0], "an empty PIN may still trigger a challenge"
    office.tessera("token", "set-pin", "olga", PIN)


def test_the_dummy_password_of_sshd_is_not_counted(office, host):
    """Ghost has a token but no account on the host. Olga has both, but is in this sshd's `DenyUsers`."""

    def assert_not_counted(user, *answers):
        logged = host.log().count("dummy password")
        succeeded, prompts = host.ssh(user, *answers, port=KEYLESS)
        assert (succeeded, len(prompts), office.failures(user)) == (False, len(answers), 0), (user, answers, prompts)
        wait_for("the log line", lambda: host.log().count("dummy password") > logged)

    host.service(NODE, name="keyless")
    for length in (1, 6, 13, 14, 600):
        assert_not_counted("ghost", "1" * length)
    assert_not_counted("olga", office.password_of("olga"))
    assert host.ssh("alice", office.password_of("alice"), port=KEYLESS)[0]
    office.tessera("token", "set-pin", "ghost", "")
    assert_not_counted("ghost", "", "123456")
    office.tessera("token", "set-pin", "ghost", PIN)
    host.service(f"{NODE} use_first_pass tokenlength=6,8", name="keyless")
    assert_not_counted("ghost", PASSWORD + "123456")
    host.service(f"{NODE} try_first_pass", before="auth optional pam_unix.so nodelay\n", name="keyless")
    assert_not_counted("ghost", PASSWORD, "123456")


def test_application_keys_can_be_rotated(office, host):
    """Follows `docs/guides/ssh.md`, but without a group, because the users come from a passwd file."""
    (command,) = re.findall(r"tessera (app add ssh .*) >", "".join(blocks("guides/ssh.md", "sh")))
    key_file, options = host.root / "etc/security/tessera.key", f"{NODE} key_file=/etc/security/tessera.key"
    assert host.pam(options, "alice", office.password_of("alice")) == BROKEN
    for content in ("\n", "two\nlines\n"):
        key_file.write_text(content)
        assert host.pam(options, "alice", office.password_of("alice")) == BROKEN
    old_key = office.tessera(*command.replace("--group admins", "").split())
    key_file.write_text(old_key)
    (rule,) = blocks("guides/ssh.md", "pam")
    (host.root / "etc/pam.d/keyless").write_text(rule.replace("key_file=", f"{LONG_TIMEOUT} key_file="))
    assert host.ssh("alice", office.otp("alice"), port=KEYLESS) == (True, [FIRST_PROMPT])
    new_key = office.tessera("app", "key", "add", "ssh")
    assert host.ssh("alice", "", office.otp("alice"), port=KEYLESS) == (True, [FIRST_PROMPT, CHALLENGE_PROMPT])
    office.tessera("app", "key", "revoke", "ssh")
    for typed in (office.otp("boss"), office.password_of("boss")):
        assert host.ssh("boss", typed, PASSWORD, port=KEYLESS) == (False, [FIRST_PROMPT]), "a revoked key is no outage"
    key_file.write_text(new_key)
    assert host.pam(options, "boss", office.otp("boss")) == ACCEPTED
    assert old_key.strip() not in host.log()


def test_ssh_works_through_pam_radius(office, host):
    """Follows "Through RADIUS" in `docs/guides/ssh.md`, with this test's addresses."""
    source, (address, port) = "127.0.0.30", RADIUS[0]
    (command,) = (block for block in blocks("guides/ssh.md", "sh") if block.startswith("tessera app add shell"))
    secret = office.tessera(*shlex.split(command.replace("192.0.2.30", source))[1:]).strip()
    (host.root / "etc/pam_radius_auth.conf").write_text(f"{address}:{port} {secret} 60 {source}\n")
    (host.root / "etc/pam.d/keyless").write_text("auth required pam_radius_auth.so\n")
    right = office.password_of("alice")
    assert host.ssh("alice", right, port=KEYLESS)[0]
    for wrong in ([right], [PIN, ""], [PIN, office.otp("olga")]):
        assert not host.ssh("alice", *wrong, port=KEYLESS)[0], wrong
    assert host.ssh("alice", PIN, office.otp("alice"), port=KEYLESS)[0]
    assert not host.ssh("ghost", office.password_of("ghost"), port=KEYLESS)[0]
    assert office.failures("ghost") == 0, "the cluster must not count sshd's dummy password either"


def test_openvpn_renegotiates_while_the_login_is_cached(office, host):
    """The tunnel renegotiates every two seconds and resends the original OTP each time."""
    require("openvpn")
    (host.root / "prompted").write_text(f"hugo\n{office.password_of('hugo')}\n")
    office.policy("tunnel", "authentication", "auth_cache=8h", "hugo")
    both = f"chroot {host.root} openvpn --dev null --ca /https-ca.pem --cert /https.pem --key /https-key.pem --verb 3 --ping 1"
    (host.root / "etc/pam.d/openvpn").write_text("@include tessera\naccount required pam_permit.so\n")
    server = "--tls-server --dh none --local 127.0.0.1 --plugin openvpn-plugin-auth-pam.so openvpn"
    # The client triggers renegotiation. The server would start before the client has pulled its options, and hang the tunnel.
    client = "--tls-client --pull --reneg-sec 2 --nobind --remote 127.0.0.1 --auth-user-pass /prompted"
    log, client_log = office.directory / "vpn.log", office.directory / "client.log"
    with Process(*f"{both} {server}".split(), log=log), Process(*f"{both} {client}".split(), log=client_log):
        wait_for("three renegotiations", lambda: log.read_text().count("authentication succeeded") > 3)
        output = log.read_text()
        assert "failed" not in output and output.count("Initialization Sequence Completed") == 1, "the tunnel did not stay up"
        office.tessera("policy", "delete", "tunnel")
        wait_for("the code to count as used", lambda: "verification failed" in log.read_text())
