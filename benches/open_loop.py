"""Sends logins on a schedule, however slowly they are answered. Requests that time out are abandoned, not repeated."""

import asyncio
import itertools
import time
from collections.abc import Awaitable, Callable, Iterator
from dataclasses import dataclass
from urllib.parse import urlencode

from harness.cluster import PASSWORD
from harness.radius import ACCEPT, AccessRequest

CLIENT_TIMEOUT = 5
# Takes a user and a credential. Returns whether the login was accepted, or None without a decision.
Send = Callable[[str, str], Awaitable[bool | None]]


@dataclass
class Login:
    # In seconds since the start of the run.
    due: float
    latency: float
    is_accepted: bool | None


def over_radius(port: int) -> Send:
    async def send(user: str, credential: str) -> bool | None:
        code = await AccessRequest(PASSWORD, user, credential).exchange([port], CLIENT_TIMEOUT)
        return None if code is None else code == ACCEPT

    return send


def over_http(port: int, source: str | None = None, reuse: bool = True) -> Send:
    """Reuses idle connections and opens as many as it needs, as a proxy does."""
    local = (source, 0) if source else None
    idle: list[tuple[asyncio.StreamReader, asyncio.StreamWriter]] = []

    async def exchange(form: str) -> bool | None:
        reader, writer = idle.pop() if idle else await asyncio.open_connection("127.0.0.1", port, local_addr=local)
        try:
            head = "POST /validate/check HTTP/1.1\r\nHost: bench\r\nContent-Type: application/x-www-form-urlencoded"
            writer.write(f"{head}\r\nContent-Length: {len(form)}\r\n\r\n{form}".encode())
            reply = await reader.readuntil(b"\r\n\r\n")
            body = await reader.readexactly(int(reply.partition(b"content-length: ")[2].partition(b"\r")[0]))
        except BaseException:
            writer.close()
            raise
        if reuse and b"connection: close" not in reply:
            idle.append((reader, writer))
        else:
            writer.close()
        return b'"value":true' in body.replace(b" ", b"") if reply.startswith(b"HTTP/1.1 200") else None

    async def send(user: str, credential: str) -> bool | None:
        try:
            async with asyncio.timeout(CLIENT_TIMEOUT):
                return await exchange(urlencode({"user": user, "pass": credential}))
        except (OSError, asyncio.IncompleteReadError):
            return None

    return send


async def capacity(send: Send, logins: Iterator[tuple[str, str]], clients: int, seconds: int) -> float:
    """Returns the rate of accepted logins when each client waits for its reply."""
    start = time.monotonic()

    async def client() -> int:
        accepted = 0
        while time.monotonic() < start + seconds:
            accepted += bool(await send(*next(logins)))
        return accepted

    return sum(await asyncio.gather(*(client() for _ in range(clients)))) / (time.monotonic() - start)


async def offer(send: Send, logins: Iterator[tuple[str, str]], phases: list[tuple[float, int]]) -> list[Login]:
    """Sends each phase's rate for its number of seconds. Latency counts from a login's scheduled time."""
    start, tasks = time.monotonic(), []

    async def log_in(due: float) -> Login:
        is_accepted = await send(*next(logins))
        return Login(due, time.monotonic() - start - due, is_accepted)

    for (rate, seconds), begin in zip(
        phases, itertools.accumulate((seconds for _, seconds in phases), initial=0), strict=False
    ):
        for number in range(max(round(rate * seconds), 1)):
            due = begin + number / rate
            if (early := start + due - time.monotonic()) > 0 or number % 100 == 0:
                await asyncio.sleep(early)
            tasks.append(asyncio.create_task(log_in(due)))
    return await asyncio.gather(*tasks)
