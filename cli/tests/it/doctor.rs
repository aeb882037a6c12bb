//! Runs `tessera doctor` against real nodes and checks that the suggested fixes resolve its findings.

use std::process::Command;

use serde_json::Value;

use crate::dev_cluster::{DevCluster, PASSWORD, wait_until};
use crate::support::{TIMEOUT_ARG, stderr, stdout, tessera};

/// An operator's shell with a saved session, which stays valid after a policy requires a second factor.
struct Shell<'a>(&'a DevCluster);

impl Shell<'_> {
    fn command(&self, line: &str) -> std::process::Output {
        let program = tessera(&[]).get_program().to_owned();
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", &format!("tessera() {{ \"$0\" \"$@\" {TIMEOUT_ARG}; }}; {line}")]).arg(program);
        shell.env_clear().env("HOME", self.0.path("operator")).env("TESSERA_URL", self.0.urls.join(","));
        shell.current_dir(&self.0.directory).output().unwrap()
    }

    #[track_caller]
    fn run(&self, line: &str) -> String {
        let output = self.command(line);
        assert!(output.status.success(), "{line}: {}", stderr(&output));
        stdout(&output)
    }

    /// Returns the exit code and findings of `tessera doctor`.
    fn doctor(&self) -> (Option<i32>, Vec<Value>) {
        let output = self.command("tessera doctor --json");
        let report: Value =
            serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{}", stderr(&output)));
        assert_eq!(report["ok"], output.status.success());
        (output.status.code(), report["findings"].as_array().unwrap().clone())
    }
}

fn codes(findings: &[Value]) -> Vec<&str> {
    let mut codes: Vec<&str> = findings.iter().map(|finding| finding["code"].as_str().unwrap()).collect();
    codes.sort_unstable();
    codes
}

/// Commands that weaken the configuration, each paired with the finding that it triggers.
const MISCONFIGURATIONS: [(&str, &str); 10] = [
    ("config set PassOnUserNotFound True", "pass_on_user_not_found"),
    ("config set PassOnUserNoToken True", "pass_on_user_no_token"),
    ("policy set a --scope authentication --action passthru", "passthru"),
    ("policy set b --scope authentication --action passOnNoToken", "pass_on_no_token"),
    ("policy set c --scope enrollment --action autoenrollment=totp", "autoenrollment"),
    (
        "policy set d --scope enrollment --action autoassignment_without_password",
        "autoassignment_without_password",
    ),
    ("policy set e --scope selfservice --action mfa_passOnNoToken", "selfservice_pass_on_no_token"),
    ("policy set f --scope selfservice --action enrollTOTP", "selfservice_without_mfa"),
    ("policy set g --scope selfservice --action fresh_factor=0", "fresh_factor_off"),
    ("radius client add vpn --address 192.0.2.10 --allow-unsigned", "radius_unsigned"),
];

#[test]
fn each_printed_fix_removes_its_finding() {
    let temp = tempfile::tempdir().unwrap();
    let mut env = DevCluster::start(temp.path(), "site", 3);
    let shell = Shell(&env);
    shell.run(&format!("tessera login --user admin --password '{PASSWORD}'"));
    shell.run("tessera backup new-key backup.key");
    wait_until("all three nodes are voters", || !codes(&shell.doctor().1).contains(&"no_spare_voter"));
    let mut expected = vec!["no_recent_backup", "plain_http"];
    assert_eq!(codes(&shell.doctor().1), expected, "a new cluster");

    for (command, code) in MISCONFIGURATIONS {
        shell.run(&format!("tessera {command}"));
        expected.push(code);
    }
    expected.sort_unstable();
    let (exit_code, findings) = shell.doctor();
    assert_eq!((exit_code, codes(&findings)), (Some(1), expected.clone()));
    let text = shell.command("tessera doctor");
    assert_eq!(text.status.code(), Some(1));
    for line in
        ["SERIOUS passthru\n  Policy a lets", "\n    tessera policy delete a\n", "\nwarning plain_http\n"]
    {
        assert!(stdout(&text).contains(line), "{line}: {}", stdout(&text));
    }

    for finding in &findings {
        let Some(command) = finding["command"].as_str() else { continue };
        shell.run(command);
        expected.retain(|code| finding["code"] != *code);
        assert_eq!(codes(&shell.doctor().1), expected, "{command}");
    }
    shell.run("tessera token init --type totp --owner admin --realm linotp_admins");
    let spare =
        shell.doctor().1.into_iter().find(|finding| finding["code"] == "no_spare_owner_token").unwrap();
    shell.run(spare["command"].as_str().unwrap());
    // A development cluster has no HTTPS. On a loopback address, that is only a warning.
    let (exit_code, findings) = shell.doctor();
    assert_eq!((exit_code, codes(&findings)), (Some(0), vec!["plain_http"]));

    // Reconfigure the nodes as if they were behind a TLS-terminating proxy.
    env.stop();
    for id in 1..=3 {
        let file = env.path(&format!("node-{id}/node.toml"));
        let config = std::fs::read_to_string(&file).unwrap();
        std::fs::write(file, config.replace("url = \"http://", "url = \"https://")).unwrap();
    }
    env.resume();
    let shell = Shell(&env);
    wait_until("doctor passes", || stdout(&shell.command("tessera doctor")) == "no problems found\n");

    env.kill(3);
    wait_until("the lost node is reported", || {
        stdout(&shell.command("tessera doctor")).contains("Unreachable: node 3")
    });
}

#[test]
fn commands_warn_about_otp_parameters_that_some_apps_ignore() {
    let temp = tempfile::tempdir().unwrap();
    let cluster = DevCluster::start(temp.path(), "site", 1);
    let shell = Shell(&cluster);
    shell.run(&format!("tessera login --user admin --password '{PASSWORD}'"));
    for (line, warns) in [
        ("tessera policy set apps --scope selfservice --action totp_timestep=30", false),
        ("tessera policy set apps --scope selfservice --action totp_timestep=60", true),
        ("tessera policy export > apps.cfg && tessera policy import apps.cfg", true),
        ("tessera token init --type totp", false),
        ("tessera token init --type totp --hashlib sha256", true),
    ] {
        let output = shell.command(line);
        assert_eq!((output.status.success(), stderr(&output).contains("Microsoft")), (true, warns), "{line}");
    }
    assert!(codes(&shell.doctor().1).contains(&"nondefault_otp_parameters"));
}
