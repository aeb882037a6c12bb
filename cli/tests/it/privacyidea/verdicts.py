"""Fails if a migrated site gives a login another verdict than the old server did, unless the report has announced that.

    PYTHONPATH=cli/tests verdicts.py SEED...

Each seed is one site, and also selects its server.
"""

import collections
import sys
import tempfile
from pathlib import Path
from urllib.request import Request

from differential.announcements import announcing
from differential.chance import Chance
from differential.describe import print_difference, print_site
from differential.migration import MigrationFailed, compare, copy_database, start_tessera
from differential.services import Services
from differential.session import SERVICE_ACCOUNT
from differential.site import Site
from differential.users import NAMES, Directory
from real_server import OPENER, PRODUCTS, PrivacyIdea


def check_site(seed, server, services):
    """Returns the counts for the summary."""
    chance, counts = Chance(seed), collections.Counter(sites=1)
    print(f"site {seed} on {server.product}", flush=True)
    with (
        tempfile.TemporaryDirectory() as path,
        Directory(chance).serve(Path(path)) as directory,
        start_tessera(Path(path)) as tessera,
    ):
        site = Site(chance, server, services, directory)
        try:
            findings, comparisons = compare(site, tessera)
        except MigrationFailed as error:
            print_site(site, [])
            print(f"  ABORTED: {error}")
            return collections.Counter(sites=1, aborted=1)
    if any(c.old.accepted != c.new.accepted for c in comparisons):
        print_site(site, findings)
    for number, c in enumerate(comparisons):
        announced = announcing(findings, site, c)
        counts.update(logins=1, accepted=c.old.accepted, covered=bool(announced))
        counts["type", c.login.token.type if c.login.token else "none"] += c.old.accepted
        if c.old.accepted != c.new.accepted:
            counts.update(["differing", "announced" if announced else "unannounced"])
            print_difference(site, comparisons, number, announced)
    return counts


def reset(server, empty):
    copy_database(empty, server.database)
    server.sign_in()
    # Any change makes the server drop its cached configuration, but eduMFA keeps each resolver until it is deleted.
    server.admin("system/setConfig", DefaultOtpLen="6")
    if server.product == "edumfa":
        for name in (*NAMES, "admins"):
            request = Request(f"{server.url}/resolver/{name}", headers={"Authorization": server.token}, method="DELETE")
            OPENER.open(request).close()


def check_product(product, seeds, services):
    counts = collections.Counter()
    with (
        tempfile.TemporaryDirectory() as path,
        PrivacyIdea.start(Path(path), product, service=SERVICE_ACCOUNT["password"]) as server,
    ):
        empty = Path(path) / "empty.sqlite"
        copy_database(server.database, empty)
        for seed in seeds:
            reset(server, empty)
            counts.update(check_site(seed, server, services))
    return counts


def main(*seeds):
    counts = collections.Counter()
    with Services() as services:
        for index, product in enumerate(PRODUCTS):
            if own := [seed for seed in map(int, seeds) if seed % len(PRODUCTS) == index]:
                counts.update(check_product(product, own, services))
    print(f"{counts['sites']} sites, {counts['aborted']} aborted, {counts['logins']} logins")
    labels = {"accepted": "accepted by the old server", "covered": "within the scope of an announcement"}
    for name in ("accepted", "covered", "differing", "announced", "unannounced"):
        print(f"{counts[name]:6} {counts[name] / max(counts['logins'], 1):7.2%} {labels.get(name, name)}")
    print("accepted by type:", *sorted(f"{key[1]}={count}" for key, count in counts.items() if isinstance(key, tuple)))
    assert not counts["aborted"] and not counts["unannounced"], "see ABORTED and UNANNOUNCED above"
    assert counts["accepted"] * 5 > counts["logins"], "two servers that reject nearly everything prove nothing"


if __name__ == "__main__":
    main(*sys.argv[1:])
