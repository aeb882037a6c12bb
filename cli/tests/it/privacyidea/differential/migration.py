"""Runs the same logins twice from the same state: at the old server alone, and through a migration as the manual describes."""

import contextlib
import json
import sqlite3
import urllib.parse
from dataclasses import dataclass

from devices import WEB_ORIGIN
from sites import Cli

from .logins import Login, draw_logins
from .network import TESSERA, reserved_port
from .session import SERVICE_ACCOUNT, Session, Verdict

PASSWORD = "password-of-the-owner"
# Logins before the migration, side by side, and after the switch.
EARLIER, FORWARDED, SWITCHED = 12, 30, 80


@dataclass
class Comparison:
    login: Login
    forwarded: bool
    old: Verdict
    new: Verdict
    # Tessera's latest audit rows, if the verdicts differ.
    audit: str


class MigrationFailed(Exception):
    pass


def copy_database(source, target):
    with contextlib.closing(sqlite3.connect(source)) as reader, contextlib.closing(sqlite3.connect(target)) as writer:
        reader.backup(writer)


@contextlib.contextmanager
def start_tessera(directory):
    with (
        reserved_port() as port,
        reserved_port() as cluster_port,
        Tessera(directory / "nodes", port=port, cluster_port=cluster_port, password=PASSWORD) as tessera,
    ):
        tessera.start_dev(environment={"TESSERA_HTTP_COMPATIBILITY": "privacyidea"}).admit_all()
        yield tessera


class Tessera(Cli):
    def __call__(self, *arguments, check=True):
        done = self.attempt(*arguments, cwd=self.directory)
        if check and done.returncode:
            raise MigrationFailed(f"{arguments} failed:\n{done.stdout}{done.stderr}")
        return done.stdout

    def has_locked(self, token):
        status = json.loads(self("why", token.owner.login, f"--realm={token.realm}", "--json", check=False) or "{}")
        entries = status.get("tokens", []) + status.get("unfamiliar_failures", [])
        return any(e["serial"] == token.serial and (e.get("reason") == "locked" or e.get("locked")) for e in entries)


def compare(site, tessera):
    """Returns the report's findings and a `Comparison` for each login."""
    server, snapshot, inbox = site.server, tessera.directory / "before.sqlite", site.services.inbox
    inbox.clear()
    old = Session(site, server.url)
    old.run(draw_logins(site, EARLIER))
    copy_database(server.database, snapshot)
    used, messages, logins = dict(old.used), dict(inbox), draw_logins(site, FORWARDED + SWITCHED)
    expected = old.run(logins)
    copy_database(snapshot, server.database)
    inbox.clear()
    inbox.update(messages)

    source = ["--from", server.config, "--accept=all", "--json"]
    tessera("policy", "set", "origins", "--scope=enrollment", f"--action=fido2_origins={WEB_ORIGIN}")
    tessera("config", "set", "policy_time_zone", "UTC")
    findings = json.loads(tessera("migrate", "run", *source))["findings"]
    tessera.exempt_plugin()
    assert site.services.url in tessera("config", "get", "yubico.url"), "logins would reach the real YubiCloud"
    trusted = filter(None, [site.settings.get("OverrideAuthorizationClient"), TESSERA])
    server.admin("system/setConfig", OverrideAuthorizationClient=", ".join(trusted))
    account = urllib.parse.urlencode({"service_account": SERVICE_ACCOUNT["username"], "secret": SERVICE_ACCOUNT["password"]})
    action = f"forward_server={server.url}/validate/check?{account}, forward_learn, forward_timeout=15"
    tessera("policy", "set", "old_server", "--scope=authentication", "--realm=*", f"--action={action}")
    new, comparisons = Session(site, f"{tessera.url}/privacyidea", used), []
    for number, (login, before) in enumerate(zip(logins, expected, strict=True)):
        if number == FORWARDED:
            tessera("migrate", "sync", *source)
            tessera("policy", "delete", "old_server")
            new.phone_host = tessera.url
        (after,) = new.run([login])
        search = ["audit", "search", "--action=*validate/*", f"--limit={sum(path != 'phone' for path, *_ in after.steps)}"]
        audit = tessera(*search) if after.accepted != before.accepted else ""
        if before.accepted and not after.accepted and login.token:
            after.locked = (after.locked and number < FORWARDED) or tessera.has_locked(login.token)
        comparisons.append(Comparison(login, number < FORWARDED, before, after, audit))
    return findings, comparisons
