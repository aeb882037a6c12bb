"""A user's logins, for tests that differ in how they run the programs."""

import re

from artefacts.production import PIN
from harness.cluster import ADMIT_ALL
from harness.otp import SEED, hotps


class Alice:
    """Enrolls alice. `tessera` runs an administrator's command in the directory given to `write_users`."""

    def __init__(self, tessera):
        tessera(" ".join(ADMIT_ALL))
        tessera("resolver add staff --type passwd --file users --in-cluster")
        tessera("realm set office --resolver staff")
        tessera(f"token init --type hmac --otpkey {SEED} --owner alice --realm office --pin {PIN}")
        self.otps = hotps(SEED)

    def check_login(self, is_accepted):
        password = PIN + next(self.otps)
        assert is_accepted(password), "a valid OTP was rejected"
        assert not is_accepted(password), "an OTP was accepted twice"


def write_users(directory, names=("alice",)):
    (directory / "users").write_text("".join(f"{name}:*:{uid}:{uid}::/:/bin/sh\n" for uid, name in enumerate(names, 1001)))


def over_https(client):
    return lambda password: client.accepted(user="alice@office", **{"pass": password})


def radius_result(done):
    """Returns whether radclient's login was accepted, or None if there was no reply."""
    reply = re.search(r"Received Access-(Accept|Reject)", done.stdout)
    return reply and reply[1] == "Accept"
