"""Scripts that were written against 920f96d and 98a997d get the same values, texts and exit codes. Never change a call."""

import json
import re
import shlex
import struct

import pytest

from gateways.packets import REPLY_MESSAGE, STATE
from harness.client import Client
from harness.cluster import ADMIN, PASSWORD, clean_environment
from harness.otp import SEED
from harness.radius import ACCEPT, CHALLENGE, REJECT
from released.clients import ORIGIN, code, error_of, log_in, passwd, radius, set_policy, use_token
from released.devices import RP_ID, Passkey
from released.view import assert_unchanged

pytestmark = pytest.mark.deploy
RADIUS = 1812


def has(found, expected=(), **more):
    assert_unchanged(dict(expected, **more), found)


@pytest.fixture(scope="module")
def cluster(new_cluster):
    return new_cluster().create({"http.compatibility": ["privacyidea"], "radius.listen": f"127.0.0.1:{RADIUS}"}).start()


@pytest.fixture(scope="module")
def cli(cluster):
    def cli(line, pattern="", status=0, home=cluster.directory, **options):
        done = cluster.attempt(*shlex.split(line), env=clean_environment(home), cwd=cluster.directory, **options)
        assert done.returncode == status and re.search(pattern, done.stdout + done.stderr, re.MULTILINE), done
        return done.stdout

    cli(f"login --url {cluster.url} --user admin --password {PASSWORD}", "logged in as admin")
    (cluster.directory / "users").write_text(passwd("alice bob carol dave erin frank grace heidi ivan judy"))
    cli(f"resolver add files --type passwd --file {cluster.directory}/users", "files")
    cli("realm set office --resolver files", "realm office set")
    cli("realm default office", "office")
    return cli


@pytest.fixture(scope="module")
def admin(cluster, cli):
    return cluster.administrator()


@pytest.fixture
def client(cluster):
    return Client(cluster.url)


def enroll(admin, user, **more):
    assert admin.post("/admin/init", type="hmac", serial=user.upper(), otpkey=SEED, pin="p", user=user, realm="office", **more)


def test_token_administration(admin):
    enroll(admin, "alice", description="text")
    assert admin.detail["serial"] == "ALICE" and admin.detail["otpkey"]
    assert admin.detail["googleurl"]["value"].startswith("otpauth://hotp/")
    admin.post("/admin/init", type="totp", genkey=1, serial="Z", timeStep=60, hashlib="sha256", otplen=8, user="alice")
    shown = admin.get(
        "/admin/show", user="alice", realm="office", sortby="TokenSerialnumber", sortdir="desc", pagesize=1, page=2
    )
    token = {"TokenSerialnumber": "ALICE", "TokenType": "HMAC", "Isactive": True, "OtpLen": 6, "Count": 0, "FailCount": 0}
    token |= {"MaxFail": 10, "TokenDesc": "text", "RealmNames": ["office"]}
    row = {f"LinOtp.{name}": value for name, value in token.items()} | {"User.username": "alice"}
    has(shown, data=[row], resultset={"tokens": 2, "page": 2, "pages": 2})
    assert [admin.post(f"/admin/{action}", serial="ALICE") for action in ("disable", "enable", "reset")] == [1, 1, 1]
    changed = admin.post("/admin/set", serial="ALICE", MaxFailCount=5, CounterWindow=30)
    has(changed, {"set MaxFailCount": 1, "set CounterWindow": 1})
    assert admin.post("/admin/unassign", serial="ALICE") is True
    assert admin.post("/admin/assign", serial="ALICE", user="alice", realm="office") is True
    assert admin.post("/admin/resync", serial="ALICE", otp1=code(40), otp2=code(41)) is True
    (user,) = admin.get("/admin/userlist", realm="office", username="a*")
    has(user, username="alice", userid="1001", email="alice@example.com")
    assert "useridresolver" in user
    has(admin.get("/admin/getTokenOwner", serial="ALICE"), username="alice")
    has(error_of(admin, "/admin/remove", serial="NONE"), code=1102)
    has(error_of(admin, "/admin/assign", serial="NONE", user="alice"), code=1102)
    token = {"serial": "ALICE", "type": "hmac", "isActive": True}
    has(admin.get("/api/v2/tokens/", pageSize=1, page=0, searchTerm="ALICE"), totalRecords=1, totalPages=1, pageRecords=[token])
    has(admin.get("/api/v2/tokens/ALICE"), token)
    assert admin.get("/monitoring/tokens", realms="office", status="total")["Realms"]["office"]["total"] >= 2


