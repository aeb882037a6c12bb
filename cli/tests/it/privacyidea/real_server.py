"""A private instance of the real privacyIDEA or eduMFA server, for any test that needs one.

    with PrivacyIdea.start(directory) as server:
        server.admin("token/init", type="hotp", genkey=1)

The directory keeps `pi.cfg`, the SQLite database and the encryption key after the server has stopped.
TESSERA_PRIVACYIDEA names privacyIDEA's virtual environment; the default is `privacyidea` inside the current one.
The environments of the other `PRODUCTS` are next to it.
"""

import contextlib
import functools
import importlib
import json
import os
import socket
import subprocess
import sys
import threading
import urllib.error
import urllib.request
from pathlib import Path

TIMEOUT = 300
ADMIN_PASSWORD = "password-of-the-admin"
VENV = Path(os.environ.get("TESSERA_PRIVACYIDEA", Path(sys.prefix) / "privacyidea"))
PRODUCTS = ("privacyidea", "privacyidea-3.10", "edumfa")
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def send(url, body=None, headers=None):
    """Returns the status and the JSON of the reply. Without a body, the method is GET."""
    try:
        reply = OPENER.open(urllib.request.Request(url, body and body.encode(), headers or {}), timeout=TIMEOUT)
    except urllib.error.HTTPError as error:
        reply = error
    with reply:
        content = reply.read()
        return reply.status, json.loads(content) if content.startswith(b"{") else {}


class PrivacyIdea:
    def __init__(self, directory, url, product):
        self.url, self.token, self.product, self.package = url, "", product, product.partition("-")[0]
        self.config, self.database, self.encryption_key = (directory / name for name in ("pi.cfg", "pi.sqlite", "enckey"))
        self.encryption_key.write_bytes(bytes(range(96)))
        settings = {
            "SQLALCHEMY_DATABASE_URI": f"sqlite:///{self.database}",
            "SECRET_KEY": "a key that signs the sessions of a test",
            "PI_PEPPER": "pepper",
            "PI_ENCFILE": str(self.encryption_key),
            "PI_LOGFILE": str(directory / "pi.log"),
            "PI_BASE_URL": url,
            # Without this, privacyIDEA tries to store an ID in /etc.
            "PI_NODE_UUID": "7c9e6679-7425-40de-944b-e07fc1f90ae7",
            "PI_AUDIT_MODULE": f"{self.package}.lib.auditmodules.base",
            "PI_NO_RESPONSE_SIGN": True,
            "PI_HASH_ALGO_PARAMS": {"argon2__rounds": 1, "argon2__memory_cost": 64},
        }
        if product == "edumfa":
            settings = {name.replace("PI_", "EDUMFA_"): value for name, value in settings.items()}
        self.config.write_text("".join(f"{name} = {value!r}\n" for name, value in settings.items()))

    @classmethod
    @contextlib.contextmanager
    def start(cls, directory, product="privacyidea", **admins):
        """`admins` has the passwords of administrators other than `admin`."""
        venv = VENV if product == "privacyidea" else VENV.with_name(product)
        python = venv / "bin/python"
        assert python.exists(), f"{product} is not in {venv}; `./test servers` installs it"
        # The server inherits a listening socket, so the first request simply waits until it has started.
        with socket.create_server(("127.0.0.1", 0)) as listener:
            server = cls(directory, f"http://127.0.0.1:{listener.getsockname()[1]}", product)
            command = [python, "-I", Path(__file__).resolve(), server.package, str(listener.fileno()), json.dumps(admins)]
            environment = {f"{server.package.upper()}_CONFIGFILE": server.config, "HOME": directory, "LANG": "C.UTF-8"}
            process = subprocess.Popen(
                command, cwd=directory, env=environment, stdin=subprocess.PIPE, pass_fds=[listener.fileno()]
            )
        with process:
            server.sign_in()
            yield server

    def sign_in(self):
        self.token = self.admin("auth", username="admin", password=ADMIN_PASSWORD)["result"]["value"]["token"]

    def admin(self, path, /, origin="", **fields):
        """Posts to the API as the administrator and expects success."""
        headers = {"Authorization": self.token, "Content-Type": "application/json", "Origin": origin}
        status, reply = send(f"{self.url}/{path}", json.dumps(fields), headers)
        assert status == 200, (path, reply, self.config.with_name("pi.log").read_text()[-2000:])
        return reply


def serve(package, descriptor, admins):
    """Runs in privacyIDEA's environment until standard input is closed."""
    import logging

    from sqlalchemy import event
    from sqlalchemy.engine import Engine
    from werkzeug.serving import make_server

    def module(name):
        return importlib.import_module(f"{package}.{name}")

    event.listen(Engine, "connect", lambda connection, _: connection.execute("PRAGMA synchronous = OFF"))
    app = module("app").create_app("production", silent=True)
    # Before privacyIDEA 3.14, the cache of logins ignores the configured hash cost.
    if hasattr(cache := module("lib.authcache"), "argon2"):
        cache.argon2 = cache.argon2.using(memory_cost=64)
    # Generating a 4096-bit key for each phone would take seconds.
    push = module("lib.tokens.pushtoken")
    push.generate_keypair = functools.cache(push.generate_keypair)
    with app.app_context():
        module("models").db.create_all()
        for name, password in {"admin": ADMIN_PASSWORD, **admins}.items():
            module("lib.auth").create_db_admin(name, password=password)
    logging.getLogger("werkzeug").setLevel(logging.ERROR)
    threading.Thread(target=make_server("127.0.0.1", 0, app, threaded=True, fd=descriptor).serve_forever, daemon=True).start()
    sys.stdin.read()


if __name__ == "__main__":
    serve(sys.argv[1], int(sys.argv[2]), json.loads(sys.argv[3]))
