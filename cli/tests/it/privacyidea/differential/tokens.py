"""Enrolls each token type that can be migrated, and simulates its device."""

import hashlib
import math
import re
import time

from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

from devices import WEB_ORIGIN, Phone, SecurityKey, undecoded
from harness.otp import hotp

MODHEX = str.maketrans("0123456789abcdef", "cbdefghijklnrtuv")


class Token:
    """`code(n)` is what the device shows at its nth use. `uses_max` limits the logins that are drawn for it."""

    uses_max, needs_challenge = math.inf, False

    def __init__(self, site, kind, owner, realm):
        self.site, self.chance, self.type, self.owner, self.realm = site, site.chance, kind, owner, realm
        # The old servers recognize a security key by the prefix that they give its serial.
        prefix = "WAN" if kind == "webauthn" else kind.upper()
        self.serial, self.seed, self.uses = f"{prefix}{len(site.tokens):04}", site.chance.randbytes(20), 0
        self.pin = site.chance.weighted({f"{owner.number:04}": 55, f"pin-{len(site.tokens)}": 30, "pïn 1": 5, "": 10})
        self.enroll()

    def init(self, **fields):
        owner = {"user": self.owner.login, "realm": self.realm}
        return self.site.admin("token/init", type=self.type, serial=self.serial, pin=self.pin, **owner, **fields).get("detail")

    def enroll(self):
        self.init()

    def code(self, number):
        return ""


class Hotp(Token):
    def enroll(self, **fields):
        self.digits, self.hash = (
            self.chance.weighted({6: 80, 8: 20}),
            self.chance.weighted({"sha1": 7, "sha256": 2, "sha512": 1}),
        )
        self.init(otpkey=self.seed.hex(), otplen=self.digits, hashlib=self.hash, **fields)

    def code(self, number):
        return hotp(self.seed.hex(), number, self.digits, self.hash)


class Totp(Hotp):
    """Each use is one step further ahead of the clock, but far enough inside the window that timing does not matter."""

    uses_max = 4

    def enroll(self):
        self.step = self.chance.weighted({30: 80, 60: 20})
        self.uses_max = 120 // self.step
        super().enroll(timeStep=self.step)

    def code(self, number):
        return super().code(int(time.time()) // self.step + number - 1)


class Motp(Token):
    uses_max = 4

    def enroll(self):
        self.init(otpkey=self.seed[:8].hex(), motppin="7391")

    def code(self, number):
        return hashlib.md5(f"{int(time.time()) // 10 + number}{self.seed[:8].hex()}7391".encode()).hexdigest()[:6]


class Sheet(Token):
    uses_max = 50

    def enroll(self):
        self.codes = self.init(otpkey=self.seed.hex())["otps"]

    def code(self, number):
        return self.codes[str(number)]


class Password(Token):
    def enroll(self):
        self.password = self.seed[:6].hex()
        self.password = self.init(otpkey=self.password, otplen=12).get("registrationcode", self.password)

    def code(self, number):
        return self.password


class Yubikey(Token):
    def enroll(self):
        self.init(otpkey=self.seed[:16].hex(), otplen=44)

    def code(self, number):
        block, crc = self.seed[14:] + (number + 1).to_bytes(2, "little") + bytes(6), 0xFFFF
        for byte in block:
            crc ^= byte
            for _ in range(8):
                crc = crc >> 1 ^ 0x8408 * (crc & 1)
        cipher = Cipher(algorithms.AES(self.seed[:16]), modes.ECB()).encryptor()
        return (self.seed[:6] + cipher.update(block + (crc ^ 0xFFFF).to_bytes(2, "little"))).hex().translate(MODHEX)


class Yubico(Token):
    def enroll(self):
        self.init(**{"yubico.tokenid": self.code(0)[:12]})

    def code(self, number):
        return self.site.services.issue(f"{self.seed[:6].hex()}{number:016x}{self.seed[12:].hex()}".translate(MODHEX))


class Remote(Token):
    def enroll(self):
        self.checks_pin = self.chance.percent(70)
        server = {"remote.server_id": "1", "remote.serial": "FAR1"}
        if self.type == "radius":
            server = {"radius.identifier": "legacy", "radius.user": "far"}
        self.init(**server, **{f"{self.type}.local_checkpin": self.checks_pin})

    def code(self, number):
        return self.site.services.issue(f"{number:02}{self.serial[-2:]}77")


class Message(Token):
    needs_challenge = True

    def enroll(self):
        name, listed, fixed = "email", self.owner.mail, f"{self.serial.lower()}@home.example"
        if self.type == "sms":
            name, listed, fixed = "phone", self.owner.phone, f"+49170555{self.serial[-4:]}"
        is_dynamic = self.chance.percent(50)
        self.address = (listed if is_dynamic else fixed).lstrip("+")
        self.init(otpkey=self.seed.hex(), **({f"dynamic_{name}": True} if is_dynamic else {name: fixed}))

    def code(self, number):
        found = re.search(r"\b\d{6,8}\b", self.site.services.inbox.get(self.address, ""))
        return found[0] if found else "000000"


class Push(Token):
    needs_challenge = True

    def enroll(self):
        self.phone = Phone(self.init(genkey=1)["pushurl"]["value"])


class WebAuthn(Token):
    needs_challenge = True

    def enroll(self):
        self.key, request = SecurityKey(self.serial), self.init()["webAuthnRegisterRequest"]
        created = self.key.create(request["nonce"], WEB_ORIGIN)
        fields = {"regdata": created["attestationObject"], "clientdata": created["clientDataJSON"]}
        self.init(transaction_id=request["transaction_id"], origin=WEB_ORIGIN, **fields)


class Passkey(Token):
    needs_challenge = True

    def enroll(self):
        self.key, offer = SecurityKey(self.serial), self.init()
        options = offer["passkey_registration"]
        self.handle, created = options["user"]["id"], self.key.create(undecoded(options["challenge"]), WEB_ORIGIN)
        self.init(transaction_id=offer["transaction_id"], origin=WEB_ORIGIN, **created)


# Each type's device, and its share of the tokens that a site has besides one of every type.
TYPES = {
    "hotp": (Hotp, 30),
    "totp": (Totp, 40),
    "sms": (Message, 15),
    "email": (Message, 8),
    "webauthn": (WebAuthn, 5),
    "yubikey": (Yubikey, 2),
    "motp": (Motp, 0),
    "paper": (Sheet, 0),
    "tan": (Sheet, 0),
    "pw": (Password, 0),
    "registration": (Password, 0),
    "spass": (Token, 0),
    "yubico": (Yubico, 0),
    "remote": (Remote, 0),
    "radius": (Remote, 0),
    "push": (Push, 0),
    "passkey": (Passkey, 0),
}
