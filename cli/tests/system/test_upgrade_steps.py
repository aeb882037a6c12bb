"""`tessera doctor --upgrade` omits a step only if it cannot apply. The tests of released data cover the starting version."""

import pytest

from harness.cluster import Cluster

pytestmark = pytest.mark.deploy
SECRET = "upstream-secret-4711"


@pytest.fixture
def cluster(tmp_path):
    with Cluster(tmp_path / "cluster") as cluster:
        yield cluster.start_dev()


def steps(cluster):
    return {step["id"]: step for step in cluster.json("doctor", "--upgrade", "--from=0.1.0")["steps"]}


def test_a_new_cluster_has_steps_only_on_request(cluster):
    cluster.use_api_key()
    assert "upgrade_steps" not in cluster.attempt("doctor").stdout
    report = cluster.json("doctor", "--upgrade")
    assert (report["from"], report["steps"]) == (None, [])

    text = cluster.tessera("doctor", "--upgrade", "--from=0.2.0-level5")
    before, after = text.split("AFTER THE UPGRADE")
    assert "tessera cluster compare" in before
    assert "Check yourself (if you use the PAM module):\n  pam-key-file: " in after
    for omitted in ("ldap-account-states", "unauthorized-tokens", "emergency rule"):
        assert omitted not in text
    assert "emergency rule" in cluster.tessera("doctor", "--upgrade", "--from=0.2.0-level5", "--full")
    # Two releases have this number.
    assert cluster.attempt("doctor", "--upgrade", "--from=0.2.0").returncode == 2


def test_steps_follow_the_configuration_and_quote_no_values(cluster, tmp_path):
    cluster.use_api_key()
    admin = cluster.administrator()
    admin.post("/admin/init", type="hmac", genkey=1, description="not a motp token")
    before = steps(cluster)

    for name, action in {"old": f"forward_server=radius://127.0.0.1:9/?secret={SECRET}", "no": "!passthru"}.items():
        admin.post("/system/setPolicy", name=name, scope="authentication", action=action, realm="*", user="*")
    admin.post("/system/setPolicy", name="all", scope="admin", action="*", realm="*", user="*", active="False")
    admin.post("/admin/init", type="motp", otpkey="0123456789abcdef", otppin="1234")
    (tmp_path / "users").write_text("alice:x:1:1:::\n")
    admin.post("/system/setResolver", name="staff", type="passwdresolver", fileName=str(tmp_path / "users"))
    provider = {"class": "smsprovider.FileSMSProvider", "config": f'{{"file": "{tmp_path}/sms"}}'}
    admin.post("/system/setProvider", name="file", type="sms", timeout=5, **provider)
    mail = {"class": "SMTPEmailProvider", "config": '{"SMTP_SERVER": "127.0.0.1", "EMAIL_FROM": "otp@example.com"}'}
    admin.post("/system/setProvider", name="mail", type="email", timeout=5, **mail)
    admin.post("/system/setConfig", PassOnUserNotFound="True", mayOverwriteClient="192.0.2.0/24")
    cluster.tessera("config", "delete", "security.admin_token_pin")
    cluster.tessera("radius", "client", "add", "vpn", "--address=192.0.2.10")

    after = steps(cluster)
    for name, found in {
        "forwarded-logins": "policy old",
        "false-values": "policy no",
        "shared-token-rights": "policy all",
        "motp-aegis": "motp tokens",
        "password-hashes": "resolver staff",
        "phone-extensions": "provider file",
        "mail-budget": "provider mail",
        "unknown-user-realm": "setting PassOnUserNotFound",
        "client-override-networks": "setting mayOverwriteClient",
        "admin-token-pin": "setting security.admin_token_pin",
        "globalprotect-address": "RADIUS client vpn",
    }.items():
        assert (before[name]["status"], after[name]["status"], after[name]["found"]) == ("not_applicable", "applies", [found])
    for name in ("vonage-numbers", "ldap-account-states", "authorize-all-logins", "syslog-framing"):
        assert after[name]["status"] == "not_applicable", name
    assert SECRET not in str(after)


def test_steps_cover_permissions_that_no_policy_names(cluster):
    admin = cluster.administrator()
    for action, active, found in [
        ("show", False, ["no active admin policy"]),
        ("show", True, []),
        ("*", True, ["policy desk"]),
    ]:
        admin.post("/system/setPolicy", name="desk", scope="admin", action=action, realm="*", user="*", active=str(active))
        listed = steps(cluster)
        assert listed["checkstatus-logins"]["found"] == listed["trigger-challenge-right"]["found"] == found
        assert listed["role-holders"]["status"] == "not_applicable"
    cluster.tessera("admin", "role", "set", "admin", "--role=owner")
    assert steps(cluster)["role-holders"]["status"] == "applies"


def test_steps_stay_listed_if_the_caller_cannot_read_their_data(cluster):
    admin = cluster.administrator()
    admin.post("/admin/init", type="motp", otpkey="0123456789abcdef", otppin="1234")
    admin.post("/system/setPolicy", name="desk", scope="admin", action="*", realm="linotp_admins", user="*")
    assert steps(cluster)["motp-aegis"]["status"] == "check_yourself"
    admin.post("/system/delPolicy", name="desk")

    cluster.use_api_key("audit")
    assert {step["status"] for step in steps(cluster).values()} == {"applies", "check_yourself"}
    undetected = cluster.attempt("doctor", "--upgrade")
    assert undetected.returncode == 1 and "--from" in undetected.stderr
