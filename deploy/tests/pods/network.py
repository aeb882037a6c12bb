"""The network of the simulated pods."""

from harness.process import require, run

SERVICE_ADDRESS = "10.99.0.1"
SERVICE_ADDRESS_6 = "fd99::1"
# Addresses of the Kubernetes API.
API_ADDRESS, API_ADDRESS_6 = "10.99.0.2", "fd99::2"


class Network:
    """One bridge, and a namespace for each pod."""

    def __init__(self):
        require("ip")
        # `ip netns` keeps its names there.
        run("mount", "-t", "tmpfs", "tmpfs", "/run")
        # Give the bridge a fixed MAC address, so that it does not change as pods come and go.
        run("ip", "link", "add", "pods", "address", "02:00:00:00:00:01", "type", "bridge")
        run("ip", "address", "add", "10.98.0.1/16", "dev", "pods")
        run("ip", "address", "add", f"{SERVICE_ADDRESS}/32", "dev", "pods")
        run("ip", "address", "add", "fd98::1/64", "dev", "pods", "nodad")
        run("ip", "address", "add", f"{SERVICE_ADDRESS_6}/128", "dev", "pods", "nodad")
        run("ip", "address", "add", f"{API_ADDRESS}/32", "dev", "pods")
        run("ip", "address", "add", f"{API_ADDRESS_6}/128", "dev", "pods", "nodad")
        run("ip", "link", "set", "pods", "up")

    def join(self, name, address):
        run("ip", "netns", "add", name)
        run("ip", "link", "add", f"v{name}", "type", "veth", "peer", "name", "eth0", "netns", name)
        run("ip", "link", "set", f"v{name}", "master", "pods", "up")
        bits, gateway, more = (64, "fd98::1", ["nodad"]) if ":" in address else (16, "10.98.0.1", [])
        for command in (
            ["address", "add", f"{address}/{bits}", "dev", "eth0", *more],
            ["link", "set", "eth0", "up"],
            ["link", "set", "lo", "up"],
            ["route", "add", "default", "via", gateway],
        ):
            run("ip", "-n", name, *command)

    def leave(self, name):
        # The kernel tears down namespaces asynchronously, and the pod may return under the same name before then.
        run("ip", "link", "delete", f"v{name}")
        run("ip", "netns", "delete", name)
