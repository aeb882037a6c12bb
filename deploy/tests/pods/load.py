"""Continuous logins at the simulated pods."""

import contextlib
import hashlib
import http.client
import json
import random
import socket
import ssl
import threading
import time
import urllib.parse

from harness.otp import hotp
from harness.wait import TIMEOUT, wait_for
from pods.objects import RELEASE, SERVICE


class User:
    """A user who logs in constantly through the service, with a new OTP each time."""

    def __init__(self, world, serial, proxy=None):
        self.world, self.serial, self.proxy, self.context = world, serial, proxy, None
        self.seed = hashlib.sha1(serial.encode()).hexdigest()
        self.counter, self.choices = 0, random.Random(serial)
        self.failures, self.stopping = [], False

    def connect(self):
        address = self.proxy or self.choices.choice(self.world.endpoints())
        client = http.client.HTTPSConnection(SERVICE, 443, timeout=TIMEOUT, context=self.context)
        client._create_connection = lambda _, timeout, source: socket.create_connection(
            (address, 443 if self.proxy else 7480), timeout
        )
        client.at = address
        return client

    def run(self):
        client = None
        while not self.stopping:
            try:
                client = client or self.connect()
                body = urllib.parse.urlencode({"serial": self.serial, "pass": hotp(self.seed, self.counter)})
                client.request("POST", "/validate/check_s", body, {"Content-Type": "application/x-www-form-urlencoded"})
                reply = client.getresponse()
                text = reply.read()
                if reply.status != 200 or json.loads(text)["result"]["value"] is not True:
                    raise ValueError(f"{reply.status} {text[:200]}")
                if reply.will_close:
                    client = None
            except Exception as error:  # pylint: disable=broad-except
                self.failures.append(f"{time.strftime('%H:%M:%S')} {getattr(client, 'at', '?')}: {error!r}")
                client = None
            self.counter += 1


class Load:
    """A group of clients and their results."""

    def __init__(self, world, count, proxy=None):
        self.world = world
        self.clients = [User(world, f"HOTP{number}", proxy) for number in range(count)]
        self.trust()
        world.admit_all()
        for client in self.clients:
            arguments = ["--type", "hmac", "--serial", client.serial, "--otpkey", client.seed]
            world.tessera("token", "init", *arguments)

    def trust(self):
        """Makes the clients trust the cluster's CA."""
        ca_pem = self.world.chart.secrets[f"{RELEASE}-keys"]["ca.pem"].decode()
        for client in self.clients:
            client.context = ssl.create_default_context(cadata=ca_pem)

    @contextlib.contextmanager
    def running(self):
        threads = [threading.Thread(target=client.run, daemon=True) for client in self.clients]
        for client, thread in zip(self.clients, threads, strict=True):
            client.failures, client.stopping = [], False
            thread.start()
        try:
            yield
        finally:
            for client in self.clients:
                client.stopping = True
            for thread in threads:
                thread.join()

    def check(self, what):
        failures = [failure for client in self.clients for failure in client.failures]
        assert not failures, f"{what}: {len(failures)} failed: {failures[:5]}"

    def more(self, count):
        """Waits until every client has attempted this many more logins. `check` checks the results."""
        goals = [client.counter + count for client in self.clients]
        wait_for(
            "more logins",
            lambda: all(client.counter >= goal for client, goal in zip(self.clients, goals, strict=True)),
        )
