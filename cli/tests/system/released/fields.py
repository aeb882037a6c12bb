"""Runs an administrator's script, and lists the fields and types of the JSON that it receives.

Add new calls to `calls.txt`. Never change an existing call: it stands for programs that are already in use.
"""

import base64
import json
import re
import shlex
from pathlib import Path
from typing import Any

from harness.client import Client
from harness.cluster import ADMIN, PASSWORD, Node, clean_environment
from harness.otp import SEED
from harness.paths import PROGRAM
from harness.process import attempt
from harness.radius import ACCEPT
from harness.wait import TIMEOUT, wait_for
from released import clients
from released.clients import BLOCKED, ORIGIN, code, log_in, passwd
from released.services import MAIL, SCIM_TOKEN, SCIM_URL, SYSLOG, WEBHOOK, Services

URL, RADIUS = "https://127.0.0.1:7480", 11812
ALL_ROUTES = {"TESSERA_HTTP_COMPATIBILITY": "privacyidea,getsession", "TESSERA_HTTP_DISABLED_CONTROLLERS": ""}
CONFIGURATION = f"""
resolvers.staff = {{ type = "passwdresolver", fileName = "staff", content = {{ from_file = "users" }} }}
realms.office.resolvers = ["staff"]
realm_aliases."corp.example" = "office"
policies.limit = {{ scope = "enrollment", realm = "office", action = "maxtoken=3" }}
radius_clients.vpn = {{ addresses = ["127.0.0.1"], secret = {{ from_env = "VPN_SECRET" }}, record_accounting = true }}
sinks.soc = {{ url = "{WEBHOOK["url"]}", authorization = "{WEBHOOK["authorization"]}", secret = "{WEBHOOK["secret"]}" }}
[email_providers.post]
class = "SMTPEmailProvider"
config = {{ SMTP_SERVER = "127.0.0.1", SMTP_PORT = {MAIL}, EMAIL_FROM = "otp@example.com" }}
[settings]
DefaultRealm = "office"
"selfservice.url" = "{ORIGIN}"
"protection.gateways" = "127.0.0.1"
"protection.spraying_users" = 3
"""
# Whether these have a value depends on the moment of the call.
TRANSIENT = (".counts.kept replies", ".counts.queued notices", ".counts.messages", ".nodes[].checkpoint")
TRANSIENT += ("/cluster/status: .result.value.nodes[].digest", ".recording_since")
# Keys that are not field names: IDs, counters, generated serials and the policies of roles.
GENERATED = re.compile(r"^[\d.]+$|^[A-Z\d]{2,}[\dA-F]{8}$|\brole_\w+_[\da-f]{12}")
REPORTS = """admin list, admin api-key list, audit search, audit verify, cluster status, cluster compare, key status,
monitor config, monitor logins, monitor tokens, policy show limit, provider list, radius client list, realm list,
resolver list, resolver test staff, token show ALICE, user list, why alice"""


