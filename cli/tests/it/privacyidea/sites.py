"""Gives privacyIDEA and Tessera the same users, tokens and policies."""

import hashlib
import json
import os
import urllib.parse

from devices import RP_ID, WEB_ORIGIN
from harness.cluster import Cluster
from harness.process import run
from real_server import send

SELECTION = set(os.environ.get("TESSERA_FLOWS", "").split())
PIN = "1234"
PASSWORD = "directory-password"
SERVICE_PASSWORD = "service+account!"
USERS = {
    "office": "alice bob carla dora eva finn gina hugo ida jan kim lea max nina otto pia quin jürgen a.b+c@example.org".split(),
    "lab": ["quin"],
}


def selected(flows):
    """Returns the flows that TESSERA_FLOWS names, or all of them."""
    return [flow for flow in flows if not SELECTION or flow.__name__ in SELECTION]


class Cli(Cluster):
    """Runs commands in the cluster's directory, because `migrate` writes its report to the current one."""

    def __call__(self, *arguments):
        return self.tessera(*arguments, cwd=self.directory)

    def exempt_plugin(self):
        """Lets the plugin's account sign in with its password alone."""
        conditions = ["--scope=authentication", "--realm=linotp_admins", "--owner=service"]
        self("policy", "set", "plugin", *conditions, "--action=mfa_login=false")


def write_users(directory, realm):
    hashed, path = run("openssl", "passwd", "-6", PASSWORD).strip(), directory / f"{realm}.passwd"
    first_id = 1000 * (1 + list(USERS).index(realm))
    lines = (
        f"{user}:{hashed}:{uid}:{uid}:Test User,,1,2,user@example.com:/:/bin/sh\n"
        for uid, user in enumerate(USERS[realm], first_id)
    )
    path.write_text("".join(lines), encoding="utf-8")
    return str(path)


class Site:
    """One server under comparison, with its replies by step."""

    def __init__(self, url):
        self.url, self.flow, self.replies, self.otps = url, "", {}, {}

    def hotp(self, serial, user, pin=PIN, realm="office"):
        seed = hashlib.sha1(serial.encode()).hexdigest()
        self.enroll("hotp", serial=serial, user=user, realm=realm, pin=pin, otpkey=seed)
        self.otps[serial] = iter(run("oathtool", "--window=120", seed).split())

    def otp(self, serial):
        return next(self.otps[serial])


class PrivacyIdeaSite(Site):
    def __init__(self, server, directory):
        super().__init__(server.url)
        self.admin = server.admin
        for realm in USERS:
            self.admin(f"resolver/{realm}-users", type="passwdresolver", fileName=write_users(directory, realm))
            self.admin(f"realm/{realm}", resolvers=f"{realm}-users")
        self.admin("defaultrealm/office")
        self.admin("system/setConfig", splitAtSign="True", DefaultChallengeValidityTime="600")
        self.policy("resolver", "authorization", "add_resolver_in_response")
        self.policy("challenge", "authentication", "challenge_response=hotp")
        self.policy("domain", "enrollment", f"webauthn_relying_party_id={RP_ID}, webauthn_relying_party_name=Tessera")
        self.policy("attestation", "enrollment", "webauthn_authenticator_attestation_level=none")
        self.policy("app", "enrollment", f"push_firebase_configuration=poll only, push_registration_url={self.url}/ttype/push")

    def policy(self, name, scope, action, user=""):
        self.admin(f"policy/{name}", scope=scope, action=action, user=user, realm="")

    def enroll(self, token_type, **fields):
        return self.admin("token/init", type=token_type, **fields).get("detail")

    def pairing_url(self, serial, user):
        return self.enroll("push", serial=serial, user=user, pin=PIN, genkey=1)["pushurl"]["value"]

    def security_key(self, serial, user, key):
        request = self.enroll("webauthn", serial=serial, user=user, pin=PIN)["webAuthnRegisterRequest"]
        created = key.create(request["nonce"], WEB_ORIGIN)
        fields = {"regdata": created["attestationObject"], "clientdata": created["clientDataJSON"]}
        self.enroll("webauthn", serial=serial, user=user, transaction_id=request["transaction_id"], origin=WEB_ORIGIN, **fields)

    def disable(self, serial):
        self.admin("token/disable", serial=serial)

    def allow_offline(self, serial, user):
        self.admin("machine/token", serial=serial, application="offline", machineid="0", resolver="")

    def return_attributes(self, user):
        self.policy(f"attributes-{user}", "authorization", "add_user_in_response", user)

    def passthru(self, user):
        self.policy(f"passthru-{user}", "authentication", "passthru=userstore", user)

    def enroll_at_login(self, user, token_type):
        self.policy(f"enroll-{user}", "authentication", f"passthru=userstore, enroll_via_multichallenge={token_type}", user)

    def confirm_push_by(self, user, mode):
        if action := {"presence": "push_require_presence", "code": "push_code_to_phone"}.get(mode):
            self.policy(f"push-{user}", "authentication", action, user)


