"""The checks that apply both with and without TLS termination."""

import signal
import threading

from balancers.faults import changing_dns
from balancers.proxy import ELSEWHERE, OFFICE, Balancer, accepted, token_of_alice
from harness.wait import wait_for


def check_none_ready(world, file):
    """Two nodes stall until HAProxy marks all three as down. A login must be queued, not rejected."""

    def signal_nodes(signum):
        for ordinal in (0, 1):
            world.pods[ordinal].container.process.send_signal(signum)

    with token_of_alice(world) as otps, changing_dns(world) as moved, Balancer(world, file, wait=False) as balancer:
        wait_for("HAProxy to mark the old addresses as down", lambda: balancer.servers() == 0)
        moved.set()
        wait_for("HAProxy to find the nodes", lambda: balancer.servers() == 3 and balancer.serves())
        signal_nodes(signal.SIGSTOP)
        try:
            wait_for("HAProxy to mark all nodes as down", lambda: balancer.servers() == 0)
        finally:
            threading.Timer(0.5, signal_nodes, [signal.SIGCONT]).start()
        assert accepted(ELSEWHERE, f"1234{otps[0]}"), f"{file}: a login that had to wait was refused"
        wait_for("the nodes to be back", lambda: balancer.servers() == 3 and world.all_ready(range(3)))


def check_client_address(world, file):
    """A client address policy allows logins without a PIN from the office only."""
    forged = {"X-Forwarded-For": OFFICE, "Forwarded": f"for={OFFICE}", "X-Real-IP": OFFICE}
    with token_of_alice(world) as otps, Balancer(world, file):
        assert accepted(OFFICE, otps[0]), f"{file}: the client's address is not forwarded"
        assert not accepted(ELSEWHERE, otps[1]), f"{file}: every client matches the office policy"
        assert not accepted(ELSEWHERE, otps[2], forged), f"{file}: a client can spoof its address"
        assert accepted(ELSEWHERE, f"1234{otps[3]}", forged), f"{file}: a login with the PIN must work from anywhere"
