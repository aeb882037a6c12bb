"""Draws a site with overlapping policies, sets it up through LinOTP's API, and draws logins for it."""

import json
import random
from dataclasses import dataclass

from harness.otp import hotp

from .surroundings import HOST, LDAP_PORT, PASSWORD, UPSTREAM_CODE, WEB_PORT, user_id

PIN = "pin1"
REALMS = {"corp": ["staff"], "vpn": ["staff", "files"], "ext": ["shop"]}
PEOPLE = {"staff": ["anna", "ben", "carl", "dora", "Kim"], "files": ["fred", "finn"], "shop": ["sue", "sid"]}
CLASSES = {"staff": "LDAPIdResolver", "files": "PasswdIdResolver", "shop": "SQLIdResolver"}
ADDRESSES = ["127.0.1.5", "127.0.2.5", "127.0.9.5"]
FORWARD = f"forward_server=http://{HOST}:{WEB_PORT}/validate/check"
ACTIONS = [
    *(("authentication", f"otppin={mode}") for mode in range(4)),
    *[("authentication", "passthru")] * 2,
    ("authentication", "passOnNoToken"),
    ("authentication", FORWARD),
    *[("authentication", f"{FORWARD}, forward_on_no_token=1")] * 2,
    ("authorization", "authorize"),
    ("authorization", "tokentype=HMAC"),
    ("authorization", "setrealm=vpn"),
]
CONDITIONS = {
    "realm": ["*", "*", "corp", "vpn", "ext", "corp, vpn"],
    "user": ["*", "*", "*", "anna, fred", "kim, sue", "staff:", "files:, shop:", "*, -ben", "staff:#department == it"],
    "client": ["", "*", "*", "127.0.1.0/24", "127.0.0.0/16, -127.0.9.0/24"],
}


@dataclass
class Token:
    serial: str
    type: str
    seed: str
    owner: tuple[str, str]
    realms: list[str]
    counter: int = 0

    def next_code(self):
        self.counter += 1
        return hotp(self.seed, self.counter) if self.type == "hmac" else self.seed


def resolvers(stores):
    attributes = {"username": "uid", "email": "mail", "surname": "sn", "department": "departmentNumber"}
    directory = {"LDAPURI": f"ldap://{HOST}:{LDAP_PORT}", "LDAPBASE": "ou=people,o=site", "EnforceTLS": "False"}
    directory |= {"BINDDN": "cn=root,o=site", "BINDPW": "root", "TIMEOUT": "5", "SIZELIMIT": "500", "NOREFERRALS": "True"}
    directory |= {"LDAPFILTER": "(&(uid=%s)(objectClass=inetOrgPerson))", "LDAPSEARCHFILTER": "(objectClass=inetOrgPerson)"}
    directory |= {"LOGINNAMEATTRIBUTE": "uid", "UIDTYPE": "entryUUID", "USERINFO": json.dumps(attributes), "CACERTIFICATE": ""}
    table = dict.fromkeys(["Server", "Port", "User", "Where", "Encoding", "conParams"], "")
    table |= {"Driver": "sqlite", "Database": f"{stores}/shop.sqlite", "Table": "users", "Limit": "500", "Password": "x"}
    table["Map"] = json.dumps({"userid": "id", "username": "name", "password": "hash"})
    return {
        "staff": {"type": "ldapresolver", **directory},
        "files": {"type": "passwdresolver", "fileName": f"{stores}/users.passwd"},
        "shop": {"type": "sqlresolver", **table},
    }


def realms_of(resolver):
    return [realm for realm, members in REALMS.items() if resolver in members]


class Site:
    def __init__(self, seed, administrator, stores):
        self.random, self.post, self.tokens, self.policies = random.Random(seed), administrator.post, [], []
        for name, definition in resolvers(stores).items():
            assert self.post("/system/setResolver", name=name, **definition)
        for realm, members in REALMS.items():
            specs = (f"useridresolver.{CLASSES[name]}.IdResolver.{name}" for name in members)
            self.post("/system/setRealm", realm=realm, resolvers=",".join(specs))
        self.post("/system/setDefaultRealm", realm="corp")
        self.post("/system/setConfig", mayOverwriteClient="127.0.0.1", DefaultMaxFailCount=500, DefaultCountWindow=100)
        for resolver, logins in PEOPLE.items():
            for login in logins:
                for _ in range(self.random.choice([0, 1, 1, 1, 2])):
                    self.add_token(resolver, login)
        for number in range(self.random.randint(2, 7)):
            self.add_policy(f"p{number}")

    def add_token(self, resolver, login):
        kind = self.random.choice(["hmac", "hmac", "hmac", "pw"])
        realms = realms_of(resolver) if self.random.random() < 0.1 else [self.random.choice(realms_of(resolver))]
        seed = self.random.randbytes(20 if kind == "hmac" else 4).hex()
        token = Token(f"TOKEN{len(self.tokens):02}", kind, seed, (resolver, login), realms)
        self.post("/admin/init", serial=token.serial, type=kind, otpkey=seed, pin=PIN, user=login, realm=realms[0])
        self.post("/admin/tokenrealm", serial=token.serial, realms=",".join(realms))
        if self.random.random() < 0.15:
            self.post("/admin/disable", serial=token.serial)
        self.tokens.append(token)

    def add_policy(self, name):
        scope, action = self.random.choice(ACTIONS)
        conditions = {column: self.random.choice(choices) for column, choices in CONDITIONS.items()}
        if action == "authorize":
            # A narrow allow list would leave few logins that succeed.
            conditions |= {"realm": "*", "user": "*, -ben"}
        self.post("/system/setPolicy", name=name, scope=scope, action=action, time="", active="True", **conditions)
        self.policies.append((name, action, *conditions.values()))

    def logins(self, count):
        """Returns steps in the format of the recorded sites. `is_one_time` marks those with an HOTP code."""
        steps = []
        for _ in range(count):
            resolver = self.random.choice(["staff", "staff", "files", "shop"])
            login, realm, address = map(self.random.choice, (PEOPLE[resolver], realms_of(resolver), ADDRESSES))
            own = [token for token in self.tokens if token.owner == (resolver, login)]
            token = self.random.choice(own) if own and self.random.random() < 0.8 else None
            text = self.random.choice([PIN, PIN, PASSWORD, ""] if token else [PASSWORD, PASSWORD, UPSTREAM_CODE, "wrong"])
            text += token.next_code() if token else ""
            who = {"users": [login], "realms": [realm], "resolvers": [resolver], "user_ids": [user_id(resolver, login)]}
            who |= {"serials": [one.serial for one in own], "token_types": [one.type for one in own], "client": address}
            who["serials_in_realm"] = [one.serial for one in own if realm in one.realms]
            step = {"what": f"{login}@{realm} from {address} with {text}, owning {own}", "who": who, "from": address}
            step |= {"path": "/validate/check", "params": {"user": login, "realm": realm, "pass": text}}
            steps.append(step | {"is_one_time": token is not None and token.type == "hmac"})
        return steps
