#!/usr/bin/env python3
"""RADIUS clients, sshd, OpenVPN, FreeRADIUS and the plug-ins of others in front of three nodes: gateways.py PROGRAM

Everything runs in a network of its own, on a copy of this system that is thrown away. The module comes from its Debian package
and is set up with the text of `docs/ssh.md`.

Needs what `package.py` needs, OpenSSH, OpenVPN, pamtester, oathtool, eapol_test, FreeRADIUS with its module `rest`, and
Python's `cryptography`.
"""

import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from gateway_hosts import LONG_TIMEOUT, PASSWORD, STRICT, Radius, SshHost
from gateway_nodes import PIN, Nodes, Phone, together
from gateway_packets import ACCEPT
from gateway_plugins import linotpadm, privacyidea
from gateway_radius import Direct, openvpn
from package import REPOSITORY, check_lint, run, throw_away
from pods import PATIENCE, wait_for
from tools import require

UNAVAILABLE = "Authentication service cannot retrieve authentication info"
REFUSED, ACCEPTED, BROKEN = "Authentication failure", "successfully authenticated", "Error in service module"
NODE = f"url=https://otp1.example.com:7480 CA_file=/etc/ssl/tessera/ca.pem {LONG_TIMEOUT}"


def codes(nodes, host):
    right = PIN + nodes.otp("alice")
    assert host.ssh("alice", right) == (True, ["Your OTP: "])
    assert host.ssh("alice", right) == (False, ["Your OTP: "])
    assert host.ssh("alice", PIN, nodes.otp("alice")) == (True, ["Your OTP: ", "Please enter your otp value: "])
    assert not host.ssh("alice", PIN, "000000")[0]
    for wrong in (PIN + "000000", "", PASSWORD, "x" * 900):
        assert host.ssh("boss", wrong, PASSWORD) == (False, ["Your OTP: "]), "no emergency"
    assert host.ssh("root") == (True, [])


def phones(nodes, host):
    phone = Phone(nodes, "carla")
    assert host.ssh("carla", PIN, lambda prompt: phone.answer_later(0.5, button=prompt.splitlines()[0][-1]))[0]
    is_in, prompts = host.ssh("carla", PIN, lambda _: phone.answer_later(0, declines=True), PASSWORD)
    assert not is_in and len(prompts) == 2, prompts
    # Meanwhile the module has asked a second node, which waits for the same phone.
    nodes.policy("wait", "authentication", "push_wait=60, push_confirmation=plain", "carla")
    phone.answer_later(3)
    assert host.ssh("carla", PIN) == (True, ["Your OTP: "])
    assert host.pam(f"{NODE} timeout=1", "carla", PIN) == REFUSED, "a silent phone is no outage"
    nodes.tessera("policy", "delete", "wait")


def options(nodes, host):
    by_address = "url=https://127.0.1.1:7480/validate/simplecheck"
    for line, wanted in [
        (f"{by_address} CA_path=/etc/ssl/tessera nosslhostnameverify {LONG_TIMEOUT}", ACCEPTED),
        (f"{by_address} CA_path=/etc/ssl/tessera", UNAVAILABLE),
        (f"{by_address} nosslhostnameverify", UNAVAILABLE),
        ("url=https://otp1.example.com:7480", UNAVAILABLE),
        (f"{by_address} nosslcertverify {LONG_TIMEOUT}", ACCEPTED),
        (f"{NODE} realm=elsewhere", REFUSED),
        (f"{NODE} relam=office", BROKEN),
        (f"{NODE} CA_file=/nothing", BROKEN),
    ]:
        assert host.pam(line, "alice", PIN + nodes.otp("alice")) == wanted, line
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
    asked = radius.ask("bob", PIN)
    assert (asked["type"], asked["Reply-Message"]) == ("Access-Challenge", '"Please enter your otp value:"'), asked
    assert radius.ask("bob", nodes.otp("bob"), asked["State"])["type"] == "Access-Accept"
    assert radius.ask("bob", nodes.otp("bob"), asked["State"])["type"] == "Access-Reject"


