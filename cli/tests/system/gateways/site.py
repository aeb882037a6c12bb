"""The users of a cluster: their tokens, policies and logins."""

import functools
import hashlib
import json
import urllib.error
import urllib.parse
import urllib.request

from gateways.packets import replies_to
from harness.client import Client
from harness.otp import hotps
from harness.process import require, run
from harness.wait import TIMEOUT

# The RADIUS client of the guides.
VPN, SECRET = "192.0.2.10", "secret-of-the-gateway"
SIGN_IN_FAILED = "Sign-in failed"
# `apt install` only checks that the packages are there, and `systemctl` only records which unit to start.
STAND_INS = """
apt() { shift; dpkg --status "$@" >/dev/null; }
systemctl() { echo "${@: -1}" >/run/unit; }
"""


class Site:
    """Administers a running cluster with an API key that has these scopes. Commands run in the cluster's directory."""

    def __init__(self, cluster, scopes, first_factor=""):
        self.cluster, self.directory, self.first_factor, self.otps = cluster, cluster.directory, first_factor, {}
        self.tessera, self.json = functools.partial(cluster.tessera, cwd=self.directory), cluster.json
        self.admin_environment = cluster.environment
        self.api = Client(cluster.url, key=cluster.use_api_key(scopes), ca=cluster.ca)

    def shell(self, script):
        return run("bash", "-euc", script, env=self.cluster.environment, cwd=self.directory)

    def policy(self, name, scope, action, user="*"):
        self.tessera("policy", "set", name, "--scope", scope, "--action", action, "--realm", "office", "--owner", user)

    def radius_client(self, *arguments, **options):
        return self.tessera("radius", "client", *arguments, **options)

    def audit(self, action, *options):
        return self.tessera("audit", "search", "--action", action, *options, "--json")

    def enroll(self, user, *options):
        seed = hashlib.sha1(user.encode()).hexdigest()
        self.tessera("token", "init", "--otpkey", seed, "--owner", user, *options)
        self.otps[user] = hotps(seed)

    def otp(self, user):
        return next(self.otps[user])

    def password_of(self, user):
        return self.first_factor + self.otp(user)


class PortalSite(Site):
    """Starts one node, at which users log in through the portal, the API, or RADIUS from the address `VPN`."""

    def __init__(self, cluster, first_factor):
        require("oathtool", "radclient")
        run("ip", "address", "replace", VPN, "dev", "lo")
        cluster.create({"radius.listen": "127.0.0.1:1812"}).start()
        super().__init__(cluster, "admin,system,audit,manage,tools", first_factor)
        (self.directory / "vpn.secret").write_text(SECRET)

    def radius(self, name, password, source=VPN):
        fields = {"User-Name": name, "User-Password": password}
        request = "".join(f"{field} = {json.dumps(value, ensure_ascii=False)}\n" for field, value in fields.items())
        return replies_to(1812, "auth", f"{request}Message-Authenticator = 0x00\nPacket-Src-IP-Address = {source}\n", SECRET)

    def post(self, path, **fields):
        browser = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())
        request = urllib.request.Request(
            self.cluster.url + path, urllib.parse.urlencode(fields).encode(), {"Origin": self.cluster.url}
        )
        try:
            return browser.open(request, timeout=TIMEOUT).read().decode()
        except urllib.error.HTTPError as error:
            return error.read().decode()

    def check(self, name, password, **fields):
        return json.loads(self.post("/validate/check", user=name, **{"pass": password}, **fields))["result"].get("value", False)

    def portal(self, name, password=None):
        return self.post("/selfservice/login", username=name, password=password or self.first_factor)

    def why(self, login):
        # An API key is not shown the last login.
        return self.json("why", login, env=self.admin_environment)
