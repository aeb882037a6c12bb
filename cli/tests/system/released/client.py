"""A minimal HTTP API client."""

import http.client
import json
import urllib.parse
from typing import Any


class ApiError(Exception):
    """An error response from the server."""

    def __init__(self, path: str, status: int, reply: Any) -> None:
        super().__init__(f"{path}: {status} {reply}")
        self.status = status


class Client:
    """A client that is anonymous, logged in as an administrator, or authenticated by API key."""

    def __init__(self, url: str, login: str = "", password: str = "", key: str = "") -> None:
        self.address = url.removeprefix("http://")
        self.headers: dict[str, str] = {"Authorization": f"Bearer {key}"} if key else {}
        self.cookies: dict[str, str] = {}
        self.detail: dict[str, Any] = {}
        if login:
            self.post("/admin/login", username=login, password=password)

    def post(self, path: str, **parameters: Any) -> Any:
        return self.request("POST", path, parameters)

    def get(self, path: str, **parameters: Any) -> Any:
        return self.request("GET", path, parameters)

    def accepted(self, key: str = "", **parameters: str) -> bool:
        """Returns True if the login is accepted. With an idempotency key, the reply is cached for a minute."""
        return self.request("POST", "/validate/check", parameters, {"Idempotency-Key": key} if key else {}) is True

    def request(self, method: str, path: str, parameters: dict[str, Any], headers: dict[str, str] | None = None) -> Any:
        """Returns the value from LinOTP's reply envelope. Raises `ApiError` on failure."""
        status, text = self.send(method, path, parameters, headers or {})
        reply = json.loads(text) if text.startswith("{") else text
        if status != 200 or not isinstance(reply, dict) or not reply["result"]["status"]:
            raise ApiError(path, status, reply)
        self.detail = reply.get("detail") or {}
        return reply["result"]["value"]

    def send(self, method: str, path: str, parameters: dict[str, Any], headers: dict[str, str]) -> tuple[int, str]:
        """Sends a request on a new connection and returns the status and body."""
        sent, body = self.headers | headers, urllib.parse.urlencode(parameters)
        if self.cookies:
            sent["Cookie"] = "; ".join(f"{name}={value}" for name, value in self.cookies.items())
            sent["X-CSRF-Token"] = self.cookies["csrf_access_token"]
        connection = http.client.HTTPConnection(self.address, timeout=60)
        if method == "GET":
            connection.request(method, f"{path}?{body}", headers=sent)
        else:
            connection.request(method, path, body, sent | {"Content-Type": "application/x-www-form-urlencoded"})
        reply = connection.getresponse()
        text = reply.read().decode()
        connection.close()
        for line in reply.headers.get_all("Set-Cookie", []):
            name, _, value = line.split(";")[0].partition("=")
            self.cookies[name] = value
        return reply.status, text
