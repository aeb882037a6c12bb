"""A host with sshd and the PAM module, installed from its Debian package and configured as in docs/guides/ssh.md."""

import itertools
import re
import shutil
import socket
import subprocess
import threading

from gateways.office import HOST_USERS, PIN
from harness.manual import blocks
from harness.process import attempt, require, run
from harness.wait import TIMEOUT, wait_for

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


class SshHost:
    def __init__(self, office, package):
        require("pamtester", "ssh", "/usr/sbin/sshd")
        root = office.root
        self.root, self.lines, self.services = root, [], itertools.count()
        # Use a private /dev to hold the syslog socket.
        run("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", root / "dev")
        for name in ("null", "urandom", "random", "tty"):
            (root / "dev" / name).touch()
            run("mount", "--bind", f"/dev/{name}", root / "dev" / name)
        self.syslog = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.syslog.bind(str(root / "dev/log"))
        threading.Thread(target=self.keep_log, daemon=True).start()
        shutil.copy(package, root / "pam.deb")
        (root / "askpass").write_text(ASKPASS)
        # Most tests use the policies' rules. The test of application keys runs the rule as printed.
        (root / "etc/pam.d/tessera").write_text(
            re.sub(r"timeout=\d+ key_file=\S+", "realm=office", "".join(blocks("guides/ssh.md", "pam")))
        )
        (root / "etc/ssh/sshd_config.d/10-tessera.conf").write_text("".join(blocks("guides/ssh.md", "sshd")))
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

    def check_log(self):
        log = self.log()
        assert PIN not in log and PASSWORD not in log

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
        done = attempt(*command, input=f"{typed}\n", encoding=encoding, timeout=TIMEOUT)
        return re.search("pamtester: (.*)", done.stdout + done.stderr)[1]
