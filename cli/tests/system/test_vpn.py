#!/usr/bin/env python3
"""Follows `docs/guides/openvpn.md` and `docs/guides/ocserv.md`, and connects with the real clients: vpn.py PROGRAM

Everything runs in private namespaces on a disposable overlay of this system. Requires root and /dev/net/tun.
"""

import json
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

import vpn_site
from package import REPOSITORY, run
from tools import TIMEOUT, require, wait_for
from vpn_site import LOGS, PASSWORDS, Process, follow_recipe, tessera

CONNECTED = "Initialization Sequence Completed"


def wrong_logins(otp, used):
    """Returns user names, passwords and OTPs that must not connect. Alice has just logged in with `used`."""
    return [
        ("alice", PASSWORDS["alice"], used),
        ("alice", PASSWORDS["alice"], ""),
        ("alice", PASSWORDS["alice"], "000000"),
        ("alice", PASSWORDS["alice"], "push"),
        ("alice", "wrong", otp("alice")),
        ("alice", PASSWORDS["alice"], otp("carl")),
        ("carl", PASSWORDS["alice"], otp("alice")),
        ("dora", PASSWORDS["dora"], ""),
        ("erik", PASSWORDS["erik"], otp("erik")),
    ]


def wait_for_accounting(client):
    def is_recorded():
        rows = tessera("audit search --action=radius/accounting").splitlines()
        return all(any(client in row and event in row for row in rows) for event in ("session started", "session ended"))

    wait_for(f"the start and stop records of {client}", is_recorded)


def start_openvpn(user, password, otp, *options):
    """Starts the client, without the static challenge if `otp` is None."""
    profile = Path("office.ovpn").read_text()
    Path("client.ovpn").write_text(re.sub("static-challenge.*", "", profile) if otp is None else profile)
    Path("credentials").write_text(f"{user}\n{password}\n")
    command = "openvpn --config client.ovpn --auth-user-pass credentials --ifconfig-noexec --route-noexec --verb 3"
    return Process("openvpn-client", [*command.split(), *options], [otp or ""])


def openvpn_address(*login):
    """Returns the address in the tunnel, or None if the login is rejected."""
    with start_openvpn(*login) as client:
        is_connected = client.expect(f"{CONNECTED}|AUTH_FAILED")[0] == CONNECTED
        return client.expect(r",ifconfig (\S+)")[1] if is_connected else None


def openvpn(page, otp):
    follow_recipe(page).expect(CONNECTED)
    used = otp("alice")
    with start_openvpn("alice", PASSWORDS["alice"], used, "--reneg-sec", "2", "--ping", "1") as client:
        client.expect(CONNECTED)
        server_log = LOGS / "openvpn-server"
        wait_for("a renegotiation", lambda: "auth-token authentication succeeded" in server_log.read_text())
    for login in [*wrong_logins(otp, used), ("alice", PASSWORDS["alice"], None)]:
        assert not openvpn_address(*login), login
    assert openvpn_address("alice", PASSWORDS["alice"] + otp("alice"), None)
    assert openvpn_address("bob", PASSWORDS["bob"], otp("bob")) == "10.8.0.200"

    # Now the password alone triggers a challenge, which the plug-in must not mistake for a success.
    tessera('policy set extras --scope=authentication --realm=office --action=challenge_response=HMAC,otp_separator=","')
    for answer in ("", None):
        assert not openvpn_address("carl", PASSWORDS["carl"], answer)
    assert openvpn_address("carl", PASSWORDS["carl"], otp("carl"))
    assert openvpn_address("alice", f"{PASSWORDS['alice']},{otp('alice')}", None)
    tessera("policy delete extras")
    wait_for_accounting("openvpn")


def ocserv_session(user, *answers, group="vpn-staff"):
    """Returns the session's group, network and routes, or None if the login is rejected."""
    command = ["openconnect", "--cafile=/etc/ocserv/server.pem", f"--authgroup={group}", f"--user={user}"]
    with Process("openconnect", [*command, "--script=/bin/true", "vpn.example.com"], answers) as client:
        # After a rejection ocserv may prompt again, and the client then runs out of input.
        address = client.expect(r"Configured as ([\d.]+),|Failed to complete authentication|fgets \(stdin\)")[1]
        assert "Password:" in client.output()
        if not address:
            return None
        sessions = json.loads(run("occtl", "--json", "show", "user", user))
        (session,) = (session for session in sessions if session["IPv4"] == address)
        return session["Groupname"], address.rpartition(".")[0], session["Routes"]


