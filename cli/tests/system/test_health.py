"""Faults of the second year, as the doctor and a real Prometheus with our rules report them."""

import asyncio
import contextlib
import json
import os
import shutil
import socket
import ssl
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest

from harness.client import Client
from harness.cluster import PASSWORD, Cluster, Node
from harness.manual import block
from harness.otp import SEED, hotp
from harness.paths import REPOSITORY
from harness.process import Process, run
from harness.radius import ACCEPT, AccessRequest
from harness.wait import wait_for

pytestmark = pytest.mark.deploy

RADIUS, PROMETHEUS, ACME = 1812, 9090, 14000


@pytest.fixture
def new_cluster(tmp_path):
    """Every case here uses the same ports, so its cluster ends with the case."""
    with contextlib.ExitStack() as clusters:
        yield lambda size=1, **options: clusters.enter_context(Cluster(tmp_path / "cluster", size, **options))


def self_signed(directory, name="localhost"):
    directory.mkdir()
    certificate, key = directory / "https.pem", directory / "https-key.pem"
    request = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "90"]
    run(*request, "-subj", f"/CN={name}", "-addext", f"subjectAltName=DNS:{name}", "-keyout", key, "-out", certificate)
    return certificate, key


def add_vpn(cluster):
    users = cluster.directory / "users"
    users.write_text("alice:x:1:1:Alice,,+15550101,,:/:\n")
    cluster.tessera("resolver", "add", "staff", "--type=passwd", "--file", users)
    cluster.tessera("realm", "set", "staff", "--resolver=staff")
    cluster.tessera("radius", "client", "add", "vpn", "--address=127.0.0.1", "--realm=staff", "--secret-file=-", input=PASSWORD)
    cluster.administrator().post("/admin/init", type="hmac", otpkey=SEED, pin="p", user="alice", realm="staff")


def radius(counter, secret=PASSWORD):
    return asyncio.run(
        AccessRequest(secret, "alice", "p" + hotp(SEED, counter)).exchange([RADIUS], 5 if secret == PASSWORD else 0.3)
    )


def codes(cluster):
    return {finding["code"] for finding in json.loads(cluster.attempt("doctor", "--json").stdout)["findings"]}


@contextlib.contextmanager
def prometheus(directory, cluster):
    """Yields a function that returns the fix of each alert that is pending or firing."""
    targets = [url.partition("//")[2] for url in cluster.urls]
    configuration = {
        "global": {"scrape_interval": "3s", "evaluation_interval": "1s"},
        "rule_files": [str(REPOSITORY / "deploy/monitoring/alerts.yml")],
        "scrape_configs": [{"job_name": "tessera", "static_configs": [{"targets": targets}]}],
    }
    (directory / "prometheus.yml").write_text(json.dumps(configuration))
    options = [f"--config.file={directory}/prometheus.yml", f"--storage.tsdb.path={directory}/series"]
    with Process(
        "prometheus", *options, f"--web.listen-address=127.0.0.1:{PROMETHEUS}", log=directory / "prometheus.log"
    ) as server:
        server.expect("Server is ready")

        def alerts():
            found = json.loads(Client(f"http://127.0.0.1:{PROMETHEUS}").text("/api/v1/alerts"))["data"]["alerts"]
            # The host's disk may really be that full.
            found = [one for one in found if one["labels"]["alertname"] != "TesseraDiskFull"]
            return {one["labels"].get("code", one["labels"]["alertname"]): one["annotations"]["description"] for one in found}

        yield alerts


