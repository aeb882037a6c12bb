"""Follows the guides for IKEv2 and Remote Desktop Gateway against three nodes."""

import re
import shlex
import shutil

import pytest

from gateways import ttls_client
from gateways.freeradius import start_freeradius
from gateways.office import PIN, Office, Phone
from gateways.packets import RADIUS, eapol_test, radclient
from gateways.site import STAND_INS
from gateways.ttls_client import avp
from harness.manual import blocks
from harness.process import run
from harness.radius import ACCEPT, REJECT
from harness.wait import run_concurrently

pytestmark = pytest.mark.servers

GATEWAY, GATEWAY_SECRET, SECRET = "192.0.2.1", "secret-of-the-gateway", "secret-of-the-application"
PROXY_SECRET = "secret-of-freeradius"
USER_NAME, USER_PASSWORD, CLASS, CALLING_STATION_ID, NAS_IDENTIFIER = 1, 2, 25, 31, 32


def run_tessera_commands(office, commands, secret):
    for line in re.sub(r"192\.0\.2\.\d+", "127.0.0.1", commands).splitlines():
        options = ["--secret-file=-"] if " app add " in line else []
        office.tessera(*shlex.split(line)[1:], *options, input=secret)


class FreeRadius:
    def __init__(self, office):
        self.office, self.root = office, office.root
        application, installation = blocks("guides/ikev2.md", "sh")
        run_tessera_commands(office, application, PROXY_SECRET)
        shutil.copy(office.pem, self.root / "eap.pem")
        shutil.copy(office.key, self.root / "eap-key.pem")
        run("chroot", self.root, "bash", "-euc", STAND_INS + installation)
        self.edit("sites-available/tessera-eap", "GATEWAY_SECRET", GATEWAY_SECRET)
        self.edit("mods-config/tessera/home-server", "SECRET", PROXY_SECRET)
        # The test's nodes have different ports, and may be slow.
        for line in ("port = 1812", "response_window = 10"):
            self.edit("mods-config/tessera/home-server", line, "")
        for number, (address, port) in enumerate(RADIUS, 21):
            self.edit("sites-available/tessera-eap", f"192.0.2.{number}", f"{address}\nport = {port}\nresponse_window = 60")
        self.edit("radiusd.conf", "\nmax_request_time = 30", "\nmax_request_time = 120")
        self.edit("radiusd.conf", "\treject_delay = 1", "\treject_delay = 0")
        self.start()

    def edit(self, name, old, new):
        file = self.root / "etc/freeradius/3.0" / name
        assert old in file.read_text(), (name, old)
        file.write_text(file.read_text().replace(old, new, 1))

    def start(self):
        self.process = start_freeradius(["chroot", self.root, "freeradius"], self.office.directory / "freeradius.log")

    def eapol_test(self, user, password, *options, outer="anonymous", inner="auth=PAP"):
        server = (self.office, ("127.0.0.1", 1812), GATEWAY_SECRET)
        return eapol_test(*server, user, password, "-A", GATEWAY, *options, outer=outer, inner=inner)


@pytest.fixture(scope="module")
def office(new_cluster):
    return Office(new_cluster, token_owners=["alice", "bob", "dora"])


@pytest.fixture(scope="module")
def server(office):
    run("ip", "address", "add", GATEWAY, "dev", "lo")
    return FreeRadius(office)


def accepted_attributes(output):
    """eapol_test reports success only if the gateway's session key matches the client's."""
    assert output.endswith("SUCCESS\n"), output[-3000:]
    found = re.findall(r"Attribute (\d+) .*\n +Value: (.*)", output.partition("(Access-Accept)")[2])
    return [(int(kind), value) for kind, value in found]


def assert_rejected(output, accepts=0):
    assert (output.count("(Access-Accept)"), output.count("(Access-Reject)")) == (accepts, 1), output[-3000:]
    assert "Received EAP-Failure" in output, output[-3000:]


def logins_of(office, user):
    return office.audit("validate/radius", "--owner", user)


