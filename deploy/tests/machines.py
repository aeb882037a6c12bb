"""Machines for the tests of setup: each has its own network namespace and its own copy of a system with the package."""

import os
import pty
import re
import select
import signal
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from package import REPOSITORY, mount_overlay, run
from page_blocks import named_blocks
from tools import TIMEOUT, require, wait_for

ENVIRONMENT = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/home/operator"}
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
# Requests must not time out on a slow machine.
export TESSERA_CLUSTER_COMMIT_TIMEOUT_MS=60000
as_service="setpriv --reuid {User} --regid {Group} --clear-groups --no-new-privs"
$as_service {ExecStartPre} >/dev/null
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


def create_network():
    run("ip", "link", "set", "lo", "up")
    run("ip", "link", "add", "lan", "up", "address", "02:00:00:00:00:10", "type", "bridge")
    run("ip", "address", "add", "192.0.2.10/24", "dev", "lan")


def add_script(root, name, text):
    (root / "usr/local/bin" / name).write_text(text)
    (root / "usr/local/bin" / name).chmod(0o755)


def write_hosts(root, network):
    (root / "etc/hosts").write_text("".join(f"{network}.{number} otp{number}.example.com\n" for number in range(1, 10)))


def in_parallel(function, *arguments):
    with ThreadPoolExecutor() as pool:
        return list(pool.map(function, *arguments))


def install(package, command, directory):
    """Installs the package on an overlay with the given command, and returns the layer with the changes."""
    root = mount_overlay(directory)
    add_script(root, "sudo", '#!/bin/sh\nexec "$@"\n')
    (root / "download").mkdir()
    (root / "download" / package.name).write_bytes(package.read_bytes())
    # There is no network from which to fetch the recommended time daemon.
    (root / "etc/apt/apt.conf.d/99tessera-test").write_text('APT::Install-Recommends "false";\n')
    run("chroot", root, "sh", "-ec", f"rm -f /var/lib/man-db/auto-update; cd /download; {command}", env=ENVIRONMENT)
    unit = run("chroot", root, "cat", "/lib/systemd/system/tessera.service")
    add_script(root, "systemctl", SYSTEMCTL.format(**dict(re.findall(r"^(\w+)=(.*)$", unit, re.MULTILINE))))
    add_script(root, "start-notify", START_NOTIFY)
    for name in ("run/systemd/system", "home/operator"):
        (root / name).mkdir(parents=True, exist_ok=True)
    # It could be a link that leads out of the overlay.
    (root / "etc/hosts").unlink(missing_ok=True)
    write_hosts(root, "192.0.2")
    run("umount", "--recursive", "--lazy", root)
    return directory / "changes/upper"


class Machine:
    def __init__(self, number, layer):
        self.number, self.name, self.address = number, f"otp{number}.example.com", f"192.0.2.{number}"
        directory = layer.parent / f"otp{number}"
        self.root, self.changes = directory / "root", directory / "upper"
        self.home = self.root / "home/operator"
        for name in ("root", "upper", "work"):
            (directory / name).mkdir(parents=True)
        run(
            "mount",
            "-t",
            "overlay",
            "overlay",
            "-o",
            f"lowerdir={layer}:/,upperdir={self.changes},workdir={directory}/work",
            self.root,
        )
        for name in ("proc", "dev"):
            run("mount", "--rbind", f"/{name}", self.root / name)
        holder = subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec sleep infinity"], stdout=subprocess.PIPE)
        holder.stdout.readline()
        self.shell = [
            "nsenter",
            f"--net=/proc/{holder.pid}/ns/net",
            "chroot",
            self.root,
            "env",
            "-C",
            "/home/operator",
            "sh",
            "-ec",
        ]
        run("ip", "link", "add", f"otp{number}", "type", "veth", "peer", "name", "eth0", "netns", holder.pid)
        run("ip", "link", "set", f"otp{number}", "master", "lan", "up")
        self.run(f"ip link set lo up; ip address add {self.address}/24 dev eth0; ip link set eth0 up")

    def attempt(self, script, stdin=""):
        return subprocess.run(
            [*self.shell, script], input=stdin, env=ENVIRONMENT, capture_output=True, text=True, check=False, timeout=TIMEOUT
        )

    def run(self, script, stdin=""):
        done = self.attempt(script, stdin)
        assert done.returncode == 0, f"{script}: {done.stdout}{done.stderr}"
        return done.stdout

    def fails(self, script, message):
        """The command fails with this message. Unless a node is running, no file on the machine is added or removed."""
        self.run("touch /etc/tessera /var/lib .")
        before = set(self.changes.rglob("*"))
        done = self.attempt(script)
        assert done.returncode != 0 and message in done.stderr, f"{script}: {done.stdout}{done.stderr}"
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
        # The test is the init process of its PID namespace, so it has adopted the node.
        os.waitpid(pid, 0)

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

    def log(self):
        path = self.root / "run/tessera.log"
        return path.read_text() if path.exists() else ""


def run_on_machines(count, check):
    """Restarts the script in private namespaces, and calls `check` with that many machines."""
    if "TESSERA_SETUP_DIRECTORY" not in os.environ:
        require("unshare", "nsenter", "ip", "systemctl", "radclient", "oathtool", "openssl", "curl")
        with tempfile.TemporaryDirectory(prefix="tessera-setup-") as directory:
            command = ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", sys.executable, sys.argv[0]]
            sys.exit(subprocess.run(command, env={**os.environ, "TESSERA_SETUP_DIRECTORY": directory}, check=False).returncode)
    package = max((REPOSITORY / "target/debian").glob("tessera_*.deb"), key=lambda path: path.stat().st_mtime)
    create_network()
    layer = install(package, named_blocks("get-started/production.md")["install"], Path(os.environ["TESSERA_SETUP_DIRECTORY"]))
    machines = [Machine(number, layer) for number in range(1, count + 1)]
    try:
        check(machines)
    except Exception:
        for machine in machines:
            print(f"--- log of {machine.address}\n{machine.log()[-3000:]}", flush=True)
        raise
