#!/usr/bin/env python3
"""Runs the commands of try-it.md and migrate.md in docs/get-started as printed: get_started.py PROGRAM

Needs root, for a private network and a private /etc/hosts.
"""

import http.server
import json
import os
import shutil
import sqlite3
import ssl
import subprocess
import sys
import tempfile
import threading
from contextlib import closing, contextmanager
from pathlib import Path

from package import REPOSITORY, run
from page_blocks import blocks_in_order
from tools import TIMEOUT, require, wait_for

SAMPLES = REPOSITORY / "cli/tests/it/migrate/samples"
SERIAL = "OATH0001"


class Terminal:
    """A user's shell in an empty directory. Exported variables carry over from one command to the next."""

    def __init__(self, home, program):
        self.home = home
        (home / "bin").mkdir(parents=True)
        (home / "bin/tessera").symlink_to(program)
        self.environment = {"HOME": str(home), "PATH": f"{home}/bin:{os.environ['PATH']}"}

    def run(self, commands):
        shell = ["bash", "-euo", "pipefail", "-c", f"{commands}\nenv -0 > .environment"]
        output = run(*shell, cwd=self.home, env=self.environment, stdin=subprocess.DEVNULL, timeout=TIMEOUT)
        self.environment = dict(item.split("=", 1) for item in (self.home / ".environment").read_text().split("\0")[:-1])
        return output

    @contextmanager
    def cluster(self, command):
        """Keeps `tessera dev` running, and yields the file with its output."""
        log = self.home / "dev.log"
        # Requests must not time out on a slow machine.
        environment = {**self.environment, "TESSERA_CLUSTER_COMMIT_TIMEOUT_MS": "60000"}
        with log.open("w") as file:
            process = subprocess.Popen(
                ["bash", "-c", f"exec {command}"], cwd=self.home, env=environment, stdout=file, stderr=file
            )
        try:
            wait_for("the cluster to start", lambda: "Ctrl-C" in log.read_text() or process.poll() is not None)
            assert process.poll() is None, log.read_text()
            yield log
        finally:
            process.terminate()
            process.wait(TIMEOUT)


def check_try_it(terminal):
    start, enroll, replay, failover = blocks_in_order("get-started/try-it.md", "start", "enroll", "replay", "failover")
    with terminal.cluster(start) as log:
        assert "otpauth://hotp/" in terminal.run(enroll)
        assert terminal.run(replay).split() == ["true", "false"]
        output = terminal.run(f"{failover}\nexport leader")
        assert output.startswith("true\n") and "2 of 3 voters" in output, output
        restart = f"node-{terminal.environment['leader']}/node.toml"
        wait_for("the command that restarts the old leader", lambda: restart in log.read_text())
    print("try-it.md: a login, a rejected replay, a login after the leader's death", flush=True)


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


@contextmanager
def old_server(terminal):
    """Serves https://old.example.com, which accepts every login. Nodes started from the terminal trust its certificate."""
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


def check_migration(terminal, product):
    check, copy, forward, status, sync, switch, back = blocks_in_order(
        "get-started/migrate.md", "check", "run", "forward", "status", "sync", "switch", "back"
    )
    old = OldInstallation(product, terminal.home)
    token, first = old.tokens[SERIAL], old.counter()
    terminal.environment.update(old=str(old.config), losses="all")

    def accepts(counter):
        otp = run("oathtool", "--hotp", "--counter", counter, token["seed"]).strip()
        form = f"user={token['login']['user']}&realm={token['login']['realm']}&pass={token['pin']}{otp}"
        return json.loads(terminal.run(f"curl -s http://127.0.0.1:7480/validate/check -d '{form}'"))["result"]["value"]

    with old_server(terminal), terminal.cluster("tessera dev --no-demo --admin-password correct-horse"):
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
    print(f"migrate.md: from {product} and back, without accepting an OTP twice", flush=True)


def main():
    program = Path(sys.argv[1]).resolve()
    if "TESSERA_GET_STARTED_DIRECTORY" not in os.environ:
        require("unshare", "ip", "curl", "jq", "oathtool", "openssl")
        with tempfile.TemporaryDirectory(prefix="tessera-get-started-") as directory:
            command = ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", sys.executable, __file__, program]
            environment = {**os.environ, "TESSERA_GET_STARTED_DIRECTORY": directory}
            sys.exit(subprocess.run(command, env=environment, check=False).returncode)
    directory = Path(os.environ["TESSERA_GET_STARTED_DIRECTORY"])
    run("ip", "link", "set", "lo", "up")
    (directory / "hosts").write_text("127.0.0.1 localhost old.example.com\n")
    run("mount", "--bind", directory / "hosts", "/etc/hosts")
    check_try_it(Terminal(directory / "try-it", program))
    for product in ("linotp", "privacyidea"):
        check_migration(Terminal(directory / product, program), product)


if __name__ == "__main__":
    main()
