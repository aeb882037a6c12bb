"""Runs the recipe in docs/guides/active-directory.md against a Samba domain controller, then tests logins.

Provisioning is slow, so the cases share one domain, and each adds its own users.
"""

import re

import pytest

from gateways.site import SIGN_IN_FAILED, VPN, PortalSite
from harness.domain_controller import (
    BASE,
    HOST,
    IMPORT_CONTROL,
    LOCKOUT_THRESHOLD,
    PASSWORD,
    TRUST_CONTROL,
    DomainController,
    dn_of,
)
from harness.manual import blocks
from harness.process import run

pytestmark = pytest.mark.servers

# The address of a RADIUS client without a realm.
ANY_REALM = "127.0.0.1"
# 2020-01-01 as a Windows FILETIME.
LONG_AGO = 132223104000000000
# The GUIDs of three attributes and a property set.
MEMBER_OF, TOKEN_GROUPS = "bf967991-0de6-11d0-a285-00aa003049e2", "b7c69e6d-2cc7-11d2-854e-00a0c983f608"
PRIMARY_GROUP = "bf967a00-0de6-11d0-a285-00aa003049e2"
MEMBERSHIP_PROPERTIES = "bc0ac240-79a9-11d0-9020-00c04fc2d4cf"


@pytest.fixture(scope="module")
def site(new_cluster):
    site = PortalSite(new_cluster(password=PASSWORD), PASSWORD)
    yield site
    assert PASSWORD not in site.cluster.nodes[0].log.read_text()


@pytest.fixture(scope="module")
def dc(site):
    return DomainController(site.directory)


@pytest.fixture(scope="module")
def recipe_output(site, dc):
    dc.add_user("anna", msRADIUSFramedIPAddress=-1062731510)
    dc.add_group("VPN", "Domain Users")
    (site.directory / "tessera.password").write_text(PASSWORD)
    return site.shell("".join(blocks("guides/active-directory.md", "sh")))


@pytest.fixture(autouse=True)
def windows_password(site, recipe_output):
    """For the portal, and for logins through clients that have no application."""
    site.policy("windows_password", "authentication", "otppin=1, challenge_response=*")
    site.policy("portal", "selfservice", "mfa_login, mfa_passOnNoToken, enrollTOTP, verify")


def add_resolver(site, name, *options, base=BASE):
    account = ["--account=CORP\\tessera", "--secret-file=tessera.password", "--ca-certificate=corp-ca.pem"]
    servers = f"--server=ldap://{HOST},ldaps://{HOST}"
    site.tessera("resolver", "add", name, "--type=ad", servers, f"--base={base}", *account, *options)


def test_the_recipe_works_as_printed(site, dc, recipe_output):
    site.tessera("policy", "delete", "windows_password")
    assert int(dc.read("tessera", "userAccountControl")) & 0x10000, "the password must not expire"
    assert "nothing prevents anna in realm office" in recipe_output, recipe_output
    otp = run("oathtool", "--totp", "--base32", re.search(r"secret=(\w+)", recipe_output)[1]).strip()
    assert "Access-Challenge" in site.radius("CORP\\anna", PASSWORD)
    reply = site.radius("CORP\\anna", PASSWORD + otp)
    assert "Access-Accept" in reply and "Framed-IP-Address = 192.168.1.10" in reply, reply
    assert set(re.findall(r'Filter-Id = "(.*)"', reply)) == {"Domain Users", "Users", "VPN"}, reply


def test_only_people_are_listed(site, dc):
    """Comes before the cases that add people."""
    dc.add("laptop", "computer", sAMAccountName="laptop$", userAccountControl=0x1000)
    dc.add("web", "msDS-ManagedServiceAccount", sAMAccountName="web$", userAccountControl=0x1000)
    dc.add("partner", "user", TRUST_CONTROL, sAMAccountName="PARTNER$", userAccountControl=0x820)
    dc.modify("Guest", sAMAccountName="visitor")
    listed = {user["username"] for user in site.json("user", "list", "--realm=office")}
    assert listed == {"anna", "tessera"}, listed
    assert "2 users" in site.tessera("resolver", "test", "directory")


