//! Kills leaders and followers alternately, after an SMS challenge is committed but before it is delivered. Every
//! user must still receive the message and be able to log in.
//!
//! The rounds overlap, because the leader resends a dead node's message only after that node's delivery deadline. By
//! then the next node has been killed, possibly the leader that just took over the message.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use tessera_client::{CheckRequest, InitRequest, Method, Secret, Verdict};

use crate::cluster::Cluster;
use crate::environment::{self, SeededRng};
use crate::http;
use crate::scenario::{self, ScenarioReport};
use crate::sms_gateway::SmsGateway;
use crate::test_client::TestClient;
use crate::wait;

/// Default for `TESSERA_MESSAGE_ROUNDS`.
const ROUNDS: u64 = 20;

const PIN: &str = "1234";

pub async fn run() -> Result<ScenarioReport> {
    run_rounds(environment::number("TESSERA_MESSAGE_ROUNDS", ROUNDS)).await
}

/// Like [`run`], but with the given number of rounds.
pub async fn run_rounds(rounds: u64) -> Result<ScenarioReport> {
    let body = async |cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport| {
        scenario(cluster, rng, summary, rounds).await
    };
    scenario::run("sms_delivery", 3, body).await
}

async fn scenario(
    cluster: &mut Cluster,
    rng: &mut SeededRng,
    summary: &mut ScenarioReport,
    rounds: u64,
) -> Result<()> {
    let client = cluster.cluster_client().await?;
    let gateway = SmsGateway::start(cluster.timeline().clone()).await?;
    prepare(&client, &gateway, rounds).await?;
    let mut leaders = 0_u64;
    for round in 0..rounds {
        let leader = cluster.leader(&client).await?;
        let victim = if round % 2 == 0 {
            leaders = leaders.saturating_add(1);
            leader
        } else {
            let others: Vec<u64> = cluster.ids().into_iter().filter(|id| *id != leader).collect();
            *rng.pick(&others).context("there is only one node")?
        };
        kill_while_sending(cluster, &gateway, victim, round).await?;
    }
    let mut waits = Vec::new();
    let mut repeated = 0_u64;
    for round in 0..rounds {
        let phone = round.to_string();
        let description = format!("the message of round {round}");
        let messages = wait::until(&description, || async {
            Some(gateway.messages_to(&phone)).filter(|messages| messages.len() > 1)
        })
        .await?;
        let [first, second, more @ ..] = messages.as_slice() else { continue };
        ensure!(messages.iter().all(|one| one.text == first.text), "{description} changed: {messages:?}");
        waits.push(second.at.saturating_sub(first.at));
        repeated = repeated.saturating_add(u64::from(!more.is_empty()));
        let login = CheckRequest::serial(serial(round), format!("{PIN}{}", first.text));
        let verdict = client.client().check_s(&login).await.with_context(|| description.clone())?;
        ensure!(matches!(verdict, Verdict::Accepted { .. }), "login with {description} failed: {verdict:?}");
    }
    waits.sort();
    summary.add("nodes killed while sending a message", format!("{rounds}, {leaders} of them leaders"));
    summary.add("messages delivered with a working OTP", waits.len());
    summary.add("resent twice because the leader was also killed", repeated);
    let millis = |wait: Option<&Duration>| wait.map_or(0, Duration::as_millis);
    let (median, worst) = (millis(waits.get(waits.len() / 2)), millis(waits.last()));
    summary.add("delay before the first retry", format!("median {median} ms, worst {worst} ms"));
    Ok(())
}

fn serial(round: u64) -> String {
    format!("SMS{round}")
}

/// Sets up the SMS provider and one token per round. Each token's phone number is its round number.
async fn prepare(client: &TestClient, gateway: &SmsGateway, rounds: u64) -> Result<()> {
    let config = format!("{{\"URL\": \"{}\"}}", gateway.url());
    let provider = [
        ("type", "sms"),
        ("name", "gateway"),
        ("class", "HttpSMSProvider"),
        ("timeout", "9"),
        ("config", config.as_str()),
    ];
    client.client().call(Method::Post, "/system/setProvider", &provider).await?;
    for round in 0..rounds {
        let request = InitRequest {
            token_type: "sms".to_owned(),
            serial: Some(serial(round)),
            pin: Some(Secret::new(PIN)),
            extra: vec![("phone".to_owned(), round.to_string())],
            ..InitRequest::default()
        };
        client.client().init_token(&request).await?;
    }
    Ok(())
}

/// Triggers an SMS on a node, kills the node before the gateway responds, and restarts it.
async fn kill_while_sending(
    cluster: &mut Cluster,
    gateway: &SmsGateway,
    victim: u64,
    round: u64,
) -> Result<()> {
    let url = cluster.url(victim)?.to_owned();
    let form = format!("serial={}&pass={PIN}", serial(round));
    let trigger = tokio::spawn(async move { http::request(&url, "/validate/check_s", Some(&form)).await });
    let phone = round.to_string();
    let action_name = format!("node {victim} to send the message of round {round}");
    wait::until(&action_name, || async { (!gateway.messages_to(&phone).is_empty()).then_some(()) }).await?;
    cluster.kill(&[victim]).await?;
    let answer = trigger.await?;
    ensure!(answer.is_err(), "node {victim} answered before the gateway did: {answer:?}");
    cluster.restart(&[victim]).await
}
