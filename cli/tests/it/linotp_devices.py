"""Migrates paired phones and security keys from a database in LinOTP's format, and logs in with each on every node.

Usage: linotp_devices.py PASSWORD URL...
"""

import base64
import contextlib
import json
import sqlite3
import sys
import tempfile
from pathlib import Path
from types import SimpleNamespace

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from nacl.bindings import crypto_scalarmult_base
from nacl.signing import SigningKey

from harness.cluster import Cluster
from phones import ANSWERS, PIN, Pairing, PushPhone, RotatingClient, read_qr_challenge, sha, start_push_service, text_of

KEY_FILE = bytes(range(96))
SERVER_KEY, PUSH_KEY, QR_SECRET = SigningKey(sha(b"server")), SigningKey(sha(b"push")), sha(b"qr")
SERVER = SimpleNamespace(server=bytes(SERVER_KEY.verify_key), partition=0)
SECURITY_KEY, CREDENTIAL_ID = ec.derive_private_key(4711, ec.SECP256R1()), text_of(sha(b"credential"))
RP_ID, ORIGIN = "example.com", "https://login.example.com"
LAST_COUNTER = 41


class MigratedPushPhone(PushPhone):
    def __init__(self, cluster: RotatingClient) -> None:
        self.cluster, self.pairing, self.key = cluster, SERVER, PUSH_KEY


def base64_text(data: bytes) -> str:
    return base64.b64encode(data).decode()


def encrypt(text: str, slot: int) -> str:
    """LinOTP encrypts the hex of a value, with PKCS#7 padding."""
    plain, iv = text.encode().hex().encode(), bytes(16)
    padding = 16 - len(plain) % 16
    cipher = Cipher(algorithms.AES(KEY_FILE[32 * slot :][:32]), modes.CBC(iv)).encryptor()
    return f"{iv.hex()}:{cipher.update(plain + bytes([padding]) * padding).hex()}"


def tokens() -> list[tuple[str, str, dict[str, object]]]:
    point = SECURITY_KEY.public_key().public_bytes(Encoding.X962, PublicFormat.UncompressedPoint)
    cose_key = bytes.fromhex(f"a5010203262001215820{point[1:33].hex()}225820{point[33:].hex()}")
    credential = {"credential_id": CREDENTIAL_ID, "public_key": text_of(cose_key), "rp_id": RP_ID, "transports": None}
    qr_key, push_key = base64_text(crypto_scalarmult_base(QR_SECRET)), base64_text(bytes(PUSH_KEY.verify_key))
    return [
        ("QR1", "qr", {"state": "pairing_complete", "partition": 0, "user_token_id": 77, "user_public_key": qr_key}),
        ("QR2", "qr", {"state": "pairing_url_sent", "partition": 0}),
        ("PU1", "push", {"state": "active", "user_token_id": 9, "user_dsa_public_key": push_key, "gda": "DEADBEEF"}),
        (
            "U2F1",
            "u2f",
            {"appId": ORIGIN, "keyHandle": CREDENTIAL_ID + "=", "publicKey": text_of(point) + "=", "counter": LAST_COUNTER},
        ),
        ("FIDO1", "fido2", {"fido2_credential": json.dumps(credential), "counter": LAST_COUNTER}),
    ]


