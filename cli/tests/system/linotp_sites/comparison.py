"""Sends a site's requests, and decides whether the migration report has announced a difference."""

import ipaddress
import json
from contextlib import contextmanager
from fnmatch import fnmatch
from http.client import HTTPConnection

from harness.client import Client
from harness.cluster import Cluster
from harness.wait import TIMEOUT


class Caller(Client):
    """A client that sends each step from the step's own address."""

    source, transaction = "127.0.0.1", "0"

    def connect(self):
        return HTTPConnection(self.url.netloc, timeout=TIMEOUT, source_address=(self.source, 0))

    def verdict(self, step):
        self.source = step["from"]
        parameters = {name: text.replace("{{transaction}}", self.transaction) for name, text in step["params"].items()}
        if "password" in parameters:
            self.cookies.clear()
        text = self.send("POST", step["path"], parameters, step.get("headers"))[1]
        reply = json.loads(text)
        value, detail = reply["result"].get("value"), reply.get("detail") or {}
        if value.get("value", value.get("auth", True)) if isinstance(value, dict) else value:
            return "accept"
        if "transactionid" in detail and "transactionid" not in parameters:
            self.transaction = detail["transactionid"]
            return "challenge"
        return "reject"


@contextmanager
def migrated(configuration):
    """Yields a new cluster with the site's data, and the findings of the report."""
    directory = configuration.parent
    with Cluster(directory / "cluster").create().start() as cluster:
        cluster.tessera("login", "--user", "admin", "--password", cluster.password)
        cluster.account = {}
        cluster.tessera("config", "set", "policy_time_zone", "UTC")
        yield cluster, cluster.json("migrate", "run", "--from", configuration, "--accept", "all", cwd=directory)["findings"]


def covers(effect, step):
    who, parameters = step["who"], step["params"]
    limits = {name: value for name, value in effect.items() if value and name != "direction"}
    flags = {
        # Tests follow the report's advice for running side by side.
        "only_side_by_side": False,
        # No site runs for long enough that a lock expires.
        "only_locked_tokens": False,
        "only_by_serial": "user" not in parameters,
        "only_other_case": True,
        "only_without_token": not who.get("serials_in_realm", who["serials"]),
        "only_unknown_realm": not who["realms"],
        "only_proxy_chains": "," in step.get("headers", {}).get("X-Forwarded-For", ""),
    }

    def is_met(name, value):
        if name in flags:
            return flags[name]
        if name == "clients":
            return any(ipaddress.ip_address(who["client"]) in ipaddress.ip_network(item, strict=False) for item in value)
        return any(fnmatch(own.lower(), item.lower()) for own in who[name] for item in value)

    # An announcement for all users tells an operator nothing.
    return bool(limits) and all(is_met(*limit) for limit in limits.items())


def unannounced(findings, steps, verdicts):
    """Describes each step whose verdict differs from LinOTP's although no finding says so."""
    effects = [effect for finding in findings for effect in finding["affects"]]
    found = []
    for step, verdict in zip(steps, verdicts, strict=True):
        old = step["linotp"][0]
        directions = ("either", "may_reject" if verdict == "reject" or old == "accept" else "may_accept")
        if verdict != old and not any(effect["direction"] in directions and covers(effect, step) for effect in effects):
            found.append(f"{step['what']}: LinOTP {old}, Tessera {verdict}")
    return found


def losses(findings):
    return [f"{finding['kind']}:{finding['name']}" for finding in findings if finding["outcome"] in ("partial", "left out")]
