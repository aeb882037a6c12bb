"""Simulates phones against a cluster: LinOTP's app for QR and push tokens, and the privacyIDEA Authenticator.

Usage: phones.py qr|push|privacyidea PASSWORD URL...   with the password of `admin` and the address of each node

It shares no code with the server: the curves are those of libsodium (PyNaCl), the rest is OpenSSL's (cryptography). Every
request goes to the next node.
"""

import base64
import hashlib
import hmac
import http.server
import json
import os
import queue
import struct
import sys
import threading
import time
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding, rsa
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.cmac import CMAC
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat, load_der_public_key
from nacl.bindings import (
    crypto_scalarmult,
    crypto_scalarmult_base,
    crypto_sign_ed25519_pk_to_curve25519,
    crypto_sign_ed25519_sk_to_curve25519,
)
from nacl.signing import SigningKey, VerifyKey

from harness.client import Client
from harness.cluster import ADMIN
from harness.wait import simulate_latency

PIN = "1234"
PAIRING = "https://otp.example.com/validate/pair"
POLLING = "https://otp.example.com/ttype/push"
ANSWERS = "https://otp.example.com/answers"


def text_of(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def bytes_of(text):
    return base64.urlsafe_b64decode(text + "=" * (-len(text) % 4))


class RotatingClient:
    """A client that rotates requests across the nodes."""

    def __init__(self, password, urls):
        self.urls = urls
        self.turn = 0
        self.session = Client(urls[0], ADMIN, password).cookies

    def ask(self, path, fields="", headers=None, url=None, cookies=()):
        self.turn += 1
        client = Client(url or self.urls[self.turn % len(self.urls)])
        client.cookies.update(cookies)
        status, body = client.send("POST" if fields else "GET", path, fields, headers)
        assert status == 200, (path, status, body)
        return json.loads(body)

    def manage(self, path, fields):
        reply = self.ask(path, fields, cookies=self.session)
        assert reply["result"]["status"], (path, reply)
        return reply

    def policy(self, name, scope, action):
        fields = {"name": name, "scope": scope, "action": action, "realm": "*", "user": "*", "client": "*", "active": "True"}
        self.manage("/system/setPolicy", fields)

    def enroll(self, token_type, serial):
        return self.manage("/admin/init", {"type": token_type, "serial": serial, "pin": PIN})["detail"]["pairing_url"]

    def challenge(self, serial, **more):
        reply = self.ask("/validate/check_s", {"serial": serial, "pass": PIN, **more})
        assert reply["result"]["value"] is False and "detail" in reply, reply
        return reply["detail"]["transactionid"], reply["detail"]["message"]

    def answer(self, serial, transaction, text):
        return self.ask("/validate/check_s", {"serial": serial, "pass": text, "transactionid": transaction})["result"]["value"]

    def status(self, transaction):
        reply = self.ask("/validate/check_status", {"transactionid": transaction, "pass": PIN})
        return reply["detail"]["transactions"][transaction]


def xor(*parts):
    return bytes(byte[0] ^ byte[1] ^ byte[2] for byte in zip(*parts, strict=True))


class Eax:
    """AES-128 in EAX mode, implemented from the original paper."""

    def __init__(self, key, nonce, header):
        self.key = key
        self.nonce = self.mac(0, nonce)
        self.header = self.mac(1, header)

    def mac(self, number, data):
        mac = CMAC(algorithms.AES(self.key))
        mac.update(bytes(15) + bytes([number]) + data)
        return mac.finalize()

    def stream(self, data):
        return Cipher(algorithms.AES(self.key), modes.CTR(self.nonce)).encryptor().update(data)

    def seal(self, data):
        sealed = self.stream(data)
        return sealed + xor(self.nonce, self.header, self.mac(2, sealed))

    def open(self, data):
        sealed, tag = data[:-16], data[-16:]
        assert tag == xor(self.nonce, self.header, self.mac(2, sealed)), "the message was changed"
        return self.stream(sealed)


def sha(data):
    return hashlib.sha256(data).digest()


class Pairing:
    """The pairing data in a new token's QR code."""

    def __init__(self, url, kind, callback=PAIRING):
        data = bytes_of(url.removeprefix("lseqr://pair/"))
        version, token_type, flags, self.partition = struct.unpack("<BBII", data[:10])
        assert (version, token_type, flags & 7) == (2, kind, 7), (version, token_type, flags)
        self.server = data[10:42]
        self.serial, self.callback = data[42:].split(b"\0")[:2]
        assert self.callback.decode() == callback

    def answer(self, inner):
        secret = os.urandom(32)
        shared = sha(crypto_scalarmult(secret, crypto_sign_ed25519_pk_to_curve25519(self.server)))
        head = struct.pack("<BI", 1, self.partition)
        sealed = Eax(shared[:16], shared[16:], head).seal(inner)
        return text_of(head + crypto_scalarmult_base(secret) + sealed)


def read_qr_challenge(url, secret, server_key, token_id=77):
    """Returns the message, the signature and the code for offline use."""
    raw = bytes_of(url.removeprefix("lseqr://chal/"))
    assert struct.unpack("<BI", raw[:5]) == (1, token_id)
    first = sha(crypto_scalarmult(secret, raw[5:37]))
    second = sha(first)
    plain = Eax(first[:16], second[16:], raw[:5]).open(raw[37:])
    flags, texts = plain[1], plain[10:]
    if flags & 8:
        # The phone authenticates the server with the agreed key.
        shared = crypto_scalarmult(secret, crypto_sign_ed25519_pk_to_curve25519(server_key))
        signed = second[16:] + plain[:10] + texts[32:]
        assert texts[:32] == hmac.digest(shared, signed, "sha256"), "not this server"
        texts = texts[32:]
    answer = hmac.digest(second[:16], second[16:] + plain, "sha256")
    offset = answer[31] & 15
    number = struct.unpack(">I", answer[offset : offset + 4])[0] & 0x7FFFFFFF
    return texts.split(b"\0")[0].decode(), text_of(answer), f"{number % 10**8:08}"


def check_qr(cluster):
    """Tests a QR token."""
    pairing = Pairing(cluster.enroll("qr", "QR1"), 2)
    secret = os.urandom(32)
    inner = struct.pack("<BI", 2, 77) + crypto_scalarmult_base(secret) + pairing.serial + b"\0alice\0"
    reply = cluster.ask("/validate/pair", {"pairing_response": pairing.answer(inner)})
    assert reply["result"] == {"status": True, "value": False}, reply

    transaction, url = cluster.challenge("QR1")
    message, signature, _ = read_qr_challenge(url, secret, pairing.server)
    assert message == "QR1", message
    # Online: the phone sends the response itself.
    reply = cluster.ask("/validate/check_t", {"transactionid": transaction, "pass": signature})
    assert reply["result"]["value"] == {"value": True, "failcount": 0}, reply
    assert cluster.status(transaction)["valid_tan"]
    # Offline: the user types the code that the phone shows.
    transaction, url = cluster.challenge("QR1", data="Transfer 10 EUR")
    message, _, code = read_qr_challenge(url, secret, pairing.server)
    assert message == "Transfer 10 EUR", message
    assert not cluster.answer("QR1", transaction, f"{(int(code) + 1) % 10**8:08}")
    assert cluster.answer("QR1", transaction, code)
    assert not cluster.answer("QR1", transaction, code), "once"


class PushService(http.server.BaseHTTPRequestHandler):
    """A mock push notification service for LinOTP's app. The path selects the account.

    We know of no published error replies or quota, so the statuses are those of RFC 9110 and RFC 6585.
    """

    ACCOUNTS = {"/": 200, "/unpaid": 402, "/barred": 403, "/throttled": 429, "/no-phones": 404}
    arrived = queue.Queue()
    statuses = []

    def status_for(self, body):
        if self.headers["Content-Type"] != "application/json":
            return 415
        try:
            challenge = json.loads(body)["challenge"]
            if not all(challenge[name] for name in ("transactionId", "gda", "challenge")):
                return 400
        except (ValueError, KeyError, TypeError):
            return 400
        return self.ACCOUNTS.get(self.path, 401) if challenge["gda"] == "DEADBEEF" else 404

    def do_POST(self):  # noqa: N802
        simulate_latency()
        body = self.rfile.read(int(self.headers["Content-Length"]))
        status = self.status_for(body)
        self.statuses.append(status)
        if status == 200:
            self.arrived.put(json.loads(body))
        self.send_response(status)
        if status == 429:
            self.send_header("Retry-After", "3600")
        self.end_headers()
        self.wfile.write(http.HTTPStatus(status).phrase.encode())

    def log_message(self, *_):
        pass


def read_push_challenge(url, key, server_key, token_id=9):
    """Returns the server's verified signature and the decrypted challenge."""
    raw = bytes_of(url.removeprefix("lseqr://push/"))
    body, signature = raw[:-64], raw[-64:]
    VerifyKey(server_key).verify(body, signature)
    assert struct.unpack("<BI", body[:5]) == (2, token_id)
    secret = crypto_sign_ed25519_sk_to_curve25519(bytes(key) + bytes(key.verify_key))
    shared = sha(crypto_scalarmult(secret, body[5:37]))
    return signature, Cipher(algorithms.AES(shared[:16]), modes.CTR(shared[16:])).decryptor().update(body[37:])


class PushPhone:
    """A phone with LinOTP's app."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.pairing = Pairing(cluster.enroll("push", "PU1"), 4)
        self.key = SigningKey.generate()
        inner = struct.pack("<BI", 4, 9) + bytes(self.key.verify_key) + self.pairing.serial + b"\0\0DEADBEEF\0"
        response = self.pairing.answer(inner + self.key.sign(inner).signature)
        reply = cluster.ask("/validate/pair", {"pairing_response": response})
        assert reply["result"]["status"], reply

    def asked(self):
        """Returns the next challenge's transaction ID, its message, and the data to sign."""
        sent = PushService.arrived.get(timeout=120)["challenge"]
        assert sent["gda"] == "DEADBEEF", sent
        signature, plain = read_push_challenge(sent["challenge"], self.key, self.pairing.server)
        assert abs(struct.unpack("<Q", plain[9:17])[0] - time.time()) < 60
        return sent["transactionId"], plain[17:].split(b"\0")[0].decode(), signature + plain

    def decide(self, transaction, signed, word, url=None):
        path = {"ACCEPT": "/validate/accept_transaction", "DENY": "/validate/reject_transaction"}[word]
        signature = text_of(self.key.sign(b"\x02" + word.encode() + b"\0" + signed).signature)
        fields = {"transactionid": transaction, "signature": signature}
        return self.cluster.ask(path, fields, url=url)["result"]["value"]


def start_push_service(cluster):
    service = http.server.ThreadingHTTPServer(("127.0.0.1", 0), PushService)
    threading.Thread(target=service.serve_forever, daemon=True).start()
    set_push_provider(cluster, service, "vendor", "/")
    return service


def set_push_provider(cluster, service, name, account):
    config = json.dumps({"push_url": f"http://127.0.0.1:{service.server_port}{account}"})
    provider = {"type": "push", "name": name, "class": "DefaultPushProvider", "timeout": "60", "config": config}
    cluster.manage("/system/setProvider", provider)


def check_push_failover(cluster, service, phone):
    """Each error selects the next provider. That includes 404, which may also mean a wrong URL."""
    failing = ["unknown", "unpaid", "barred", "throttled", "no-phones"]
    for name in failing:
        set_push_provider(cluster, service, name, f"/{name}")
    cluster.policy("providers", "authentication", f"push_provider={' '.join(failing)} vendor")
    PushService.statuses.clear()
    transaction, _ = cluster.challenge("PU1", data="failover")
    assert phone.decide(transaction, phone.asked()[2], "ACCEPT")
    assert cluster.answer("PU1", transaction, "")
    assert PushService.statuses == [401, 402, 403, 429, 404, 200], PushService.statuses
    cluster.policy("providers", "authentication", "push_provider=vendor")


def check_push(cluster):
    """Tests a push token with LinOTP's app."""
    service = start_push_service(cluster)
    phone = PushPhone(cluster)
    transaction, message = cluster.challenge("PU1")
    assert message == "Please confirm on your phone", message
    asked, shown, signed = phone.asked()
    assert (asked, shown) == (transaction, "PU1"), (asked, shown)
    assert phone.decide(transaction, signed, "ACCEPT")

    check_push_failover(cluster, service, phone)

    # An approval sent to all nodes at once closes the challenge once and allows one login.
    transaction, _ = cluster.challenge("PU1", data="Is it you?")
    _, shown, signed = phone.asked()
    assert shown == "Is it you?", shown
    with ThreadPoolExecutor() as pool:
        taken = list(pool.map(lambda url: phone.decide(transaction, signed, "ACCEPT", url), cluster.urls * 2))
        assert taken.count(True) == 1, taken
        gone_on = list(pool.map(lambda _: cluster.answer("PU1", transaction, ""), range(6)))
        assert gone_on.count(True) == 1, gone_on

    # A retried request does not send a second notification.
    fields, key = {"serial": "PU1", "pass": PIN, "data": "No"}, {"Idempotency-Key": "declined"}
    (transaction,) = {cluster.ask("/validate/check_s", fields, headers=key)["detail"]["transactionid"] for _ in range(2)}
    _, _, signed = phone.asked()
    assert phone.decide(transaction, signed, "DENY")
    status = cluster.status(transaction)
    assert status["reject"] and not status["valid_tan"], status
    assert not cluster.answer("PU1", transaction, "")
    assert PushService.arrived.empty()
    check_waiting(cluster, phone)
    service.shutdown()


def check_waiting(cluster, phone):
    """For clients that cannot poll, the request blocks until the phone responds."""
    cluster.policy("wait", "authentication", "push_wait=30")
    with ThreadPoolExecutor() as pool:
        for url, word in zip(cluster.urls, ("ACCEPT", "DENY", "ACCEPT"), strict=True):
            fields = {"serial": "PU1", "pass": PIN, "data": url}
            login = pool.submit(cluster.ask, "/validate/check_s", fields, url=url)
            transaction, _, signed = phone.asked()
            assert not login.done()
            assert phone.decide(transaction, signed, word)
            assert login.result()["result"]["value"] is (word == "ACCEPT"), word
        fields, key = {"serial": "PU1", "pass": PIN, "data": "repeated"}, {"Idempotency-Key": "one-login"}
        logins = [pool.submit(cluster.ask, "/validate/check_s", fields, url=url, headers=key) for url in cluster.urls]
        transaction, _, signed = phone.asked()
        assert phone.decide(transaction, signed, "ACCEPT")
        assert [login.result()["result"]["value"] for login in logins] == [True] * 3
        assert not cluster.answer("PU1", transaction, "")
    cluster.manage("/system/delPolicy", {"name": "wait"})


def check_privacyidea_push(cluster):
    """Tests a push token with the privacyIDEA Authenticator, which polls the server."""
    cluster.policy("app", "enrollment", "push_app=privacyidea")
    cluster.policy("phones", "authentication", f"pushtoken_pairing_callback_url={POLLING}")
    cluster.policy("tap", "authentication", "push_confirmation=presence")
    uri = urllib.parse.urlsplit(cluster.enroll("push", "PI1"))
    sent = dict(urllib.parse.parse_qsl(uri.query))
    assert (uri.scheme, uri.netloc, sent["url"], sent["v"], sent["poll_only"]) == ("otpauth", "pipush", POLLING, "1", "True")
    key = rsa.generate_private_key(public_exponent=65537, key_size=2048)
    public = key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)

    def sign(text):
        return base64.b32encode(key.sign(text.encode(), padding.PKCS1v15(), hashes.SHA256())).decode()

    fields = {
        "serial": "PI1",
        "enrollment_credential": sent["enrollment_credential"],
        "fbtoken": "no_firebase_token",
        "pubkey": base64.b64encode(public).decode(),
    }
    paired = cluster.ask("/ttype/push", fields)
    assert paired["result"]["value"] is True, paired
    assert cluster.ask("/ttype/push", fields)["detail"] == paired["detail"], "the phone may repeat its request"
    server = load_der_public_key(base64.b64decode(paired["detail"]["public_key"]))

    def open_requests():
        now = time.time()
        stamp = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(now)) + f".{int(now % 1 * 1e6):06}Z"
        query = urllib.parse.urlencode({"serial": "PI1", "timestamp": stamp, "signature": sign(f"PI1|{stamp}")})
        listed = cluster.ask(f"/ttype/push?{query}")["result"]["value"]
        for one in listed:
            names = ["nonce", "url", "serial", "question", "title", "sslverify", "require_presence"]
            signed = "|".join(one[name] for name in names if name in one)
            verify = {"padding": padding.PKCS1v15(), "algorithm": hashes.SHA256()}
            server.verify(base64.b32decode(one["signature"]), signed.encode(), **verify)
        return listed

    def decide(nonce, *more, **fields):
        signature = sign("|".join([nonce, "PI1", *more]))
        reply = cluster.ask("/ttype/push", {"nonce": nonce, "serial": "PI1", "signature": signature, **fields})
        return reply["result"]["value"], reply.get("detail")

    transaction, message = cluster.challenge("PI1", calling_station_id="203.0.113.66")
    (request,) = open_requests()
    assert request["question"].endswith("(203.0.113.66 via 127.0.0.1)"), request
    other = next(letter for letter in request["require_presence"].split(",") if letter != message[-1])
    assert decide(request["nonce"], other, presence_answer=other)[0] is False
    assert open_requests() == [] and cluster.status(transaction)["reject"]

    transaction, message = cluster.challenge("PI1")
    button = message[-1]
    (request,) = open_requests()
    assert decide(request["nonce"], button, presence_answer=button)[0] is True
    assert decide(request["nonce"], button, presence_answer=button)[0] is True, "the connection may have broken"
    assert open_requests() == []
    assert cluster.status(transaction)["accept"]
    assert cluster.answer("PI1", transaction, "") and not cluster.answer("PI1", transaction, "")

    transaction, _ = cluster.challenge("PI1", data="second")
    (request,) = open_requests()
    word = decide(request["nonce"], "decline", "unknown_trigger", decline="1", decline_reason="unknown_trigger")
    assert word[0] is True, word
    assert cluster.status(transaction)["reject"]

    cluster.policy("tap", "authentication", "push_confirmation=code")
    transaction, _ = cluster.challenge("PI1", data="third")
    code = decide(open_requests()[0]["nonce"])[1]["display_code"]
    assert cluster.answer("PI1", transaction, code)


def main(case, password, *urls):
    cluster = RotatingClient(password, urls)
    actions = {
        "qrtoken_pairing_callback_url": PAIRING,
        "qrtoken_challenge_callback_url": ANSWERS,
        "pushtoken_pairing_callback_url": PAIRING,
        "pushtoken_challenge_callback_url": ANSWERS,
    }
    cluster.policy("phones", "authentication", ", ".join(f"{name}={url}" for name, url in actions.items()))
    {"qr": check_qr, "push": check_push, "privacyidea": check_privacyidea_push}[case](cluster)


if __name__ == "__main__":
    main(*sys.argv[1:])
