//! Tests CHAP and MS-CHAPv2 with `radclient`, which computes CHAP responses and decrypts MPPE keys on its own.

use std::net::{SocketAddr, UdpSocket};
use std::process::Stdio;

use data_encoding::HEXLOWER;
use tessera_api::{Api, ApiSettings, ServerState, services};
use tokio::io::AsyncWriteExt as _;
use tokio::process::Command;
use tokio::sync::watch;

use crate::server::{Server, TEST_TIMEOUT};

const SECRET: &str = "sixteen-letters!";
/// The seed of RFC 4226.
const SEED: &str = "3132333435363738393031323334353637383930";
/// The MS-CHAPv2 response for the user alice and the password "Grüße755224". The response, the expected proof and the
/// expected keys were all computed with `openssl`.
const MS_CHAP: &str = "MS-CHAP-Challenge = 0x5b5d7c7d7b3f2f3e3c2c602132262628, MS-CHAP2-Response = \
    0x070021402324255e262a28295f2b3a337c7e0000000000000000cea81fd84d84ef0a15cba5cf971605d21e07ab6d2033f5cb";

/// Sends a request for alice, and asserts that the reply contains each of the expected strings.
async fn assert_reply(server: SocketAddr, attributes: &str, expected: &[&str]) {
    let mut client = Command::new("radclient")
        .args(["-x", "-r", "1", "-t", "60", &server.to_string(), "auth", SECRET])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let request = format!("User-Name = alice, Message-Authenticator = 0x00, {attributes}\n");
    client.stdin.take().unwrap().write_all(request.as_bytes()).await.unwrap();
    let output = client.wait_with_output().await.unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    let (_, reply) = printed.split_once("Received").unwrap_or_default();
    for text in expected {
        assert!(reply.contains(text), "expected {text} in {output:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "servers: needs radclient"]
async fn radclient_logs_in_with_chap_and_ms_chap_v2() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin
        .post("/system/setPolicy", "name=pins&scope=enrollment&realm=*&user=*&action=otp_pin_encrypt=1")
        .await
        .value();
    admin
        .post("/admin/init", &format!("serial=H1&user=alice&otpkey={SEED}&pin=Gr%C3%BC%C3%9Fe"))
        .await
        .value();
    admin
        .post("/system/setRadiusClient", &format!("name=vpn&address=127.0.0.1&secret={SECRET}"))
        .await
        .value();
    let (_, mut radius) =
        services(Api { node: server.node.clone(), settings: ApiSettings::default() }).unwrap();
    let address = radius.listen(UdpSocket::bind("127.0.0.1:0").unwrap()).unwrap();
    let (phase, serving) = watch::channel(ServerState::Normal);
    let radius_task = tokio::spawn(radius.serve(TEST_TIMEOUT, serving));

    let rejected = ["Access-Reject", "MS-CHAP-Error", "E=691 R=0 C=", " V=3"];
    assert_reply(address, MS_CHAP, &rejected).await;
    let policy = "name=chap&scope=authentication&realm=*&user=*&action=radius_chap=chap+mschapv2";
    admin.post("/system/setPolicy", policy).await.value();
    let proof = HEXLOWER.encode(b"\x07S=EEDC2813AA0F3832033748ECBD752E49667537F3");
    let accepted = [
        "Access-Accept",
        &format!("MS-CHAP2-Success = 0x{proof}\n"),
        "MS-MPPE-Send-Key = 0xa128427e1f05e671a5a2781c94598c50\n",
        "MS-MPPE-Recv-Key = 0x4823731b293789fbc3445ee0e0a54e4b\n",
        "MS-MPPE-Encryption-Policy = Encryption-Allowed",
    ];
    assert_reply(address, MS_CHAP, &accepted).await;
    assert_reply(address, MS_CHAP, &rejected).await;
    for (attributes, expected) in [
        (r#"CHAP-Password = "Grüße287082""#, "Access-Accept"),
        (r#"CHAP-Password = "Grüße359152", CHAP-Challenge = 0x0102030405060708"#, "Access-Accept"),
        (r#"CHAP-Password = "Grüße359152""#, "Access-Reject"),
        (r#"CHAP-Password = "969429""#, "Access-Reject"),
        // MS-CHAP version 1.
        (r#"MS-CHAP-Password = "Grüße969429""#, "Access-Reject"),
    ] {
        assert_reply(address, attributes, &[expected]).await;
    }
    assert_eq!(admin.get("/admin/show?serial=H1").await.value()["data"][0]["LinOtp.FailCount"], 1);
    phase.send_replace(ServerState::Stopped);
    radius_task.await.unwrap();
}