def write_installation(directory: Path) -> Path:
    config, key_file, database_file = (directory / name for name in ("linotp.cfg", "encKey", "linotp.sqlite"))
    key_file.write_bytes(KEY_FILE)
    config.write_text(f'DATABASE_URI = "sqlite:///{database_file}"\nSECRET_FILE = "{key_file}"\n')
    with contextlib.closing(sqlite3.connect(database_file)) as database, database:
        database.executescript("""
            CREATE TABLE Config (Key, Value, Type);
            INSERT INTO Config VALUES ('linotp.sql_data_model_version', '4.0.0.0', 'text');
            CREATE TABLE Realm (id, name);
            CREATE TABLE TokenRealm (token_id, realm_id);
            CREATE TABLE Token (LinOtpTokenId INTEGER PRIMARY KEY, LinOtpTokenSerialnumber, LinOtpTokenType,
                LinOtpTokenInfo, LinOtpPinHash, LinOtpIsactive, LinOtpOtpLen, LinOtpKeyEnc, LinOtpKeyIV);
        """)
        for name, key in (("SecretKey", bytes(SERVER_KEY) + SERVER.server), ("PublicKey", SERVER.server)):
            setting = (f"linotp.{name}.Partition.0", encrypt(base64_text(key), 1))
            database.execute("INSERT INTO Config VALUES (?, ?, 'encrypted_data')", setting)
        pin = "@@" + encrypt(PIN, 0).encode().hex()
        rows = [(serial, token_type, json.dumps(info), pin) for serial, token_type, info in tokens()]
        database.executemany("INSERT INTO Token VALUES (NULL, ?, ?, ?, ?, 1, 8, '', '')", rows)
    return config


def log_in_with_key(cluster: RotatingClient, serial: str, relying_party: str, counter: int) -> bool:
    detail = cluster.ask("/validate/check_s", {"serial": serial, "pass": PIN})["detail"]
    client = json.dumps({"type": "webauthn.get", "challenge": detail["signrequest"]["challenge"], "origin": ORIGIN}).encode()
    data = sha(relying_party.encode()) + b"\x01" + counter.to_bytes(4)
    signature = SECURITY_KEY.sign(data + sha(client), ec.ECDSA(hashes.SHA256()))
    # LinOTP uses the login as the user handle.
    fields = {"clientDataJSON": client, "authenticatorData": data, "signature": signature, "userHandle": b"alice"}
    assertion = {"id": CREDENTIAL_ID, "response": {name: text_of(value) for name, value in fields.items()}}
    return cluster.answer(serial, detail["transactionid"], json.dumps(assertion)) is True


def main(password: str, *urls: str) -> None:
    with tempfile.TemporaryDirectory() as directory:
        nodes = Cluster(Path(directory), urls=urls[:1], password=password)
        nodes.tessera("migrate", "run", f"--from={write_installation(Path(directory))}", "--accept=all", cwd=directory)
        assert "passkey-origins" in Path(directory, "migration-report.csv").read_text()
    cluster = RotatingClient(password, urls)
    cluster.policy(
        "phones", "authentication", ", ".join(f"{app}token_challenge_callback_url={ANSWERS}" for app in ("qr", "push"))
    )
    start_push_service(cluster)
    assert not log_in_with_key(cluster, "FIDO1", RP_ID, LAST_COUNTER + 1), "a passkey works at an unlisted origin"
    cluster.policy("origins", "enrollment", f"fido2_origins={ORIGIN}")
    phone, keys = MigratedPushPhone(cluster), {"U2F1": ORIGIN, "FIDO1": RP_ID}
    for serial, relying_party in keys.items():
        assert not log_in_with_key(cluster, serial, relying_party, LAST_COUNTER), f"{serial} accepted a clone"
        cluster.manage("/admin/enable", {"serial": serial})
    for counter, url in enumerate(urls, LAST_COUNTER + 1):
        cluster.urls = [url]
        transaction, challenge = cluster.challenge("QR1")
        assert cluster.answer("QR1", transaction, read_qr_challenge(challenge, QR_SECRET, SERVER.server)[2])
        cluster.challenge("PU1")
        transaction, _, signed = phone.asked()
        assert phone.decide(transaction, signed, "ACCEPT") and cluster.answer("PU1", transaction, "")
        for serial, relying_party in keys.items():
            assert log_in_with_key(cluster, serial, relying_party, counter), serial
    response = Pairing.answer(SERVER, b"\2\1\0\0\0" + crypto_scalarmult_base(QR_SECRET) + b"QR2\0alice\0")
    assert not cluster.ask("/validate/pair", {"pairing_response": response})["result"]["status"], "an old QR code still pairs"


if __name__ == "__main__":
    main(*sys.argv[1:])