class Script:
    def __init__(self, directory: Path, services: Services) -> None:
        self.directory, self.services = directory, services
        self.node = Node(directory / "node", URL, directory / "node/ca.pem")
        self.fields: set[str] = set()

    def record(self, source: str, value: Any, path: str = "") -> Any:
        if isinstance(value, dict):
            for name, item in value.items():
                self.record(source, item, f"{path}.{GENERATED.sub('*', name)}")
        elif isinstance(value, list):
            for item in value:
                self.record(source, item, f"{path}[]")
        elif value is not None:
            kind = {str: "string", bool: "boolean", int: "integer", float: "number"}[type(value)]
            self.fields.add(f"{source}: {path or '.'} {kind}")
        return value

    def text(self, line: str, status: int = 0, stdin: str = "") -> str:
        environment = clean_environment(self.directory) | {"VPN_SECRET": clients.SECRET}
        done = attempt(PROGRAM, f"--timeout={TIMEOUT}", *shlex.split(line), input=stdin, cwd=self.directory, env=environment)
        assert done.returncode == status, done
        return done.stdout

    def cli(self, command: str, arguments: object = "", **options: Any) -> Any:
        return self.record(f"tessera {command}", json.loads(self.text(f"{command} {arguments} --json", **options) or "null"))

    def get(self, path: str, **parameters: object) -> Any:
        return self.record(path, self.admin.get(path, **parameters))

    def post(self, path: str, **parameters: object) -> Any:
        return self.record(path, self.admin.post(path, **parameters))

    def write(self, name: str, text: str) -> str:
        (self.directory / name).write_text(text)
        return name

    def setup(self) -> None:
        ports = f"--http-port 7480 --cluster-port 7580 --radius-port {RADIUS}"
        self.cli("setup", f"--dir node --host 127.0.0.1 {ports} --admin-password-file -", stdin=PASSWORD)
        self.node.start(**ALL_ROUTES)
        self.admin, self.client = Client(URL, ADMIN, PASSWORD, ca=self.node.ca), self.node.client()
        self.cli("login", f"--url {URL} --ca node/ca.pem --user {ADMIN} --password -", stdin=PASSWORD)

    def configuration(self) -> None:
        self.write("users", passwd("alice bob carol dave leaver"))
        self.write("tessera.toml", CONFIGURATION)
        version = self.cli("config apply", "tessera.toml --dry-run")["version"]
        self.cli("config apply", f"tessera.toml --expected-version {version + 5}", status=1)
        self.cli("config apply", f"tessera.toml --expected-version {version}")
        assert self.cli("config apply", "tessera.toml --dry-run")["items"] == []
        self.write("export.toml", self.text("config export"))
        assert self.cli("config apply", "export.toml --dry-run --prune")["items"] == []
        self.cli("config set", "DefaultMaxFailCount 4")
        self.cli("config history")
        self.get("/system/config/diff")
        version = self.get("/system/config/history")["current"]
        assert [item["item"] for item in self.cli("config diff", version)["items"]] == ["settings.DefaultMaxFailCount"]
        self.cli("config rollback", f"--undo {version} --yes")
        assert self.admin.get("/system/getConfig")["DefaultMaxFailCount"] == "10"
        self.cli("config logo", self.write("logo.svg", clients.LOGO))
        self.cli("config mail", "invitation --subject Welcome")
        for name in ("alice", "bob", "leaver"):
            self.cli("token init", f"--serial {name.upper()} --otpkey {SEED} --pin p --owner {name}")

    def logins(self) -> None:
        self.cli("realm alias", "office --add CORP")
        self.post("/system/changeRealmAliases", realm="office", add="old.example")
        for counter, name in enumerate(("alice@corp.example", "CORP\\alice", "alice@old.example")):
            assert log_in(self.client, name, "p" + code(counter), clients.HOME), name
        static_challenge = "SCRV1:" + ":".join(base64.b64encode(text.encode()).decode() for text in ("p", code(3)))
        assert clients.radius(RADIUS, "alice", static_challenge)[0] == ACCEPT
        self.cli("policy set", """append --scope authentication --realm office --action 'otp_separator=","'""")
        assert log_in(self.client, "alice", "p," + code(4))
        self.cli("resolver add", f"people --type scim --server {SCIM_URL} --secret-file -", stdin=SCIM_TOKEN)
        self.cli("realm set", "cloud --resolver people")
        assert [user["username"] for user in self.get("/admin/userlist", realm="cloud", username="*")] == ["sina", "sven"]
        for name in "xyz":
            log_in(self.client, name, "wrong", BLOCKED)
        assert BLOCKED in str(self.cli("protection list"))
        self.get("/system/getBlockedSources")
        self.cli("protection unblock", BLOCKED)
        assert self.post("/system/unblockSource", source=BLOCKED) is False

    def events(self) -> None:
        def failures() -> list[Any]:
            return [one for one in self.services.events if one["type"] == "login.failure" and one["data"]["user"] == "bob"]

        self.cli(
            "sink add", f"siem --to tcp://127.0.0.1:{SYSLOG} --format cef --framing newline --types login.*,!login.success"
        )
        log_in(self.client, "bob", "p000000", clients.ABROAD)
        event = self.record("event", wait_for("the webhook's event", failures)[0])
        assert (event["version"], event["data"]["reason"], event["data"]["serial"]) == (1, "wrong_otp", "BOB"), event
        line = wait_for("the syslog event", lambda: self.services.syslog)[0]
        for part in ("<85>1 ", "CEF:0|Tessera|Tessera|1|login.failure|", "outcome=failure", "reason=wrong_otp", "duser=bob"):
            assert part in line, line
        assert self.cli("sink test", "soc")["delivered"]
        self.cli("sink set", "siem --enabled=false")
        self.cli("sink list")
        self.get("/system/getSinks")
        self.cli("sink remove", "siem")

    def rollout(self) -> None:
        self.cli("user invitations start", "--realm office --dry-run")
        self.cli("user invitations start", "--realm office --rate 6000 --wait --yes")
        self.cli("user status", "--realm office")
        self.cli("user invitations list")
        self.cli("user invitations show", 1)
        self.get("/admin/invitations/show", id=1)
        invited = self.get("/admin/userstatus", realm="office", status="invited")["users"]
        assert [user["username"] for user in invited] == sorted(self.services.links("Welcome")) == ["carol", "dave"], invited
        self.cli("user invitations cancel", "1 --revoke")
        self.cli("user end-sessions", "alice")
        self.post("/admin/endsessions", user="alice")
        self.post("/system/setSelfEnrollment", enabled="true", url=ORIGIN)
        assert self.cli("self-enrollment status")["enabled"]
        self.cli("self-enrollment disable")

    def undo(self) -> None:
        self.cli("token remove", "BOB")
        self.cli("undo list")
        self.cli("undo restore", self.get("/admin/undo/list", serial="BOB")["operations"][0]["id"])
        assert log_in(self.client, "bob", "p" + code(0))
        self.cli("token disable", "BOB")
        assert self.post("/admin/undo/restore", serial="BOB")["restored"][0]["serial"] == "BOB"
        self.cli("token purge", "BOB --yes")
        self.cli("undo restore", "--serial BOB", status=1)

    def leavers(self) -> None:
        self.write("users", passwd("alice bob carol dave"))
        self.cli("resolver add", "staff --type passwd --file users --in-cluster")
        assert "LEAVER" in str(self.cli("token list", "--orphaned"))
        self.cli("leavers run", status=1)
        self.cli("leavers run", f"--approve {self.cli('leavers plan')['id']}")
        self.cli("leavers status")
        assert self.admin.get("/admin/show", serial="LEAVER")["data"][0]["LinOtp.Isactive"] is False

    def migration(self) -> None:
        self.record("/migration/tokens", clients.migrate(self.admin, "tokens", [clients.migrated_token("M", "office")]))
        assert [clients.use_token(self.client, "M", "m" + code(counter)) for counter in (2, 3)] == [False, True]
        self.cli("migrate status")

    def roles(self) -> None:
        self.cli("admin add", "helen --role helpdesk --realm office --new-password -", stdin=PASSWORD)
        helen = Client(URL, "helen", PASSWORD, ca=self.node.ca)
        assert helen.post("/admin/reset", serial="ALICE") == 1
        self.cli("admin role set", "helen --role auditor --realm office")
        assert self.record("a refusal", clients.error_of(helen, "/admin/reset", serial="ALICE"), ".error")
        self.cli("admin role list")
        self.get("/admins/roles")
        self.cli("admin role remove", "helen")
        self.cli("admin role remove", ADMIN, status=1)
        self.cli("admin api-key create", "inventory --scope admin:read --expires 90d")

    def operations(self) -> None:
        self.cli("config set", "PassOnUserNoToken True")
        assert "pass_on_user_no_token" in [finding["code"] for finding in self.cli("doctor", status=1)["findings"]]
        self.cli("setup token")
        self.post("/admins/setup-token")
        self.get("/admin/loginstats")
        self.get("/system/doctor")
        self.text("backup new-key backup.key")
        self.cli("backup create", "file --backup-key backup.key")
        self.cli("backup verify", "file --backup-key backup.key --cluster-key node/cluster.key")
        for command in REPORTS.split(","):
            self.cli(command.strip())

    def applications(self) -> None:
        self.cli("app add", "sso --type api --realm office --everyone --yes")
        self.cli("app add", f"wiki --type oidc --realm office --everyone --redirect-uri {clients.CALLBACK} --yes")
        self.cli("app set", "sso --first-factor pin --yes")
        self.cli("app list")
        self.cli("app show", "wiki")
        self.cli("app signing-keys", "--rotate")
        self.cli("app remove", "sso --yes")
