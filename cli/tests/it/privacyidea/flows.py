"""The plug-ins' flows. Each runs once against each server."""

import base64
import hashlib
import re
import urllib.parse

from devices import RP_ID, WEB_ORIGIN, Phone, SecurityKey, undecoded
from harness.process import run
from plugins import PLUGINS, Plugin
from sites import PASSWORD, PIN

PINS = {
    "symbols": "a!&=#/~",
    "umlaut": "ä€",
    "plus": "a+b",
    "space": "a b",
    "mixed": "a b+!",
    "percent": "a%41",
    "escape": "a%21",
}


def totp(link):
    return run("oathtool", "--totp", "--base32", urllib.parse.parse_qs(urllib.parse.urlsplit(link).query)["secret"][0]).strip()


def button(message):
    return re.search(r"press:? ([A-Z])\b", message)[1]


def offline_item(reply):
    return {"serial": (reply.get("detail") or {}).get("serial"), **reply["auth_items"]["offline"][0]}


def verifies_offline(item, password):
    """Returns true if the password matches the item's first hash."""
    _, _, rounds, *parts = item["response"][min(item["response"], key=int)].split("$")
    salt, expected = (base64.b64decode(part.replace(".", "+") + "==") for part in parts)
    return hashlib.pbkdf2_hmac("sha512", password.encode(), salt, int(rounds)) == expected


def otp(site):
    site.hotp("alice1", "alice")
    plugin, password = Plugin(site, "freeradius"), PIN + site.otp("alice1")
    plugin.check("right", "ACCEPT", password, user="alice", realm="")
    plugin.check("replay", "REJECT", password, user="alice")
    plugin.check("wrong-pin", "REJECT", "4321" + site.otp("alice1"), user="alice")
    plugin.check("wrong-otp", "REJECT", PIN + "000000", user="alice")
    plugin.check("unknown-user", None, password, user="nobody")
    plugin.check("no-token", "REJECT", PASSWORD, user="bob")
    plugin.check("serial", "ACCEPT", PIN + site.otp("alice1"), serial="alice1")
    plugin.check("other-users-serial", None, PIN + site.otp("alice1"), serial="alice1", user="bob")
    Plugin(site, "pam").check("empty", "REJECT", user="alice")
    plugin.check("get", "ACCEPT", PIN + site.otp("alice1"), user="alice", get=True)
    fields = {"user": "alice", "pass": PIN + site.otp("alice1")}
    plugin.call("radiuscheck", "HTTP 204", "validate/radiuscheck", **fields)
    plugin.call("radiuscheck-replay", "HTTP 400", "validate/radiuscheck", **fields)
    site.return_attributes("alice")
    Plugin(site, "simplesamlphp").check("attributes", "ACCEPT", PIN + site.otp("alice1"), user="alice")


def challenge(site):
    site.hotp("carla1", "carla")
    plugin = Plugin(site, "freeradius")
    login = plugin.challenge("pin", PIN, user="carla")
    plugin.check("wrong-otp", "REJECT", "000000", **login)
    plugin.check("other-user", "REJECT", site.otp("carla1"), **login | {"user": "bob"})
    plugin.check("state", "ACCEPT", site.otp("carla1"), user="carla", state=login["transaction_id"])
    plugin.check("closed", "REJECT", site.otp("carla1"), **login)
    site.hotp("carla2", "carla")
    plugin.check("second-token", "ACCEPT", site.otp("carla2"), **plugin.challenge("two-tokens", PIN, user="carla"))


def passthru(site):
    site.passthru("dora")
    site.return_attributes("dora")
    plugin = Plugin(site, "simplesamlphp")
    plugin.check("attributes", "ACCEPT", PASSWORD, user="dora")
    plugin.check("wrong", "REJECT", "wrong", user="dora")
    site.hotp("dora1", "dora")
    plugin.check("has-token", "REJECT", PASSWORD, user="dora")