def test_logins_policies_and_audit_log(admin, client):
    enroll(admin, "bob")
    has(json.loads(client.text(f"/validate/check_s?serial=BOB&pass=p{code(0)}")), id=0, result={"status": True, "value": True})
    assert [log_in(client, "bob", "p" + code(1), realm="office") for _ in range(2)] == [True, False]
    body = json.dumps({"user": "bob", "pass": "p" + code(2)})
    assert client.request("POST", "/validate/check", body, {"Content-Type": "application/json"}) is True
    assert client.send("POST", "/validate/simplecheck", {"user": "bob@office", "pass": "p" + code(3)}) == (200, ":-)")

    policy = {"scope": "authentication", "action": "challenge_response=HMAC", "realm": "office"}
    has(admin.post("/system/setPolicy", name="ask", **policy)["setPolicy ask"], dict.fromkeys([*policy, "active"], True))
    has(admin.get("/system/getPolicy", name="ask")["ask"], policy, active="True")
    has(admin.get("/system/checkPolicy", user="bob", client="", **policy | {"action": "challenge_response"}), allowed=True)
    assert not log_in(client, "bob", "p")
    assert client.detail["linotp_tokenserial"] == "BOB" and client.detail["message"]
    transaction = client.detail["transactionid"]
    assert client.post("/validate/check_status", transactionid=transaction, user="bob", **{"pass": "p"}) is True
    assert list(client.detail["transactions"]) == [transaction]
    has(client.post("/validate/check_t", transactionid=transaction, **{"pass": code(4)}), value=True, failcount=0)
    assert admin.post("/system/delPolicy", name="ask")["delPolicy"]["result"]

    found = json.loads(admin.text("/audit/search?serial=BOB&action=validate/check&rp=5&page=1&sortorder=desc"))
    assert found["total"] > 0 and "BOB" in found["rows"][0]["cell"]
    page = admin.get("/api/v2/auditlog/", pageSize=5)
    assert len(page["pageRecords"]) == 5 < page["totalRecords"]


def test_configuration_and_health(admin, client):
    has(admin.post("/system/setConfig", key="own.key", value=7), {"setConfig own.key": True})
    has(admin.get("/system/getConfig", key="own.key"), {"getConfig own.key": "7"})
    spec = "useridresolver.PasswdIdResolver.IdResolver.files"
    has(admin.get("/system/getRealms")["office"], realmname="office", useridresolver=[spec])
    has(admin.get("/system/getResolvers")["files"], type="passwdresolver", resolvername="files", spec=spec)
    assert admin.get("/system/getResolver", resolver="files")["data"]["fileName"].endswith("/users")
    assert "office" in [realm["name"] for realm in admin.get("/api/v2/realms/")]
    assert "files" in [resolver["name"] for resolver in admin.get("/api/v2/resolvers/")]
    has(admin.get("/cluster/status"), quorum=True, tolerates=0, diverged=False, nodes=[{"role": "leader", "voter": True}])
    assert client.get("/validate/ok") is True
    assert client.text("/readyz").strip() == "ready"
    assert '"alive"' in client.text("/healthcheck/status")
    assert json.loads(client.text("/openapi.json"))["openapi"].startswith("3.1")
    assert client.send("GET", "/admin/show")[0] == 401


def test_token_commands(cli, tmp_path):
    options = "--owner carol --realm office --pin 55 --digits 6 --hashlib sha1 --description d"
    cli(f"token init --type hmac --serial CLI1 --otpkey {SEED} {options}", "^CLI1$")
    cli(f"token check --owner carol --realm office 55{code(0)}", "accepted")
    cli(f"token check --serial CLI1 55{code(0)}", "rejected", status=1)
    cli("token list --serial CLI* --sort TokenSerialnumber --page 1 --page-size 10", "CLI1")
    cli("token show CLI1", "CLI1")
    cli("token set CLI1 --fail-limit 4 --window 12")
    cli("token disable CLI1", "1 token disabled")
    cli(f"token remove {json.loads(cli('token init --genkey --json'))['serial']}", "1 token")
    (tmp_path / "tokens.csv").write_text(f"CSV1, {SEED}, hotp, 6\nCSV2, {SEED}, totp, 8, 30, sha1\n")
    command = f"token import {tmp_path}/tokens.csv --format oathcsv --realm office"
    summary = "2 created, 0 replaced, 0 unchanged, 0 failed, 0 skipped"
    cli(f"{command} --dry-run", f"would be: {summary}")
    cli(f"{command} --report {tmp_path}/report.csv", f"^{summary}$")
    assert (tmp_path / "report.csv").read_bytes().startswith(b"line,serial,outcome,reason\r\n1,CSV1,created,")
    columns = "serial,type,owner,user_id,resolver,realms,active,digits,fail_count,fail_count_max,next_counter,created_at"
    cli("token export --serial CSV*", f"^{columns},last_success_at,last_match_at,info,description")
    cli("token list --no-such-flag", status=2)


