"""A browser without scripts."""

import html
import re
import time
from typing import Self
from urllib.parse import unquote

from harness import otp
from harness.client import Client


class Browser(Client):
    """Submits forms with their hidden fields, and follows redirects within the server."""

    # The public URL, if the server's links and redirects begin with one.
    origin = ""
    location = page = ""

    def visit(self, path: str, form: dict[str, str] | None = None) -> Self:
        self.location = path.removeprefix(self.origin)
        if not self.location.startswith("/"):
            return self
        with self.open("GET" if form is None else "POST", self.location, form or "") as reply:
            self.page, target = reply.read().decode(), reply.headers["Location"]
        return self.visit(target) if target else self

    def submit(self, field: str, **typed: str) -> Self:
        """Submits the form that has this field."""
        forms = [form for form in re.findall(r"(?s)<form\b.*?</form>", self.page) if f'name="{field}"' in form]
        assert forms, f"no field {field} in {self.page}"
        form, *inputs = (dict(re.findall(r'([\w-]+)="([^"]*)"', tag)) for tag in re.findall("<(?:form|input)[^>]*>", forms[0]))
        hidden = {tag["name"]: html.unescape(tag.get("value", "")) for tag in inputs if tag.get("type") == "hidden"}
        return self.visit(html.unescape(form.get("action", self.location)), hidden | typed)

    def enroll(self, link: str, **typed: str) -> str:
        """Enrolls an authenticator app through a one-time link, and returns its next OTP."""
        seed = otp.seed_in(unquote(self.visit(link).submit("key").page))
        # One reading of the clock, or a step that begins in between puts the codes two steps apart.
        now = time.time()
        self.submit("otp", otp=otp.totp(seed, now), **typed)
        return otp.totp(seed, now, ahead=30)
