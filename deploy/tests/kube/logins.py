"""Users who log in through the Service."""

import hashlib
import http.client
import json
import socket
import ssl
import time
import urllib.parse

from harness.otp import hotp
from harness.wait import wait_for

PIN = "1234"
# In seconds.
PAUSE, REQUEST_TIMEOUT, CONNECT_TIMEOUT = 0.5, 60, 2


class User:
    """The owner of an HOTP token. A request is never repeated."""

    def __init__(self, release, name, keep_alive):
        self.release, self.name, self.keep_alive = release, name, keep_alive
        self.seed = hashlib.sha1(name.encode()).hexdigest()
        self.counter, self.connection, self.retry_connecting = 0, None, False
        self.accepted, self.failures, self.longest = 0, [], 0.0

    def password(self, counter):
        return PIN + hotp(self.seed, counter)

    def next_password(self):
        self.counter += 1
        return self.password(self.counter - 1)

    def open_socket(self):
        timeout = CONNECT_TIMEOUT if self.retry_connecting else REQUEST_TIMEOUT
        try:
            return socket.create_connection((self.release.service, 443), timeout)
        except OSError:
            if self.retry_connecting:
                return None
            raise

    def connect(self):
        stream = wait_for("a connection to the Service", self.open_socket)
        stream.settimeout(REQUEST_TIMEOUT)
        context = ssl.create_default_context(cafile=self.release.ca_file)
        self.connection = http.client.HTTPConnection(self.release.service, 443)
        self.connection.sock = context.wrap_socket(stream, server_hostname=self.release.service)

    def disconnect(self):
        if self.connection:
            self.connection.close()
        self.connection = None

    def login(self, password):
        """Returns whether the password was accepted. Raises an error if there was no decision."""
        if not self.connection:
            self.connect()
        body = urllib.parse.urlencode({"user": self.name, "pass": password})
        self.connection.request("POST", "/validate/check", body, {"Content-Type": "application/x-www-form-urlencoded"})
        reply = self.connection.getresponse()
        text = reply.read()
        if reply.will_close or not self.keep_alive:
            self.disconnect()
        assert reply.status == 200, f"{reply.status} {text[:300]}"
        return json.loads(text)["result"]["value"] is True

    def run(self, stop):
        while not stop.wait(PAUSE):
            started = time.monotonic()
            try:
                assert self.login(self.next_password()), "a valid OTP was rejected"
                self.accepted += 1
            except Exception as error:
                self.failures.append(f"{time.strftime('%T')} {self.name}: {error!r}")
                self.disconnect()
            self.longest = max(self.longest, time.monotonic() - started)
        self.disconnect()
