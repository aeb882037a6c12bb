//! Commands that change an existing object say so, and do not break it silently.

use serde_json::{Value, json};

use crate::dev_cluster::DevCluster;
use crate::json_server::{JsonServer, OK};
use crate::mock_scim::{BEARER_TOKEN, Scim};
use crate::operator::Operator;
use crate::support::ClosedPort;

const SECRET: &str = "hunter2-hunter2-hunter2";

struct Shell<'a>(Operator<'a>);

impl Shell<'_> {
    /// Returns standard output, after checking the exit code and standard error.
    #[track_caller]
    fn expect(&self, line: &str, code: i32, message: &str) -> String {
        let (found, output, messages) = self.0.run_script(&line.split(' ').collect::<Vec<_>>());
        assert!(found == Some(code) && messages.contains(message), "{line}: {found:?} {messages}");
        assert!(!messages.contains(SECRET) && !messages.contains("warning: failed"), "{line}: {messages}");
        output
    }

    #[track_caller]
    fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.expect(&format!("{line} --json"), 0, "")).unwrap()
    }

    fn file(&self, name: &str, content: &str) -> String {
        let path = self.0.home.join(name);
        std::fs::write(&path, content).unwrap();
        path.display().to_string()
    }
}

#[test]
fn nothing_is_replaced_silently() {
    let temp = tempfile::tempdir().unwrap();
    let cluster = DevCluster::start(temp.path(), "cluster", 1);
    let shell = Shell(Operator { home: temp.path(), url: &cluster.urls[0] });
    shell.0.log_in();
    a_resolver_keeps_omitted_values(&shell);
    working_settings_are_replaced_by_failing_ones_only_with_force(&shell);
    changes_are_printed(&shell);
    users_and_tokens_are_shown(&shell);
    a_failed_import_writes_its_report(&shell);
}

fn a_resolver_keeps_omitted_values(shell: &Shell<'_>) {
    let (closed, other, secret) = (ClosedPort::new(), ClosedPort::new(), shell.file("secret", SECRET));
    let add = format!(
        "resolver add corp --no-test --type ldap --server ldap://{} --base dc=x --account cn=otp",
        closed.address
    );
    shell.json(&format!("{add} --secret-file {secret} --set LDAPFILTER=(&(uid=%s)(ou=vpn)) --map email=upn"));
    shell.expect(&add, 0, "nothing changed");
    shell.expect(&add, 0, "kept LDAPFILTER=(&(uid=%s)(ou=vpn)); to reset it, pass --unset LDAPFILTER");
    shell.expect("resolver add corp --no-test --map phone=pager", 0, r#""pager""#);
    assert!(shell.json("resolver show corp")["parameters"]["USERINFO"].as_str().unwrap().contains("upn"));
    shell.expect(&format!("resolver add corp --server ldap://{}", other.address), 1, "pass the secret again");
    shell.expect("resolver add corp --no-test --unset LDAPFILTER", 0, "(objectClass=inetOrgPerson)");
    shell.expect("resolver add corp --unset LDAPFILTRE", 2, "is not a parameter");
}

/// Starts a server that passes as both a SCIM server and an SMS gateway.
async fn start_server() -> String {
    let mut scim = Scim::new(Vec::new());
    let server =
        JsonServer::start(
            move |request| {
                if request.url.path() == "/" { (OK, json!({})) } else { scim.respond(request) }
            },
        );
    server.await.url
}

fn working_settings_are_replaced_by_failing_ones_only_with_force(shell: &Shell<'_>) {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let (url, closed) = (runtime.block_on(start_server()), ClosedPort::new());
    let (secret, typo) = (shell.file("secret", BEARER_TOKEN), shell.file("typo", "typo"));
    for (kind, working, failing) in [
        (
            "resolver",
            format!("--type scim --server {url} --secret-file {secret}"),
            format!("--secret-file {typo}"),
        ),
        ("provider", format!("--type sms --server {url}"), format!("--server {}", closed.url())),
    ] {
        shell.json(&format!("{kind} add main {working}"));
        shell.expect(&format!("{kind} add main {failing}"), 1, "the working settings were kept");
        shell.expect(&format!("{kind} add main"), 0, "nothing changed");
        shell.expect(&format!("{kind} add main {failing} --force"), 1, "s.main changed");
        shell.expect(&format!("{kind} add main {failing}"), 1, "was saved");
        shell.expect(&format!("{kind} add main {working}"), 0, "s.main changed");
    }
}

fn changes_are_printed(shell: &Shell<'_>) {
    let (secret, closed) = (shell.file("secret", SECRET), ClosedPort::new());
    let users = shell.file("users", "alice:x:1:1:Alice::\n");
    let policies = shell.file("policies", "[grace]\nscope = authentication\naction = passthru\n");
    let policy = "policy set grace --scope authentication --action passOnNoToken";
    shell.json(&format!("resolver add-passwd files {users}"));
    shell.json("realm set office --resolver main");
    shell.json(&format!("{policy} --owner alice"));
    shell.json("radius client add vpn --address 192.0.2.1");
    shell.json(&format!("sink add siem --to tcp://{} --enabled=false", closed.address));
    shell.json(&format!("admin add eve --new-password {SECRET} --role auditor --password-only"));
    shell.json("token init --type totp --serial T1");
    assert_eq!(shell.expect(policy, 0, "nothing changed"), "policy grace set\n");
    for (line, change) in [
        ("realm set Office --resolver files", "realms.office changed"),
        (&format!("policy import {policies}"), "- action = passOnNoToken\n  + action = passthru"),
        (&format!("radius client set vpn --secret-file {secret}"), "+ secret = ********"),
        ("sink set siem --format cef", "+ format = cef"),
        ("admin role set eve --role helpdesk", "- role = auditor\n  + role = helpdesk"),
        ("token assign T1 alice --realm office", "+ owner = alice"),
        ("token set --owner alice --realm office --digits 8", "- digits = 6\n  + digits = 8"),
        ("token limit T1 --successes 5", "+ info.count_auth_success_max = 5"),
        (&format!("token init --type totp --serial T1 --genkey --pin {SECRET}"), "+ seed = ********"),
    ] {
        shell.expect(line, 0, change);
    }
    shell.json("token init --type totp --serial T2 --genkey --verify");
    shell.expect("token enable T* --yes", 0, "T2 is still being set up");
    assert_eq!(shell.json("token show T2")["state"], "pending");
}

fn users_and_tokens_are_shown(shell: &Shell<'_>) {
    assert_eq!(shell.json("user show alice --realm office")["tokens"], json!(["T1"]));
    shell.expect("user show ali* --realm office", 1, "no resolver returned");
    shell.expect("token list --user alice", 4, "--owner alice");
    let token = shell.expect("token show T1", 0, "");
    assert!(token.contains("\ninfo.timeStep ") && !token.contains("\\n"), "{token}");
}

fn a_failed_import_writes_its_report(shell: &Shell<'_>) {
    let unknown_type = "X1,3132333435363738393031323334353637383930,sundial\n";
    for (content, row) in [(unknown_type, "\n1,"), ("# none\n", "contains no tokens")] {
        let (file, report) = (shell.file("tokens.csv", content), shell.file("report.csv", ""));
        shell.expect(&format!("token import {file} --format oathcsv --report {report}"), 1, "line 1");
        let report = std::fs::read_to_string(report).unwrap();
        assert!(report.contains(row), "{report}");
    }
}
