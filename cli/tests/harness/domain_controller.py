"""A Samba Active Directory domain controller that serves only LDAP. Needs private mount, network and PID namespaces."""

import base64
import socket
import subprocess
from pathlib import Path

from package import run
from tools import wait_for

# The NetBIOS name deliberately differs from the first label of the DNS name.
NETBIOS_NAME, DNS_NAME, BASE = "CORP", "ad.example.com", "DC=ad,DC=example,DC=com"
HOST = f"dc1.{DNS_NAME}"
PASSWORD = "Correct-Horse!"
LOCKOUT_THRESHOLD = 5
# Samba's controls for importing password attributes, such as an old `pwdLastSet`, and for creating a trust account.
IMPORT_CONTROL = "--controls=local_oid:1.3.6.1.4.1.7165.4.3.12:0"
TRUST_CONTROL = "--controls=local_oid:1.3.6.1.4.1.7165.4.3.23:0"


def dn_of(name):
    return name if "=" in name else f"CN={name},CN=Users,{BASE}"


def ldif_lines(attribute, values):
    values = values if isinstance(values, list) else [values]
    encoded = (base64.b64encode(value if isinstance(value, bytes) else str(value).encode()).decode() for value in values)
    return "".join(f"{attribute.replace('_', '-')}:: {value}\n" for value in encoded)


class DomainController:
    def __init__(self, directory):
        self.directory, self.ca = directory, directory / "corp-ca.pem"
        # Hide the machine's Samba files, so that `samba-tool` works on this domain without any options.
        for path in ("/etc/samba", "/var/lib/samba", "/var/cache", "/var/log", "/run"):
            private = directory / "mounts" / path.lstrip("/")
            private.mkdir(parents=True)
            run("mount", "--no-mtab", "--bind", private, path)
        for path in ("/var/cache/samba", "/var/log/samba", "/run/samba"):
            Path(path).mkdir()
        (directory / "hosts").write_text(f"127.0.0.1 localhost {HOST}\n")
        run("mount", "--bind", directory / "hosts", "/etc/hosts")
        self.database = "--url=/var/lib/samba/private/sam.ldb"
        domain = [f"--realm={DNS_NAME}", f"--domain={NETBIOS_NAME}", "--host-name=dc1", f"--adminpass={PASSWORD}"]
        run("samba-tool", "domain", "provision", *domain, "--dns-backend=NONE", "--option=interfaces=lo")
        self.modify(BASE, lockoutThreshold=LOCKOUT_THRESHOLD)
        self.start()

    def start(self):
        ca_key, key, certificate = (self.directory / name for name in ("corp-ca.key", "dc.key", "dc.pem"))
        request = "openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256".split()
        run(*request, "-subj", "/CN=Corp CA", "-keyout", ca_key, "-out", self.ca)
        extensions = ["-addext", f"subjectAltName=DNS:{HOST}", "-addext", "basicConstraints=CA:FALSE"]
        run(
            *request, "-subj", f"/CN={HOST}", "-keyout", key, "-out", certificate, "-CA", self.ca, "-CAkey", ca_key, *extensions
        )
        options = {"server services": "ldap", "tls keyfile": key, "tls certfile": certificate, "tls cafile": self.ca}
        command = ["samba", "--interactive", "--model=single", *(f"--option={name}={value}" for name, value in options.items())]
        self.log = self.directory / "samba.log"
        with self.log.open("w") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=log, stderr=log)
        wait_for("the domain controller", self.is_listening)

    def is_listening(self):
        assert self.process.poll() is None, self.log.read_text()
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", 636)) == 0

    def add(self, name, object_class, *options, **attributes):
        lines = "".join(ldif_lines(*item) for item in {"dn": dn_of(name), "objectClass": object_class, **attributes}.items())
        run("ldbadd", self.database, *options, input=lines)

    def add_user(self, login, dn=None, **attributes):
        password = f'"{PASSWORD}"'.encode("utf-16-le")
        self.add(dn or login, "user", sAMAccountName=login, unicodePwd=password, userAccountControl=512, **attributes)

    def add_group(self, name, *members):
        self.add(name, "group", sAMAccountName=name, member=[dn_of(member) for member in members])

    def modify(self, name, *options, **attributes):
        changes = "".join(f"replace: {attribute}\n{ldif_lines(attribute, value)}-\n" for attribute, value in attributes.items())
        run("ldbmodify", self.database, *options, input=f"dn: {dn_of(name)}\nchangetype: modify\n{changes}")

    def read(self, name, attribute):
        lines = run("ldbsearch", self.database, "--scope=base", f"--basedn={dn_of(name)}", attribute).splitlines()
        return next(line.removeprefix(f"{attribute}: ") for line in lines if line.startswith(f"{attribute}: "))

    def bad_passwords(self, login):
        return int(self.read(login, "badPwdCount"))
