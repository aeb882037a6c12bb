"""Checks of Tessera alone: compatibility with the plug-ins must not weaken a login."""

from devices import Phone, SecurityKey, undecoded
from flows import button
from plugins import Plugin, outcome
from real_server import send
from sites import PASSWORD, PIN


def every_encoding_is_accepted(site):
    failed = {step for step, reply in site.replies.items() if step.startswith("encodings/") and outcome(reply) != "ACCEPT"}
    assert not failed, failed


def pam_keeps_its_own_prompt_after_an_empty_password(site):
    for user in ("alice", "nobody"):
        assert Plugin(site, "pam").check(user, "REJECT", user=user)["detail"] == {"message": ""}


def pam_shows_the_letter_and_cannot_skip_it(site):
    def prompt():
        assert any(entry["type"] != "push" for entry in plugin.detail["multi_challenge"]), "the module would not prompt"
        return plugin.detail["message"]

    phone, plugin = Phone(site.pairing_url("otto1", "otto")), Plugin(site, "pam")
    login = plugin.challenge("pin", PIN, user="otto")
    letter = button(prompt())
    for step, typed in [("enter", ""), ("letter-typed", letter)]:
        login = plugin.challenge(step, typed, **login)
        assert button(prompt()) == letter
    phone.answer(presence_answer=letter)
    plugin.check("approved", "ACCEPT", **login)

    login = plugin.challenge("pin-again", PIN, user="otto")
    assert len(phone.prompt()["require_presence"].split(",")) == 3
    phone.answer()
    assert outcome(plugin.check("plain-tap", None, **login)) != "ACCEPT"


def foreign_origins_cannot_register(site):
    site.enroll_at_login("bob", "passkey")
    plugin = Plugin(site, "windows")
    for origin in ("https://example.net", "https://wiki.example.com", "http://example.com", "null"):
        login = plugin.challenge(f"offer-{origin}", PASSWORD, user="bob")
        created = SecurityKey("bob").create(undecoded(plugin.detail["passkey_registration"]["challenge"]), origin)
        plugin.check(origin, "REJECT", origin=origin, **login, **created)


def triggering_by_get_is_a_write(site):
    session = {"Cookie": "; ".join(map("=".join, site.cli.administrator().cookies.items()))}
    read_only = {"Authorization": "Bearer " + site.cli("admin", "api-key", "create", "reader", "--scope=admin:read").strip()}
    for headers, status in [(session, 401), (read_only, 403)]:
        assert send(f"{site.url}/token/?user=alice", None, headers)[0] == 200
        assert send(f"{site.url}/validate/triggerchallenge?user=alice", None, headers)[0] == status


def otponly_needs_the_permission_and_a_usable_token(site):
    site.hotp("pia1", "pia")
    site.enroll("spass", serial="pia2", user="pia", pin=PIN)
    plugin, token = Plugin(site, "adfs"), {"serial": "pia1", "otponly": 1}
    plugin.headers["Authorization"] = "invalid"
    plugin.check("invalid-session", "REJECT", site.otp("pia1"), **token)
    plugin.check("with-pin", "ACCEPT", PIN + site.otp("pia1"), **token)
    plugin.sign_in()
    plugin.check("wrong-otp", "REJECT", "000000", **token)
    (listed,) = plugin.call("list", "OK", "token/", get=True, serial="pia1")["result"]["value"]["tokens"]
    assert listed["failcount"] == 1
    code = site.otp("pia1")
    plugin.check("other-user", "REJECT", code, user="alice", **token)
    plugin.check("wildcard", "REJECT", code, serial="pia*", otponly=1)
    plugin.check("pin-only-token", "REJECT", serial="pia2", otponly=1)
    site.policy("others", "admin", "*", "admin, test")
    site.cli("admin", "role", "remove", "service")
    for action, realm, expected in [
        ("show", "*", "REJECT"),
        ("triggerchallenge", "lab", "REJECT"),
        ("triggerchallenge", "office", "ACCEPT"),
    ]:
        site.policy("service", "admin", action, "service", realm)
        plugin.check(f"{action}-{realm}", expected, code, **token)
    site.cli("token", "disable", "pia1")
    plugin.check("disabled", "REJECT", site.otp("pia1"), **token)


GUARDS = [
    every_encoding_is_accepted,
    pam_keeps_its_own_prompt_after_an_empty_password,
    pam_shows_the_letter_and_cannot_skip_it,
    foreign_origins_cannot_register,
    triggering_by_get_is_a_write,
    otponly_needs_the_permission_and_a_usable_token,
]
