"""Tests the HAProxy and nginx configurations that pass TLS through, with the PROXY protocol."""

import pytest

from balancers.checks import check_client_address, check_none_ready
from balancers.proxy import start_nodes

pytestmark = pytest.mark.deploy


@pytest.fixture(scope="module")
def world(directory):
    return start_nodes(directory, "config.http.proxy_protocol=true")


def test_haproxy_follows_dns_and_queues_logins_while_no_node_is_ready(world):
    check_none_ready(world, "haproxy-passthrough.cfg")


@pytest.mark.parametrize("file", ["haproxy-passthrough.cfg", "nginx-passthrough.conf"])
def test_client_address_is_forwarded_and_cannot_be_forged(world, file):
    check_client_address(world, file)
