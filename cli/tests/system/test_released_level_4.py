"""The data of format level 4 is complete and usable: passkeys, phones, recovery codes, sessions, links and RADIUS clients."""

import json
import queue

import pytest

from gateways.packets import STATE
from harness.radius import ACCEPT, REJECT
from harness.wait import TIMEOUT
from released import conversions
from released.archive import FROZEN, check_consistency, restored_cluster, stored_cluster, unpack
from released.clients import OLD_SECRET, SECRET, Browser, admin_login_status, challenge, code, log_in, radius, use_token
from released.devices import LinotpApp, Passkey, U2fKey, approve_in_privacyidea_app
from released.servers import TcpServer, WebServer, serving
from released.view import after_restore, assert_unchanged, audit_rows, tokens

HTTP, CLUSTER, RADIUS, PUSH = 27950, 27960, 27970, 27975
CLASS, SESSION_TIMEOUT = 25, 27


class PushService(WebServer):
    pushed = queue.Queue()

    def answer(self, path, form, text):
        self.pushed.put(json.loads(text)["challenge"])
        return ""


@pytest.fixture
def expected(tmp_path):
    with serving(TcpServer(("127.0.0.1", PUSH), PushService)):
        yield unpack(FROZEN / "0.2.0-98a997d", tmp_path)


def view(admin):
    return tokens(admin, tokeninfo_format="json") | {
        "settings": admin.get("/system/getConfig"),
        "policies": admin.get("/system/getPolicy", display_inactive="True"),
        "provider": admin.get("/system/getProvider", type="push"),
        "gateways": {client["name"]: client for client in admin.get("/system/getRadiusClients")["clients"]},
        "audit": audit_rows(admin),
    }


def app(serial, expected):
    return LinotpApp(serial, expected["pairing"][serial])


def open_sessions(cluster, expected):
    def is_open(cookies):
        browser = Browser(cluster.url)
        browser.cookies |= cookies
        return browser.visit("/selfservice/").location == "/selfservice/"

    return {name for name, cookies in expected["portal"].items() if is_open(cookies)}


def open_links(cluster, expected):
    return {name for name, link in expected["links"].items() if 'name="key"' in Browser(cluster.url).visit(link["link"]).page}


def check_push_approvals(client, expected, issued, pushed):
    assert app("N-PUSH", expected).approve(client, pushed)
    assert approve_in_privacyidea_app(client, "N-FREE", expected["server of the free app"], issued["N-FREE"])
    for serial in ("N-PUSH", "N-FREE"):
        assert [use_token(client, serial, "", transactionid=issued[serial]["transactionid"]) for _ in range(2)] == [True, False]


def check_open_challenges(client, expected):
    issued = expected["open"]
    assert Passkey("N-EDDSA", "EdDSA").respond(client, issued["N-EDDSA"], 6)
    assert app("N-QR", expected).scan(client, issued["N-QR"], offline=True)
    check_push_approvals(client, expected, issued, issued["pushed"])
    assert radius(RADIUS + 1, "dave", code(1), (STATE, bytes.fromhex(issued["state"])))[0] == ACCEPT


def check_sessions_and_links(cluster, expected):
    assert open_sessions(cluster, expected) == {"open", "behind"}
    client = cluster.nodes[1].client()
    client.cookies |= expected["application"]
    owned = client.post("/userservice/usertokenlist", session=client.cookies["user_selfservice"])
    assert [token["LinOtp.TokenSerialnumber"] for token in owned] == ["N-HALF"]
    assert open_links(cluster, expected) == {"open"}
    assert log_in(client, "erin", Browser(cluster.url).enroll(expected["links"]["open"]["link"]))
    assert not open_links(cluster, expected)


