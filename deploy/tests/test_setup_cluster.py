"""Runs docs/get-started/production.md on machines with the Debian package."""

import http.server
import json
import re
import ssl
import threading
import time

import pytest

from artefacts.production import PAGE, TESTERS_PASSWORD
from harness.attackers import attack
from harness.client import Client
from harness.otp import hotps, seed_in, totp
from harness.process import require, run
from harness.wait import wait_for
from machines import Machine, in_parallel, prepare_machines
from new_cluster import after_manual_setup, comparable

pytestmark = pytest.mark.deploy
# test_artefact_cluster.py runs all blocks of the page.
CREATE, JOIN, NEW_TOKEN, ENROLL = (PAGE[name] for name in ("create", "join", "new-token", "enroll"))
PASSWORD = "correct-horse-battery"
TRUSTED_PROXIES = 'trusted_proxies = ["192.0.2.99"]'
OWN_CERTIFICATE = (
    "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout own-key.pem -out own.pem "
    "-subj /CN=own -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:otp4.example.com"
)


def tokens_in(output):
    return re.findall(r"--token (\S+)", output)


def join(token, node="otp1.example.com"):
    """Returns the command as setup prints it, without --host."""
    return JOIN.split(" --host")[0].replace("TOKEN", token).replace("otp1.example.com", node)


def session(machine, login, **parameters):
    """Signs in from outside the machine, whose certificate names no address."""
    client = Client(f"https://{machine.address}:7480", ca=machine.root / "etc/tessera/ca.pem")
    client.tls.check_hostname = False
    client.post("/admin/login", username=login, password=PASSWORD, **parameters)
    return client


class Gateway:
    """A RADIUS client with an HOTP token for the tester, which allows many logins in a row."""

    def __init__(self, first):
        self.otps = hotps(seed_in(first.run("tessera token init --type hmac --owner tester")))
        self.secret = first.run("tessera app add vpn --type radius --address 192.0.2.10").strip()

    def log_in(self, machine):
        request = f"User-Name=tester,User-Password={TESTERS_PASSWORD}{next(self.otps)},Message-Authenticator=0x00"
        assert "Access-Accept" in run("radclient", "-r", 30, "-t", 2, machine.address, "auth", self.secret, input=request)


@pytest.fixture(scope="module")
def layer(package, directory):
    return prepare_machines(package, directory)


@pytest.fixture(scope="module")
def machines(layer):
    """The cluster that the page creates. Each machine keeps what setup has printed."""
    first, *others = machines = [Machine(number, layer) for number in (1, 2, 3)]
    (first.home / "admin-password").write_text(f"{PASSWORD}\n")
    first.output = first.run(CREATE)
    others[0].output, others[1].output = in_parallel(Machine.run, others, map(join, tokens_in(first.output)))
    first.wait_for_three_voters()
    return machines


@pytest.fixture(scope="module")
def first(machines):
    return machines[0]


@pytest.fixture(scope="module")
def seed(first):
    """Creates the tester, and returns the seed of their TOTP token."""
    return seed_in(first.run(ENROLL))


@pytest.fixture(scope="module")
def gateway(first, seed):
    require("radclient")
    return Gateway(first)


@pytest.fixture
def spare(layer):
    with Machine(6, layer) as machine:
        yield machine


def test_invalid_options_leave_nothing_behind(spare):
    create = CREATE.replace("otp1.example.com", spare.name)
    (spare.home / "admin-password").write_text("short\n")
    spare.fails(create, "at least 8 characters")
    (spare.home / "admin-password").write_text(f"{PASSWORD}\n")
    spare.fails("tessera setup", "--host is missing")
    spare.fails(f"{create} --http-port 7580", "cannot listen on TCP port 7580")
    spare.fails(f"{create} --http-port 443", "below 1024")


def test_setup_prints_the_next_steps(first, machines):
    output, tokens = first.output, tokens_in(first.output)
    assert "/etc/tessera/cluster.key" in output and "no_spare_voter" in output, output
    assert len(tokens) == 2 and all(join(token) in output for token in tokens), output
    assert "/var/backups/tessera every night" in output and first.run("ls /var/backups/tessera"), output
    for machine in machines:
        assert "no_recent_backup" not in machine.output


def test_setup_does_not_overwrite_a_node(first):
    first.fails(CREATE, "already exists")


def test_nodes_are_enabled_and_expose_no_secrets(first, machines):
    tokens = tokens_in(first.output)
    for machine in machines:
        machine.wait_until_ready(machine.name)
        machine.run("test -L /etc/systemd/system/multi-user.target.wants/tessera.service")
        assert not machine.run("find /etc/tessera /var/lib/tessera -ignore_readdir_race -perm /007")
        patterns = " ".join(f"-e {secret}" for secret in [PASSWORD, *(token.split(".")[0] for token in tokens)])
        assert not machine.attempt(f"grep -rl {patterns} /etc/tessera /var/lib/tessera /run/tessera.log").stdout


