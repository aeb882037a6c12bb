"""The gateways, hosts and phones through which the users of the system tests log in."""
