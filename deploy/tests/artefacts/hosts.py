"""Fresh Debian hosts that boot systemd, on a bridge with no route out. Needs private mount and network namespaces."""

import contextlib
import secrets
import shutil
import tempfile
from pathlib import Path

from harness.client import Client
from harness.paths import TARGET
from harness.process import Process, attempt, output_of, require, run
from harness.wait import TIMEOUT, wait_for

# The address of the tests themselves.
BRIDGE = "192.0.2.10"
NAMES = "127.0.0.1 localhost\n" + "".join(f"192.0.2.{n} otp{n}.example.com otp{n}\n" for n in range(1, 10))
USER, HOME = "olga", "/home/olga"
ENVIRONMENT = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": HOME, "LANG": "C.UTF-8"}


def prepare_hosts(directory):
    """Creates the network, and returns the image for `Host`."""
    require("systemd-nspawn", "nsenter")
    run("ip", "link", "add", "lan", "up", "address", "02:00:00:00:00:10", "type", "bridge")
    run("ip", "address", "add", f"{BRIDGE}/24", "dev", "lan")
    # systemd-nspawn keeps its state in /run.
    for path in ("/run", directory):
        run("mount", "--types", "tmpfs", "--options", "mode=755", "tmpfs", path)
    (directory / "hosts").write_text(NAMES)
    run("mount", "--bind", directory / "hosts", "/etc/hosts")
    image = directory / "image"
    image.mkdir()
    run("tar", "--extract", "--numeric-owner", "--file", TARGET / "tools/host.tar", "--directory", image)
    script = f"""
        useradd --create-home {USER}
        echo '{USER} ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/{USER}
        echo 'APT::Get::Assume-Yes "true"; APT::Install-Recommends "false";' >/etc/apt/apt.conf.d/99test
        # apt's timers would take its lock at random times.
        rm -f /etc/resolv.conf /etc/systemd/system/timers.target.wants/*
        apt-cache gencaches
    """
    run("chroot", image, "sh", "-ec", script, env=ENVIRONMENT)
    return image


@contextlib.contextmanager
def new_cgroups():
    """Yields a new cgroup below this process's in each hierarchy that systemd writes to, so that the caller's limits hold."""
    root = Path("/sys/fs/cgroup")
    mounts = {"": root} if (root / "cgroup.procs").exists() else {"": root / "unified", "name=systemd": root / "systemd"}
    own = dict(line.split(":", 2)[1:] for line in Path("/proc/self/cgroup").read_text().splitlines())
    # One name for all, because systemd-nspawn copies its path from one hierarchy to the other.
    child = f"tessera-host-{secrets.token_hex(4)}"
    cgroups = [f"{path}{own[name]}/{child}" for name, path in mounts.items() if path.exists()]
    run("mkdir", *cgroups)
    try:
        yield cgroups
    finally:
        run("find", *cgroups, "-depth", "-type", "d", "-delete")


class Host(contextlib.ExitStack):
    """Runs within a `with` block. Scripts run as a user who may use sudo, and whose home directory has copies of `files`."""

    def __init__(self, number, image, *files):
        super().__init__()
        self.number, self.name, self.address = number, f"otp{number}.example.com", f"192.0.2.{number}"
        self.directory = Path(tempfile.mkdtemp(prefix=f"otp{number}-", dir=image.parent))
        self.root, upper, work = paths = [self.directory / name for name in ("root", "upper", "work")]
        for path in paths:
            path.mkdir()
        run("mount", "-t", "overlay", "overlay", "-o", f"lowerdir={image},upperdir={upper},workdir={work}", self.root)
        self.home = self.root / HOME.lstrip("/")
        self.upload(*files)
        # Debian's installer maps a host's own name to a loopback address.
        (self.root / "etc/hosts").write_text(NAMES.replace(self.address, "127.0.1.1"))
        (self.root / "etc/hostname").write_text(f"otp{number}\n")

    def __enter__(self):
        try:
            self.connect()
            self.boot()
        except BaseException:
            self.close()
            raise
        return self

    def connect(self):
        name = f"otp{self.number}"
        run("ip", "netns", "add", name)
        self.callback(run, "ip", "netns", "delete", name)
        # A fixed MAC address keeps ARP caches valid when a number is reused.
        run(*f"ip link add {name} master lan up type veth peer eth0 address 02:00:00:00:00:0{self.number} netns {name}".split())
        self.callback(run, "ip", "link", "delete", name)
        run("ip", "-netns", name, "address", "add", f"{self.address}/24", "dev", "eth0")
        for device in ("lo", "eth0"):
            run("ip", "-netns", name, "link", "set", device, "up")

    def boot(self):
        name = f"otp{self.number}"
        join = "".join(f"echo 0 >'{cgroup}/cgroup.procs'; " for cgroup in self.enter_context(new_cgroups()))
        nspawn = f"""systemd-nspawn --boot --machine={name} --network-namespace-path=/run/netns/{name} --register=no --keep-unit
            --resolv-conf=off --link-journal=no --console=read-only --directory""".split()
        settings = ["systemd.journald.forward_to_console", "systemd.show_status=no", "systemd.mask=console-getty.service"]
        command = ["sh", "-ec", f'{join}exec "$@"', "-", *nspawn, self.root, *settings]
        self.container = self.enter_context(Process(*command, log=self.directory / "console.log", env=ENVIRONMENT))
        self.container.expect("Startup finished")
        init = run("pgrep", "--parent", self.container.pid).strip()
        user = ["setpriv", "--reuid", USER, "--regid", USER, "--clear-groups"]
        self.enter = ["nsenter", "--target", init, "--all", *user, "env", "--chdir", HOME]

    def reboot(self):
        self.container.stop()
        self.boot()

    def upload(self, *files):
        for file in files:
            shutil.copy(file, self.home)

    def attempt(self, script, stdin=""):
        return attempt(*self.enter, "sh", "-ec", script, input=stdin, env=ENVIRONMENT, timeout=TIMEOUT)

    def run(self, script, stdin=""):
        return output_of(self.attempt(script, stdin))

    def service(self, name):
        """Returns a property of the node's unit."""
        return self.run(f"systemctl show tessera --value --property {name}").strip()

    def wait_until_ready(self):
        check = "sudo tessera server --config /etc/tessera/node.toml --check-ready"
        wait_for(f"{self.name} to be ready", lambda: self.attempt(check).returncode == 0)

    def tessera(self, arguments):
        return self.run(f"sudo tessera {arguments}")

    def client(self, key=""):
        return Client(f"https://{self.name}:7480", key=key, ca=self.root / "etc/tessera/ca.pem")
