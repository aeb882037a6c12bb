"""Runs the commands of the README, and of try-it.md and migrate.md in docs/get-started, as printed."""

import http.server
import json
import os
import re
import shutil
import sqlite3
import ssl
import threading
from contextlib import closing, contextmanager

import pytest

from harness.manual import block, blocks, blocks_in_order
from harness.otp import hotp
from harness.paths import PROGRAM, REPOSITORY
from harness.process import Process, require, run
from harness.wait import TIMEOUT, wait_for

pytestmark = pytest.mark.deploy
SAMPLES = REPOSITORY / "cli/tests/it/migrate/samples"
SERIAL = "OATH0001"


class Terminal:
    """A user's shell in an empty directory. Exported variables carry over from one command to the next."""

    def __init__(self, home):
        self.home = home
        (home / "bin").mkdir(parents=True)
        (home / "bin/tessera").symlink_to(PROGRAM)
        self.environment = {"HOME": str(home), "PATH": f"{home}/bin:{os.environ['PATH']}"}

    def run(self, commands):
        shell = ["bash", "-euo", "pipefail", "-c", f"{commands}\nenv -0 > .environment"]
        output = run(*shell, cwd=self.home, env=self.environment, timeout=TIMEOUT)
        self.environment = dict(item.split("=", 1) for item in (self.home / ".environment").read_text().split("\0")[:-1])
        return output

    @contextmanager
    def cluster(self, command):
        """Keeps `tessera dev` running."""
        with Process("bash", "-c", f"exec {command}", log=self.home / "dev.log", cwd=self.home, env=self.environment) as dev:
            dev.expect("Ctrl-C")
            dev.check_running()
            yield dev


@pytest.fixture
def terminal(tmp_path):
    require("curl", "jq", "oathtool", "openssl")
    return Terminal(tmp_path)


def results(output):
    return re.findall(r"^Access-(\w+)", output, re.MULTILINE)


def test_the_readme_runs_as_printed(terminal):
    """Starts without `tessera` on the path, and goes on after the rejection, as a user's shell does."""
    (terminal.home / "bin/tessera").unlink()
    terminal.environment["PATH"] = "/usr/bin:/bin"
    start = blocks("../README.md")[0].splitlines()[0].replace("cargo run --", str(PROGRAM))
    with terminal.cluster(start):
        output = terminal.run(f"set +e\n{block('../README.md', 'readme')}")
        assert results(output) == ["Accept", "Reject", "Accept"] and "killed node" in output, output
        for url in re.findall(r"<(http://\S+)>", (REPOSITORY / "README.md").read_text()):
            terminal.run(f"curl --fail --silent --location {url}")


def test_try_it_rejects_a_replay_and_survives_the_leader(terminal):
    start, application, replay, failover = blocks_in_order(
        "get-started/try-it.md", "start", "application", "replay", "failover"
    )
    with terminal.cluster(start) as dev:
        terminal.run(application)
        assert results(terminal.run(f"set +e\n{replay}")) == ["Accept", "Reject"]
        output = terminal.run(failover)
        assert results(output) == ["Accept"] and "2 of 3 voters" in output, output
        # The command that restarts the old leader.
        dev.expect("node-{}/node.toml".format(re.search(r"killed node (\d)", output)[1]))


