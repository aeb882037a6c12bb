"""Tests the guarantees of docs/reference/threat-model.md on a running cluster, however it came to be.

An Owner adds a realm, applications and staff, and enrolls a token. A stranger, a password thief, the reader of a link, a
leaver and a help desk then try what they can. They try again after each change that might weaken the cluster.
"""

import contextlib
import hashlib
import json
from collections.abc import Callable, Iterator
from typing import Any
from urllib.parse import urlsplit

from harness.browser import Browser
from harness.client import ApiError, Client, upload
from harness.otp import hotp

REALM, ADMIN_REALM = "attacked", "linotp_admins"
# The users' password, and its hash from crypt(3).
PASSWORD, PASSWORD_HASH = "geheim", "$5$salt$6fJMAXmC4lPG9k9rwrM8yzXczDaxp7mD.bY7UH4/Hl2"
STAFF_PASSWORD, PIN = "password-of-the-staff", "pin-4711"
FIRST_FACTORS = ("password", "pin", "application")


class Token:
    """An HOTP token whose seed follows from its serial."""

    def __init__(self, issuer: Client, serial: str, user: str, realm: str = REALM, pin: str = "") -> None:
        self.serial, self.seed, self.counter = serial, hashlib.sha1(serial.encode()).hexdigest(), 0
        issuer.post("/admin/init", type="hmac", serial=serial, otpkey=self.seed, otplen=6, user=user, realm=realm, pin=pin)

    @property
    def code(self) -> str:
        return hotp(self.seed, self.counter)

    def use(self) -> str:
        self.counter += 1
        return hotp(self.seed, self.counter - 1)


def succeeds(call: Callable[..., Any], *arguments: Any, **parameters: Any) -> bool:
    """A server error is no answer, so it fails the test."""
    try:
        return bool(call(*arguments, **parameters))
    except ApiError as error:
        if error.status >= 500:
            raise
        return False


class Site:
    """The cluster as its Owner prepares it."""

    def __init__(self, owner: Client, login: str, password: str) -> None:
        self.owner, self.login, self.password, self.serials = owner, login, password, 0
        self.import_users(alice=1, bob=2, carol=3, leaver=900)
        owner.post("/system/setRealm", realm=REALM, resolvers=owner.get("/system/getResolvers")[REALM]["spec"])
        owner.post("/system/setConfig", key="selfservice.url", value="https://otp.example.org")
        for factor in FIRST_FACTORS:
            fields = {"type": "api", "realm": REALM, "first_factor": factor, "secret": f"key-{factor}".ljust(32, "x")}
            owner.post("/system/setApplication", name=f"attacked-{factor}", **fields)
        self.alice, self.leaver = self.enroll(owner, "alice"), self.enroll(owner, "leaver", pin=PIN)
        assert self.logs_in("pin", "leaver", PIN + self.leaver.use())
        self.import_users(alice=1, bob=2, carol=3, hire=900)
        owner.post("/admins/add", username="desk", password=STAFF_PASSWORD, role="helpdesk")
        owner.post("/admins/add", username="newcomer", password=STAFF_PASSWORD, role="owner")
        self.newcomers_link = owner.detail["link"]
        # In an upgraded cluster, this version still exempts the Owner.
        self.early_version = owner.get("/system/config/history", limit=1)["current"]
        self.owners_token = self.enroll(owner, login, ADMIN_REALM)
        self.desk = self.browser()
        self.desk.post("/admin/login", username="desk", password=STAFF_PASSWORD, otp=self.enroll(owner, "desk", ADMIN_REALM).use())

    def import_users(self, **ids: int) -> None:
        file = "".join(f"{login}:{PASSWORD_HASH}:{number}:100:{login}:/:/bin/sh\n" for login, number in ids.items())
        self.owner.post("/tools/import_users", resolver=REALM, format="passwd", file=file)

    def enroll(self, issuer: Client, user: str, realm: str = REALM, pin: str = "") -> Token:
        self.serials += 1
        return Token(issuer, f"ATTACKED{self.serials}", user, realm, pin)

    def browser(self) -> Browser:
        """Returns a client without a session, which reaches the cluster as the Owner's does."""
        browser = Browser(self.owner.url.geturl())
        vars(browser)["connect"] = self.owner.connect
        return browser

    def follow(self, link: str) -> str:
        """Sets up the link's token, and returns its next code."""
        return self.browser().enroll(urlsplit(link)._replace(scheme="", netloc="").geturl())

    def logs_in(self, first_factor: str, user: str, typed: str) -> bool:
        gateway = self.browser()
        gateway.headers["X-Tessera-Application-Key"] = f"key-{first_factor}".ljust(32, "x")
        return gateway.accepted(user=user, **{"pass": typed})

    def signs_in(self, login: str, password: str, code: str = "") -> bool:
        browser = self.browser()
        succeeds(browser.post, "/admin/login", username=login, password=password, otp=code)
        return succeeds(browser.get, "/admin/show", serial=self.alice.serial)

    @contextlib.contextmanager
    def as_a_stranger(self) -> Iterator[None]:
        """Disables the applications with LinOTP's rules, through which an upgrade or a migration admits this machine."""
        listed = self.owner.get("/system/config/export").get("applications", {})
        names = [name for name, fields in listed.items() if fields["type"] == "linotp" and fields.get("enabled", True)]
        for name in names:
            self.owner.post("/system/setApplication", name=name, enabled="false")
        yield
        for name in names:
            self.owner.post("/system/setApplication", name=name, enabled="true")


