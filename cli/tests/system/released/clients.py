"""The requests of gateways, browsers and administrators' scripts."""

import json
from urllib.parse import parse_qsl, urlsplit

from gateways.packets import Request
from harness import browser, otp
from harness.client import upload

# These values are stored in the data.
ORIGIN, CALLBACK = "https://otp.example.org", "https://wiki.example.org/callback"
SECRET, OLD_SECRET = "Geheimnis-des-VPN-2026", "secret-of-the-old-switch"
HOME, ABROAD, BLOCKED, WATCHED = "192.0.2.7", "198.51.100.7", "203.0.113.66", "203.0.113.77"
LOGO = '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 8 8"><circle cx="4" cy="4" r="3"/></svg>'
# The password `geheim`, hashed by crypt(3).
PASSWORD_HASH = "$5$salt$6fJMAXmC4lPG9k9rwrM8yzXczDaxp7mD.bY7UH4/Hl2"


def code(counter):
    return otp.hotp(otp.SEED, counter)


def passwd(names):
    """Returns a passwd file with IDs from 1001."""
    return "".join(
        f"{name}:{PASSWORD_HASH}:{number}:100:{name.title()} Example,,,,{name}@example.com:/:/bin/sh\n"
        for number, name in enumerate(names.split(), 1001)
    )


def query_of(url):
    return dict(parse_qsl(urlsplit(url).query))


def log_in(client, user, password, source=None, **more):
    return client.accepted(user=user, **{"pass": password}, **({"calling_station_id": source} if source else {}), **more)


def use_token(client, serial, password, **more):
    return client.accepted(serial=serial, **{"pass": password}, **more)


def challenge(client, serial, pin, **more):
    """Returns the details of a new challenge."""
    assert not use_token(client, serial, pin, **more)
    return client.detail


def answer(client, issued, response):
    return client.post("/validate/check_t", transactionid=issued["transactionid"], **{"pass": response})["value"]


def radius(port, user, password, *attributes, secret=SECRET, source="127.0.0.1", signed=True):
    """Returns the reply's code and attributes."""
    kind, found = Request(secret, user, password, attributes, signed).send_to(("127.0.0.1", port), source)
    return kind, dict(found)


def admin_login_status(node, username, password, **more):
    return node.client().send("POST", "/admin/login", {"username": username, "password": password, **more})[0]


def error_of(client, path, **parameters):
    """Returns the error of a POST request, or None."""
    return json.loads(client.send("POST", path, parameters)[1])["result"].get("error")


def set_policy(admin, name, scope, action, user="*", realm="office"):
    admin.post("/system/setPolicy", name=name, scope=scope, action=action, realm=realm, user=user, client="", time="")


def migrate(admin, kind, items):
    return admin.request("POST", f"/migration/{kind}", *upload(json.dumps(items).encode()))


def migrated_token(serial, realm, **more):
    """Describes an HOTP token with the PIN `m`, whose next counter is 3."""
    token = {"serial": serial, "token_type": "hmac", "description": "", "active": True, "seed": otp.SEED, "realms": [realm]}
    return token | {"info": {}, "pin": {"plain": "m"}, "usage": {"next_counter": 3, "fail_count": 0, "time_shift": 0}} | more


class Browser(browser.Browser):
    origin = ORIGIN

    def opens_portal(self, user, password):
        """Returns True if the portal accepts this OTP as the user's second factor."""
        self.visit("/selfservice/login").submit("password", username=user, password="geheim")
        if "None of your sign-in methods is available" not in self.page:
            self.submit("otp", otp=password)
        return self.send("GET", "/selfservice/history")[0] == 200
