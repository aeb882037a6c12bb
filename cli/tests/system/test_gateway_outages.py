#!/usr/bin/env python3
"""Tests RADIUS clients, sshd, OpenVPN, FreeRADIUS and third-party plug-ins against three nodes: gateways.py PROGRAM

Everything runs in a private network namespace on a disposable overlay of this system. The PAM module is installed from its
Debian package and configured with the snippets in `docs/guides/ssh.md`.

Requires the dependencies of `package.py`, OpenSSH, OpenVPN, pamtester, oathtool, eapol_test, FreeRADIUS with the `rest`
module, libpam-radius-auth, and Python's `cryptography`.
"""

import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from gateway_hosts import ACCEPTED, BROKEN, LONG_TIMEOUT, NODE, PASSWORD, REFUSED, STRICT, UNAVAILABLE, Radius, SshHost
from gateway_nodes import PIN, Nodes, Phone, run_concurrently
from gateway_packets import ACCEPT
from gateway_pam import PAM_TESTS
from gateway_plugins import linotpadm, privacyidea
from gateway_radius import RadiusTests, openvpn
from package import REPOSITORY, check_lint, mount_overlay, run
from tools import TIMEOUT, require, wait_for


def codes(nodes, host):
    right = PIN + nodes.otp("alice")
    assert host.ssh("alice", right) == (True, ["Your OTP: "])
    assert host.ssh("alice", right) == (False, ["Your OTP: "])
    assert host.ssh("alice", PIN, nodes.otp("alice")) == (True, ["Your OTP: ", "Please enter your otp value: "])
    assert not host.ssh("alice", PIN, "000000")[0]
    for wrong in (PIN + "000000", "", PASSWORD, "x" * 900):
        assert host.ssh("boss", wrong, PASSWORD) == (False, ["Your OTP: "]), "the emergency rule must not apply"
    assert host.ssh("root") == (True, [])


def phones(nodes, host):
    phone = Phone(nodes, "carla")
    assert host.ssh("carla", PIN, lambda prompt: phone.answer_later(0.5, button=prompt.splitlines()[0][-1]))[0]
    succeeded, prompts = host.ssh("carla", PIN, lambda _: phone.answer_later(0, declines=True), PASSWORD)
    assert not succeeded and len(prompts) == 2, prompts
    # During the delay, the module also tries a second node, which waits for the same confirmation.
    nodes.policy("wait", "authentication", "push_wait=60, push_confirmation=plain", "carla")
    phone.answer_later(3)
    assert host.ssh("carla", PIN) == (True, ["Your OTP: "])
    assert host.pam(f"{NODE} timeout=1", "carla", PIN) == REFUSED, "an unanswered push is not an outage"
    nodes.tessera("policy", "delete", "wait")


def options(nodes, host):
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
        assert host.pam(line, "alice", PIN + nodes.otp("alice")) == expected, line
    assert host.pam(NODE, "alice", PIN + nodes.otp("alice"), encoding="latin-1") == ACCEPTED
    nodes.tessera("token", "set-pin", "dora", "")
    stacked = f"{NODE} use_first_pass tokenlength=8,6\nauth required pam_unix.so use_first_pass nodelay"
    assert host.pam(stacked, "dora", PASSWORD + nodes.otp("dora")) == ACCEPTED
    assert host.pam(stacked, "dora", "wrong" + nodes.otp("dora")) == REFUSED
    assert host.pam(stacked, "dora", PASSWORD + "000000") == REFUSED


def vpn(nodes, radius):
    right = PIN + nodes.otp("bob")
    assert radius.ask("bob", right)["type"] == "Access-Accept"
    for wrong in (right, PIN + "000000", ":-)", "%{User-Name}"):
        assert radius.ask("bob", wrong)["type"] == "Access-Reject", wrong
    assert radius.ask("eve&user=bob", PIN + nodes.otp("bob"))["type"] == "Access-Reject"
    challenge = radius.ask("bob", PIN)
    assert (challenge["type"], challenge["Reply-Message"]) == ("Access-Challenge", '"Please enter your otp value:"'), challenge
    assert radius.ask("bob", nodes.otp("bob"), challenge["State"])["type"] == "Access-Accept"
    assert radius.ask("bob", nodes.otp("bob"), challenge["State"])["type"] == "Access-Reject"


