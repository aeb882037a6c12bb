"""Runs the examples in docs/guides/extending.md, and the recipe in docs/guides/scim.md against scim2-server."""

import html
import json
import re
import signal
import time
import urllib.parse
import urllib.request

import pytest

from gateways.site import SIGN_IN_FAILED, PortalSite
from harness.client import Client
from harness.cluster import Cluster
from harness.manual import DOCS, blocks
from harness.paths import REPOSITORY
from harness.process import Process, require, run
from harness.wait import TIMEOUT, wait_for

pytestmark = pytest.mark.servers

URL = "http://127.0.0.1:7480"
SCIM_PORT = 8100
SCIM_URL = f"http://127.0.0.1:{SCIM_PORT}/v2"
BEARER_TOKEN = "token-of-the-scim-server"
PASSWORD = 'Correct "horse" \\ stäple'
PIN = "739184"


@pytest.fixture
def site(tmp_path):
    with Cluster(tmp_path) as cluster:
        yield PortalSite(cluster, PIN)


def start_server(site, port, *command):
    process = Process(*command, cwd=site.directory, log=site.directory / f"{port}.log")
    process.wait_for_port(port)
    return process


def test_examples_work_as_printed(site):
    require("curl")
    create_secret, *recipes = blocks("guides/extending.md")
    programs = re.findall(r"deploy/examples/\w+\.py", (DOCS / "guides/extending.md").read_text())
    site.shell(create_secret)
    outputs = []
    for program, recipe in zip(programs, recipes, strict=True):
        start_server(site, int(re.search(r"127\.0\.0\.1:(\d+)", recipe)[1]), "python3", REPOSITORY / program)
        outputs.append(site.shell(recipe))
    users, token, _ = outputs
    assert "works: 2 users\n" in users and "maria" in users and "omar" not in users, users
    assert re.search(r'"value": ?true', token), token
    for credential, expected in [("1234493817", False), ("0000205566", False), ("1234000000", False), ("1234205566", True)]:
        assert site.check("maria@custom", credential) == expected, credential
    messages = site.directory / "messages.txt"
    otp = wait_for("the message", lambda: messages.exists() and re.search(r"\+15550100 .*(\d{6})", messages.read_text()))[1]
    assert site.check("omar@custom", "1234" + otp)


def scim(method, kind, resource_id="", **attributes):
    """Changes a resource on the SCIM server and returns its ID."""
    body = json.dumps({"schemas": [f"urn:ietf:params:scim:schemas:core:2.0:{kind}"], **attributes}).encode()
    path, headers = f"/{kind}s/{resource_id}".rstrip("/"), {"Content-Type": "application/scim+json"}
    status, reply = Client(SCIM_URL, key=BEARER_TOKEN).send(method, path, body, headers)
    assert status < 300, reply
    return reply and json.loads(reply)["id"]


class Browser:
    def __init__(self, url):
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())
        self.open(url)

    def open(self, url, body=None):
        reply = self.opener.open(urllib.request.Request(url, body, {"Origin": URL}), timeout=TIMEOUT)
        self.url, self.page = reply.url, reply.read().decode()

    def submit(self, field, /, **values):
        """Submits the form that contains `field`."""
        forms = [form for form in re.findall(r"<form.*?</form>", self.page, re.DOTALL) if f'name="{field}"' in form]
        assert forms, self.page
        hidden = re.findall(r'type="hidden" name="(\w+)" value="(.*?)"', forms[0])
        body = urllib.parse.urlencode({name: html.unescape(value) for name, value in hidden} | values)
        action = html.unescape(re.search(r'action="(.*?)"', forms[0])[1])
        self.open(urllib.parse.urljoin(self.url, action), body.encode())

    def set_up_app(self):
        """Confirms the token on this page. Returns the PIN with the next OTP."""
        seed = re.search(r"secret=(\w+)", self.page)
        assert seed, self.page
        first, second = run("oathtool", "--totp", "--base32", "--window=1", f"--now=@{int(time.time())}", seed[1]).split()
        self.submit("otp", otp=first, pin=PIN)
        return PIN + second


