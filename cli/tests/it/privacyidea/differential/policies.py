"""Draws overlapping policies. Those that set one action to different values get different priorities, because the old servers
fail the login otherwise."""

from .chance import Chance
from .network import BRANCH, INTERNAL, KIOSK, OFFICE, OUTSIDE
from .users import group_dn

# The share of sites that have the policy, its scope, its possible actions, and the share of those that have conditions.
CATALOGUE = [
    (30, "authentication", ["otppin=tokenpin", "otppin=userstore", "otppin=none"], 100),
    (15, "authentication", ["otppin=tokenpin", "otppin=userstore"], 100),
    (70, "authentication", ["passthru=userstore"], 90),
    (20, "authentication", ["passthru=userstore", "passthru=legacy"], 100),
    (12, "authentication", ["passOnNoToken"], 100),
    (4, "authentication", ["passOnNoUser"], 100),
    (65, "authentication", ["challenge_response=hotp", "challenge_response=hotp totp"], 35),
    (45, "authentication", ["challenge_response=totp", "challenge_response=totp yubikey tan"], 35),
    (12, "authentication", ["auth_cache=4h", "auth_cache=8h/1h", "auth_cache=1h/2"], 70),
    (15, "authentication", ["reset_all_user_tokens"], 20),
    (30, "authentication", ["smstext='Your code is {otp}'", "emailtext='Hello {user}: {otp}'", "challenge_text=Code?"], 20),
    (4, "authentication", ["mangle=user/^UNI-(.*)/\\1/"], 0),
    (25, "authorization", ["tokentype=hotp totp webauthn", "tokentype=totp sms email yubikey push edupush"], 100),
    (10, "authorization", ["tokentype=hotp paper tan registration"], 100),
    (8, "authorization", ["serial=^(HOTP|TOTP)", "serial=OTP"], 100),
    (20, "authorization", ["authorized=deny_access"], 100),
    (8, "authorization", ["authorized=grant_access"], 60),
    (6, "authorization", ["setrealm=uni"], 100),
    (8, "authorization", ["last_auth=180d", "auth_max_fail=20/5m"], 30),
    (3, "authorization", ["tokeninfo=tokenkind/hardware/"], 100),
    (30, "authorization", ["no_detail_on_success", "add_user_in_response", "add_resolver_in_response"], 30),
    (40, "enrollment", ["max_token_per_user=5", "tokenlabel={user}"], 20),
    (50, "user", ["enrollTOTP, enrollHOTP, disable, setpin"], 30),
    (30, "webui", ["logout_time=600", "hide_welcome_info"], 0),
]
ADDITIVE = ("challenge_response", "tokentype", "serial")


def draw_conditions(chance, directory):
    realm, fields = chance.choice(["uni", *directory.realms]), {}
    resolvers = directory.realms[realm]
    names = [user.login for user in directory.users if realm in directory.realms_of(user)]
    for _ in range(chance.weighted({1: 60, 2: 35, 3: 5})):
        match chance.weighted({"realm": 20, "resolver": 18, "user": 20, "client": 26, "userinfo": 12, "time": 3, "header": 1}):
            case "realm":
                fields["realm"] = realm
            case "resolver":
                fields |= {"realm": realm, "resolver": chance.choice(resolvers), "check_all_resolvers": chance.percent(20)}
            case "user":
                listed, excluded = ", ".join(chance.some(names, 4)), f"*, !zed, -{chance.choice(names)}"
                fields["user"] = chance.weighted({listed: 55, excluded: 30, "svc-.*, s1.*": 15})
                # Administrators do not always spell a name as the directory does.
                spelling = Chance(fields["user"] + listed)
                fields["user"] = spelling.weighted({str: 50, str.lower: 25, str.title: 25})(fields["user"])
                fields["user_case_insensitive"] = spelling.percent(20)
            case "client":
                lists = [INTERNAL, INTERNAL, OFFICE, f"{INTERNAL}, !{KIOSK}", f"0.0.0.0/0, -{INTERNAL}", f"{BRANCH}, {OUTSIDE}"]
                fields["client"] = chance.choice(lists)
            case "time":
                # All week, so that the result does not depend on when the test runs.
                fields["time"] = "Mon-Sun: 0:00-23:59"
            case "header":
                fields["conditions"] = [["HTTP Request header", "User-Agent", "matches", "intranet.*", True]]
            case "userinfo":
                tests = [["email", chance.choice(["matches", "!matches"]), ".*@staff.example"]]
                # A condition on an attribute that the resolver lacks fails the login.
                if in_ldap := [name for name in resolvers if name != "guests"]:
                    fields |= {"realm": realm, "resolver": ", ".join(in_ldap) if "guests" in resolvers else ""}
                    tests += [["groups", test, group_dn("vpn")] for test in ("contains", "contains", "!contains")]
                    tests += [["department", *chance.choice([("equals", "it"), ("!equals", "it"), ("in", "it,hr")])]]
                fields["conditions"] = [["userinfo", *chance.choice(tests), True]]
    return fields


def add_policies(site):
    chance = site.chance
    priorities = chance.sample(range(2, 40), len(CATALOGUE))
    for realm, source in site.pin_sources.items():
        if source != "tokenpin":
            site.policy(f"pin_{realm}", "authentication", f"otppin={source}", realm=realm, priority=chance.choice([1, 50, 50]))
    for number, (share, scope, actions, conditional) in enumerate(CATALOGUE):
        if chance.percent(share):
            action = chance.choice(actions)
            fields = draw_conditions(chance, site.directory) if chance.percent(conditional) else {}
            # The old servers look `serial` up without a user, so this condition would lock out even their administrators.
            if action.startswith("serial") and "userinfo" in str(fields.get("conditions")):
                del fields["conditions"]
            priority = 1 if action.startswith(ADDITIVE) and chance.percent(70) else priorities[number]
            site.policy(f"rule{number}", scope, action, priority=priority, **fields)
            if chance.percent(7):
                site.admin(f"policy/disable/rule{number}")
    if site.waits_for_push:
        site.policy("wait", "authentication", f"{site.push_type}_wait=20")
    if site.asks_presence:
        site.policy("presence", "authentication", "push_require_presence")
