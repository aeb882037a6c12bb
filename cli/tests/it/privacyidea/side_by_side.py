"""Runs each plug-in flow at a real old server, and again through a cluster that forwards to it.

Usage: side_by_side.py PASSWORD URL RADIUS_ADDRESS PRODUCT

TESSERA_FLOWS selects flows by name, separated by spaces.
"""

import contextlib
import http.client
import json
import re
import sys
import tempfile
import traceback
import urllib.parse
from pathlib import Path

from devices import WEB_ORIGIN, Phone, SecurityKey, undecoded
from flows import PINS, offline_item, verifies_offline
from harness.process import attempt
from migrate import Passkey, WebAuthn
from plugins import Plugin
from real_server import OPENER, TIMEOUT, PrivacyIdea
from sites import PASSWORD, PIN, SELECTION, SERVICE_PASSWORD, Cli, PrivacyIdeaSite, Site, selected

RADIUS_SECRET = "the-secret-of-the-gateway"


class OldSite(PrivacyIdeaSite):
    def __init__(self, server, directory):
        super().__init__(server, directory)
        self.product, push_type = server.product, "push"
        if self.product == "edumfa":
            push_type = "edupush"
            action = f"edupush_firebase_configuration=poll only, edupush_registration_url={self.url}/ttype/edupush"
            self.policy("edupush", "enrollment", action)
            self.policy("usernameless", "authentication", "webauthn_usernameless_authn")
        for user in ("alice", "carla", "finn", "max"):
            self.hotp(f"{user}1", user)
        for serial, pin in PINS.items():
            self.hotp(serial, "eva", pin)
        self.hotp("gina1", "gina", pin="")
        self.return_attributes("alice")
        self.allow_offline("max1", "max")
        self.admin(
            "policy/inside", scope="authentication", action="passthru=userstore", realm="", user="dora", client="127.0.0.1"
        )
        self.phone = Phone(self.enroll(push_type, serial="hugo1", user="hugo", pin=PIN, genkey=1)["pushurl"]["value"])
        self.webauthn = WebAuthn(self)
        self.passkey = Passkey(self) if self.product == "privacyidea" else None


def connect(url, name="adfs"):
    return Plugin(Site(url), name)


def sign_request(detail):
    return detail["multi_challenge"][0]["attributes"]["webAuthnSignRequest"]


def trigger(url, **fields):
    # eduMFA and privacyIDEA 3.10 label this reply ACCEPT, so only the count tells.
    reply = connect(url).sign_in().call("trigger", None, "validate/triggerchallenge", **fields)
    assert reply["result"]["value"] == 1, reply
    return {**fields, "transaction_id": reply["detail"]["transaction_id"]}, reply["detail"]


def otp(old, url):
    plugin, password = connect(url), PIN + old.otp("alice1")
    plugin.check("right", "ACCEPT", password, user="alice")
    assert (plugin.detail["serial"], plugin.detail["user"]["email"]) == ("alice1", "user@example.com")
    plugin.check("replay", "REJECT", password, user="alice")
    for name in ("json", "windows" if old.product != "edumfa" else "simplesamlphp"):
        for serial, pin in PINS.items():
            connect(url, name).check(serial, "ACCEPT", pin + old.otp(serial), user="eva", serial=serial)


def client_address(old, url):
    parts, body = urllib.parse.urlsplit(url), json.dumps({"user": "dora", "pass": PASSWORD})
    for source, expected in [("127.0.0.1", True), ("127.0.0.2", False)]:
        connection = http.client.HTTPConnection(parts.netloc, timeout=TIMEOUT, source_address=(source, 0))
        with contextlib.closing(connection):
            connection.request("POST", f"{parts.path}/validate/check", body, {"Content-Type": "application/json"})
            assert json.load(connection.getresponse())["result"]["value"] is expected, source


def challenge(old, url):
    plugin = connect(url, "freeradius")
    login = plugin.challenge("pin", PIN, user="carla")
    assert [(entry["type"], entry["serial"]) for entry in plugin.detail["multi_challenge"]] == [("hotp", "carla1")]
    plugin.check("wrong", "REJECT", "000000", **login)
    plugin.check("right", "ACCEPT", old.otp("carla1"), user="carla", state=login["transaction_id"])
    plugin.check("closed", "REJECT", old.otp("carla1"), **login)


