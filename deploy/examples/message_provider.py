"""An example message provider: appends the recipient and text of each message to `messages.txt`.

Run it in a directory that contains `service.secret`. See docs/guides/extending.md.
"""

import base64
import hmac
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from urllib.parse import parse_qsl

AUTHORIZATION = b"Basic " + base64.b64encode(b"tessera:" + Path("service.secret").read_bytes().strip())


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        if not hmac.compare_digest(self.headers.get("Authorization", "").encode(), AUTHORIZATION):
            self.send_error(401)
            return
        form = dict(parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
        with Path("messages.txt").open("a") as messages:
            print(form["to"], form["text"], file=messages)
        self.send_response(204)
        self.end_headers()


if __name__ == "__main__":
    HTTPServer(("127.0.0.1", 8103), Handler).serve_forever()
