#!/usr/bin/env python3
"""Measure the login rate with one syslog sink, relative to the rate without it.

Both configurations alternate on one three-node cluster, and their order changes in each round. The receiver only counts
lines. Two bursts of wrong logins follow, under the default timeouts. Takes about two minutes.
Requires `cargo build --release -p tessera -p tessera-benches`.
"""

import argparse
import asyncio
import resource
import socket
import tempfile
import threading
import time
from collections import Counter
from contextlib import suppress
from pathlib import Path
from statistics import median

from harness.wait import wait_for
from servers import RELEASE, BenchCluster, cluster, ratio


class Receiver:
    """A syslog server that counts newline-delimited messages."""

    def __init__(self) -> None:
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"tcp://127.0.0.1:{self.listener.getsockname()[1]}"
        self.messages = 0
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self) -> None:
        while True:
            connection, _ = self.listener.accept()
            with connection, suppress(ConnectionError):
                while data := connection.recv(1 << 20):
                    self.messages += data.count(b"\n")


def measure(nodes: BenchCluster, receiver: Receiver, clients: int, seconds: int, has_sink: bool) -> float:
    """Return the accepted logins per second. Fails if the sink or the protection was not in effect."""
    if has_sink:
        nodes.tessera("sink", "add", "bench", f"--to={receiver.url}", "--framing=newline")
    before = receiver.messages
    logins: int = nodes.load(clients, seconds)["good"]
    if has_sink:
        # A sink that falls behind would do its work outside the measurement.
        if receiver.messages - before < logins:
            print(f"warning: the sink had received only {receiver.messages - before:,} events for {logins:,} logins")
        wait_for("the sink", lambda: receiver.messages - before >= logins)
        nodes.tessera("sink", "remove", "bench", "--yes")
        if not nodes.json("why", "bench000000", "--realm=bench")["familiar_networks"]:
            raise RuntimeError("no network became familiar")
    return logins / seconds


async def guess(port: int, user: str, station: str) -> str:
    """Send a wrong login and return the HTTP status."""
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    writer.write(f"GET /validate/check?user={user}&realm=bench&pass=0&calling_station_id={station} HTTP/1.0\r\n\r\n".encode())
    reply = await reader.read()
    writer.close()
    return reply.split()[1].decode()


async def bursts(nodes: BenchCluster, port: int, size: int) -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (size + 1000, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
    nodes.tessera("config", "set", "protection.gateways", "127.0.0.1")
    why = ("why", "bench000000", "--realm=bench")
    nodes.tessera("token", "set", nodes.json(*why)["tokens"][0]["serial"], "--fail-limit=10")
    for name, user in (("one user", "bench000000"), ("many users", "user{}")):
        start = time.monotonic()
        statuses = await asyncio.gather(*(guess(port + n % 3, user.format(n), "203.0.113.66") for n in range(size)))
        print(f"{size} guesses at {name}: {time.monotonic() - start:.2f} s, statuses {dict(Counter(statuses))}")
    print("counted for the one user:", nodes.json(*why)["unfamiliar_failures"][0]["attempts"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=10)
    parser.add_argument("--seconds", type=int, default=4, help="duration of each measurement")
    parser.add_argument("--program", type=Path, default=RELEASE / "tessera")
    parser.add_argument("--clients", type=int, default=64)
    parser.add_argument("--burst", type=int, default=1000, help="number of wrong logins in each burst")
    parser.add_argument("--port", type=int, default=28760, help="first port of a range of 20")
    args = parser.parse_args()
    receiver, ratios = Receiver(), []
    with tempfile.TemporaryDirectory() as directory, cluster(args.program, Path(directory), args.port) as nodes:
        nodes.load(args.clients, 1)
        print("| round | logins/s without | logins/s with | ratio |\n|---|---|---|---|")
        for number in range(1, args.rounds + 1):
            order = (False, True) if number % 2 else (True, False)
            rates = {has_sink: measure(nodes, receiver, args.clients, args.seconds, has_sink) for has_sink in order}
            ratios.append(ratio(rates[True], rates[False]))
            print(f"| {number} | {rates[False]:,.0f} | {rates[True]:,.0f} | {ratios[-1]:.3f} |", flush=True)
        print(f"\nmedian ratio {median(ratios):.3f}, range {min(ratios):.3f} to {max(ratios):.3f}")
        asyncio.run(bursts(nodes, args.port, args.burst))


if __name__ == "__main__":
    main()
