"""Uses the records that the `data.tar.gz` of 0.3.0 lacks or only counts, and acts as its OpenID Connect clients."""

import hashlib
import json

import pytest

from harness.client import Client
from harness.cluster import Cluster, Node
from harness.otp import hotp
from harness.radius import ACCEPT, REJECT
from it.phones import sha, text_of
from released import conversions
from released.archive import FROZEN, unpack
from released.clients import ORIGIN, Browser, error_of, log_in, radius
from released.configuration import ADMIN_PASSWORD
from released.oidc import RelyingParty, verified
from released.services import Services
from released.view import assert_unchanged, audit_rows

HTTP, CLUSTER, RADIUS, SCIM = 28110, 28120, 28130, 28140
FILTER_ID = 11
SIGNED_OUT = "https://wiki.example.org/signed-out"
# The fields of a token reply and of its ID token that differ with each token, and with each session.
PER_TOKEN = {"access_token", "id_token", "at_hash", "iat", "exp", "kid"}
PER_SESSION = {"auth_time", "sid"}


@pytest.fixture
def expected(tmp_path):
    return unpack(FROZEN / "0.3.0", tmp_path, "level-6.tar.gz")


@pytest.fixture
def cluster(expected, tmp_path):
    """A cluster without nodes; see `add_node`."""
    with Services(web_port=SCIM), Cluster(tmp_path, https=True, port=HTTP, password=ADMIN_PASSWORD) as cluster:
        cluster.nodes.clear()
        yield cluster


def add_node(cluster, name, *setup):
    """Adds the stopped node in the directory `name`, which these arguments of `tessera setup` create first."""
    index, directory = len(cluster.nodes), cluster.directory / name
    if setup:
        ports = [f"--http-port={HTTP + index}", f"--cluster-port={CLUSTER + index}", f"--radius-port={RADIUS + index}"]
        cluster.tessera("setup", *setup, "--dir", directory, "--host=127.0.0.1", *ports, cwd=cluster.directory)
    cluster.ca = directory / "ca.pem"
    node = Node(directory, f"https://127.0.0.1:{HTTP + index}", cluster.ca)
    cluster.nodes.append(node)
    return node


def seed(name):
    """Not the seed of RFC 4226, whose used OTPs the server forgets on purpose."""
    return hashlib.sha1(name.encode()).hexdigest()


def code(name, counter):
    return hotp(seed(name), counter)


def application(node, key):
    client = node.client()
    client.headers["X-Tessera-Application-Key"] = key
    return client


def relying_party(node, expected, name, cookies=()):
    browser = Browser(node.url, ca=node.ca)
    browser.cookies.update(cookies)
    return RelyingParty(browser, name, expected.get(name))


def view(admin):
    return {
        "configuration": admin.get("/system/config/export"),
        "roles": admin.get("/admins/roles"),
        "discovery": json.loads(admin.text("/.well-known/openid-configuration")),
        "audit": audit_rows(admin),
    }


def check_claims(issued, expected, varying):
    """Compares alice's tokens with those that the release issued to `wiki`. A stored key must have signed."""
    found = issued | verified(issued["id_token"], expected["keys"])
    assert_unchanged(expected["tokens"], found, ignored=varying)
    for name in varying:
        assert type(found[name]) is type(expected["tokens"][name]), name
    assert found["exp"] - found["iat"] == 3600
    assert found["at_hash"] == text_of(sha(issued["access_token"].encode())[:16])


def check_stored_session(node, expected):
    wiki, desktop = (relying_party(node, expected, name, expected["cookies"]) for name in ("wiki", "desktop"))
    stored = expected["tokens"]
    assert wiki.userinfo(stored)["sub"] == stored["sub"]
    check_claims(wiki.redeem(expected["open code"]), expected, PER_TOKEN)
    issued = desktop.redeem(desktop.authorize()["code"])
    assert desktop.userinfo(issued)["sub"] == stored["sub"]
    assert wiki.redeem(expected["used code"])["error"] == "invalid_grant"
    assert wiki.userinfo(stored) is None, "the second use of a code revokes its access token"
    desktop.visit("logout", id_token_hint=issued["id_token"])
    assert desktop.userinfo(issued) is None
    assert wiki.authorize(prompt="none")["error"] == "login_required"


def check_subjects_and_signing_keys(node, expected):
    wiki, desktop = (relying_party(node, expected, name) for name in ("wiki", "desktop"))
    alice, frank = wiki.sign_in("alice", code("alice", 1)), desktop.sign_in("frank", code("frank", 1))
    check_claims(alice, expected, PER_TOKEN | PER_SESSION)
    assert_unchanged({"sub": expected["frank"], "alg": "ES256"}, verified(frank["id_token"], expected["keys"]))
    signing = {verified(issued["id_token"], wiki.keys())["kid"] for issued in (alice, frank)}
    stored, published = ({key["kid"]: key for key in keys if key["kid"] in signing} for keys in (expected["keys"], wiki.keys()))
    assert_unchanged(stored, published)


