"""Prints what is needed to diagnose a difference."""


def pairs(fields):
    return " ".join(f"{name}={value!r:.150}" for name, value in fields.items() if value not in ("", None))


def print_site(site, findings):
    print(f"  realms {site.directory.realms}\n  settings {pairs(site.settings)}")
    for path, fields in site.calls:
        if path.startswith(("policy/", "smsgateway")):
            print(f"  {path} {pairs(fields)}")
        elif "UIDTYPE" in fields:
            print(f"  {path} {fields['UIDTYPE']}, login by {fields['LOGINNAMEATTRIBUTE']}")
    for finding in findings:
        if effects := [{name: value for name, value in effect.items() if value} for effect in finding.get("affects", [])]:
            print(f"  report {finding['kind']}:{finding['name']} {effects} {finding['notes']}")


def print_steps(server, verdict):
    for path, fields, reply in verdict.steps:
        result, detail = reply.get("result", {}), reply.get("detail") or {}
        outcome = result.get("error") or result.get("authentication") or result.get("value")
        request = {name: value[:60] for name, value in fields.items() if not name.endswith(("data", "Data", "JSON", "_id"))}
        print(f"    {server} {path} {pairs(request)} -> {outcome} {detail.get('serial') or ''} {detail.get('message')!r:.200}")


def print_difference(site, comparisons, number, announced):
    difference = comparisons[number]
    login, user = difference.login, difference.login.user
    print(
        f"  {f'announced by {announced}' if announced else 'UNANNOUNCED'}: login {number}"
        f" is now {'accepted' if difference.new.accepted else 'rejected'}"
        f" ({'side by side' if difference.forwarded else 'switched'}): {login.flow},"
        f" {f'{login.otp} OTP {login.use} of {login.token.serial}' if login.token else 'no token'}, {pairs(vars(login.client))}"
    )
    print(f"    user {user.login} in {user.resolvers}, groups {user.groups}, department {user.department}")
    for token in user.tokens:
        calls = [(path, fields) for path, fields in site.calls if token.serial in (fields.get("serial"), path.split("/")[-1])]
        hidden = ("serial", "type", "user", "otpkey")
        changes = [
            f"{path.split('/')[1]} {pairs({name: value for name, value in fields.items() if name not in hidden})}"
            for path, fields in calls
            if "transaction_id" not in fields
        ]
        print(f"    token {token.serial}: {'; '.join(changes)}")
    earlier = [
        f"{index} {c.login.flow} {c.login.token.serial if c.login.token else ''}#{c.login.use}"
        f" {c.old.accepted:d}/{c.new.accepted:d}"
        for index, c in enumerate(comparisons[:number])
        if c.login.user.login == user.login
    ]
    print(f"    earlier (accepted old/new): {', '.join(earlier)}")
    print_steps("old", difference.old)
    print_steps("new", difference.new)
    for row in difference.audit.splitlines()[1:]:
        print("    audit", *row.split()[3:])
