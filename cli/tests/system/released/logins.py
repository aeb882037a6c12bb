"""The logins performed when a data set is created, and those that later verify its state."""

from typing import Any

from released.login import Login
from released.tokens import DPW_SEED, MOTP_SEED, OCRA, OCRA_COUNTER, SEED, SEED_32, SEED_64, YUBICO_ID, YUBIKEY, YUBIKEY_ID

ALICE, BOB, JOERG = {"user": "alice"}, {"user": "bob"}, {"user": "jörg"}
PAULA = {"user": "paula", "realm": "portal"}
OtpSource = tuple[str, dict[str, Any]]


def by_serial(serial: str) -> dict[str, str]:
    return {"serial": serial}


def hotp(counter: int) -> OtpSource:
    """OTP of most event-based tokens."""
    return "hotp", {"seed": SEED, "counter": counter}


def hotp_512(counter: int) -> OtpSource:
    """OTP of the token with SHA-512."""
    return "hotp", {"seed": SEED_64, "counter": counter, "digits": 8, "algorithm": "sha512"}


def totp(**when: float) -> OtpSource:
    """OTP of the token with SHA-1, now unless specified."""
    return "totp", {"seed": SEED, **when}


def totp_256(**when: float) -> OtpSource:
    """OTP of the token with SHA-256."""
    return "totp", {"seed": SEED_32, "step": 60, "digits": 8, "algorithm": "sha256", **when}


def motp(**when: float) -> OtpSource:
    """OTP of the Mobile-OTP token."""
    return "motp", {"seed": MOTP_SEED, "pin": "6666", **when}


def ocra(suite: str, question: str, **more: int) -> OtpSource:
    """Response to an OCRA challenge."""
    return "ocra", {"seed": SEED_32, "suite": suite, "question": question, **more}


def external(server: str, text: str) -> OtpSource:
    """OTP that an external server accepts."""
    return "said", {"server": server, "text": text}


def sent(channel: str) -> OtpSource:
    """The OTP in a message."""
    return "sent", {"channel": channel}


def before(now: float) -> list[Login]:
    """Returns a login for each token type, plus others that change a token's usage record."""
    return [
        Login("hmac", True, ALICE, "1234", *hotp(0)),
        Login("hmac, one OTP skipped", True, ALICE, "1234", *hotp(2)),
        Login("hmac, again", False, ALICE, "1234", *hotp(2)),
        Login("hmac with SHA-512", True, JOERG, "päß", *hotp_512(4)),
        Login("totp", True, BOB, "2345", *totp(at=now)),
        Login("totp with SHA-256", True, by_serial("TOTP-256"), "3456", *totp_256(at=now)),
        Login("totp on a clock that is ahead", True, by_serial("DRIFT"), "t", *totp(at=now, ahead=120)),
        Login("motp", True, by_serial("MOTP"), "m", *motp(at=now)),
        Login("pw", True, by_serial("PW"), "wrichtig pferd"),
        Login("one-time pw", True, by_serial("PW-ONCE"), "weinmal"),
        Login("spass", True, by_serial("SPASS"), "battery staple"),
        Login("dpw", True, by_serial("DPW"), "d", "dpw", {"seed": DPW_SEED}),
        Login("yubikey", True, by_serial("UBAM01382015_1"), "y" + YUBIKEY_ID + YUBIKEY[0]),
        Login("yubico", True, by_serial("YUBICO"), "c", *external("yubico", YUBICO_ID + "c" * 32)),
        Login("remote", True, by_serial("REMOTE"), "r", *external("remote", "111111")),
        Login("radius", True, by_serial("RADIUS"), "", *external("radius", "222222")),
        Login("forward", True, by_serial("FORWARD"), "f", *hotp(4)),
        Login("sms", True, by_serial("SMS"), "s", *sent("sms")),
        Login("email", True, by_serial("EMAIL"), "e", *sent("email")),
        Login("voice", True, by_serial("VOICE"), "v", *sent("voice")),
        Login("a recoverable PIN", True, by_serial("PIN-KEPT"), "6789", *hotp(0)),
        *[Login("a wrong OTP", False, by_serial("LOCKED"), "000000")] * 3,
        Login("the first of three successes", True, by_serial("LIMITED"), "", *hotp(0)),
        Login("the second", True, by_serial("LIMITED"), "", *hotp(1)),
        Login("one of two OTPs far ahead", False, by_serial("HALF-RESYNCED"), "", *hotp(100)),
        Login("the password of an SQL table", True, PAULA, "geheim"),
    ]