def names(site):
    site.hotp("office1", "quin")
    site.hotp("lab1", "quin", realm="lab")
    site.hotp("mail1", "a.b+c@example.org")
    site.hotp("umlaut1", "jürgen")
    for name in ("adfs", "entraid", "java-1.5", "java-1.6", "freeradius"):
        plugin = Plugin(site, name)
        for step, serial, fields in [
            ("suffix", "lab1", {"user": "quin@lab"}),
            ("uppercase-suffix", "lab1", {"user": "quin@LAB"}),
            ("prefix", "lab1", {"user": "lab\\quin"}),
            ("suffix-and-realm", "office1", {"user": "quin@office", "realm": "office"}),
            ("address", "mail1", {"user": "a.b+c@example.org"}),
            ("address-and-realm", "mail1", {"user": "a.b+c@example.org", "realm": "office"}),
            ("address-and-suffix", "mail1", {"user": "a.b+c@example.org@office"}),
            ("umlaut", "umlaut1", {"user": "jürgen"}),
        ]:
            plugin.check(step, "ACCEPT", PIN + site.otp(serial), **fields)
            assert plugin.detail.get("username", fields["user"]) == fields["user"], "ADFS compares the names"
    plugin.check("other-realms-token", "REJECT", PIN + site.otp("office1"), user="quin@lab")
    plugin.check("conflicting-realms", None, PIN + site.otp("office1"), user="quin@lab", realm="office")


def encodings(site):
    for step, pin in PINS.items():
        site.hotp(step, "eva", pin)
        for name in PLUGINS:
            Plugin(site, name).check(step, None, pin + site.otp(step), user="eva", serial=step)


def service_account(site):
    site.hotp("finn1", "finn")
    plugin = Plugin(site, "entraid")
    plugin.call("anonymous", "HTTP 401", "validate/triggerchallenge", user="finn")
    plugin.call("wrong-password", "HTTP 401", "auth", username="service", password="wrong")
    plugin.check("anonymous-otponly", None, site.otp("finn1"), serial="finn1", otponly=1)
    plugin.sign_in()
    for method in ("post", "get"):
        reply = plugin.call(f"trigger-{method}", "CHALLENGE", "validate/triggerchallenge", get=method == "get", user="finn")
        plugin.check(
            f"answer-{method}", "ACCEPT", site.otp("finn1"), user="finn", transaction_id=reply["detail"]["transaction_id"]
        )
    code = site.otp("finn1")
    plugin.check("otponly-without-serial", "REJECT", code, user="finn", otponly=1)
    plugin.check("otponly", "ACCEPT", code, serial="finn1", otponly=1)
    plugin.check("otponly-replay", "REJECT", code, serial="finn1", otponly=1)
    plugin.call("trigger-no-token", "REJECT", "validate/triggerchallenge", user="gina")
    plugin.call("list-empty", "OK", "token/", get=True, user="gina")
    created = plugin.call("init", "OK", "token/init", user="gina", type="totp", genkey=1)["detail"]
    plugin.call("list", "OK", "token/", get=True, user="gina@office", realm="office")
    plugin.check("new-token", "ACCEPT", totp(created["googleurl"]["value"]), user="gina")


def push(site):
    phone, plugin = Phone(site.pairing_url("hugo1", "hugo")), Plugin(site, "pam")
    site.confirm_push_by("hugo", "plain")
    login = plugin.challenge("pin", PIN, user="hugo")
    plugin.poll("poll-pending", "REJECT", login)
    plugin.check("too-early", None, **login)
    phone.answer()
    plugin.poll("poll-approved", "ACCEPT", login)
    plugin.check("other-user", "REJECT", **login | {"user": "bob"})
    plugin.check("approved", "ACCEPT", **login)
    plugin.check("replay", "REJECT", **login)
    login = plugin.challenge("pin-again", PIN, user="hugo")
    phone.answer(decline=1)
    plugin.poll("poll-declined", "DECLINED", login)
    plugin.check("declined", None, **login)
    site.confirm_push_by("hugo", "code")
    login = plugin.challenge("pin-for-code", PIN, user="hugo")
    plugin.check("code", "ACCEPT", phone.answer()["detail"]["display_code"], **login)
    site.confirm_push_by("hugo", "presence")
    for name in ("keycloak", "pam"):
        plugin = Plugin(site, name)
        login = plugin.challenge("pin-for-letter", PIN, user="hugo")
        assert button(plugin.detail["message"]) == plugin.detail["presence_answer"]
        phone.answer(presence_answer=plugin.detail["presence_answer"])
        plugin.poll("poll-letter", "ACCEPT", login)
        plugin.check("letter", "ACCEPT", **login)


