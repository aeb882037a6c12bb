"""A private instance of the real privacyIDEA server, for any test that needs one.

    with PrivacyIdea.start(directory) as server:
        server.admin("token/init", type="hotp", genkey=1)

The directory keeps `pi.cfg`, the SQLite database and the encryption key after the server has stopped.
TESSERA_PRIVACYIDEA names privacyIDEA's virtual environment; the default is `privacyidea` inside the current one.
"""

import contextlib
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
    def __init__(self, directory, url):
        self.url, self.token = url, ""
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
            "PI_AUDIT_MODULE": "privacyidea.lib.auditmodules.base",
            "PI_NO_RESPONSE_SIGN": True,
            "PI_HASH_ALGO_PARAMS": {"argon2__rounds": 1, "argon2__memory_cost": 64},
        }
        self.config.write_text("".join(f"{name} = {value!r}\n" for name, value in settings.items()))

    @classmethod
    @contextlib.contextmanager
    def start(cls, directory, **admins):
        """`admins` has the passwords of administrators other than `admin`."""
        python = VENV / "bin/python"
        assert python.exists(), f"privacyIDEA is not in {VENV}; `./test servers` installs it"
        # The server inherits a listening socket, so the first request simply waits until it has started.
        with socket.create_server(("127.0.0.1", 0)) as listener:
            server = cls(directory, f"http://127.0.0.1:{listener.getsockname()[1]}")
            command = [python, "-I", Path(__file__).resolve(), str(listener.fileno()), json.dumps(admins)]
            environment = {"PRIVACYIDEA_CONFIGFILE": server.config, "HOME": directory, "LANG": "C.UTF-8"}
            process = subprocess.Popen(
                command, cwd=directory, env=environment, stdin=subprocess.PIPE, pass_fds=[listener.fileno()]
            )
        with process:
            server.token = server.admin("auth", username="admin", password=ADMIN_PASSWORD)["result"]["value"]["token"]
            yield server

    def admin(self, path, /, origin="", **fields):
        """Posts to the API as the administrator and expects success."""
        headers = {"Authorization": self.token, "Content-Type": "application/json", "Origin": origin}
        status, reply = send(f"{self.url}/{path}", json.dumps(fields), headers)
        assert status == 200, (path, reply)
        return reply


def serve(descriptor, admins):
    """Runs in privacyIDEA's environment until standard input is closed."""
    import logging

    from privacyidea.app import create_app
    from privacyidea.lib.auth import create_db_admin
    from privacyidea.models import db
    from sqlalchemy import Engine, event
    from werkzeug.serving import make_server

    event.listen(Engine, "connect", lambda connection, _: connection.execute("PRAGMA synchronous = OFF"))
    app = create_app("production", silent=True)
    with app.app_context():
        db.create_all()
        for name, password in {"admin": ADMIN_PASSWORD, **admins}.items():
            create_db_admin(name, password=password)
    logging.getLogger("werkzeug").setLevel(logging.ERROR)
    threading.Thread(target=make_server("127.0.0.1", 0, app, fd=descriptor).serve_forever, daemon=True).start()
    sys.stdin.read()


if __name__ == "__main__":
    serve(int(sys.argv[1]), json.loads(sys.argv[2]))
