"""Uses tokens at the real privacyIDEA, migrates them, and continues with the same devices at each Tessera node."""

import base64
import contextlib
import json
import re
import sqlite3
import sys
import tempfile
import time
from pathlib import Path

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding
from cryptography.hazmat.primitives.serialization import load_der_public_key

from devices import WEB_ORIGIN, Phone, SecurityKey, undecoded
from harness.process import attempt, output_of, run
from plugins import Plugin
from real_server import VENV, PrivacyIdea
from sites import PIN, Cli, PrivacyIdeaSite, Site

TOTP_SEED = "31323334" * 8


def plugin_for(url: str) -> Plugin:
    return Plugin(Site(url), "adfs")


class Codes:
    """An HOTP token or a TAN list."""

    def __init__(self, user: str, codes: list[str]) -> None:
        self.user, self.codes = user, iter(codes)
        self.used: list[str] = []

    def next_code(self) -> str:
        return next(self.codes)

    def log_in(self, url: str) -> None:
        plugin, code = plugin_for(url), self.next_code()
        for number, used in enumerate(self.used):
            plugin.check(f"{self.user}-replay-{number}", "REJECT", PIN + used, user=self.user)
        plugin.check(f"{self.user}-other-user", "REJECT", PIN + code, user="bob")
        plugin.check(self.user, "ACCEPT", PIN + code, user=self.user)
        self.used.append(code)