@pytest.fixture
def server(site):
    require("scim2-server")
    with start_server(site, SCIM_PORT, "scim2-server", f"--port={SCIM_PORT}", f"--bearer-token={BEARER_TOKEN}") as server:
        yield server
    for log in (site.cluster.nodes[0].log, server.log):
        assert not re.search(f"horse|{BEARER_TOKEN}", log.read_text()), log


@pytest.fixture
def ids(site, server):
    """Follows the recipe. Returns the IDs of the users and of the group `team`, which is nested in `vpn`."""
    ids = {name: scim("POST", "User", userName=name, password=PASSWORD) for name in ("anna", "ben", "cleo")}
    ids["team"] = scim("POST", "Group", displayName="team", members=[{"value": ids["anna"]}])
    ids["vpn"] = scim("POST", "Group", displayName="vpn", members=[{"value": ids["team"]}, {"value": ids["cleo"]}])
    (site.directory / "scim.token").write_text(BEARER_TOKEN)
    [recipe] = blocks("guides/scim.md")
    assert "works: 3 users\n" in site.shell(recipe.replace("https://id.example.com/scim/v2", SCIM_URL))
    site.tessera("realm", "default", "office")
    site.tessera("self-enrollment", "enable", "--public-url", URL)
    site.tessera("app", "set", "vpn", "--secret-file=vpn.secret", "--reply=*: Filter-Id={groups}")
    return ids


def test_users_enroll_and_only_members_log_in(site, ids):
    assert SIGN_IN_FAILED in site.portal("anna", PASSWORD), "passwords are not checked by default"
    browser = Browser(re.search(r"http\S+", site.tessera("token", "invite", "anna", "--print"))[0])
    browser.submit("key")
    reply = site.radius("ANNA", browser.set_up_app())
    assert "Access-Accept" in reply and re.findall(r'Filter-Id = "(.*)"', reply) == ["team", "vpn"], reply

    site.tessera("resolver", "add", "people", "--type=scim", "--check-passwords")
    for wrong in (PASSWORD.lower(), 'x" or userName eq "ben'):
        assert SIGN_IN_FAILED in site.portal("ben", wrong)
    browser = Browser(URL + "/selfservice/login")
    browser.submit("password", username="ben", password=PASSWORD)
    assert "Access-Reject" in site.radius("ben", browser.set_up_app())
    members = site.tessera("user", "status", "--realm=office", "--group=vpn")
    assert "anna" in members and "cleo" in members and "ben" not in members, members

    site.enroll("ben", "--pin", PIN)
    assert not logs_in(site, "ben")
    scim("PUT", "Group", ids["team"], displayName="team", members=[{"value": ids["ben"]}])
    assert logs_in(site, "ben")


def logs_in(site, login):
    return "Access-Accept" in site.radius(login, site.password_of(login))


def test_a_named_group_cannot_be_imitated(site, ids):
    site.enroll("ben", "--pin", PIN)
    scim("PUT", "Group", ids["team"], displayName="team", members=[{"value": ids["ben"]}])
    site.tessera("resolver", "add", "people", "--type=scim", f"--group=vpn={ids['vpn']}")
    # Replacing the secret keeps the name.
    site.tessera("resolver", "add", "people", "--type=scim", "--secret-file=scim.token")
    assert logs_in(site, "ben")
    scim("DELETE", "Group", ids["team"])
    scim("POST", "Group", displayName="vpn", members=[{"value": ids["ben"]}])
    assert not logs_in(site, "ben")


def test_a_disabled_user_is_rejected(site, ids):
    site.tessera("resolver", "add", "people", "--type=scim", "--check-passwords", f"--group=vpn={ids['vpn']}")
    site.enroll("cleo", "--pin", PIN, "--serial=CLEO")
    for is_active in (False, True):
        scim("PUT", "User", ids["cleo"], userName="cleo", password=PASSWORD, active=is_active)
        assert logs_in(site, "cleo") == is_active
        assert ("account_disabled" not in json.dumps(site.why("cleo"))) == is_active
        by_serial = site.post("/validate/check_s", serial="CLEO", **{"pass": site.password_of("cleo")})
        assert json.loads(by_serial)["result"]["value"] == is_active
        assert (SIGN_IN_FAILED not in site.portal("cleo", PASSWORD)) == is_active


