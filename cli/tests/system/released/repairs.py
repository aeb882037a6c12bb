"""Repairs that later versions apply to stored data, by originating release. No other changes are allowed."""

from typing import Any

# Maps a release to sections of `view.py` and their changed fields.
Repairs = dict[str, dict[str, dict[str, Any]]]

ON_LOAD: Repairs = {
    "0.1.0": {
        # Passwords in URLs are masked.
        "token REMOTE": {
            "LinOtp.TokenInfo": '{\n"remote.local_checkpin": "1",\n"remote.serial": "THERE",\n'
            '"remote.server": "http://otp:********@127.0.0.1:8001"\n}'
        },
    },
}
ON_UPGRADE: Repairs = {
    "0.1.0": {
        # Tokens are removed from realms that merely share their owner's resolver. This requires the audit log,
        # which backups do not contain.
        "token SHARED": {"LinOtp.RealmNames": ["staff"]},
    },
}


def repaired(view: dict[str, Any], repairs: Repairs, release: str) -> dict[str, Any]:
    """Returns the expected contents of the repaired sections."""
    return {section: view[section] | members for section, members in repairs.get(release, {}).items()}