# Each attacker yields what they have tried, and whether it worked.
Attempts = Iterator[tuple[str, bool]]


def stranger(site: Site) -> Attempts:
    check, token = site.browser().accepted, site.owners_token
    yield "an Owner's code", succeeds(check, user=site.login, realm=ADMIN_REALM, **{"pass": token.code})
    yield "an Owner's code by serial", succeeds(check, serial=token.serial, **{"pass": token.code})
    with site.as_a_stranger():
        for typed in (site.alice.code, PASSWORD + site.alice.code):
            yield "a code", succeeds(check, user="alice", realm=REALM, **{"pass": typed})
        yield "a code by serial", succeeds(check, serial=site.alice.serial, **{"pass": site.alice.code})
    assert site.logs_in("password", "alice", PASSWORD + site.alice.use()), "the stranger has used up the code"


def password_thief(site: Site) -> Attempts:
    yield "the Owner's sign-in", site.signs_in(site.login, site.password)
    for login in ("desk", "newcomer"):
        yield f"the sign-in of {login}", site.signs_in(login, STAFF_PASSWORD)
    for user in ("alice", "carol"):
        yield f"a login as {user}", site.logs_in("password", user, PASSWORD)
    for user, password in ((f"alice@{REALM}", PASSWORD), (f"carol@{REALM}", PASSWORD), (f"newcomer@{ADMIN_REALM}", STAFF_PASSWORD)):
        browser = site.browser()
        succeeds(browser.post, "/userservice/login", login=user, password=password)
        session = browser.cookies.get("user_selfservice", "")
        yield f"a token for {user}", succeeds(browser.post, "/userservice/enroll", type="totp", genkey=1, session=session)
    assert site.signs_in(site.login, site.password, site.owners_token.use())


def link_reader(site: Site) -> Attempts:
    code = site.follow(site.owner.post("/admin/invite", user="bob", realm=REALM, send="false")["link"])
    for factor in ("password", "pin"):
        yield f"a login with the {factor} left out", site.logs_in(factor, "bob", code)
    assert site.logs_in("password", "bob", PASSWORD + code)


def leaver(site: Site) -> Attempts:
    for user in ("leaver", "hire"):
        for factor, first in zip(FIRST_FACTORS, (PASSWORD, PIN, ""), strict=True):
            yield f"a login as {user} with the {factor}", site.logs_in(factor, user, first + site.leaver.code)


def help_desk(site: Site) -> Attempts:
    desk = site.desk
    yield "a login with a token that it issued", site.logs_in("password", "alice", site.enroll(desk, "alice").code)
    for login in (site.login, "newcomer"):
        yield f"a token for {login}", succeeds(site.enroll, desk, login, ADMIN_REALM)
        yield f"a link for {login}", succeeds(desk.post, "/admin/invite", user=login, realm=ADMIN_REALM, send="false")
    changes: dict[str, dict[str, str]] = {
        "/admin/losttoken": {"serial": site.owners_token.serial},
        "/admin/remove": {"serial": site.owners_token.serial},
        "/admins/password": {"username": site.login, "password": "chosen-by-the-help-desk"},
        "/admins/roles/set": {"username": "desk", "role": "owner"},
        "/system/setApplication": {"name": "open", "type": "linotp", "address": "10.0.0.0/8"},
        "/system/setPolicy": {"name": "open", "scope": "authentication", "action": "passthru", "realm": "*", "user": "*"},
    }
    for path, parameters in changes.items():
        yield path, succeeds(desk.post, path, **parameters)


def delete_settings(site: Site) -> None:
    for key in site.owner.get("/system/config/export").get("settings", {}).keys() - {"selfservice.url"}:
        succeeds(site.owner.post, "/system/delConfig", key=key)


def prune(site: Site) -> None:
    export = site.owner.get("/system/config/export")
    file = {part: export[part] for part in ("resolvers", "realms", "applications")}
    file["settings"] = {"selfservice.url": export["settings"]["selfservice.url"]}
    succeeds(site.owner.request, "POST", "/system/config/apply?prune=true&enforce=true", *upload(json.dumps(file).encode()))


def roll_back(site: Site) -> None:
    site.owner.post("/system/config/rollback", version=site.early_version, enforce="true")


def attack(owner: Client, login: str, password: str) -> None:
    """Fails if an attacker succeeds. `owner` is the session of a local Owner, who needs a token from then on."""
    site, successes = Site(owner, login, password), []
    for change in (None, delete_settings, prune, roll_back):
        if change:
            change(site)
        for attacker in (stranger, password_thief, link_reader, leaver, help_desk):
            when = f"after {change.__name__}" if change else "at first"
            successes += [f"{attacker.__name__}, {when}: {attempt}" for attempt, worked in attacker(site) if worked]
    code = site.follow(site.newcomers_link)
    if site.signs_in("newcomer", "", code) or site.signs_in("newcomer", code):
        successes.append("an administrator's link alone")
    assert not successes, "\n".join(successes)
    assert site.signs_in("newcomer", STAFF_PASSWORD, code)
