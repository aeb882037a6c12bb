"""A pytest plug-in that runs each test file in its own process, with private namespaces.

Tests can therefore use fixed ports, mount over system files and change the process's directory, environment or root. No
process outlives its file, and files can run side by side. Fixtures are shared within a file at most.
"""

import contextlib
import ctypes
import itertools
import os
import signal
import subprocess
import traceback
from multiprocessing.connection import Connection, Pipe, wait
from typing import NoReturn

import pytest
from _pytest.runner import runtestprotocol

# From <sched.h> and <sys/prctl.h>. `os.unshare` needs Python 3.12.
CLONE_NEWNS, CLONE_NEWUTS, CLONE_NEWPID, CLONE_NEWNET = 0x20000, 0x4000000, 0x20000000, 0x40000000
PR_SET_PDEATHSIG = 1
LIBC = ctypes.CDLL(None, use_errno=True)


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--jobs", type=int, default=1, help="how many sandboxes run at once")
    parser.addoption("--alone", action="store_true", help="give each case its own sandbox, to check that it needs no other")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "no_namespaces: the whole file runs without namespaces, and so without root")


def continue_in_child() -> None:
    """Forks. The parent only reaps processes until the child has ended."""
    LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
    if child := os.fork():
        while os.wait()[0] != child:
            pass
        os._exit(0)


def enter_namespaces() -> None:
    if LIBC.unshare(CLONE_NEWNS | CLONE_NEWUTS | CLONE_NEWPID | CLONE_NEWNET):
        raise OSError(ctypes.get_errno(), "cannot create namespaces; this test needs root")
    continue_in_child()
    # This is now process 1, which has to reap the orphans.
    continue_in_child()
    for command in ("mount --make-rprivate /", "mount --types proc proc /proc", "ip link set lo up"):
        subprocess.run(command.split(), check=True)


def run_cases(cases: list[pytest.Item], parent: Connection) -> NoReturn:
    """Runs in the forked process, and sends the reports of each case to the parent."""
    try:
        config = cases[0].config
        if not cases[0].get_closest_marker("no_namespaces"):
            enter_namespaces()
        # The inherited capture files are shared with the other sandboxes.
        if capture := config.pluginmanager.getplugin("capturemanager"):
            capture.stop_global_capturing()
            capture.start_global_capturing()
            capture.suspend_global_capture()
        for case, following in itertools.zip_longest(cases, cases[1:]):
            reports = runtestprotocol(case, log=False, nextitem=following)
            parent.send([config.hook.pytest_report_to_serializable(config=config, report=report) for report in reports])
    except BaseException:
        traceback.print_exc()
    finally:
        os._exit(0)


def start_sandbox(cases: list[pytest.Item]) -> Connection:
    reader, writer = Pipe(duplex=False)
    if os.fork() == 0:
        run_cases(cases, writer)
    writer.close()
    return reader


def report_case(case: pytest.Item, sandbox: Connection) -> None:
    hook = case.ihook
    try:
        reports = [hook.pytest_report_from_serializable(config=case.config, data=data) for data in sandbox.recv()]
    except EOFError:
        reports = [pytest.TestReport(case.nodeid, case.location, {}, "failed", "the sandbox ended early", "call")]
    hook.pytest_runtest_logstart(nodeid=case.nodeid, location=case.location)
    for report in reports:
        hook.pytest_runtest_logreport(report=report)
    hook.pytest_runtest_logfinish(nodeid=case.nodeid, location=case.location)


def pytest_runtestloop(session: pytest.Session) -> bool | None:
    options = session.config.option
    if session.testsfailed or options.collectonly:
        # pytest's own loop handles both without running anything.
        return None
    # Created before the fork, so that this process cleans it up.
    vars(session.config)["_tmp_path_factory"].getbasetemp()
    groups = itertools.groupby(session.items, lambda case: case.nodeid if options.alone else case.path)
    waiting = [list(cases) for _, cases in groups]
    running: dict[Connection, list[pytest.Item]] = {}
    while waiting or running:
        while waiting and len(running) < options.jobs:
            cases = waiting.pop(0)
            running[start_sandbox(cases)] = cases
        ready = wait(running)
        for sandbox in [sandbox for sandbox in running if sandbox in ready]:
            report_case(running[sandbox].pop(0), sandbox)
            if not running[sandbox]:
                del running[sandbox]
        if session.shouldfail:
            raise session.Failed(session.shouldfail)
    # The CPU time of the sandboxes counts as that of this run only once they are reaped.
    with contextlib.suppress(ChildProcessError):
        while True:
            os.wait()
    return True
