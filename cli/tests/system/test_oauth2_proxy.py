"""The guide's recipe for oauth2-proxy, behind nginx with its default buffers."""

import contextlib
import html
import re
import shlex
import sqlite3
import sys
import urllib.request
from http.cookiejar import CookieJar
from pathlib import Path
from urllib.parse import urlencode, urljoin

import pytest

from harness.manual import block
from harness.otp import SEED, hotp
from harness.process import Process
from harness.wait import wait_for

pytestmark = pytest.mark.deploy

GUIDE = "guides/openid-connect.md"
PROGRAM = Path(sys.prefix) / "oauth2-proxy/bin/oauth2-proxy"
ISSUER, SITE = "http://localhost:7480", "http://127.0.0.1:8000"
LIFETIME = 10
NGINX = """
daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
http {
    access_log off;
    server { listen 127.0.0.1:8000; location / { proxy_pass http://127.0.0.1:4180; proxy_set_header Host $http_host; } }
    server { listen 127.0.0.1:8080; return 200 "$http_x_forwarded_preferred_username in $http_x_forwarded_groups"; }
}
"""


class Browser:
    def __init__(self):
        self.opener = urllib.request.build_opener(
            urllib.request.HTTPCookieProcessor(CookieJar()), urllib.request.ProxyHandler({})
        )

    def visit(self, url, form=None):
        with self.opener.open(url, form and urlencode(form).encode(), timeout=30) as reply:
            self.url, self.page = reply.url, reply.read().decode()
        return self.page

    def submit(self, **typed):
        form = next(form for form in re.findall(r"(?s)<form\b.*?</form>", self.page) if f'name="{next(iter(typed))}"' in form)
        form, *inputs = (dict(re.findall(r'([\w-]+)="([^"]*)"', tag)) for tag in re.findall("<(?:form|input)[^>]*>", form))
        hidden = {tag["name"]: html.unescape(tag.get("value", "")) for tag in inputs if tag.get("type") == "hidden"}
        return self.visit(urljoin(self.url, html.unescape(form["action"])), hidden | typed)

    def sign_in(self, counter):
        self.visit(SITE)
        self.submit(password="stolen", username="alice")
        return self.submit(otp=hotp(SEED, counter))


def add_user(cluster, database):
    groups = ",".join(["staff", *(f"project-team-{number:05}" for number in range(299))])
    with contextlib.closing(sqlite3.connect(database)) as connection, connection:
        connection.execute("CREATE TABLE users (id, username, password, phone, mobile, email, surname, givenname, teams)")
        # The password `stolen`, from crypt(3).
        connection.execute(
            "INSERT INTO users VALUES ('1001', 'alice', 'ab0zLCrnwq.LQ', '', '', '', 'Adams', 'Alice', ?)", [groups]
        )
    source = ["--type=sql", "--driver=sqlite", f"--database={database}", "--table=users", "--map=groups=teams"]
    cluster.tessera("resolver", "add", "staff", *source)
    cluster.tessera("realm", "set", "office", "--resolver=staff")
    cluster.administrator().post("/admin/init", type="hmac", otpkey=SEED, user="alice", realm="office")


def test_many_groups_sign_out_and_revocation(new_cluster, tmp_path):
    cluster = new_cluster().create().start()
    add_user(cluster, tmp_path / "users.db")
    cluster.tessera("config", "set", "selfservice.url", ISSUER)

    def local(name):
        return block(GUIDE, name).replace("https://otp.example.com", ISSUER).replace("https://tools.example.com", SITE)

    command = (
        local("oauth2-proxy-application").replace("\\\n", "").replace("--token-lifetime 300", f"--token-lifetime {LIFETIME}")
    )
    secret = cluster.tessera(*shlex.split(command)[1:]).strip()
    settings = local("oauth2-proxy").replace("SECRET", secret).replace("COOKIE", "0123456789abcdef" * 2).replace('"1m"', '"2s"')
    (tmp_path / "proxy.toml").write_text(settings + "cookie_secure = false\n")
    (tmp_path / "nginx.conf").write_text(NGINX)
    with (
        Process(PROGRAM, f"--config={tmp_path}/proxy.toml", log=tmp_path / "proxy.log") as proxy,
        Process("nginx", "-p", tmp_path, "-c", "nginx.conf", log=tmp_path / "nginx.log") as nginx,
    ):
        proxy.wait_for_port(4180)
        nginx.wait_for_port(8000)
        browser = Browser()
        assert browser.sign_in(0) == "alice in staff"
        assert 'name="password"' in browser.visit(f"{SITE}/oauth2/sign_out")

        assert browser.sign_in(1) == "alice in staff"

        def refreshes():
            assert browser.visit(SITE) == "alice in staff"
            rows = cluster.administrator().get("/api/v2/auditlog/", action="oidc/token")["pageRecords"]
            return sum("refresh" in row["info"] for row in rows)

        wait_for("two refreshes", lambda: refreshes() >= 2, interval=1)
        cluster.tessera("user", "block", "alice", "--realm=office")
        wait_for("the proxy to shut her out", lambda: 'name="password"' in browser.visit(SITE), interval=1)
