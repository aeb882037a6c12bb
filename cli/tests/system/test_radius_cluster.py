"""Tests the built-in RADIUS server, as part of `gateways.py`."""

import json
import socket
import ssl
import subprocess

from gateway_nodes import PIN, RADIUS, Phone, run_concurrently
from gateway_packets import (
    ACCEPT,
    CALLING_STATION_ID,
    CHALLENGE,
    PROXY_STATE,
    REJECT,
    REPLY_MESSAGE,
    STATE,
    Request,
    eapol_test,
    log_in,
    radclient,
    response_authenticator,
    start_proxy,
)
from tools import TIMEOUT, wait_for

PROXY, TLS_PROXY, EAP_PROXY = (("127.0.0.1", port) for port in (1912, 1913, 1914))
# Reply attributes in policy syntax, and as radclient decodes them with its own dictionaries.
REPLY = "Session-Timeout=3600; Framed-IP-Address=10.0.0.7; Fortinet-Group-Name=vpn-{username}; 26.3076.2:integer=3"
DECODED_REPLY = {
    "Session-Timeout": "3600",
    "Framed-IP-Address": "10.0.0.7",
    "Fortinet-Group-Name": '"vpn-eva"',
    "ASA-Simultaneous-Logins": "3",
}


class RadiusTests:
    def __init__(self, nodes):
        self.nodes = nodes
        self.secret = self.client("add", "vpn", "--address=127.0.0.0/29", "--realm=office").strip()
        self.client("add", "proxy", "--address=127.0.0.1", "--certificate=otp1.example.com")
        nodes.policy("reply", "authorization", f"radius_reply={REPLY}", "eva")
        self.proxy = start_proxy(nodes, self.secret, response_window=60)

    def fail_over_quickly(self):
        """Restarts the proxy, which then gives up on an unresponsive node after two seconds."""
        self.proxy.kill()
        self.proxy.wait()
        self.proxy = start_proxy(self.nodes, self.secret, response_window=2)

    def client(self, *arguments, **options):
        return self.nodes.tessera("radius", "client", *arguments, **options)

    def request(self, user, password=None, *more, **options):
        return Request(self.secret, user, self.nodes.password_of(user) if password is None else password, more, **options)

    def codes(self):
        nodes = self.nodes
        for servers, secret in [(RADIUS, self.secret), ([PROXY] * 3, "testing123"), ([TLS_PROXY] * 3, "testing123")]:
            right = nodes.password_of("eva")
            reply = log_in(servers[0], secret, "eva", right)
            assert reply.items() >= {"type": "Access-Accept", **DECODED_REPLY}.items(), (servers, reply)
            for user, wrong in [("eva", right), ("eva", PIN + "000000"), ("nobody", right)]:
                assert log_in(servers[1], secret, user, wrong)["type"] == "Access-Reject"
            challenge = log_in(servers[1], secret, "eva", PIN)
            assert (challenge["type"], challenge["Reply-Message"]) == ("Access-Challenge", '"Please enter your otp value: "'), (
                challenge
            )
            assert log_in(servers[2], secret, "eva", nodes.otp("eva"), challenge["State"])["type"] == "Access-Accept"
            assert log_in(servers[0], secret, "eva", nodes.otp("eva"), challenge["State"])["type"] == "Access-Reject"
        assert eapol_test(nodes, EAP_PROXY, "testing123", "eva", nodes.password_of("eva")).endswith("SUCCESS\n")
        assert "Received EAP-Failure" in eapol_test(nodes, RADIUS[0], self.secret, "eva", "any")
        assert radclient(RADIUS[0], self.secret, {"User-Name": "eva", "CHAP-Password": "x"})["type"] == "Access-Reject"
        assert "by PAP" in nodes.tessera("audit", "search", "--owner=eva", "--json")
        assert self.request("eva", encoding="latin-1").send(0)[0] == ACCEPT
        assert "Session-Timeout = 3600" in self.client("test", "vpn", "eva", input=nodes.password_of("eva"))
        self.retransmissions()

    def retransmissions(self):
        states = [(PROXY_STATE, b"one"), (PROXY_STATE, b"two")]
        for password, code in [(None, ACCEPT), (PIN, CHALLENGE), (PIN + "000000", REJECT)]:
            request = self.request("eva", password, (CALLING_STATION_ID, b"198.51.100.7"), *states)
            replies = run_concurrently(*(lambda node=node, sent=request: sent.send(node, times=3) for node in range(3)))
            assert replies == [request.send(0)] * 3 and replies[0][0] == code and replies[0][1][-2:] == states, replies
        assert self.nodes.failures("eva") == 1
        assert "gateway vpn, called from 198.51.100.7" in self.nodes.tessera("audit", "search", "--owner=eva", "--json")

    def phones(self):
        """Tests push logins. Finn also has an OTP token, whose fail counter must not increase."""
        nodes = self.nodes
        phone = Phone(nodes, "finn")
        nodes.policy("finn", "authentication", "push_wait=60", "finn")
        code, challenge = self.request("finn", PIN).send(0)
        prompt, state = dict(challenge)[REPLY_MESSAGE].decode(), (STATE, dict(challenge)[STATE])
        assert code == CHALLENGE and "otp value" in prompt and "then enter OK here" in prompt, prompt
        assert self.request("finn", "", state).send(1)[0] == CHALLENGE and nodes.failures("finn") == 0
        phone.answer(button=prompt.partition("press ")[2][0])
        assert [self.request("finn", "ok", state).send(node)[0] for node in (2, 0)] == [ACCEPT, REJECT]

        nodes.policy("finn", "authentication", "push_wait=60, push_confirmation=code", "finn")
        state = (STATE, dict(self.request("finn", PIN).send(0)[1])[STATE])
        assert self.request("finn", phone.answer()["detail"]["display_code"], state).send(1)[0] == ACCEPT

        # The mock phone fails if it gets more than one challenge.
        nodes.policy("finn", "authentication", "push_wait=60, push_confirmation=plain", "finn")
        for declines, code in [(False, ACCEPT), (True, REJECT)]:
            request = self.request("finn", PIN)
            phone.answer_later(1, declines=declines)
            replies = run_concurrently(*(lambda node=node, sent=request: sent.send(node, times=2) for node in range(3)))
            assert replies == [(code, [])] * 3, replies
        nodes.policy("finn", "authentication", "push_wait=1, push_confirmation=plain", "finn")
        request = self.request("finn", PIN)
        assert request.send(0)[0] == REJECT
        phone.answer()
        assert request.send(1)[0] == REJECT, "every node must reject a late confirmation"

    def dropped_packets(self):
        """Dropped packets do not consume the OTP."""
        right, old = (
            self.nodes.password_of("gina"),
            self.client("add", "old", "--address=127.0.0.2", "--allow-unsigned").strip(),
        )
        self.client("add", "other", "--address=127.0.0.3", "--certificate=other.example.com")
        truncated = self.request("gina", right)
        truncated.bytes = truncated.bytes[:-1]
        assert not any(
            run_concurrently(
                lambda: log_in(RADIUS[0], "another secret", "gina", right, seconds=1),
                lambda: radclient(RADIUS[0], self.secret, {"User-Name": "gina"}, "disconnect", seconds=1),
                lambda: truncated.send(0, seconds=1)[0],
                lambda: self.request("gina", right).send(0, "127.0.0.99", 1)[0],
                lambda: self.request("gina", right).send(0, "127.0.0.2", 1)[0],
                lambda: self.request("gina", right, signed=False).send(0, seconds=1)[0],
                lambda: Request("radsec", "gina", right).send(0, "127.0.0.3", 1)[0],
                lambda: Request(old, "gina", right, [(PROXY_STATE, b"x")], signed=False).send(0, "127.0.0.2", 1)[0],
                lambda: self.over_tls(right, "127.0.0.1", has_certificate=False),
                lambda: self.over_tls(right, "127.0.0.3"),
            )
        )
        wait_for("six drop reasons", lambda: len(json.loads(self.client("list", "--json"))["dropped"]) == 6)
        counted = 'tessera_radius_dropped_total{reason="wrong_secret"} 3\n'
        wait_for("three packets with a wrong secret", lambda: counted in self.nodes.get("/metrics"))
        assert Request(old, "gina", right, signed=False).send(0, "127.0.0.2")[0] == ACCEPT
        assert self.over_tls(self.nodes.password_of("gina"), "127.0.0.1") == ACCEPT
        self.client("remove", "old")
        assert Request(old, "gina", PIN).send(0, "127.0.0.2", 1)[0] != CHALLENGE
        assert self.relayed(REJECT)["type"] == "Access-Reject" and not self.relayed(ACCEPT)

    def over_tls(self, password, source, has_certificate=True):
        tls, request = ssl.create_default_context(cafile=self.nodes.ca), Request("radsec", "gina", password)
        if has_certificate:
            tls.load_cert_chain(self.nodes.pem, self.nodes.key)
        try:
            sock = socket.create_connection(("otp1.example.com", 2083), TIMEOUT, (source, 0))
            with tls.wrap_socket(sock, server_hostname="otp1.example.com") as sock:
                sock.sendall(request.bytes[:3])
                sock.sendall(request.bytes[3:])
                return (reply := sock.recv(4096)) and request.read(reply)[0]
        except (ssl.SSLError, ConnectionError):
            return None

    def relayed(self, code):
        """Relays an Access-Reject to radclient with its code replaced and a matching MD5 (CVE-2024-3596)."""

        def relay():
            request, gateway = middle.recvfrom(4096)
            middle.sendto(request, RADIUS[0])
            reply = bytes([code]) + middle.recv(4096)[1:]
            middle.sendto(reply[:4] + response_authenticator(self.secret.encode(), reply, request) + reply[20:], gateway)

        with socket.socket(type=socket.SOCK_DGRAM) as middle:
            middle.bind(("127.0.0.1", 0))
            middle.settimeout(TIMEOUT)
            # After a forged reply radclient waits until it times out.
            seconds = TIMEOUT if code == REJECT else 5
            return run_concurrently(lambda: log_in(middle.getsockname(), self.secret, "gina", "wrong", seconds=seconds), relay)[
                0
            ]

    def is_working(self, is_expected):
        """Returns True if logins and health checks succeed on the last node and via the proxy, False if all time out.

        `is_expected` only sets how long to wait: detecting an outage takes the full timeout.
        """

        def accepted_by_proxy():
            reply = log_in(PROXY, "testing123", "nina", PIN, seconds=3)
            return reply if reply.get("type") == "Access-Accept" else {}

        def through_proxy():
            # The proxy only marks a node as dead after a request times out.
            if is_expected:
                return wait_for("the proxy to find a working node", accepted_by_proxy)
            return accepted_by_proxy() or accepted_by_proxy() or accepted_by_proxy()

        def directly():
            login, status = (TIMEOUT, TIMEOUT) if is_expected else (7, 2)
            reply = log_in(RADIUS[2], self.secret, "eva", self.nodes.password_of("eva"), seconds=login)
            return reply, radclient(RADIUS[2], self.secret, {}, "status", seconds=status)

        replies, proxied = run_concurrently(directly, through_proxy)
        kinds = [reply.get("type") for reply in (*replies, proxied)]
        assert kinds in (["Access-Accept"] * 3, [None] * 3), kinds
        return all(kinds)