def test_nested_groups_are_searched_together(site, ids):
    site.tessera("resolver", "add", "people", "--type=scim", "--check-passwords", f"--group=vpn={ids['vpn']}")
    dora = scim("POST", "User", userName="dora")
    teams = [scim("POST", "Group", displayName=f"team{number}", members=[{"value": dora}]) for number in range(12)]
    scim("POST", "Group", displayName="keys", members=[{"value": teams[5]}])
    site.tessera("resolver", "add", "people", "--type=scim", "--group=vpn=")
    site.enroll("dora", "--pin", PIN)
    assert site.check("dora", site.password_of("dora"))
    site.tessera("policy", "set", "keys", "--scope=authorization", "--action=tokentype=fido2", "--owner=#memberOf == keys")
    log = site.directory / f"{SCIM_PORT}.log"
    before = log.read_text().count("GET /v2/Groups")
    assert not site.check("dora", site.password_of("dora"))
    # Four each for the teams, the test of `or` and the parent; one each for the control and the empty last level.
    assert log.read_text().count("GET /v2/Groups") - before == 14, log.read_text()


def test_an_outage_admits_no_one(site, server, ids):
    site.enroll("cleo", "--pin", PIN)
    site.tessera("config", "set", "PassOnUserNotFound", "True")
    assert site.check("stranger", "x")
    server.send_signal(signal.SIGSTOP)
    assert not logs_in(site, "cleo")
    server.send_signal(signal.SIGCONT)
    assert logs_in(site, "cleo")
    site.tessera("resolver", "add", "people", "--type=scim", f"--server={SCIM_URL}/x", "--secret-file=scim.token", "--no-test")
    assert not site.check("cleo", "x"), "a wrong URL does not make users unknown"
    site.tessera("resolver", "add", "people", "--type=scim", f"--server={SCIM_URL}", "--secret-file=scim.token")
    server.kill()
    server.wait()
    assert not logs_in(site, "cleo") and not site.check("stranger", "x")
    assert "connection_refused" in site.shell("! tessera resolver test people --json")


def test_secrets_stay_with_their_server(site, ids):
    local = f"http://127.0.0.1:{SCIM_PORT}"
    entra = ["--tenant=example.com", "--account=app", f"--set=GRAPH_URL={local}", f"--set=LOGIN_URL={local}"]
    site.tessera("resolver", "add", "cloud", "--type=entra", *entra, "--secret-file=scim.token", "--no-test")
    site.tessera("resolver", "add", "cloud", "--type=entra", "--set=DOMAIN=example.com", "--no-test")
    shown = site.json("resolver", "show", "cloud")["parameters"]
    assert (shown["GRAPH_URL"], shown["DOMAIN"], shown["CLIENT_SECRET"]) == (local, "example.com", ""), shown
    assert shown["INCLUDE_GUESTS"] == "False"
    for flag, expected in [("--include-guests", "True"), ("--unset=INCLUDE_GUESTS", "False")]:
        site.tessera("resolver", "add", "cloud", flag, "--no-test")
        assert json.loads(site.tessera("resolver", "show", "cloud", "--json"))["parameters"]["INCLUDE_GUESTS"] == expected
    for resolver, keys in [("people --type=scim", ["URL"]), ("cloud --type=entra", ["GRAPH_URL", "LOGIN_URL"])]:
        for key in [*keys, "PROXY_URL"]:
            assert "SECRET" in site.shell(f"! tessera resolver add {resolver} --set {key}={local}/other --no-test 2>&1")
    assert "setResolver" in site.shell(f"! tessera config set scimresolver.URL.people {local} 2>&1")
