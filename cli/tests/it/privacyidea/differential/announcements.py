"""Decides whether the migration report has announced a difference."""

import ipaddress
import re

from .tokens import Passkey


def matches_any(patterns, names):
    return any(pattern == name or re.fullmatch(pattern, name) for pattern in patterns for name in names)


def effective_address(site, client):
    trusted = site.settings.get("OverrideAuthorizationClient", "").replace(",", " ").split()
    claimed = client.parameter or client.forwarded_for
    return claimed if claimed and is_in_networks(client.address, trusted) else client.address


def is_in_networks(address, networks):
    return any(ipaddress.ip_address(address) in ipaddress.ip_network(network, strict=False) for network in networks)


def explains_cache_hit(finding, comparison):
    """Returns true if the old server answered from its cache, and the finding says that this cache has changed."""
    was_cached = any("AuthCache" in str(reply.get("detail")) for _, _, reply in comparison.old.steps)
    return was_cached and any(note.startswith("auth_cache") for note in finding["notes"])


def covers(finding, effect, site, comparison):
    login = comparison.login
    names_token = "serial" in login.subject or isinstance(login.token, Passkey)
    realm = login.token.realm if names_token else login.realm
    user, resolver = site.directory.resolve(login.user.login, realm)
    user = user or login.user
    tests = {
        "realms": lambda realms: matches_any(realms, [realm]),
        "resolvers": lambda resolvers: matches_any(resolvers, [resolver] if resolver else []),
        "users": lambda users: matches_any(users, [user.login, *user.aliases]),
        "user_ids": lambda ids: any(site.owner_ids.get(token.serial) in ids for token in user.tokens),
        "serials": lambda serials: any(token.serial in serials for token in user.tokens),
        "token_types": lambda types: any(token.type in types for token in ([login.token] if login.token else user.tokens)),
        "clients": lambda networks: any(
            is_in_networks(address, networks) for address in (login.client.address, effective_address(site, login.client))
        ),
        "only_by_serial": lambda _: "serial" in login.subject,
        "only_other_case": lambda _: (
            user.login not in login.subject.get("user", user.login)
            or any(
                matches_any([name], [user.login]) != matches_any([name.removeprefix("(?i)")], [user.login])
                for name in effect["users"]
            )
        ),
        "only_resync": lambda _: login.token and login.token.type == "hotp" and login.use >= 10,
        "only_side_by_side": lambda _: comparison.forwarded,
        "only_without_token": lambda _: not any(token.realm == realm for token in user.tokens),
        "only_locked_tokens": lambda _: (comparison.new if comparison.old.accepted else comparison.old).locked,
    }
    limits = {name: value for name, value in effect.items() if value and name != "direction"}
    # An announcement for all users tells an operator nothing, and running side by side is the rule in half of the sites.
    is_specific = bool(limits.keys() - {"only_side_by_side"}) or explains_cache_hit(finding, comparison)
    # An unknown restriction raises an error instead of being ignored.
    return is_specific and all(tests[name](value) for name, value in limits.items())


def announcing(findings, site, comparison):
    """Returns the findings whose scope and direction both match."""
    directions = ("either", "may_reject" if comparison.old.accepted else "may_accept")
    return [
        f"{finding['kind']}:{finding['name']}"
        for finding in findings
        # The tests follow this finding's advice.
        if finding["name"] != "side-by-side"
        and any(e["direction"] in directions and covers(finding, e, site, comparison) for e in finding.get("affects", []))
    ]