class TesseraSite(Site):
    def __init__(self, url, password, directory):
        super().__init__(f"{url}/privacyidea")
        self.root, self.cli = url, Cli(directory, urls=[url], password=password)
        self.key = self.cli("admin", "api-key", "create", "test", "--scope=admin,system").strip()
        for realm in USERS:
            self.cli("resolver", "add-passwd", f"{realm}-users", write_users(directory, realm))
            self.cli("realm", "set", realm, "--resolver", f"{realm}-users")
        self.admin("system/setDefaultRealm", realm="office")
        self.admin("system/setConfig", DefaultChallengeValidityTime="600")
        self.cli("admin", "add", "service", "--role=administrator", "--password-only", "--new-password", SERVICE_PASSWORD)
        self.policy("challenge", "authentication", f"challenge_response=hmac, pushtoken_pairing_callback_url={url}/ttype/push")
        self.policy(
            "domain", "enrollment", f"fido2_rp_id={RP_ID}, fido2_origins={WEB_ORIGIN}, fido2_resident_key_requirement=required"
        )
        self.policy("app", "enrollment", "push_app=privacyidea")

    def admin(self, path, **fields):
        _, reply = send(f"{self.root}/{path}", urllib.parse.urlencode(fields), {"Authorization": f"Bearer {self.key}"})
        assert reply["result"]["status"], (path, reply)
        return reply

    def policy(self, name, scope, action, user="*", realm="*"):
        self.admin("system/setPolicy", name=name.replace("-", "_"), scope=scope, action=action, user=user, realm=realm)

    def enroll(self, token_type, **fields):
        return self.admin("admin/init", type=token_type.replace("hotp", "hmac"), **fields).get("detail")

    def pairing_url(self, serial, user):
        return self.enroll("push", serial=serial, user=user, pin=PIN)["pairing_url"]

    def security_key(self, serial, user, key):
        request = self.enroll("fido2", serial=serial, user=user, pin=PIN)["registerrequest"]
        created = key.create(request["challenge"], WEB_ORIGIN)
        self.enroll("fido2", serial=serial, attestationResponse=json.dumps({"id": created["rawId"], "response": created}))

    def disable(self, serial):
        self.admin("admin/disable", serial=serial)

    def allow_offline(self, serial, user):
        self.policy(f"offline-{user}", "authentication", "support_offline=hmac fido2", user)

    def return_attributes(self, user):
        self.policy(f"attributes-{user}", "authorization", "detail_on_success", user)

    def passthru(self, user):
        self.policy(f"passthru-{user}", "authentication", "passthru", user)

    def enroll_at_login(self, user, token_type):
        self.policy(f"enroll-{user}", "enrollment", f"autoenrollment={token_type.replace('passkey', 'fido2')}", user)

    def confirm_push_by(self, user, mode):
        self.policy(f"push-{user}", "authentication", f"push_confirmation={mode}", user)
