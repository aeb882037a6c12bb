"""Draws the users in OpenLDAP and SQL, and the overlapping resolvers and realms that contain them."""

import base64
import contextlib
import hashlib
import json
import os
import shutil
import sqlite3
from dataclasses import dataclass, field

from harness.process import Process, run

from .network import reserved_port

BASE = "dc=uni,dc=example"
NAMES = {
    "staff": "anna ben carl dora emil fay gus hanna ivo jürgen k.meyer Lena svc-backup svc-print zed".split(),
    "students": "ben mia Noah olga s1001 s1002".split(),
    "guests": "anna pat quin rita@partner.example Sam".split(),
}
SLAPD_CONFIG = """include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
modulepath /usr/lib/ldap
moduleload back_mdb
moduleload memberof
database mdb
dbnosync
suffix "{base}"
rootdn "cn=reader,{base}"
rootpw password-of-the-reader
directory {directory}
"""


def group_dn(name):
    return f"cn={name},ou=groups,{BASE}"


@dataclass(eq=False)
class User:
    login: str
    store: str
    number: int
    groups: list
    department: str
    aliases: list
    tokens: list = field(default_factory=list, repr=False)

    def __post_init__(self):
        self.password, self.phone = f"Pass-word{self.number}", f"+49151555{self.number:04}"
        self.mail = f"user{self.number}@{self.store}.example"
        self.resolvers = [self.store] + ["admins"] * ("admins" in self.groups)

    def ldif(self):
        attributes = [
            ("dn", f"cn=User {self.number},ou={self.store},{BASE}"),
            ("objectClass", "inetOrgPerson"),
            ("cn", f"User {self.number}"),
            ("sn", "User"),
            ("mail", self.mail),
            ("mobile", self.phone),
            ("departmentNumber", self.department),
            ("userPassword", self.password),
            *(("uid", name) for name in [self.login, *self.aliases]),
            *(("memberOf", group_dn(name)) for name in self.groups),
        ]
        return "".join(f"{name}:: {base64.b64encode(value.encode()).decode()}\n" for name, value in attributes)


