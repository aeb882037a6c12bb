//! Load generation: clients that send requests continuously until stopped.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::{Result, bail};
use futures::future::join_all;
use futures::stream::{self, StreamExt as _};
use tokio::task::JoinSet;

use crate::environment::SeededRng;
use crate::oracle::{self, Token, TokenKind};
use crate::push_app::Phone;
use crate::test_client::TestClient;
use crate::timeline::{Outcome, Record, SentOtp};
use crate::wait;

const ENROLLMENT_CONCURRENCY: usize = 24;

pub(crate) const REPLAY_CONCURRENCY: usize = 32;

/// Connections to a stopped node fail immediately, so retrying without a pause would spin.
const PAUSE_AFTER_FAILURE: Duration = Duration::from_millis(20);

/// Pause between requests for low-rate clients.
const LOW_RATE_PAUSE: Duration = Duration::from_millis(15);

/// Enrolls tokens round-robin across the nodes.
pub async fn enroll_all(node_clients: &[TestClient], tokens: &[Token]) -> Result<()> {
    let pairs = tokens.iter().zip(node_clients.iter().cycle());
    let failed = stream::iter(pairs)
        .map(|(token, client)| async move { (!client.enroll(token).await).then(|| token.serial.clone()) })
        .buffer_unordered(ENROLLMENT_CONCURRENCY)
        .filter_map(|failed| async move { failed })
        .collect::<Vec<_>>()
        .await;
    if let Some(serial) = failed.first() {
        bail!("{} of {} enrollments were not acknowledged, for example {serial}", failed.len(), tokens.len());
    }
    Ok(())
}

/// Creates and enrolls `count` HOTP tokens whose serials start with `prefix`.
pub async fn enroll_hotp(
    node_clients: &[TestClient],
    prefix: &str,
    count: usize,
    rng: &mut SeededRng,
) -> Result<Vec<Token>> {
    let tokens = Token::generate_batch(prefix, count, TokenKind::Hotp, rng);
    enroll_all(node_clients, &tokens).await?;
    Ok(tokens)
}

/// Sends the same OTP to all nodes concurrently.
pub async fn login_on_all_nodes(node_clients: &[TestClient], token: &Token, counter: u64) -> Vec<Outcome> {
    join_all(node_clients.iter().map(|client| client.login(token, counter))).await
}

/// Makes `replay_otps` replay every OTP.
pub const ALL: usize = usize::MAX;

/// Replays each token's most recent OTPs against random nodes.
pub async fn replay_otps(
    node_clients: &[TestClient],
    tokens: &[Token],
    record: &Record,
    last: usize,
    rng: &mut SeededRng,
) {
    let sent: BTreeSet<(&str, u64)> = record
        .attempts
        .iter()
        .filter_map(|attempt| Some((attempt.serial.as_str(), attempt.counter()?)))
        .collect();
    let requests: Vec<(&Token, u64, &TestClient)> = tokens
        .iter()
        .flat_map(|token| {
            let otps = sent.range((token.serial.as_str(), 0)..=(token.serial.as_str(), u64::MAX));
            otps.rev().take(last).map(move |(_, counter)| (token, *counter))
        })
        .filter_map(|(token, counter)| Some((token, counter, rng.pick(node_clients)?)))
        .collect();
    stream::iter(requests)
        .for_each_concurrent(REPLAY_CONCURRENCY, |(token, counter, client)| async move {
            client.login(token, counter).await;
        })
        .await;
}

/// Clients that run until they are stopped.
#[derive(Debug, Default)]
pub struct Load {
    stop: Arc<AtomicBool>,
    workers: JoinSet<()>,
    completed: Arc<AtomicUsize>,
}

impl Load {
    /// Spawns a worker that keeps logging in with fresh OTPs, round-robin across the nodes.
    pub fn spawn_logins(&mut self, tokens: Vec<Token>, node_clients: &[TestClient]) {
        let (stop, node_clients, done) = (self.stop.clone(), node_clients.to_vec(), self.completed.clone());
        self.workers.spawn(async move {
            let mut round_robin = node_clients.iter().cycle();
            let mut users: Vec<(Token, u64)> = tokens.into_iter().map(|token| (token, 0)).collect();
            while !stop.load(Ordering::Relaxed) {
                for (token, counter) in &mut users {
                    let Some(client) = round_robin.next() else { return };
                    if client.login(token, *counter).await != Outcome::NotSent {
                        // Treat the OTP as consumed regardless of the outcome (see `outcome_is_unknown` in the client).
                        *counter = counter.saturating_add(1);
                        done.fetch_add(1, Ordering::Relaxed);
                    } else {
                        wait::pause(PAUSE_AFTER_FAILURE).await;
                    }
                }
            }
        });
    }

    /// Like `spawn_logins`, but retries each login with the same `Idempotency-Key` until it gets a response.
    pub fn spawn_retrying_logins(&mut self, tokens: Vec<Token>, node_clients: &[TestClient]) {
        let (stop, node_clients, done) = (self.stop.clone(), node_clients.to_vec(), self.completed.clone());
        self.workers.spawn(async move {
            let mut round_robin = node_clients.iter().cycle();
            for counter in 0.. {
                for token in &tokens {
                    let Some(client) = round_robin.next() else { return };
                    if stop.load(Ordering::Relaxed) {
                        return;
                    }
                    client.login_with_retries(token, counter).await;
                    done.fetch_add(1, Ordering::Relaxed);
                }
            }
        });
    }

