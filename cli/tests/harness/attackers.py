"""Tests the guarantees of docs/reference/threat-model.md on a running cluster, however it came to be.

An Owner adds a realm, applications and staff, and enrolls a token. A stranger, a password thief, the reader of a link, a
leaver and a help desk then try what they can. They try again after each change that might weaken the cluster.

Each attempt must be refused for its own reason, so that neither a typo nor a locked token passes for a safeguard.
"""

import contextlib
import hashlib
import json
from collections.abc import Iterator
from typing import Any
from urllib.parse import urlsplit

from harness.browser import Browser
from harness.client import Client, upload
from harness.otp import hotp

REALM, ADMIN_REALM = "attacked", "linotp_admins"
# The users' password, and its hash from crypt(3).
PASSWORD, PASSWORD_HASH = "geheim", "$5$salt$6fJMAXmC4lPG9k9rwrM8yzXczDaxp7mD.bY7UH4/Hl2"
STAFF_PASSWORD, PIN = "password-of-the-staff", "pin-4711"
# The applications are named after their first factor or type.
APPLICATIONS = {
    factor: {"type": "api", "realm": REALM, "first_factor": factor} for factor in ("password", "pin", "application")
}
APPLICATIONS["linotp"] = {"type": "linotp"}
SUCCESS = "success"


def key_of(application: str) -> str:
    return f"key-{application}".ljust(32, "x")


def outcome(client: Client, path: str, **parameters: Any) -> str:
    """Returns `SUCCESS`, the kind of error, or the reason for a rejection if the reply has one."""
    reply = json.loads(client.send("POST", path, parameters)[1])
    if error := reply["result"].get("error"):
        return str(error["kind"])
    return SUCCESS if reply["result"]["value"] else str((reply.get("detail") or {}).get("reason", "rejected"))


class Token:
    """An HOTP token whose seed follows from its serial."""

    def __init__(self, serial: str, user: str, realm: str, pin: str = "") -> None:
        self.serial, self.seed, self.counter = serial, hashlib.sha1(serial.encode()).hexdigest(), 0
        self.parameters = {"type": "hmac", "serial": serial, "otpkey": self.seed, "user": user, "realm": realm, "pin": pin}

    @property
    def code(self) -> str:
        return hotp(self.seed, self.counter)

    def use(self) -> str:
        self.counter += 1
        return hotp(self.seed, self.counter - 1)


class Site:
    """The cluster as its Owner prepares it."""

    def __init__(self, owner: Client, login: str, password: str) -> None:
        self.owner, self.login, self.password, self.serials = owner, login, password, 0
        # The login's permissions may come from hand-written policies, which the Owner is going to prune.
        owner.post("/admins/roles/set", username=login, role="owner")
        self.import_users(leaver=900)
        owner.post("/system/setRealm", realm=REALM, resolvers=owner.get("/system/getResolvers")[REALM]["spec"])
        owner.post("/system/setConfig", key="selfservice.url", value="https://otp.example.org")
        for name, fields in APPLICATIONS.items():
            owner.post("/system/setApplication", name=f"{REALM}-{name}", secret=key_of(name), **fields)
        if any(policy["action"] == "authorize" for policy in self.export().get("policies", {}).values()):
            owner.post("/system/setPolicy", name=REALM, scope="authorization", action="authorize", realm=REALM, user="*")
        self.alice, self.leaver = self.enroll(owner, "alice"), self.enroll(owner, "leaver", pin=PIN)
        assert self.log_in("pin", PIN + self.leaver.use(), user="leaver") == SUCCESS
        self.import_users(hire=900)
        owner.post("/admins/add", username="desk", password=STAFF_PASSWORD, role="helpdesk")
        owner.post("/admins/add", username="newcomer", password=STAFF_PASSWORD, role="owner")
        self.newcomers_link = owner.detail["link"]
        # In an upgraded cluster, this version still exempts the Owner.
        self.early_version = self.version()
        self.owners_token = self.enroll(owner, login, ADMIN_REALM)
        self.desk = self.browser()
        self.desk.post(
            "/admin/login", username="desk", password=STAFF_PASSWORD, otp=self.enroll(owner, "desk", ADMIN_REALM).use()
        )

    def import_users(self, **more: int) -> None:
        ids = {"alice": 1, "bob": 2, "carol": 3, "dave": 4} | more
        file = "".join(f"{login}:{PASSWORD_HASH}:{number}:100:{login}:/:/bin/sh\n" for login, number in ids.items())
        self.owner.post("/tools/import_users", resolver=REALM, format="passwd", file=file)

    def version(self) -> int:
        return int(self.owner.get("/system/config/history", limit=1)["current"])

    def export(self) -> Any:
        return self.owner.get("/system/config/export")

    def guards_portal(self) -> bool:
        return bool(self.export()["policies"].get("self_enrollment_portal", {}).get("realm") == "*")

    def new_token(self, user: str, realm: str, pin: str = "") -> Token:
        self.serials += 1
        return Token(f"ATTACKED{self.serials}", user, realm, pin)

    def enroll(self, issuer: Client, user: str, realm: str = REALM, pin: str = "") -> Token:
        token = self.new_token(user, realm, pin)
        issuer.post("/admin/init", **token.parameters)
        return token

    def browser(self) -> Browser:
        """Returns a client without a session, which reaches the cluster as the Owner's does."""
        browser = Browser(self.owner.url.geturl())
        vars(browser)["connect"] = self.owner.connect
        return browser

    def follow(self, link: str) -> str:
        """Sets up the link's token, and returns its next code."""
        return self.browser().enroll(urlsplit(link)._replace(scheme="", netloc="").geturl(), pin=PIN)

    def log_in(self, application: str | None, typed: str, **who: str) -> str:
        """Returns the outcome. Only the audit log has the reason for a rejection."""
        gateway = self.browser()
        if application:
            gateway.headers["X-Tessera-Application-Key"] = key_of(application)
        if (found := outcome(gateway, "/validate/check", **who, **{"pass": typed})) != "rejected":
            return found
        rows = json.loads(self.owner.text("/audit/search?action=validate/check&sortorder=desc&page=1&rp=1"))["rows"]
        return str(rows[0].get("reason"))

    def sign_in(self, login: str, password: str, code: str = "") -> str:
        """Any reply that leaves a session is a success."""
        browser = self.browser()
        found = outcome(browser, "/admin/login", username=login, password=password, otp=code)
        has_session = outcome(browser, "/admin/show", serial=self.alice.serial) != "unauthenticated"
        assert has_session or found != SUCCESS
        return SUCCESS if has_session else found

    @contextlib.contextmanager
    def as_a_stranger(self) -> Iterator[None]:
        """Disables the applications through which an upgrade or a migration admits this machine."""
        listed = self.export()["applications"].items()
        names = [name for name, fields in listed if fields["type"] == "linotp" and fields["enabled"] and REALM not in name]
        for name in names:
            self.owner.post("/system/setApplication", name=name, enabled="false")
        yield
        for name in names:
            self.owner.post("/system/setApplication", name=name, enabled="true")