class Totp(Codes):
    """Runs ahead of the clock by one step per login, which is within both servers' windows."""

    step, was_at_old_server = 0, False

    def log_in(self, url: str) -> None:
        is_tessera = url.endswith("/privacyidea")
        if is_tessera and self.was_at_old_server:
            # The migration discards a drift of one step, so Tessera may need two codes in a row to learn it.
            plugin_for(url).check("carla-drift", None, PIN + self.next_code(), user=self.user)
        self.was_at_old_server = not is_tessera
        super().log_in(url)

    def next_code(self) -> str:
        self.step = max(self.step + 1, int(time.time()) // 60)
        return run("oathtool", "--totp=sha256", "-s60", f"--now=@{self.step * 60}", TOTP_SEED).strip()


class WebAuthn:
    def __init__(self, old: PrivacyIdeaSite) -> None:
        self.key = SecurityKey("ida")
        old.security_key("ida1", "ida", self.key)

    def log_in(self, url: str, expected: str = "ACCEPT", origin: str = WEB_ORIGIN) -> None:
        plugin = plugin_for(url)
        login = plugin.challenge("webauthn-pin", PIN, user="ida")
        challenge = plugin.detail["multi_challenge"][0]["attributes"]["webAuthnSignRequest"]["challenge"]
        plugin.check("webauthn", expected, origin=origin, **login, **self.key.get(challenge, origin, legacy_names=True))


class Passkey:
    def __init__(self, old: PrivacyIdeaSite) -> None:
        self.key, offer = SecurityKey("kim"), old.enroll("passkey", user="kim")
        options = offer["passkey_registration"]
        self.handle, created = options["user"]["id"], self.key.create(undecoded(options["challenge"]), WEB_ORIGIN)
        old.enroll(
            "passkey", user="kim", serial=offer["serial"], transaction_id=offer["transaction_id"], origin=WEB_ORIGIN, **created
        )

    def log_in(self, url: str, expected: str = "ACCEPT") -> None:
        plugin = plugin_for(url)
        request = plugin.call("initialize", "CHALLENGE", "validate/initialize", type="passkey")["detail"]["passkey"]
        signed = self.key.get(undecoded(request["challenge"]), WEB_ORIGIN)
        plugin.check(
            "passkey", expected, transaction_id=request["transaction_id"], origin=WEB_ORIGIN, userHandle=self.handle, **signed
        )
        assert expected != "ACCEPT" or plugin.detail["username"] == "kim"


class Push:
    def __init__(self, pairing_url: str) -> None:
        self.phone = Phone(pairing_url)
        self.paired_url = self.phone.url

    def log_in(self, url: str, path: str = "/ttype/push") -> None:
        # This stands in for the host name moving to the new server. The path stays the same.
        self.phone.url = url.removesuffix("/privacyidea") + path
        plugin = plugin_for(url)
        login = plugin.challenge("push-pin", PIN, user="hugo")
        plugin.poll("push-unanswered", "REJECT", login)
        prompt = self.phone.prompt()
        assert prompt["url"] == self.paired_url, prompt
        signed = "{nonce}|{url}|{serial}|{question}|{title}|{sslverify}|{require_presence}".format(**prompt)
        pinned_key = load_der_public_key(base64.b64decode(self.phone.server_key))
        pinned_key.verify(base64.b32decode(prompt["signature"]), signed.encode(), padding.PKCS1v15(), hashes.SHA256())
        self.phone.answer(presence_answer=plugin.detail["presence_answer"])
        plugin.check("push", "ACCEPT", **login)
        plugin.check("push-replay", "REJECT", **login)


def check_pskc_export(server: PrivacyIdea, tessera: Cli) -> None:
    """The real export has the seeds that the migration has written."""
    file, environment = tessera.directory / "export.xml", {"PRIVACYIDEA_CONFIGFILE": server.config, "HOME": tessera.directory}
    command = [VENV / "bin/pi-tokenjanitor", "find", "export", "--format=pskc", f"--file={file}"]
    export = attempt(*command, env=environment)
    (key,) = re.findall(r"\b[0-9a-f]{32}\b", output_of(export) + export.stderr)
    report = json.loads(tessera("token", "import", file, "--preshared-key", key, "--dry-run", "--json"))
    assert report["unchanged"] == 2, report
    assert {token["serial"]: token["hash"] for token in report["first"]} == {"alice1": "sha1", "carla1": "sha256"}


def check_migration(server: PrivacyIdea, tessera: Cli, urls: tuple[str, ...]) -> None:
    old, nodes = PrivacyIdeaSite(server, tessera.directory), [f"{url}/privacyidea" for url in urls]
    old.confirm_push_by("hugo", "presence")
    old.hotp("alice1", "alice")
    old.enroll("totp", serial="carla1", user="carla", pin=PIN, otpkey=TOTP_SEED, hashlib="sha256", timeStep=60, timeWindow=600)
    tans = old.enroll("tan", serial="dora1", user="dora", pin=PIN, otpkey="41" * 20)["otps"]
    webauthn, passkey, push = WebAuthn(old), Passkey(old), Push(old.pairing_url("hugo1", "hugo"))
    devices = [
        Codes("alice", old.otps["alice1"]),
        Totp("carla", []),
        Codes("dora", list(tans.values())),
        webauthn,
        passkey,
        push,
    ]

    def log_in_with_each_device(url: str) -> None:
        for device in devices:
            device.log_in(url)

    log_in_with_each_device(old.url)
    tessera("policy", "set", "origins", "--scope=enrollment", f"--action=fido2_origins={WEB_ORIGIN}")
    tessera("migrate", "run", "--from", server.config, "--accept=all")
    log_in_with_each_device(old.url)
    # Each sync must invalidate what the old server has accepted, without reviving what Tessera has accepted.
    for node in nodes:
        tessera("migrate", "sync", "--from", server.config)
        log_in_with_each_device(node)
    tessera("migrate", "compare", "--from", server.config)
    listing = tessera("token", "export")
    assert "PRIVATE KEY" not in listing and "private_key" not in listing and "tan.tan" not in listing
    check_pskc_export(server, tessera)

    webauthn.log_in(nodes[0], "REJECT", "https://example.net")
    webauthn.log_in(nodes[0], "REJECT", "https://wiki.example.com")
    webauthn.log_in(nodes[0])

    # eduMFA stores and signs the same data as privacyIDEA, under another type and path.
    with contextlib.closing(sqlite3.connect(server.database)) as database, database:
        database.execute("UPDATE token SET tokentype = 'edupush' WHERE tokentype = 'push'")
    tessera("migrate", "compare", "--from", server.config)
    push.log_in(nodes[0], "/ttype/edupush")


def main(password: str, *urls: str) -> None:
    with tempfile.TemporaryDirectory() as directory, PrivacyIdea.start(Path(directory)) as server:
        check_migration(server, Cli(Path(directory), urls=urls[:1], password=password), urls)


if __name__ == "__main__":
    main(*sys.argv[1:])
