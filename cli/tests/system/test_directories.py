"""Three nodes log users in over RADIUS from real databases and directories, with the right groups in the reply."""

import hashlib
import os
import re
from contextlib import contextmanager

import pytest

from gateways.packets import replies_to
from harness.databases import mariadb, postgresql
from harness.openldap import BASE, User, openldap
from harness.otp import hotps
from harness.process import Process, run

pytestmark = pytest.mark.servers
PORTS = [1821, 1822, 1823]
PROXY = """
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
modulepath /usr/lib/ldap
moduleload back_ldap
moduleload memberof
TLSCertificateFile {certificates}/tls.crt
TLSCertificateKeyFile {certificates}/tls.key
database ldap
suffix {base}
uri ldaps://127.0.0.1:{target}
"""


@pytest.fixture(scope="module")
def cluster(new_cluster):
    cluster = new_cluster(3).create()
    for node, port in zip(cluster.nodes, PORTS, strict=True):
        node.configure({"radius.listen": f"127.0.0.1:{port}"})
    cluster.start().use_api_key()
    return cluster


class Vpn:
    """A realm with a RADIUS application, which admits everyone and reports the groups that start with `vpn-`."""

    def __init__(self, cluster, name, address, resolvers, logins):
        for resolver, options in resolvers.items():
            cluster.tessera("resolver", "add", resolver, *options)
        cluster.tessera("realm", "set", name, *(f"--resolver={resolver}" for resolver in resolvers))
        options = [f"--realm={name}", f"--address={address}", "--reply=*: Fortinet-Group-Name={groups:vpn-*}"]
        self.secret = cluster.json("app", "add", name, "--type=radius", "--everyone", "--yes", *options)["secret"]
        self.address, self.otps = address, {}
        for login in logins:
            seed = hashlib.sha1(f"{name} {login}".encode()).hexdigest()
            cluster.administrator().post("/admin/init", type="hmac", otpkey=seed, user=login, realm=name)
            self.otps[login] = hotps(seed)

    def log_in(self, port, login, password, token_of=None):
        """Returns the groups in the reply, or `None` for a rejection."""
        password += next(self.otps[token_of or login])
        packet = f"User-Name={login},User-Password='{password}',Packet-Src-IP-Address={self.address},Message-Authenticator=0x00"
        reply = replies_to(port, "auth", packet, self.secret)
        return sorted(re.findall(r'Fortinet-Group-Name = "(.*)"', reply)) if reply.startswith("Access-Accept") else None


def hashed(password):
    return run("openssl", "passwd", "-6", password).strip()


@contextmanager
def ldap_proxy(directory, port, target):
    configuration = directory / f"proxy-{port}.conf"
    configuration.write_text(PROXY.format(certificates=directory / "ldap", base=BASE, target=target))
    command = ["prlimit", "--nofile=4096:", "/usr/sbin/slapd", "-d", "none", "-h", f"ldaps://127.0.0.1:{port}"]
    trust = os.environ | {"LDAPTLS_CACERT": str(directory / "ldap/tls.crt")}
    with Process(*command, "-f", configuration, log=directory / f"proxy-{port}.log", env=trust) as proxy:
        proxy.wait_for_port(port)
        yield proxy


def test_binary_uuids_in_mariadb_stay_apart(cluster, tmp_path):
    # The IDs differ only in a byte that is not UTF-8, and both users have the same password.
    statements = f"""
        CREATE TABLE users (id BINARY(16) PRIMARY KEY, username VARCHAR(50), password TEXT, teams TEXT);
        INSERT INTO users VALUES
            (UNHEX('5C3D4E808A9B11EFB1C20242AC120002'), 'alice', '{hashed("secret")}', 'staff,vpn-full'),
            (UNHEX('5C3D4E918A9B11EFB1C20242AC120002'), 'bob', '{hashed("secret")}', 'vpn-guest,admins');"""
    with mariadb(tmp_path, statements) as options:
        vpn = Vpn(cluster, "maria", "127.0.2.1", {"maria": [*options, "--table=users", "--map=groups=teams"]}, ["alice", "bob"])
        for port in PORTS:
            assert vpn.log_in(port, "bob", "secret", token_of="alice") is None
            assert vpn.log_in(port, "alice", "secret") == ["vpn-full"]
            assert vpn.log_in(port, "bob", "secret") == ["vpn-guest"]


def test_group_arrays_in_postgresql_keep_their_first_and_last_names(cluster, tmp_path):
    statements = f"""
        CREATE TABLE users (id serial, username text, password text, teams text[]);
        INSERT INTO users (username, password, teams) VALUES
            ('alice', '{hashed("secret")}', ARRAY['vpn-full', 'staff', 'vpn-Sales, EMEA']),
            ('bob', '{hashed("other")}', NULL);"""
    with postgresql(tmp_path, statements) as options:
        vpn = Vpn(
            cluster, "postgres", "127.0.2.2", {"postgres": [*options, "--table=users", "--map=groups=teams"]}, ["alice", "bob"]
        )
        for port in PORTS:
            assert vpn.log_in(port, "alice", "secret") == ["vpn-Sales, EMEA", "vpn-full"]
            assert vpn.log_in(port, "bob", "other") == []
            assert vpn.log_in(port, "bob", "secret") is None


def test_the_next_ldap_server_replaces_one_that_says_unavailable(cluster, tmp_path):
    user = User(1)
    with (
        openldap(tmp_path / "ldap", 6360, [user]) as options,
        ldap_proxy(tmp_path, 6361, 6360) as behind,
        ldap_proxy(tmp_path, 6362, 6361),
    ):
        options = [option.replace("--server=", "--server=ldaps://127.0.0.1:6362,") for option in options]
        vpn = Vpn(cluster, "ldap", "127.0.2.3", {"ldap": options}, [user.login])
        # Every node is bound to the first server by the time that it starts to answer with result 52.
        assert [vpn.log_in(port, user.login, user.password) for port in PORTS] == [["vpn-site-1", "vpn-users"]] * 3
        behind.stop()
        assert [vpn.log_in(port, user.login, user.password) for port in PORTS] == [["vpn-site-1", "vpn-users"]] * 3


def test_a_dead_directory_neither_admits_a_namesake_nor_locks_out_a_guest(cluster, tmp_path):
    guests = tmp_path / "guests"
    guests.write_text("".join(f"{name}:{hashed('secret')}:{id}:{id}:::\n" for id, name in enumerate(["gina", "user1"], 7)))
    with openldap(tmp_path / "ldap", 6370, [User(1)]) as options:
        resolvers = {"staff": options, "guests": ["--type=passwd", f"--file={guests}"]}
        vpn = Vpn(cluster, "both", "127.0.2.4", resolvers, ["gina"])
        cluster.administrator().post("/admin/init", type="hmac", otpkey="ab" * 20, user="user1", realm="both", resConf="guests")
        vpn.otps["user1"] = hotps("ab" * 20)
        assert vpn.log_in(PORTS[0], "user1", "secret") is None
    for port in PORTS:
        assert vpn.log_in(port, "user1", "secret") is None
        assert vpn.log_in(port, "gina", "secret") == []