def test_other_commands(cluster, cli, tmp_path):
    (cluster.directory / "users.csv").write_text("carol,1,Clark,Carol,c@example.com,,,geheim\n")
    cli("user import users.csv --resolver staff --plaintext-passwords", "1 users created, 0 changed, 0 removed, 0 unchanged")
    cli("realm set team --resolver staff")
    cli("user list --realm team --without-token", "carol")
    cli("policy set p1 --scope authentication --action otppin=1 --realm team", "policy p1 set")
    cli("policy export --all", r"^\[p1\]")
    for command in ("check", "explain"):
        cli(f"policy {command} otppin --scope authentication --owner carol --realm team", "p1")
    cli("config set own.cli 3", "set")
    cli("config get own.cli", "^3$")
    cli("audit search --action system/* -n 3 --json", "system/setConfig")
    cli("backup new-key b.key")
    cli("backup create b --backup-key b.key", "complete and correct")
    cli("backup verify b --backup-key b.key --cluster-key cluster.key", "all opened")
    key = cli("admin api-key create robot --scope admin:read --expires 90d").split()[-1]
    assert "data" in Client(cluster.url, key=key).get("/admin/show")
    cli("server --config node-1/node.toml --check-config", "node 1 of cluster")
    cli(f"login --url {cluster.url} --user admin --password {PASSWORD}", home=tmp_path)
    cli("logout", "logged out", home=tmp_path)
    cli(f"token list --url {cluster.url}", status=4, home=tmp_path)


def test_radius(admin, cli):
    secret = cli("radius client add vpn --address 127.0.0.1 --realm office", r"^\w{16,}$").split()[-1]
    enroll(admin, "dave")
    set_policy(
        admin, "reply", "authorization", "radius_reply=Session-Timeout=60; Filter-Id={username}; Fortinet-Group-Name=vpn"
    )
    set_policy(admin, "cache", "authentication", "challenge_response=HMAC, auth_cache=1h/1", "dave")
    kind, attributes = radius(RADIUS, "dave", "p", secret=secret)
    assert kind == CHALLENGE and REPLY_MESSAGE in attributes
    kind, attributes = radius(RADIUS, "dave", code(0), (STATE, attributes[STATE]), secret=secret)
    assert kind == ACCEPT
    has(attributes, {27: (60).to_bytes(4), 11: b"dave", 26: struct.pack(">IBB", 12356, 1, 5) + b"vpn"})
    assert [radius(RADIUS, "dave", "p" + code(1), secret=secret)[0] for _ in range(3)] == [ACCEPT, ACCEPT, REJECT]
    cli("radius client test vpn dave", "Access-Accept", input=f"p{code(2)}\n")
    has(admin.post("/system/testRadiusClient", name="vpn", user="dave", **{"pass": "p" + code(3)}), reply="Access-Accept")
    assert len(admin.post("/system/setRadiusClient", name="wlan", address="10.1.0.0/16")["secret"]) >= 16
    cli("radius client set wlan --address 10.2.0.0/16 --allow-unsigned", "wlan")
    listed = admin.get("/system/getRadiusClients")
    assert [one["name"] for one in listed["clients"]] == ["vpn", "wlan"] and listed.keys() >= {"listening", "dropped"}
    cli("radius client list", r"wlan.*10\.2\.0\.0/16")
    assert admin.post("/system/delRadiusClient", name="wlan") is True
    cli("radius client remove vpn", "vpn")
    cli("audit search --action validate/radius --json", "validate/radius")


