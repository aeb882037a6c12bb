"""The locations of the sources and of the program under test."""

import os
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[3]
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", REPOSITORY / "target")).resolve()
PROGRAM = Path(os.environ.get("TESSERA_BIN", TARGET / "debug/tessera")).resolve()
