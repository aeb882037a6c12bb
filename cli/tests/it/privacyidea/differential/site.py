"""Fills an old server through its API."""

import contextlib
import sqlite3

from devices import RP_ID

from .network import GATEWAY, PROXY
from .policies import add_policies
from .services import RADIUS_SECRET, YUBICO_KEY
from .tokens import TYPES

# The share of sites that do not leave the setting at its default, and its values.
SETTINGS = {
    "splitAtSign": (60, ["True", "True", "1", "False"]),
    "PrependPin": (35, ["True", "True", "False"]),
    "IncFailCountOnFalsePin": (40, ["True", "False"]),
    "ResetFailcounterOnPIN": (10, ["True", "False"]),
    "AutoResync": (25, ["True", "False"]),
    "DefaultMaxFailCount": (25, ["5", "20"]),
    "DefaultCountWindow": (20, ["5", "20"]),
    "DefaultChallengeValidityTime": (30, ["300"]),
    "failcounter_clear_timeout": (25, ["60", "0"]),
    "UserCacheExpiration": (10, ["3600"]),
    "ReturnSamlAttributes": (20, ["True"]),
    "OverrideAuthorizationClient": (65, [GATEWAY, GATEWAY, f"{GATEWAY}, {PROXY}", f"127.0.3.0/24, {PROXY}"]),
}


class Site:
    def __init__(self, chance, server, services, directory):
        self.chance, self.server, self.services, self.directory = chance, server, services, directory
        # `calls` has all that was configured, for the description of a difference.
        self.tokens, self.calls = [], []
        self.push_type, self.waits_for_push = "edupush" if server.product == "edumfa" else "push", chance.percent(20)
        self.asks_presence = self.push_type == "push" and not self.waits_for_push and chance.percent(30)
        self.pin_sources = {realm: chance.weighted({"tokenpin": 55, "userstore": 35, "none": 10}) for realm in directory.realms}
        self.settings = {name: chance.choice(values) for name, (share, values) in SETTINGS.items() if chance.percent(share)}
        directory.configure(self.admin)
        self.add_services()
        self.admin("system/setConfig", **self.settings)
        self.add_tokens()
        self.owner_ids = dict(self.query("SELECT serial, user_id FROM token JOIN tokenowner ON token_id = token.id"))
        add_policies(self)

    def admin(self, path, /, **fields):
        self.calls.append((path, fields))
        return self.server.admin(path, **fields)

    def query(self, statement, *values):
        with contextlib.closing(sqlite3.connect(self.server.database)) as database:
            return database.execute(statement, values).fetchall()

    def is_locked(self, token):
        return bool(self.query("SELECT 1 FROM token WHERE serial = ? AND failcount >= maxfail", token.serial))

    def policy(self, name, scope, action, realm="", **fields):
        self.admin(f"policy/{name}", scope=scope, action=action, realm=realm, **fields)

    def add_services(self):
        services, package = self.services, self.server.package
        options = {"URL": f"{services.url}/sms", "HTTP_METHOD": self.chance.choice(["GET", "POST"]), "TIMEOUT": "60"}
        options |= {"to": "{phone}", "text": "{otp}"}
        options |= self.chance.choice([{}, {"RETURN_SUCCESS": "queued"}, {"RETURN_FAIL": "error"}])
        if options["HTTP_METHOD"] == "POST" and self.chance.percent(40):
            options["SEND_DATA_AS_JSON"] = "yes"
        module = f"{package}.lib.smsprovider.HttpSMSProvider.HttpSMSProvider"
        self.admin("smsgateway", name="carrier", module=module, **{f"option.{name}": value for name, value in options.items()})
        self.admin("smtpserver/relay", server="127.0.0.1", port=services.mail_port, sender="otp@uni.example")
        dictionary = self.server.config.with_name("dictionary")
        attributes = ["User-Name 1 string", "User-Password 2 string", "State 24 octets", "NAS-Identifier 32 string"]
        dictionary.write_text("".join(f"ATTRIBUTE {line}\n" for line in [*attributes, "Message-Authenticator 80 octets"]))
        radius = {"server": "127.0.0.1", "port": services.radius_port, "secret": RADIUS_SECRET, "dictionary": str(dictionary)}
        self.admin("radiusserver/legacy", **radius)
        self.admin(f"{package}server/far", url=services.url)
        settings = {"sms.identifier": "carrier", "email.identifier": "relay", "radius.dictfile": str(dictionary)}
        settings |= {"yubico.id": "7", "yubico.secret": YUBICO_KEY, "yubico.url": f"{services.url}/yubicloud"}
        self.admin("system/setConfig", **settings)
        push, party = self.push_type, f"webauthn_relying_party_id={RP_ID}, webauthn_relying_party_name=Uni"
        self.policy("keys", "enrollment", f"{party}, webauthn_authenticator_attestation_level=none")
        pairing = f"{push}_firebase_configuration=poll only, {push}_registration_url={self.server.url}/ttype/{push}"
        self.policy("phones", "enrollment", pairing)

    def add_tokens(self):
        chance, directory = self.chance, self.directory
        homes = {
            user: [realm for realm in directory.realms if directory.resolve(user.login, realm)[0] is user]
            for user in directory.users
        }
        owners = [user for user, realms in homes.items() if realms]
        owners = chance.sample(owners, len(owners) * 3 // 4)
        kinds = [kind for kind in TYPES if kind != "passkey" or self.server.product == "privacyidea"]
        kinds += [chance.weighted({kind: share for kind, (_, share) in TYPES.items()}) for _ in range(10)]
        chance.shuffle(kinds)
        for number, kind in enumerate(kinds):
            owner = owners[number % len(owners)]
            realm = homes[owner][0] if chance.percent(70) else chance.choice(homes[owner])
            token = TYPES[kind][0](self, self.push_type if kind == "push" else kind, owner, realm)
            self.tokens.append(token)
            owner.tokens.append(token)
            if chance.percent(12):
                self.admin(f"token/realm/{token.serial}", realms=",".join(directory.realms_of(owner)))
            if chance.percent(25):
                path, fields = chance.choice(TOKEN_CHANGES)
                self.admin(f"token/{path}", serial=token.serial, **fields)


TOKEN_CHANGES = [
    ("disable", {}),
    ("disable", {}),
    ("revoke", {}),
    ("set", {"max_failcount": 2}),
    ("set", {"max_failcount": 3}),
    ("set", {"count_window": 30}),
    ("set", {"count_auth_max": 3}),
    ("set", {"count_auth_success_max": 2}),
    ("set", {"validity_period_end": "2020-01-01T00:00+0100"}),
    ("set", {"validity_period_start": "2090-01-01T00:00+0100"}),
    ("set", {"validity_period_start": "2020-01-01T00:00+0100", "validity_period_end": "2090-01-01T00:00+0100"}),
]
