"""Computes OTPs with the standard library only, so that no expected value comes from the program under test."""

import base64
import hashlib
import hmac
import itertools
import re
import struct
import time
from collections.abc import Iterator

# RFC 4226, appendix D.
SEED = b"12345678901234567890".hex()


def seed_in(text: str) -> str:
    """Returns the seed of the first `otpauth:` URL in the text."""
    secret = re.findall(r"secret=(\w+)", text)[0]
    return base64.b32decode(secret + "=" * (-len(secret) % 8)).hex()


def truncated(mac: bytes, digits: int) -> str:
    """The dynamic truncation of RFC 4226."""
    start = mac[-1] & 15
    number = struct.unpack(">I", mac[start : start + 4])[0] & 0x7FFFFFFF
    return str(number % 10**digits).zfill(digits)


def hotp(seed: str, counter: int, digits: int = 6, algorithm: str = "sha1") -> str:
    """RFC 4226, and with other hashes RFC 6238."""
    return truncated(hmac.digest(bytes.fromhex(seed), struct.pack(">Q", counter), algorithm), digits)


def hotps(seed: str) -> Iterator[str]:
    """The OTPs of a new HOTP token, in order."""
    return map(hotp, itertools.repeat(seed), itertools.count())


def totp(seed: str, at: float | None = None, ahead: int = 0, step: int = 30, digits: int = 6, algorithm: str = "sha1") -> str:
    """RFC 6238, on a device whose clock is `ahead` seconds fast."""
    now = time.time() if at is None else at
    return hotp(seed, int(now + ahead) // step, digits, algorithm)


def motp(seed: str, pin: str, at: float | None = None, ahead: int = 0) -> str:
    """Mobile-OTP: a new value every ten seconds."""
    now = time.time() if at is None else at
    return hashlib.md5(f"{int(now + ahead) // 10}{seed}{pin}".encode()).hexdigest()[:6]


def dpw(seed: str, at: float | None = None, digits: int = 6) -> str:
    """LinOTP's password of the day."""
    day = time.strftime("%d%m%y", time.gmtime(at))
    number = str(int(hashlib.md5((seed + day).encode()).hexdigest()[-digits:], 16))
    if len(number) >= digits:
        return number[-digits:]
    # LinOTP truncates short numbers before padding them.
    return number[-(digits - len(number)) :].zfill(digits)


def ocra(seed: str, suite: str, question: str, counter: int | None = None) -> str:
    """RFC 6287, for suites with a numeric challenge and an optional counter."""
    _, algorithm, digits = suite.split(":")[1].split("-")
    number = format(int(question), "x")
    message = suite.encode() + b"\0"
    if counter is not None:
        message += struct.pack(">Q", counter)
    message += bytes.fromhex(number + "0" * (len(number) % 2)).ljust(128, b"\0")
    return truncated(hmac.digest(bytes.fromhex(seed), message, algorithm.lower()), int(digits))


GENERATORS = {function.__name__: function for function in (hotp, totp, motp, dpw, ocra)}


def matches_hash(stored: str, password: str) -> bool:
    """Checks an offline code against its hash, as privacyIDEA's clients do."""
    _, kind, rounds, *parts = stored.split("$")
    salt, expected = (base64.b64decode(part.replace(".", "+") + "==") for part in parts)
    return kind == "pbkdf2-sha512" and hashlib.pbkdf2_hmac("sha512", password.encode(), salt, int(rounds)) == expected
