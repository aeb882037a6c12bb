"""Performs logins at one server, as a plug-in and its user would."""

import concurrent.futures
import datetime
import re
import urllib.parse
from dataclasses import dataclass

from devices import WEB_ORIGIN, base64url, undecoded
from real_server import send

from .tokens import Passkey, Push, WebAuthn

SERVICE_ACCOUNT = {"username": "service", "password": "service+account!"}


@dataclass
class Verdict:
    accepted: bool
    # Each request and its reply.
    steps: list
    # Whether the server had locked the token.
    locked: bool


def is_accepted(reply):
    return reply.get("result", {}).get("value") is True


def mistyped(code):
    return code[:-1] + (str((int(code[-1]) + 1) % 10) if code[-1:].isdigit() else "c" if code.endswith("b") else "b")


class Session:
    def __init__(self, site, url, used=None):
        self.site, self.url, self.used, self.steps = site, url, dict(used or {}), []
        # Phones call the old server until its host name moves to Tessera.
        self.phone_host = site.server.url
        _, reply = send(f"{url}/auth", urllib.parse.urlencode(SERVICE_ACCOUNT))
        assert reply["result"]["status"], f"the service account cannot sign in at {url}: {reply}"
        self.authorization = reply["result"]["value"]["token"]

    def run(self, logins):
        verdicts = []
        for login in logins:
            self.steps, self.code = [], None
            locked = login.token is not None and self.site.is_locked(login.token)
            accepted = is_accepted(self.log_in(login))
            if accepted and self.code and login.otp == "right":
                self.used[login.token] = self.code
            verdicts.append(Verdict(accepted, self.steps, locked))
        return verdicts

    def post(self, login, path, fields, **headers):
        reply = login.client.post(f"{self.url}/validate/{path}", fields, {"Origin": WEB_ORIGIN, **headers})
        self.steps.append((path, fields, reply))
        return reply

    def otp(self, login):
        code = login.token.code(login.use)
        self.code = {"right": code, "wrong": mistyped(code), "used": self.used.get(login.token, mistyped(code))}[login.otp]
        return self.code

    def log_in(self, login):
        token = login.token
        if isinstance(token, Passkey):
            return self.use_passkey(login)
        if isinstance(token, Push):
            # The user ignores the prompts of earlier logins.
            self.new_prompts(token)
        if login.flow == "trigger":
            reply = self.post(login, "triggerchallenge", login.subject, Authorization=self.authorization)
        else:
            otp = self.otp(login) if login.flow == "single" else ""
            appends_pin = self.site.settings.get("PrependPin") == "False"
            reply = self.send_password(login, otp + login.pin if appends_pin else login.pin + otp)
        detail = reply.get("detail") or {}
        if login.flow in ("pin", "single") or is_accepted(reply) or not detail.get("transaction_id"):
            return reply
        # A client that relies on `push_wait` cannot handle a challenge.
        if isinstance(token, Push) and self.site.waits_for_push and login.flow == "challenge":
            return reply
        answer = {"transaction_id": detail["transaction_id"], "pass": ""} | self.answer(login, detail)
        return self.post(login, "check", login.subject | answer)

    def send_password(self, login, password):
        fields = login.subject | {"pass": password}
        phones = [token for token in self.site.tokens if isinstance(token, Push) and token.owner.login == login.user.login]
        if not (self.site.waits_for_push and phones):
            return self.post(login, "check", fields)
        self.new_prompts(phones[0])
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            reply = pool.submit(self.post, login, "check", fields)
            while concurrent.futures.wait([reply], timeout=0.3).not_done:
                self.approve(phones[0])
            return reply.result()

    def answer(self, login, detail):
        token, challenges = login.token, detail.get("multi_challenge") or []
        if isinstance(token, Push):
            if login.otp == "right":
                # Only a site that asked for presence is known to have apps with letter buttons.
                button = re.search(r"press:? ([A-Z])\b", str(detail)) if self.site.asks_presence else None
                self.approve(token, **({"presence_answer": button[1]} if button else {}))
            return {}
        if not isinstance(token, WebAuthn):
            return {"pass": self.otp(login)}
        for challenge in challenges:
            request = (challenge.get("attributes") or {}).get("webAuthnSignRequest")
            if request and base64url(token.key.id) in str(request["allowCredentials"]):
                nonce = request["challenge"] if login.otp == "right" else undecoded("another challenge")
                return token.key.get(nonce, WEB_ORIGIN, legacy_names=True)
        return {}

    def use_passkey(self, login):
        reply = self.post(login, "initialize", {"type": "passkey"})
        if not (request := (reply.get("detail") or {}).get("passkey")):
            return reply
        signed = login.token.key.get(undecoded(request["challenge"] if login.otp == "right" else "another"), WEB_ORIGIN)
        return self.post(
            login, "check", {"transaction_id": request["transaction_id"], "userHandle": login.token.handle, **signed}
        )

    def new_prompts(self, token):
        phone, now = token.phone, datetime.datetime.now(datetime.UTC).isoformat()
        phone.url = f"{self.phone_host}/ttype/{token.type}"
        query = urllib.parse.urlencode({"serial": token.serial, "timestamp": now, "signature": phone.sign(token.serial, now)})
        prompts = send(f"{phone.url}?{query}")[1].get("result", {}).get("value") or []
        nonces = [prompt["nonce"] for prompt in prompts if prompt["nonce"] not in phone.answered]
        phone.answered.update(nonces)
        return nonces

    def approve(self, token, **fields):
        for nonce in self.new_prompts(token):
            reply = token.phone.post(nonce=nonce, signature=token.phone.sign(nonce, token.serial, *fields.values()), **fields)
            self.steps.append(("phone", fields, reply))
