"""Computes OTPs with the standard library only, so that no expected value comes from the program under test.

Run `python3 otp.py` to check against published test vectors.
"""

import hashlib
import hmac
import struct
import time


def truncated(mac: bytes, digits: int) -> str:
    """The dynamic truncation of RFC 4226."""
    start = mac[-1] & 15
    number = struct.unpack(">I", mac[start : start + 4])[0] & 0x7FFFFFFF
    return str(number % 10**digits).zfill(digits)


def hotp(seed: str, counter: int, digits: int = 6, algorithm: str = "sha1") -> str:
    """RFC 4226, and with other hashes RFC 6238."""
    return truncated(hmac.digest(bytes.fromhex(seed), struct.pack(">Q", counter), algorithm), digits)


def totp(seed: str, at: float | None = None, ahead: int = 0, step: int = 30, digits: int = 6, algorithm: str = "sha1") -> str:
    """RFC 6238, on a device whose clock is `ahead` seconds fast."""
    now = time.time() if at is None else at
    return hotp(seed, int(now + ahead) // step, digits, algorithm)


def motp(seed: str, pin: str, at: float | None = None) -> str:
    """Mobile-OTP: a new value every ten seconds."""
    now = time.time() if at is None else at
    return hashlib.md5(f"{int(now) // 10}{seed}{pin}".encode()).hexdigest()[:6]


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


def check_test_vectors() -> None:
    """RFC 4226 appendix D, RFC 6238 appendix B, RFC 6287 appendix C, and LinOTP's own tests for the others."""
    seed = "3132333435363738393031323334353637383930"
    assert [hotp(seed, counter) for counter in range(3)] == ["755224", "287082", "359152"]
    assert totp(seed, 59, digits=8) == totp(seed, 0, ahead=59, digits=8) == "94287082"
    assert ocra(seed, "OCRA-1:HOTP-SHA1-6:QN08", "11111111") == "243178"
    assert motp("0123456789abcdef", "6666", 1296121200) == "6ed4e4"
    days = [dpw("12341234123412341234123412341234", 1337126400 + 86400 * day) for day in range(10)]
    assert days == "427701 028193 857788 167074 000006 325819 202690 252315 263973 321965".split()


if __name__ == "__main__":
    check_test_vectors()
    print("all test vectors match")
