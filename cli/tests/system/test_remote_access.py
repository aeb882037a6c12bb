#!/usr/bin/env python3
"""Follows the guides for IKEv2 and Remote Desktop Gateway against three nodes: remote_access.py PROGRAM

Everything runs in a private network namespace, and FreeRADIUS on a disposable overlay of this system.
"""

import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import ttls_client
from gateway_hosts import blocks
from gateway_nodes import PIN, RADIUS, Nodes, Phone, run_concurrently
from gateway_packets import ACCEPT, REJECT, radclient, start_freeradius
from package import REPOSITORY, mount_overlay, run
from tools import TIMEOUT, require
from ttls_client import avp
from vpn_site import STAND_INS

GATEWAY, GATEWAY_SECRET, SECRET = "192.0.2.1", "secret-of-the-gateway", "secret-of-the-application"
PROXY_SECRET = "secret-of-freeradius"
USER_NAME, USER_PASSWORD, CLASS, CALLING_STATION_ID, NAS_IDENTIFIER = 1, 2, 25, 31, 32


def run_tessera_commands(nodes, commands, secret):
    for line in re.sub(r"192\.0\.2\.\d+", "127.0.0.1", commands).splitlines():
        options = ["--secret-file=-"] if " app add " in line else []
        nodes.tessera(*shlex.split(line)[1:], *options, input=secret)


class FreeRadius:
    def __init__(self, nodes):
        self.nodes, self.root = nodes, mount_overlay(nodes.directory)
        application, installation = blocks("ikev2.md", "sh")
        run_tessera_commands(nodes, application, PROXY_SECRET)
        shutil.copytree(REPOSITORY / "deploy/freeradius", self.root / "deploy/freeradius")
        shutil.copy(nodes.pem, self.root / "eap.pem")
        shutil.copy(nodes.key, self.root / "eap-key.pem")
        run("chroot", self.root, "bash", "-euc", STAND_INS + installation)
        self.edit("sites-available/tessera-eap", "GATEWAY_SECRET", GATEWAY_SECRET)
        self.edit("mods-config/tessera/home-server", "SECRET", PROXY_SECRET)
        # The test's nodes have different ports, and may be slow.
        for line in ("port = 1812", "response_window = 10"):
            self.edit("mods-config/tessera/home-server", line, "")
        for number, (address, port) in enumerate(RADIUS, 21):
            self.edit("sites-available/tessera-eap", f"192.0.2.{number}", f"{address}\nport = {port}\nresponse_window = 60")
        self.edit("radiusd.conf", "\nmax_request_time = 30", "\nmax_request_time = 120")
        self.edit("radiusd.conf", "\treject_delay = 1", "\treject_delay = 0")
        self.start()

    def edit(self, name, old, new):
        file = self.root / "etc/freeradius/3.0" / name
        assert old in file.read_text(), (name, old)
        file.write_text(file.read_text().replace(old, new, 1))

    def start(self):
        self.process = start_freeradius(["chroot", self.root, "freeradius"], self.nodes.directory / "freeradius.log")

    def eapol_test(self, user, password, *options, outer="anonymous", inner="auth=PAP"):
        lines = ["key_mgmt=WPA-EAP", "eap=TTLS", f'identity="{user}"', f'anonymous_identity="{outer}"', f'phase2="{inner}"']
        lines += [f"password={password.encode().hex()}", f'ca_cert="{self.nodes.ca}"', 'phase1="tls_disable_session_ticket=0"']
        config = self.nodes.directory / "eap.conf"
        config.write_text("\n".join(["network={", *lines, "}\n"]))
        command = ["eapol_test", "-c", config, "-a127.0.0.1", "-A", GATEWAY, "-s", GATEWAY_SECRET, f"-t{TIMEOUT}", *options]
        return subprocess.run(command, capture_output=True, text=True, errors="replace", check=False).stdout


def accepted_attributes(output):
    """eapol_test reports success only if the gateway's session key matches the client's."""
    assert output.endswith("SUCCESS\n"), output[-3000:]
    found = re.findall(r"Attribute (\d+) .*\n +Value: (.*)", output.partition("(Access-Accept)")[2])
    return [(int(kind), value) for kind, value in found]


def assert_rejected(output, accepts=0):
    assert (output.count("(Access-Accept)"), output.count("(Access-Reject)")) == (accepts, 1), output[-3000:]
    assert "Received EAP-Failure" in output, output[-3000:]


def logins_of(nodes, user):
    return nodes.tessera("audit", "search", "--action=validate/radius", "--owner", user, "--json")