class OldInstallation:
    """A copy of a sample database, with its key file and configuration file."""

    def __init__(self, product, home):
        sample = json.loads((SAMPLES / product / "expected.json").read_text())
        source, self.tokens = sample["source"], sample["tokens"]
        self.database = shutil.copy(SAMPLES / product / source["database"], home)
        key = shutil.copy(SAMPLES / product / source["key_file"], home)
        url = f"sqlite:///{self.database}"
        if product == "linotp":
            resolvers, self.counter_column, self.serial_column = "Config", "LinOtpCount", "LinOtpTokenSerialnumber"
            settings = {"DATABASE_URI": url, "SECRET_FILE": key}
        else:
            resolvers, self.counter_column, self.serial_column = "resolverconfig", "count", "serial"
            settings = {"SQLALCHEMY_DATABASE_URI": url, "PI_ENCFILE": key, "PI_PEPPER": source["pepper"]}
            # The result must not depend on the time of day.
            self.execute("UPDATE policy SET time = ''")
        self.execute(f"UPDATE {resolvers} SET Value = replace(Value, '/srv/users.passwd', '{SAMPLES}/stores/users.passwd')")
        self.config = home / "old.cfg"
        self.config.write_text("".join(f"{name} = {value!r}\n" for name, value in settings.items()))

    def execute(self, script):
        with closing(sqlite3.connect(self.database)) as database:
            database.executescript(script)

    def counter(self):
        with closing(sqlite3.connect(self.database)) as database:
            query = f"SELECT {self.counter_column} FROM token WHERE {self.serial_column} = ?"
            return database.execute(query, [SERIAL]).fetchone()[0]

    def set_counter(self, counter):
        self.execute(f"UPDATE token SET {self.counter_column} = {counter} WHERE {self.serial_column} = '{SERIAL}'")

    def import_users(self, terminal):
        """Creates stand-ins for the sample's LDAP and SQL resolvers."""
        owners = [token["owner"] for token in self.tokens.values() if token.get("owner")]
        for resolver in ("werkldap", "portalsql"):
            rows = {f"{owner['login']},{owner['user_id']},,,,,,\n" for owner in owners if owner["resolver"] == resolver}
            (terminal.home / "users.csv").write_text("".join(sorted(rows)))
            terminal.run(f"tessera user import users.csv --resolver {resolver} --yes")


class AcceptLogin(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        reply = json.dumps({"result": {"status": True, "value": True}}).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(reply)))
        self.end_headers()
        self.wfile.write(reply)

    def log_request(self, *_):
        pass


@pytest.fixture
def old_server(terminal):
    """Serves https://old.example.com, which accepts every login. Nodes started from the terminal trust its certificate."""
    (terminal.home / "hosts").write_text("127.0.0.1 localhost old.example.com\n")
    run("mount", "--bind", terminal.home / "hosts", "/etc/hosts")
    terminal.run(
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout old-key.pem -out old.pem "
        "-subj /CN=old -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:old.example.com\n"
        'export SSL_CERT_FILE="$PWD/old.pem"'
    )
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(terminal.home / "old.pem", terminal.home / "old-key.pem")
    with http.server.HTTPServer(("127.0.0.1", 443), AcceptLogin) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield
        server.shutdown()


@pytest.mark.parametrize("product", ["linotp", "privacyidea"])
def test_migration_and_rollback_accept_no_otp_twice(terminal, old_server, product):
    check, copy, forward, status, sync, switch, back = blocks_in_order(
        "get-started/migrate.md", "check", "run", "forward", "status", "sync", "switch", "back"
    )
    old = OldInstallation(product, terminal.home)
    token, first = old.tokens[SERIAL], old.counter()
    terminal.environment.update(old=str(old.config), losses="all")
    # privacyIDEA's PIN hashes take about a second each, and a wrong OTP is checked against all of the user's tokens.
    terminal.environment["TESSERA_CLUSTER_COMMIT_TIMEOUT_MS"] = "60000"

    def accepts(counter):
        otp = hotp(token["seed"], counter)
        form = f"user={token['login']['user']}&realm={token['login']['realm']}&pass={token['pin']}{otp}"
        return json.loads(terminal.run(f"curl -s http://127.0.0.1:7480/validate/check -d '{form}'"))["result"]["value"]

    with terminal.cluster("tessera dev --no-demo --admin-password correct-horse"):
        terminal.run("tessera login --url http://127.0.0.1:7480 --user admin --password correct-horse")
        old.import_users(terminal)
        assert "the key file matches" in terminal.run(check)
        assert SERIAL in (terminal.home / "migration-report.csv").read_text()
        assert SERIAL not in terminal.run("tessera token list")
        assert "enr_pin_encrypt" in terminal.run(copy)
        terminal.run(forward)
        assert accepts(first)
        wait_for("the forwarded login to be counted", lambda: "on its own: 1 (100.0%)" in terminal.run(status))
        # The next OTP is used directly at the old server.
        old.set_counter(first + 2)
        terminal.run(sync)
        terminal.run(switch)
        assert [accepts(first + step) for step in range(3)] == [False, False, True]
        terminal.run(back)
        old.execute((terminal.home / "back.sql").read_text())
        assert old.counter() == first + 3
