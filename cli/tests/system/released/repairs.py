"""What the conversions change in each release's data. No other changes are allowed."""

from typing import Any

# Maps a release to sections of `view.py` and their changed fields.
Repairs = dict[str, dict[str, dict[str, Any]]]

ALWAYS: Repairs = {
    "0.1.0": {
        # Passwords in URLs are masked.
        "token REMOTE": {
            "LinOtp.TokenInfo": '{\n"remote.local_checkpin": "1",\n"remote.serial": "THERE",\n'
            '"remote.server": "http://otp:********@127.0.0.1:8001"\n}'
        },
    },
    "0.4.0": {
        # These are `UNSET` in configuration.py. They keep their release's default.
        "settings": {"QRMaxChallenges": "3", "user_lookup_cache.expiration": "129600"},
    },
}
# Backups do not contain the audit log.
WITH_AUDIT_LOG: Repairs = {
    "0.1.0": {
        # Tokens are removed from realms that merely share their owner's resolver.
        "token SHARED": {"LinOtp.RealmNames": ["staff"]},
    },
}


def repaired(view: dict[str, Any], repairs: Repairs, release: str) -> dict[str, Any]:
    return view | {section: view[section] | members for section, members in repairs.get(release, {}).items()}
