"""An HTTP client. It uses a new connection for each request, ignores proxy settings and follows no redirects."""

import json
import socket
import ssl
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager
from http.client import HTTPConnection, HTTPException, HTTPResponse, HTTPSConnection
from pathlib import Path
from typing import Any
from urllib.parse import urlencode, urlsplit

from harness.wait import TIMEOUT

# Form fields, a query that is already encoded, or a raw body.
Parameters = Mapping[str, Any] | str | bytes
Headers = dict[str, str] | None


class ApiError(Exception):
    """An error response from the server."""

    def __init__(self, path: str, status: int, reply: Any) -> None:
        super().__init__(f"{path}: {status} {reply}")
        self.status = status


class Client:
    """A client that is anonymous, logged in as an administrator, or authenticated by API key."""

    def __init__(self, url: str, login: str = "", password: str = "", key: str = "", ca: Path | None = None) -> None:
        self.url = urlsplit(url)
        self.timeout: float = TIMEOUT
        self.tls = ssl.create_default_context(cafile=ca) if self.url.scheme == "https" else None
        self.headers = {"Authorization": f"Bearer {key}"} if key else {}
        self.cookies: dict[str, str] = {}
        # The `detail` of the last reply.
        self.detail: dict[str, Any] = {}
        if login:
            self.post("/admin/login", username=login, password=password)

    def post(self, path: str, /, **parameters: Any) -> Any:
        return self.request("POST", path, parameters)

    def get(self, path: str, /, **parameters: Any) -> Any:
        return self.request("GET", path, parameters)

    def accepted(self, key: str = "", **parameters: str) -> bool:
        """Returns True if the login is accepted. With an idempotency key, the reply is cached for a minute."""
        return self.request("POST", "/validate/check", parameters, {"Idempotency-Key": key} if key else {}) is True

    def metric(self, name: str) -> float:
        """Returns the value of a metric, or 0 if it is absent. `name` must include any labels."""
        return sum(float(line.split()[-1]) for line in self.text("/metrics").splitlines() if line.startswith(f"{name} "))

    def text(self, path: str) -> str:
        """Returns the body of a successful GET request."""
        status, text = self.send("GET", path)
        if status != 200:
            raise ApiError(path, status, text)
        return text

    def request(self, method: str, path: str, parameters: Parameters = "", headers: Headers = None) -> Any:
        """Returns the value from LinOTP's reply envelope. Raises `ApiError` on failure."""
        status, text = self.send(method, path, parameters, headers)
        reply = json.loads(text) if text.startswith("{") else text
        if status != 200 or not isinstance(reply, dict) or not reply["result"]["status"]:
            raise ApiError(path, status, reply)
        self.detail = reply.get("detail") or {}
        return reply["result"]["value"]

    def send(self, method: str, path: str, parameters: Parameters = "", headers: Headers = None) -> tuple[int, str]:
        """Returns the status and body."""
        with self.open(method, path, parameters, headers) as reply:
            return reply.status, reply.read().decode()

    @contextmanager
    def open(self, method: str, path: str, parameters: Parameters = "", headers: Headers = None) -> Iterator[HTTPResponse]:
        """Yields the response with its body unread."""
        sent = dict(self.headers)
        if self.cookies:
            sent["Cookie"] = "; ".join(f"{name}={value}" for name, value in self.cookies.items())
        if csrf := self.cookies.get("csrf_access_token"):
            sent["X-CSRF-Token"] = csrf
        body = parameters if isinstance(parameters, str | bytes) else urlencode(parameters)
        if method in ("POST", "PUT", "PATCH") or isinstance(body, bytes):
            sent["Content-Type"] = "application/x-www-form-urlencoded"
        elif body:
            path, body = f"{path}?{body}", ""
        with closing(self.connect()) as connection:
            connection.request(method, self.url.path + path, body or None, sent | (headers or {}))
            reply = connection.getresponse()
            for line in reply.headers.get_all("Set-Cookie", []):
                name, _, value = line.split(";")[0].partition("=")
                self.cookies[name] = value
            yield reply

    def connect(self) -> HTTPConnection:
        if self.tls:
            return HTTPSConnection(self.url.netloc, timeout=self.timeout, context=self.tls)
        return HTTPConnection(self.url.netloc, timeout=self.timeout)


def upload(content: bytes) -> tuple[bytes, Headers]:
    """Returns the body and headers that send the content as the parameter `file`."""
    head = b'--part\r\nContent-Disposition: form-data; name="file"; filename="file"\r\n\r\n'
    return head + content + b"\r\n--part--\r\n", {"Content-Type": "multipart/form-data; boundary=part"}


def responds(url: str, ca: Path | None = None) -> bool:
    """Returns True if the URL answers with status 200."""
    try:
        return Client(url, ca=ca).send("GET", "")[0] == 200
    except (OSError, HTTPException):
        return False


def is_listening(port: int, host: str = "127.0.0.1") -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((host, port)) == 0
