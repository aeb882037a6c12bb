"""RADIUS clients: radclient, eapol_test, and hand-built packets, since no tool sends identical bytes to two servers."""

import re
import socket

from harness.process import attempt
from harness.radius import AccessRequest
from harness.wait import TIMEOUT

# The three nodes of `office.Office`.
RADIUS = [(f"127.0.1.{number}", 1820 + number) for number in (1, 2, 3)]
REPLY_MESSAGE, STATE, CALLING_STATION_ID, PROXY_STATE = 18, 24, 31, 33


def replies_to(port, kind, packets, secret):
    """Returns radclient's description of the replies, starting with the first one's type."""
    done = attempt("radclient", "-x", "-p32", "-r1", f"-t{TIMEOUT}", f"127.0.0.1:{port}", kind, secret, input=packets)
    assert "Received " in done.stdout and "verification failed" not in done.stdout + done.stderr, done
    return done.stdout.partition("Received ")[2]


def radclient(server, secret, attributes, kind="auth", seconds=TIMEOUT):
    """Returns the reply's type and attributes, or an empty dict if no valid reply arrives."""
    packet = "".join(f"{name} = {value}\n" for name, value in {**attributes, "Message-Authenticator": "0x00"}.items())
    output = attempt("radclient", "-x", "-r1", f"-t{seconds}", "{}:{}".format(*server), kind, secret, input=packet).stdout
    assert "Sent " in output, output
    kind = re.search(r"^Received (Access-\w+)(.*)", output, re.MULTILINE | re.DOTALL)
    return {"type": kind[1], **dict(re.findall(r"\t(\S+) = (.*)", kind[2]))} if kind else {}


def log_in(server, secret, user, password, state=None, seconds=TIMEOUT):
    attributes = {"User-Name": f"'{user}'", "User-Password": f"'{password}'", **({"State": state} if state else {})}
    return radclient(server, secret, attributes, seconds=seconds)


class Request(AccessRequest):
    def send(self, node, source="127.0.0.1", seconds=TIMEOUT, times=1):
        return self.send_to(RADIUS[node], source, seconds, times)

    def send_to(self, server, source="127.0.0.1", seconds=TIMEOUT, times=1):
        with socket.socket(type=socket.SOCK_DGRAM) as sock:
            sock.bind((source, 0))
            sock.connect(server)
            sock.settimeout(seconds)
            for _ in range(times):
                sock.send(self.bytes)
            try:
                return self.read(sock.recv(4096))
            except (TimeoutError, ConnectionRefusedError):
                return None, []


def eapol_test(office, server, secret, user, password, *options, outer=None, inner="auth=PAP"):
    """Logs in with EAP-TTLS and returns the output of eapol_test."""
    lines = ["key_mgmt=WPA-EAP", "eap=TTLS", f'identity="{user}"', f'anonymous_identity="{outer or user}"', f'phase2="{inner}"']
    lines += [f"password={password.encode().hex()}", f'ca_cert="{office.ca}"', 'phase1="tls_disable_session_ticket=0"']
    config = office.directory / "eap.conf"
    config.write_text("\n".join(["network={", *lines, "}\n"]))
    command = ["eapol_test", "-c", config, "-a", server[0], "-p", server[1], "-s", secret, f"-t{TIMEOUT}"]
    return attempt(*command, *options, errors="replace").stdout
