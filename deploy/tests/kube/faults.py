"""Faults injected into the test cluster. These run on its control host, inside its namespaces."""

import contextlib
import json
import socket
from concurrent.futures import ThreadPoolExecutor

from kube.release import wait_for

# The control host reaches Services through this host's kube-proxy.
CLIENT_HOST = "node1"


@contextlib.contextmanager
def stale_dns(release, pod):
    """Keeps a pod's name resolving to its current address, like a DNS cache that never expires."""
    hosts, address = release.options.inside / "hosts", release.pods()[pod]["status"]["podIP"]
    name = f"{pod}.otp-nodes.{release.namespace}.svc.cluster.local"
    hosts.write_text(f"{address} {name}\n")
    try:
        yield
        assert socket.gethostbyname(name) == address != release.pods()[pod]["status"]["podIP"]
    finally:
        hosts.write_text("")


@contextlib.contextmanager
def rejected_updates(release):
    """Makes admission control reject every update of the release's StatefulSet."""
    rule = {"apiGroups": ["apps"], "apiVersions": ["v1"], "operations": ["UPDATE"], "resources": ["statefulsets"]}
    validation = {"expression": f'request.namespace != "{release.namespace}"', "message": "change freeze"}
    specs = {
        "ValidatingAdmissionPolicy": {"matchConstraints": {"resourceRules": [rule]}, "validations": [validation]},
        "ValidatingAdmissionPolicyBinding": {"policyName": release.namespace, "validationActions": ["Deny"]},
    }
    common = {"apiVersion": "admissionregistration.k8s.io/v1", "metadata": {"name": release.namespace}}
    objects = [json.dumps(common | {"kind": kind, "spec": spec}) for kind, spec in specs.items()]
    (release.directory / "freeze.json").write_text("\n".join(objects))

    def is_rejected():
        return "change freeze" in release.kubectl("annotate statefulset otp probe=1 --dry-run=server 2>&1", fails=None)

    release.kubectl("create -f freeze.json")
    wait_for("the policy to apply", is_rejected)
    yield
    release.kubectl("delete -f freeze.json")
    wait_for("the policy to be lifted", lambda: not is_rejected())


def with_late_network(release, action):
    """Runs `action` while the nodes drop the first connection attempts from pods, as with a slow network policy engine."""
    firewalls = {
        pod["status"]["podIP"]: f"nsenter --net=/run/netns/{pod['spec']['nodeName']} iptables -w"
        for pod in release.pods().values()
    }

    def change_rules(operation):
        for address, iptables in firewalls.items():
            # Match the original source, because kube-proxy masquerades the users' connections.
            sources = "-m conntrack --ctorigsrc 10.244.0.0/16"
            release.shell(f"{iptables} {operation} FORWARD {sources} -d {address} -p tcp --dport 7480 --syn -j DROP")

    def dropped():
        commands = [f"{iptables} -nvxL FORWARD | grep -wF {address}" for address, iptables in firewalls.items()]
        return sum(int(release.shell(command).split()[0]) for command in commands)

    change_rules("-I")
    with ThreadPoolExecutor() as executor:
        result = executor.submit(action)
        try:
            wait_for("dropped connections", lambda: result.done() or dropped() >= 3)
            count = dropped()
        finally:
            change_rules("-D")
    output = result.result()
    assert count >= 3, "the job's connections were not dropped"
    return output


def power_off(release, host):
    """Disconnects the host first, so that its peers see no connection resets."""
    pid = int((release.options.inside / f"{host}.pid").read_text())
    release.shell(f"ip link set {host} down; kill -KILL {pid}")
