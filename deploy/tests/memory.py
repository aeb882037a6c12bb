#!/usr/bin/env python3
"""Checks that no API endpoint can exhaust a node's memory: memory.py PROGRAM [TOKENS [MEBIBYTES]]

Runs a node in its own memory cgroup, as in a pod, and fills it with tokens, users and audit rows. Ten concurrent clients
then call each path in `/openapi.json`, requesting as much data as possible. The node must never be OOM-killed and must still
answer a login after each call.

Needs root and the memory controller, in either version of cgroups.
"""

import collections
import http.client
import json
import os
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse
import urllib.request
from pathlib import Path

TOKENS, MEBIBYTES = 500_000, 1024
CLIENTS = 10
# The number of assigned tokens.
OWNERS = 20_000
USER, PASSWORD = "admin", "memory-Test-1"
TIMEOUT = 900
# RFC 4226 appendix D.
SEED = "3132333435363738393031323334353637383930"
FORM = "application/x-www-form-urlencoded"


class Cgroup:
    """A memory cgroup, which limits the processes in it."""

    def __init__(self, mebibytes):
        root = Path("/sys/fs/cgroup")
        self.is_v1 = (root / "memory").is_dir()
        self.directory = (root / "memory" if self.is_v1 else root) / f"tessera-{os.getpid()}"
        if not self.is_v1:
            (root / "cgroup.subtree_control").write_text("+memory")
        self.directory.mkdir()
        limit = "memory.limit_in_bytes" if self.is_v1 else "memory.max"
        (self.directory / limit).write_text(str(mebibytes << 20))

    def start(self, *command, **options):
        join = f'echo $$ > "{self.directory}/cgroup.procs" && exec "$@"'
        return subprocess.Popen(["sh", "-c", join, "sh", *map(str, command)], **options)

    def killed(self):
        """Returns the number of OOM kills."""
        text = (self.directory / ("memory.oom_control" if self.is_v1 else "memory.events")).read_text()
        return int(dict(line.split() for line in text.splitlines()).get("oom_kill", 0))

    def remove(self):
        self.directory.rmdir()


class Node:
    """A single-node cluster with an administrator session."""

    def __init__(self, program, directory, group):
        self.program, self.directory, self.group = program, directory, group
        self.port, self.session = free_port(), {}
        ports = ["--http-port", self.port, "--cluster-port", free_port()]
        options = ["--no-demo", "--data-dir", directory / "dev", "--admin-password", PASSWORD, *ports]
        self.log = (directory / "dev.log").open("ab")
        self.process = group.start(program, "dev", *options, stdout=self.log, stderr=self.log)
        deadline = time.monotonic() + 60
        while self.status("/readyz") != 200:
            assert time.monotonic() < deadline and self.process.poll() is None, (directory / "dev.log").read_text()
            time.sleep(0.2)
        self.pid = json.loads((directory / "dev/cluster.json").read_text())["nodes"][0]["pid"]

    def tessera(self, *arguments):
        login = {"TESSERA_URL": f"http://127.0.0.1:{self.port}", "TESSERA_USER": USER, "TESSERA_PASSWORD": PASSWORD}
        environment = {**os.environ, **login, "XDG_STATE_HOME": str(self.directory)}
        command = [str(part) for part in (self.program, *arguments)]
        return subprocess.run(command, check=True, env=environment, stdout=subprocess.PIPE).stdout

    def login(self):
        """Starts a session, because some endpoints do not accept API keys."""
        client = http.client.HTTPConnection("127.0.0.1", self.port, timeout=TIMEOUT)
        client.request("POST", "/admin/login", f"username={USER}&password={PASSWORD}", {"Content-Type": FORM})
        reply = client.getresponse()
        cookies = [value.partition(";")[0] for name, value in reply.getheaders() if name.lower() == "set-cookie"]
        csrf = next(cookie.partition("=")[2] for cookie in cookies if cookie.startswith("csrf_access_token="))
        self.session = {"Cookie": "; ".join(cookies), "X-CSRF-Token": csrf}
        client.close()

    def status(self, path):
        try:
            return self.call("GET", path)[0]
        except OSError:
            return None

    def call(self, method, path, parameters="", file=None):
        """Sends a request and returns the response status and length, discarding the body."""
        client = http.client.HTTPConnection("127.0.0.1", self.port, timeout=TIMEOUT)
        headers = dict(self.session)
        try:
            if file:
                client.request(method, f"{path}?{parameters}", *multipart(file, headers))
            elif method == "POST":
                client.request(method, path, parameters, {**headers, "Content-Type": FORM})
            else:
                client.request(method, f"{path}?{parameters}" if parameters else path, headers=headers)
            reply = client.getresponse()
            length = 0
            while part := reply.read(1 << 20):
                length += len(part)
            return reply.status, length
        finally:
            client.close()

    def peak(self, reset=False):
        """Returns the node's peak memory in MiB. `reset` clears the peak first (see proc(5))."""
        if reset:
            Path(f"/proc/{self.pid}/clear_refs").write_text("5")
        lines = Path(f"/proc/{self.pid}/status").read_text().splitlines()
        return next(int(line.split()[1]) for line in lines if line.startswith("VmHWM:")) >> 10

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        self.process.wait(60)


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return server.getsockname()[1]


