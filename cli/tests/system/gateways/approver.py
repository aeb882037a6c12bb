"""A phone with a passkey, and its push service. It reads notifications as RFC 8291 and RFC 8292 say a browser must."""

import itertools
import json
import os
import queue
import re
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from cryptography.hazmat.primitives.asymmetric import ec, utils
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from harness.wait import TIMEOUT
from it.phones import bytes_of, text_of
from released.clients import ORIGIN, Browser
from released.devices import RP_ID, Passkey

P256 = ec.SECP256R1()


def allow_passkeys(site):
    site.tessera("config", "set", "selfservice.url", ORIGIN)
    site.policy("passkeys", "enrollment", f"fido2_rp_id={RP_ID}")


def verify_sender(authorization, audience):
    signed, signature, key = re.fullmatch(r"vapid t=(.*)\.(.*), k=(.*)", authorization).groups()
    pair = utils.encode_dss_signature(*(int.from_bytes(bytes_of(signature)[at : at + 32]) for at in (0, 32)))
    ec.EllipticCurvePublicKey.from_encoded_point(P256, bytes_of(key)).verify(pair, signed.encode(), ec.ECDSA(SHA256()))
    header, claims = (json.loads(bytes_of(part)) for part in signed.split("."))
    assert (header["alg"], claims["aud"], claims["sub"]) == ("ES256", audience, ORIGIN)
    assert 0 < claims["exp"] - time.time() <= 86_400


class Approver:
    """Enrolls a passkey for the user, and subscribes to notifications. Call `allow_passkeys` first."""

    def __init__(self, site, user, password):
        self.key, self.auth, self.notifications = ec.generate_private_key(P256), os.urandom(16), queue.Queue()
        self.public = self.key.public_key().public_bytes(Encoding.X962, PublicFormat.UncompressedPoint)
        self.passkey, self.counters, self.ca = Passkey(f"passkey-{user}"), itertools.count(1), site.cluster.ca
        self.passkey.enroll(site.api, user=user, realm="office")
        self.host = self.start_service()
        site.tessera("config", "set", "web_push.hosts", self.host)
        subscription = {"endpoint": f"http://{self.host}/{user}", "p256dh": text_of(self.public), "auth": text_of(self.auth)}
        self.passkey.subscribe(
            Browser(site.cluster.url, ca=self.ca), f"{user}@office", password, next(self.counters), subscription
        )
        assert self.next_notification()["title"] == "Notifications work"

    def start_service(self):
        approver = self

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self):
                verify_sender(self.headers["Authorization"], f"http://{approver.host}")
                approver.notifications.put(approver.decrypt(self.rfile.read(int(self.headers["Content-Length"]))))
                self.send_response(201)
                self.end_headers()

        server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        return f"127.0.0.1:{server.server_port}"

    def decrypt(self, message):
        salt, sender, record = message[:16], message[21:86], message[86:]
        shared = self.key.exchange(ec.ECDH(), ec.EllipticCurvePublicKey.from_encoded_point(P256, sender))
        secret = HKDF(SHA256(), 32, self.auth, b"WebPush: info\0" + self.public + sender).derive(shared)
        key = HKDF(SHA256(), 16, salt, b"Content-Encoding: aes128gcm\0").derive(secret)
        nonce = HKDF(SHA256(), 12, salt, b"Content-Encoding: nonce\0").derive(secret)
        return json.loads(AESGCM(key).decrypt(nonce, record, None).removesuffix(b"\2"))

    def next_notification(self):
        return self.notifications.get(timeout=TIMEOUT)

    def approve(self, url, notification, **typed):
        """Taps the notification in a browser without a session, and confirms."""
        browser = Browser(url, ca=self.ca).visit(notification["path"])
        assert "Login approved" in self.passkey.sign_page(browser, next(self.counters), **typed).page
