"""Captures the cluster state visible to administrators, for comparison across versions."""

from collections.abc import Iterator
from typing import Any

from harness.client import Client


def view(admin: Client) -> dict[str, Any]:
    """Returns the state by section, excluding volatile values."""
    seen: dict[str, Any] = {f"token {token['LinOtp.TokenSerialnumber']}": token for token in tokens(admin)}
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
    trail = admin.get("/api/v2/auditlog/", pageSize=1000, sortOrder="asc")
    seen["audit trail"] = {str(row["id"]): row for row in trail["pageRecords"]}
    seen["reports"] = admin.get("/reporting/maximum", realms="*", status="total")
    nodes = admin.get("/cluster/status")["nodes"]
    seen["nodes"] = {str(node["id"]): {name: node[name] for name in ("raft_addr", "api_url", "voter")} for node in nodes}
    return seen


def tokens(admin: Client) -> Iterator[dict[str, Any]]:
    """Yields all tokens without their numeric IDs, which are not stable."""
    page, pages = 1, 1
    while page <= pages:
        found = admin.get("/admin/show", pagesize=200, page=page)
        pages = found["resultset"]["pages"]
        for token in found["data"]:
            del token["LinOtp.TokenId"]
            yield token
        page += 1


def differences(expected: Any, found: Any, section: str = "") -> Iterator[str]:
    """Yields missing and changed values. Ignores additions."""
    if isinstance(expected, dict) and isinstance(found, dict):
        for name, value in expected.items():
            if name in found:
                yield from differences(value, found[name], f"{section}/{name}")
            else:
                yield f"{section}/{name} is gone"
    elif isinstance(expected, list) and isinstance(found, list) and len(expected) == len(found):
        for number, (one, other) in enumerate(zip(expected, found, strict=True)):
            yield from differences(one, other, f"{section}/{number}")
    elif expected != found:
        yield f"{section}: {expected!r} has become {found!r}"
