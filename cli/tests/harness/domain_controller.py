"""A Samba Active Directory domain controller that serves only LDAP. Needs private mount, network and PID namespaces."""

import base64
import subprocess
from pathlib import Path

from harness.process import Process, require, run

# The NetBIOS name deliberately differs from the first label of the DNS name.
NETBIOS_NAME, DNS_NAME, BASE = "CORP", "ad.example.com", "DC=ad,DC=example,DC=com"
HOST = f"dc1.{DNS_NAME}"
PASSWORD = "Correct-Horse!"
LOCKOUT_THRESHOLD = 5
# Samba's controls for importing password attributes, such as an old `pwdLastSet`, and for creating a trust account.
IMPORT_CONTROL = "--controls=local_oid:1.3.6.1.4.1.7165.4.3.12:0"
TRUST_CONTROL = "--controls=local_oid:1.3.6.1.4.1.7165.4.3.23:0"


def dn_of(name: str) -> str:
    return name if "=" in name else f"CN={name},CN=Users,{BASE}"


def ldif_lines(attribute: str, values: object) -> str:
    values = values if isinstance(values, list) else [values]
    encoded = (base64.b64encode(value if isinstance(value, bytes) else str(value).encode()).decode() for value in values)
    return "".join(f"{attribute.replace('_', '-')}:: {value}\n" for value in encoded)


def serve_ldap(directory: Path, alternative_name: str, key_type: str, *options: str) -> Process:
    """Starts Samba with a certificate for the name, from the new CA `corp-ca.pem` in the directory."""
    require("openssl", "/usr/sbin/samba")
    ca, ca_key, key, certificate = (directory / name for name in ("corp-ca.pem", "corp-ca.key", "dc.key", "dc.pem"))
    request = f"openssl req -x509 -nodes -newkey {key_type}".split()
    run(*request, "-subj", "/CN=Corp CA", "-keyout", ca_key, "-out", ca)
    extensions = ["-addext", f"subjectAltName={alternative_name}", "-addext", "basicConstraints=CA:FALSE"]
    run(*request, "-subj", f"/CN={HOST}", "-keyout", key, "-out", certificate, "-CA", ca, "-CAkey", ca_key, *extensions)
    settings = {"server services": "ldap", "tls keyfile": key, "tls certfile": certificate, "tls cafile": ca}
    command = ["/usr/sbin/samba", "--interactive", "--model=single", *options]
    command += [f"--option={name}={value}" for name, value in settings.items()]
    # Samba exits when its standard input is closed.
    samba = Process(*command, log=directory / "samba.log", stdin=subprocess.PIPE)
    samba.wait_for_port(636)
    return samba


class DomainController:
    def __init__(self, directory: Path) -> None:
        require("ldbmodify", "samba-tool")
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
        self.process = serve_ldap(directory, f"DNS:{HOST}", "ec -pkeyopt ec_paramgen_curve:P-256")

    def add(self, name: str, object_class: str, *options: str, **attributes: object) -> None:
        lines = "".join(ldif_lines(*item) for item in {"dn": dn_of(name), "objectClass": object_class, **attributes}.items())
        run("ldbadd", self.database, *options, input=lines)

    def add_user(self, login: str, dn: str = "", **attributes: object) -> None:
        password = f'"{PASSWORD}"'.encode("utf-16-le")
        self.add(dn or login, "user", sAMAccountName=login, unicodePwd=password, userAccountControl=512, **attributes)

    def add_group(self, name: str, *members: str) -> None:
        self.add(name, "group", sAMAccountName=name, member=[dn_of(member) for member in members])

    def modify(self, name: str, *options: str, **attributes: object) -> None:
        changes = "".join(f"replace: {attribute}\n{ldif_lines(attribute, value)}-\n" for attribute, value in attributes.items())
        run("ldbmodify", self.database, *options, input=f"dn: {dn_of(name)}\nchangetype: modify\n{changes}")

    def read(self, name: str, attribute: str) -> str:
        lines = run("ldbsearch", self.database, "--scope=base", f"--basedn={dn_of(name)}", attribute).splitlines()
        return next(line.removeprefix(f"{attribute}: ") for line in lines if line.startswith(f"{attribute}: "))

    def bad_passwords(self, login: str) -> int:
        return int(self.read(login, "badPwdCount"))
