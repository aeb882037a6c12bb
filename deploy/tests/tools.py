"""Checks that the programs a test needs are installed, and waits for conditions."""

import shutil
import sys
import time

# In seconds. Only guards against hangs; no test depends on timing.
TIMEOUT = 180


def wait_for(what, condition, timeout=TIMEOUT, interval=0.1):
    """Polls `condition` until it returns a truthy value, and returns that value."""
    deadline = time.monotonic() + timeout
    while not (found := condition()):
        if time.monotonic() > deadline:
            raise AssertionError(f"timed out after {timeout} s waiting for {what}")
        time.sleep(interval)
    return found


def require(*programs):
    """Fails the test unless every program is in the search path."""
    if missing := [program for program in programs if not shutil.which(program)]:
        sys.exit(f"not installed: {', '.join(missing)}. Run `./test servers deploy`, which installs what these tests need.")
