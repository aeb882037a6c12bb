"""Generates a client from /openapi.json into the working directory, and uses it on a development cluster.

Usage: generated_client.py URL ADMIN-PASSWORD
"""

import importlib
import inspect
import io
import os
import re
import subprocess
import sys
from pathlib import Path

URL, PASSWORD = sys.argv[1:]
MANUAL = Path(__file__).parents[3] / "docs/reference/http-api.md"
PROBLEMS = {"Accept": "application/problem+json"}
# RFC 4226, appendix D.
SEED, OTPS = b"12345678901234567890".hex(), ["755224", "287082"]


def generate():
    # The generator looks for ruff in PATH.
    environment = os.environ | {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"}
    command = ["openapi-python-client", "generate", "--url", f"{URL}/openapi.json", "--meta", "none", "--fail-on-warning"]
    subprocess.run(command, env=environment, check=True)
    sys.path.insert(0, str(Path.cwd()))
    return importlib.import_module("tessera_client"), importlib.import_module("tessera_client.models")


package, models = generate()
OPERATIONS = {
    file.stem: importlib.import_module(".".join(file.with_suffix("").parts)).sync_detailed
    for file in sorted(Path("tessera_client/api").glob("*/[!_]*.py"))
}


def call(client, operation, **arguments):
    return OPERATIONS[operation](client=client, **arguments).parsed


def sign_in():
    client = package.Client(URL, headers=PROBLEMS)
    assert call(client, "post_admin_login", body=models.AdminLoginRequest(username="admin", password=PASSWORD)).result.value
    cookies = dict(client.get_httpx_client().cookies)
    return package.Client(URL, cookies=cookies, headers=PROBLEMS | {"X-CSRF-TOKEN": cookies["csrf_access_token"]})


def enroll_and_assign(client, serials):
    for serial in serials:
        seed = SEED if serial == serials[0] else serial.encode().hex() * 5
        reply = call(client, "post_admin_init", body=models.AdminInitRequest(serial=serial, otpkey=seed))
        assert reply.detail.serial == serial and reply.detail.googleurl.value.startswith("otpauth://hotp/"), reply
    request = models.AdminAssignRequest(serial=serials, user="alice", realm="demo", pin="4711")
    assert call(client, "post_admin_assign", body=request).result.value
    for serial in serials:
        token = call(client, "get_api_v2_tokens_serial", serial=serial).result.value
        assert isinstance(token, models.Token) and token.user_info.username == "alice" and token.is_active, token
        [record] = call(client, "get_admin_show", serial=serial).result.value.data
        assert record.user_username == "alice" and not record.additional_properties, record


def log_in(admin, serial):
    def check(password, **more):
        request = models.ValidateCheckRequest(user="alice", realm="demo", pass_=password, **more)
        return call(package.Client(URL, headers=PROBLEMS), "post_validate_check", body=request)

    assert check("4711" + OTPS[0]).result.value is True
    assert check("4711" + OTPS[0]).result.value is False
    policy = {"name": "challenges", "scope": "authentication", "action": "challenge_response=*", "realm": "demo"}
    assert call(admin, "post_system_set_policy", body=models.SystemSetPolicyRequest(**policy)).result.status
    detail = check("4711").detail
    challenge = detail.challenges[serial]
    assert not detail.additional_properties and not challenge.additional_properties, detail
    status = call(admin, "get_admin_checkstatus", serial=serial).result.value.values[serial]
    assert status.challenges[challenge.transactionid].session.status == "open", status
    assert check(OTPS[1], transactionid=detail.transactionid).result.value is True


def reinitialize_disabled_token(client, serial):
    assert call(client, "post_admin_disable", body=models.AdminDisableRequest(serial=serial)).result.value == 1
    for enable, is_active in [({}, False), ({"enable": True}, True)]:
        request = models.AdminInitRequest(serial=serial, genkey=models.AdminInitRequestGenkey("1"), **enable)
        assert call(client, "post_admin_init", body=request).result.value
        assert call(client, "get_api_v2_tokens_serial", serial=serial).result.value.is_active is is_active


def remove(client, serials):
    for request in [models.AdminRemoveRequest(serial=serials[:2]), models.AdminRemoveForm(serial=serials[2:])]:
        assert call(client, "post_admin_remove", body=request).result.value == 2
    assert isinstance(call(client, "get_api_v2_tokens", search_term="GEN-").result.value, models.TokenPage)
    assert call(client, "get_admin_show", serial="GEN-*").result.value.data == []


def import_file(client):
    file = package.types.File(io.BytesIO(f"IMPORTED,{'ab' * 20},hotp,6\n".encode()))
    request = models.AdminLoadtokensRequest(file=file, type_=models.AdminLoadtokensRequestType.OATHCSV)
    assert call(client, "post_admin_loadtokens", body=request).detail.imported == 1
    assert call(client, "get_api_v2_tokens_serial", serial="IMPORTED").result.value.token_configuration.otp_length == 6


def read_errors(key):
    unknown_token = models.AdminAssignRequest(serial=["NONE"], user="alice", realm="demo")
    for token, operation, arguments, status, kind, parameter in [
        (key, "post_admin_assign", {"body": unknown_token}, 404, "not_found", None),
        (key, "get_api_v2_tokens", {"page": 1, "page_size": 0}, 400, "invalid", "page"),
        (key, "get_admins_list", {}, 403, "denied", None),
        ("wrong", "get_admin_show", {}, 401, "unauthenticated", None),
    ]:
        problem = call(package.AuthenticatedClient(URL, token=token, headers=PROBLEMS), operation, **arguments)
        assert isinstance(problem, models.Problem) and problem.status == status, problem
        failure = call(package.AuthenticatedClient(URL, token=token), operation, **arguments)
        assert isinstance(failure, models.Failure), failure
        for error in [problem, failure.result.error]:
            assert error.kind == kind and parameter in (None, error.parameter), error


def parse_other_replies(admin):
    """Calls every GET that needs no arguments. The client raises an exception if a reply does not fit its schema."""
    parsed = 0
    for name, operation in OPERATIONS.items():
        required = [each.name for each in inspect.signature(operation).parameters.values() if each.default is each.empty]
        if name.startswith("get_") and required == ["client"] and name != "get_admin_logout":
            response = operation(client=admin)
            if response.status_code == 200 and response.headers["content-type"] == "application/json":
                assert response.parsed is not None and not isinstance(response.parsed, dict | models.Failure), response
                parsed += 1
    assert parsed > 50, parsed
    backup = OPERATIONS["post_cluster_backup"](client=admin)
    assert backup.status_code == 200 and backup.content


def run_example_of_the_manual(key):
    [example] = re.findall(r"```python\n(.*?)```", MANUAL.read_text(), re.DOTALL)
    environment = os.environ | {"URL": URL, "API_KEY": key}
    output = subprocess.check_output([sys.executable, "-c", example.replace("office", "demo")], env=environment, text=True)
    assert "otpauth://totp/" in output, output


def main():
    admin = sign_in()
    paths = call(admin, "get_openapi_json")["paths"]
    assert len(OPERATIONS) == sum(map(len, paths.values())), "the generator dropped operations"
    request = models.AdminsKeysCreateRequest(name="generated", scope=["admin"])
    key = call(admin, "post_admins_keys_create", body=request).result.value.key
    client = package.AuthenticatedClient(URL, token=key, headers=PROBLEMS)
    serials = [f"GEN-{number}" for number in range(4)]
    enroll_and_assign(client, serials)
    log_in(admin, serials[0])
    reinitialize_disabled_token(client, serials[1])
    remove(client, serials)
    import_file(client)
    read_errors(key)
    run_example_of_the_manual(key)
    parse_other_replies(admin)


main()
