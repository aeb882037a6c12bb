"""Captures the cluster state visible to administrators, for comparison across versions."""

import json
from collections.abc import Container, Iterator
from typing import Any

from harness.client import Client

# The upgrade deletes these settings, and `DefaultLockEnds` if it is 0.
RETIRED = (
    "RADIUS_REQUIRE_MESSAGE_AUTHENTICATOR applications.reject_other_clients policy_action_validation protection.block_spraying "
    "protection.familiar_networks security.admin_token_pin security.admin_token_required security.passkey_origins "
    "security.strict_admin_accounts security.userservice_factor"
).split()


def view(admin: Client, has_history: bool = True) -> dict[str, Any]:
    """Returns the state by section, excluding volatile values."""
    seen = tokens(admin)
    seen["settings"] = admin.get("/system/getConfig")
    seen["realms"] = admin.get("/system/getRealms")
    for realm in seen["realms"]:
        # The LDAP server is unreachable.
        if realm != "directory":
            users = admin.get("/admin/userlist", realm=realm, username="*")
            seen[f"users of {realm}"] = {user["username"]: user for user in users}
    seen["resolvers"] = admin.get("/system/getResolvers")
    for name in seen["resolvers"]:
        seen[f"resolver {name}"] = admin.get("/system/getResolver", resolver=name)
    seen["policies"] = admin.get("/system/getPolicy", display_inactive="True")
    for channel in ("sms", "email", "voice"):
        seen[f"{channel} providers"] = admin.get("/system/getProvider", type=channel)
    seen["administrators"] = {found["username"]: found for found in admin.get("/admins/list")}
    seen["API keys"] = {key["name"]: key for key in admin.get("/admins/keys")}
    if has_history:
        seen["history"] = history(admin)
        seen["configuration"] = admin.get("/system/config/export")
        seen["roles"] = admin.get("/admins/roles")
    seen["audit trail"] = audit_rows(admin)
    seen["reports"] = admin.get("/reporting/maximum", realms="*", status="total")
    nodes = admin.get("/cluster/status")["nodes"]
    seen["nodes"] = {str(node["id"]): {name: node[name] for name in ("raft_addr", "api_url", "voter")} for node in nodes}
    return seen


def tokens(admin: Client, **options: str) -> dict[str, Any]:
    """Returns a section for each token, without its numeric ID, which is not stable."""
    found = admin.get("/admin/show", pagesize=200, **options)
    assert found["resultset"]["pages"] == 1
    for token in found["data"]:
        del token["LinOtp.TokenId"]
    return {f"token {token['LinOtp.TokenSerialnumber']}": token for token in found["data"]}


def audit_rows(admin: Client) -> dict[str, Any]:
    return {str(row["id"]): row for row in admin.get("/api/v2/auditlog/", pageSize=1000, sortOrder="asc")["pageRecords"]}


def history(admin: Client) -> dict[str, Any]:
    return {str(change["version"]): change for change in admin.get("/system/config/history", limit=200)["changes"]}


def after_restore(expected: dict[str, Any]) -> dict[str, Any]:
    """Leaves out the counters of time-based tokens, which a restore moves to the present."""
    time_based = {
        name: token for name, token in expected.items() if name.startswith(("token TOTP", "token DRIFT", "token MOTP"))
    }
    return expected | {
        name: {field: value for field, value in token.items() if field != "LinOtp.Count"} for name, token in time_based.items()
    }


def assert_unchanged(expected: dict[str, Any], found: Any, ignored: Container[str] = ()) -> None:
    changes = list(differences({name: value for name, value in expected.items() if name not in ignored}, found))
    assert not changes, "\n".join(changes)


def differences(expected: Any, found: Any, section: str = "") -> Iterator[str]:
    """Yields missing and changed values. Ignores additions."""
    if section.endswith("/LinOtp.TokenInfo") and isinstance(expected, str) and isinstance(found, str):
        expected, found = json.loads(expected or "{}"), json.loads(found or "{}")
    if isinstance(expected, dict) and isinstance(found, dict):
        for name, value in expected.items():
            if name in RETIRED or (name, value) == ("DefaultLockEnds", "0"):
                continue
            if name in found:
                yield from differences(value, found[name], f"{section}/{name}")
            else:
                yield f"{section}/{name} is gone"
    elif isinstance(expected, list) and isinstance(found, list) and len(expected) == len(found):
        for number, (one, other) in enumerate(zip(expected, found, strict=True)):
            yield from differences(one, other, f"{section}/{number}")
    elif expected != found or isinstance(expected, bool) != isinstance(found, bool):
        yield f"{section}: {expected!r} has become {found!r}"
