"""Checks that every login reaches rsyslog and a webhook, in order, across five leader kills and a sink outage.

Usage: sinks.py FIRST_OF_NINE_FREE_PORTS LOGINS
"""

import contextlib
import http.client
import http.server
import itertools
import json
import re
import signal
import ssl
import sys
import tempfile
import threading
import urllib.parse
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from standardwebhooks import Webhook, WebhookVerificationError

from harness.cluster import Cluster
from harness.process import Process, run
from harness.wait import simulate_latency, wait_for

PORT, LOGINS = map(int, sys.argv[1:])
CLUSTER_PORT, TCP_PORT, TLS_PORT, WEBHOOK_PORT = PORT + 3, PORT + 6, PORT + 7, PORT + 8
AUTHORIZATION = "Bearer for-the-test"
KILLS, WORKERS = 5, 8
HOSTILE_USER = 'zoë"\\ |outcome=success\n<13>1 forged'
# Only the RFC 5424 parser is enabled, so a message in another format is not stored.
RSYSLOG_CONFIG = """
global(defaultNetstreamDriverCAFile="{dir}/ca.pem" defaultNetstreamDriverCertFile="{dir}/server.pem"
       defaultNetstreamDriverKeyFile="{dir}/server.key")
module(load="imptcp")
module(load="imtcp" streamDriver.name="ossl" streamDriver.mode="1" streamDriver.authMode="x509/certvalid")
template(name="line" type="string" string="%syslogfacility-text% %app-name% %msgid% %msg%\\n")
ruleset(name="cef" parser="rsyslog.rfc5424") {{ action(type="omfile" file="{dir}/cef-{run}.log" template="line") }}
ruleset(name="json" parser="rsyslog.rfc5424") {{ action(type="omfile" file="{dir}/json-{run}.log" template="line") }}
input(type="imptcp" address="127.0.0.1" port="{tcp}" ruleset="cef")
input(type="imtcp" address="127.0.0.1" port="{tls}" ruleset="json")
"""

cleanup = contextlib.ExitStack()


def request(node, path, headers=None):
    """Returns the body of a 200 reply, or an empty string."""
    try:
        status, body = node.client().send("GET", path, headers=headers)
        return body if status == 200 else ""
    except (OSError, http.client.HTTPException):
        return ""


def tessera(command, *, fails=False):
    result = cluster.attempt(*command.split(), "--json")
    assert (result.returncode != 0) == fails, f"{command}: {result.stdout}{result.stderr}"
    return result.stdout + result.stderr if fails else json.loads(result.stdout)


def make_certificates():
    common = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
    leaf = "-CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1"
    for name, options in (("ca", ""), ("server", leaf), ("client", leaf)):
        command = f"{common} -subj /CN={name} -keyout {name}.key -out {name}.pem {options}"
        run(*command.split())
    # As Windows PowerShell saves a file.
    identity = Path("client.pem").read_text() + Path("client.key").read_text()
    Path("identity.pem").write_text(identity, encoding="utf-16", newline="\r\n")


def find_leader():
    return next((node for node in cluster.nodes if "\ntessera_raft_leader 1" in request(node, "/metrics")), None)


