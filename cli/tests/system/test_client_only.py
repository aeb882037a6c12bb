"""Runs the client-only build in $TESSERA_CLIENT_BIN against three nodes over HTTPS. An .exe file runs under Wine."""

import contextlib
import json
import os
import re
import shlex
import subprocess
import tomllib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest.mock import patch

import pytest

from harness.cluster import clean_environment
from harness.otp import SEED, hotp
from harness.paths import PROGRAM as SERVER
from harness.paths import TARGET
from harness.process import attempt, require, run
from harness.wait import TIMEOUT

pytestmark = pytest.mark.platforms
PROGRAM = Path(os.environ.get("TESSERA_CLIENT_BIN", TARGET / "platforms/debug/tessera")).resolve()
IS_WINDOWS = PROGRAM.suffix == ".exe"
CLIENT = ["wine", str(PROGRAM)] if IS_WINDOWS else [str(PROGRAM)]
PASSWORD = "Grüße-€-secret"
DOCUMENTS = "Zoë's files"
MISSING = "this client-only build does not include"


def tessera(line, *more, code=0, stdin=""):
    """Returns the standard output, or the standard error of a command that is expected to fail."""
    result = attempt(*CLIENT, *line.split(), *more, input=stdin, timeout=TIMEOUT)
    assert result.returncode == code, result
    return result.stderr if code else result.stdout


def document(name, text=None):
    """Returns a path for the client. `text` is saved there as `>` of Windows PowerShell saves it."""
    path = Path("wine/drive_c", DOCUMENTS, name)
    path.parent.mkdir(parents=True, exist_ok=True)
    if text is not None:
        path.write_text(text, encoding="utf-16", newline="\r\n")
    return rf"C:\{DOCUMENTS}\{name}" if IS_WINDOWS else str(path)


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
    run("x86_64-w64-mingw32-gcc", Path(__file__).with_name("wine") / source, *options)


def on_terminal(line, *dialogue, code=0, columns=100, program=CLIENT):
    """Answers prompts, given as pairs of a pattern and keys, and returns what the terminal received."""
    # Not every tier installs it, and all of them import this file.
    import pexpect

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


def log_in(cluster):
    options = ["--url", ",".join(cluster.urls), "--ca", document("ca.pem", cluster.ca.read_text())]
    tessera("login --user admin --password -", *options, stdin=f"\ufeff{PASSWORD}\r\n")


@pytest.fixture(scope="module")
def session(directory):
    """Prepares the client's home directory, and yields the path of its session file."""
    require(CLIENT[0])
    with (
        contextlib.chdir(directory),
        patch.dict(os.environ, clean_environment(directory), clear=True),
        contextlib.ExitStack() as stack,
    ):
        os.environ.update(XDG_STATE_HOME=f"{directory}/state", LC_ALL="C.UTF-8")
        # The client must protect its files by itself.
        os.umask(0o022)
        session = Path("state/tessera/session.json")
        if IS_WINDOWS:
            start_wine(stack)
            session = next(Path("wine/drive_c/users").glob("*/AppData/Local")) / "tessera/session.json"
            # Unlike Windows, Wine adds the directory's entries even to a protected list. It still creates files with mode 644.
            session.parent.mkdir(0o700)
        yield session


@pytest.fixture(scope="module")
def cluster(session, new_cluster):
    """Three nodes with a user and her token, both imported by the client."""
    cluster = new_cluster(3, https=True, host="localhost", password=PASSWORD).create().start()
    log_in(cluster)
    users = document("users.csv", "zoë,1,李,Zoë,zoe@example.com,,,x\n")
    tessera("user import --resolver staff --plaintext-passwords", users)
    tessera("realm set office --resolver staff")
    tessera("token import", document("tokens.csv", f"OATH1,{SEED},hotp\n"))
    tessera("token assign OATH1 zoë --realm office")
    tessera("token set-pin OATH1 1234")
    return cluster


@pytest.fixture(autouse=True)
def logged_in(cluster):
    log_in(cluster)