def outages(nodes, host, radius, direct):
    def logins(should_work):
        host.set_long_timeout(should_work)
        return together(
            lambda: host.ssh("alice", PIN + nodes.otp("alice"), PASSWORD),
            lambda: host.ssh("boss", PIN + nodes.otp("boss"), PASSWORD),
            lambda: host.ssh("dora", nodes.otp("dora"), PASSWORD, port=STRICT),
            lambda: radius.ask("bob", PIN + nodes.otp("bob"), seconds=PATIENCE if should_work else 10).get("type"),
            lambda: direct.is_working(should_work),
        )

    working = [(True, ["Your OTP: "]), (True, ["Your OTP: "]), (True, ["Your OTP: "]), "Access-Accept", True]
    out = [(False, ["Your OTP: "]), (True, ["Your OTP: ", "Password: "]), (False, ["Your OTP: "]), None, False]
    host.run("usermod -aG emergency dora")
    direct.fail_over_quickly()
    for what, node, sent, wanted in [
        ("the leader frozen", 0, signal.SIGSTOP, working),
        ("the leader killed", 0, signal.SIGKILL, working),
        ("two nodes dead", 1, signal.SIGKILL, out),
        ("all nodes dead", 2, signal.SIGKILL, out),
    ]:
        if wanted is working:
            # A new request each time, because the cluster keeps an answer for only a minute.
            lost = direct.request("eva")
            assert (answered := lost.send(0))[0] == ACCEPT
        nodes.processes[node].send_signal(sent)
        found = logins(wanted is working)
        assert found == wanted, (what, found)
        assert wanted is out or lost.send(1) == answered
        print(f"{what}: all answer as they should", flush=True)
        if sent == signal.SIGSTOP:
            nodes.processes[node].send_signal(signal.SIGCONT)
            wait_for(
                "the node to be back",
                lambda: nodes.are_ready() and direct.request("nina", PIN).send(0, seconds=10)[0] == ACCEPT,
            )
            nodes.lead(1)
    assert not host.ssh("boss", "", "wrong")[0]
    host.run("dpkg --purge libpam-tessera")
    assert host.ssh("boss", PASSWORD) == (True, ["Password: "])
    assert host.ssh("alice", PASSWORD) == (False, [])


def story(program, folder, package):
    run("ip", "link", "set", "lo", "up")
    nodes = Nodes(program, folder)
    host = SshHost(throw_away(folder), nodes, package)
    radius, direct = Radius(host), Direct(nodes)
    # The first node is asked most. As a follower it hears of commits before it has applied them.
    nodes.lead(2)
    together(lambda: codes(nodes, host), lambda: phones(nodes, host), lambda: vpn(nodes, radius))
    options(nodes, host)
    print("codes, challenges, phones and options work", flush=True)
    together(direct.codes, direct.phones, direct.strangers, lambda: openvpn(nodes, host))
    print("RADIUS and OpenVPN work", flush=True)
    privacyidea(nodes)
    linotpadm(nodes)
    print("the clients made for others work", flush=True)
    nodes.lead(1)
    outages(nodes, host, radius, direct)
    log = host.log()
    assert 'user "alice": option relam: unknown option' in log and "cluster unavailable" in log, log
    assert PIN not in log and PASSWORD not in log
    for file in [*folder.glob("127.*.log"), *folder.glob("nodes/*/data/**/*")]:
        assert not file.is_file() or direct.secret.encode() not in file.read_bytes(), file


def main():
    program, *inside = (Path(argument).resolve() for argument in sys.argv[1:])
    if inside:
        assert os.getpid() == 1, "the other arguments are for the test itself"
        story(program, *inside)
        return
    require("cargo-deb", "eapol_test", "freeradius", "ip", "lintian", "oathtool", "openssl", "openvpn", "pamtester")
    require("radclient", "ssh", "/usr/sbin/sshd", "unshare")
    run(REPOSITORY / "deploy/debian/build-pam", program.with_name("libpam_tessera.so"), "--fast")
    package = max((REPOSITORY / "target/debian").glob("libpam-tessera_*.deb"), key=lambda path: path.stat().st_mtime)
    # All servers end with the first process.
    alone = ["unshare", "--mount", "--net", "--pid", "--mount-proc", "--kill-child", sys.executable, __file__]
    with tempfile.TemporaryDirectory(prefix="tessera-gateways-") as folder:
        told, _ = together(lambda: subprocess.run([*alone, program, folder, package], check=False), lambda: check_lint(package))
    # No second traceback: the last lines of the output name the cause.
    sys.exit(told.returncode)


if __name__ == "__main__":
    main()
