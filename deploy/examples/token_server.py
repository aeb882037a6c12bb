"""An example token type: verifies the `serial` and OTP (`pass`) that a `remote` token posts to `/validate/check_s`.

Run it in a directory that contains `service.secret`. See docs/guides/extending.md.
"""

import base64
import hmac
import json
import sqlite3
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from urllib.parse import parse_qsl

AUTHORIZATION = b"Basic " + base64.b64encode(b"tessera:" + Path("service.secret").read_bytes().strip())
database = sqlite3.connect("cards.db", isolation_level=None)
database.executescript("""
    CREATE TABLE IF NOT EXISTS codes (card, code, used, PRIMARY KEY (card, code));
    INSERT OR IGNORE INTO codes VALUES ('card1', '493817', 0), ('card1', '205566', 0);
""")


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        if not hmac.compare_digest(self.headers.get("Authorization", "").encode(), AUTHORIZATION):
            self.send_error(401)
            return
        form = dict(parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        # One statement checks and consumes the code.
        consume = "UPDATE codes SET used = 1 WHERE card = ? AND code = ? AND NOT used"
        is_valid = database.execute(consume, (form.get("serial"), form.get("pass"))).rowcount == 1
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps({"result": {"status": True, "value": is_valid}}).encode())


if __name__ == "__main__":
    HTTPServer(("127.0.0.1", 8102), Handler).serve_forever()