def empty_pin(old, url):
    plugin = connect(url)
    plugin.check("answer", "ACCEPT", old.otp("gina1"), **plugin.challenge("empty", "", user="gina"))


def push(old, url, login=None):
    plugin = connect(url, "pam")
    login = login or plugin.challenge("pin", PIN, user="hugo")
    plugin.poll("pending", "REJECT", login)
    old.phone.answer()
    plugin.poll("poll-approved", "ACCEPT", login)
    plugin.check("other-user", "REJECT", **login | {"user": "bob"})
    plugin.check("approved", "ACCEPT", **login)
    plugin.check("replay", "REJECT", **login)


def declined_push(old, url):
    plugin = connect(url)
    login = plugin.challenge("pin", PIN, user="hugo")
    old.phone.answer(decline=1)
    reply = plugin.call("poll", None, "validate/polltransaction", get=True, transaction_id=login["transaction_id"])
    assert (reply["result"]["value"], reply["detail"]["challenge_status"]) == (False, "declined")


def security_key(old, url):
    old.webauthn.log_in(url)


def passkey(old, url):
    if old.passkey:
        old.passkey.log_in(url)
    elif old.product == "edumfa":
        plugin, (_, detail) = connect(url), trigger(url, type="webauthn")
        fields = old.webauthn.key.get(sign_request(detail)["challenge"], WEB_ORIGIN, legacy_names=True)
        fields |= {"type": "webauthn", "userhandle": "ida1", "origin": WEB_ORIGIN}
        assert plugin.check("login", "ACCEPT", **fields)["detail"]["user"]["username"] == "ida"
        plugin.check("replay", "REJECT", **fields)


def triggered(old, url):
    plugin, (login, _), code = connect(url), trigger(url, user="finn"), old.otp("finn1")
    plugin.check("wrong", "REJECT", "000000", **login)
    plugin.check("right", "ACCEPT", code, **login)
    plugin.check("replay", "REJECT", PIN + code, user="finn")
    plugin.check("by-serial", "ACCEPT", old.otp("finn1"), **trigger(url, serial="finn1")[0])
    login, detail = trigger(url, user="ida")
    signed = old.webauthn.key.get(sign_request(detail)["challenge"], WEB_ORIGIN, legacy_names=True)
    plugin.check("key", "ACCEPT", origin=WEB_ORIGIN, **login, **signed)
    assert plugin.sign_in().call("no-token", None, "validate/triggerchallenge", user="bob")["result"]["value"] == 0


def triggered_push(old, url):
    push(old, url, trigger(url, user="hugo")[0])


def offline(old, url):
    plugin, passwords = connect(url, "windows"), [PIN + old.otp("max1") for _ in range(102)]
    item = offline_item(plugin.check("login", "ACCEPT", passwords[0], user="max"))
    assert verifies_offline(item, passwords[1])
    assert plugin.refill("wrong-otp", "HTTP 400", item, PIN + "000000")["result"]["error"]["code"] == 401
    assert verifies_offline(offline_item(plugin.refill("refill", "OK", item, passwords[3])), passwords[101])
    assert plugin.refill("replay", "HTTP 400", item, passwords[4])["result"]["error"]["code"] == 905


def enrollment(old, url):
    old.enroll_at_login("lea", "passkey")
    old.policy("optional", "authentication", "enroll_via_multichallenge_optional")
    plugin = connect(url, "keycloak")
    skipped = plugin.challenge("first-offer", PASSWORD, user="lea")["transaction_id"]
    plugin.check("other-user", "REJECT", user="alice", transaction_id=skipped, cancel_enrollment=1)
    plugin.check("skip", "ACCEPT", transaction_id=skipped, cancel_enrollment=1)
    login = plugin.challenge("offer", PASSWORD, user="lea")
    (offer,) = plugin.detail["multi_challenge"]
    created = SecurityKey("lea").create(undecoded(offer["passkey_registration"]["challenge"]), WEB_ORIGIN)
    plugin.check("register", "ACCEPT", serial=offer["serial"], type="passkey", origin=WEB_ORIGIN, **login, **created)


