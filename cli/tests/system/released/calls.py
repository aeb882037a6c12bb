"""Runs `calls.txt`, and has the steps that need a simulated device or another node."""

import base64
import hashlib
import json
import shlex
import shutil
import sqlite3
import struct
import time
from contextlib import closing
from http.server import ThreadingHTTPServer
from pathlib import Path
from urllib.parse import urlencode

from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from nacl.signing import SigningKey

from harness import otp
from harness.client import upload
from harness.cluster import ADMIN, CLUSTER_ID, PASSWORD, Cluster, Node
from harness.paths import REPOSITORY
from harness.wait import TIMEOUT, wait_for
from it.phones import Pairing, PushService, read_push_challenge, text_of
from released import clients, tokens
from released.clients import CALLBACK, ORIGIN, Browser, code, query_of, set_policy
from released.configuration import GATEWAY, POST
from released.devices import RP_ID, TOKEN_ID, Passkey, rsa_key, rsa_sign
from released.fields import TRANSIENT, URL, Script
from released.oidc import verified
from released.servers import Servers, serving
from released.services import MAIL, Services

POLICIES = {
    "authentication": f"challenge_response=HMAC, pushtoken_pairing_callback_url={ORIGIN}/validate/pair, "
    f"pushtoken_challenge_callback_url={ORIGIN}/answers, push_confirmation=presence",
    "authorization": "detail_on_success, detail_on_fail",
    "enrollment": f"fido2_rp_id={RP_ID}, fido2_origins=https://example.net, u2f_valid_facets={ORIGIN}",
    "gettoken": "max_count_hotp=5",
    "reporting": "token_total",
    "selfservice": "enrollHMAC, enrollFIDO2, enrollOCRA2, assign, unassign, delete, disable, enable, resync, verify, reset, "
    "setOTPPIN, setMOTPPIN, setDescription, history, getserial, activate_PushToken, activate_OCRA2, fresh_factor=0",
}
FILES = {
    "policies.cfg": "".join(
        f'[{scope}]\nscope = {scope}\naction = "{action}"\nrealm = office\nuser = *\n' for scope, action in POLICIES.items()
    ),
    "fewer-users": clients.passwd("alice bob carol"),
    "tokens.csv": "".join(f"{serial},{serial * 39}1\n" for serial in "BCD"),
    "settings.json": '{"settings": {"DefaultSyncWindow": "600"}}',
    "admins.json": json.dumps([{"username": "zoltan", "password": {"crypt": {"hash": clients.PASSWORD_HASH, "pepper": ""}}}]),
    "policies.json": '[{"name": "moved", "scope": "enrollment", "action": "maxtoken=9", "realm": "cloud", "active": true}]',
    "tokens.json": json.dumps([clients.migrated_token("M", "cloud")]),
    "wrap.toml": '[key_wrap]\nwrap_command = ["/usr/bin/base64"]\nunwrap_command = ["/usr/bin/base64", "-d"]\n',
    # Replaces both ykman and the program for eTokens.
    "programmer": '#!/bin/sh\nif [ "$1" = list ]; then echo 77; else cat >/dev/null; echo serial=0002ABCD; fi\n',
    "subscription": "-----BEGIN LICENSE-----\ncomment=a\nissuer=b\nlicensee=c\nlicense-number=1\naddress=d\ncontact-name=e\n"
    "contact-email=f\ncontact-phone=g\nversion=2\ntoken-num=500\nexpire=never\n-----END LICENSE-----\n"
    "-----BEGIN LICENSE SIGNATURE-----\nAAEC\n-----END LICENSE SIGNATURE-----\n",
}
VARIABLES = {
    "cluster": CLUSTER_ID,
    "code": [code(counter) for counter in range(100)],
    "mail": MAIL,
    "origin": ORIGIN,
    "password": PASSWORD,
    "secret": clients.SECRET,
    "seed": otp.SEED,
    "sms": json.dumps(GATEWAY),
    "smtp": json.dumps(POST | {"SMTP_PORT": MAIL}),
    "spare_otp": otp.hotp("D" * 40, 0),
    "subscription": FILES["subscription"],
    "totp": otp.totp(otp.SEED, ahead=-600),
    "yubikey_otp": tokens.YUBIKEY_ID + tokens.YUBIKEY[0],
    "yubikey_seed": tokens.YUBIKEY_SEED,
}


