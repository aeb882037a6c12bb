"""An example resolver: a read-only SCIM 2.0 server with a paged list, a search by `userName` and a lookup by ID.

Run it in a directory that contains `service.secret`. See docs/guides/extending.md.
"""

import hmac
import json
import re
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, unquote, urlsplit

AUTHORIZATION = b"Bearer " + Path("service.secret").read_bytes().strip()
MESSAGES = "urn:ietf:params:scim:api:messages:2.0:"
USER = {"schemas": ["urn:ietf:params:scim:schemas:core:2.0:User"], "active": True}
USERS: list[dict[str, Any]] = [
    {**USER, "id": "1", "userName": "maria", "groups": [{"value": "10", "display": "sales"}]},
    {**USER, "id": "2", "userName": "omar", "phoneNumbers": [{"type": "mobile", "value": "+15550100"}]},
]


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        if not hmac.compare_digest(self.headers.get("Authorization", "").encode(), AUTHORIZATION):
            return self.reply(401)
        url = urlsplit(self.path)
        if url.path != "/Users":
            user = next((user for user in USERS if unquote(url.path) == f"/Users/{user['id']}"), None)
            return self.reply(200 if user else 404, user)
        query, users = dict(parse_qsl(url.query)), USERS
        if "filter" in query:
            if not (match := re.fullmatch(r'userName eq ("(?:[^"\\]|\\.)*")', query["filter"])):
                return self.reply(400)
            users = [user for user in USERS if user["userName"].lower() == json.loads(match[1]).lower()]
        start = int(query.get("startIndex", 1))
        page = users[start - 1 :][: int(query.get("count", 100))]
        counts = {"totalResults": len(users), "startIndex": start, "itemsPerPage": len(page)}
        return self.reply(200, {"schemas": [MESSAGES + "ListResponse"], **counts, "Resources": page})

    def reply(self, status: int, body: dict[str, Any] | None = None) -> None:
        self.send_response(status)
        self.send_header("Content-Type", "application/scim+json")
        self.end_headers()
        self.wfile.write(json.dumps(body or {"schemas": [MESSAGES + "Error"], "status": str(status)}).encode())


if __name__ == "__main__":
    ThreadingHTTPServer(("127.0.0.1", 8101), Handler).serve_forever()
