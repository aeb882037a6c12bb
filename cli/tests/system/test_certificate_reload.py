#!/usr/bin/env python3
"""Replaces the certificates of a running node and checks what its TLS ports present: certificate_reload.py PROGRAM

Needs root, for a private network namespace.
"""

import contextlib
import http.client
import os
import socket
import ssl
import subprocess
import sys
import tempfile
from datetime import UTC, datetime, timedelta
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from tools import TIMEOUT, require, wait_for

PROGRAM = Path(sys.argv[1]).resolve()
CLUSTER = "7c9e6679-7425-40de-944b-e07fc1f90ae7"
PUBLIC_NAME = "otp.example.com"
HTTPS, RADSEC = 7480, 2083
CONFIG = f"""
[node]
id = 1
data_dir = "data"
[cluster]
id = "{CLUSTER}"
advertise = "127.0.0.1:7580"
bootstrap = true
commit_timeout_ms = 60000
key_file = "cluster.key"
ca_file = "ca.pem"
certificate_file = "node.pem"
private_key_file = "node-key.pem"
[admin]
password = "long-enough"
[radius]
tls_listen = "127.0.0.1:{RADSEC}"
client_ca_file = "ca.pem"
[http]
"""


def tessera(arguments):
    subprocess.run([PROGRAM, *arguments.split()], check=True, stdout=subprocess.DEVNULL)


def issue(directory, seconds=3600):
    """Writes a self-signed `tls.crt` and its `tls.key` to a new directory, and returns the certificate."""
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.now(UTC)
    name = x509.Name.from_rfc4514_string(f"CN={PUBLIC_NAME}")
    validity = now - timedelta(days=1), now + timedelta(seconds=seconds)
    builder = x509.CertificateBuilder(name, name, key.public_key(), x509.random_serial_number(), *validity)
    builder = builder.add_extension(x509.SubjectAlternativeName([x509.DNSName(PUBLIC_NAME)]), critical=False)
    pem = builder.sign(key, hashes.SHA256()).public_bytes(Encoding.PEM).decode()
    Path(directory).mkdir()
    Path(directory, "tls.crt").write_text(pem)
    Path(directory, "tls.key").write_bytes(key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()))
    return pem


def replace_node_certificate(host):
    tessera(f"cert node --cluster-id {CLUSTER} --node-id 1 --host {host} --ca ca.pem --ca-key ca.key --out new --key-out key")
    Path("key").replace("node-key.pem")
    return Path("new").replace("node.pem").read_text()


def connect(port, name=PUBLIC_NAME, trusted=None):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_cert_chain("node.pem", "node-key.pem")
    if trusted:
        context.load_verify_locations(cadata=trusted)
    else:
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context.wrap_socket(socket.create_connection(("127.0.0.1", port), TIMEOUT), server_hostname=name)


def presents(pem, name=PUBLIC_NAME, ports=(HTTPS, RADSEC)):
    """A failed handshake raises an error, so polling this also checks that a replacement causes no outage."""
    for port in ports:
        with connect(port, name) as connection:
            if connection.getpeercert(binary_form=True) != ssl.PEM_cert_to_DER_cert(pem):
                return False
    return True


def is_accepted(pem):
    try:
        connect(HTTPS, trusted=pem).close()
    except ssl.SSLCertVerificationError:
        return False
    return True


def wait_for_log(text):
    wait_for(f"'{text}' in the log", lambda: text in Path("log").read_text())


@contextlib.contextmanager
def running_node(url, http_settings):
    Path("node.toml").write_text(f'{CONFIG}url = "{url}"\n{http_settings}')
    command = [PROGRAM, "server", "--config", "node.toml"]
    with Path("log").open("w") as log, subprocess.Popen(command, stdout=log, stderr=log) as node:
        try:
            probe = [*command, "--check-ready"]
            wait_for("the node", lambda: node.poll() or subprocess.run(probe, capture_output=True, check=False).returncode == 0)
            yield
        except Exception:
            print(Path("log").read_text())
            raise
        finally:
            node.kill()


def switch_to(directory):
    """Switches both files at once, as the kubelet does in a secret volume."""
    Path("..data_tmp").symlink_to(directory)
    Path("..data_tmp").replace("..data")


def check_renewal(short_lived):
    assert presents(short_lived)
    wait_for("the certificate to expire", lambda: not is_accepted(short_lived))
    client = http.client.HTTPConnection("127.0.0.1", HTTPS)
    client.sock = connect(HTTPS)
    renewed = issue("renewed")
    switch_to("renewed")

    def is_renewed():
        result = presents(renewed)
        # The connection that was open before the renewal keeps working.
        client.request("GET", "/healthz")
        assert client.getresponse().read()
        return result

    wait_for("the renewed certificate", is_renewed)
    assert is_accepted(renewed)
    return renewed


def check_unusable_replacements(current):
    issue("expired", seconds=-60)
    switch_to("expired")
    wait_for_log("tls.crt has expired")
    assert presents(current)

    replacement = issue("next")
    Path("tls.crt").write_text(replacement)
    wait_for_log("does not match")
    assert presents(current)
    Path("tls.key").unlink()
    wait_for_log("cannot read")
    assert presents(current)
    Path("next/tls.key").replace("tls.key")
    wait_for("the completed pair", lambda: presents(replacement))


def main():
    if "TESSERA_RELOAD_INSIDE" not in os.environ:
        require("unshare", "ip")
        os.environ["TESSERA_RELOAD_INSIDE"] = "1"
        os.execvp("unshare", ["unshare", "--net", sys.executable, __file__, PROGRAM])
    del os.environ["TESSERA_RELOAD_INSIDE"]
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    os.umask(0o077)
    with tempfile.TemporaryDirectory(prefix="tessera-reload-") as directory, contextlib.chdir(directory):
        tessera("key new cluster.key")
        tessera(f"cert ca --cluster-id {CLUSTER} --out ca.pem --key-out ca.key")
        replace_node_certificate("localhost")
        short_lived = issue("first", seconds=2)
        switch_to("first")
        for name in ("tls.crt", "tls.key"):
            Path(name).symlink_to(f"..data/{name}")
        url = f"https://localhost:{HTTPS}"
        with running_node(url, 'certificate_file = "tls.crt"\nprivate_key_file = "tls.key"\n'):
            login = f"--url {url} --ca ca.pem --user admin --password long-enough --timeout {TIMEOUT}"
            tessera(f"radius client add gateway --address 127.0.0.1 --certificate localhost {login}")
            check_unusable_replacements(check_renewal(short_lived))
            internal = replace_node_certificate("renamed.internal")
            wait_for("the node certificate under its new name", lambda: presents(internal, "renamed.internal"))
        with running_node(f"http://localhost:{HTTPS}", "plain = true\n"):
            internal = replace_node_certificate("localhost")
            wait_for("the node certificate without HTTPS", lambda: presents(internal, ports=[RADSEC]))
    print("HTTPS and RADIUS over TLS picked up every replaced certificate")


if __name__ == "__main__":
    main()
