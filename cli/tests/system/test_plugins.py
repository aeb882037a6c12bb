"""Tests third-party clients of the HTTP API: FreeRADIUS, and simulations of privacyIDEA's plug-ins and linotpadm.py.

`cli/tests/it/privacyidea` checks the same kinds of requests against the real privacyIDEA.
"""

import base64
import hashlib
import itertools
import json
import time
import urllib.error
import urllib.parse
import urllib.request

import pytest
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec

from gateways.freeradius import RestGateway
from gateways.office import PIN, URLS, Office, Phone
from harness.client import Client
from harness.otp import matches_hash
from harness.process import require, run

pytestmark = pytest.mark.deploy

WINDOWS = "privacyidea-cp/3.7.0 Windows/LAPTOP"


def base64url(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Plugin:
    """Rotates its requests across the nodes."""

    def __init__(self, office, agent):
        self.office, self.headers, self.urls = office, {"User-Agent": agent}, itertools.cycle(URLS)

    def call(self, path, get=False, **fields):
        node, path = Client(next(self.urls), ca=self.office.ca), urllib.parse.urljoin("/privacyidea/", path)
        status, body = node.send("GET" if get else "POST", path, fields, self.headers)
        assert ": null" not in body and ":null" not in body, body
        return {"status": status, **json.loads(body or "{}")}

    def log_in_service_account(self):
        reply = self.call("auth", username="admin", password=self.office.cluster.password)
        self.headers["Authorization"] = reply["result"]["value"]["token"]
        return reply

    def check(self, expected, password="", **fields):
        reply = self.call("validate/check", **{"pass": password}, **fields)
        assert reply["result"] == {"status": True, "value": expected == "ACCEPT", "authentication": expected}, reply
        assert reply["detail"]["message"] and ("transaction_id" in reply["detail"]) == (expected == "CHALLENGE"), reply
        if expected == "ACCEPT" and "user" in fields:
            assert reply["detail"]["username"] == urllib.parse.unquote(fields["user"]), "ADFS compares the names"
        return reply

    def refill(self, item, password=""):
        """Returns the new offline item, or the error code."""
        reply = self.call(
            "validate/offlinerefill", serial=item["serial"], refilltoken=item["refilltoken"], **{"pass": password}
        )
        return reply["auth_items"]["offline"][0] if reply["status"] == 200 else reply["result"]["error"]["code"]


class SecurityKey:
    def __init__(self):
        self.id, self.key = bytes(range(16)), ec.derive_private_key(int.from_bytes(bytes(range(32))), ec.SECP256R1())
        point = self.key.public_key().public_numbers()
        self.cose = bytes.fromhex(f"a5010203262001215820{point.x:064x}225820{point.y:064x}")

    def parts(self, kind, challenge, flags, origin="https://example.com"):
        client = json.dumps({"type": kind, "challenge": challenge, "origin": origin}).encode()
        return client, hashlib.sha256(b"example.com").digest() + bytes([flags, 0, 0, 0, 0])

    def register(self, challenge):
        """Registers as Windows does: the challenge undecoded, the bare domain as origin, and a map of indefinite length."""
        client, data = self.parts("webauthn.create", base64url(challenge.encode()), 0x45, "example.com")
        data += bytes(17) + b"\x10" + self.id + self.cose
        created = b"\xbf\x63fmt\x64none\x67attStmt\xa0\x68authData\x58" + bytes([len(data)]) + data + b"\xff"
        return {
            "credential_id": base64url(self.id),
            "clientDataJSON": base64.b64encode(client),
            "attestationObject": base64.b64encode(created),
        }

    def sign(self, challenge, origin="https://example.com"):
        client, data = self.parts("webauthn.get", challenge, 0x05, origin)
        signed = self.key.sign(data + hashlib.sha256(client).digest(), ec.ECDSA(hashes.SHA256(), deterministic_signing=True))
        return {
            "credentialid": base64url(self.id),
            "clientdata": base64url(client),
            "authenticatordata": base64url(data),
            "signaturedata": base64url(signed),
        }


def totp(link):
    return run("oathtool", "--totp", "--base32", urllib.parse.parse_qs(urllib.parse.urlsplit(link).query)["secret"][0]).strip()


@pytest.fixture(scope="module")
def office(new_cluster):
    require("oathtool")
    office = Office(new_cluster, token_owners=["bob", "dora", "ida", "max"])
    office.policy("domain", "enrollment", "fido2_rp_id=example.com")
    office.policy("offline", "authentication", "support_offline=hmac fido2", "ida, lea")
    return office


@pytest.fixture
def plugin(office):
    return Plugin(office, "PrivacyIDEA-ADFS/1.3")


def test_otps_and_challenges_work(office, plugin):
    right = office.password_of("ida")
    assert "auth_items" not in plugin.check("ACCEPT", right, user="ida", realm="", transaction_id="")
    assert plugin.check("REJECT", right, user="ida")["detail"] == plugin.check("REJECT", right, user="nobody")["detail"]
    (offer,) = plugin.check("CHALLENGE", PIN, user="ida")["detail"]["multi_challenge"]
    assert (offer["type"], offer["serial"], offer["client_mode"]) == ("hotp", "ida", "interactive"), offer
    plugin.check("ACCEPT", office.otp("ida"), user="ida", state=offer["transaction_id"])


def test_doubly_encoded_parameters_are_decoded(office):
    perl, java = Plugin(office, "FreeRADIUS"), Plugin(office, "entraid-via-keycloak/1.8.0")
    perl.check("ACCEPT", urllib.parse.quote(office.password_of("ida"), safe="&+="), user="ida@office")
    java.check("ACCEPT", urllib.parse.quote_plus(office.password_of("ida")), user="ida%40office", realm="office")


def test_radiuscheck_answers_with_a_status(office, plugin):
    form = {"user": "ida", "pass": office.password_of("ida")}
    assert [plugin.call("validate/radiuscheck", **form)["status"] for _ in range(2)] == [204, 400]


def test_a_service_account_gets_no_admin_session(plugin):
    assert plugin.call("validate/triggerchallenge", user="ida")["status"] == 401
    assert plugin.call("auth", username="admin", password="wrong")["result"]["error"]["code"] == 4031
    before = int(time.time())
    reply = plugin.log_in_service_account()
    token = reply["result"]["value"]["token"]
    assert before <= json.loads(base64.b64decode(token.split(".")[1] + "=="))["exp"] - 3600 <= reply["time"]
    plugin.headers["Cookie"] = f"access_token_cookie={token}"
    assert plugin.call("/admin/show", get=True)["status"] == 401


def test_a_service_account_enrolls_a_token(plugin):
    plugin.log_in_service_account()
    assert plugin.call("token/", get=True, user="jan")["result"]["value"]["count"] == 0
    assert plugin.call("validate/triggerchallenge", user="jan")["result"]["value"] == 0
    created = plugin.call("token/init", user="jan", type="totp", genkey=1)["detail"]
    assert (
        created["googleurl"]["img"].startswith("data:image/png")
        and created["otpkey"]["value_b32"] in created["googleurl"]["value"]
    )
    plugin.check("ACCEPT", totp(created["googleurl"]["value"]), user="jan")
    (listed,) = plugin.call("token/", get=True, user="jan", realm="office")["result"]["value"]["tokens"]
    assert (listed["serial"], listed["tokentype"]) == (created["serial"], "totp")


def test_a_push_is_triggered_and_polled(office, plugin):
    def trigger():
        reply = plugin.call("validate/triggerchallenge", user="ida")
        modes = {entry["client_mode"]: entry for entry in reply["detail"]["multi_challenge"]}
        assert reply["result"]["value"] == 2 and modes["poll"]["type"] == "push" and "interactive" in modes, reply
        return {"user": "ida", "transaction_id": reply["detail"]["transaction_id"]}, modes["poll"]["presence_answer"]

    def poll():
        reply = plugin.call("validate/polltransaction", get=True, transaction_id=login["transaction_id"])
        return reply["result"]["value"], reply["detail"]["challenge_status"]

    plugin.log_in_service_account()
    phone = Phone(office, "ida")
    login, button = trigger()
    assert poll() == (False, "pending")
    plugin.check("CHALLENGE", **login)
    phone.answer(button=button)
    assert poll() == (True, "accept")
    plugin.check("REJECT", **{**login, "user": "jan"})
    plugin.check("ACCEPT", **login)
    plugin.check("REJECT", **login)
    login, _ = trigger()
    phone.answer(declines=True)
    assert poll() == (False, "declined")
    plugin.check("REJECT", **login)
    plugin.check("ACCEPT", office.otp("ida"), **trigger()[0])
    office.tessera("token", "remove", phone.serial, "--yes")


def test_the_first_login_enrolls_an_app(office, plugin):
    plugin.log_in_service_account()
    office.policy("first", "enrollment", "autoenrollment=totp", "kim")
    offer = plugin.check("CHALLENGE", PIN, user="kim")["detail"]
    assert offer["enroll_via_multichallenge"] and offer["image"].startswith("data:image/png")
    plugin.check("ACCEPT", totp(offer["link"]), user="kim", transaction_id=offer["transaction_id"])


def test_a_passkey_is_enrolled_and_used_until_disabled(office, plugin):
    plugin.log_in_service_account()
    office.policy("first", "enrollment", "autoenrollment=fido2", "lea")
    key, (offer,) = SecurityKey(), plugin.check("CHALLENGE", PIN, user="lea")["detail"]["multi_challenge"]
    named = {name: offer[name] for name in ("transaction_id", "serial", "type")}
    Plugin(office, WINDOWS).check("ACCEPT", user="lea", **named, **key.register(offer["passkey_registration"]["challenge"]))

    windows = Plugin(office, WINDOWS)
    (offer,) = plugin.call("validate/triggerchallenge", user="lea")["detail"]["multi_challenge"]
    sign_request = offer["attributes"]["webAuthnSignRequest"]
    assert (offer["type"], sign_request["rpId"], sign_request["allowCredentials"][0]["id"]) == (
        "webauthn",
        "example.com",
        base64url(key.id),
    )
    # The Windows client has no browser and uses the computer name as the origin.
    answer = key.sign(sign_request["challenge"], "LAPTOP-7")
    reply = windows.check("ACCEPT", user="lea", transaction_id=offer["transaction_id"], **answer)
    (item,) = reply["auth_items"]["offline"]
    assert item["response"] == {"pubKey": key.cose.hex(), "credentialId": base64url(key.id), "rpId": "example.com"}

    offer = plugin.call("validate/initialize", get=True, type="passkey")["detail"]["passkey"]
    challenge = base64url(offer["challenge"].encode())
    plugin.check("REJECT", transaction_id=offer["transaction_id"], **key.sign(challenge, "https://wiki.example.com"))
    answer = {"transaction_id": offer["transaction_id"], **key.sign(challenge)}
    for mismatch in ({"user": "ida"}, {"serial": "ida"}, {"realm": "elsewhere"}):
        plugin.check("REJECT", **mismatch, **answer)
    assert plugin.check("ACCEPT", **answer)["detail"]["username"] == "lea"
    plugin.check("REJECT", **answer)

    assert windows.refill(item)["response"] == {}
    office.tessera("token", "disable", item["serial"])
    assert windows.refill(item) == 905


def test_offline_otps_are_issued_and_refilled(office):
    windows, typed = Plugin(office, WINDOWS), [office.password_of("max") for _ in range(110)]
    assert "auth_items" not in windows.check("ACCEPT", typed[0], user="max")
    office.policy("laptop", "authentication", "support_offline=hmac", "max")
    (item,) = windows.check("ACCEPT", typed[1], user="max")["auth_items"]["offline"]
    assert item["username"] == "max" and sorted(map(int, item["response"])) == list(range(2, 102))
    assert matches_hash(item["response"]["2"], typed[2]) and matches_hash(item["response"]["101"], typed[101])
    windows.check("REJECT", typed[2], user="max")
    assert windows.refill(item, typed[1]) == 401 and windows.refill({**item, "refilltoken": ""}, typed[4]) == 905
    more = windows.refill(item, typed[4])
    assert list(more["response"]) == ["102", "103", "104"] and matches_hash(more["response"]["104"], typed[104])
    assert windows.refill(item, typed[5]) == 905
    office.tessera("token", "set-pin", "max", "another")
    assert windows.refill(more, typed[5]) == 905


def test_linotpadm_needs_its_session(office):
    """Authenticates with the same urllib handlers as linotpadm.py."""
    passwords, cookies = urllib.request.HTTPPasswordMgr(), urllib.request.HTTPCookieProcessor()
    handlers = [urllib.request.HTTPSHandler(context=office.api.tls), urllib.request.HTTPBasicAuthHandler(passwords), cookies]

    def call(path, form=None):
        try:
            reply = urllib.request.build_opener(*handlers).open(URLS[0] + path, form and form.encode())
            return json.load(reply)["result"]["value"]
        except urllib.error.HTTPError as refused:
            return refused.status

    for password, expected in [("wrong", 401), (office.cluster.password, True)]:
        passwords.add_password("LinOTP2 admin area", URLS[0], "admin", password)
        assert call("/admin/getsession") == expected
    session = next(cookie.value for cookie in cookies.cookiejar if cookie.name == "admin_session")
    assert [call("/admin/reset", f"serial=dora&session={sent}") for sent in (session, "", "other")] == [1, 401, 401]


def test_freeradius_logs_in_with_the_rest_module(office):
    radius = RestGateway(office)
    right = PIN + office.otp("bob")
    assert radius.ask("bob", right)["type"] == "Access-Accept"
    for wrong in (right, PIN + "000000", ":-)", "%{User-Name}"):
        assert radius.ask("bob", wrong)["type"] == "Access-Reject", wrong
    assert radius.ask("eve&user=bob", PIN + office.otp("bob"))["type"] == "Access-Reject"
    challenge = radius.ask("bob", PIN)
    assert (challenge["type"], challenge["Reply-Message"]) == ("Access-Challenge", '"Please enter your otp value:"'), challenge
    assert radius.ask("bob", office.otp("bob"), challenge["State"])["type"] == "Access-Accept"
    assert radius.ask("bob", office.otp("bob"), challenge["State"])["type"] == "Access-Reject"
