"""A private SoftHSM token."""

import os
import subprocess
from pathlib import Path

from harness.process import require

MODULE = "/usr/lib/softhsm/libsofthsm2.so"
PIN = "hsm-pin-73914"


class Token:
    """The token `tessera`, with the non-extractable AES key `cluster-wrap`."""

    def __init__(self, directory: Path) -> None:
        require("softhsm2-util", "pkcs11-tool")
        self.tokens, self.pin_file, config = directory / "tokens", directory / "pin", directory / "softhsm2.conf"
        self.tokens.mkdir(parents=True)
        config.write_text(f"directories.tokendir = {self.tokens}\n")
        self.pin_file.touch(0o600)
        self.pin_file.write_text(f"{PIN}\r\n")
        self.environment = {**os.environ, "SOFTHSM2_CONF": str(config)}
        self.run("softhsm2-util", "--init-token", "--free", "--label", "tessera", "--pin", PIN, "--so-pin", "12345678")
        self.add_key("cluster-wrap", "01")

    def run(self, *command: str, stdin: bytes = b"") -> bytes:
        done = subprocess.run(command, input=stdin, env=self.environment, capture_output=True, check=False)
        assert done.returncode == 0, done.stderr.decode()
        return done.stdout

    def tool(self, options: str, stdin: bytes = b"") -> bytes:
        return self.run(*f"pkcs11-tool --module {MODULE} --token-label tessera --pin {PIN} {options}".split(), stdin=stdin)

    def add_key(self, label: str, number: str) -> None:
        self.tool(f"--keygen --key-type AES:32 --label {label} --id {number} --sensitive --private")

    def settings(self, module: str = MODULE, key: str = "cluster-wrap") -> str:
        values = {"module": module, "token": "tessera", "key": key, "pin_file": self.pin_file}
        return "[key_wrap]\n" + "".join(f'pkcs11_{name} = "{value}"\n' for name, value in values.items())