def test_an_unlisted_account_can_own_a_token(site):
    site.enroll("Administrator")
    assert site.check("CORP\\administrator", site.password_of("Administrator"))
    assert "Administrator" in site.tessera("token", "list")


def test_a_changed_primary_group_counts(site, dc):
    dc.add_user("temp")
    dc.add_group("Temps (external)", "temp")
    dc.modify("temp", primaryGroupID=dc.read("Temps (external)", "objectSid").rpartition("-")[2])
    dc.modify("Domain Users", member=[])
    site.enroll("temp")
    assert "Access-Reject" in site.radius("temp", site.password_of("temp"))
    dc.add_group("Remote", "Temps (external)")
    dc.modify("VPN", member=[dn_of("Domain Users"), dn_of("Remote")])
    reply = site.radius("temp", site.password_of("temp"))
    assert set(re.findall(r'Filter-Id = "(.*)"', reply)) == {"Temps (external)", "Remote", "VPN"}, reply


def test_groups_match_the_servers_own_chain_search(site, dc):
    dc.add_user("nina")
    site.enroll("nina")
    odd = f"CN=Süd\\, (1*),CN=Users,{BASE}"
    dc.add(odd, "group", sAMAccountName="south", member=dn_of("nina"))
    dc.add_group("Ring", odd)
    dc.add_group("Loop", "Ring")
    dc.modify("Ring", member=[odd, dn_of("Loop")])
    # A global distribution group.
    dc.add("News", "group", sAMAccountName="News", groupType=2, member=dn_of("Loop"))
    dc.add_group("Readers", "News")
    chain = "".join(f"(member:1.2.840.113556.1.4.1941:={dn_of(name)})" for name in ("nina", "Domain Users"))
    listing = run("ldbsearch", dc.database, "--show-binary", f"(|{chain})", "cn")
    expected = {"Domain Users", *re.findall(r"^cn: (.*)", listing, re.MULTILINE)}
    assert len(expected) == 8, listing

    def groups():
        return set(re.findall(r'Filter-Id = "(.*)"', site.radius("nina", site.password_of("nina"))))

    assert groups() == expected
    account = dc.read("tessera", "objectSid")
    grant = "(A;;RPLCLORC;;;AU)"
    no_member_of, no_token_groups = (f"(OD;;RP;{guid};;{account})" for guid in (MEMBER_OF, TOKEN_GROUPS))
    # Each step adds to the earlier ones. `tokenGroups` never has the groups above the distribution group.
    for name, rights in [
        ("News", no_member_of + grant),
        ("Loop", f"(OD;;RP;{MEMBERSHIP_PROPERTIES};;DG){no_member_of}{grant}"),
        ("nina", no_token_groups + grant),
        ("Ring", f"(D;;RC;;;{account}){no_member_of}{grant}"),
        ("nina", f"{no_token_groups}(OD;;RP;{MEMBERSHIP_PROPERTIES};;DU){grant}"),
    ]:
        dc.modify(name, nTSecurityDescriptor=f"O:DAG:DAD:P{rights}")
        assert groups() == expected, (name, rights)
    dc.modify("nina", nTSecurityDescriptor=f"O:DAG:DAD:P{grant}")


