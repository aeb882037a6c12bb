"""The data set's configuration: resolvers, realms, settings, providers, policies, administrators."""

import json
import sqlite3
from pathlib import Path
from typing import Any

from harness.client import Client
from harness.cluster import Cluster
from released.clients import PASSWORD_HASH
from released.servers import CLOSED_PORT, MAIL, WEB, YUBICO_KEY

ADMIN_PASSWORD = "Stored-2026-geheim"
# Keeps a challenge open for as long as the data set is used.
CENTURY = "3000000000"
SETTINGS = {
    "AutoResync": "True",
    "AutoResyncTimeout": CENTURY,
    "DefaultLockEnds": "36500d",
    "DefaultMaxFailCount": "12",
    "HmacChallengeValidityTime": CENTURY,
    "Ocra2ChallengeValidityTime": CENTURY,
    "SMSBlockingTimeout": "0",
    "Grüße": "„Anführung“ & <Zeichen>",
    "notifications.events": "none",
    "policy_time_zone": "CET-1CEST,M3.5.0,M10.5.0/3",
    "security.max_messages": "1000",
    "token.last_access": "True",
    "yubico.id": "87",
    "yubico.url": f"http://127.0.0.1:{WEB}/wsapi/2.0/verify",
}
# Deleted, so that the data set relies on their defaults.
UNSET = ("QRMaxChallenges", "user_lookup_cache.expiration")
GATEWAY = {
    "URL": f"http://127.0.0.1:{WEB}/sms",
    "USERNAME": "otp",
    "PASSWORD": "geheim",
    "SMS_PHONENUMBER_KEY": "to",
    "SMS_TEXT_KEY": "text",
    "RETURN_SUCCESS": "ID",
}
SPARE = {"URL": f"http://127.0.0.1:{CLOSED_PORT}/", "SMS_PHONENUMBER_KEY": "to", "SMS_TEXT_KEY": "text", "RETURN_SUCCESS": "ID"}
POST = {"SMTP_SERVER": "127.0.0.1", "SMTP_PORT": MAIL, "EMAIL_FROM": "otp@example.com", "EMAIL_SUBJECT": "Grüße"}
TWILIO = {"accountSid": "A", "authToken": "T", "callerNumber": "+4930"}
CALLS = {"server_url": f"http://127.0.0.1:{WEB}/voice", "twilioConfig": TWILIO}
# Name, scope, action, realm, and overrides of the defaults.
POLICIES: list[tuple[str, str, str, str, dict[str, str]]] = [
    ("own_pin", "authentication", "otppin=token_pin", "office", {}),
    ("texts", "authentication", 'smstext="Grüße, <otp>", emailtext=\'Ihr "Code": <otp>\'', "*", {}),
    ("ask", "authentication", "challenge_response=HMAC TOTP", "staff", {}),
    ("through", "authentication", "passthru", "portal", {}),
    ("hours", "authentication", "passthru", "office", {"active": "False", "time": "* 8-17 * * 1-5 *;"}),
    ("places", "authentication", "passOnNoToken", "office", {"user": "*, -bob", "client": "10.0.0.0/8, -10.1.1.1"}),
    ("forwarded", "authentication", f"forward_server=radius://127.0.0.1:{CLOSED_PORT}/?secret=geheim", "directory", {}),
    ("labels", "enrollment", "maxtoken=9, tokenissuer=Büro", "office", {}),
    ("counts", "reporting", "token_total, token_status=active", "*", {}),
    ("root", "system", "*", "*", {}),
]


def resolvers(cluster: Cluster, admin: Client, directory: Path) -> None:
    """Creates resolvers of every type, and their realms."""
    people = [("alice", "Alice Adams"), ("bob", "Bob Brown"), ("jörg", "Jörg Müller")]
    lines = [
        f"{login}:{PASSWORD_HASH}:{number}:100:{name},,,,{login}@example.com:/:/bin/sh"
        for number, (login, name) in enumerate(people)
    ]
    (directory / "users").write_text("\n".join([*lines, ""]))
    (directory / "kept").write_text("frieda:x:7:100:Frieda Fuchs,Büro 7,+49 30 7,+49 170 7,frieda@example.com:/:/bin/sh\n")
    (directory / "staff.csv").write_text(
        "carol,1,Clark,Carol,carol@example.com,,,geheim\ndörte,2,Dahl,Dörte,doerte@example.com,,,Paßwort\n"
    )
    make_portal(directory / "portal.db", PASSWORD_HASH)

    # The path is relative to a node's data directory, so that the data set is relocatable.
    admin.post("/system/setResolver", name="files", type="passwdresolver", fileName="%(here)s/../../users")
    cluster.tessera("resolver", "add", "kept", "--type", "passwd", "--file", directory / "kept", "--in-cluster")
    cluster.tessera("user", "import", directory / "staff.csv", "--resolver", "imported", "--plaintext-passwords")
    admin.post("/system/setResolver", name="portal", type="sqlresolver", **sql_parameters())
    admin.post("/system/setResolver", name="directory", type="ldapresolver", **ldap_parameters())
    specs = {name: resolver["spec"] for name, resolver in admin.get("/system/getResolvers").items()}
    admin.post("/system/setRealm", realm="office", resolvers=specs["files"])
    admin.post("/system/setRealm", realm="staff", resolvers=f"{specs['imported']},{specs['kept']}")
    admin.post("/system/setRealm", realm="branch", resolvers=specs["kept"])
    admin.post("/system/setRealm", realm="portal", resolvers=specs["portal"])
    admin.post("/system/setRealm", realm="directory", resolvers=specs["directory"])
    admin.post("/system/setDefaultRealm", realm="office")


