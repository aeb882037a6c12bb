//! Compares the `/privacyidea` endpoints with a real privacyIDEA server, and migrates from that server.
//!
//! The comparison sends the requests of the plug-ins to both. It fails on a difference that `intended.toml` does not
//! list, and on a stale entry; `--no-capture` shows all differences. Other tests can start the real server with
//! `real_server.py`.

use crate::dev::{Dev, PASSWORD};
use crate::script::run_script;
use crate::tools::{python, require_program};
use tessera_test_ports::free_ports;

/// Consecutive seeds use the three old servers in turn.
fn compare_verdicts(seeds: impl Iterator<Item = u64>) {
    require_program(python(), &["-c", "import cryptography"]);
    let seeds: Vec<String> = seeds.map(|seed| seed.to_string()).collect();
    run_script("privacyidea/verdicts.py", &seeds.iter().map(String::as_str).collect::<Vec<_>>());
}

#[test]
#[ignore = "servers: needs privacyIDEA, slapd and Python with cryptography"]
fn a_migration_changes_only_the_verdicts_that_it_announces() {
    compare_verdicts(0..1);
}

mod soak {
    #[test]
    #[ignore = "soak: migrates random sites from privacyIDEA and eduMFA"]
    fn migrations_change_only_the_verdicts_that_they_announce() {
        let number = |name, default: u64| std::env::var(name).map_or(default, |text| text.parse().unwrap());
        let (first, count) = (number("TESSERA_SITE_SEED", 0), number("TESSERA_SITES", 50));
        // These sites have rare combinations that have revealed differences.
        let known = [12, 21, 26, 31, 32, 37, 3_732_680_335, 4_107_363_289];
        super::compare_verdicts((first..first + count).filter(|seed| !known.contains(seed)).chain(known));
    }
}

#[test]
#[ignore = "servers: needs privacyIDEA, oathtool and Python with cryptography"]
fn replies_differ_from_privacyidea_only_as_intended() {
    require_program(python(), &["-c", "import cryptography"]);
    let temp = tempfile::tempdir().unwrap();
    let environment = [("TESSERA_HTTP_COMPATIBILITY", "privacyidea")];
    let (dev, port) = Dev::serve(&temp.path().join("data"), &["--no-demo"], &environment);
    let url = format!("http://127.0.0.1:{port}");
    run_script("privacyidea/compare.py", &[&url, PASSWORD]);
    dev.stop();
}

#[test]
#[ignore = "servers: needs privacyIDEA, oathtool and Python with cryptography"]
fn devices_keep_working_after_a_migration_from_privacyidea() {
    require_program(python(), &["-c", "import cryptography"]);
    let temp = tempfile::tempdir().unwrap();
    let (http, cluster) = (free_ports(3), free_ports(3));
    let (http_port, cluster_port) = (http.to_string(), cluster.to_string());
    let ports = ["--http-port", &http_port, "--cluster-port", &cluster_port];
    let options = [&ports[..], &["--nodes", "3", "--no-demo", "--admin-password", PASSWORD]].concat();
    let environment = [("TESSERA_HTTP_COMPATIBILITY", "privacyidea")];
    let mut dev = Dev::start_with(&temp.path().join("data"), &options, &environment);
    dev.wait_until_ready();
    let [first, second, third] = [http, http + 1, http + 2].map(|port| format!("http://127.0.0.1:{port}"));
    run_script("privacyidea/migrate.py", &[PASSWORD, &first, &second, &third]);
    dev.stop();
}

fn run_side_by_side(product: &str) {
    require_program(python(), &["-c", "import cryptography"]);
    let environment = [("TESSERA_HTTP_COMPATIBILITY", "privacyidea")];
    let (temp, radius_port) = (tempfile::tempdir().unwrap(), free_ports(1).to_string());
    let options = ["--no-demo", "--radius-port", &radius_port];
    let (dev, port) = Dev::serve(&temp.path().join("data"), &options, &environment);
    let (url, radius) = (format!("http://127.0.0.1:{port}"), format!("127.0.0.1:{radius_port}"));
    run_script("privacyidea/side_by_side.py", &[PASSWORD, &url, &radius, product]);
    dev.stop();
}

#[test]
#[ignore = "servers: needs the old server, oathtool, radclient and Python with cryptography"]
fn every_plugin_flow_works_side_by_side_with_privacyidea() {
    run_side_by_side("privacyidea");
}

#[test]
#[ignore = "servers: needs the old server, oathtool, radclient and Python with cryptography"]
fn every_plugin_flow_works_side_by_side_with_edumfa() {
    run_side_by_side("edumfa");
}

mod long {
    #[test]
    #[ignore = "long: an older version of the same server"]
    fn every_plugin_flow_works_side_by_side_with_privacyidea_3_10() {
        super::run_side_by_side("privacyidea-3.10");
    }
}