def test_first_login_is_accepted_once(first, seed):
    first.run(PAGE["application"])
    login = PAGE["radius"].replace("CODE", totp(seed))
    assert "Received Access-Accept" in first.run(login)
    assert "Received Access-Reject" in first.attempt(login).stdout


def test_other_clients_are_rejected(first, gateway):
    curl = "curl --silent --cacert /etc/tessera/ca.pem https://otp1.example.com:7480/validate/check"
    assert '"value": false' in first.run(f"{curl} -d user=tester -d pass={next(gateway.otps)}")


def test_interactive_setup_leads_to_a_protected_site_without_leftovers(spare, tmp_path):
    dialogue = [("Serve RADIUS", ""), ("administrator", "olga"), ("assword", PASSWORD), ("repeat", PASSWORD)]
    output = spare.answer(f"sudo tessera setup --host {spare.name} --nodes 1", dialogue)
    assert PAGE["protect"] in output, output
    assert comparable(spare.run("tessera config export --json")) == after_manual_setup(tmp_path, "olga")
    seed = seed_in(spare.run(PAGE["protect"]))
    assert "OTP" in spare.attempt("sudo tessera login --user olga --password -", PASSWORD).stderr
    spare.answer("sudo tessera login --user olga", [("Password for", PASSWORD), ("OTP", totp(seed))])
    spare.run("\n".join(PAGE[name] for name in ("enroll", "application", "clean-up")))
    assert "trial" not in spare.run("tessera config export")
    # The exit code is 1 after a serious finding.
    spare.run("tessera doctor")
    attack(session(spare, "olga", otp=totp(seed, ahead=30)), "olga", PASSWORD)


def test_unattended_setup_asks_nothing_and_gives_the_same_cluster(spare, tmp_path):
    (spare.home / "admin-password").write_text(f"{PASSWORD}\n")
    spare.answer(f"tessera setup --host {spare.name} --no-radius --admin-password-file admin-password", [])
    assert comparable(spare.run("tessera config export --json")) == after_manual_setup(tmp_path, "admin")
    attack(session(spare, "admin"), "admin", PASSWORD)


def test_setup_without_systemd_says_that_it_schedules_no_backups(spare):
    output = spare.run(f"tessera setup --dir node --host {spare.name} --admin olga --admin-password-file -", PASSWORD)
    assert "No data backups are scheduled" in output, output


def test_every_node_answers_radius(machines, gateway):
    for machine in machines:
        gateway.log_in(machine)


def test_used_revoked_and_expired_tokens_are_rejected(first, spare):
    expired = json.loads(first.run(f"{NEW_TOKEN} --lifetime 1 --json"))
    used, revoked = tokens_in(first.output)[0], tokens_in(first.run(NEW_TOKEN))[0]
    first.run(f"tessera cluster remove {revoked.split('-')[0]}")
    spare.fails(join(used), "has already been used")
    spare.fails(join(used, "otp3.example.com"), "has already been used")
    spare.fails(join(revoked), "was revoked")
    wait_for("the token to expire", lambda: time.time() > expired["expires"] + 2)
    spare.fails(join(expired["token"]), "has expired")