def linotp_clients(old, url):
    def call(path, password, **fields):
        body = urllib.parse.urlencode({"pass": password, **fields}).encode()
        with OPENER.open(f"{url}/validate/{path}", body, TIMEOUT) as reply:
            return reply.read().decode()

    state = call("simplecheck", PIN, user="carla").split()[1]
    assert call("simplecheck", old.otp("carla1"), user="carla", state=state) == ":-)"
    state = json.loads(call("check", PIN, user="carla"))["detail"]["transactionid"]
    assert json.loads(call("check_t", old.otp("carla1"), transactionid=state))["result"]["value"]["value"] is True
    assert json.loads(call("smspin", PIN, user="carla"))["result"]["value"] is True
    assert call("check", PIN, user="carla", qr="img").startswith("<img")
    assert call("simplecheck", old.otp("carla1"), user="carla", serial="carla1", otponly=1) == ":-("


def radius(old, address):
    def request(password, expected, state=""):
        packet = f'User-Name = carla, User-Password = "{password}", Message-Authenticator = 0x00\n{state}'
        command = ["radclient", "-x", "-t", "60", address, "auth", RADIUS_SECRET]
        output = attempt(*command, input=packet, timeout=TIMEOUT).stdout
        assert f"Received Access-{expected}" in output, output
        return output

    state = re.search(r"State = \w+", request(PIN, "Challenge"))[0]
    request("000000", "Reject", state)
    request(old.otp("carla1"), "Accept", state)


def failures(old, url, *flows):
    for flow in selected(flows):
        try:
            flow(old, url)
        except Exception:
            yield f"{flow.__name__} failed at {url}:\n{traceback.format_exc()}"


def run_flows(server, tessera, url, radius_address):
    def forward(query=""):
        action = f"forward_server={old.url}/validate/check{query}, forward_learn, forward_timeout=15"
        tessera("policy", "set", "old_server", "--scope=authentication", "--realm=*", f"--action={action}")

    old, plugin_url = OldSite(server, tessera.directory), f"{url}/privacyidea"
    common = (otp, client_address, challenge, empty_pin, push, declined_push, security_key, passkey, triggered)
    yield from failures(old, old.url, *common, triggered_push)

    secret = tessera.directory / "secret"
    secret.write_text(RADIUS_SECRET)
    tessera("radius", "client", "add", "gateway", "--address=127.0.0.1", "--secret-file", secret)
    tessera("policy", "set", "origins", "--scope=enrollment", f"--action=fido2_origins={WEB_ORIGIN}")
    tessera("migrate", "run", "--from", server.config, "--accept=all")
    tessera.exempt_plugin()
    old.admin("system/setConfig", OverrideAuthorizationClient="127.0.0.1")
    forward()
    yield from failures(old, plugin_url, *common, offline)
    yield from failures(old, url, linotp_clients)
    yield from failures(old, radius_address, radius)
    if old.passkey:
        yield from failures(old, plugin_url, enrollment)

    forward(f"?service_account=service&secret={urllib.parse.quote(SERVICE_PASSWORD)}")
    yield from failures(old, plugin_url, triggered, triggered_push)
    forward("?service_account=service&secret=wrong")
    assert connect(plugin_url).sign_in().call("denied", None, "validate/triggerchallenge", user="finn")["result"]["error"]
    assert "the server rejected the service account" in tessera("audit", "search", "--failed", "--json")

    # Without details, only the assertion tells which key was used.
    old.policy("quiet", "authorization", "no_detail_on_success")
    old.hotp("ida2", "ida", "another PIN")
    tessera("migrate", "sync", "--from", server.config, "--accept=all")
    old.webauthn.log_in(plugin_url)
    tessera("token", "disable", "ida1")
    old.webauthn.log_in(plugin_url, "REJECT")

    tessera("policy", "delete", "old_server")
    yield from failures(old, plugin_url, challenge, empty_pin)


def main(password, url, radius_address, product):
    assert SELECTION.issubset(globals()), "TESSERA_FLOWS has an unknown name"
    has_failed = False
    with tempfile.TemporaryDirectory() as name, PrivacyIdea.start(Path(name), product, service=SERVICE_PASSWORD) as server:
        for failure in run_flows(server, Cli(Path(name), urls=[url], password=password), url, radius_address):
            print(failure)
            has_failed = True
    return has_failed


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