def test_hidden_groups_lift_no_restriction(site, dc):
    unit = f"OU=Hidden,{BASE}"
    inner, outer = f"CN=Inner,{unit}", f"CN=Outer,{unit}"
    dc.add(unit, "organizationalUnit")
    site.tessera("realm", "set", "guarded", "--resolver=directory")
    for login in ("hugo", "olga"):
        dc.add_user(login)
        site.enroll(login, "--realm=guarded")
    dc.add(inner, "group", groupType=2, member=dn_of("hugo"))
    dc.add(outer, "group", groupType=2, member=inner)
    dc.add_group("Top", outer)
    dc.add("Bulletin", "group", groupType=2, member=dn_of("Domain Users"))
    account = dc.read("tessera", "objectSid")

    def deny(name, rights):
        dc.modify(name, nTSecurityDescriptor=f"O:DAG:DAD:P{rights}(A;;RPLCLORC;;;AU)")

    def admitted(owner, action="authorize"):
        site.tessera("policy", "set", "guard", "--scope=authorization", "--realm=guarded", "--action", action, "--owner", owner)
        logins = [login for login in ("hugo", "olga") if site.check(login, site.otp(login), realm="guarded")]
        # Keep the counters in step, so that only the policy can reject the next login.
        site.tessera("policy", "delete", "guard")
        assert all(site.check(login, site.otp(login), realm="guarded") for login in {"hugo", "olga"} - set(logins))
        return logins

    def unrestricted(owner):
        # Both users have HOTP tokens.
        return admitted(owner, "tokentype=totp")

    assert "cannot read" not in site.tessera("resolver", "test", "directory")
    deny(unit, f"(D;;LC;;;{account})")
    assert "cannot read all groups of CN=hugo" in site.tessera("resolver", "test", "directory")
    for owner in (f"#memberOf == {outer}", f"#memberOf == {dn_of('Top')}", "group:Top", "#memberOf ~= ^CN=Outer"):
        assert unrestricted(owner) == admitted(f"*, !{owner}") == ["olga"], owner
    assert unrestricted("group:Administrators") == ["hugo", "olga"]
    assert admitted(f"#memberOf == {outer}, #memberOf == {inner}", "tokentype=hmac") == ["hugo", "olga"]
    assert admitted(f"#memberOf != {outer}") == ["olga"]
    assert admitted(f"#memberOf == {inner}") == ["hugo"]
    no_admins, no_bulletin = (f"*, !#memberOf == {dn_of(name)}" for name in ("Domain Admins", "Bulletin"))
    for owner in (no_admins, "*, !#memberOf == CN=Partners,DC=other,DC=example"):
        assert admitted(owner) == ["hugo", "olga"], owner

    # `tokenGroups` has both hidden security groups, but neither the distribution group above them nor Top.
    team, division = f"CN=Team,{unit}", f"CN=Division,{unit}"
    dc.add(team, "group", member=dn_of("olga"))
    dc.add(division, "group", member=team)
    dc.add("Digest", "group", groupType=2, member=division)
    dc.modify(outer, member=[inner, division])
    assert unrestricted("group:Top") == unrestricted("group:Digest") == []
    assert admitted(no_admins) == ["hugo", "olga"]
    dc.modify(outer, member=[inner])
    deny("olga", f"(OD;;RP;{TOKEN_GROUPS};;{account})")
    assert unrestricted("group:Top") == unrestricted("group:Digest") == []
    assert admitted(no_admins) == ["hugo", "olga"]
    deny("olga", "")
    deny(unit, "")

    deny("Domain Users", f"(D;;RPLCLO;;;{account})")
    assert admitted(no_bulletin) == admitted(f"*, !#memberOf == {dn_of('Domain Users')}") == []
    assert admitted(no_admins) == ["hugo", "olga"]
    assert admitted("*, !#memberOf ~= ^CN=Domain.Users") == []
    deny("Domain Users", "")

    deny("hugo", "".join(f"(OD;;RP;{guid};;{account})" for guid in (PRIMARY_GROUP, TOKEN_GROUPS)))
    assert admitted(no_bulletin) == admitted("*, !group:Bulletin") == unrestricted("group:Bulletin") == []
    assert admitted(f"#memberOf == {outer}") == ["hugo"]


