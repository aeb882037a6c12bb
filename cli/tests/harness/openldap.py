"""Run a private OpenLDAP server with TLS and generated users. Requires `slapd` and `openssl`."""

import base64
import hashlib
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from harness.cluster import PASSWORD
from harness.process import Process, run

BASE = "dc=example"
SERVICE_ACCOUNT = f"cn=otp,{BASE}"
CONFIGURATION = """
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
modulepath /usr/lib/ldap
moduleload back_mdb
moduleload memberof
loglevel 0
sizelimit unlimited
sortvals member
TLSCertificateFile {directory}/tls.crt
TLSCertificateKeyFile {directory}/tls.key
database mdb
maxsize 4294967296
suffix {base}
directory {directory}
index objectClass,uid,entryUUID,member,uniqueMember eq
access to attrs=userPassword by anonymous auth
access to * by dn.exact="{account}" read
"""


def group(name: str) -> str:
    return f"cn={name},ou=groups,{BASE}"


@cache
def slow_hash(password: str, rounds: int) -> str:
    return run("openssl", "passwd", "-6", "-salt", f"rounds={rounds}$tessera", password).strip()


@dataclass
class User:
    number: int
    # If set, all such users share a password with this many rounds of SHA-crypt. slapd checks those one at a time.
    rounds: int = 0

    @property
    def login(self) -> str:
        return f"user{self.number}"

    @property
    def password(self) -> str:
        return "Shared-password!" if self.rounds else f"Password-{self.number}!"

    @property
    def seed(self) -> str:
        return hashlib.sha1(self.login.encode()).hexdigest()

    @property
    def groups(self) -> tuple[str, ...]:
        return ("staff", "wiki", f"team-{self.number % 50}", "vpn-users", f"vpn-site-{self.number % 4}")

    def ldif(self) -> str:
        salt = self.number.to_bytes(8)
        hashed = base64.b64encode(hashlib.sha1(self.password.encode() + salt).digest() + salt).decode()
        hashed = f"{{CRYPT}}{slow_hash(self.password, self.rounds)}" if self.rounds else f"{{SSHA}}{hashed}"
        return (
            f"dn: uid={self.login},{BASE}\nobjectClass: inetOrgPerson\nuid: {self.login}\ncn: User {self.number}\n"
            f"givenName: User\nsn: {self.number}\nmail: {self.login}@example.com\nuserPassword: {hashed}\n"
        ) + "".join(f"memberOf: {group(name)}\n" for name in self.groups)


def group_entries(users: list[User]) -> Iterator[str]:
    members: dict[str, list[str]] = {}
    for user in users:
        for name in user.groups:
            members.setdefault(name, []).append(f"member: uid={user.login},{BASE}\n")
    yield f"dn: ou=groups,{BASE}\nobjectClass: organizationalUnit\n"
    for name, lines in members.items():
        yield f"dn: {group(name)}\nobjectClass: groupOfNames\n" + "".join(lines)


@contextmanager
def openldap(directory: Path, port: int, users: list[User]) -> Iterator[list[str]]:
    """Run the server, and yield the options that `tessera resolver add` needs for it."""
    directory.mkdir()
    certificate, configuration, secret = (directory / name for name in ("tls.crt", "slapd.conf", "secret"))
    request = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=directory"]
    request += ["-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:FALSE"]
    run(*request, "-keyout", directory / "tls.key", "-out", certificate)
    configuration.write_text(CONFIGURATION.format(directory=directory, base=BASE, account=SERVICE_ACCOUNT))
    secret.write_text(PASSWORD)
    entries = [
        f"dn: {BASE}\nobjectClass: dcObject\nobjectClass: organization\no: Example\n",
        f"dn: {SERVICE_ACCOUNT}\nobjectClass: person\nsn: otp\nuserPassword: {PASSWORD}\n",
        *(user.ldif() for user in users),
        *group_entries(users),
    ]
    run("/usr/sbin/slapadd", "-q", "-f", configuration, input="\n".join(entries))
    url = f"ldaps://127.0.0.1:{port}"
    # slapd allocates memory for every possible file descriptor, and a container may allow a billion.
    command = ["prlimit", "--nofile=4096:", "/usr/sbin/slapd", "-d", "none", "-h", url, "-f", configuration]
    with Process(*command, log=directory / "log") as slapd:
        slapd.wait_for_port(port)
        server = ["--type=ldap", f"--server={url}", f"--ca-certificate={certificate}", f"--base={BASE}"]
        yield [*server, f"--account={SERVICE_ACCOUNT}", f"--secret-file={secret}"]
