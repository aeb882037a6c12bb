"""Checks the OTP generators from which the other tests take their expected values."""

import pytest

from harness.otp import dpw, hotp, motp, ocra, totp

pytestmark = [pytest.mark.deploy, pytest.mark.no_namespaces]


def test_generators_match_the_published_vectors():
    """RFC 4226 appendix D, RFC 6238 appendix B, RFC 6287 appendix C, and LinOTP's own tests for the others."""
    seed = "3132333435363738393031323334353637383930"
    assert [hotp(seed, counter) for counter in range(3)] == ["755224", "287082", "359152"]
    assert totp(seed, 59, digits=8) == totp(seed, 0, ahead=59, digits=8) == "94287082"
    assert ocra(seed, "OCRA-1:HOTP-SHA1-6:QN08", "11111111") == "243178"
    assert motp("0123456789abcdef", "6666", 1296121200) == "6ed4e4"
    days = [dpw("12341234123412341234123412341234", 1337126400 + 86400 * day) for day in range(10)]
    assert days == "427701 028193 857788 167074 000006 325819 202690 252315 263973 321965".split()
