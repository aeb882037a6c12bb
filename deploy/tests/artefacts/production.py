"""The steps of docs/get-started/production.md."""

import re

from harness.manual import blocks_in_order
from harness.wait import wait_for

NAMES = "verify install install-rpm create join new-token protect clients enroll application radius clean-up".split()
PAGE = dict(zip(NAMES, blocks_in_order("get-started/production.md", *NAMES), strict=True))
PASSWORD, PIN = "correct-horse-battery", "1234"
TESTERS_PASSWORD = "secret"


def create_cluster(first, *others):
    (first.home / "admin-password").write_text(f"{PASSWORD}\n")
    tokens = re.findall(r"--token (\S+)", first.run(PAGE["create"]))
    for host, token in zip(others, tokens, strict=False):
        host.run(PAGE["join"].replace("TOKEN", token).replace("otp2.example.com", host.name))
    if others:
        wait_for("three voters", lambda: "3 of 3 voters" in first.run("sudo tessera cluster status"))
