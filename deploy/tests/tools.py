"""Checks that the programs a test needs are installed."""

import shutil
import sys


def require(*programs):
    """Fails the test unless every program is in the search path."""
    if missing := [program for program in programs if not shutil.which(program)]:
        sys.exit(f"not installed: {', '.join(missing)}. Run `./test deploy`, which installs what these tests need.")