def multipart(file, headers):
    """Returns the body and headers of a file upload."""
    head = b'--part\r\nContent-Disposition: form-data; name="file"; filename="file"\r\n\r\n'
    body = head + file.read_bytes() + b"\r\n--part--\r\n"
    return body, {**headers, "Content-Type": "multipart/form-data; boundary=part"}


def fill(node, count):
    """Creates the users and tokens."""
    users, tokens, owners = (node.directory / name for name in ("users", "tokens.csv", "owners.csv"))
    user_count = min(count // 2, 100_000)
    with users.open("w") as file:
        file.writelines(f"user{n}:x:{n}:100:User Number{n},Room {n},,,user{n}@example.com:/:/\n" for n in range(user_count))
    with tokens.open("w") as file:
        file.writelines(f"T{n:07},{n:040x}\n" for n in range(count))
    with owners.open("w") as file:
        file.writelines(f"T{n:07},user{n}\n" for n in range(min(user_count, OWNERS)))
    (node.directory / "some").write_text("".join(users.read_text().splitlines(keepends=True)[:10_000]))
    node.tessera("resolver", "add", "people", "--type", "passwd", "--file", users)
    node.tessera("realm", "set", "people", "--resolver", "people")
    node.tessera("realm", "default", "people")
    node.tessera("token", "import", tokens, "--format", "oathcsv")
    node.tessera("token", "assign", "--file", owners)
    node.tessera("token", "init", "--type", "pw", "--serial", "PW", "--otpkey", "geheim")


# Every path, with parameters that maximize its cost. A path may appear several times or without parameters. Self-service
# calls have no session, so only their rejection is tested.
CALLS = """
GET  /admin/show
GET  /admin/show                      filter=T0&sortby=username
GET  /admin/show                      outform=csv&user_fields=email
GET  /admin/show                      user=*&realm=people
GET  /admin/show                      pagesize=1000000&page=1
GET  /admin/userlist                  realm=people&username=*
GET  /admin/check_serial              serial=T0000001
GET  /admin/checkstatus               open=true
GET  /admin/getTokenOwner             serial=T0000001
GET  /admin/getSerialByOtp            otp=000000
GET  /admin/totp_lookup               serial=T0000001&otp=000000&window=100000000
GET  /api/v2/tokens/                  pageSize=0
GET  /api/v2/tokens/                  pageSize=1000000&sortBy=username&searchTerm=T0
GET  /api/v2/tokens/{serial}          serial=T0000001
GET  /api/v2/realms/
GET  /api/v2/realms/{realm}/users     realm=people
GET  /api/v2/resolvers/
GET  /api/v2/resolvers/{resolver}/users  resolver=people&pageSize=0
GET  /api/v2/resolvers/{resolver}/users/{user}  resolver=people&user=7
GET  /manage/tokenview_flexi          rp=1000000&page=1&sortname=username
GET  /manage/userview_flexi           rp=1000000&page=1&realm=people&qtype=username&query=*
GET  /manage/tokeninfo                serial=T0000001
GET  /manage/context
GET  /audit/search                    outform=csv&headers=true
GET  /audit/search                    rp=1000000&page=1&sortname=user
GET  /audit/trail                     from=1
GET  /audit/key
GET  /api/v2/auditlog/                pageSize=1000000
GET  /monitoring/tokens               realms=*&status=total,active,assigned,unassigned
GET  /monitoring/userinfo             realms=*
GET  /monitoring/activeUsers          realms=*
GET  /monitoring/config
GET  /monitoring/license
GET  /monitoring/storageEncryption
GET  /reporting/maximum               realms=*
GET  /reporting/period                realms=*
GET  /reporting/show                  realms=*&pagesize=1000000
GET  /reporting/show                  realms=*&outform=csv
GET  /system/getConfig
GET  /system/getDefaultRealm
GET  /system/getPolicy
GET  /system/getPolicy/{file}         file=policy.cfg
GET  /system/getPolicyDef
GET  /system/policies_flexi
GET  /system/checkPolicy              user=user1&realm=people&scope=admin&action=show&client=10.0.0.1
GET  /system/explainPolicy            scope=admin&action=show
GET  /system/getProvider              type=sms
GET  /system/getRealms
GET  /system/getResolver              resolver=people
GET  /system/getResolvers
GET  /system/getReportedStatuses      realms=people
GET  /system/getSupportInfo
GET  /system/isSupportValid
GET  /admins/list
GET  /admins/keys
GET  /cluster/status
GET  /cluster/states
GET  /cluster/history                 from=1
POST /cluster/history/sign
GET  /cluster/keys
GET  /maintenance/check_status
GET  /
GET  /healthz
GET  /readyz                          verbose
GET  /healthcheck/status
GET  /metrics
GET  /openapi.json
GET  /validate/ok
GET  /validate/fail
POST /validate/check                  user=user1&pass=000000
POST /validate/check_s                serial=T0000001&pass=000000
POST /validate/check_t                transactionid=1&pass=1
POST /validate/check_status           transactionid=1&pass=1
POST /validate/check_yubikey          pass=ccccccbchvthlivuitriujjifivbvtrjkjfirllluurj
POST /validate/simplecheck            user=user1&pass=000000
POST /validate/samlcheck              user=user1&pass=000000
POST /validate/smspin                 user=user1&pass=000000
GET  /.well-known/webauthn
GET  /u2f/valid_facets
GET  /u2f/valid_facets/{realm}        realm=people
GET  /admin/why                       user=user1&realm=people
GET  /system/doctor
GET  /system/getSelfEnrollment
POST /system/setSelfEnrollment        enabled=false
GET  /system/getBlockedSources
POST /system/unblockSource            source=203.0.113.66
GET  /admin/loginstats                hours=744
GET  /system/getRadiusClients
POST /admin/invite                    user=user1&realm=people
POST /admin/endsessions               user=user1&realm=people
GET  /admin/undo/list                 limit=1000
POST /admin/undo/restore              administrator=admin&since=0&dry_run=true
POST /admin/purge                     serial=nothing
POST /admin/verify                    serial=T0000001&otp=000000
POST /system/setRadiusClient          name=x
POST /system/testRadiusClient         name=x
POST /system/delRadiusClient          name=x
POST /ttype/push                      serial=T0000001
POST /ttype/edupush                   serial=T0000001
POST /validate/accept_transaction     transactionid=1&signature=1
POST /validate/reject_transaction     transactionid=1&signature=1
POST /validate/initialize
POST /validate/pair                   pairing_response=x
POST /userservice/activate_check_status
POST /userservice/activate_init
POST /userservice/activateocratoken
POST /userservice/assign
POST /userservice/auth
POST /userservice/context
POST /userservice/delete
POST /userservice/disable
POST /userservice/enable
POST /userservice/enroll
POST /userservice/fido2_activate_begin
POST /userservice/fido2_activate_finish
POST /userservice/finishocra2token
POST /userservice/getSerialByOtp
POST /userservice/history
POST /userservice/login
POST /userservice/logout
POST /userservice/pre_context
POST /userservice/reset
POST /userservice/resync
POST /userservice/setdescription
POST /userservice/setmpin
POST /userservice/setpin
POST /userservice/unassign
POST /userservice/userinfo
POST /userservice/usertokenlist
POST /userservice/verify
POST /admin/testresolver              name=people
POST /admin/loadtokens                type=oathcsv&dryrun=true  <tokens.csv
POST /admin/loadtokens                type=oathcsv&strict=false  <tokens.csv
POST /tools/import_users              resolver=imported&dryrun=true&format=passwd  <users
POST /tools/import_users              resolver=imported&format=passwd  <some
POST /tools/migrate_resolver          from=people&to=imported
POST /tools/setPassword               old_password=x&new_password=long+enough
POST /cluster/snapshot
POST /cluster/backup
POST /cluster/compare                 limit=1000000
POST /cluster/token
POST /admins/setup-token
GET  /cluster/setup
POST /cluster/setup/redeem            secret=9-x&address=otp9:7580
POST /cluster/remove                  node=7
POST /cluster/leave
POST /cluster/transfer                node=7
POST /cluster/keys/rotate             key=99
POST /maintenance/setLogLevel         level=0
POST /system/setConfig                key=x&value=y
POST /system/setDefault               DefaultOtpLen=6
POST /system/delConfig                key=x
POST /system/setPolicy                name=x&scope=admin&action=show&realm=none&user=none
POST /system/delPolicy                name=x
POST /system/importPolicy             file=x
POST /system/setProvider              type=sms&name=x
POST /system/delProvider              type=sms&name=x
POST /system/setDefaultProvider       type=sms&name=x
POST /system/setResolver              name=other&type=passwdresolver&fileName=/none
POST /system/setRealm                 realm=x&resolvers=none
POST /system/changeRealmAliases       realm=people&remove=x
POST /system/setDefaultRealm          realm=people
POST /system/setSupport               license=x
POST /system/setupSecurityModule
POST /system/testProvider             type=sms&name=none
POST /admins/add                      username=x&password=long+enough
POST /admins/password                 username=none&password=long+enough
POST /admins/keys/create              name=x&scope=none
POST /admins/keys/revoke              name=none
POST /admins/remove                   username=x
POST /migration/tokens                file=[]
POST /migration/compare               file=[]
POST /migration/admins                file=[]
POST /migration/policies              file=[]
POST /migration/audit                 name=x
GET  /migration/status
GET  /migration/changes
POST /admin/init                      type=hmac&genkey=1&user=user1
POST /admin/assign                    serial=T0000001&user=user2
POST /admin/unassign                  serial=T0000001
POST /admin/copyTokenPin              from=T0000001&to=T0000002
POST /admin/copyTokenUser             from=T0000003&to=T0000002
POST /admin/losttoken                 serial=T0000002
POST /admin/resync                    serial=T0000003&otp1=1&otp2=2
POST /admin/setPin                    serial=T0000003&userpin=1
POST /admin/unpair                    serial=T0000003
POST /admin/tokenrealm                serial=*&realms=people
POST /admin/set                       serial=*&description=text
POST /admin/setValidity               tokens=*&countAuthMax=100
POST /admin/reset                     serial=*
POST /admin/disable                   serial=*
POST /admin/enable                    serial=*
POST /admin/remove                    serial=T00*
POST /reporting/delete_before         realms=*&date=2020-01-01
POST /reporting/delete_all            realms=*
POST /system/delRealm                 realm=people
POST /system/delResolver              resolver=people
POST /admin/login                     username=nobody&password=wrong
GET  /admin/logout
"""


class Call:
    """A parsed line of `CALLS`."""

    def __init__(self, line, directory):
        line, _, file = line.partition("<")
        self.method, self.described, parameters = (line.split() + [""])[:3]
        self.file = directory / file.strip() if file else None
        named, rest = dict(urllib.parse.parse_qsl(parameters)), []
        self.path = self.described
        for name, value in named.items():
            if f"{{{name}}}" in self.path:
                self.path = self.path.replace(f"{{{name}}}", value)
            else:
                rest.append(f"{name}={urllib.parse.quote(value)}")
        self.parameters = "&".join(rest) or parameters * (self.path == self.described)
        self.line = " ".join(line.split())


def call_concurrently(node, call):
    """Makes the call from all clients at once. Returns the counts by status and the largest response size."""
    seen, longest = collections.Counter(), 0
    replies = []

    def ask():
        try:
            replies.append(node.call(call.method, call.path, call.parameters, call.file))
        except (OSError, http.client.HTTPException) as error:
            replies.append((type(error).__name__, 0))

    clients = [threading.Thread(target=ask) for _ in range(CLIENTS)]
    for client in clients:
        client.start()
    for client in clients:
        client.join()
    for status, length in replies:
        seen[status] += 1
        longest = max(longest, length)
    return seen, longest


def check_all(node, directory):
    """Makes each call and returns its cost: peak in MiB, seconds, the replies and the longest of them."""
    described = json.loads(urllib.request.urlopen(f"http://127.0.0.1:{node.port}/openapi.json").read())["paths"]
    calls = [Call(line, directory) for line in CALLS.strip().splitlines()]
    missing = set(described) - {call.described for call in calls}
    assert not missing, f"CALLS is missing {sorted(missing)}"
    results = []
    for call in calls:
        node.login()
        node.peak(reset=True)
        start = time.monotonic()
        seen, longest = call_concurrently(node, call)
        seconds = time.monotonic() - start
        assert not node.group.killed(), f"{call.line}: the node was OOM-killed"
        assert node.call("POST", "/validate/check_s", "serial=PW&pass=geheim")[0] == 200, call.line
        results.append((node.peak(), seconds, call.line, dict(seen), longest))
        print(f"{node.peak():5} MiB {seconds:6.1f} s  {call.line}  {dict(seen)} {longest:,} bytes", flush=True)
    return results


def main(program, count=TOKENS, mebibytes=MEBIBYTES):
    with tempfile.TemporaryDirectory(prefix="tessera-memory-") as directory:
        group = Cgroup(mebibytes)
        node = Node(program, Path(directory), group)
        try:
            fill(node, count)
            print(f"{count} tokens: {node.peak()} MiB peak during import", flush=True)
            peak, _, line, *_ = max(check_all(node, Path(directory)))
            print(f"{count} tokens, {mebibytes} MiB: peak of {peak} MiB, caused by {line}")
        finally:
            node.stop()
            group.remove()


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), *map(int, sys.argv[2:]))