def test_an_unencrypted_bind_is_advised_to_use_tls(site):
    command = ["resolver", "add", "plain", "--type=ad", f"--server=ldap://{HOST}", f"--base={BASE}"]
    command += ["--account=CORP\\tessera", "--secret-file=tessera.password", "--set=EnforceTLS=False"]
    done = site.cluster.attempt(*command, cwd=site.directory)
    assert "rc=8" in done.stderr and "use ldaps://" in done.stderr and "--secret-file" not in done.stderr, done


def test_windows_names_work_at_every_entry_point(site, dc):
    dc.add_user("jörg", userPrincipalName="j.berg@example.com")
    site.enroll("jörg")
    site.tessera("radius", "client", "add", "any", "--address", ANY_REALM, "--secret-file=vpn.secret")
    known = r"JÖRG office\jörg jörg@office corp\jörg ad.example.com\jörg jörg@AD.example.com jörg@CORP J.Berg@example.com"
    for name in known.split():
        for source in (VPN, ANY_REALM):
            assert "Access-Accept" in site.radius(name, site.password_of("jörg"), source), (name, source)
        assert site.check(name, site.password_of("jörg")), name
        assert "Password accepted" in site.portal(name), name
    unknown = r"OTHER\jörg AD\jörg jörg@example.com j.berg@ad.example.com OTHER\jörg@ad.example.com OTHER\CORP\jörg CORP\j*"
    credential = site.password_of("jörg")
    for name in [*unknown.split(), "CORP\\VPN"]:
        assert "Access-Reject" in site.radius(name, credential), name
        assert not site.check(name, credential), name
        assert site.json("why", name)["reason"] == "unknown_user", name
    assert SIGN_IN_FAILED in site.portal("OTHER\\jörg")
    assert not site.check("CORP\\anna", credential)
    assert "Access-Challenge" in site.radius("CORP\\jörg", PASSWORD)


def test_windows_names_obey_the_base_and_the_filter(site, dc):
    base = f"OU=Sales,{BASE}"
    dc.add(base, "organizationalUnit")
    dc.add_user("sam", f"CN=sam,{base}", title="staff", userPrincipalName="sam@example.com")
    dc.add_user("sue", f"CN=sue,{base}", userPrincipalName="sue@example.com")
    dc.add_user("samuel", userPrincipalName="sam@corp")
    add_resolver(site, "sales", "--set=LDAPFILTER=(&(sAMAccountName=%s)(title=staff))", base=base)
    site.tessera("realm", "set", "sales", "--resolver=sales")
    assert site.json("why", "sam@corp")["user"] == "samuel"
    for name in ("CORP\\sam", "sam@example.com"):
        assert site.json("why", name, "--realm=sales")["user"] == "sam", name
    for name in ("CORP\\sue", "sue@example.com", "CORP\\samuel", "sam@corp"):
        assert site.json("why", name, "--realm=sales")["reason"] == "unknown_user", name


def test_a_windows_name_does_not_hide_a_token_in_another_resolver(site, dc):
    dc.add_user("mia")
    (site.directory / "passwd").write_text("mia:x:1:1::/:/bin/sh\n")
    site.tessera("resolver", "add-passwd", "files", site.directory / "passwd")
    site.tessera("realm", "set", "mixed", "--resolver=files")
    site.enroll("mia", "--realm=mixed")
    site.tessera("realm", "set", "mixed", "--resolver=files", "--resolver=directory")
    site.tessera("policy", "set", "rollout", "--scope=authentication", "--action=passthru", "--realm=mixed")
    assert site.check("CORP\\tessera", PASSWORD, realm="mixed")
    assert not site.check("CORP\\mia", PASSWORD, realm="mixed")


