"""Follows the guide for Windows logon, and replays the requests of privacyIDEA's credential provider.

The requests and the reading of their replies follow `CCredential::Connect`, `PrivacyIDEA.cpp`, `JsonParser.cpp` and
`PIResponse.cpp` in the provider's repository. Nothing here runs on Windows.
"""

import itertools
import json
import re
import tomllib

import pytest

from gateways.approver import Approver, allow_passkeys
from gateways.office import PIN, URLS, Office
from harness.client import Client
from harness.manual import DOCS, blocks_in_order
from harness.otp import matches_hash

pytestmark = pytest.mark.deploy

PAGE = "guides/windows.md"
NODE, APPLICATION, OFFLINE = (
    block.replace("10.20.0.0/16", "127.0.0.0/16") for block in blocks_in_order(PAGE, "node", "application", "offline")
)
REGISTRY = dict(re.findall(r"^\| `(\w+)` \| `([^`]*)` \|", (DOCS / PAGE).read_text(), re.MULTILINE))


class Logon:
    """One logon, up to the second step. It changes between the guide's two hosts with every request."""

    def __init__(self, office, user, password=PIN):
        hosts = [("hostname", "custom_port", "path"), ("fallback_hostname", "fallback_port", "fallback_path")]
        self.hosts = itertools.cycle([[REGISTRY[name] for name in names] for names in hosts])
        self.office, self.user, self.transaction, self.challenges, self.offline = office, user, "", [], []
        assert REGISTRY["two_step_send_password"] == "1"
        assert not self.enter(password), "the password alone must not complete the logon"

    def send(self, method, endpoint, fields):
        host, port, path = next(self.hosts)
        client, headers = (
            Client(f"https://{host}:{port}", ca=self.office.ca),
            {"User-Agent": "privacyidea-cp/3.7.0 Windows/PC01"},
        )
        return json.loads(client.send(method, path + endpoint, fields, headers)[1])

    def enter(self, text):
        """Sends no domain, and repeats the last transaction ID. Returns true if Windows may log the user on."""
        transaction = {"transaction_id": self.transaction} if self.transaction else {}
        reply = self.send("POST", "/validate/check", {"pass": text, **transaction, "user": self.user})
        self.challenges = reply["detail"].get("multi_challenge", [])
        self.offline = [
            {**item, "serial": reply["detail"]["serial"]} for item in reply.get("auth_items", {}).get("offline", [])
        ]
        if self.challenges:
            self.transaction = reply["detail"]["transaction_id"]
        return not self.challenges and reply["result"]["authentication"] == "ACCEPT"

    def poll(self):
        return self.send("GET", "/validate/polltransaction", {"transaction_id": self.transaction})["result"]["value"]


@pytest.fixture(scope="module")
def office(new_cluster):
    office = Office(new_cluster, token_owners=[])
    assert tomllib.loads(NODE)["compatibility"] == ["privacyidea"], "as the office's nodes have it"
    # A new site has no policy that triggers challenges.
    office.tessera("policy", "delete", "ask", "--yes")
    allow_passkeys(office)
    office.shell(APPLICATION)
    for user in ("alice", "bob", "max"):
        office.enroll(user, "--serial", user)
    return office


def test_a_code_follows_the_password_and_a_typo_can_be_corrected(office):
    logon, code = Logon(office, "alice"), office.otp("alice")
    assert [challenge["type"] for challenge in logon.challenges] == ["hotp"]
    assert not logon.enter("000000") and not logon.enter("")
    assert logon.enter(code) and not logon.offline
    assert not Logon(office, "alice").enter(code)


def test_the_second_step_fails_after_a_wrong_password_and_without_a_token(office):
    """The provider shows the field for the code whatever the first reply was."""
    assert not Logon(office, "bob", "wrong").enter(office.otp("bob"))
    for user in ("carla", "nobody"):
        assert not Logon(office, user).enter("")


def test_a_passkey_on_the_phone_approves_the_logon(office):
    office.enroll("finn")
    phone, logon = Approver(office, "finn", PIN), Logon(office, "finn")
    (message,) = (challenge["message"] for challenge in logon.challenges if challenge["type"] == "push")
    assert not logon.poll()
    phone.approve(URLS[2], phone.next_notification(), number=re.search(r"with the number (\d+)", message)[1])
    assert logon.poll() and logon.enter("")
    assert not logon.enter("")
    assert Logon(office, "finn").enter(office.otp("finn")), "a code works while the push is open"


def test_a_laptop_checks_codes_offline_and_refills_them(office):
    office.shell(OFFLINE)
    logon, codes = Logon(office, "max"), [office.otp("max") for _ in range(102)]
    assert logon.enter(codes[0])
    (item,) = logon.offline
    assert item["username"] == "max" and matches_hash(item["response"]["1"], codes[1])
    refill = {"pass": codes[1], "refilltoken": item["refilltoken"], "serial": item["serial"]}
    (more,) = logon.send("POST", "/validate/offlinerefill", refill)["auth_items"]["offline"]
    assert matches_hash(more["response"]["101"], codes[101])
    assert not Logon(office, "max").enter(codes[2])
    office.tessera("policy", "delete", "laptops", "--yes")