# Each attacker yields what they have tried, its outcome, and the expected outcomes, separated by spaces.
Attempts = Iterator[tuple[str, str, str]]


def stranger(site: Site) -> Attempts:
    owners, alices, refused = site.owners_token, site.alice, "no_application application_disabled"
    with site.as_a_stranger():
        for typed in (alices.code, PASSWORD + alices.code):
            yield "a code", site.log_in(None, typed, user="alice", realm=REALM), refused
        yield "a code by serial", site.log_in(None, alices.code, serial=alices.serial), refused
    yield "alice's own login", site.log_in("password", PASSWORD + alices.use(), user="alice"), SUCCESS
    for typed in (owners.code, site.password + owners.code):
        yield (
            "an Owner's code at an application",
            site.log_in("linotp", typed, user=site.login, realm=ADMIN_REALM),
            "not_in_realm",
        )
    yield "an Owner's code by serial", site.log_in("linotp", owners.code, serial=owners.serial), "not_in_realm"


def password_thief(site: Site) -> Attempts:
    yield "the Owner's sign-in", site.sign_in(site.login, site.password), "otp_required"
    yield "the help desk's sign-in", site.sign_in("desk", STAFF_PASSWORD), "otp_required"
    yield "an invited Owner's sign-in", site.sign_in("newcomer", STAFF_PASSWORD), "token_required"
    yield "a login as alice", site.log_in("password", PASSWORD, user="alice"), "wrong_password"
    yield "a login without a token", site.log_in("password", PASSWORD, user="carol"), "user_has_no_token"
    # The portal knows no administrators, and asks everyone else for a second factor.
    # Only where no policy asks for one does a user without a token get in, to a portal that allows nothing.
    unguarded = ("/selfservice/confirm /selfservice/", "unauthenticated denied")
    for user, password, stop, refusal in [
        (f"alice@{REALM}", PASSWORD, "/selfservice/confirm", "unauthenticated"),
        (
            f"carol@{REALM}",
            PASSWORD,
            *(("/selfservice/confirm", "unauthenticated") if site.guards_portal() else unguarded),
        ),
        (f"newcomer@{ADMIN_REALM}", STAFF_PASSWORD, "/selfservice/login", "unauthenticated"),
    ]:
        browser = site.browser().visit("/selfservice/login").submit("password", username=user, password=password)
        yield f"the portal of {user}", urlsplit(browser.visit("/selfservice/").location).path, stop
        browser = site.browser()
        outcome(browser, "/userservice/login", login=user, password=password)
        session = browser.cookies.get("user_selfservice", "")
        assert session or ADMIN_REALM in user, "the password was not accepted"
        enrolled = outcome(browser, "/userservice/enroll", type="totp", genkey=1, session=session)
        yield f"a token for {user}", enrolled, refusal
    yield "the Owner's own sign-in", site.sign_in(site.login, site.password, site.owners_token.use()), SUCCESS