def security_key(site):
    def log_in(plugin, step, expected, origin, user="ida"):
        login = plugin.challenge(f"pin-{step}", PIN, user=user)
        request = plugin.detail["multi_challenge"][0]["attributes"]["webAuthnSignRequest"]
        return plugin.check(step, expected, origin=origin, **login, **key.get(request["challenge"], origin, legacy_names=True))

    key, adfs, windows = SecurityKey("ida"), Plugin(site, "adfs"), Plugin(site, "windows")
    site.security_key("ida1", "ida", key)
    log_in(adfs, "browser", "ACCEPT", WEB_ORIGIN)
    log_in(adfs, "suffix", "ACCEPT", WEB_ORIGIN, "ida@office")
    log_in(windows, "foreign-origin", None, "https://example.net")
    site.allow_offline("ida1", "ida")
    item = offline_item(log_in(windows, "computer-name", "ACCEPT", "LAPTOP-7"))
    item = offline_item(windows.refill("refill", "OK", item))
    site.disable("ida1")
    windows.refill("refill-disabled", "HTTP 400", item)


def app_enrollment(site):
    site.enroll_at_login("jan", "totp")
    plugin = Plugin(site, "keycloak")
    plugin.check("wrong-password", "REJECT", "wrong", user="jan")
    login = plugin.challenge("offer", PASSWORD, user="jan")
    plugin.check("first-otp", "ACCEPT", totp(plugin.detail["multi_challenge"][0]["link"]), **login)


def passkey(site):
    def assertion(step, origin):
        request = plugin.call(f"initialize-{step}", "CHALLENGE", "validate/initialize", type="passkey")["detail"]["passkey"]
        signed = key.get(undecoded(request["challenge"]), origin)
        return {"transaction_id": request["transaction_id"], "origin": origin, "userHandle": options["user"]["id"], **signed}

    for name, user, creation_origin, origin in [
        ("keycloak", "kim", WEB_ORIGIN, WEB_ORIGIN),
        ("windows", "lea", RP_ID, "LAPTOP-7"),
    ]:
        site.enroll_at_login(user, "passkey")
        key, plugin = SecurityKey(user), Plugin(site, name)
        login = plugin.challenge("offer", PASSWORD, user=user)
        (offer,) = plugin.detail["multi_challenge"]
        options = offer["passkey_registration"]
        login |= {"serial": offer["serial"], "type": "passkey", "origin": creation_origin}
        created = key.create(undecoded(options["challenge"]), creation_origin)
        plugin.check("register-other-user", "REJECT", **login | {"user": "bob"}, **created)
        plugin.check("register", "ACCEPT", **login, **created)
        plugin.check("register-replay", "REJECT", **login, **created)
        plugin.check("foreign-origin", None, **assertion("foreign", "https://wiki.example.com"))
        if name == "windows":
            site.allow_offline(offer["serial"], user)
        signed = assertion("own", origin)
        plugin.check("other-user", "REJECT", user="bob", **signed)
        assert plugin.check("login", "ACCEPT", **signed)["detail"]["username"] == user
        plugin.check("replay", None, **signed)


def offline(site):
    site.hotp("max1", "max")
    site.allow_offline("max1", "max")
    plugin, passwords = Plugin(site, "windows"), [PIN + site.otp("max1") for _ in range(102)]
    item = offline_item(plugin.check("login", "ACCEPT", passwords[0], user="max@office"))
    assert verifies_offline(item, passwords[1])
    plugin.check("offline-code-online", "REJECT", passwords[1], user="max")
    plugin.refill("refill-wrong-otp", "HTTP 400", item, PIN + "000000")
    assert verifies_offline(offline_item(plugin.refill("refill", "OK", item, passwords[3])), passwords[101])
    plugin.refill("refill-replay", "HTTP 400", item, passwords[4])

    site.hotp("nina1", "nina")
    site.allow_offline("nina1", "nina")
    plugin = Plugin(site, "pam")
    reply = plugin.check("two-steps", "ACCEPT", site.otp("nina1"), **plugin.challenge("pin", PIN, user="nina@office"))
    assert verifies_offline(offline_item(reply), site.otp("nina1")), "the hashes cover only the last input"


FLOWS = [otp, challenge, passthru, names, encodings, service_account, push, security_key, app_enrollment, passkey, offline]
