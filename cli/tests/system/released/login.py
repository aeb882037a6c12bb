"""A login attempt and its expected result. The field names are stored in the archives and must not change."""

import dataclasses
import functools
import itertools
from typing import Any

from gateways.packets import STATE
from harness import otp
from harness.client import Client
from harness.radius import ACCEPT, CHALLENGE
from released.clients import Browser, challenge, radius
from released.devices import LinotpApp, Passkey
from released.oidc import RelyingParty, verified
from released.servers import Servers

RADIUS_PORT, PROMPTING_CLIENT = 7680, "127.0.0.2"


@dataclasses.dataclass
class Login:
    """A login whose OTP is computed at the time of the attempt."""

    # Describes the test case.
    about: str
    accepted: bool
    # Parameters that identify the user.
    who: dict[str, str]
    pin: str = ""
    # A key of `otp.GENERATORS`, `said` for an OTP that an external server accepts, or `sent` for an OTP from a message.
    way: str = ""
    arguments: dict[str, Any] = dataclasses.field(default_factory=dict)
    # The expected result after a restore, if different. Backups contain no open challenges.
    restored: bool | None = None
    # The application or device, if the login is more than a call of `/validate/check`.
    via: dict[str, Any] = dataclasses.field(default_factory=dict)

    @property
    def is_repeatable(self) -> bool:
        """True if a repeat gives the same result, because the login is rejected or relies on an external server."""
        return not self.accepted or self.way in ("said", "sent")

    def after_restore(self) -> "Login":
        """Returns the login for a restored backup, where the current time step is used up and no resync is pending."""
        if self.who.get("serial") == "HALF-RESYNCED":
            return dataclasses.replace(self, accepted=False)
        login = self.one_step_later() if self.way in ("totp", "motp") and "at" not in self.arguments else self
        return dataclasses.replace(login, accepted=self.accepted if self.restored is None else self.restored)

    def is_accepted(self, url: str, servers: Servers) -> bool:
        """Attempts the login on the node at `url`."""
        if self.accepted and self.way == "totp" and "at" not in self.arguments:
            # The data was made with codes of a minute before, so the clock now looks corrected, which may take two codes.
            return self.attempt(url, servers) or self.one_step_later().attempt(url, servers)
        return self.attempt(url, servers)

    def one_step_later(self) -> "Login":
        ahead = self.arguments.get("ahead", 0) + self.arguments.get("step", 30)
        return dataclasses.replace(self, arguments=self.arguments | {"ahead": ahead})

    def attempt(self, url: str, servers: Servers) -> bool:
        client, who, password = Client(url), self.who, self.pin
        if self.way == "sent":
            client.accepted(**who, **{"pass": self.pin})
            who = who | {"transactionid": client.detail["transactionid"]}
            password = servers.code(**self.arguments)
        elif self.way == "said":
            servers.right[self.arguments["server"]].add(self.arguments["text"])
            password += self.arguments["text"]
        elif self.way:
            password += otp.GENERATORS[self.way](**self.arguments)
        match self.via:
            case {"radius": secret}:
                return radius(RADIUS_PORT, who["user"], password, secret=secret)[0] == ACCEPT
            case {"oidc": secret, "sub": subject}:
                wiki = RelyingParty(Browser(url), "wiki", secret)
                issued = wiki.sign_in(who["user"], password)
                # The data of 0.3.0 does not list its signing keys.
                claims = verified(issued["id_token"], self.via.get("keys") or wiki.keys())
                return claims["sub"] == wiki.userinfo(issued)["sub"] == subject
            case {"prompt": secret}:
                ask = functools.partial(radius, RADIUS_PORT, who["user"], secret=secret, source=PROMPTING_CLIENT)
                kind, attributes = ask(self.pin)
                return kind == CHALLENGE and ask(password.removeprefix(self.pin), (STATE, attributes[STATE]))[0] == ACCEPT
            case {"refresh": secret, "lifetime": lifetime}:
                board = RelyingParty(Browser(url), "board", secret)
                issued = board.refresh(board.sign_in(who["user"], password))
                return issued["expires_in"] == lifetime and "email" not in board.userinfo(issued)
            case {"portal": True}:
                return Browser(url).opens_portal(who["user"], password)
            case {"passkey_counter": counter}:
                return Passkey(who["serial"]).log_in(client, password, counter)
            case {"pairing_url": pairing_url}:
                return LinotpApp(who["serial"], pairing_url).scan(client, challenge(client, pin=password, **who))
            case {"key": key}:
                client.headers["X-Tessera-Application-Key"] = key
        return client.accepted(**who, **{"pass": password})


def wrong_results(logins: list[Login], urls: list[str], servers: Servers) -> list[str]:
    """Attempts the logins, rotating across the nodes, and describes those with an unexpected result."""
    return [
        f"{login.about}: not {login.accepted}"
        for login, url in zip(logins, itertools.cycle(urls))
        if login.is_accepted(url, servers) != login.accepted
    ]
