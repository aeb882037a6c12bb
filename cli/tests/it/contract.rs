//! Checks the API against `/openapi.json`, using `schemathesis` to generate requests and validate the responses.
//!
//! It fails on a 5xx, and on a status, type or shape that is not described. By default, it sends a few seeded requests
//! for each operation. Set `TESSERA_CONTRACT_SEED` to change the seed, or `TESSERA_CONTRACT_SECONDS` to run all its
//! phases for a given duration, as `./test soak` does.
//!
//! A second test generates a Python client, fails on any warning, and uses the client. Schema names become class names,
//! so `api/tests/data/schema-names.txt` lists them. It is regenerated with the reference.

use std::process::Command;

use crate::dev::{Dev, PASSWORD, json};
use crate::support::stdout;
use crate::tools::{python, require_program};

const SEED: &str = "1";
/// No reply may be a 5xx, or have an undocumented status, type or shape.
const CHECKS: &str =
    "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance";
/// Endpoints that would disrupt the test by changing the membership, leader, cluster key or session.
const EXCLUDED_PATHS: [&str; 5] =
    ["/cluster/leave", "/cluster/remove", "/cluster/transfer", "/cluster/keys/rotate", "/admin/logout"];
const SCOPES: [&str; 10] = [
    "admin",
    "audit",
    "cluster",
    "gettoken",
    "maintenance",
    "manage",
    "monitoring",
    "reporting",
    "system",
    "tools",
];

#[test]
#[ignore = "servers: needs schemathesis"]
fn replies_match_the_openapi_schema() {
    check_replies(2);
}

mod long {
    #[test]
    #[ignore = "long: more generated requests"]
    fn replies_to_more_requests_match_the_openapi_schema() {
        super::check_replies(5);
    }
}

fn check_replies(requests_per_operation: u32) {
    require_program("schemathesis", &["--version"]);
    let directory = tempfile::tempdir().unwrap();
    let (dev, http) = Dev::serve(&directory.path().join("dev"), &[], &[]);
    let url = format!("http://127.0.0.1:{http}");
    let login = ["--url", &url, "--user", "admin", "--password", PASSWORD, "--json"];
    // The OIDC endpoints answer only once they have an application.
    for command in [
        "config set selfservice.url https://otp.example.com",
        "app add contract --type oidc --redirect-uri https://wiki.example.com/cb",
    ] {
        json(&Vec::from_iter(login.into_iter().chain(command.split(' '))), directory.path());
    }
    let create = ["admin", "api-key", "create", "contract"];
    let scopes = SCOPES.iter().flat_map(|scope| ["--scope", scope]);
    let arguments: Vec<&str> = login.into_iter().chain(create).chain(scopes).collect();
    let key = json(&arguments, directory.path())["key"].as_str().unwrap().to_owned();
    let seed = std::env::var("TESSERA_CONTRACT_SEED").unwrap_or_else(|_| SEED.to_owned());
    let seconds = std::env::var("TESSERA_CONTRACT_SECONDS").ok();
    // Skip the `coverage` phase, which sends an unbounded number of requests and takes minutes.
    let count = requests_per_operation.to_string();
    let default_args = vec!["--phases", "fuzzing", "--max-examples", &count];
    let limit_args = seconds.as_deref().map_or(default_args, |seconds| vec!["--max-time", seconds]);
    let output = Command::new("schemathesis")
        .current_dir(directory.path())
        // Make Python's set iteration order deterministic.
        .env("PYTHONHASHSEED", "0")
        .args(["run", &format!("{url}/openapi.json"), "--checks", CHECKS, "--seed", &seed])
        .args(limit_args)
        .args(["--header", &format!("Authorization: Bearer {key}"), "--no-color", "--continue-on-failure"])
        .args(["--suppress-health-check", "all", "--request-timeout", "120", "--warnings", "off"])
        .args(EXCLUDED_PATHS.iter().flat_map(|path| ["--exclude-path", path]))
        .output()
        .unwrap();
    assert!(output.status.success(), "seed {seed}: {}", stdout(&output));
    dev.stop();
}

#[test]
#[ignore = "servers: needs Python with openapi-python-client"]
fn generated_python_client_enrolls_assigns_logs_in_and_removes() {
    let directory = tempfile::tempdir().unwrap();
    let all_endpoints =
        [("TESSERA_HTTP_COMPATIBILITY", "privacyidea,getsession"), ("TESSERA_HTTP_DISABLED_CONTROLLERS", "")];
    let (dev, http) = Dev::serve(&directory.path().join("dev"), &[], &all_endpoints);
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/generated_client.py");
    let arguments = [script, &format!("http://127.0.0.1:{http}"), PASSWORD];
    assert!(Command::new(python()).current_dir(directory.path()).args(arguments).status().unwrap().success());
    dev.stop();
}
