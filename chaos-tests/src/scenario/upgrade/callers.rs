//! The callers that an upgrade could lock out besides the load's, which have no key: a RADIUS client without an
//! application, and a plugin's account that has only a password.

use std::fs;

use anyhow::{Context as _, Result, ensure};
use tessera_client::{Client, Method, Secret, SetRadiusClient};
use tokio::process::Command;

use crate::cluster::Cluster;
use crate::{operator, wait};

const SECRET: &str = "the-secret-of-the-gateway";
const PLUGIN: &str = "plugin";
const PASSWORD: &str = "password-of-the-plugin";

/// Registers the callers, and gives the RADIUS user a static token, which allows any number of logins.
pub(super) async fn add(cluster: &Cluster) -> Result<()> {
    let users = cluster.directory().join("users");
    fs::write(&users, "rita:*:1001:1001::/:/bin/sh\n")?;
    for arguments in [
        &["resolver", "add-passwd", "staff", &users.display().to_string()][..],
        &["realm", "set", "office", "--resolver=staff"],
        &["token", "init", "--type=spass", "--owner=rita", "--realm=office", "--pin=1234"],
        &["admin", "add", PLUGIN, "--new-password", PASSWORD],
    ] {
        operator::run_ok(cluster, &[1], arguments).await?;
    }
    let (address, secret) = (Some(vec!["127.0.0.0/8".to_owned()]), Some(Secret::new(SECRET)));
    let gateway =
        SetRadiusClient { name: "gateway".to_owned(), address, secret, ..SetRadiusClient::default() };
    cluster.node_client(1).await?.client().run(&gateway).await?;
    fs::write(
        cluster.directory().join("radius-request"),
        "User-Name=rita@office,User-Password=1234,Message-Authenticator=0x00\n",
    )?;
    Ok(())
}

/// Checks that every node admits both.
pub(super) async fn check(cluster: &Cluster) -> Result<()> {
    for id in cluster.ids() {
        let url = cluster.url(id)?;
        let mut radclient = Command::new("radclient");
        radclient.arg("-f").arg(cluster.directory().join("radius-request"));
        radclient.args(["-r", "30", "-t", "2", url.trim_start_matches("http://"), "auth", SECRET]);
        let output = radclient.output().await.context("failed to run radclient")?;
        ensure!(output.status.success(), "node {id} did not accept the RADIUS login: {output:?}");

        let plugin = Client::builder().urls([url.to_owned()]).timeout(wait::TIMEOUT).build()?;
        let account = [("username", PLUGIN), ("password", PASSWORD)];
        let reply = plugin.call(Method::Post, "/privacyidea/auth", &account).await?;
        ensure!(reply.pointer("/result/value/token").is_some(), "node {id} rejected the plugin: {reply}");
        plugin.login(PLUGIN, PASSWORD).await.with_context(|| format!("node {id} rejected the plugin"))?;
    }
    Ok(())
}