def test_recovery_codes_first_codes_and_locks(admin, client, cli):
    codes = re.findall(r"\d{8}\b", cli("token init --type tan --serial T --pin t", r"^codes: (\d{8} ?){10}$"))
    assert all(use_token(client, "T", "t" + one) for one in codes[:8]) and "warning" in client.detail
    admin.post("/admin/init", type="tan", serial="T")
    assert list(map(len, admin.detail["codes"])) == [8] * 10
    cli(f"token init --serial V --otpkey {SEED} --verify", "^V$")
    cli(f"token check --serial V {code(0)}", "rejected", status=1)
    cli(f"token verify V {code(0)}")
    enroll(admin, "erin", verify=1)
    assert [admin.post("/admin/verify", serial="ERIN", otp=otp) for otp in ("000000", code(0))] == [False, True]
    has(admin.get("/admin/why", user="erin", realm="office"), reason="ready")
    for _ in range(10):
        log_in(client, "erin", "p000000")
    has(admin.get("/admin/why", user="erin", realm="office"), reason="locked")
    assert admin.get("/admin/show", serial="ERIN")["data"][0]["LinOtp.LockedUntil"]
    cli("why erin --realm office --json", '"locked"')


def test_passkeys(admin, client):
    other = "https://portal.example.net"
    set_policy(admin, "keys", "enrollment", f"fido2_rp_id={RP_ID}, fido2_origins={other}, u2f_app_id={ORIGIN}", realm="*")
    (explained,) = admin.get("/system/explainPolicy", scope="enrollment", action="fido2_rp_id", user="heidi", realm="office")
    has(explained, policy={"name": "keys"}, counts=True)
    key = Passkey("F")
    assert key.identify(client, key.enroll(admin, user="heidi", pin="k"), 1) == "heidi"
    has(client.detail, realm="office", serial="F")
    has(json.loads(client.text("/.well-known/webauthn")), origins=[other])
    assert "trustedFacets" in json.loads(client.text("/u2f/valid_facets"))


def test_self_service(admin, client, cli):
    set_policy(
        admin, "portal", "selfservice", "enrollHMAC, enrollTOTP, setDescription, verify, disable, enable, delete, history"
    )
    cli(f"config set selfservice.url {ORIGIN}")
    invited = admin.post("/admin/invite", user="ivan", realm="office", type="totp", send="false")
    assert invited["link"].startswith(f"{ORIGIN}/selfservice/link?key=") and invited.keys() >= {"serial", "expires"}
    cli("token invite ivan --realm office --print", rf"^{ORIGIN}/selfservice/link\?key=\w+$")
    client.text("/userservice/pre_context")
    assert client.post("/userservice/login", login="frank", password="geheim") is True
    cookies, session = dict(client.cookies), {"session": client.cookies["user_selfservice"]}

    def call(name, **parameters):
        return client.post(f"/userservice/{name}", **session, **parameters)

    call("context")
    has(client.detail["user"], username="frank", realm="office")
    assert call("enroll", type="hmac", otpkey=SEED) is True
    serial = client.detail["serial"]
    assert call("verify", serial=serial, otp=code(0)) is True
    has(call("setdescription", serial=serial, description="mine"), {"set description": 1})
    has(call("usertokenlist")[0], {"LinOtp.TokenSerialnumber": serial, "LinOtp.TokenDesc": "mine"})
    for action in ("disable", "enable", "delete"):
        has(call(action, serial=serial), {f"{action} token": 1})
    assert json.loads(client.send("POST", "/userservice/history", session)[1])["rows"]
    assert call("logout") is True
    client.cookies = cookies
    assert client.send("POST", "/userservice/usertokenlist", session)[0] == 401


def test_privacyidea_plugins(cluster, admin):
    enroll(admin, "grace")
    client, user = Client(f"{cluster.url}/privacyidea"), {"user": "grace"}
    reply = json.loads(client.send("POST", "/validate/check", user | {"pass": "p" + code(0)})[1])
    has(reply, result={"value": True, "authentication": "ACCEPT"}, detail={"serial": "GRACE"})
    assert [client.send("POST", "/validate/radiuscheck", user | {"pass": "p" + code(1)})[0] for _ in range(2)] == [204, 400]
    token = client.post("/auth", username=ADMIN, password=PASSWORD)["token"]
    assert client.request("POST", "/validate/triggerchallenge", user, {"Authorization": token}) == 1
    transaction = client.detail["transaction_id"]
    assert client.get("/validate/polltransaction", transaction_id=transaction) is False
    assert log_in(client, "grace", code(2), transaction_id=transaction)