def test_every_command_exists_or_explains_its_absence():
    def commands(script):
        return {path.replace(";", " ") for path in re.findall(r"'tessera;(\S+)' \{", script) if "help" not in path.split(";")}

    full, client = commands(run(SERVER, "completion", "powershell")), commands(tessera("completion powershell"))
    assert {"token init", "key rotate", "cluster status"} <= client < full
    for line in [*(full - client), "dev --nodes 3", "server --help", "--json key new x", "audit verify --file a --key b"]:
        assert MISSING in tessera(line, code=2), line
    assert MISSING not in tessera("tokne", code=2)
    assert tessera("--version") == run(SERVER, "--version").replace("\n", " (client only)\n")


def test_unknown_ca_is_explained(cluster, session):
    session.unlink()
    assert "--ca FILE" in tessera(f"login --url {cluster.url} --user admin --password x", code=3)


def test_session_file_must_be_private(cluster, session):
    # Wine stores an access control list as a mode, and full access for the user alone as 770.
    modes = [f"{file.stat().st_mode & 0o777:o}" for file in session.parent.iterdir()]
    assert modes == ["770" if IS_WINDOWS else "600"] * 2, modes
    session.chmod(0o644)
    assert ("other users can access it" if IS_WINDOWS else "mode 644") in tessera("token list", code=1)
    log_in(cluster)
    tessera("token list")


def test_concurrent_commands_keep_the_session_intact(cluster):
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(tessera, [f"login --use {cluster.urls[1]}"] * 12))
    assert len(json.loads(tessera("cluster status --json"))["nodes"]) == 3


def test_logout_removes_the_session(cluster, session):
    tessera("logout")
    assert not session.exists()
    tessera(f"token list --url {cluster.url}", code=4)


def test_imported_token_accepts_an_otp_once():
    for code in (0, 1):
        tessera(f"token check --owner zoë --realm office 1234{hotp(SEED, 0)}", code=code)


def test_json_keeps_non_ascii_names():
    listing = tessera("user list --realm office --json")
    assert "李" in str(json.loads(listing)) and listing.isascii() == IS_WINDOWS, listing


def test_paths_are_those_of_the_platform():
    tessera("audit export --csv", document("audit.csv"))
    assert "OATH1" in Path("wine/drive_c", DOCUMENTS, "audit.csv").read_text()
    assert document("none.csv") in tessera("token import", document("none.csv"), code=1)


def test_exported_configuration_can_be_applied():
    exported = tessera("config export")
    tessera("config set DefaultMaxFailCount 7")
    tessera("config apply --prune", document("tessera.toml", exported))
    assert tomllib.loads(tessera("config export")) == tomllib.loads(exported)


def test_status_commands_print_json():
    for line in ("key status", "audit verify", "config history", "undo list", "sink list", "protection list"):
        json.loads(tessera(line, "--json"))


def test_password_prompt_is_hidden_and_editable():
    screen = on_terminal("login", (r"\[admin\]:", "\r"), ("admin:", f"wrong\x15ä\x7f{PASSWORD}\r"))
    assert "logged" in screen and "secret" not in screen and "wrong" not in screen, screen


def test_ctrl_c_interrupts_the_password_prompt():
    if IS_WINDOWS:
        compile_for_wine("ctrl_c.c", "-o", "ctrl_c.exe")
        on_terminal("login --user admin", code=130, program=["wine", "ctrl_c.exe", f"Z:{PROGRAM}"])
    else:
        on_terminal("login --user admin", ("admin:", "half\x03"), code=130)


def test_echo_returns_after_the_password_prompt():
    dialogue = ("Password:", f"{PASSWORD}\r"), (r"\[y/N\]", "Q\r")
    assert "Q" in on_terminal("realm delete office --user admin --password -", *dialogue, code=1)


def test_terminal_shows_a_qr_code():
    assert "█" in on_terminal("token init --type totp")


def test_tables_fit_the_terminal():
    assert "CLIENT" in on_terminal("audit search", columns=200)
    assert "CLIENT" not in on_terminal("audit search", columns=80)


def test_powershell_completes_commands_and_names():
    require("pwsh")
    os.environ.update(POWERSHELL_TELEMETRY_OPTOUT="1", POWERSHELL_UPDATECHECK="Off")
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
    result = attempt(*shell, input="", timeout=TIMEOUT)
    assert result.stdout.splitlines() == list(expected.values()), result


def test_client_fails_over_to_the_second_node(cluster):
    cluster.nodes[0].kill()
    assert "OATH1" in tessera(f"token list --timeout {TIMEOUT}")
    cluster.nodes[0].start()