def check_devices(admin, client, expected):
    for key in (Passkey("N-ES256"), Passkey("N-EDDSA", "EdDSA")):
        assert key.log_in(client, "k", 7)
        assert key.identify(client, expected["handles"][key.serial], 8) == "alice"
    for key, pin in ((Passkey("N-RS256", "RS256"), "k"), (U2fKey("N-U2F"), "u")):
        assert not key.log_in(client, pin, 5), "the last counter is lost"
        admin.post("/admin/enable", serial=key.serial)
        assert key.log_in(client, pin, 6)
    Passkey("N-HALF").enroll(admin, user="jörg")
    assert Passkey("N-HALF").log_in(client, "h", 1)

    app("N-QR-NEW", expected).pair_qr(client)
    for serial in ("N-QR", "N-QR-NEW"):
        assert app(serial, expected).scan(client, challenge(client, serial, "p", data="now"))
    issued = {serial: challenge(client, serial, "p", data="now") for serial in ("N-PUSH", "N-FREE")}
    check_push_approvals(client, expected, issued, PushService.pushed.get(timeout=TIMEOUT))


def accepted_recovery_codes(client, expected, *numbers):
    return [number for number in numbers if log_in(client, "grace", "t" + expected["codes"][number])]


def check_logins(admin, node, expected):
    client = node.client()
    check_devices(admin, client, expected)
    assert accepted_recovery_codes(client, expected, 0, 1, 2, 3, 4, 4, 5, 7, 9, 8) == [4, 8]
    assert not use_token(client, "N-VERIFY", "w" + code(0))
    assert admin.post("/admin/verify", serial="N-VERIFY", otp=code(0))
    assert use_token(client, "N-VERIFY", "w" + code(1))
    assert not use_token(client, "N-LOCK", "l" + code(0))
    assert use_token(client, "N-LOCK-OVER", "l" + code(0))

    kind, attributes = radius(RADIUS, "dave", "v" + code(2))
    assert (kind, attributes[CLASS], int.from_bytes(attributes[SESSION_TIMEOUT])) == (ACCEPT, b"dave", 28800)
    assert radius(RADIUS, "dave@office", "v" + code(3), secret=OLD_SECRET, source="127.0.0.2", signed=False)[0] == ACCEPT
    assert radius(RADIUS, "dave", "v" + code(3), secret=SECRET + "!", source="127.0.0.3")[0] == REJECT
    factors = [{}, {"otp": code(0)}, {"otp": code(1)}]
    assert [admin_login_status(node, "eve", "Eve-2026-geheim", **factor) for factor in factors] == [401, 401, 200]


@pytest.mark.parametrize("has_crashes", conversions.WITH_AND_WITHOUT_CRASHES)
def test_stored_cluster_opens_and_restarts(expected, tmp_path, has_crashes):
    with stored_cluster(tmp_path, port=HTTP, cluster_port=CLUSTER) as cluster:
        if has_crashes:
            conversions.crash_in_each(cluster)
        conversions.start(cluster)
        admin, client = cluster.administrator(2), cluster.nodes[0].client()
        assert_unchanged(expected["view"], view(admin))
        check_open_challenges(client, expected)
        check_sessions_and_links(cluster, expected)
        check_logins(admin, cluster.nodes[1], expected)
        check_consistency(cluster)
        cluster.stop()

        conversions.check_nothing_is_left(cluster)
        assert open_sessions(cluster.start(), expected) == {"open", "behind"}
        assert accepted_recovery_codes(client, expected, 4, 6) == [6]
        cluster.stop()


@pytest.mark.deploy
def test_backup_is_complete_and_starts_a_new_cluster(expected, tmp_path):
    backup = [tmp_path / "tessera.backup", "--backup-key", tmp_path / "backup.key"]
    with restored_cluster(backup, tmp_path / "cluster/cluster.key", RADIUS) as cluster:
        admin = cluster.start().administrator()
        assert_unchanged(after_restore(expected["view"]), view(admin), ignored={"audit"})
        assert not open_sessions(cluster, expected)
        check_logins(admin, cluster.nodes[0], expected)
        cluster.stop()