def check_server_without_ca_key(first, spare, token):
    """A server that repeats the cluster's public reply, as a proxy would, is never sent the secret."""
    reply = first.run("curl --silent --cacert /etc/tessera/ca.pem https://otp1.example.com:7480/cluster/setup").encode()
    requests = []

    class Proxy(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.send_header("Content-Length", str(len(reply)))
            self.end_headers()
            self.wfile.write(reply)

        def log_request(self, *_):
            requests.append(self.requestline)

    spare.run(OWN_CERTIFICATE)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(spare.home / "own.pem", spare.home / "own-key.pem")
    with http.server.HTTPServer(("192.0.2.10", 7480), Proxy) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        spare.fails(join(token, "192.0.2.10"), "failed to verify")
        server.shutdown()
    assert requests == ["GET /cluster/setup HTTP/1.1"], requests


def test_token_survives_mistakes_and_works_once(first, spare):
    [token] = tokens_in(first.run(NEW_TOKEN))

    def altered(position):
        return token[:position] + ("b" if token[position] == "a" else "a") + token[position + 1 :]

    spare.fails(join(altered(10)), "is invalid")
    spare.fails(join(altered(50)), "does not match the setup token")
    spare.fails(join(token[:-1]), "is malformed")
    spare.fails(join(token, "192.0.2.10"), "cannot connect to")
    spare.fails(f"{join(token)} --host otp1.example.com", "--replace 1")
    check_server_without_ca_key(first, spare, token)
    # The token has survived all that, and works exactly once when it is sent to all nodes at the same time.
    (spare.home / "token").write_text(f"{token}\n")
    command = "tessera setup join otp{0}.example.com --token-file token --dir race{0}"
    command += " --http-port 800{0} --cluster-port 900{0} --no-radius"
    results = in_parallel(spare.attempt, map(command.format, (1, 2, 3)))
    assert sum("has already been used" in done.stderr for done in results) == 2, results
    assert len(list(spare.home.glob("race*"))) == 1, results
    audit = first.run("tessera audit search --action 'cluster/setup/*' --json")
    assert spare.address in audit and "is invalid" in audit and token.split(".")[0] not in audit, audit
    assert "olga@" in first.run("tessera audit search --action admins/setup-token --json")


def test_interrupted_setup_removes_its_files(machines, spare):
    """The cluster is paused, so that the command cannot finish first."""
    first, *others = machines
    [token] = tokens_in(first.run(NEW_TOKEN))
    for machine in others:
        machine.run("kill -STOP $(cat /run/tessera.pid)")
    try:
        for name in ("INT", "TERM", "HUP"):
            interrupt = f"until [ -e /etc/tessera/node.toml ]; do sleep 0.1; done; kill -{name} $$"
            spare.fails(f"({interrupt}) & exec {join(token)}", "")
        check = "tessera server --config /etc/tessera/node.toml --check-ready"
        wait_for("--check-ready to name the cause", lambda: "leader" in first.attempt(check).stderr)
    finally:
        for machine in others:
            machine.run("kill -CONT $(cat /run/tessera.pid)")
    wait_for("three voters", lambda: "3 of 3 voters" in first.attempt("tessera cluster status").stdout)


def test_key_stored_with_the_ca_certificate_is_not_published(first):
    first.run("cd /etc/tessera; cp -p ca.pem saved.pem; cat ca-key.pem >> ca.pem")
    reply = first.run("curl --silent --cacert /etc/tessera/saved.pem https://otp1.example.com:7480/cluster/setup")
    first.run("cd /etc/tessera; mv saved.pem ca.pem")
    assert "only certificates" in reply and "PRIVATE KEY" not in reply


def test_editing_a_key_file_as_root_keeps_it_readable(first):
    for owner, mode in [("tessera", 600), ("root", 640)]:
        first.run(f"install -o {owner} -g tessera -m {mode} /etc/tessera/cluster.key copy.key; tessera key add copy.key")
        assert first.run("stat -c %U:%G:%a copy.key").strip() == f"{owner}:tessera:{mode}"


def test_machine_without_a_name_uses_its_address(first, spare):
    [token] = tokens_in(first.run(NEW_TOKEN))
    spare.run(f"sed -i /{spare.name}/d /etc/hosts")
    assert f"must use the IP address {spare.address}" in spare.run(f"{join(token)} --dir nameless 2>&1")


def test_rejected_node_reports_the_reason(first, spare):
    """The service exits while systemctl waits for it, and setup still gives the cluster's reason."""
    [token] = tokens_in(first.run(NEW_TOKEN))
    (spare.home / "systemctl").write_text(
        "#!/bin/sh\nsed -i '/^join /s/..$//' /var/lib/tessera/start-request\nexec /usr/local/bin/systemctl \"$@\"\n"
    )
    spare.fails(f"chmod +x systemctl; PATH=$PWD:$PATH {join(token)}", "the cluster rejected the node")


def test_first_node_can_be_replaced(machines, gateway):
    """The first machine is lost with all its files, and comes back with a token from another node."""
    first, second, _ = machines
    first.run("sudo tessera backup enable")
    first.kill()
    first.run("rm -r /etc/tessera/* /var/lib/tessera")
    gateway.log_in(second)
    second.run("sudo tessera login --user olga --password -", PASSWORD)
    # The doctor needs no login even if policies restrict who may read the configuration.
    second.run("tessera policy set owners --scope system --action read,write --admin olga")
    replace = second.attempt(f"{NEW_TOKEN} --replace 1")
    assert "backups on node 1 stop" in replace.stderr, replace
    # Only the cluster knows the old name.
    first.run("cp /etc/hosts hosts; sed -i /otp1/d /etc/hosts")
    output = first.run(replace.stdout)
    first.run("cp hosts /etc/hosts")
    assert "ready at https://otp1.example.com" in output and "backup_node_lost" in output, output
    second.wait_for_three_voters()
    gateway.log_in(first)
    # The job has survived on the reused machine.
    first.run("sudo systemctl start tessera-backup")
    assert "backup_node_lost" not in second.attempt("tessera doctor").stdout


def test_certificates_are_renewed(machines, gateway):
    """Replaces the CA and shortens the lifetime. Two nodes then outlive their certificates while the third is down."""
    first, *others = machines
    cluster = re.search(r'^id = "(.*)"', first.run("cat /etc/tessera/node.toml"), re.MULTILINE)[1]
    first.run(f"tessera cert ca --cluster-id {cluster} --out ca.pem --key-out ca-key.pem")
    for machine in machines:
        machine.kill()
    for machine in machines:
        for name in ("ca.pem", "ca-key.pem"):
            (machine.home / name).write_bytes((first.home / name).read_bytes())
        machine.run("sudo install -o tessera -m 600 ca.pem ca-key.pem /etc/tessera")
        machine.run("sed -i '/^certificate_lifetime_seconds/s/=.*/= 20/' /etc/tessera/node.toml")
        machine.start()
    first.wait_until_ready("otp1.example.com")
    # The saved session still has the old CA.
    first.run("sudo tessera login --user olga --password -", PASSWORD)
    first.kill()
    for machine in others:
        machine.wait_until_ready(machine.address)
    for machine in machines:
        machine.run("cp /var/lib/tessera/node.pem initial.pem")

    def have_expired():
        for machine in others:
            gateway.log_in(machine)
        return all("has expired" in machine.attempt("openssl verify -CAfile ca.pem initial.pem").stderr for machine in machines)

    wait_for("the initial certificates to expire", have_expired)
    for machine in others:
        machine.wait_until_ready(machine.address)
    # This node's connections are all new, so they need renewed certificates in both directions.
    first.start()
    first.wait_until_ready("otp1.example.com")
    gateway.log_in(first)
    others[0].kill()
    gateway.log_in(first)
    others[0].start()


@pytest.fixture(scope="module")
def interactive_cluster(layer):
    """Sets up a second cluster on terminals. Its first node has the operator's own HTTPS certificate."""
    first, second = Machine(4, layer), Machine(5, layer)
    first.run(OWN_CERTIFICATE)
    dialogue = [
        ("Name or address", "otp4.example.com"),
        ("RADIUS", "y"),
        ("own HTTPS", "y"),
        ("chain file", "own.pem"),
        ("key file", "own-key.pem"),
        ("first administrator", "olga"),
        ("New password", PASSWORD),
        ("repeat", PASSWORD),
    ]
    first.output = first.answer(
        "tessera setup --nodes 2 --alias otp.example.com --certificate-lifetime 8640000 --ca own.pem", dialogue
    )
    [token] = tokens_in(first.output)
    first.run(f"sed -i '/^.http.$/a {TRUSTED_PROXIES}' /etc/tessera/node.toml; systemctl stop tessera; systemctl start tessera")
    dialogue = [("Setup token", token), ("Name or address", "otp5.example.com"), ("own HTTPS", "")]
    second.output = second.answer(f"tessera setup join otp4.example.com --user olga --password {PASSWORD}", dialogue)
    return first, second


def test_interactive_setup_does_not_echo_secrets(interactive_cluster):
    first, second = (machine.output for machine in interactive_cluster)
    assert "no_spare_voter" in first and PASSWORD not in first
    assert "no_spare_voter" in second and tokens_in(first)[0] not in second


def test_joining_node_inherits_the_options(interactive_cluster):
    _, second = interactive_cluster
    assert "UDP 1812" in second.output
    assert TRUSTED_PROXIES in second.run("cat /etc/tessera/node.toml") and "node_settings_differ" not in second.output
    assert "DNS:otp.example.com" in second.run("openssl x509 -in /var/lib/tessera/node.pem -noout -text")
    assert second.attempt("openssl x509 -in /var/lib/tessera/node.pem -checkend 8640001").returncode == 1


def test_setup_tokens_and_password_changes_are_restricted(interactive_cluster):
    """Neither an API key nor an administrator who may only manage members can create a setup token."""
    _, machine = interactive_cluster
    output = machine.run("tessera admin api-key create robot --scope cluster --scope system --scope admin")
    machine.fails(f"{NEW_TOKEN} --api-key {re.search(r'tsk[.][!-~]+', output)[0]}", "lacks the scope")
    machine.run("tessera admin add eve --role helpdesk --password-only --new-password -", PASSWORD)
    machine.run("tessera policy set members --scope cluster --action members --admin eve")
    as_eve = f"--user eve --password {PASSWORD}"
    machine.run(f"tessera cluster token {as_eve}")
    machine.fails(f"{NEW_TOKEN} {as_eve}", "permission")
    machine.fails("tessera admin set-password eve --new-password password1", "most common")
    machine.fails(f"tessera admin set-password olga --new-password {PASSWORD}", "--current-password")
    machine.run(f"tessera admin set-password olga --current-password - --new-password {PASSWORD}", PASSWORD)
