"""TCP relays that put a round trip between local servers, as if they were in different sites."""

import asyncio
import multiprocessing
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from functools import partial

# A server behind a relay listens this far above the port that it advertises.
OFFSET = 5


async def copy(source: asyncio.StreamReader, sink: asyncio.StreamWriter, delay: float) -> None:
    later = asyncio.get_running_loop().call_later

    def deliver(chunk: bytes) -> None:
        if not sink.is_closing():
            sink.write(chunk)

    with suppress(OSError):
        while chunk := await source.read(256 * 1024):
            later(delay, deliver, chunk)
    later(delay, sink.close)


async def connect(port: int, delay: float, from_client: asyncio.StreamReader, to_client: asyncio.StreamWriter) -> None:
    with suppress(OSError):
        from_server, to_server = await asyncio.open_connection("127.0.0.1", port + OFFSET)
        await asyncio.gather(copy(from_client, to_server, delay), copy(from_server, to_client, delay))
    to_client.close()


def serve(ports: list[int], delay: float) -> None:
    loop = asyncio.new_event_loop()
    for port in ports:
        loop.run_until_complete(asyncio.start_server(partial(connect, port, delay), "127.0.0.1", port))
    loop.run_forever()


@contextmanager
def relays(ports: Iterable[int], round_trip_ms: int) -> Iterator[None]:
    process = multiprocessing.Process(target=serve, args=(list(ports), round_trip_ms / 2000), daemon=True)
    process.start()
    try:
        yield
    finally:
        process.terminate()
