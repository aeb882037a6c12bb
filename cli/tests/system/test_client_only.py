#!/usr/bin/env python3
"""Runs a client-only build against three nodes over HTTPS: client_only.py SERVER CLIENT

A CLIENT that ends in .exe runs under Wine. Needs root, for a private network namespace.
"""

import contextlib
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
import tomllib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pexpect

from tools import TIMEOUT, require, wait_for

SERVER, PROGRAM = (Path(argument).resolve() for argument in sys.argv[1:3])
IS_WINDOWS = PROGRAM.suffix == ".exe"
CLIENT = ["wine", str(PROGRAM)] if IS_WINDOWS else [str(PROGRAM)]
CLUSTER = "7c9e6679-7425-40de-944b-e07fc1f90ae7"
URLS = {node: f"https://localhost:748{node}" for node in (1, 2, 3)}
PASSWORD = "Grüße-€-secret"
# RFC 4226, appendix D.
SEED, FIRST_OTP = b"12345678901234567890".hex(), "755224"
DOCUMENTS = "Zoë's files"
MISSING = "this client-only build does not include"


def server(line):
    return subprocess.run([SERVER, *line.split()], check=True, stdout=subprocess.PIPE, text=True).stdout


def run(line, *more, stdin=""):
    return subprocess.run([*CLIENT, *line.split(), *more], input=stdin, capture_output=True, text=True, timeout=TIMEOUT)


def tessera(line, *more, code=0, stdin=""):
    """Returns the standard output, or the standard error of a command that is expected to fail."""
    result = run(line, *more, stdin=stdin)
    assert result.returncode == code, result
    return result.stderr if code else result.stdout


def document(name, text=None):
    """Returns a path for the client. `text` is saved there as `>` of Windows PowerShell saves it."""
    path = Path("wine/drive_c", DOCUMENTS, name)
    path.parent.mkdir(parents=True, exist_ok=True)
    if text is not None:
        path.write_text(text, encoding="utf-16", newline="\r\n")
    return rf"C:\{DOCUMENTS}\{name}" if IS_WINDOWS else str(path)


def start_node(stack, node):
    files = f"--ca ca.pem --ca-key ca.key --out {node}.pem --key-out {node}.key"
    server(f"cert node --cluster-id {CLUSTER} --node-id {node} --host localhost {files}")
    members = ", ".join(f'{{ id = {peer}, cluster = "localhost:758{peer}", http = "{url}" }}' for peer, url in URLS.items())
    Path(f"{node}.toml").write_text(f"""
        members = [{members}]
        node = {{ id = {node}, data_dir = "data-{node}" }}
        admin = {{ password = "{PASSWORD}" }}
        [http]
        listen = "127.0.0.1:748{node}"
        url = "{URLS[node]}"
        certificate_file = "{node}.pem"
        private_key_file = "{node}.key"
        [cluster]
        id = "{CLUSTER}"
        listen = "127.0.0.1:758{node}"
        advertise = "localhost:758{node}"
        bootstrap = {json.dumps(node == 1)}
        commit_timeout_ms = 60000
        key_file = "cluster.key"
        ca_file = "ca.pem"
        certificate_file = "{node}.pem"
        private_key_file = "{node}.key"
    """)
    server(f"server --config {node}.toml --check-config")
    with Path(f"{node}.log").open("w") as log:
        process = stack.enter_context(subprocess.Popen([SERVER, "server", "--config", f"{node}.toml"], stdout=log, stderr=log))
    stack.callback(process.kill)
    return process


def is_ready(node):
    return subprocess.run([SERVER, "server", "--config", f"{node}.toml", "--check-ready"], capture_output=True).returncode == 0


