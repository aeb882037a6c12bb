"""Roles and claims name the groups of an OpenLDAP server that does not set `memberOf`."""

import pytest

from harness.client import ApiError
from harness.openldap import User, group, openldap
from harness.otp import hotp

pytestmark = pytest.mark.servers


class PlainUser(User):
    def ldif(self):
        return super().ldif().partition("memberOf:")[0]


MEMBER, OTHER = PlainUser(1), PlainUser(2)


@pytest.fixture(scope="module")
def site(cluster, tmp_path_factory):
    with openldap(tmp_path_factory.mktemp("groups") / "ldap", 3950, [MEMBER, OTHER]) as options:
        cluster.tessera("resolver", "add", "staff", *options)
        cluster.tessera("realm", "set", "office", "--resolver=staff")
        yield cluster


def signs_in(cluster, user, counter):
    try:
        cluster.nodes[0].client().post(
            "/admin/login", username=user.login, password=user.password, otp=hotp(user.seed, counter)
        )
    except ApiError as error:
        if error.status != 401:
            raise
        return False
    return True


def test_a_group_holds_a_role(site):
    assigned = site.json("admin", "role", "set", "--role=helpdesk", "--resolver=staff", "--group=team-1")
    assert assigned["group"] == "team-1"
    for user in (MEMBER, OTHER):
        site.tessera("token", "init", "--otpkey", user.seed, "--owner", user.login, "--realm=linotp_admins")
    assert [signs_in(site, MEMBER, 0), signs_in(site, OTHER, 0)] == [True, False]
    site.tessera("admin", "role", "remove", "--resolver=staff", f"--group={group('team-1')}")
    assert not signs_in(site, MEMBER, 1)


def test_claimed_groups_may_be_dns(site):
    site.tessera("self-enrollment", "enable", "--public-url=https://otp.example.com")
    options = ["--type=oidc", "--realm=office", "--group=staff", "--redirect-uri=https://wiki.example.com/callback"]
    site.tessera("app", "add", "wiki", *options, f"--claim-groups=wiki,{group('team-1')}", f"--claim-groups={group('team-2')}")
    assert site.json("app", "show", "wiki")["oidc"]["claim_groups"] == ["wiki", "team-1", "team-2"]
    site.tessera("app", "set", "wiki", "--claim-groups=")
    assert site.json("app", "show", "wiki")["oidc"]["claim_groups"] == []