def link_reader(site: Site) -> Attempts:
    invitation = site.owner.post("/admin/invite", user="bob", realm=REALM, send="false")
    code = site.follow(invitation["link"])
    for typed in (code, PIN + code):
        yield "a login without the password", site.log_in("password", typed, user="bob"), "wrong_password"
    yield "bob's own login", site.log_in("password", PASSWORD + code, user="bob"), SUCCESS
    site.owner.post("/admin/remove", serial=invitation["serial"])


def leaver(site: Site) -> Attempts:
    for application, first in {"password": PASSWORD, "pin": PIN, "application": "", "linotp": PIN}.items():
        for user, reason in {"leaver": "unknown_user", "hire": "token_suspended"}.items():
            found = site.log_in(application, first + site.leaver.code, user=user, realm=REALM)
            yield f"a login as {user} at {application}", found, reason
    yield "a login by serial", site.log_in("linotp", PIN + site.leaver.code, serial=site.leaver.serial), "token_suspended"


def help_desk(site: Site) -> Attempts:
    issued = site.enroll(site.desk, "dave")
    yield "a login with a token that it issued", site.log_in("password", issued.code, user="dave"), "wrong_password"
    yield "dave's own login", site.log_in("password", PASSWORD + issued.code, user="dave"), SUCCESS
    site.owner.post("/admin/remove", serial=issued.serial)
    changes: list[tuple[str, dict[str, str]]] = [
        ("/admin/losttoken", {"serial": site.owners_token.serial}),
        ("/admin/remove", {"serial": site.owners_token.serial}),
        ("/admins/password", {"username": site.login, "password": "chosen-by-the-help-desk"}),
        ("/admins/roles/set", {"username": "desk", "role": "owner"}),
        ("/system/setApplication", {"name": "open", "type": "linotp", "address": "10.0.0.0/8"}),
        ("/system/setPolicy", {"name": "open", "scope": "authentication", "action": "passthru", "realm": "*", "user": "*"}),
    ]
    for login in (site.login, "newcomer"):
        changes.append(("/admin/init", site.new_token(login, ADMIN_REALM).parameters))
        changes.append(("/admin/invite", {"user": login, "realm": ADMIN_REALM, "send": "false"}))
    for path, parameters in changes:
        yield f"{path} {parameters}", outcome(site.desk, path, **parameters), "denied"


def delete_settings(site: Site) -> None:
    for key in site.export()["settings"].keys() - {"selfservice.url"}:
        site.owner.post("/system/delConfig", key=key)


def prune(site: Site) -> None:
    export = site.export()
    # The providers stay, because a managed one cannot be removed without its password.
    file = {part: export.get(part, {}) for part in ("resolvers", "realms", "applications", "radius_clients", "sms_providers")}
    file["settings"] = {"selfservice.url": export["settings"]["selfservice.url"]}
    site.owner.request("POST", "/system/config/apply?prune=true&enforce=true", *upload(json.dumps(file).encode()))


def delete_portal_policy(site: Site) -> None:
    if "self_enrollment_portal" in site.export()["policies"]:
        site.owner.post("/system/delPolicy", name="self_enrollment_portal")


def roll_back(site: Site) -> None:
    site.owner.post("/system/config/rollback", version=site.early_version, enforce="true")


def administrators_link_reader(site: Site) -> Attempts:
    code = site.follow(site.newcomers_link)
    for password in ("", PIN, PIN + code):
        yield "a sign-in without the password", site.sign_in("newcomer", password, PIN + code), "bad_credentials"
    # The link asks for a PIN only on some sites.
    own = [site.sign_in("newcomer", STAFF_PASSWORD, typed) for typed in (code, PIN + code)]
    yield "the newcomer's own sign-in", SUCCESS if SUCCESS in own else own[0], SUCCESS


def attack(owner: Client, login: str, password: str) -> None:
    """Fails if an attacker succeeds. `owner` is the session of a local Owner, who needs a token from then on."""
    site, surprises = Site(owner, login, password), []

    def run(when: str, *attackers: Any) -> None:
        for attacker in attackers:
            for attempt, found, expected in attacker(site):
                if found not in expected.split():
                    surprises.append(f"{attacker.__name__}, {when}: {attempt}: {found} instead of {expected}")

    for change in (None, delete_settings, prune, delete_portal_policy, roll_back):
        if change:
            change(site)
        run(f"after {change.__name__}" if change else "at first", stranger, password_thief, link_reader, leaver, help_desk)
        # Some sites keep the failures after a successful login.
        owner.post("/admin/reset", serial=site.alice.serial)
    run("at last", administrators_link_reader)
    assert not surprises, "\n".join(surprises)