def start_wine(stack):
    # Without these overrides Wine offers to download .NET and a browser, and adds entries to the desktop's menu.
    overrides = "mscoree,mshtml,winemenubuilder.exe="
    os.environ.update(WINEPREFIX=str(Path("wine").resolve()), WINEDEBUG="-all", WINEDLLOVERRIDES=overrides, DISPLAY="")
    Path("wine").mkdir()
    subprocess.run(["wineserver", "--persistent"], check=True)
    # Both affect only this prefix.
    stack.callback(subprocess.run, ["wineserver", "--wait"])
    stack.callback(subprocess.run, ["wineserver", "--kill"])
    subprocess.run(["wine", "wineboot", "--init"], check=True, stdin=subprocess.DEVNULL)
    library = Path("wine/drive_c/windows/system32/bcryptprimitives.dll")
    if not library.exists():
        compile_for_wine("process_prng.c", "-shared", "-o", library)


def compile_for_wine(source, *options):
    subprocess.run(["x86_64-w64-mingw32-gcc", Path(__file__).with_name("wine") / source, *options], check=True)


def on_terminal(line, *dialogue, code=0, columns=100, program=CLIENT):
    """Answers prompts, given as pairs of a pattern and keys, and returns what the terminal received."""
    script = f"stty iutf8 && exec {shlex.join(program)} {line}"
    with pexpect.spawn("sh", ["-c", script], encoding="utf-8", timeout=TIMEOUT, dimensions=(60, columns)) as child:
        screen = ""
        for prompt, keys in dialogue:
            child.expect(prompt)
            screen += child.before + child.after
            child.send(keys)
        screen += child.read()
        assert child.wait() == code, (child.exitstatus, screen)
    return screen


def log_in():
    options = ["--url", ",".join(URLS.values()), "--ca", document("ca.pem", Path("ca.pem").read_text())]
    tessera("login --user admin --password -", *options, stdin=f"\ufeff{PASSWORD}\r\n")


def check_commands():
    """Every command of the full program either exists or explains its absence."""

    def commands(script):
        return {path.replace(";", " ") for path in re.findall(r"'tessera;(\S+)' \{", script) if "help" not in path.split(";")}

    full, client = commands(server("completion powershell")), commands(tessera("completion powershell"))
    assert {"token init", "key rotate", "cluster status"} <= client < full
    for line in [*(full - client), "dev --nodes 3", "server --help", "--json key new x", "audit verify --file a --key b"]:
        assert MISSING in tessera(line, code=2), line
    assert MISSING not in tessera("tokne", code=2)
    assert tessera("--version") == server("--version").replace("\n", " (client only)\n")


def check_session():
    assert "--ca FILE" in tessera(f"login --url {URLS[1]} --user admin --password x", code=3)
    session = Path("state/tessera/session.json")
    if IS_WINDOWS:
        session = next(Path("wine/drive_c/users").glob("*/AppData/Local")) / "tessera/session.json"
        # Unlike Windows, Wine adds the directory's entries even to a protected list. It still creates files with mode 644.
        session.parent.mkdir(0o700)
    log_in()
    # Wine stores an access control list as a mode, and full access for the user alone as 770.
    modes = [f"{file.stat().st_mode & 0o777:o}" for file in session.parent.iterdir()]
    assert modes == ["770" if IS_WINDOWS else "600"] * 2, modes
    session.chmod(0o644)
    assert ("other users can access it" if IS_WINDOWS else "mode 644") in tessera("token list", code=1)
    log_in()
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(tessera, [f"login --use {URLS[2]}"] * 12))
    assert len(json.loads(tessera("cluster status --json"))["nodes"]) == 3
    tessera("logout")
    assert not session.exists()
    tessera(f"token list --url {URLS[1]}", code=4)
    log_in()


def check_administration():
    users = document("users.csv", "zoë,1,李,Zoë,zoe@example.com,,,x\n")
    tessera("user import --resolver staff --plaintext-passwords", users)
    tessera("realm set office --resolver staff")
    tessera("token import", document("tokens.csv", f"OATH1,{SEED},hotp\n"))
    tessera("token assign OATH1 zoë --realm office")
    tessera("token set-pin OATH1 1234")
    for code in (0, 1):
        tessera(f"token check --owner zoë --realm office 1234{FIRST_OTP}", code=code)
    listing = tessera("user list --realm office --json")
    assert "李" in str(json.loads(listing)) and listing.isascii() == IS_WINDOWS, listing
    tessera("audit export --csv", document("audit.csv"))
    assert "OATH1" in Path("wine/drive_c", DOCUMENTS, "audit.csv").read_text()
    assert document("none.csv") in tessera("token import", document("none.csv"), code=1)
    exported = tessera("config export")
    tessera("config set DefaultMaxFailCount 7")
    tessera("config apply --prune", document("tessera.toml", exported))
    assert tomllib.loads(tessera("config export")) == tomllib.loads(exported)
    for line in ("key status", "audit verify", "config history", "undo list", "sink list", "protection list"):
        json.loads(tessera(line, "--json"))


