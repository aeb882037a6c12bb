//! Tests `tessera undo` and `tessera token purge`.

use tessera_client::{CheckRequest, Client, Method, TokenSelector, UserRef};

use crate::dev_cluster::{DevCluster, PIN, enroll, for_each_token, otp, serial};
use crate::support::stderr;

/// More than one batch of a restore.
const TOKENS: usize = 120;

async fn assert_logins(client: &Client, counter: usize, is_accepted: bool) {
    for_each_token(client, TOKENS, move |client, number| async move {
        let request = CheckRequest::user(format!("user{number}@office"), format!("{PIN}{}", otp(counter)));
        let verdict = client.check(&request).await.unwrap();
        assert_eq!(verdict.is_accepted(), is_accepted, "user{number}, counter {counter}");
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_command_returns_unassigned_tokens_to_their_owners() {
    let temp = tempfile::tempdir().unwrap();
    let users = temp.path().join("users");
    let lines: Vec<String> = (0..TOKENS).map(|number| format!("user{number}:*:{number}:1::/:/\n")).collect();
    std::fs::write(&users, lines.concat()).unwrap();
    let env = DevCluster::start(temp.path(), "site", 1);
    let output = |command: &str| env.output(&command.split(' ').collect::<Vec<_>>());
    let run = |command: &str| env.run_ok(&command.split(' ').collect::<Vec<_>>());
    env.run_ok(&["resolver", "add-passwd", "files", users.to_str().unwrap()]);
    run("realm set office --resolver files");
    let client = env.client().await;
    enroll(&client, TOKENS).await;
    for_each_token(&client, TOKENS, |client, number| async move {
        client
            .assign_token(&serial(number), &UserRef::new(format!("user{number}@office")), None)
            .await
            .unwrap();
    })
    .await;
    assert_logins(&client, 0, true).await;

    let hint = stderr(&output("token unassign --realm office --yes"));
    assert_eq!(env.run_for_json(&["undo", "list"])["operations"][0]["tokens"], TOKENS);
    assert_eq!(run(hint.split_once("run: tessera ").unwrap().1.trim()), "120 tokens restored\n");

    // A LinOTP script, which makes unrelated calls and replaces the PINs.
    for_each_token(&client, TOKENS, |client, number| async move {
        client
            .call(Method::Post, "/admin/unassign", &[("serial", &serial(number)), ("pin", "x")])
            .await
            .unwrap();
    })
    .await;
    assert_eq!(output("undo restore --by admin --since 1h").status.code(), Some(2), "needs --yes");
    assert_eq!(run("undo restore --by admin --since 1h --yes"), "120 tokens restored\n");
    assert_logins(&client, 0, false).await;
    assert_logins(&client, 1, true).await;

    client.in_operation("cleanup").disable_tokens(&TokenSelector::serial("HOTP0000*")).await.unwrap();
    client
        .replace_lost_token("HOTP00001", "password", &tessera_client::LostDeviceOptions::default())
        .await
        .unwrap();
    assert_eq!(run("token purge HOTP00002"), "1 token purged\n");
    let partial = output("undo restore cleanup");
    assert_eq!(
        (partial.status.code(), partial.stdout.as_slice()),
        (Some(1), b"8 tokens restored\n".as_slice())
    );
    assert!(stderr(&partial).contains("HOTP00001: the token has been changed"));
}