def test_the_gateway_gets_the_inner_name_and_the_reply(office, server):
    office.tessera("app", "set", "ikev2", "--yes", "--reply=*: Class=staff; Fortinet-Group-Name=a; Fortinet-Group-Name=b")
    for outer in ("anonymous", "anonymous@example.com", "@office", "alice"):
        password = office.password_of("alice")
        reply = accepted_attributes(server.eapol_test("alice", password, "-N31:s:198.51.100.7", "-N32:s:other", outer=outer))
        assert [value for kind, value in reply if kind == USER_NAME] == ["'alice'"], reply
        assert {(CLASS, b"staff".hex()), (26, "00003044010361"), (26, "00003044010362")} <= set(reply), reply
    rows = logins_of(office, "alice")
    assert "application ikev2" in rows and "198.51.100.7" in rows and "NAS-Identifier firewall" in rows, rows
    for wrong in (password, PIN, PIN + "000000"):
        assert_rejected(server.eapol_test("alice", wrong))


def test_other_outer_names_inner_methods_and_resumption_are_rejected(office, server):
    unused = office.password_of("alice")
    for outer in ("boss", "boss@office", "anonymous.boss"):
        assert_rejected(server.eapol_test("alice", unused, outer=outer))
    for inner in ("auth=MSCHAPV2", "autheap=GTC"):
        assert_rejected(server.eapol_test("alice", unused, inner=inner))
    # The second round would resume the session if it could.
    assert_rejected(server.eapol_test("alice", unused, "-r1"), accepts=1)


def test_tunneled_attributes_are_not_trusted(office, server):
    """The gateway sends no address here, so nothing would overwrite the user's claim."""
    claims = avp(NAS_IDENTIFIER, "other") + avp(CALLING_STATION_ID, "203.0.113.9")
    claims += avp(7, "203.0.113.9", vendor=25461) + avp(1, "ip:source-ip=203.0.113.9", vendor=9)
    name, password = avp(USER_NAME, "bob"), avp(USER_PASSWORD, office.password_of("bob"))
    for tunneled, expected in [
        (name, REJECT),
        (name + password + avp(USER_NAME, "boss"), REJECT),
        (claims + name + password + claims, ACCEPT),
    ]:
        assert ttls_client.log_in(GATEWAY, GATEWAY_SECRET, office.ca, tunneled) == expected, tunneled
    rows = logins_of(office, "bob")
    assert "NAS-Identifier firewall" in rows and "203.0.113.9" not in rows, rows


def test_remote_desktop_logs_in_by_push_alone(office, server):
    # Both applications have the same address here.
    office.tessera("app", "set", "ikev2", "--yes", "--nas-identifier=firewall")
    run_tessera_commands(office, *blocks("guides/remote-desktop.md", "sh"), SECRET)
    phone = Phone(office, "carla")
    request = {"User-Name": r"'OFFICE\\carla'", "Called-Station-Id": "'UserAuthType:PW'", "Proxy-State": "0x01"}
    for declines, expected in [(False, "Access-Accept"), (True, "Access-Reject")]:
        phone.answer_later(0, declines=declines)
        assert radclient(RADIUS[1], SECRET, request)["type"] == expected, logins_of(office, "carla")
    phone.answer_later(0)
    office.tessera("app", "test", "desktop", "carla", input="\n")
    others = [{"User-Name": "alice"}, {"State": "0x31"}, {"EAP-Message": "0x020100060161"}]
    others += [{"CHAP-Password": "x"}, {"MS-CHAP-Password": "x"}]
    replies = run_concurrently(*(lambda other=other: radclient(RADIUS[1], SECRET, request | other) for other in others))
    assert {reply["type"] for reply in replies} == {"Access-Reject"}, replies
    assert radclient(RADIUS[1], PROXY_SECRET, request | {"NAS-Identifier": "firewall"})["type"] == "Access-Reject"
    assert not phone.pending_challenges()


def test_freeradius_fails_over(office, server):
    """Comes last, because the first node stays down."""
    office.make_leader(2)
    for process in (office.cluster.nodes[0].process, server.process):
        process.kill()
        process.wait()
    # Only the dead node gets a short timeout.
    server.edit("sites-available/tessera-eap", "response_window = 60", "response_window = 1")
    server.start()
    password = office.password_of("dora")
    assert_rejected(server.eapol_test("dora", password))
    assert (USER_NAME, "'dora'") in accepted_attributes(server.eapol_test("dora", password))
