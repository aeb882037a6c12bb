"""Replaces the certificates of a running node and checks what its TLS ports present."""

import http.client
import os
import socket
import ssl
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from harness.cluster import Cluster
from harness.process import run
from harness.wait import TIMEOUT, wait_for

pytestmark = pytest.mark.deploy

PUBLIC_NAME = "otp.example.com"
HTTPS, RADSEC = 7480, 2083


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


def replace_node_certificate(cluster, host):
    cluster.issue_certificate(1, Path("new"), Path("key"), host)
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


def switch_to(directory):
    """Switches both files at once, as the kubelet does in a secret volume."""
    Path("..data_tmp").symlink_to(directory)
    Path("..data_tmp").replace("..data")


@pytest.fixture
def cluster(tmp_path, monkeypatch):
    """One node that is not started yet. Its directory is the current one."""
    os.umask(0o077)
    with Cluster(tmp_path, https=True, host="localhost") as cluster:
        cluster.create({"radius.tls_listen": f"127.0.0.1:{RADSEC}", "radius.client_ca_file": cluster.ca})
        monkeypatch.chdir(cluster.nodes[0].directory)
        yield cluster


def start(cluster, seconds=3600):
    """Starts the node with an HTTPS certificate that is valid for so long, and returns that certificate."""
    certificate = issue("first", seconds)
    switch_to("first")
    for name in ("tls.crt", "tls.key"):
        Path(name).symlink_to(f"..data/{name}")
    cluster.nodes[0].configure({"http.certificate_file": "tls.crt", "http.private_key_file": "tls.key"})
    cluster.start().tessera("radius", "client", "add", "gateway", "--address=127.0.0.1", "--certificate=localhost")
    run(cluster.program, "server", "--config=node.toml", "--check-ready")
    return certificate


def test_an_expired_certificate_is_renewed_without_closing_connections(cluster):
    short_lived = start(cluster, seconds=2)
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


def test_unusable_replacements_are_ignored_until_the_pair_is_complete(cluster):
    current = start(cluster)
    issue("expired", seconds=-60)
    switch_to("expired")
    cluster.nodes[0].wait_for_log("tls.crt has expired")
    assert presents(current)

    replacement = issue("next")
    Path("tls.crt").write_text(replacement)
    cluster.nodes[0].wait_for_log("does not match")
    assert presents(current)
    Path("tls.key").unlink()
    cluster.nodes[0].wait_for_log("cannot read")
    assert presents(current)
    Path("next/tls.key").replace("tls.key")
    wait_for("the completed pair", lambda: presents(replacement))


def test_the_node_certificate_is_reloaded_with_and_without_https(cluster):
    start(cluster)
    internal = replace_node_certificate(cluster, "renamed.internal")
    wait_for("the node certificate under its new name", lambda: presents(internal, "renamed.internal"))

    (node,) = cluster.nodes
    node.kill()
    node.url = f"http://localhost:{HTTPS}"
    node.configure({"members": None, "http.certificate_file": None, "http.private_key_file": None})
    node.configure({"http.url": node.url, "http.plain": True})
    node.start()
    internal = replace_node_certificate(cluster, "localhost")
    wait_for("the node certificate without HTTPS", lambda: presents(internal, ports=[RADSEC]))
