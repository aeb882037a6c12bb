"""The data of format level 5, from nodes that `tessera setup` created, is complete and usable."""

import html
import re
import shutil

import pytest

from gateways.packets import CALLING_STATION_ID, STATE
from harness.client import Client
from harness.cluster import Cluster, Node
from harness.radius import ACCEPT, REJECT
from harness.wait import wait_for
from released import clients, conversions
from released.archive import FROZEN, check_consistency, restored_cluster, unpack
from released.clients import ABROAD, BLOCKED, HOME, WATCHED, Browser, code, error_of, log_in, radius, use_token
from released.configuration import ADMIN_PASSWORD
from released.services import LDAP_PASSWORD, Services
from released.view import after_restore, assert_unchanged, audit_rows, history, tokens

HTTP, CLUSTER, RADIUS = 28010, 28020, 28030
NAS_IDENTIFIER = 32


@pytest.fixture
def expected(tmp_path):
    return unpack(FROZEN / "0.2.0-57e2a245", tmp_path)


@pytest.fixture
def services():
    with Services() as services:
        yield services


def view(admin):
    changes = history(admin)
    return tokens(admin, tokeninfo_format="json") | {
        "settings": admin.get("/system/getConfig"),
        "configuration": admin.get("/system/config/export"),
        "realms": admin.get("/system/getRealms"),
        "roles": admin.get("/admins/roles"),
        "history": changes,
        "history, in detail": {
            version: {item["item"]: item["operation"] for item in admin.get("/system/config/diff", to=version)["items"]}
            for version in changes
        },
        "undo": {operation["id"]: operation for operation in admin.get("/admin/undo/list")["operations"]},
        "learned logins": admin.get("/migration/status"),
        "invitations": admin.get("/admin/invitations/list"),
        "blocks": admin.get("/system/getBlockedSources"),
        "leavers": admin.get("/system/leavers/status"),
        "audit": audit_rows(admin),
    }


def check_sinks_resume(admin, services):
    wait_for("the webhook's events", lambda: "pending-2" in services.event_users())
    assert (services.event_users(), services.syslog) == (["pending-1", "pending-2"], [])
    admin.post("/system/setSink", name="siem", enabled="true")
    wait_for("the paused sink's events", lambda: "pending-2" in "".join(services.syslog))
    users = re.findall(r"CEF:0.* duser=(\S+)", "".join(services.syslog))
    assert list(dict.fromkeys(users)) == ["delivered", "pending-1", "pending-2"]


def check_challenges_and_blocks(admin, client, expected, services):
    state = (STATE, bytes.fromhex(expected["state"]))
    for source, reply in (("198.51.100.99", REJECT), (HOME, ACCEPT)):
        assert log_in(client, "erin", code(0), source, transactionid=expected["transaction"]) == (reply == ACCEPT)
        assert radius(RADIUS + 1, "dave", code(0), state, (CALLING_STATION_ID, source.encode()))[0] == reply
    assert not log_in(client, "bob", "p" + code(1), BLOCKED)
    assert admin.post("/system/unblockSource", source=BLOCKED)
    assert log_in(client, "bob", "p" + code(1), BLOCKED)
    assert not log_in(client, "z", "wrong", WATCHED)
    assert WATCHED in admin.text("/system/getBlockedSources"), "the source's first two failures are lost"
    assert not log_in(client, "lena@plant", LDAP_PASSWORD)
    assert "transactionid" in client.detail and not services.failed_binds, "the password hint is lost"


def check_invitations(admin, node, expected, services):
    admin.post("/admin/invitations/remind", id=1)
    wait_for("the reminders", lambda: len(services.links("Erinnerung")) == 2)
    assert services.links("Erinnerung") == expected["links"]
    assert log_in(node.client(), "nina@branch", Browser(node.url, ca=node.ca).enroll(expected["links"]["nina"]))


def check_unlisted_records(cluster, admin, expected):
    assert admin.metric("tessera_backup_verified_timestamp_seconds") == pytest.approx(expected["made"], abs=120)
    counts = cluster.json("backup", "create", "new.backup", "--backup-key=backup.key", cwd=cluster.directory)["counts"]
    assert counts.keys() >= {"message counters", "queued notices", "sign-outs of administrators"}
    assert counts["records of the leavers job"] >= 2


def check_logins(client):
    assert [log_in(client, "alice", "p" + code(1), source) for source in (ABROAD, "192.0.2.200")] == [False, True]
    for counter, name in enumerate(("sina@cloud", "sina@cloud.example", "cloud-nt\\sina")):
        assert log_in(client, name, "p" + code(counter))
    assert not log_in(client, "sven@cloud", "p" + code(0)), "sven is not in the group"
    for name, reply in ((b"other", REJECT), (b"wlan-1", ACCEPT)):
        assert radius(RADIUS, "sina", "p" + code(3), (NAS_IDENTIFIER, name))[0] == reply


