"""A private SoftHSM token."""

import base64
import os
import re
import subprocess

from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from tools import require

MODULE = "/usr/lib/softhsm/libsofthsm2.so"
PIN = "hsm-pin-73914"


class Token:
    """The token `tessera`, with the non-extractable AES key `cluster-wrap`."""

    def __init__(self, directory):
        require("softhsm2-util", "pkcs11-tool")
        self.tokens, self.pin_file, config = directory / "tokens", directory / "pin", directory / "softhsm2.conf"
        self.tokens.mkdir(parents=True)
        config.write_text(f"directories.tokendir = {self.tokens}\n")
        self.pin_file.touch(0o600)
        self.pin_file.write_text(f"{PIN}\r\n")
        self.environment = {**os.environ, "SOFTHSM2_CONF": str(config)}
        self.run("softhsm2-util", "--init-token", "--free", "--label", "tessera", "--pin", PIN, "--so-pin", "12345678")
        self.add_key("cluster-wrap", "01")

    def run(self, *command, stdin=b""):
        done = subprocess.run(command, input=stdin, env=self.environment, capture_output=True, check=False)
        assert done.returncode == 0, done.stderr.decode()
        return done.stdout

    def tool(self, options, stdin=b""):
        return self.run(*f"pkcs11-tool --module {MODULE} --token-label tessera --pin {PIN} {options}".split(), stdin=stdin)

    def add_key(self, label, number):
        self.tool(f"--keygen --key-type AES:32 --label {label} --id {number} --sensitive --private")

    def settings(self, module=MODULE, key="cluster-wrap"):
        values = {"module": module, "token": "tessera", "key": key, "pin_file": self.pin_file}
        return "[key_wrap]\n" + "".join(f'pkcs11_{name} = "{value}"\n' for name, value in values.items())

    def unwrap(self, key_file):
        """Returns a key file's data key and cluster keys, without using Tessera."""
        pattern = r"^(tessera-wrapped.*)data-key (\S+)\ncontent (\S+)"
        header, *parts = re.search(pattern, key_file.read_text(), re.MULTILINE | re.DOTALL).groups()
        wrapped, content = map(base64.b64decode, parts)
        data_key = self.tool(f"--decrypt --id 01 --mechanism AES-CBC --iv {wrapped[:16].hex()}", wrapped[16:])
        text = AESGCM(data_key).decrypt(content[:12], content[12:], header.encode()).decode()
        return data_key, [bytes.fromhex(key) for key in re.findall(r"^key \d+ (\w+)$", text, re.MULTILINE)]
