"""Follows the guide for leaving Duo, with FreeRADIUS in Duo's place."""

import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from gateways.approver import Approver, allow_passkeys
from gateways.freeradius import start_freeradius
from gateways.office import URLS, Office
from gateways.packets import Request
from harness.manual import blocks_in_order
from harness.process import run
from harness.radius import ACCEPT, REJECT
from harness.wait import wait_for

pytestmark = pytest.mark.servers

DUO, VPN, PASSWORD, USERS = "192.0.2.50", "192.0.2.10", "correct-horse", 30
# A passcode is answered at once. Any other input stands for a push, which takes 45 seconds. Only `user0` declines.
CONFIG = """
libdir = /usr/lib/freeradius
run_dir = FOLDER
logdir = FOLDER
max_request_time = 120
thread pool {
  start_servers = 40
  max_servers = 40
  max_spare_servers = 40
}
security {
  reject_delay = 0
}
client nodes {
  ipaddr = 0.0.0.0/0
  secret = secretOfDuo
  require_message_authenticator = yes
}
modules {
  exec pause {
    wait = yes
    program = "/bin/sleep 15"
    timeout = 30
  }
  linelog record {
    filename = FOLDER/asked
    format = "%{User-Name} %{User-Password}"
  }
}
server duo {
  listen {
    type = auth
    ipaddr = 192.0.2.50
    port = 1812
  }
  authorize {
    record
    if (&User-Password !~ /,[0-9]+$/) {
      pause
      pause
      pause
    }
    if (&User-Name != "user0") {
      update control {
        &Auth-Type := Accept
      }
    }
    update reply {
      &Message-Authenticator := 0x00
    }
  }
}
"""


class Site:
    def __init__(self, new_cluster):
        self.office = office = Office(new_cluster, token_owners=[])
        for address in (DUO, VPN):
            run("ip", "address", "add", address, "dev", "lo")
        hashed, users = run("openssl", "passwd", "-6", PASSWORD).strip(), office.directory / "staff"
        users.write_text("".join(f"user{id}:{hashed}:{5000 + id}:1::/:/bin/sh\n" for id in range(USERS)))
        office.tessera("resolver", "add-passwd", "staff", users)
        office.tessera("realm", "set", "office", "--resolver", "files", "--resolver", "staff")
        allow_passkeys(office)
        (office.directory / "radiusd.conf").write_text(CONFIG.replace("FOLDER", str(office.directory)))
        (office.directory / "duo.secret").write_text("secretOfDuo\n")
        (office.directory / "asked").touch(0o600)
        self.duo = start_freeradius(["freeradius", "-d", office.directory], office.directory / "duo.log")
        forward, self.comma, self.remaining, self.finish = blocks_in_order(
            "guides/duo.md", "forward", "comma", "remaining", "finish"
        )
        self.secret = office.shell(forward).split()[0]

    def log_in(self, user, password, node=0):
        return Request(self.secret, user, password).send(node, source=VPN)[0]

    def asked(self):
        return (self.office.directory / "asked").read_text().splitlines()

    def unenrolled(self):
        return set(re.findall(r"\buser\d+\b", self.office.shell(self.remaining)))


@pytest.fixture(scope="module")
def site(new_cluster):
    return Site(new_cluster)


def test_logins_wait_45_seconds_for_a_push_and_hold_up_no_other(site):
    site.office.enroll("user1")
    typed = {f"user{id}": PASSWORD + ("", ",push", ",phone")[id % 3] for id in [0, *range(5, USERS)]}
    with ThreadPoolExecutor(USERS) as pool:
        waiting = {user: pool.submit(site.log_in, user, password) for user, password in typed.items()}
        wait_for("all logins to reach the other service", lambda: len(site.asked()) >= len(typed))
        assert site.log_in("user1", PASSWORD + site.office.otp("user1")) == ACCEPT
        assert site.log_in("user2", "wrong") == REJECT
        site.office.tessera("user", "block", "user5")
        assert not any(login.done() for login in waiting.values())
        results = {user: login.result() for user, login in waiting.items()}
    assert results == {user: REJECT if user in ("user0", "user5") else ACCEPT for user in typed}
    asked = [line for line in site.asked() if line.split()[0] in {*typed, "user1", "user2"}]
    assert sorted(asked) == sorted(f"{user} {password}" for user, password in typed.items()), "each phone rings once"


def test_users_move_over_when_they_have_enrolled(site):
    office, passcode = site.office, f"{PASSWORD},1234567"
    for user, method in [("user2", "totp"), ("user3", "fido2")]:
        office.tessera("token", "invite", user, "--type", method, "--print")
        assert site.log_in(user, passcode) == ACCEPT, "an open invitation changes nothing"
    assert site.log_in("user4", passcode) == ACCEPT
    assert {"user2", "user3", "user4"} <= site.unenrolled()

    office.shell(site.comma)
    office.enroll("user2", "--serial", "phone2")
    phone, before = Approver(office, "user3", PASSWORD), site.asked()
    assert {"user2", "user3", "user4"} & site.unenrolled() == {"user4"}
    assert [site.log_in("user2", typed) for typed in (passcode, f"{PASSWORD},{office.otp('user2')}")] == [REJECT, ACCEPT]
    with ThreadPoolExecutor() as pool:
        login = pool.submit(site.log_in, "user3", PASSWORD)
        phone.approve(URLS[1], phone.next_notification())
        assert login.result() == ACCEPT
    office.tessera("token", "remove", "--owner", "user2", "--yes")
    assert site.log_in("user2", passcode) == REJECT and site.asked() == before

    assert site.log_in("user4", f"{PASSWORD},123456") == ACCEPT and site.asked()[-1] == f"user4 {PASSWORD},123456"
    office.shell(site.finish)
    assert site.log_in("user4", passcode) == REJECT