class Receiver(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        length = int(self.headers["Content-Length"])
        body = self.rfile.read(length)
        if len(body) < length:
            return
        try:
            events = Webhook(self.server.secret).verify(body, dict(self.headers))["data"]
        except WebhookVerificationError:
            events = None
        simulate_latency()
        if self.server.is_down:
            self.send_response(503)
        elif events is None or self.headers["Authorization"] != AUTHORIZATION:
            self.send_response(401)
        else:
            self.server.events.extend(events)
            self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


def start_webhook():
    server = http.server.ThreadingHTTPServer(("127.0.0.1", WEBHOOK_PORT), Receiver)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("server.pem", "server.key")
    server.socket = context.wrap_socket(server.socket, server_side=True)
    server.events, server.is_down, server.secret = [], False, "whsec_" + "A" * 32
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


def start_rsyslog(number):
    config = Path("rsyslog.conf").resolve()
    config.write_text(RSYSLOG_CONFIG.format(dir=Path.cwd(), run=number, tcp=TCP_PORT, tls=TLS_PORT))
    rsyslog = Process("test-rsyslogd", "-n", "-iNONE", "-f", config, log=Path("rsyslog.log"), stderr=None)
    cleanup.callback(rsyslog.stop, signal.SIGKILL)
    return rsyslog


def parse_cef(message):
    header = message.split("|", 7)
    assert header[:4] == ["CEF:0", "Tessera", "Tessera", "1"], message
    pairs = re.findall(r"(\w+)=((?:\\.|[^\\=])*)(?: |$)", header[7])
    fields = {key: re.sub(r"\\(.)", lambda match: match[1].replace("n", "\n"), value) for key, value in pairs}
    data = {"user": fields.get("duser"), "request_id": fields.get("cs4"), "reason": fields.get("reason")}
    return {"type": header[4], "sequence": int(fields["externalId"]), "data": data}


def syslog_events(name, parse):
    events = []
    for path in sorted(Path().glob(f"{name}-*.log")):
        # The last line may be incomplete.
        for line in path.read_bytes().split(b"\n")[:-1]:
            facility, application, message_id, message = line.decode().split(" ", 3)
            events.append(parse(message))
            assert (facility, application, message_id) == ("authpriv", "tessera", events[-1]["type"]), line
    return events


def add_sinks(webhook):
    """Adds the sinks, and checks that the test command notices each mistake on the way."""
    tessera(f"sink add cef --to tcp://127.0.0.1:{TCP_PORT} --format cef --types login.*")
    tessera(f"sink add json --to tls://127.0.0.1:{TLS_PORT} --types login.*")
    assert "certificate was rejected" in tessera("sink test json", fails=True)
    tessera("sink set json --sink-ca-file ca.pem")
    tessera("sink test json", fails=True)
    tessera("sink set json --client-certificate-file identity.pem")
    Path("header").write_text(AUTHORIZATION + "\n")
    options = "--sink-ca-file ca.pem --authorization-file header --types login.*"
    secret = tessera(f"sink add hook --to https://127.0.0.1:{WEBHOOK_PORT}/in {options}")["secret"]
    assert "status 401" in tessera("sink test hook", fails=True)
    webhook.secret = secret
    for name in ("cef", "json", "hook"):
        result = tessera(f"sink test {name}")
        assert (result["delivered"], result["acknowledged"]) == (True, name == "hook"), result


def check_only_webhooks_are_ok():
    tessera("sink set json --strict-confirmation")
    assert [sink["acknowledged"] for sink in tessera("sink list")] == [False, True, False]
    listing = cluster.attempt("sink", "list")
    _, plain, hook, strict = (line.split() for line in listing.stdout.splitlines())
    assert (plain[1], hook[1], strict[1]) == ("unconfirmed", "ok", "unconfirmed"), listing.stdout
    assert (plain[-1], strict[-1]) == ("no", "yes"), listing.stdout
    assert re.findall(r"sink set (\w+) --strict-confirmation", listing.stderr) == ["cef"], listing.stderr
    assert re.search("unconfirmed.*sink set cef --strict-confirmation", cluster.tessera("sink", "test", "cef"))


def log_in(number, accepted):
    """Tries the nodes in turn until one accepts, and appends the ID of that request to `accepted`."""
    attempts = itertools.count()

    def attempt():
        count = next(attempts)
        request_id = f"{number}-{count}"
        path = f"/validate/check_s?serial=T{number % WORKERS}&pass=static-pin"
        reply = request(cluster.nodes[(number + count) % 3], path, {"X-Request-Id": request_id})
        return reply and json.loads(reply)["result"].get("value") and request_id

    accepted.append(wait_for("accepted login", attempt))


def run_logins(rsyslog, webhook):
    accepted = []
    for phase in range(KILLS):
        leader = wait_for("a leader", find_leader)
        if phase == 1:
            # The kernel keeps accepting data for the frozen process, and loses that data when it is killed.
            rsyslog.send_signal(signal.SIGSTOP)
            webhook.is_down = True
        numbers = range(phase, LOGINS, KILLS)
        halfway = len(accepted) + len(numbers) // 2
        with ThreadPoolExecutor(WORKERS) as pool:
            results = pool.map(log_in, numbers, itertools.repeat(accepted))
            wait_for("progress", lambda halfway=halfway: len(accepted) >= halfway)
            leader.kill()
            list(results)
        leader.spawn()
        cluster.wait_until_ready()
        if phase == 1:
            rsyslog.stop(signal.SIGKILL)
            wait_for("reported outage", lambda: all(sink["error"] and sink["lag"] for sink in tessera("sink list")))
        if phase == 2:
            start_rsyslog(2)
            webhook.is_down = False
    return accepted


def check(name, read_events, accepted):
    """Returns the sequence numbers that a sink has received."""
    wait_for(f"last event at {name}", lambda: any(event["data"]["request_id"] == "last" for event in read_events()))
    events, first_copies = read_events(), {}
    for event in events:
        assert first_copies.setdefault(event["sequence"], event) == event, f"{name}: a repeat differs: {event}"
    assert list(first_copies) == sorted(first_copies), f"{name}: out of order"
    test, *logins, last = first_copies.values()
    assert (test["type"], last["type"], last["data"]["user"]) == ("sink.test", "login.failure", HOSTILE_USER), last
    missing = set(accepted) - {event["data"]["request_id"] for event in logins if event["type"] == "login.success"}
    assert not missing, f"{name}: {len(missing)} logins are missing"
    assert "static-pin" not in str(events)
    print(f"{name}: all {len(accepted)} logins arrived in order, with {len(events) - len(first_copies)} repeats")
    return list(first_copies)


def main():
    make_certificates()
    rsyslog, webhook = start_rsyslog(1), start_webhook()
    cluster.create().start()
    for number in range(WORKERS):
        tessera(f"token init --type spass --serial T{number} --pin static-pin")
    add_sinks(webhook)
    accepted = run_logins(rsyslog, webhook)
    assert len(set(accepted)) == LOGINS
    hostile = f"/validate/check?pass=1&user={urllib.parse.quote(HOSTILE_USER)}"
    wait_for("last login", lambda: request(cluster.nodes[0], hostile, {"X-Request-Id": "last"}))
    sequences = check("webhook", webhook.events.copy, accepted)
    assert check("CEF over TCP", lambda: syslog_events("cef", parse_cef), accepted) == sequences
    assert check("JSON over TLS", lambda: syslog_events("json", json.loads), accepted) == sequences
    wait_for(
        "confirmation",
        lambda: all(sink["position"] >= sequences[-1] and not sink["error"] for sink in tessera("sink list")),
    )
    check_only_webhooks_are_ok()


with tempfile.TemporaryDirectory() as directory, contextlib.chdir(directory), cleanup:
    cluster = cleanup.enter_context(Cluster(Path("nodes"), 3, port=PORT, cluster_port=CLUSTER_PORT))
    main()
