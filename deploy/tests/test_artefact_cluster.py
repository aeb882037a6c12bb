"""Follows docs/get-started/production.md on three fresh hosts, with the release's Debian package."""

import time

import pytest

from artefacts import files
from artefacts.hosts import Host, prepare_hosts
from artefacts.logins import radius_result
from artefacts.production import PAGE, TESTERS_PASSWORD, create_cluster
from harness.otp import hotp, seed_in
from harness.wait import wait_for

pytestmark = pytest.mark.artefacts


@pytest.fixture
def hosts(directory):
    given = prepare_hosts(directory), files.find(files.DEB), files.find(files.CHECKSUMS)
    with Host(1, *given) as first, Host(2, *given) as second, Host(3, *given) as third:
        yield first, second, third


def codes_of(seed):
    """Yields unused TOTP codes. To wait less, the authenticator's clock may be up to two steps ahead."""
    step = 0
    while True:
        step = max(step + 1, int(time.time()) // 30)
        wait_for("the next code", lambda step=step: time.time() // 30 + 2 >= step)
        yield hotp(seed, step)


def test_page_leads_to_a_radius_login_at_each_node(hosts):
    first = hosts[0]
    for host in hosts:
        assert not host.attempt("which cc gcc cargo rustc python3 tessera").stdout
        assert ".deb: OK" in host.run(PAGE["verify"])
        host.run(PAGE["install"])
    create_cluster(*hosts)
    assert "setup join" in first.run(PAGE["new-token"])
    first.run(PAGE["protect"])
    first.run(PAGE["clients"])
    codes = codes_of(seed_in(first.run(PAGE["enroll"])))
    first.run(PAGE["application"])

    def log_in(host, password):
        command = PAGE["radius"].replace(f"{TESTERS_PASSWORD}CODE", password).replace(first.address, host.address)
        return radius_result(first.attempt(command))

    hosts[2].reboot()
    hosts[2].wait_until_ready()
    for host, other in zip(hosts, [*hosts[1:], first], strict=True):
        code = next(codes)
        assert log_in(host, TESTERS_PASSWORD) is False
        assert log_in(host, code) is False
        assert log_in(host, TESTERS_PASSWORD + code) is True
        assert log_in(other, TESTERS_PASSWORD + code) is False
    assert "already used" in first.tessera("why tester --app test")

    first.run(PAGE["clean-up"])
    assert "tester" not in first.tessera("token list")
    first.tessera("doctor")
    first.run("systemctl is-active tessera-backup.timer; sudo systemctl start tessera-backup")
    assert first.run("sudo ls /var/backups/tessera")
    assert [host.service("NRestarts") for host in hosts] == ["0"] * 3