def outages(nodes, host, radius, direct):
    def logins(should_work):
        host.set_long_timeout(should_work)
        return run_concurrently(
            lambda: host.ssh("alice", PIN + nodes.otp("alice"), PASSWORD),
            lambda: host.ssh("boss", PIN + nodes.otp("boss"), PASSWORD),
            lambda: host.ssh("dora", nodes.otp("dora"), PASSWORD, port=STRICT),
            lambda: radius.ask("bob", PIN + nodes.otp("bob"), seconds=TIMEOUT if should_work else 10).get("type"),
            lambda: direct.is_working(should_work),
        )

    working = [(True, ["Your OTP: "]), (True, ["Your OTP: "]), (True, ["Your OTP: "]), "Access-Accept", True]
    out = [(False, ["Your OTP: "]), (True, ["Your OTP: ", "Password: "]), (False, ["Your OTP: "]), None, False]
    host.run("usermod -aG emergency dora")
    direct.fail_over_quickly()
    for what, node, sent, expected in [
        ("the leader frozen", 0, signal.SIGSTOP, working),
        ("the leader killed", 0, signal.SIGKILL, working),
        ("two nodes dead", 1, signal.SIGKILL, out),
        ("all nodes dead", 2, signal.SIGKILL, out),
    ]:
        if expected is working:
            # Use a new request each time, because the cluster caches a reply for only a minute.
            lost = direct.request("eva")
            assert (answered := lost.send(0))[0] == ACCEPT
        nodes.processes[node].send_signal(sent)
        found = logins(expected is working)
        assert found == expected, (what, found)
        assert expected is out or lost.send(1) == answered
        print(f"{what}: all clients behave as expected", flush=True)
        if sent == signal.SIGSTOP:
            nodes.processes[node].send_signal(signal.SIGCONT)
            wait_for(
                "the node to be back",
                lambda: nodes.are_ready() and direct.request("nina", PIN).send(0, seconds=10)[0] == ACCEPT,
            )
            nodes.make_leader(1)
    assert not host.ssh("boss", "", "wrong")[0]
    host.run("dpkg --purge libpam-tessera")
    assert host.ssh("boss", PASSWORD) == (True, ["Password: "])
    assert host.ssh("alice", PASSWORD) == (False, [])


def scenario(program, directory, package):
    run("ip", "link", "set", "lo", "up")
    nodes = Nodes(program, directory)
    host = SshHost(mount_overlay(directory), nodes, package)
    radius, direct = Radius(host), RadiusTests(nodes)
    # The first node gets most requests. Make it a follower, so that it learns of commits before it has applied them.
    nodes.make_leader(2)
    run_concurrently(lambda: codes(nodes, host), lambda: phones(nodes, host), lambda: vpn(nodes, radius))
    options(nodes, host)
    print("codes, challenges, phones and options work", flush=True)
    for test in PAM_TESTS:
        test(nodes, host)
    print("PAM works in unusual hosts and stacks", flush=True)
    run_concurrently(direct.codes, direct.phones, direct.dropped_packets, lambda: openvpn(nodes, host))
    print("RADIUS and OpenVPN work", flush=True)
    privacyidea(nodes)
    linotpadm(nodes)
    print("privacyIDEA and LinOTP clients work", flush=True)
    nodes.make_leader(1)
    outages(nodes, host, radius, direct)
    log = host.log()
    assert 'user "alice": option relam: unknown option' in log and "cluster unavailable" in log, log
    assert PIN not in log and PASSWORD not in log
    for file in [*directory.glob("127.*.log"), *directory.glob("nodes/*/data/**/*")]:
        assert not file.is_file() or direct.secret.encode() not in file.read_bytes(), file


def main():
    program, *inside = (Path(argument).resolve() for argument in sys.argv[1:])
    if inside:
        assert os.getpid() == 1, "the extra arguments are for internal use"
        scenario(program, *inside)
        return
    require("cargo-deb", "eapol_test", "freeradius", "ip", "lintian", "oathtool", "openssl", "openvpn", "pamtester")
    require("cc", "radclient", "ssh", "/usr/sbin/sshd", "unshare")
    run(REPOSITORY / "deploy/debian/build-pam", program.with_name("libpam_tessera.so"), "--fast")
    package = max((REPOSITORY / "target/debian").glob("libpam-tessera_*.deb"), key=lambda path: path.stat().st_mtime)
    # All servers are killed when PID 1 of the namespace exits.
    unshare = ["unshare", "--mount", "--net", "--pid", "--mount-proc", "--kill-child", sys.executable, __file__]
    with tempfile.TemporaryDirectory(prefix="tessera-gateways-") as directory:
        result, _ = run_concurrently(
            lambda: subprocess.run([*unshare, program, directory, package], check=False), lambda: check_lint(package)
        )
    # Avoid a second traceback, so that the output ends with the cause.
    sys.exit(result.returncode)


if __name__ == "__main__":
    main()