def after(now: float, transactions: dict[str, str]) -> list[Login]:
    """Returns the logins that later versions must handle. `now` must be the value passed to `before`."""
    questions = {serial: {"serial": serial, "transactionid": transaction} for serial, transaction in transactions.items()}
    return [
        Login("hmac, used", False, ALICE, "1234", *hotp(6)),
        Login("hmac", True, ALICE, "1234", *hotp(7)),
        Login("hmac, again", False, ALICE, "1234", *hotp(7)),
        Login("hmac, a wrong PIN", False, ALICE, "1235", *hotp(8)),
        Login("hmac with SHA-512, used", False, JOERG, "päß", *hotp_512(4)),
        Login("hmac with SHA-512", True, JOERG, "päß", *hotp_512(5)),
        Login("totp, used", False, BOB, "2345", *totp(at=now)),
        Login("totp", True, BOB, "2345", *totp()),
        Login("totp with SHA-256, used", False, by_serial("TOTP-256"), "3456", *totp_256(at=now)),
        Login("totp with SHA-256", True, by_serial("TOTP-256"), "3456", *totp_256()),
        Login("totp on a clock that is ahead", True, by_serial("DRIFT"), "t", *totp(ahead=120)),
        Login("motp, used", False, by_serial("MOTP"), "m", *motp(at=now)),
        Login("motp", True, by_serial("MOTP"), "m", *motp()),
        Login("pw", True, by_serial("PW"), "wrichtig pferd"),
        Login("pw, wrong", False, by_serial("PW"), "wfalsches pferd"),
        Login("one-time pw, used", False, by_serial("PW-ONCE"), "weinmal"),
        Login("spass", True, by_serial("SPASS"), "battery staple"),
        Login("dpw", True, by_serial("DPW"), "d", "dpw", {"seed": DPW_SEED}),
        Login("yubikey, used", False, by_serial("UBAM01382015_1"), "y" + YUBIKEY_ID + YUBIKEY[0]),
        Login("yubikey", True, by_serial("UBAM01382015_1"), "y" + YUBIKEY_ID + YUBIKEY[1]),
        Login("yubico", True, by_serial("YUBICO"), "c", *external("yubico", YUBICO_ID + "d" * 32)),
        Login("remote", True, by_serial("REMOTE"), "r", *external("remote", "333333")),
        Login("radius", True, by_serial("RADIUS"), "", *external("radius", "444444")),
        Login("forward", True, by_serial("FORWARD"), "f", *hotp(9)),
        Login("sms", True, by_serial("SMS"), "s", *sent("sms")),
        Login("email", True, by_serial("EMAIL"), "e", *sent("email")),
        Login("voice", True, by_serial("VOICE"), "v", *sent("voice")),
        Login("a recoverable PIN", True, by_serial("PIN-KEPT"), "6789", *hotp(1)),
        Login("locked", False, by_serial("LOCKED"), "", *hotp(0)),
        Login("disabled", False, by_serial("DISABLED"), "", *hotp(0)),
        Login("expired", False, by_serial("EXPIRED"), "", *hotp(0)),
        Login("lost", False, by_serial("LOST"), "", "hotp", {"seed": SEED_32, "counter": 0}),
        Login("the last of three successes", True, by_serial("LIMITED"), "", *hotp(2)),
        Login("a fourth", False, by_serial("LIMITED"), "", *hotp(3)),
        Login("resynchronised, used", False, by_serial("RESYNCED"), "", *hotp(51)),
        Login("resynchronised", True, by_serial("RESYNCED"), "", *hotp(52)),
        Login("the second of two OTPs far ahead", True, by_serial("HALF-RESYNCED"), "", *hotp(101)),
        Login("a token created after the snapshot", True, by_serial("BEHIND"), "", *hotp(0)),
        Login("the password of an SQL table", True, PAULA, "geheim"),
        Login("a wrong SQL password", False, PAULA, "falsch"),
        Login("an open challenge", True, questions["OCRA"], "", *ocra(OCRA, "87654321"), restored=False),
        Login(
            "an open challenge with a counter",
            True,
            questions["OCRA-COUNTER"],
            "",
            *ocra(OCRA_COUNTER, "11223344", counter=0),
            restored=False,
        ),
    ]
