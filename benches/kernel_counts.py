"""Count what the kernel does for a running cluster. Requires `perf`, and root for its tracepoints."""

import signal
import socket
import subprocess
from collections import Counter

from harness.client import Client
from servers import BenchCluster

# Unlike /proc, perf also counts threads that have ended, as those of sled's pool keep doing.
EVENTS = {"task-clock": "CPU µs", "raw_syscalls:sys_enter": "system calls", "sched:sched_switch": "wake-ups"}
# Applies to the last event: a thread that goes to sleep has to be woken, and one that is preempted does not.
FILTER = "prev_state & 3"


class KernelCounts:
    """Counts once, between `start` and `stop`, for all nodes together. Log bytes are those of one node."""

    SETTLE_SECONDS = 0.05

    def __init__(self, nodes: BenchCluster, metrics: Client) -> None:
        """`metrics` needs an API key, or the byte count is rounded."""
        self.metrics = metrics
        self.control, theirs = socket.socketpair()
        command = ["perf", "stat", "--field-separator=,", *(f"--event={event}" for event in EVENTS), f"--filter={FILTER}"]
        command += [
            "--delay=-1",
            f"--control=fd:{theirs.fileno()},{theirs.fileno()}",
            f"--pid={','.join(map(str, nodes.pids))}",
        ]
        with theirs:
            self.perf = subprocess.Popen(command, stderr=subprocess.PIPE, text=True, pass_fds=[theirs.fileno()])
        self.tell("ping")

    def start(self) -> None:
        self.log_bytes = self.read_log_bytes()
        self.tell("enable")

    def stop(self) -> Counter[str]:
        self.tell("disable")
        counts = Counter({"log bytes": self.read_log_bytes() - self.log_bytes})
        self.perf.send_signal(signal.SIGINT)
        report = self.perf.communicate()[1]
        self.control.close()
        for value, unit, event, *_ in (line.split(",") for line in report.splitlines() if line[:1].isdigit()):
            counts[EVENTS[event]] = round(float(value) * (1000 if unit == "msec" else 1))
        if not all(counts[name] for name in EVENTS.values()):
            raise RuntimeError(f"perf did not count every event: {report}")
        return counts

    def tell(self, command: str) -> None:
        try:
            self.control.sendall(f"{command}\n".encode())
            is_acknowledged = self.control.recv(16).startswith(b"ack")
        except ConnectionError:
            is_acknowledged = False
        if not is_acknowledged:
            raise RuntimeError(f"perf failed: {self.perf.communicate()[1]}")

    def read_log_bytes(self) -> int:
        return round(self.metrics.metric("tessera_raft_log_written_bytes_total"))
