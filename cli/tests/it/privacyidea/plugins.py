"""Sends requests as privacyIDEA's plug-ins do, and records the replies."""

import json
import urllib.parse

from real_server import send
from sites import SERVICE_PASSWORD


def java_encode(value):
    return urllib.parse.quote_plus(value, safe="*").replace("~", "%7E")


def perl_encode(value):
    return urllib.parse.quote(value, safe="!*'();:@&=+$,/?#[]")


# The User-Agent, and what the plug-in does to names and passwords before its HTTP library encodes them.
PLUGINS = {
    "windows": ("privacyidea-cp/3.8.0 Windows/LAPTOP-7", str),
    "adfs": ("PrivacyIDEA-ADFS/1.4.0", str),
    "pam": ("PAM/1.1.0", str),
    "simplesamlphp": ("simpleSAMLphp", str),
    "freeradius": ("FreeRADIUS", perl_encode),
    "keycloak": ("privacyIDEA-Keycloak/1.8.0 Keycloak/26.5.6", java_encode),
    "entraid": ("entraid-via-keycloak/1.8.0 Keycloak/26.5.6", java_encode),
    "java-1.5": ("intranet/1.0", java_encode),
    "java-1.6": ("intranet/2.0", str),
    "json": ("script", str),
}


def outcome(reply):
    result = reply.get("result", {})
    return result.get("authentication", "OK") if result.get("status") else f"HTTP {reply['http']}"


class Plugin:
    def __init__(self, site, name):
        agent, self.encode = PLUGINS[name]
        self.site, self.name, self.headers = site, name, {"User-Agent": agent}
        # The `detail` of the latest check.
        self.detail = {}

    def call(self, step, expected, path, get=False, origin=None, **fields):
        """`expected` is the outcome required of both servers, or None to leave that to the comparison."""
        for name in fields.keys() & {"user", "pass", "username", "password"}:
            fields[name] = self.encode(fields[name])
        url, body = f"{self.site.url}/{path}", urllib.parse.urlencode(fields)
        headers = self.headers | ({"Origin": origin} if origin else {})
        if self.name == "json":
            body, headers["Content-Type"] = json.dumps(fields), "application/json"
        status, reply = send(f"{url}?{body}", None, headers) if get else send(url, body, headers)
        step = f"{self.site.flow}/{self.name}/{step}"
        assert step not in self.site.replies, f"duplicate step {step}"
        reply = self.site.replies[step] = {"http": status, **reply}
        assert expected in (None, outcome(reply)), f"{step}: expected {expected}, got {reply}"
        return reply

    def check(self, step, expected, password="", **fields):
        reply = self.call(step, expected, "validate/check", **{"pass": password}, **fields)
        self.detail = reply.get("detail") or {}
        return reply

    def challenge(self, step, password, **fields):
        """Triggers a challenge and returns the parameters that identify the login in the response."""
        return {**fields, "transaction_id": self.check(step, "CHALLENGE", password, **fields)["detail"]["transaction_id"]}

    def poll(self, step, expected, login):
        self.call(step, expected, "validate/polltransaction", get=True, transaction_id=login["transaction_id"])

    def refill(self, step, expected, item, password=""):
        fields = {"serial": item["serial"], "refilltoken": item["refilltoken"], "pass": password}
        return self.call(step, expected, "validate/offlinerefill", **fields)

    def sign_in(self):
        reply = self.call("auth", None, "auth", username="service", password=SERVICE_PASSWORD)
        self.headers["Authorization"] = reply["result"]["value"]["token"]
        return self