def logins(nodes, server):
    nodes.tessera("app", "set", "ikev2", "--yes", "--reply=*: Class=staff; Fortinet-Group-Name=a; Fortinet-Group-Name=b")
    for outer in ("anonymous", "anonymous@example.com", "@office", "alice"):
        password = nodes.password_of("alice")
        reply = accepted_attributes(server.eapol_test("alice", password, "-N31:s:198.51.100.7", "-N32:s:other", outer=outer))
        assert [value for kind, value in reply if kind == USER_NAME] == ["'alice'"], reply
        assert {(CLASS, b"staff".hex()), (26, "00003044010361"), (26, "00003044010362")} <= set(reply), reply
    rows = logins_of(nodes, "alice")
    assert "application ikev2" in rows and "198.51.100.7" in rows and "NAS-Identifier firewall" in rows, rows
    for wrong in (password, PIN, PIN + "000000"):
        assert_rejected(server.eapol_test("alice", wrong))
    unused = nodes.password_of("alice")
    for outer in ("boss", "boss@office", "anonymous.boss"):
        assert_rejected(server.eapol_test("alice", unused, outer=outer))
    for inner in ("auth=MSCHAPV2", "autheap=GTC"):
        assert_rejected(server.eapol_test("alice", unused, inner=inner))
    # The second round would resume the session if it could.
    assert_rejected(server.eapol_test("alice", unused, "-r1"), accepts=1)


def tunneled_attributes(nodes, _):
    """The gateway sends no address here, so nothing would overwrite the user's claim."""
    claims = avp(NAS_IDENTIFIER, "other") + avp(CALLING_STATION_ID, "203.0.113.9")
    claims += avp(7, "203.0.113.9", vendor=25461) + avp(1, "ip:source-ip=203.0.113.9", vendor=9)
    name, password = avp(USER_NAME, "bob"), avp(USER_PASSWORD, nodes.password_of("bob"))
    for tunneled, expected in [
        (name, REJECT),
        (name + password + avp(USER_NAME, "boss"), REJECT),
        (claims + name + password + claims, ACCEPT),
    ]:
        assert ttls_client.log_in(GATEWAY, GATEWAY_SECRET, nodes.ca, tunneled) == expected, tunneled
    rows = logins_of(nodes, "bob")
    assert "NAS-Identifier firewall" in rows and "203.0.113.9" not in rows, rows


def remote_desktop(nodes, _):
    # Both applications have the same address here.
    nodes.tessera("app", "set", "ikev2", "--yes", "--nas-identifier=firewall")
    run_tessera_commands(nodes, *blocks("remote-desktop.md", "sh"), SECRET)
    phone = Phone(nodes, "carla")
    request = {"User-Name": r"'OFFICE\\carla'", "Called-Station-Id": "'UserAuthType:PW'", "Proxy-State": "0x01"}
    for declines, expected in [(False, "Access-Accept"), (True, "Access-Reject")]:
        phone.answer_later(0, declines=declines)
        assert radclient(RADIUS[1], SECRET, request)["type"] == expected, logins_of(nodes, "carla")
    phone.answer_later(0)
    nodes.tessera("app", "test", "desktop", "carla", input="\n")
    others = [{"User-Name": "alice"}, {"State": "0x31"}, {"EAP-Message": "0x020100060161"}]
    others += [{"CHAP-Password": "x"}, {"MS-CHAP-Password": "x"}]
    replies = run_concurrently(*(lambda other=other: radclient(RADIUS[1], SECRET, request | other) for other in others))
    assert {reply["type"] for reply in replies} == {"Access-Reject"}, replies
    assert radclient(RADIUS[1], PROXY_SECRET, request | {"NAS-Identifier": "firewall"})["type"] == "Access-Reject"
    assert not phone.pending_challenges()


def failover(nodes, server):
    nodes.make_leader(2)
    for process in (nodes.processes[0], server.process):
        process.kill()
        process.wait()
    # Only the dead node gets a short timeout.
    server.edit("sites-available/tessera-eap", "response_window = 60", "response_window = 1")
    server.start()
    password = nodes.password_of("dora")
    assert_rejected(server.eapol_test("dora", password))
    assert (USER_NAME, "'dora'") in accepted_attributes(server.eapol_test("dora", password))


def scenario(program, directory):
    run("ip", "link", "set", "lo", "up")
    run("ip", "address", "add", GATEWAY, "dev", "lo")
    nodes = Nodes(program, directory, token_owners=["alice", "bob", "dora"])
    server = FreeRadius(nodes)
    for test in (logins, tunneled_attributes, remote_desktop, failover):
        try:
            test(nodes, server)
        except AssertionError:
            print((directory / "freeradius.log").read_text(errors="replace")[-6000:], flush=True)
            raise
        print(f"{test.__name__}: ok", flush=True)


def main():
    program, *inside = (Path(argument).resolve() for argument in sys.argv[1:])
    if inside:
        assert os.getpid() == 1, "the extra argument is for internal use"
        scenario(program, *inside)
        return
    require("eapol_test", "freeradius", "ip", "oathtool", "openssl", "radclient", "unshare")
    # All servers are killed when PID 1 of the namespace exits.
    unshare = ["unshare", "--mount", "--net", "--pid", "--mount-proc", "--kill-child", sys.executable, __file__]
    with tempfile.TemporaryDirectory(prefix="tessera-remote-access-") as directory:
        sys.exit(subprocess.run([*unshare, program, directory], check=False).returncode)


if __name__ == "__main__":
    main()