def check_migration(admin, node, expected):
    client, passwords = node.client(), ["1235" + code(3), "1234" + code(4), "1234" + code(2)]
    for serial in ("M-SHA256", "M-ARGON2", "M-BCRYPT", "M-CRYPT", "M-PBKDF2"):
        assert [use_token(client, serial, password) for password in passwords] == [False, True, False], serial
    assert [use_token(client, "M-PASSWORD", password) for password in ("1235", "1234")] == [False, True]
    assert [clients.admin_login_status(node, "zoltan", password) for password in ("wrong", ADMIN_PASSWORD)] == [401, 200]
    for kind, items in expected["migration"].items():
        clients.migrate(admin, kind, items)
    for path in ("/admin/show", "/admins/list", "/system/getPolicy"):
        assert "deleted" not in str(admin.get(path)).lower(), "a repeated migration restored a deleted item"
    assert [log_in(client, "judy", "1234" + code(counter)) for counter in (3, 4)] == [False, True]


def check_administration(admin, node, expected):
    browser = Browser(node.url, ca=node.ca)
    for name in ("frank", "grace", "heidi"):
        assert not log_in(browser, name, "p" + code(1))
        admin.post("/admin/undo/restore", serial=f"T-{name.upper()}")
        assert [log_in(browser, name, "p" + code(counter)) for counter in (0, 2)] == [False, True]

    helpdesk, auditor = (Client(node.url, name, ADMIN_PASSWORD, ca=node.ca) for name in ("helen", "audrey"))
    assert helpdesk.post("/admin/reset", serial="T-BOB") == 1
    assert error_of(helpdesk, "/admin/reset", serial="T-SINA")
    assert error_of(helpdesk, "/system/setConfig", key="site_name", value="x")
    assert "token T-BOB" in tokens(auditor) and error_of(auditor, "/admin/reset", serial="T-BOB")

    page = html.unescape(browser.visit("/selfservice/login").page)
    assert "Nur für Beschäftigte" in page
    assert clients.LOGO in map(browser.text, re.findall(r'<img[^>]* src="(/[^"]+)"', page))
    admin.post("/system/config/rollback", undo=expected["change of the secret"])
    assert radius(RADIUS, "carol", "new" + code(0), secret=clients.OLD_SECRET)[0] == ACCEPT


def join_fourth_node(cluster):
    node = Node(cluster.directory / "node-4", f"https://127.0.0.1:{HTTP + 3}", cluster.ca)
    options = ["--host=127.0.0.1", f"--http-port={HTTP + 3}", f"--cluster-port={CLUSTER + 3}", "--no-radius"]
    token = cluster.json("setup", "token")["token"]
    cluster.tessera("setup", "join", f"127.0.0.1:{HTTP}", "--dir", node.directory, "--token", token, *options)
    cluster.nodes.append(node)
    node.start()
    return node.client()


@pytest.mark.parametrize("has_crashes", conversions.WITH_AND_WITHOUT_CRASHES)
def test_stored_cluster_opens_and_grows(expected, services, tmp_path, has_crashes):
    with Cluster(tmp_path, 3, https=True, port=HTTP, password=ADMIN_PASSWORD) as cluster:
        shutil.copy(tmp_path / "node-1/ca.pem", cluster.ca)
        if has_crashes:
            conversions.crash_in_each(cluster)
        conversions.start(cluster)
        admin, node = cluster.administrator(), cluster.nodes[1]
        # The time of the last login is now recorded by default.
        del expected["view"]["leavers"]["recording_since"]
        assert_unchanged(expected["view"], view(admin))
        check_sinks_resume(admin, services)
        check_challenges_and_blocks(admin, node.client(), expected, services)
        check_invitations(admin, node, expected, services)
        check_unlisted_records(cluster, admin, expected)
        check_logins(cluster.nodes[2].client())
        check_migration(admin, node, expected)
        check_administration(admin, node, expected)
        assert tokens(Client(node.url, key=expected["key"], ca=node.ca)).keys() == {"token T-SINA", "token T-SVEN"}
        fourth = join_fourth_node(cluster)
        assert [log_in(fourth, "frank", "p" + code(counter)) for counter in (2, 3)] == [False, True]
        check_consistency(cluster)
        cluster.stop()
        conversions.check_nothing_is_left(cluster)


@pytest.mark.deploy
def test_backup_is_complete_and_starts_a_new_cluster(expected, services, tmp_path):
    backup = [tmp_path / "tessera.backup", "--backup-key", tmp_path / "backup.key"]
    with restored_cluster(backup, tmp_path / "node-1/cluster.key", RADIUS) as cluster:
        admin, node = cluster.start().administrator(), cluster.nodes[0]
        assert_unchanged(after_restore(expected["view"]), view(admin), ignored={"invitations", "blocks", "leavers", "audit"})
        check_logins(node.client())
        check_migration(admin, node, expected)
        check_administration(admin, node, expected)
        wait_for("the webhook's events", lambda: "alice" in services.event_users())
        assert Client(node.url, key=expected["key"]).send("GET", "/admin/show")[0] == 401
        cluster.stop()
