"""FreeRADIUS in front of the nodes of an `Office`."""

from gateways.packets import RADIUS, Request, log_in
from harness.manual import blocks
from harness.process import Process, require, run
from harness.wait import TIMEOUT

PROXY, TLS_PROXY, EAP_PROXY = (("127.0.0.1", port) for port in (1912, 1913, 1914))
REPLY = "Session-Timeout=3600; Framed-IP-Address=10.0.0.7; Fortinet-Group-Name=vpn-{username}; 26.3076.2:integer=3"
# Port 1912 proxies over UDP and 1913 over TLS. Port 1914 terminates EAP-TTLS and proxies the inner password.
CONFIG = """
libdir = /usr/lib/freeradius
run_dir = FOLDER
logdir = FOLDER
max_request_time = 120
thread pool {
}
security {
  reject_delay = 0
}
client all {
  ipaddr = 127.0.0.1
  secret = testing123
}
modules {
  eap {
    default_eap_type = ttls
    tls-config own {
      CERTIFICATE
    }
    ttls {
      tls = own
      virtual_server = inner
    }
  }
}
home_server tls {
  type = auth
  ipaddr = 127.0.1.2
  port = 2083
  proto = tcp
  secret = radsec
  tls {
    CERTIFICATE
  }
}
home_server_pool tls {
  home_server = tls
}
realm tls {
  auth_pool = tls
}
home_server_pool udp {
  type = fail-over
  home_server = node0
  home_server = node1
  home_server = node2
}
realm udp {
  auth_pool = udp
}
"""
NODE = """
home_server node{} {{
  type = auth
  ipaddr = {}
  port = {}
  secret = {}
  require_message_authenticator = yes
  response_window = {}
  status_check = status-server
}}
"""


def virtual_server(name, port, realm):
    listen = f"listen {{\n type = auth\n ipaddr = 127.0.0.1\n port = {port}\n}}\n" if port else ""
    passing = f"authorize {{\n update control {{\n &Proxy-To-Realm := {realm}\n }}\n}}\n"
    ending = "".join(f"{section} {{\n eap\n}}\n" for section in ("authorize", "authenticate", "post-proxy"))
    return f"server {name} {{\n{listen}{passing if realm else ending}}}\n"


def start_freeradius(command, file):
    require("eapol_test", "freeradius", "radclient")
    server = Process(*command, "-fxxl", "stdout", log=file)
    server.expect("Ready to process")
    return server


def start_proxy(office, secret, response_window):
    """Starts FreeRADIUS, which gives up on a node that has not answered for `response_window` seconds."""
    files = f"private_key_file = {office.key}\ncertificate_file = {office.pem}\nca_file = {office.ca}"
    text = "".join(NODE.format(number, *node, secret, response_window) for number, node in enumerate(RADIUS))
    text += CONFIG.replace("FOLDER", str(office.directory)).replace("CERTIFICATE", files)
    for server in [("udp", 1912, "udp"), ("tls", 1913, "tls"), ("eap", 1914, None), ("inner", None, "udp")]:
        text += virtual_server(*server)
    (office.directory / "radiusd.conf").write_text(text)
    return start_freeradius(["freeradius", "-d", office.directory], office.directory / "proxy.log")


class Gateway:
    """The RADIUS client `vpn`, which sends requests directly or through a proxy."""

    def __init__(self, office, response_window=60):
        self.office = office
        self.secret = office.radius_client("add", "vpn", "--address=127.0.0.0/29", "--realm=office").strip()
        office.radius_client("add", "proxy", "--address=127.0.0.1", "--certificate=otp1.example.com")
        office.policy("reply", "authorization", f"radius_reply={REPLY}", "eva")
        self.proxy = start_proxy(office, self.secret, response_window)

    def request(self, user, password=None, *more, **options):
        return Request(self.secret, user, self.office.password_of(user) if password is None else password, more, **options)


class RestGateway:
    """FreeRADIUS with the `rest` module, as in docs/linotp/clients.md."""

    def __init__(self, office):
        steps = blocks("linotp/clients.md", "sh")[0].splitlines()
        script = "\n".join(step for step in steps if not step.startswith("apt ") and "systemctl" not in step)
        run("chroot", office.root, "sh", "-ec", script)
        self.process = start_freeradius(["chroot", office.root, "freeradius"], office.directory / "rest.log")

    def ask(self, user, password, state=None, seconds=TIMEOUT):
        return log_in(("127.0.0.1", 1812), "testing123", user, password, state, seconds)
