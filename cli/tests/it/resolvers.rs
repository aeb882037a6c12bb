//! Tests the interactive prompts of `tessera resolver add` on a pseudo-terminal.

use std::process::Command;

use crate::dev::{json, run};
use crate::dev_cluster::DevCluster;
use crate::operator::Operator;
use crate::support::{ClosedPort, stderr, stdout};
use crate::tools::require_program;

const CREATE_DATABASE_SCRIPT: &str = r#"
import sqlite3, sys
database = sqlite3.connect(sys.argv[1])
database.execute("CREATE TABLE people (id INTEGER PRIMARY KEY, username TEXT, email TEXT)")
database.execute("INSERT INTO people (username) VALUES ('carol')")
database.commit()
"#;

#[test]
#[ignore = "servers: needs python3"]
fn sql_and_ldap_resolvers_can_be_added_interactively() {
    require_program("python3", &["-c", "import sqlite3"]);
    let temp = tempfile::tempdir().unwrap();
    let env = DevCluster::start(temp.path(), "cluster", 1);
    let home = &temp.path().join("person");
    let operator = Operator { home, url: &env.urls[0] };
    operator.log_in();
    let add_resolver = |answers: &str, args: &[&str]| {
        let (code, output) = operator.run_on_terminal(&[&["resolver", "add"], args].concat(), answers);
        assert_eq!(code, Some(0), "{output}");
        output
    };
    let file = temp.path().join("people.db").display().to_string();
    let created = Command::new("python3").args(["-c", CREATE_DATABASE_SCRIPT, &file]).output().unwrap();
    assert!(created.status.success(), "{}", stderr(&created));
    let output = add_resolver(&format!("sql|people|sqlite|{file}|people"), &[]);
    assert!(output.contains("resolver people has 1 user, but the table people has no column"), "{output}");
    json(&["realm", "set", "people", "--resolver", "people", "--json"], home);
    let users = json(&["user", "list", "--realm", "people", "--json"], home);
    assert_eq!(users[0]["username"], "carol", "{users}");

    // Adding an LDAP resolver with `--no-test` does not contact the server.
    let closed_port = ClosedPort::new();
    let answers = format!("ldap|corp|ldap://{}|dc=x|cn=otp|geheim", closed_port.address);
    let output = add_resolver(&answers, &["--no-test"]);
    assert!(output.contains("resolver corp set") && !output.contains("geheim"), "{output}");
    let stored = json(&["resolver", "show", "corp", "--json"], home);
    assert_eq!(stored["parameters"]["BINDDN"], "cn=otp", "{stored}");
    let failed = run(&["resolver", "test", "corp", "--json"], home);
    assert!(stdout(&failed).contains(r#""cause": "connection_refused""#), "{failed:?}");
    assert!(!failed.status.success() && stderr(&failed).contains("check --server"), "{failed:?}");
}
