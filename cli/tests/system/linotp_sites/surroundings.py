"""The directories, mail relay and third OTP server of every site. Recorded databases hold their addresses, encrypted."""

import base64
import hashlib
import http.server
import json
import socketserver
import sqlite3
import ssl
import threading
from contextlib import ExitStack, closing, contextmanager
from urllib.parse import parse_qs

from harness.client import is_listening
from harness.process import Process, require, run
from harness.wait import wait_for

HOST, LDAP_PORT, WEB_PORT, SMTP_PORT, RADIUS_PORT = "127.0.77.1", 24389, 24080, 24025, 24812
PASSWORD, UPSTREAM_CODE, RADIUS_SECRET = "Dir-pass1", "far-424242", b"upstream-secret"
USERS = {
    "staff": "anna ben carl dora emil fay gus hana ivo jürgen Kim lea.m max nina olaf pia quin rosa sam tara".split()
    + "udo vera walt xena yara zed".split(),
    "partners": ["pat", "paula", "peer", "anna"],
    "shop": ["sue", "sid", "sol@shop.example", "Sven"],
    "files": ["fred", "fiona", "finn"],
}


def user_id(resolver, login):
    position = USERS[resolver].index(login)
    return f"00000000-0000-4000-8000-{position:012}" if resolver == "staff" else str(1001 + position)


def person(resolver, position, login):
    if resolver == "staff":
        entry = {"dn": f"uid={login},ou=people,o=site", "cn": login, "entryUUID": user_id(resolver, login)}
    else:
        entry = {"dn": f"cn={login.title()}\\2C Müller (ext),ou=Partners,o=site", "cn": f"{login.title()}, Müller (ext)"}
    entry |= {"objectClass": "inetOrgPerson", "uid": login, "sn": "Test", "userPassword": PASSWORD}
    entry |= {"mail": f"{resolver}{position}@site.example", "employeeType": "admin" if login in ("carl", "dora") else "staff"}
    if position % 3 != 2:
        entry["departmentNumber"] = "it" if position % 2 else "sales"
    if position % 5 != 4:
        entry["mobile"] = f"+1555010{position:02}"
    return entry


def start_directory(directory):
    (directory / "ldap").mkdir()
    configuration = directory / "slapd.conf"
    lines = [f"include /etc/ldap/schema/{name}.schema" for name in ("core", "cosine", "inetorgperson")]
    lines += ["modulepath /usr/lib/ldap", "moduleload back_mdb", "database mdb", "suffix o=site"]
    configuration.write_text("\n".join([*lines, f"directory {directory}/ldap", "rootdn cn=root,o=site", "rootpw root", ""]))
    entries = [{"dn": "o=site", "objectClass": "organization"}]
    entries += [{"dn": f"ou={unit},o=site", "objectClass": "organizationalUnit"} for unit in ("people", "Partners")]
    entries += [person(resolver, *user) for resolver in ("staff", "partners") for user in enumerate(USERS[resolver])]
    ldif = ("".join(f"{key}:: {base64.b64encode(text.encode()).decode()}\n" for key, text in one.items()) for one in entries)
    run("/usr/sbin/slapadd", "-q", "-f", configuration, input="\n".join(ldif))
    command = ["prlimit", "--nofile=4096:", "/usr/sbin/slapd", "-d0", "-f", configuration, "-h", f"ldap://{HOST}:{LDAP_PORT}"]
    return Process(*command, log=directory / "slapd.log")


def write_user_files(directory):
    hashed = run("openssl", "passwd", "-6", "-salt", "saltsalt", PASSWORD).strip()
    lines = (f"{login}:{hashed}:{user_id('files', login)}:100:{login} Test,,,,:/:/bin/sh\n" for login in USERS["files"])
    (directory / "users.passwd").write_text("".join(lines))
    with closing(sqlite3.connect(directory / "shop.sqlite")) as shop, shop:
        shop.execute("CREATE TABLE users (id INTEGER PRIMARY KEY, name TEXT, hash TEXT, mail TEXT, mobile TEXT)")
        rows = [(user_id("shop", login), login, hashed) for login in USERS["shop"]]
        shop.executemany("INSERT INTO users VALUES (?, ?, ?, '', '')", rows)


class HttpUpstream(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        form = self.rfile.read(int(self.headers["Content-Length"] or 0)).decode()
        is_right = parse_qs(f"{self.path.partition('?')[2]}&{form}").get("pass") == [UPSTREAM_CODE]
        body = json.dumps({"result": {"status": True, "value": is_right}}).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST

    def log_message(self, *_):
        pass


class RadiusUpstream(socketserver.BaseRequestHandler):
    """RFC 2865, for passwords of one block."""

    def handle(self):
        packet, connection = self.request
        authenticator, attributes, password = packet[4:20], packet[20:], b""
        while attributes:
            if attributes[0] == 2:
                pad = hashlib.md5(RADIUS_SECRET + authenticator).digest()
                password = bytes(a ^ b for a, b in zip(attributes[2:18], pad, strict=True)).rstrip(b"\0")
            attributes = attributes[attributes[1] :]
        header = bytes([2 if password == UPSTREAM_CODE.encode() else 3, packet[1], 0, 20])
        connection.sendto(header + hashlib.md5(header + authenticator + RADIUS_SECRET).digest(), self.client_address)


class MailRelay(socketserver.StreamRequestHandler):
    """Offers STARTTLS with a self-signed certificate, which ends Tessera's conversations."""

    def handle(self):
        self.wfile.write(b"220 relay\r\n")
        for line in self.rfile:
            if line.upper().startswith(b"STARTTLS"):
                self.wfile.write(b"220 go ahead\r\n")
                try:
                    self.server.tls.wrap_socket(self.request, server_side=True).close()
                except OSError:
                    return
            else:
                self.wfile.write(b"250-relay\r\n250 STARTTLS\r\n")


@contextmanager
def surroundings(directory):
    require("openssl", "/usr/sbin/slapd")
    write_user_files(directory)
    key, certificate = directory / "relay.key", directory / "relay.pem"
    run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=relay", "-keyout", key, "-out", certificate)
    with ExitStack() as stack:
        stack.enter_context(start_directory(directory))
        for kind, port, handler in (
            (http.server.ThreadingHTTPServer, WEB_PORT, HttpUpstream),
            (socketserver.UDPServer, RADIUS_PORT, RadiusUpstream),
            (http.server.ThreadingHTTPServer, SMTP_PORT, MailRelay),
        ):
            server = stack.enter_context(kind((HOST, port), handler))
            server.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            server.tls.load_cert_chain(certificate, key)
            threading.Thread(target=server.serve_forever, daemon=True).start()
            stack.callback(server.shutdown)
        wait_for("slapd", lambda: is_listening(LDAP_PORT, HOST))
        yield directory