    /// Spawns a worker that cycles through the tokens and sends each OTP to all nodes concurrently.
    pub fn spawn_simultaneous_logins(&mut self, tokens: Vec<Token>, node_clients: &[TestClient]) {
        let (stop, node_clients, done) = (self.stop.clone(), node_clients.to_vec(), self.completed.clone());
        self.workers.spawn(async move {
            for counter in 0.. {
                for token in &tokens {
                    // Skipping unsent OTPs would push the token out of its window while all nodes are down.
                    loop {
                        if stop.load(Ordering::Relaxed) {
                            return;
                        }
                        let outcomes = login_on_all_nodes(&node_clients, token, counter).await;
                        if outcomes.iter().any(|outcome| *outcome != Outcome::NotSent) {
                            break;
                        }
                        wait::pause(PAUSE_AFTER_FAILURE).await;
                    }
                    done.fetch_add(1, Ordering::Relaxed);
                }
            }
        });
    }

    /// Spawns a worker that sends each token's current TOTP to all nodes concurrently, and sends the same code again
    /// before it expires.
    pub fn spawn_simultaneous_totp_logins(&mut self, tokens: Vec<Token>, node_clients: &[TestClient]) {
        let (stop, node_clients, done) = (self.stop.clone(), node_clients.to_vec(), self.completed.clone());
        self.workers.spawn(async move {
            for token in tokens.iter().cycle() {
                if stop.load(Ordering::Relaxed) {
                    return;
                }
                login_on_all_nodes(&node_clients, token, oracle::time_step()).await;
                done.fetch_add(1, Ordering::Relaxed);
                wait::pause(LOW_RATE_PAUSE).await;
            }
        });
    }

    /// Spawns a worker that starts push logins and confirms every other one. The confirmation and the final request
    /// each go to all nodes concurrently.
    pub fn spawn_push_logins(&mut self, phone: Phone, node_clients: &[TestClient]) {
        let (stop, node_clients, done) = (self.stop.clone(), node_clients.to_vec(), self.completed.clone());
        self.workers.spawn(async move {
            for (number, client) in node_clients.iter().cycle().enumerate() {
                if stop.load(Ordering::Relaxed) {
                    return;
                }
                let label = number.to_string();
                let Some(transaction) = phone.start_login(client, &label).await else {
                    wait::pause(PAUSE_AFTER_FAILURE).await;
                    continue;
                };
                let mut sent = SentOtp::Wrong;
                let challenge = phone
                    .pending_logins(client)
                    .await
                    .into_iter()
                    .find(|(question, _)| question.lines().next() == Some(&label));
                if let Some((_, nonce)) = challenge.filter(|_| number % 2 == 0) {
                    sent = SentOtp::Valid(0);
                    join_all(node_clients.iter().map(|client| phone.confirm(client, &nonce))).await;
                }
                let login = format!("{}/{transaction}", phone.serial);
                join_all(node_clients.iter().map(|client| client.finish_push_login(&login, sent))).await;
                done.fetch_add(1, Ordering::Relaxed);
            }
        });
    }

    /// Spawns a worker that keeps reading tokens, round-robin across the nodes.
    pub fn spawn_token_reads(&mut self, tokens: Vec<Token>, node_clients: &[TestClient]) {
        let (stop, node_clients, done) = (self.stop.clone(), node_clients.to_vec(), self.completed.clone());
        self.workers.spawn(async move {
            let mut round_robin = node_clients.iter().cycle();
            for token in tokens.iter().cycle() {
                let Some(client) = round_robin.next() else { return };
                if stop.load(Ordering::Relaxed) {
                    return;
                }
                if client.read_token(token).await {
                    done.fetch_add(1, Ordering::Relaxed);
                }
                wait::pause(LOW_RATE_PAUSE).await;
            }
        });
    }

    /// Spawns a worker that sends only wrong OTPs.
    pub fn spawn_wrong_otp_logins(&mut self, tokens: Vec<Token>, node_clients: &[TestClient]) {
        let (stop, node_clients, done) = (self.stop.clone(), node_clients.to_vec(), self.completed.clone());
        self.workers.spawn(async move {
            let wrong: Vec<(Token, String)> =
                tokens.into_iter().map(|token| (token.clone(), token.wrong_otp(0))).collect();
            let mut round_robin = node_clients.iter().cycle();
            for (token, digits) in wrong.iter().cycle() {
                let Some(client) = round_robin.next() else { return };
                if stop.load(Ordering::Relaxed) {
                    return;
                }
                client.login_with_wrong_otp(token, digits).await;
                done.fetch_add(1, Ordering::Relaxed);
            }
        });
    }

    /// Spawns a worker that keeps enrolling new tokens.
    pub fn spawn_enrollments(&mut self, prefix: &str, seed: u64, node_clients: &[TestClient]) {
        let (stop, node_clients, done) = (self.stop.clone(), node_clients.to_vec(), self.completed.clone());
        let prefix = prefix.to_owned();
        self.workers.spawn(async move {
            let mut rng = SeededRng::new(seed);
            for (number, client) in node_clients.iter().cycle().enumerate() {
                if stop.load(Ordering::Relaxed) {
                    return;
                }
                let token = Token::new(format!("{prefix}{number:05}"), TokenKind::Hotp, &mut rng);
                if client.enroll(&token).await {
                    done.fetch_add(1, Ordering::Relaxed);
                } else {
                    wait::pause(PAUSE_AFTER_FAILURE).await;
                }
            }
        });
    }

    /// Returns the number of completed requests. Enrollments count only if they were acknowledged.
    pub fn completed(&self) -> usize {
        self.completed.load(Ordering::Relaxed)
    }

    /// Stops the clients and waits for their in-flight requests to finish.
    pub async fn stop(mut self) -> Result<()> {
        self.stop.store(true, Ordering::Relaxed);
        while let Some(ended) = self.workers.join_next().await {
            ended?;
        }
        Ok(())
    }
}