class Calls(Script):
    def table(self):
        self.variables, self.otps = VARIABLES | {"directory": self.directory}, otp.hotps(otp.SEED)
        self.plugin = self.node.client()
        for name, text in FILES.items():
            (self.directory / self.write(name, text)).chmod(0o700)
        for line in Path(__file__).with_name("calls.txt").read_text().splitlines():
            if line and not line.startswith("#"):
                self.variables["last"] = self.run(line)

    def __getitem__(self, variable):
        return next(self.otps) if variable == "otp" else self.variables[variable]

    def run(self, line):
        call, _, arguments = line.partition("  ")
        verb, name = call.split(" ", 1)
        words = [word.format_map(self) for word in arguments.split()]
        if verb == "step":
            return getattr(self, name)()
        if verb == "tessera":
            stdin = words.pop()[1:] + "\n" if "<" in arguments else ""
            return self.cli(name, shlex.join(words), stdin=stdin)
        return self.http(call, dict(word.split("=", 1) for word in words))

    def http(self, call, parameters, client=None, headers=None):
        """Records the whole reply, or its media type if it is not JSON."""
        source = call.removeprefix("!")
        method, route = source.split()
        path, area = route.format_map(parameters), route.split("/")[1]
        others = dict.fromkeys(("validate", "userservice", "ttype", "oidc"), self.client) | {"privacyidea": self.plugin}
        client = client or others.get(area, self.admin)
        body = {name: value for name, value in parameters.items() if f"{{{name}}}" not in route}
        if area == "userservice" and "password" not in body:
            body["session"] = client.cookies.get("user_selfservice", "")
        if body.get("file", "").startswith("@"):
            content = (self.directory / body.pop("file")[1:]).read_bytes()
            path, (body, headers) = f"{path}?{urlencode(body)}", upload(content)
        with client.open(method, path, body, headers) as response:
            text, media_type = response.read(), response.headers.get_content_type()
        failure = f"{source} failed: {response.status} {b' '.join(text[:1000].split())}"
        assert response.status in (200, 204) and b"<status>False" not in text, failure
        if media_type == "application/x-ndjson":
            return self.record(source, [json.loads(line) for line in text.splitlines()])
        if not text.startswith(b"{"):
            return self.fields.add(f"{source}: . {media_type if text else 'empty'}")
        reply = json.loads(text)
        result = reply.get("result", {})
        value = result.get("value", reply)
        # Some routes report a rejection inside the value.
        outcomes = [value, *map(value.get, ("value", "result", "auth"))] if isinstance(value, dict) else [value]
        is_negative = any(outcome is False or outcome in ({}, []) for outcome in outcomes)
        assert result.get("status", True) and is_negative == call.startswith("!"), failure
        if transaction := (reply.get("detail") or {}).get("transactionid"):
            self.variables["transaction"] = transaction
        if route == "/privacyidea/auth":
            client.headers["Authorization"] = value["token"]
        return self.record(source, reply)

    def lost_rights(self):
        (name,) = (name for name in self.admin.get("/system/getPolicy") if name.startswith("role_owner_admin_audit"))
        self.run(f"POST /system/previewLostRights  name={name} scope=audit action=view realm=* user=helen")

    def basic_login(self):
        credentials = base64.b64encode(f"{ADMIN}:{PASSWORD}".encode()).decode()
        self.http("GET /admin/getsession", {}, self.node.client(), {"Authorization": f"Basic {credentials}"})

    def openid_connect(self):
        secret = self.cli("app key add", "wiki")["secret"]
        browser, client = Browser(URL, ca=self.node.ca), {"client_id": "wiki", "redirect_uri": CALLBACK}
        browser.visit(f"/oidc/authorize?response_type=code&scope=openid+profile+email&{urlencode(client)}")
        browser.submit("password", username="dave", password="geheim").submit("otp", otp=self["otp"])
        grant = {"grant_type": "authorization_code", "code": query_of(browser.location)["code"], "client_secret": secret}
        self.record("GET /oidc/authorize", query_of(browser.location))
        issued = self.http("POST /oidc/token", client | grant)
        self.record("ID token", verified(issued["id_token"], json.loads(browser.text("/oidc/jwks"))["keys"]))
        self.http("POST /oidc/userinfo", {"access_token": issued["access_token"]})

    def offline_codes(self):
        set_policy(self.admin, "offline", "authentication", "support_offline=hmac", "dave")
        self.plugin.headers = {"User-Agent": "privacyidea-cp/3.7.0 Windows/LAPTOP"}
        (item,) = self.run("POST /privacyidea/validate/check  user=dave pass=p{otp}")["auth_items"]["offline"]
        self.run(f"POST /privacyidea/validate/offlinerefill  serial=DAVE refilltoken={item['refilltoken']} pass=p{{otp}}")

    def passkey(self):
        key = Passkey(self.run("POST /userservice/enroll  type=fido2 pin=k")["detail"]["serial"])
        request = self.run(f"POST /userservice/fido2_activate_begin  serial={key.serial}")["detail"]["registerrequest"]
        self.http("POST /userservice/fido2_activate_finish", {"serial": key.serial, "attestationResponse": key.attest(request)})
        self.run(f"!POST /validate/check_s  serial={key.serial} pass=k")

    def ocra_app(self):
        token = self.run(f"POST /userservice/enroll  type=ocra2 pin=o genkey=1 sharedsecret=1 ocrasuite={tokens.OCRA}")[
            "detail"
        ]
        # "foobar" in Base32, and a checksum.
        activation = {"type": "ocra2", "serial": token["serial"], "genkey": 1, "activationcode": "mzxw6ytboi17"}
        issued = self.http("POST /userservice/activateocratoken", activation)["result"]["value"]["ocratoken"]
        query = query_of(issued["url"])
        nonce = bytes.fromhex(query["no"])
        key = hashlib.pbkdf2_hmac("sha256", bytes.fromhex(token["sharedsecret"]) + b"foobar" + nonce[:56], nonce[56:], 10_000)
        response = otp.ocra(key.hex(), tokens.OCRA, query["ch"])
        self.run(f"POST /userservice/finishocra2token  type=ocra2 transactionid={issued['transaction']} pass={response}")

    def linotp_app(self):
        def decide(route, word):
            pushed = PushService.arrived.get(timeout=TIMEOUT)["challenge"]
            signed = b"\x02" + word + b"\0" + b"".join(read_push_challenge(pushed["challenge"], key, pairing.server, TOKEN_ID))
            self.run(f"POST {route}  transactionid={pushed['transactionId']} signature={text_of(key.sign(signed).signature)}")

        service = ThreadingHTTPServer(("127.0.0.1", 0), PushService)
        self.services.enter_context(serving(service))
        self.variables["push"] = json.dumps({"push_url": f"http://127.0.0.1:{service.server_port}/"})
        self.run("POST /system/setProvider  type=push name=vendor class=DefaultPushProvider timeout=60 config={push}")
        url = self.run("POST /admin/init  type=push serial=PUSH pin=u user=bob")["detail"]["pairing_url"]
        key, pairing = SigningKey(bytes(32)), Pairing(url, 4, f"{ORIGIN}/validate/pair")
        inner = struct.pack("<BI", 4, TOKEN_ID) + bytes(key.verify_key) + b"PUSH\0\0DEADBEEF\0"
        self.http("!POST /validate/pair", {"pairing_response": pairing.answer(inner + key.sign(inner).signature)})
        self.run("POST /userservice/activate_init  serial=PUSH")
        decide("/validate/accept_transaction", b"ACCEPT")
        self.run("POST /userservice/activate_check_status  transactionid={transaction}")
        self.run("!POST /validate/check_s  serial=PUSH pass=u data=text")
        decide("/validate/reject_transaction", b"DENY")

    def privacyidea_app(self):
        set_policy(self.admin, "app", "enrollment", "push_app=privacyidea", "alice")
        set_policy(self.admin, "polling", "authentication", f"pushtoken_pairing_callback_url={ORIGIN}/ttype/push", "alice")
        public = base64.b64encode(rsa_key().public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo))
        url = self.run("POST /admin/init  type=push serial=PI pin=i user=alice")["detail"]["pairing_url"]
        pairing = {"enrollment_credential": query_of(url)["enrollment_credential"], "fbtoken": "none", "pubkey": public}
        for route in ("push", "edupush"):
            self.http(f"POST /ttype/{route}", {"serial": "PI"} | pairing)
        self.run("!POST /validate/check_s  serial=PI pass=i")
        now = time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime())
        poll = {"serial": "PI", "timestamp": now, "signature": base64.b32encode(rsa_sign(f"PI|{now}".encode()))}
        for route in ("push", "edupush"):
            self.http(f"GET /ttype/{route}", poll)

    def old_server(self):
        """Copies a LinOTP database, without anything that refers to another server."""
        for name in ("linotp/linotp.sqlite", "linotp/encKey", "stores/users.passwd"):
            shutil.copy(REPOSITORY / "cli/tests/it/migrate/samples" / name, self.directory)
        with closing(sqlite3.connect(self.directory / "linotp.sqlite")) as database, database:
            kept = ("%model_version", "%.personal", "%.archiv", "%.hauptsitz", "%.enr_lost.%")
            database.execute("delete from Config where " + " and ".join(["Key not like ?"] * len(kept)), kept)
            spec = "useridresolver.PasswdIdResolver.IdResolver.personal"
            changed = [(str(self.directory / "users.passwd"), "%.personal"), (spec, "%.hauptsitz")]
            database.executemany("update Config set Value = ? where Key like ?", changed)
            database.execute("delete from Token where LinOtpTokenType != 'HMAC' or LinOtpIdResClass != ?", [spec])

    def wait_for_key(self):
        wait_for("the second key", lambda: 2 in self.admin.get("/cluster/keys")["nodes"][0]["keys"])

    def second_node(self):
        options = "--dir second --host 127.0.0.1 --http-port 7481 --cluster-port 7581 --no-radius"
        self.cli("setup join", f"127.0.0.1:7480 {options} --token {self.admin.post('/admins/setup-token')['token']}")
        self.second = Node(self.directory / "second", "https://127.0.0.1:7481", self.node.ca)
        self.services.callback(self.second.kill)
        self.second.start(TESSERA_HTTP_DRAIN_SECONDS="0")
        wait_for("two voters", lambda: sum(node["voter"] for node in self.admin.get("/cluster/status")["nodes"]) == 2)

    def leave(self):
        admin = self.second.client()
        admin.cookies = dict(self.admin.cookies)
        self.http("POST /cluster/leave", {"on_stop": "true"}, admin)
        self.cli("cluster leave", f"--url {self.second.url} --ca node/ca.pem --user {ADMIN} --password {PASSWORD} --yes")
        secret = self.admin.post("/admins/setup-token")["token"].partition(".")[0]
        self.http("POST /cluster/setup/redeem", {"secret": secret, "address": "127.0.0.1:7581"}, self.client)

    def new_nodes(self):
        """Prepares the data directories of nodes that never start."""
        # The command checks only the form of the token, and that it starts with the node's ID.
        token = "2-" + "a" * 32
        cluster = Cluster(self.directory / "new", 4, port=7490, cluster_port=7590)
        first, joining, restored, provisioned = cluster.create({"members": None, "cluster.bootstrap": None}).nodes
        shutil.copy(self.node.directory / "cluster.key", cluster.key)
        self.cli("cluster init", f"--config {first.config} --wait 0")
        self.cli("cluster join", f"--config {joining.config} --token {token} --peer 127.0.0.1:7580 --wait 0")
        restored.configure({"admin.password": None})
        self.cli("backup restore", f"file --backup-key backup.key --config {restored.config}")
        provisioned.configure({"node.id": None, "node.id_file": "id", "cluster.join": ["127.0.0.1:7593"]})
        self.cli("cluster provision", f"--config {provisioned.config} --ca-key {cluster.ca_key} --wait {TIMEOUT}")

    def stop(self):
        self.node.stop()


def reply_fields(directory: Path) -> set[str]:
    steps = "setup configuration logins events rollout undo leavers migration roles operations applications table"
    with Services() as services, Servers():
        script = Calls(directory, services)
        services.callback(script.node.kill)
        for step in steps.split():
            getattr(script, step)()
    # A field is an integer only if all of its values were.
    mixed = {field.removesuffix("number") + "integer" for field in script.fields}
    return {field for field in script.fields - mixed if not any(name in field for name in TRANSIENT)}
