"""Waiting for conditions, and the artificial delay of mocks."""

import os
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import TypeVar

T = TypeVar("T")
# In seconds. Only guards against hangs; no test depends on timing.
TIMEOUT = 180


def wait_for(what: str, condition: Callable[[], T | None], timeout: float = TIMEOUT, interval: float = 0.1) -> T:
    """Polls `condition` until it returns a truthy value, and returns that value."""
    deadline = time.monotonic() + timeout
    while not (found := condition()):
        if time.monotonic() > deadline:
            raise AssertionError(f"timed out after {timeout} s waiting for {what}")
        time.sleep(interval)
    return found


def run_concurrently(*tasks: Callable[[], T]) -> list[T]:
    """Runs each task in its own thread and returns their results."""
    with ThreadPoolExecutor(len(tasks)) as pool:
        return list(pool.map(lambda task: task(), tasks))


def simulate_latency() -> None:
    """Mocks call this before they reply, to expose tests that depend on a fast machine."""
    time.sleep(int(os.environ.get("TESSERA_MOCK_LATENCY_MS", "0")) / 1000)
