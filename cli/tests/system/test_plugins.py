"""Simulates privacyIDEA's plug-ins and linotpadm.py for `gateways.py`, rotating requests across the nodes.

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

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec

from gateway_nodes import PIN, URLS, Phone
from package import run
from pods import TIMEOUT

WINDOWS = "privacyidea-cp/3.7.0 Windows/LAPTOP"


def base64url(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Plugin:
    def __init__(self, nodes, agent):
        self.nodes, self.headers, self.urls = nodes, {"User-Agent": agent}, itertools.cycle(URLS)

    def call(self, path, get=False, **fields):
        url, form = urllib.parse.urljoin(f"{next(self.urls)}/privacyidea/", path), urllib.parse.urlencode(fields)
        request = urllib.request.Request(*((f"{url}?{form}", None) if get else (url, form.encode())), self.headers)
        try:
            reply = urllib.request.urlopen(request, timeout=TIMEOUT, context=self.nodes.tls)
        except urllib.error.HTTPError as refused:
            reply = refused
        body = reply.read().decode()
        assert ": null" not in body and ":null" not in body, body
        return {"status": reply.status, **json.loads(body or "{}")}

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


def codes(nodes, plugin):
    right = nodes.password_of("ida")
    assert "auth_items" not in plugin.check("ACCEPT", right, user="ida", realm="", transaction_id="")
    assert plugin.check("REJECT", right, user="ida")["detail"] == plugin.check("REJECT", right, user="nobody")["detail"]
    (offer,) = plugin.check("CHALLENGE", PIN, user="ida")["detail"]["multi_challenge"]
    assert (offer["type"], offer["serial"], offer["client_mode"]) == ("hotp", "ida", "interactive"), offer
    plugin.check("ACCEPT", nodes.otp("ida"), user="ida", state=offer["transaction_id"])
    perl, java = Plugin(nodes, "FreeRADIUS"), Plugin(nodes, "entraid-via-keycloak/1.8.0")
    perl.check("ACCEPT", urllib.parse.quote(nodes.password_of("ida"), safe="&+="), user="ida@office")
    java.check("ACCEPT", urllib.parse.quote_plus(nodes.password_of("ida")), user="ida%40office", realm="office")
    form = {"user": "ida", "pass": nodes.password_of("ida")}
    assert [plugin.call("validate/radiuscheck", **form)["status"] for _ in range(2)] == [204, 400]


def service_account(nodes, plugin):
    assert plugin.call("validate/triggerchallenge", user="ida")["status"] == 401
    assert plugin.call("auth", username="admin", password="wrong")["result"]["error"]["code"] == 4031
    before = int(time.time())
    reply = plugin.call("auth", username="admin", password=nodes.password)
    token = plugin.headers["Authorization"] = reply["result"]["value"]["token"]
    assert before <= json.loads(base64.b64decode(token.split(".")[1] + "=="))["exp"] - 3600 <= reply["time"]
    plugin.headers["Cookie"] = f"access_token_cookie={token}"
    assert plugin.call("/admin/show", get=True)["status"] == 401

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


def phones(nodes, plugin):
    def trigger():
        reply = plugin.call("validate/triggerchallenge", user="ida")
        modes = {entry["client_mode"]: entry for entry in reply["detail"]["multi_challenge"]}
        assert reply["result"]["value"] == 2 and modes["poll"]["type"] == "push" and "interactive" in modes, reply
        return {"user": "ida", "transaction_id": reply["detail"]["transaction_id"]}, modes["poll"]["presence_answer"]

    def poll():
        reply = plugin.call("validate/polltransaction", get=True, transaction_id=login["transaction_id"])
        return reply["result"]["value"], reply["detail"]["challenge_status"]

    phone = Phone(nodes, "ida")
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
    plugin.check("ACCEPT", nodes.otp("ida"), **trigger()[0])


def first_logins(nodes, plugin):
    nodes.policy("first", "enrollment", "autoenrollment=totp", "kim")
    offer = plugin.check("CHALLENGE", PIN, user="kim")["detail"]
    assert offer["enroll_via_multichallenge"] and offer["image"].startswith("data:image/png")
    plugin.check("ACCEPT", totp(offer["link"]), user="kim", transaction_id=offer["transaction_id"])

    nodes.policy("first", "enrollment", "autoenrollment=fido2", "lea")
    key, (offer,) = SecurityKey(), plugin.check("CHALLENGE", PIN, user="lea")["detail"]["multi_challenge"]
    named = {name: offer[name] for name in ("transaction_id", "serial", "type")}
    Plugin(nodes, WINDOWS).check("ACCEPT", user="lea", **named, **key.register(offer["passkey_registration"]["challenge"]))
    return key


def passkeys(nodes, plugin, key):
    windows = Plugin(nodes, WINDOWS)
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
    nodes.tessera("token", "disable", item["serial"])
    assert windows.refill(item) == 905


def matches_hash(stored, password):
    _, kind, rounds, *parts = stored.split("$")
    salt, expected = (base64.b64decode(part.replace(".", "+") + "==") for part in parts)
    return kind == "pbkdf2-sha512" and hashlib.pbkdf2_hmac("sha512", password.encode(), salt, int(rounds)) == expected


def offline_logins(nodes):
    windows, typed = Plugin(nodes, WINDOWS), [nodes.password_of("max") for _ in range(110)]
    assert "auth_items" not in windows.check("ACCEPT", typed[0], user="max")
    nodes.policy("laptop", "authentication", "support_offline=hmac", "max")
    (item,) = windows.check("ACCEPT", typed[1], user="max")["auth_items"]["offline"]
    assert item["username"] == "max" and sorted(map(int, item["response"])) == list(range(2, 102))
    assert matches_hash(item["response"]["2"], typed[2]) and matches_hash(item["response"]["101"], typed[101])
    windows.check("REJECT", typed[2], user="max")
    assert windows.refill(item, typed[1]) == 401 and windows.refill({**item, "refilltoken": ""}, typed[4]) == 905
    more = windows.refill(item, typed[4])
    assert list(more["response"]) == ["102", "103", "104"] and matches_hash(more["response"]["104"], typed[104])
    assert windows.refill(item, typed[5]) == 905
    nodes.tessera("token", "set-pin", "max", "another")
    assert windows.refill(more, typed[5]) == 905


def privacyidea(nodes):
    nodes.policy("domain", "enrollment", "fido2_rp_id=example.com")
    nodes.policy("offline", "authentication", "support_offline=hmac fido2", "ida, lea")
    plugin = Plugin(nodes, "PrivacyIDEA-ADFS/1.3")
    codes(nodes, plugin)
    service_account(nodes, plugin)
    phones(nodes, plugin)
    passkeys(nodes, plugin, first_logins(nodes, plugin))
    offline_logins(nodes)


def linotpadm(nodes):
    """Authenticates with the same urllib handlers as linotpadm.py."""
    passwords, cookies = urllib.request.HTTPPasswordMgr(), urllib.request.HTTPCookieProcessor()
    handlers = [urllib.request.HTTPSHandler(context=nodes.tls), urllib.request.HTTPBasicAuthHandler(passwords), cookies]

    def call(path, form=None):
        try:
            return json.load(urllib.request.build_opener(*handlers).open(URLS[0] + path, form and form.encode()))["result"][
                "value"
            ]
        except urllib.error.HTTPError as refused:
            return refused.status

    for password, expected in [("wrong", 401), (nodes.password, True)]:
        passwords.add_password("LinOTP2 admin area", URLS[0], "admin", password)
        assert call("/admin/getsession") == expected
    session = next(cookie.value for cookie in cookies.cookiejar if cookie.name == "admin_session")
    assert [call("/admin/reset", f"serial=dora&session={sent}") for sent in (session, "", "other")] == [1, 401, 401]
