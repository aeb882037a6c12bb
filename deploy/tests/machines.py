"""Machines for the tests of setup: each has its own network namespace and its own copy of a system with the package."""

import os
import pty
import re
import select
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness.manual import block
from harness.process import LOGS, require, run
from harness.wait import TIMEOUT, wait_for
from installed import ENVIRONMENT, System, add_script, install

# systemd cannot boot without changing the host's cgroups. This stand-in enables the unit with the real systemctl, then runs the
# unit's commands as its user, with a read-only /etc. It ignores the backup timer.
SYSTEMCTL = """#!/bin/sh -e
is_running() {{ [ -e /run/tessera.pid ] && grep -qs '^State:.[^Z]' /proc/$(cat /run/tessera.pid)/task/*/status; }}
case "$*" in
"start tessera-backup"*)
    exec setpriv --reuid tessera-backup --regid tessera-backup --clear-groups env -i /usr/bin/tessera backup run --timeout 60 ;;
*tessera-backup.timer | daemon-reload) exit ;;
"stop tessera") kill $(cat /run/tessera.pid); while is_running; do sleep 0.1; done; exit 0 ;;
"start tessera" | "enable --now tessera") if is_running; then exit 0; fi ;;
*) echo "unexpected: systemctl $*" >&2; exit 1 ;;
esac
SYSTEMD_OFFLINE=1 /bin/systemctl --quiet enable tessera
as_service="setpriv --reuid {User} --regid {Group} --clear-groups --no-new-privs"
exec start-{Type} unshare --mount --propagation unchanged sh -ec "mount --bind -o ro /etc /etc; exec $as_service {ExecStart}"
"""
# Like Type=notify: succeeds at READY=1, and fails if the service exits first.
START_NOTIFY = r"""#!/usr/bin/python3 -B
import os, pathlib, select, socket, subprocess, sys
listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
listener.bind("\0notify")
os.environ["NOTIFY_SOCKET"] = "@notify"
log = open("/run/tessera.log", "a")
service = subprocess.Popen(sys.argv[1:], stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
pathlib.Path("/run/tessera.pid").write_text(str(service.pid))
while service.poll() is None:
    if select.select([listener], [], [], 0.1)[0] and b"READY=1" in listener.recv(4096).splitlines():
        sys.exit(0)
sys.exit("Job for tessera.service failed")
"""


def prepare_machines(package, directory):
    """Creates the network, installs the package as the manual says, and returns the layer for `Machine`."""
    require("unshare", "nsenter", "systemctl", "openssl", "curl")
    run("ip", "link", "add", "lan", "up", "address", "02:00:00:00:00:10", "type", "bridge")
    run("ip", "address", "add", "192.0.2.10/24", "dev", "lan")
    return install(package, directory, block("get-started/production.md", "install"))


def write_hosts(root, network):
    (root / "etc/hosts").write_text("".join(f"{network}.{number} otp{number}.example.com\n" for number in range(1, 10)))


def in_parallel(function, *arguments):
    with ThreadPoolExecutor() as pool:
        return list(pool.map(function, *arguments))


class Machine(System):
    """Leaving a `with` block frees the machine's number."""

    def __init__(self, number, layer):
        super().__init__(layer, f"otp{number}")
        self.number, self.name, self.address = number, f"otp{number}.example.com", f"192.0.2.{number}"
        LOGS.add(self.root / "run/tessera.log")
        unit = self.run("cat /lib/systemd/system/tessera.service")
        add_script(self.root, "systemctl", SYSTEMCTL.format(**dict(re.findall(r"^(\w+)=(.*)$", unit, re.MULTILINE))))
        add_script(self.root, "start-notify", START_NOTIFY)
        # /etc/hosts could be a link that leads out of the overlay.
        self.run("mkdir -p /run/systemd/system; rm -f /etc/hosts")
        write_hosts(self.root, "192.0.2")
        self.holder = subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec sleep infinity"], stdout=subprocess.PIPE)
        self.holder.stdout.readline()
        self.shell = ["nsenter", f"--net=/proc/{self.holder.pid}/ns/net", *self.shell]
        # A fixed MAC address keeps ARP caches valid when a number is reused.
        run(
            *f"ip link add otp{number} type veth peer name eth0 address 02:00:00:00:00:0{number} netns".split(), self.holder.pid
        )
        run("ip", "link", "set", f"otp{number}", "master", "lan", "up")
        self.run(f"ip link set lo up; ip address add {self.address}/24 dev eth0; ip link set eth0 up")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        run("ip", "link", "delete", f"otp{self.number}")
        self.holder.kill()
        self.holder.communicate()

    def fails(self, script, message):
        """The command fails with this message. Unless a node is running, no file on the machine is added or removed."""
        self.run("touch /etc/tessera /var/lib .")
        before = set(self.changes.rglob("*"))
        super().fails(script, message)
        assert (self.root / "run/tessera.pid").exists() or set(self.changes.rglob("*")) == before, f"{script} left files behind"

    def answer(self, script, dialogue):
        """Runs a command on a terminal, answers each question, and returns what the terminal showed."""
        terminal, device = pty.openpty()
        process = subprocess.Popen([*self.shell, script], env=ENVIRONMENT, stdin=device, stdout=device, stderr=device)
        os.close(device)
        screen, position, pending = "", 0, list(dialogue)
        while select.select([terminal], [], [], TIMEOUT)[0]:
            try:
                screen += os.read(terminal, 4096).decode()
            except OSError:  # The command has closed the terminal.
                break
            if pending and pending[0][0] in screen[position:]:
                position = len(screen)
                os.write(terminal, f"{pending.pop(0)[1]}\n".encode())
        assert not pending and process.wait(TIMEOUT) == 0, screen
        return screen

    def start(self):
        self.run("systemctl enable --now tessera")

    def kill(self):
        pid = int((self.root / "run/tessera.pid").read_text())
        os.kill(pid, signal.SIGKILL)
        wait_for("the node to exit", lambda: not Path(f"/proc/{pid}").exists())

    def destroy(self):
        """Leaves a machine on which only the package is installed."""
        self.kill()
        self.run("rm -rf /etc/tessera/* /etc/tessera-backup/* /var/lib/tessera* /var/backups/tessera /run/tessera.pid .local")

    def renumber(self, network):
        self.address = f"{network}.{self.number}"
        self.run(f"ip address flush dev eth0; ip address add {self.address}/24 dev eth0")

    def wait_until_ready(self, host):
        command = f"curl --fail --silent --cacert /etc/tessera/ca.pem https://{host}:7480/readyz"
        wait_for(f"{host} to be ready", lambda: self.attempt(command).returncode == 0)

    def wait_for_three_voters(self):
        wait_for("three voters", lambda: "3 of 3 voters" in self.run("tessera cluster status"))