def make_portal(file: Path, password: str) -> None:
    """Creates a database with one user."""
    with sqlite3.connect(file) as database:
        database.execute("create table users (id, username, password, surname, givenname, email)")
        database.execute("insert into users values (1, 'paula', ?, 'Portal', 'Paula', 'paula@example.com')", [password])
    database.close()


def sql_parameters() -> dict[str, str]:
    """Returns the parameters of the SQL resolver."""
    columns = {"userid": "id"} | {name: name for name in ("username", "password", "surname", "givenname", "email")}
    fixed = {"Driver": "sqlite", "Database": "%(here)s/../../portal.db", "Table": "users", "Map": json.dumps(columns)}
    return fixed | {"Server": "", "Port": "", "User": "", "Password": "geheim", "Where": "", "Limit": "0", "conParams": ""}


def ldap_parameters() -> dict[str, str]:
    """Returns the parameters of an LDAP resolver whose server is unreachable."""
    return {
        "LDAPURI": f"ldap://127.0.0.1:{CLOSED_PORT}",
        "LDAPBASE": "dc=example",
        "BINDDN": "cn=otp,dc=example",
        "BINDPW": "geheim",
        "LOGINNAMEATTRIBUTE": "uid",
        "LDAPSEARCHFILTER": "(uid=*)",
        "LDAPFILTER": "(&(uid=%s))",
        "USERINFO": '{"username": "uid", "surname": "sn"}',
        "UIDTYPE": "entryUUID",
        "TIMEOUT": "1;1",
        "SIZELIMIT": "500",
        "EnforceTLS": "False",
        "NOREFERRALS": "True",
    }


def settings(admin: Client) -> None:
    """Stores plaintext and encrypted settings."""
    for name, value in SETTINGS.items():
        admin.post("/system/setConfig", key=name, value=value)
    for name in UNSET:
        admin.post("/system/delConfig", key=name)
    admin.post("/system/setConfig", key="yubico.secret", value=YUBICO_KEY, type="password")
    admin.post("/system/setConfig", key="own.secret", value="geheim", type="password", description="mit Erklärung")


def providers(admin: Client) -> None:
    """Creates providers for every channel, including a password-protected one."""

    def define(channel: str, name: str, kind: str, config: dict[str, Any], **more: str) -> None:
        admin.post(
            "/system/setProvider", type=channel, name=name, timeout="3,9", config=json.dumps(config), **{"class": kind}, **more
        )

    define("sms", "gateway", "HttpSMSProvider", GATEWAY)
    define("sms", "spare", "HttpSMSProvider", SPARE, managed="geheim")
    define("email", "post", "SMTPEmailProvider", POST)
    define("voice", "calls", "CustomVoiceProvider", CALLS)


def policies(admin: Client) -> None:
    """Creates policies in several scopes. The one that restricts administrators comes last."""
    for name, scope, action, realm, more in POLICIES:
        fixed = {"name": name, "scope": scope, "action": action, "realm": realm}
        admin.post("/system/setPolicy", **fixed | {"user": "*", "client": "", "time": ""} | more)


def administrators(admin: Client) -> str:
    """Creates administrators and API keys, revokes one of each, and returns the valid API key."""
    # The first role keeps the access of the keys that exist by then.
    key = admin.post("/admins/keys/create", name="inventory", scope="admin:read")["key"]
    admin.post("/admins/add", username="eve", password="Eve-2026-geheim", role="owner", password_only="true")
    admin.post("/admins/add", username="gone", password="Gone-2026-geheim", role="auditor", password_only="true")
    admin.post("/admins/remove", username="gone")
    admin.post("/admins/keys/create", name="revoked", scope="system")
    admin.post("/admins/keys/revoke", name="revoked")
    return key
