"""Create and run a Samba domain with generated users and groups. Requires root and a private network namespace."""

import base64
import random
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from harness.domain_controller import BASE, PASSWORD, dn_of, serve_ldap
from harness.process import run

GROUPS_PER_USER = 15
# `member` is in VPN through two other groups. `outsider` is not, and `newcomer` has only the primary group.
LOGINS = ("member", "outsider", "newcomer")


def entries(users: int) -> Iterator[str]:
    """Yield the LDIF, with 3 groups for every 20 users. Hashing is slow, so only the accounts in use get a password."""
    password = base64.b64encode(f'"{PASSWORD}"'.encode("utf-16-le")).decode()
    others = [f"user{number}" for number in range(users - len(LOGINS))]
    for login in ("tessera", *LOGINS, *others):
        # 66048 is an account whose password never expires, and 544 one that needs no password.
        account = "544" if login.startswith("user") else f"66048\nunicodePwd:: {password}"
        yield f"dn: {dn_of(login)}\nobjectClass: user\nsAMAccountName: {login}\nuserAccountControl: {account}\n"
    teams = [f"team{number}" for number in range(max(users * 3 // 20, GROUPS_PER_USER))]
    members: dict[str, list[str]] = {team: [] for team in teams}
    choice = random.Random(1)
    for login in ("member", "outsider", *others):
        for team in choice.sample(teams, GROUPS_PER_USER):
            members[team].append(login)
    members |= {"Field": ["member"], "Remote": ["Field"], "VPN": ["Remote", *others[::2]]}
    for name, listed in members.items():
        lines = "".join(f"member: {dn_of(member)}\n" for member in listed)
        yield f"dn: {dn_of(name)}\nobjectClass: group\nsAMAccountName: {name}\n{lines}"


def create(directory: Path, users: int) -> None:
    """Create the domain, unless an earlier run did."""
    if (marker := directory / "complete").exists():
        return
    directory.mkdir(parents=True)
    domain = ["--realm=ad.example.com", "--domain=CORP", "--host-name=dc1", "--dns-backend=NONE", "--option=interfaces=lo"]
    run("samba-tool", "domain", "provision", f"--targetdir={directory}", "--configfile=/dev/null", *domain)
    (ldif := directory / "entries.ldif").write_text("\n".join(entries(users)))
    # One transaction, which writes each index once. Batch mode does not copy the indexes for every entry.
    options = ["-o", "batch_mode:1", "-o", "transaction_index_cache_size:200000", f"--configfile={directory}/etc/smb.conf"]
    run("ldbadd", f"--url={directory}/private/sam.ldb", *options, ldif)
    marker.touch()


@contextmanager
def domain_controller(directory: Path, scratch: Path) -> Iterator[list[str]]:
    """Serve the domain, and yield the options that `tessera resolver add` needs for it."""
    certificate, secret = scratch / "corp-ca.pem", scratch / "secret"
    secret.write_text(PASSWORD)
    paths = {"pid directory": scratch, "ncalrpc dir": scratch / "rpc", "log file": scratch / "samba.log"}
    options = [f"--option={name}={path}" for name, path in paths.items()]
    with serve_ldap(scratch, "IP:127.0.0.1", "rsa:2048", f"--configfile={directory}/etc/smb.conf", *options):
        server = ["--type=ad", "--server=ldaps://127.0.0.1", f"--ca-certificate={certificate}", f"--base={BASE}"]
        yield [*server, f"--account={dn_of('tessera')}", f"--secret-file={secret}"]
