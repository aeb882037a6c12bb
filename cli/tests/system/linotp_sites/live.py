"""A real LinOTP 2.11.1, which `./test soak` installs."""

import os
import sqlite3
from contextlib import closing, contextmanager
from pathlib import Path

from harness.paths import TARGET
from harness.process import Process, require

from .comparison import Caller

PREFIX = Path(os.environ.get("TESSERA_LINOTP", TARGET / "tools/linotp"))
PORT = 5001
CONFIGURATION = """
[DEFAULT]
linotpSecretFile = %(here)s/encKey
linotpNoSessionCheck = 127.0.0.0/8
radius.dictfile = {prefix}/etc/linotp2/dictionary

[app:main]
use = egg:LinOTP
sqlalchemy.url = sqlite:///{directory}/linotp.sqlite
cache_dir = {directory}/cache
"""


class LinOtp:
    url = f"http://127.0.0.1:{PORT}"

    def __init__(self, directory):
        self.configuration, self.database = directory / "linotp.ini", directory / "linotp.sqlite"
        self.administrator = Caller(self.url)
        # From the nodes' address, a policy's parameter `client` would be taken for the caller's.
        self.administrator.source = "127.0.0.2"

    @contextmanager
    def changes_undone(self):
        with closing(sqlite3.connect(self.database)) as database, closing(sqlite3.connect(":memory:")) as copy:
            database.backup(copy)
            yield
            copy.backup(database)


@contextmanager
def linotp(directory):
    """Yields a new installation."""
    require(str(PREFIX / "bin/python"))
    server = LinOtp(directory)
    (directory / "encKey").write_bytes(os.urandom(96))
    server.configuration.write_text(CONFIGURATION.format(prefix=PREFIX, directory=directory))
    command = [PREFIX / "bin/python", "-B", Path(__file__).with_name("serve.py"), server.configuration, PORT]
    with Process(*command, log=directory / "linotp.log", cwd=directory) as process:
        process.wait_for_port(PORT)
        yield server
