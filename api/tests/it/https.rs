//! HTTPS tests using third-party clients: curl and openssl.

use std::process::{Command, Output, Stdio};

use tessera_api::{Pem, ServerState, Tls};
use tessera_node::certificates::{self, IssuedCertificate};
use tokio::net::TcpListener;
use tokio::sync::watch;

use crate::server::{OTPS, Server};
use crate::tools::require_program;
use crate::transport::serve;

/// Runs a program with empty stdin.
async fn run(program: &'static str, arguments: Vec<String>) -> Output {
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::null());
    tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "servers: needs curl and openssl"]
async fn tls_port_accepts_only_tls() {
    require_program("curl", &["--version"]);
    require_program("openssl", &["version"]);
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice&pin=mypin").await;
    let file = |name: &str| server.dir.path().join(name).to_str().unwrap().to_owned();
    let pem = |name: &str| std::fs::read(file(name)).unwrap();
    let node_pems = (pem("node.crt"), pem("node.key"));
    let tls = Tls::new(Pem { certificates: &node_pems.0, private_key: &node_pems.1 }, None).unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let (_phase, state_rx) = watch::channel(ServerState::Normal);
    let _serving = tokio::spawn(serve(listener, Some(tls), server.router.clone(), state_rx));

    let url = format!("https://localhost:{port}/validate/check");
    let login = format!("user=alice&pass=mypin{}", OTPS[0]);
    let curl = |extra_args: &[&str]| {
        let common = ["--silent", "--show-error", "--max-time", "60", "--noproxy", "*"];
        run("curl", common.iter().chain(extra_args).map(|text| (*text).to_owned()).collect())
    };
    let unknown = curl(&["--data", &login, &url]).await;
    assert_eq!(unknown.status.code(), Some(60), "the CA must be unknown: {unknown:?}");
    let ca = file("ca.crt");
    let accepted = curl(&["--cacert", &ca, "--data", &login, &url]).await;
    assert!(String::from_utf8_lossy(&accepted.stdout).contains("\"value\": true"), "{accepted:?}");
    let replayed = curl(&["--cacert", &ca, "--data", &login, &url]).await;
    assert!(String::from_utf8_lossy(&replayed.stdout).contains("\"value\": false"), "{replayed:?}");
    let plain = curl(&["--data", &login, &url.replace("https", "http")]).await;
    assert!(!plain.status.success() && plain.stdout.is_empty(), "{plain:?}");

    let session = |version: &str| {
        let target = format!("localhost:{port}");
        let arguments = ["s_client", "-connect", &target, "-CAfile", &ca, version, "-brief"];
        run("openssl", arguments.iter().map(|text| (*text).to_owned()).collect())
    };
    for version in ["-tls1_2", "-tls1_3"] {
        let output = session(version).await;
        assert!(output.status.success(), "{version}: {output:?}");
    }
    let old = session("-tls1_1").await;
    assert!(!old.status.success(), "{old:?}");
}

const CLUSTER: &str = "0f8b6d5e-3c1a-4b7e-9a51-7d6d2f2c1b10";

/// Returns a new CA, and a certificate it issued for one host.
fn issue_certificate(host: &str) -> (IssuedCertificate, IssuedCertificate) {
    let ca = certificates::new_ca(CLUSTER).unwrap();
    let certificate = certificates::issue_node_certificate(&ca, CLUSTER, 1, &[host.to_owned()]).unwrap();
    (ca, certificate)
}

fn as_pem(issued: &IssuedCertificate) -> Pem<'_> {
    Pem { certificates: issued.certificate_pem.as_bytes(), private_key: issued.private_key_pem.as_bytes() }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "servers: needs curl"]
async fn sni_selects_the_certificate_and_renewed_certificates_take_effect() {
    require_program("curl", &["--version"]);
    let server = Server::start().await;
    let (internal, public, renewed) = (
        issue_certificate("otp-0.nodes"),
        issue_certificate("otp.example.com"),
        issue_certificate("otp.example.com"),
    );
    let hosts = vec!["otp-0.nodes".to_owned()];
    let tls = Tls::new(as_pem(&public.1), Some((hosts, as_pem(&internal.1)))).unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let (_phase, state_rx) = watch::channel(ServerState::Normal);
    let _serving = tokio::spawn(serve(listener, Some(tls.clone()), server.router.clone(), state_rx));

    // Whether a client that trusts only this CA accepts the certificate for the host.
    let trusts = async |ca: &IssuedCertificate, host: &str| {
        let file = server.dir.path().join("trusted.pem");
        std::fs::write(&file, &ca.certificate_pem).unwrap();
        let resolve = format!("{host}:{port}:127.0.0.1");
        let url = format!("https://{host}:{port}/healthz");
        let arguments = ["--silent", "--noproxy", "*", "--max-time", "60", "--resolve", &resolve, "--cacert"];
        let arguments = arguments.into_iter().chain([file.to_str().unwrap(), &url]);
        run("curl", arguments.map(str::to_owned).collect()).await.stdout == b"alive\n"
    };
    assert!(trusts(&public.0, "otp.example.com").await);
    assert!(trusts(&internal.0, "otp-0.nodes").await);
    assert!(!trusts(&internal.0, "otp.example.com").await && !trusts(&public.0, "otp-0.nodes").await);
    tls.renew(as_pem(&renewed.1)).unwrap();
    assert!(trusts(&renewed.0, "otp.example.com").await && !trusts(&public.0, "otp.example.com").await);
    assert!(tls.renew(Pem { private_key: b"nothing", ..as_pem(&renewed.1) }).is_err());
    assert!(trusts(&internal.0, "otp-0.nodes").await && trusts(&renewed.0, "otp.example.com").await);
}