def ocserv(page, otp):
    follow_recipe(page)
    wait_for("ocserv", lambda: all(name in run("ss", "--unix", "--listening") for name in ("ocserv-socket", "occtl")))
    staff, admins = ("vpn-staff", "10.9.1", ["10.1.0.0/255.255.0.0"]), ("vpn-admins", "10.9.2", ["10.0.0.0/255.0.0.0"])
    used = otp("alice")
    assert (session := ocserv_session("alice", PASSWORDS["alice"], used)) == staff, session
    assert "Please enter your otp value" in (LOGS / "openconnect").read_text()
    for login in wrong_logins(otp, used):
        assert not ocserv_session(*login), login
    assert ocserv_session("alice", PASSWORDS["alice"] + otp("alice"), group="vpn-admins") == admins
    assert not ocserv_session("carl", PASSWORDS["carl"], otp("carl"), group="vpn-admins")
    assert not ocserv_session("bob", PASSWORDS["bob"], otp("bob"))
    assert ocserv_session("carl", PASSWORDS["carl"], otp("carl")) == staff
    wait_for_accounting("ocserv")


def reply_to(application: str, user: str, credential: str) -> str:
    command = ["tessera", "app", "test", application, user, f"--timeout={TIMEOUT}"]
    return subprocess.run(command, input=credential, capture_output=True, text=True, check=False).stdout


def firewalls(page, otp):
    """Checks only Tessera's side of the recipes. The last reply on the page is Cisco's."""
    vpn_site.run_commands(page)
    assert "OU=STAFF" in reply_to("firewall", "carl", PASSWORDS["carl"] + otp("carl"))
    assert "Access-Reject" in reply_to("firewall", "bob", PASSWORDS["bob"] + otp("bob"))


def applications(page: str, otp: Callable[[str], str]) -> None:
    tessera("radius client add wifi --address=192.0.2.41")
    vpn_site.run_commands(page)
    assert "wifi" not in tessera("radius client list")
    assert "Access-Reject" in reply_to("vpn", "carl", otp("carl"))
    assert "Access-Reject" in reply_to("wiki", "carl", PASSWORDS["carl"] + otp("carl"))
    assert "Access-Accept" in reply_to("vpn", "carl", PASSWORDS["carl"] + otp("carl"))


def scenario(program, directory):
    tests = (openvpn, ocserv, firewalls, applications)
    pages = {test: (REPOSITORY / f"docs/guides/{test.__name__}.md").read_text() for test in tests}
    vpn_site.enter_overlay(program, directory)
    try:
        vpn_site.set_up_network()
        vpn_site.start_directory()
        vpn_site.start_node()
        otp = vpn_site.enroll_users()
        for test, page in pages.items():
            test(page, otp)
            print(f"the commands in docs/guides/{test.__name__}.md work", flush=True)
        recorded = tessera("audit search --limit=1000 --json") + (LOGS / "node").read_text()
        assert not [secret for secret in ("SCRV1:", *PASSWORDS.values()) if secret in recorded]
    except AssertionError:
        for log in sorted(LOGS.iterdir(), key=lambda log: log.stat().st_mtime):
            print(f"--- {log.name}\n{log.read_text(errors='replace')[-2500:]}", flush=True)
        raise


def main():
    program, *inside = (Path(argument).resolve() for argument in sys.argv[1:])
    if inside:
        assert os.getpid() == 1, "the extra argument is for internal use"
        scenario(program, *inside)
        return
    require("ip", "oathtool", "openssl", "unshare")
    require(*(f"/usr/sbin/{name}" for name in ("ocserv", "openconnect", "openvpn", "slapd")))
    # All servers are killed when PID 1 of the namespace exits.
    unshare = ["unshare", "--mount", "--net", "--pid", "--mount-proc", "--kill-child", sys.executable, __file__]
    with tempfile.TemporaryDirectory(prefix="tessera-vpn-") as directory:
        sys.exit(subprocess.run([*unshare, program, directory], check=False).returncode)


if __name__ == "__main__":
    main()