def check_terminal():
    screen = on_terminal("login", (r"\[admin\]:", "\r"), ("admin:", f"wrong\x15ä\x7f{PASSWORD}\r"))
    assert "logged" in screen and "secret" not in screen and "wrong" not in screen, screen
    if IS_WINDOWS:
        compile_for_wine("ctrl_c.c", "-o", "ctrl_c.exe")
        on_terminal("login --user admin", code=130, program=["wine", "ctrl_c.exe", f"Z:{PROGRAM}"])
    else:
        on_terminal("login --user admin", ("admin:", "half\x03"), code=130)
    # The visible answer shows that echo is back after the hidden prompt.
    dialogue = ("Password:", f"{PASSWORD}\r"), (r"\[y/N\]", "Q\r")
    assert "Q" in on_terminal("realm delete office --user admin --password -", *dialogue, code=1)
    assert "█" in on_terminal("token init --type totp")
    assert "CLIENT" in on_terminal("audit search", columns=200)
    assert "CLIENT" not in on_terminal("audit search", columns=80)


def check_completion():
    for name in ("tessera", "tessera.exe"):
        Path(name).write_text(f'#!/bin/sh\nexec {shlex.join(CLIENT)} "$@"\n')
        Path(name).chmod(0o755)
    expected = {
        "tessera tok": "token",
        "tessera token list --desc": "--descending",
        "tessera token list --realm of": "office",
        "tessera.exe user list --resolver st": "staff",
        "tessera token disable OA": "OATH1",
        "tessera realm delete ": "linotp_admins office",
    }
    script = ['$env:PATH = "${PWD}:$env:PATH"', "tessera completion powershell | Out-String | Invoke-Expression"]
    script += [f"(TabExpansion2 '{line}' {len(line)}).CompletionMatches.CompletionText -join ' '" for line in expected]
    shell = ["pwsh", "-NoProfile", "-NonInteractive", "-Command", "\n".join(script)]
    result = subprocess.run(shell, input="", capture_output=True, text=True, timeout=TIMEOUT)
    assert result.stdout.splitlines() == list(expected.values()), result


def main():
    if not os.environ.pop("TESSERA_CLIENT_INSIDE", None):
        require("unshare", "ip", "pwsh", CLIENT[0])
        os.environ["TESSERA_CLIENT_INSIDE"] = "1"
        os.execvp("unshare", ["unshare", "--net", sys.executable, __file__, SERVER, PROGRAM])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="tessera-client-"))
        stack.enter_context(contextlib.chdir(directory))
        os.environ.update(HOME=directory, XDG_STATE_HOME=f"{directory}/state", LC_ALL="C.UTF-8")
        os.environ.update(POWERSHELL_TELEMETRY_OPTOUT="1", POWERSHELL_UPDATECHECK="Off")
        os.umask(0o077)
        server("key new cluster.key")
        server(f"cert ca --cluster-id {CLUSTER} --out ca.pem --key-out ca.key")
        nodes = [start_node(stack, node) for node in URLS]
        # The client must protect its files by itself.
        os.umask(0o022)
        if IS_WINDOWS:
            start_wine(stack)
        wait_for("the nodes", lambda: all(map(is_ready, URLS)), interval=1)
        for check in (check_session, check_administration, check_terminal, check_completion, check_commands):
            check()
            print(f"{PROGRAM.name}: {check.__name__} passed", flush=True)
        nodes[0].kill()
        assert "OATH1" in tessera(f"token list --timeout {TIMEOUT}"), "no failover to the second node"


if __name__ == "__main__":
    main()
