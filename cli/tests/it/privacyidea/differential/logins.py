"""Draws right and wrong logins. The generator does not evaluate policies: the old server says which logins are right."""

from dataclasses import dataclass

from .network import CLIENTS, Client
from .services import RADIUS_PASSWORD
from .tokens import Remote, Token
from .users import User


@dataclass
class Login:
    user: User
    realm: str
    # The parameters that name the user or token.
    subject: dict
    client: Client
    # `pin` sends only the PIN, `single` PIN and OTP, `challenge` one after the other; `trigger` uses a service account.
    flow: str
    pin: str
    token: Token | None = None
    use: int = 0
    # `right`, `wrong`, or `used`, which is the token's last accepted OTP.
    otp: str = "right"


def draw_subject(chance, user, realm):
    forms = {"realm": 60, "suffix": 10, "prefix": 1, "upper": 3, "upper realm": 2, "mail": 2, "default": 35 * (realm == "uni")}
    return {
        "realm": {"user": user.login, "realm": realm},
        "default": {"user": user.login},
        "suffix": {"user": f"{user.login}@{realm}"},
        "prefix": {"user": f"{realm}\\{user.login}"},
        "upper": {"user": user.login[0].swapcase() + user.login[1:], "realm": realm},
        "upper realm": {"user": user.login, "realm": realm.upper()},
        "mail": {"user": [*user.aliases, user.mail][0], "realm": realm},
    }[chance.weighted(forms)]


def draw_password_login(site):
    chance, directory = site.chance, site.directory
    user = chance.weighted({user: 1 if user.tokens else 5 for user in directory.users if directory.realms_of(user)})
    realm = chance.choice(directory.realms_of(user) if chance.percent(93) else list(directory.realms))
    password = chance.weighted({user.password: 80, "wrong-password": 10, "": 4, RADIUS_PASSWORD: 6})
    return Login(user, realm, draw_subject(chance, user, realm), chance.weighted(CLIENTS), "pin", password)


def draw_token_login(site):
    chance = site.chance
    token = chance.choice([token for token in site.tokens if token.uses < token.uses_max])
    user = token.owner
    realm = token.realm if chance.percent(80) else chance.choice(site.directory.realms_of(user))
    pins = {"tokenpin": token.pin, "userstore": user.password, "none": ""}
    usual = "" if isinstance(token, Remote) and not token.checks_pin else pins[site.pin_sources[realm]]
    pin = usual if chance.percent(82) else chance.choice([*pins.values(), "9876"])
    flows = {"single": 90, "challenge": 7, "trigger": 3}
    if token.needs_challenge:
        flows = {"challenge": 75, "trigger": 25}
    elif token.type in ("hotp", "totp"):
        flows = {"single": 55, "challenge": 30, "trigger": 15}
    if token.type == "hotp" and chance.percent(12):
        # The button was pressed in a pocket.
        token.uses += chance.choice([2, 4, 9, 10, 11, 25])
    subject = {"serial": token.serial} if chance.percent(4) else draw_subject(chance, user, realm)
    otp = chance.weighted({"right": 80, "wrong": 10, "used": 10})
    token.uses += 1
    return Login(user, realm, subject, chance.weighted(CLIENTS), chance.weighted(flows), pin, token, token.uses - 1, otp)


def draw_logins(site, count):
    return [(draw_password_login if site.chance.percent(22) else draw_token_login)(site) for _ in range(count)]
