"""A security key and the privacyIDEA Authenticator."""

import base64
import datetime
import hashlib
import json
import urllib.parse

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from real_server import send

RP_ID = "example.com"
WEB_ORIGIN = "https://login.example.com"


def base64url(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def undecoded(challenge):
    """Returns the challenge as signed for a passkey: the plug-ins pass it to the authenticator without decoding it."""
    return base64url(challenge.encode())


def cbor_bytes(data):
    return bytes([0x58, len(data)]) + data


class SecurityKey:
    def __init__(self, name):
        self.id, self.counter = hashlib.sha256(name.encode()).digest()[:16], 0
        self.key = ec.derive_private_key(int.from_bytes(self.id), ec.SECP256R1())

    def sign(self, operation, challenge, origin, credential=b""):
        self.counter += 1
        client = json.dumps({"type": operation, "challenge": challenge, "origin": origin, "crossOrigin": False}).encode()
        flags = b"\x45" if credential else b"\x05"
        data = hashlib.sha256(RP_ID.encode()).digest() + flags + self.counter.to_bytes(4) + credential
        return client, data, self.key.sign(data + hashlib.sha256(client).digest(), ec.ECDSA(hashes.SHA256()))

    def create(self, challenge, origin):
        point = self.key.public_key().public_numbers()
        public_key = bytes.fromhex(f"a5010203262001215820{point.x:064x}225820{point.y:064x}")
        client, data, signature = self.sign("webauthn.create", challenge, origin, bytes(17) + b"\x10" + self.id + public_key)
        if "://" in origin:
            attestation = b"\xa3cfmtdnonegattStmt\xa0hauthData" + cbor_bytes(data)
        else:
            # The Windows plug-in builds the object itself, as a map of indefinite length.
            statement = b"\xa2calg\x26csig" + cbor_bytes(signature)
            attestation = b"\xbfcfmtfpackedhauthData" + cbor_bytes(data) + b"gattStmt" + statement + b"\xff"
        return {
            "credential_id": base64url(self.id),
            "rawId": base64url(self.id),
            "clientDataJSON": base64.b64encode(client).decode(),
            "attestationObject": base64url(attestation),
            "authenticatorAttachment": "cross-platform",
        }

    def get(self, challenge, origin, legacy_names=False):
        names = ["credential_id", "clientDataJSON", "authenticatorData", "signature"]
        if legacy_names:
            names = ["credentialid", "clientdata", "authenticatordata", "signaturedata"]
        return dict(zip(names, map(base64url, [self.id, *self.sign("webauthn.get", challenge, origin)]), strict=True))


class Phone:
    def __init__(self, pairing_url):
        pairing = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(pairing_url).query))
        self.url, self.serial, self.answered = pairing["url"], pairing["serial"], set()
        self.key = rsa.generate_private_key(public_exponent=65537, key_size=2048)
        public = base64.b64encode(self.key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo))
        paired = self.post(enrollment_credential=pairing["enrollment_credential"], fbtoken="none", pubkey=public)
        assert paired["result"]["value"], paired
        self.server_key = paired["detail"]["public_key"]

    def post(self, **fields):
        return send(self.url, urllib.parse.urlencode({"serial": self.serial, **fields}))[1]

    def sign(self, *parts):
        return base64.b32encode(self.key.sign("|".join(parts).encode(), padding.PKCS1v15(), hashes.SHA256()))

    def prompt(self):
        now = datetime.datetime.now(datetime.UTC).isoformat()
        query = urllib.parse.urlencode({"serial": self.serial, "timestamp": now, "signature": self.sign(self.serial, now)})
        (prompt,) = (
            entry for entry in send(f"{self.url}?{query}")[1]["result"]["value"] if entry["nonce"] not in self.answered
        )
        return prompt

    def answer(self, **fields):
        nonce = self.prompt()["nonce"]
        self.answered.add(nonce)
        signed = ["decline"] if "decline" in fields else fields.values()
        return self.post(nonce=nonce, signature=self.sign(nonce, self.serial, *signed), **fields)