class ClosedAccount(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_error(401)

    do_POST = do_GET


def test_each_fault_raises_an_alert_that_names_its_fix(new_cluster, tmp_path):
    cluster = new_cluster(size=3).create()
    cluster.nodes[0].configure({"radius.listen": f"127.0.0.1:{RADIUS}"})
    own_key = shutil.copy(cluster.key, tmp_path / "own.key")
    cluster.nodes[1].configure({"cluster.key_file": own_key})
    add_vpn(cluster.start())
    admin, gateway = cluster.administrator(), HTTPServer(("127.0.0.1", 0), ClosedAccount)
    threading.Thread(target=gateway.serve_forever, daemon=True).start()
    settings = {"URL": f"http://127.0.0.1:{gateway.server_port}/", "SMS_TEXT_KEY": "text", "SMS_PHONENUMBER_KEY": "to"}
    provider = {"type": "sms", "name": "gateway", "class": "HttpSMSProvider", "timeout": "3", "config": json.dumps(settings)}
    admin.post("/system/setProvider", **provider)

    with prometheus(tmp_path, cluster) as alerts:
        # That one waits a day, and shows that the rules are being evaluated.
        wait_for("the rules to run", lambda: "TesseraBackupMissing" in alerts())
        wait_for("the checks", lambda: "no_recent_backup" in cluster.nodes[0].client().text("/metrics"))
        assert radius(0) == ACCEPT
        # Prometheus staggers its first scrapes, and sees no leader until it has scraped that node.
        wait_for("no other alert", lambda: alerts().keys() == {"TesseraBackupMissing"})

        moved_key = Path(own_key).rename(tmp_path / "moved.key")
        certificate, _ = self_signed(tmp_path / "https")
        renewed = {"http.certificate_file": certificate, "http.private_key_file": tmp_path / "unreadable", "http.plain": None}
        cluster.nodes[2].configure(renewed | {"http.url": "https://localhost:7482"})
        for number in range(3):
            assert radius(1, secret=f"wrong {number}") is None
            admin.post("/admin/init", type="sms", serial=f"S{number}", pin="s", phone=f"+1555010{number}")
            cluster.nodes[number].client().send("POST", "/validate/check_s", {"serial": f"S{number}", "pass": "s"})
        fixes = {
            "key_file_unreadable": "Restore the file",
            "node_cannot_restart": "Repair the file",
            "https_files_unusable": "deploy hook",
            "provider_failing": "Test the provider",
            "radius_client_dropped": "same shared secret",
        }
        raised = wait_for("the alerts", lambda: (found := alerts()).keys() >= fixes.keys() and found)
        assert {code: fix in raised[code] for code, fix in fixes.items()} == dict.fromkeys(fixes, True)
        assert any("Node 2 could not restart" in text for text in admin.get("/cluster/status")["warnings"])

        moved_key.rename(own_key)
        assert radius(1) == ACCEPT
        wait_for(
            "the repairs", lambda: not alerts().keys() & {"key_file_unreadable", "node_cannot_restart", "radius_client_dropped"}
        )
    gateway.shutdown()


def test_the_hook_renews_a_certificate_that_the_node_started_without(new_cluster, tmp_path):
    cluster, installed = new_cluster(https=True, host="localhost").create(), tmp_path / "etc"
    node = cluster.nodes[0]
    installed.mkdir()
    files = {"http.certificate_file": installed / "https.pem", "http.private_key_file": installed / "https-key.pem"}
    node.configure(files | {"radius.listen": f"127.0.0.1:{RADIUS}"})
    add_vpn(cluster.start())
    assert radius(0) == ACCEPT
    wait_for("the finding", lambda: "https_files_unusable" in codes(cluster))

    hook = tmp_path / "hook"
    text = block("operations/certificates.md", "certbot-hook")
    hook.write_text(text.replace("/etc/tessera", str(installed)).replace("-o tessera", f"-o {os.getuid()}"))
    hook.chmod(0o755)
    certificate, key = self_signed(tmp_path / "acme")
    server = {"listenAddress": f"127.0.0.1:{ACME}", "certificate": str(certificate), "privateKey": str(key)}
    (tmp_path / "pebble.json").write_text(json.dumps({"pebble": server}))
    lenient = {"PEBBLE_VA_ALWAYS_VALID": "1", "PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0", "PEBBLE_AUTHZREUSE": "0"}
    certbot = ["certbot", "--non-interactive", f"--server=https://localhost:{ACME}/dir"]
    certbot += [f"--{name}-dir={tmp_path}/certbot/{name}" for name in ("config", "work", "logs")]
    first = ["certonly", "--manual", "--manual-auth-hook=true", "--agree-tos", "--register-unsafely-without-email"]
    first += ["--domain=otp.example.com", f"--deploy-hook={hook}"]

    def presented():
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        with context.wrap_socket(
            socket.create_connection(("127.0.0.1", cluster.port)), server_hostname="otp.example.com"
        ) as tls:
            return tls.getpeercert(binary_form=True)

    with Process("pebble", "-config", tmp_path / "pebble.json", log=tmp_path / "pebble.log", env=os.environ | lenient) as acme:
        acme.wait_for_port(ACME)
        seen = {presented()}
        for command in (first, ["renew", "--force-renewal", "--no-random-sleep-on-renew"]):
            run(*certbot, *command, env=os.environ | {"REQUESTS_CA_BUNDLE": str(certificate)})
            issued = ssl.PEM_cert_to_DER_cert((tmp_path / "certbot/config/live/otp.example.com/cert.pem").read_text())
            assert issued not in seen
            wait_for("the new certificate", lambda issued=issued: presented() == issued)
            seen.add(issued)
    wait_for("the finding to end", lambda: "https_files_unusable" not in codes(cluster))


def test_a_clone_does_not_take_the_seat_of_a_node_that_answers(new_cluster, tmp_path):
    cluster = new_cluster(size=3).create().start()
    admin, original = cluster.administrator(), cluster.nodes[2]

    def seat():
        return next(node["raft_addr"] for node in admin.get("/cluster/status")["nodes"] if node["id"] == 3)

    original.stop()
    clone = Node(shutil.copytree(original.directory, tmp_path / "clone"), "http://127.0.0.1:7489")
    original.start()
    addresses = {"cluster.listen": "127.0.0.1:7589", "cluster.advertise": "127.0.0.1:7589", "http.listen": "127.0.0.1:7489"}
    clone.configure(
        original.settings | addresses | {"http.url": clone.url, "members": None, "cluster.join": ["127.0.0.1:7580"]}
    )
    clone.spawn()
    try:
        wait_for("the finding", lambda: "node_cloned" in codes(cluster))
        assert seat() == "127.0.0.1:7582"
        assert not any("Move(" in node.log.read_text() for node in cluster.nodes)
        original.stop()
        wait_for("the machine to take over, as after a move", lambda: seat() == "127.0.0.1:7589")
        original.spawn()
        clone.kill()
        wait_for("the original to return", lambda: seat() == "127.0.0.1:7582")
    finally:
        clone.kill()