def check_authorization_requests(node, expected):
    wiki = relying_party(node, expected, "wiki")
    assert wiki.authorize(login_hint="frank") is None and 'value="frank"' in wiki.browser.page
    other = relying_party(node, expected, "wiki").sign_in("alice", code("alice", 4))["id_token"]
    own = wiki.sign_in("frank", code("frank", 2))["id_token"]
    for parameters, error in [
        ({"method": "POST"}, None),
        ({"response_mode": "query", "prompt": "consent", "scope": "openid unknown"}, None),
        ({"prompt": "none", "max_age": 3600, "id_token_hint": own}, None),
        ({"prompt": "none", "id_token_hint": other}, "login_required"),
        ({"prompt": "none", "max_age": 0}, "login_required"),
        ({"scope": "profile"}, "invalid_scope"),
        ({"code_challenge_method": "plain"}, "invalid_request"),
        ({"response_type": "token"}, "unsupported_response_type"),
    ]:
        reply = wiki.authorize(state="s", **parameters)
        assert (reply["iss"], reply["state"], reply.get("error"), "code" in reply) == (ORIGIN, "s", error, not error), (
            parameters
        )
    for prompt in ("login", "select_account"):
        assert wiki.authorize(prompt=prompt) is None and 'name="password"' in wiki.browser.page


def check_logout_requests(cluster, expected):
    cluster.tessera("app", "set", "desktop", f"--logout-uri={SIGNED_OUT}", "--yes")
    desktop = relying_party(cluster.nodes[0], expected, "desktop")
    back = {"post_logout_redirect_uri": SIGNED_OUT, "state": "s"}
    for counter, (method, has_hint) in enumerate([("GET", True), ("POST", True), ("GET", False)], 3):
        issued = desktop.sign_in("frank", code("frank", counter))
        if has_hint:
            desktop.visit("logout", method, id_token_hint=issued["id_token"], **back)
        else:
            desktop.visit("logout", method, client_id="desktop", **back)
            assert desktop.userinfo(issued), "the user has not confirmed yet"
            desktop.browser.submit("do")
        assert (desktop.browser.location, desktop.userinfo(issued)) == (f"{SIGNED_OUT}?state=s", None)


def check_applications(node, expected):
    replies = [radius(RADIUS, user, "p" + code(user, 0), secret=expected["vpn"]) for user in ("sven", "sina")]
    assert [(kind, attributes.get(FILTER_ID)) for kind, attributes in replies] == [(REJECT, None), (ACCEPT, b"full")]
    revoked, shop, ssh = (application(node, expected[name]) for name in ("revoked", "shop", "ssh"))
    assert [log_in(client, "alice", "geheim" + code("alice", 2)) for client in (revoked, shop)] == [False, True]
    assert not log_in(ssh, "alice", code("alice", 3)), "the application allows only TOTP"
    assert [log_in(shop, user, "geheim") for user in ("bob", "heidi")] == [False, True], (
        "bob had a token, so has no grace period"
    )


def check_realms_and_used_otps(admin, node):
    client = node.client()
    assert [log_in(client, user, "geheim") for user in ("carol", "heidi")] == [False, True], "carol's token was reassigned"
    for token in ("untrusted", "dave"):
        assert not Browser(node.url, ca=node.ca).opens_portal("dave@wiki", code(token, 0))
    assert Browser(node.url, ca=node.ca).opens_portal("dave@office", code("dave", 0))
    assert log_in(client, "dave@lab", "p" + code("untrusted", 0))
    helpdesk = Client(node.url, "helen", ADMIN_PASSWORD, ca=node.ca)
    assert helpdesk.post("/admin/reset", serial="UNTRUSTED") == 1 and error_of(helpdesk, "/admin/reset", serial="ALICE")
    # A token with this seed was used and purged.
    admin.post("/admin/init", type="hmac", serial="BOB", otpkey=seed("bob"), pin="p", user="bob", realm="office")
    assert [log_in(client, "bob", "p" + code("bob", counter)) for counter in (2, 3)] == [False, True]


@pytest.mark.parametrize("has_crashes", conversions.WITH_AND_WITHOUT_CRASHES)
def test_stored_node_opens_serves_its_clients_and_grows(cluster, expected, has_crashes):
    node = add_node(cluster, "node")
    if has_crashes:
        conversions.crash_in_each(cluster)
    conversions.start(cluster)
    admin = cluster.administrator()
    assert_unchanged(expected["view"], view(admin))
    cluster.tessera("login")
    cluster.account = {}
    check_stored_session(node, expected)
    for client, is_its_application in ((node.client(), False), (application(node, expected["shop"]), True)):
        assert log_in(client, "erin", code("erin", 0), transactionid=expected["challenge"]) == is_its_application
    check_subjects_and_signing_keys(node, expected)
    check_applications(node, expected)
    check_realms_and_used_otps(admin, node)
    check_authorization_requests(node, expected)
    check_logout_requests(cluster, expected)

    add_node(cluster, "second", "join", f"127.0.0.1:{HTTP}", "--token", expected["setup token"]).start()
    cluster.tessera("cluster", "compare")
    assert cluster.attempt("audit", "verify").returncode == 1, "the audit log has a gap"
    cluster.tessera("audit", "verify", f"--allow-gap=1-{expected['gap']}")
    cluster.stop()
    conversions.check_nothing_is_left(cluster)


@pytest.mark.deploy
def test_backup_is_complete_and_ends_sessions(cluster, expected):
    backup = ["tessera.backup", "--backup-key=backup.key", "--cluster-key=node/cluster.key"]
    node = add_node(cluster, "restored", "restore", *backup, "--nodes=1", "--advance-counters=0")
    node.start()
    admin, wiki = cluster.administrator(), relying_party(node, expected, "wiki", expected["cookies"])
    assert_unchanged(expected["view"], view(admin), ignored={"audit"})
    assert wiki.userinfo(expected["tokens"]) is None
    assert wiki.authorize(prompt="none")["error"] == "login_required"
    check_subjects_and_signing_keys(node, expected)
    check_applications(node, expected)
    check_realms_and_used_otps(admin, node)
    cluster.stop()