def openvpn(nodes, host):
    """The tunnel renegotiates every two seconds and resends the original OTP each time."""
    for file in (nodes.pem, nodes.key):
        (host.root / file.name).write_bytes(file.read_bytes())
    (host.root / "prompted").write_text(f"hugo\n{nodes.password_of('hugo')}\n")
    nodes.policy("tunnel", "authentication", "auth_cache=8h", "hugo")
    both = (
        f"chroot {host.root} openvpn --dev null --ca /https-ca.pem --cert /{nodes.pem.name} --key /{nodes.key.name}"
        " --verb 3 --ping 1"
    )
    (host.root / "etc/pam.d/openvpn").write_text("@include tessera\naccount required pam_permit.so\n")
    server = "--tls-server --dh none --local 127.0.0.1 --plugin openvpn-plugin-auth-pam.so openvpn --log /vpn.log"
    # The client triggers renegotiation. The server would start before the client has pulled its options, and hang the tunnel.
    client = "--tls-client --pull --reneg-sec 2 --nobind --remote 127.0.0.1 --auth-user-pass /prompted --log /client.log"
    log = host.root / "vpn.log"
    log.touch()
    ends = [subprocess.Popen(f"{both} {end}".split()) for end in (server, client)]
    try:
        wait_for("three renegotiations", lambda: log.read_text().count("authentication succeeded") > 3)
        output = log.read_text()
        assert "failed" not in output and output.count("Initialization Sequence Completed") == 1, "the tunnel did not stay up"
        nodes.tessera("policy", "delete", "tunnel")
        wait_for("the code to count as used", lambda: "verification failed" in log.read_text())
    except AssertionError as error:
        # CI shows only the end of the output, so put the cause last.
        tails = [file.read_text()[-3000:] for file in (host.root / "client.log", log)]
        error.add_note("\n".join([*tails, f"OpenVPN: {error}"]))
        raise
    for end in ends:
        end.kill()
