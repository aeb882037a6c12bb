"""Sets up sshd and FreeRADIUS for `gateways.py`, following the documentation."""

import itertools
import re
import shutil
import socket
import subprocess
import threading

from gateway_nodes import HOST_USERS
from gateway_packets import log_in, start_freeradius
from package import REPOSITORY, run
from tools import TIMEOUT, wait_for

# The Unix password of every user.
PASSWORD = "password-of-the-host"
# The port of a second sshd, which uses the PAM service `strict` and has no emergency rule.
STRICT = 23
# The port of a third sshd, which uses the PAM service `keyless` and does not ask for a key.
KEYLESS = 24
# The maximum timeout, for logins that must get a result. Outage tests omit it, because they wait for the full timeout.
LONG_TIMEOUT = "timeout=120"
UNAVAILABLE = "Authentication service cannot retrieve authentication info"
REFUSED, ACCEPTED, BROKEN = "Authentication failure", "successfully authenticated", "Error in service module"
NODE = f"url=https://otp1.example.com:7480 CA_file=/etc/ssl/tessera/https-ca.pem {LONG_TIMEOUT}"
# Relays ssh's prompts to the test, one per line, and returns the test's answers.
ASKPASS = """#!/bin/sh
printf 'prompt %s' "$1" | tr '\\n' '\\t' >&2; echo >&2
IFS= read -r answer; printf '%s\\n' "$answer"
"""


def blocks(page, kind):
    return re.findall(rf"```{kind}\n(.*?)```", (REPOSITORY / "docs/guides" / page).read_text(), re.DOTALL)


class SshHost:
    def __init__(self, root, nodes, package):
        self.root, self.lines, self.services = root, [], itertools.count()
        # Use a private /dev to hold the syslog socket.
        run("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", root / "dev")
        for name in ("null", "urandom", "random", "tty"):
            (root / "dev" / name).touch()
            run("mount", "--bind", f"/dev/{name}", root / "dev" / name)
        self.syslog = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.syslog.bind(str(root / "dev/log"))
        threading.Thread(target=self.keep_log, daemon=True).start()
        for source, target in [(package, "pam.deb"), (nodes.ca, "https-ca.pem"), (nodes.hosts, "etc/hosts")]:
            shutil.copy(source, root / target)
        (root / "askpass").write_text(ASKPASS)
        # Most tests use the policies' rules. `application_keys` runs the rule as printed.
        (root / "etc/pam.d/tessera").write_text(re.sub(r"key_file=\S+", "realm=office", "".join(blocks("ssh.md", "pam"))))
        (root / "etc/ssh/sshd_config.d/10-tessera.conf").write_text("".join(blocks("ssh.md", "sshd")))
        self.run(f"""
            dpkg --install --no-triggers /pam.deb
            install -D -m 644 /https-ca.pem /etc/ssl/tessera/https-ca.pem
            for user in {" ".join(HOST_USERS)}; do id $user || useradd -d / $user; echo $user:{PASSWORD} | chpasswd; done
            groupadd -f emergency; usermod -aG emergency boss; usermod -aG emergency carla
            sed -i 's/@include common-auth/@include tessera/; /pam_loginuid/d' /etc/pam.d/sshd
            cp /etc/pam.d/sshd /etc/pam.d/strict; sed -i 's/@include tessera/@include alone/' /etc/pam.d/strict
            head -n -2 /etc/pam.d/tessera | sed 's/\\[.*]/requisite/' >/etc/pam.d/alone; ln -s sshd /usr/sbin/strict
            chmod +x /askpass; mkdir -p /run/sshd; ssh-keygen -A; ssh-keygen -q -t ed25519 -N '' -f /key
            /usr/sbin/sshd -o AuthorizedKeysFile=/key.pub -o StrictModes=no -o ListenAddress=127.0.0.1:22
            /usr/sbin/strict -o AuthorizedKeysFile=/key.pub -o StrictModes=no -o ListenAddress=127.0.0.1:{STRICT}
            ln -s sshd /usr/sbin/keyless
            /usr/sbin/keyless -o AuthenticationMethods=keyboard-interactive -o DenyUsers=olga \
                -o ListenAddress=127.0.0.1:{KEYLESS}
        """)
        self.set_long_timeout(True)
        wait_for("sshd", lambda: self.log().count("Server listening") == 3)

    def run(self, script):
        return run("chroot", self.root, "sh", "-ec", script)

    def set_long_timeout(self, is_long):
        """Adds `LONG_TIMEOUT` to the documented PAM rules, or removes it."""
        plain, extended = "pam_tessera.so", f"pam_tessera.so {LONG_TIMEOUT}"
        for service in ("tessera", "alone"):
            file = self.root / "etc/pam.d" / service
            file.write_text(file.read_text().replace(extended, plain).replace(plain, extended if is_long else plain))

    def keep_log(self):
        while True:
            self.lines.append(self.syslog.recv(65536).decode(errors="replace"))

    def log(self):
        return "\n".join(self.lines)

    def ssh(self, user, *answers, port=22):
        """Returns whether the login succeeded, and the prompts. A callable answer gets the prompt, then Enter is sent."""
        command = ["chroot", self.root, "env", "LC_ALL=C.UTF-8", "SSH_ASKPASS=/askpass", "SSH_ASKPASS_REQUIRE=force"]
        command += f"timeout {TIMEOUT} ssh -p {port} -F none -i /key".split()
        command += ["-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null"]
        command += ["-o", "NumberOfPasswordPrompts=1", "-o", "KexAlgorithms=curve25519-sha256", f"{user}@127.0.0.1", "true"]
        answers, prompts = iter(answers), []
        with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE, encoding="utf-8") as ssh:
            for line in ssh.stderr:
                if found := re.match(r"prompt \(\S+\) (.*)", line):
                    prompts.append(found[1].replace("\t", "\n"))
                    answer = next(answers, "")
                    print((answer(prompts[-1]) or "") if callable(answer) else answer, file=ssh.stdin, flush=True)
        assert ssh.returncode != 124, f"ssh hangs after the prompts {prompts}"
        return ssh.returncode == 0, prompts

    def service(self, options, before="", name=None):
        """Writes a PAM service that has the module without an emergency rule, and returns its name."""
        name = name or f"test-{next(self.services)}"
        (self.root / "etc/pam.d" / name).write_text(f"{before}auth requisite pam_tessera.so {options}\n")
        return name

    def pam(self, options, user, typed, encoding="utf-8", before="", operation="authenticate"):
        """Runs pamtester on a new service, and returns its result message."""
        command = ["chroot", self.root, "pamtester", self.service(options, before), user, operation]
        done = subprocess.run(command, input=f"{typed}\n", capture_output=True, encoding=encoding, timeout=TIMEOUT, check=False)
        return re.search("pamtester: (.*)", done.stdout + done.stderr)[1]


class Radius:
    def __init__(self, host):
        shutil.copytree(REPOSITORY / "deploy/freeradius", host.root / "deploy/freeradius")
        steps = blocks("other-clients.md", "sh")[0].splitlines()
        host.run("\n".join(step for step in steps if not step.startswith("apt ") and "systemctl" not in step))
        start_freeradius(["chroot", host.root, "freeradius"], host.root / "radius.log")

    def ask(self, user, password, state=None, seconds=TIMEOUT):
        return log_in(("127.0.0.1", 1812), "testing123", user, password, state, seconds)
