//! `/audit/trail` and `/audit/key`: offline verification of the audit log, including with OpenSSL.

use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};
use tessera_core::audit::AuditLogRow;
use tessera_core::audit::signature::SealV1;
use tessera_node::audit::signing::PublicKey;
use tessera_node::audit::{ExportVerifier, ExportVerifyError};
use tessera_node::store::AuditLogHead;

use crate::server::Server;
use crate::tools::require_program;

fn chain_position(value: &Value) -> AuditLogHead {
    let hex = value["hash"].as_str().unwrap();
    let bytes = (0..32).map(|at| u8::from_str_radix(&hex[2 * at..2 * at + 2], 16).unwrap());
    AuditLogHead {
        number: value["number"].as_u64().unwrap(),
        hash: bytes.collect::<Vec<_>>().try_into().unwrap(),
    }
}

/// Checks the lines of an export; returns the last signed row.
fn check(lines: &[Value], key: PublicKey) -> Result<u64, ExportVerifyError> {
    let mut check = ExportVerifier::new(chain_position(&lines[0]["before"]), key);
    for line in &lines[1..] {
        let row: AuditLogRow = serde_json::from_value(line["row"].clone()).unwrap();
        let position = chain_position(line);
        check.add(position.number, &row, &position.hash)?;
    }
    Ok(check.signature_coverage().1)
}

/// Verifies a signature with `openssl pkeyutl`.
fn verify_with_openssl(dir: &Path, pem: &str, seal: &SealV1) -> bool {
    let path = |name: &str| dir.join(name).to_str().unwrap().to_owned();
    std::fs::write(path("key.pem"), pem).unwrap();
    std::fs::write(path("message"), SealV1::message(seal.at, seal.number, &seal.hash)).unwrap();
    std::fs::write(path("signature"), &seal.signature).unwrap();
    let (key, message, signature) = (path("key.pem"), path("message"), path("signature"));
    let arguments =
        ["pkeyutl", "-verify", "-pubin", "-inkey", &key, "-rawin", "-in", &message, "-sigfile", &signature];
    Command::new("openssl").args(arguments).output().unwrap().status.success()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "servers: needs openssl"]
async fn openssl_verifies_the_signature_of_an_export() {
    require_program("openssl", &["version"]);
    let server = Server::start().await;
    let admin = server.admin().await;
    let pem = admin.get("/audit/key").await.value()["public_key"].as_str().unwrap().to_owned();
    let text = admin.get("/audit/trail").await.text();
    let lines = text.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let seal = lines.rev().find_map(|line| serde_json::from_value(line["row"]["Seal"].clone()).ok());
    let seal: SealV1 = seal.unwrap();
    assert!(verify_with_openssl(server.dir.path(), &pem, &seal), "openssl rejected the signature");
    assert!(!verify_with_openssl(server.dir.path(), &pem, &SealV1 { number: seal.number + 1, ..seal }));
}

pub(super) async fn an_export_is_chained_and_signed(server: &Server) {
    let admin = server.admin().await;
    admin.enroll("T1", "").await;
    let sealed = server.node.sign_audit_head().await.unwrap().unwrap();
    assert_eq!(server.node.sign_audit_head().await.unwrap(), None, "no rows should be left to sign");
    let pem = admin.get("/audit/key").await.value()["public_key"].as_str().unwrap().to_owned();
    let key = PublicKey::from_pem(&pem).unwrap();
    assert_eq!(key.to_pem(), pem);
    let text = admin.get("/audit/trail").await.text();
    let lines: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let signed = check(&lines, key).unwrap();
    assert!(signed > sealed, "the export signs the row of /audit/key too");

    let enrollment = lines.iter().rposition(|line| line["row"]["Audit"]["action"] == "admin/init").unwrap();
    let mut tampered = lines.clone();
    tampered[enrollment]["row"]["Audit"]["user"] = json!("mallory");
    let number = tampered[enrollment]["number"].as_u64().unwrap();
    assert_eq!(check(&tampered, key), Err(ExportVerifyError::Changed(number)));
    let mut missing = lines.clone();
    missing.remove(enrollment);
    assert_eq!(check(&missing, key), Err(ExportVerifyError::Missing(number)));
    let later = admin.get(&format!("/audit/trail?from={sealed}")).await.text();
    let first: Value = serde_json::from_str(later.lines().next().unwrap()).unwrap();
    assert_eq!(first["before"]["number"], sealed - 1);
}
