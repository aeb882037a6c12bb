"""The data set's tokens, in every state. `records.py` adds those that need a simulated device."""

from typing import Any

from harness import otp
from harness.client import Client
from released.servers import RADIUS, RADIUS_SECRET, WEB

# The seeds of RFC 4226, and of RFC 6238 for the longer hashes.
SEED = "3132333435363738393031323334353637383930"
SEED_32 = SEED + "313233343536373839303132"
SEED_64 = (SEED * 4)[:128]
MOTP_SEED = "0123456789abcdef"
DPW_SEED = "12341234123412341234123412341234"
OCRA, OCRA_COUNTER = "OCRA-1:HOTP-SHA256-8:QN08", "OCRA-1:HOTP-SHA256-8:C-QN08"
# LinOTP's test vectors for a Yubikey: its key, its public id, and OTPs in order.
YUBIKEY_SEED, YUBIKEY_ID = "9163508031b20d2fbb1868954e041729", "ecebeeejedecebeg"
YUBIKEY = ["fcniufvgvjturjgvinhebbbertjnihit", "tbkfkdhnfjbjnkcbtbcckklhvgkljifu"]
YUBICO_ID = "vvincredible"
REMOTE = f"http://otp:geheim@127.0.0.1:{WEB}"

# The PINs of these tokens remain under the first cluster key after it is rotated.
UNDER_FIRST_KEY = [
    {"type": "hmac", "serial": "HOTP", "otpkey": SEED, "pin": "1234", "user": "alice", "description": "Äpfel & „Birnen“"},
    {"type": "hmac", "serial": "HOTP-512", "otpkey": SEED_64, "otplen": 8, "hashlib": "sha512", "pin": "päß", "user": "jörg"},
    {"type": "totp", "serial": "TOTP", "otpkey": SEED, "timeStep": 30, "pin": "2345", "user": "bob"},
    {"type": "totp", "serial": "TOTP-256", "otpkey": SEED_32, "otplen": 8, "timeStep": 60, "hashlib": "sha256", "pin": "3456"},
    {"type": "hmac", "serial": "PIN-KEPT", "otpkey": SEED, "pin": "6789", "encryptpin": "True"},
]
UNDER_SECOND_KEY = [
    {"type": "motp", "serial": "MOTP", "otpkey": MOTP_SEED, "otppin": "6666", "pin": "m"},
    {"type": "pw", "serial": "PW", "otpkey": "richtig pferd", "pin": "w"},
    {"type": "pw", "serial": "PW-ONCE", "otpkey": "einmal", "pin": "w", "onetime": "1"},
    {"type": "spass", "serial": "SPASS", "pin": "battery staple"},
    {"type": "dpw", "serial": "DPW", "otpkey": DPW_SEED, "pin": "d"},
    {"type": "yubikey", "serial": "UBAM01382015_1", "otpkey": YUBIKEY_SEED, "public_uid": YUBIKEY_ID, "pin": "y"},
    {"type": "yubico", "serial": "YUBICO", "yubico.tokenid": YUBICO_ID, "pin": "c"},
    {"type": "ocra2", "serial": "OCRA", "otpkey": SEED_32, "ocrasuite": OCRA, "pin": "o"},
    {"type": "ocra2", "serial": "OCRA-COUNTER", "otpkey": SEED_32, "ocrasuite": OCRA_COUNTER, "pin": "o"},
    {"type": "sms", "serial": "SMS", "phone": "+49 170 111", "pin": "s"},
    {"type": "sms", "serial": "TRANSIT", "phone": "+49 170 333", "pin": "s"},
    {"type": "email", "serial": "EMAIL", "email_address": "alice@example.com", "pin": "e"},
    {"type": "voice", "serial": "VOICE", "phone": "+49 170 222", "pin": "v"},
    {
        "type": "remote",
        "serial": "REMOTE",
        "remote.server": REMOTE,
        "remote.serial": "THERE",
        "remote.local_checkpin": 1,
        "pin": "r",
    },
    {"type": "radius", "serial": "RADIUS", "radius.server": f"127.0.0.1:{RADIUS}", "radius.user": "alice"}
    | {"radius.secret": RADIUS_SECRET.decode(), "radius.local_checkpin": 0, "pin": ""},
    {"type": "forward", "serial": "FORWARD", "forward.serial": "HOTP", "pin": "f"},
    {"type": "totp", "serial": "DRIFT", "otpkey": SEED, "pin": "t", "timeShift": 120},
    {"type": "hmac", "serial": "DISABLED", "otpkey": SEED, "enable": "False"},
    {"type": "hmac", "serial": "ROLLOUT", "otpkey": SEED, "scope": '{"path": ["userservice"]}'},
    {"type": "hmac", "serial": "LOCKED", "otpkey": SEED},
    {"type": "hmac", "serial": "LIMITED", "otpkey": SEED},
    {"type": "hmac", "serial": "EXPIRED", "otpkey": SEED},
    {"type": "hmac", "serial": "RESYNCED", "otpkey": SEED},
    {"type": "hmac", "serial": "HALF-RESYNCED", "otpkey": SEED},
    # With the seed of `HOTP`, both would count as one lost device.
    {"type": "hmac", "serial": "LOST", "otpkey": SEED_32, "user": "alice"},
    # The realms `branch` and `staff` share a resolver.
    {"type": "hmac", "serial": "SHARED", "otpkey": SEED, "user": "frieda", "realm": "staff"},
]


def enroll(admin: Client, tokens: list[dict[str, Any]]) -> None:
    for token in tokens:
        admin.post("/admin/init", **token)


def change(admin: Client) -> None:
    """Puts tokens into the states they are named after."""
    admin.post("/admin/set", serial="LOCKED", MaxFailCount=3)
    admin.post("/admin/set", serial="LIMITED", countAuthMax=5, countAuthSuccessMax=3, SyncWindow=500, CounterWindow=20)
    admin.post("/admin/set", serial="EXPIRED", validityPeriodStart="01/01/20 00:00", validityPeriodEnd="01/01/21 00:00")
    admin.post("/admin/tokenrealm", serial="DISABLED", realms="office,staff")
    admin.post("/admin/losttoken", serial="LOST")
    admin.post("/admin/resync", serial="RESYNCED", otp1=otp.hotp(SEED, 50), otp2=otp.hotp(SEED, 51))


def challenge(admin: Client, serial: str, question: str) -> str:
    """Issues a challenge and returns its transaction ID."""
    admin.accepted(serial=serial, data=question, **{"pass": "o"})
    return admin.detail["transactionid"]