class Directory:
    def __init__(self, chance):
        self.chance, self.users = chance, []
        for store, names in NAMES.items():
            for name in names:
                shares = {"members": 100, "vpn": 50, "admins": 25 * (store == "staff")}
                groups = [group for group, share in shares.items() if store != "guests" and chance.percent(share)]
                aliases = ["abe"] * (name == "zed")
                self.users.append(User(name, store, len(self.users) + 1, groups, chance.choice(["it", "hr", "lab"]), aliases))
        # Each realm's resolvers, by priority.
        others = [name for name in ("students", "guests") if chance.percent(55)]
        self.realms = {"uni": ["admins"] * chance.percent(50) + chance.sample(["staff", *others], 1 + len(others))}
        extra = {"helpdesk": ["staff"], "campus": ["students", "staff"], "partners": ["guests"]}
        self.realms |= {name: extra[name] for name in chance.some(extra, 2)}

    def resolve(self, login, realm):
        """Returns the user and resolver that a name means in a realm, or two `None`."""
        for resolver in self.realms[realm]:
            for user in self.users:
                if user.login == login and resolver in user.resolvers:
                    return user, resolver
        return None, None

    def realms_of(self, user):
        return [realm for realm, resolvers in self.realms.items() if set(resolvers) & set(user.resolvers)]

    @contextlib.contextmanager
    def serve(self, directory):
        config, path = directory / "slapd.conf", os.environ["PATH"] + ":/usr/sbin"
        slapd = shutil.which("slapd", path=path)
        assert slapd, "slapd is not installed; `./test servers` installs it"
        config.write_text(SLAPD_CONFIG.format(base=BASE, directory=directory))
        entries = [f"dn: {BASE}\nobjectClass: domain\ndc: uni\n"]
        entries += [
            f"dn: ou={ou},{BASE}\nobjectClass: organizationalUnit\nou: {ou}\n" for ou in ("staff", "students", "groups")
        ]
        entries += [user.ldif() for user in self.users if user.store != "guests"]
        for name in ("members", "vpn", "admins"):
            members = [f"cn=User {user.number},ou={user.store}" for user in self.users if name in user.groups]
            lines = "".join(f"member: {member},{BASE}\n" for member in ["cn=reader", *members])
            entries.append(f"dn: {group_dn(name)}\nobjectClass: groupOfNames\ncn: {name}\n{lines}")
        run(slapd, "-Ta", "-q", "-f", config, input="\n".join(entries))
        with reserved_port() as port:
            self.url, self.database = f"ldap://127.0.0.1:{port}", directory / "guests.sqlite"
            with Process(slapd, "-d0", "-f", config, "-h", self.url, log=directory / "slapd.log") as process:
                process.wait_for_port(port)
                yield self

    def configure(self, admin):
        for name in sorted({name for names in self.realms.values() for name in names}):
            if name == "guests":
                self.add_sql_resolver(admin)
            else:
                self.add_ldap_resolver(admin, name)
        for realm, resolvers in self.realms.items():
            priorities = {f"priority.{name}": number for number, name in enumerate(resolvers, 1)}
            admin(f"realm/{realm}", resolvers=",".join(resolvers), **priorities)
        admin("defaultrealm/uni")

    def add_ldap_resolver(self, admin, name):
        mapping = {"mobile": "mobile", "email": "mail", "surname": "sn", "groups": "memberOf", "department": "departmentNumber"}
        admin(
            f"resolver/{name}",
            type="ldapresolver",
            LDAPURI=self.url,
            LDAPBASE=f"ou={name.replace('admins', 'staff')},{BASE}",
            BINDDN=f"cn=reader,{BASE}",
            BINDPW="password-of-the-reader",
            AUTHTYPE="Simple",
            LOGINNAMEATTRIBUTE=self.chance.weighted({"uid": 80, "uid, mail": 20}),
            LDAPSEARCHFILTER=f"(memberOf={group_dn(name)})" if name == "admins" else "(uid=*)(objectClass=inetOrgPerson)",
            USERINFO=self.chance.weighted({json.dumps(mapping): 90, repr(mapping): 5, json.dumps(mapping)[:-1] + ",}": 5}),
            MULTIVALUEATTRIBUTES='["mobile", "groups"]',
            UIDTYPE=self.chance.weighted({"entryUUID": 75, "DN": 25}),
            NOSCHEMAS=True,
            TIMEOUT=60,
        )

    def add_sql_resolver(self, admin):
        with contextlib.closing(sqlite3.connect(self.database)) as database, database:
            database.execute("CREATE TABLE guests (id INTEGER PRIMARY KEY, login TEXT, hash TEXT, mail TEXT, phone TEXT)")
            for user in (user for user in self.users if user.store == "guests"):
                row = (user.number, user.login, self.hashed(user.password), user.mail, user.phone)
                database.execute("INSERT INTO guests VALUES (?, ?, ?, ?, ?)", row)
        columns = json.dumps({"userid": "id", "username": "login", "password": "hash", "email": "mail", "mobile": "phone"})
        location = {"Driver": "sqlite", "Server": "", "Database": str(self.database), "Table": "guests"}
        admin("resolver/guests", type="sqlresolver", Map=columns, **location)

    def hashed(self, password):
        scheme, salt = self.chance.choice(["SSHA256", "SSHA256", "SSHA512", "SSHA", "OTRS"]), self.chance.randbytes(8)
        if scheme == "OTRS":
            return hashlib.sha256(password.encode()).hexdigest()
        digest = hashlib.new("sha" + (scheme[4:] or "1"), password.encode() + salt).digest()
        return f"{{{scheme}}}{base64.b64encode(digest + salt).decode()}"