ACCOUNT_STATES = [
    ("leaver", {"userAccountControl": 514}, "account_disabled", True, SIGN_IN_FAILED),
    ("intern", {"accountExpires": LONG_AGO}, "account_expired", True, "Your account has expired"),
    ("starter", {"pwdLastSet": 0}, "password_must_change", True, "You must change your password"),
    ("veteran", {"pwdLastSet": LONG_AGO}, "password_expired", True, "Your password has expired"),
    ("shift", {"logonHours": bytes(21)}, "outside_logon_hours", False, "at this time"),
    ("kiosk", {"userWorkstations": "KIOSK1"}, "workstation_not_allowed", False, "certain computers"),
]


@pytest.mark.parametrize("state", ACCOUNT_STATES, ids=lambda state: state[2])
def test_account_states_are_reported(site, dc, state):
    login, attributes, reason, is_predictable, explanation = state
    dc.add_user(login)
    site.enroll(login)
    dc.modify(login, IMPORT_CONTROL, **attributes)
    assert "Access-Reject" in site.radius(login, site.password_of(login)), login
    why = site.why(login)
    assert (why["reason"], why["last_login"]["reason"]) == (reason if is_predictable else "ready", reason), why
    assert explanation in site.portal(login), login
    assert dc.bad_passwords(login) == 0, login
    assert SIGN_IN_FAILED in site.portal(login, "wrong"), login


def test_a_lock_is_reported_only_to_the_helpdesk(site, dc):
    dc.add_user("lou")
    site.enroll("lou", "--pin=1234")
    for count in range(1, LOCKOUT_THRESHOLD + 1):
        assert SIGN_IN_FAILED in site.portal("lou", f"wrong-{count}")
        assert dc.bad_passwords("lou") == count
    assert SIGN_IN_FAILED in site.portal("lou")
    assert not site.check("lou", site.password_of("lou"))
    why = site.why("lou")
    assert why["reason"] == why["last_login"]["reason"] == "account_locked", why
    site.tessera("policy", "set", "pin", "--scope=authentication", "--action=otppin=0", "--realm=office", "--owner=lou")
    assert site.check("lou", "1234" + site.otp("lou"))
    assert "the account is locked" in site.tessera("why", "lou")
    page = site.post("/manage/login", username="admin", password=PASSWORD, next="/manage/users/office/lou")
    assert "The directory account is locked. Password logins" in page
    dc.modify("lou", lockoutTime=0)
    assert "Password accepted" in site.portal("lou")


def test_mistyped_otps_do_not_count_as_bad_passwords(site, dc):
    dc.add_user("tim")
    site.enroll("tim")
    for attempt in range(LOCKOUT_THRESHOLD):
        assert "Access-Reject" in site.radius("tim", f"{PASSWORD}00000{attempt}")
        assert dc.bad_passwords("tim") == 0
    assert site.check("tim", site.password_of("tim"))
    site.tessera("token", "init", "--type=email", "--email=tim@example.com", "--owner=tim")
    for otp in ("000000", "00000", "0000000"):
        assert not site.check("tim", PASSWORD + otp)
        assert dc.bad_passwords("tim") == 0, otp


def test_a_wrong_password_counts_once(site, dc):
    dc.add_user("will")
    site.enroll("will")
    site.tessera("token", "init", "--owner=will", "--digits=8")
    add_resolver(site, "second")
    add_resolver(site, "by_dn", "--set=UIDTYPE=DN")
    site.tessera("realm", "set", "office", "--resolver=directory", "--resolver=second")
    resolvers = [f"--resolver={name}" for name in ("LinOTP_local_admins", "directory", "second", "by_dn")]
    site.cluster.administrator().post("/admins/roles/set", username="admin", role="owner")
    site.tessera("realm", "set", "linotp_admins", *resolvers)
    attempts = [
        lambda: site.radius("will", "wrong" + site.otp("will")),
        lambda: site.check("CORP\\will", "wrong"),
        lambda: site.portal("will", "wrong"),
        lambda: site.post("/admin/login", username="will", password="wrong"),
    ]
    for count, attempt in enumerate(attempts, 1):
        attempt()
        assert dc.bad_passwords("will") == count, count
