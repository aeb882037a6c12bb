//! Clients that keep sending until they are told to stop.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::{Result, bail};
use futures::future::join_all;
use futures::stream::{self, StreamExt as _};
use tokio::task::JoinSet;

use crate::environment::Choices;
use crate::history::{Outcome, Record, Sent};
use crate::oracle::{self, Kind, Token};
use crate::phone::Phone;
use crate::site::Site;
use crate::wait;

const ENROLMENTS_AT_ONCE: usize = 24;

const ENROLMENT_ATTEMPTS: usize = 5;

const LOGINS_AT_ONCE: usize = 32;

/// Connections to a stopped node fail immediately, so retrying without a pause would spin.
const PAUSE_AFTER_FAILURE: Duration = Duration::from_millis(20);

/// Pause between requests for low-rate clients.
const PAUSE_OF_THE_CURIOUS: Duration = Duration::from_millis(15);

/// Enrolls tokens round-robin across the nodes, with retries because requests can fail on a busy machine.
pub async fn enrol_all(sites: &[Site], tokens: &[Token]) -> Result<()> {
    let pairs = tokens.iter().zip(sites.iter().cycle());
    let failed = stream::iter(pairs)
        .map(|(token, site)| async move { (!enrolled(site, token).await).then(|| token.serial.clone()) })
        .buffer_unordered(ENROLMENTS_AT_ONCE)
        .filter_map(|failed| async move { failed })
        .collect::<Vec<_>>()
        .await;
    if let Some(serial) = failed.first() {
        bail!("{} of {} enrollments were not acknowledged, for example {serial}", failed.len(), tokens.len());
    }
    Ok(())
}

async fn enrolled(site: &Site, token: &Token) -> bool {
    for _ in 0..ENROLMENT_ATTEMPTS {
        // An unacknowledged enrollment may have been carried out.
        if site.enrol(token).await || site.look(token).await {
            return true;
        }
    }
    false
}

/// Sends the same OTP to all nodes concurrently.
pub async fn everywhere(sites: &[Site], token: &Token, counter: u64) -> Vec<Outcome> {
    join_all(sites.iter().map(|site| site.login(token, counter))).await
}

/// Makes `replay_otps` replay every OTP.
pub const ALL: usize = usize::MAX;

/// Sends the last OTPs of each token once more, to random nodes.
pub async fn send_again(
    sites: &[Site],
    tokens: &[Token],
    record: &Record,
    last: usize,
    choices: &mut Choices,
) {
    let sent: BTreeSet<(&str, u64)> = record
        .attempts
        .iter()
        .filter_map(|attempt| Some((attempt.serial.as_str(), attempt.counter()?)))
        .collect();
    let requests: Vec<(&Token, u64, &Site)> = tokens
        .iter()
        .flat_map(|token| {
            let of_token = sent.range((token.serial.as_str(), 0)..=(token.serial.as_str(), u64::MAX));
            of_token.rev().take(last).map(move |(_, counter)| (token, *counter))
        })
        .filter_map(|(token, counter)| Some((token, counter, choices.pick(sites)?)))
        .collect();
    stream::iter(requests)
        .for_each_concurrent(LOGINS_AT_ONCE, |(token, counter, site)| async move {
            site.login(token, counter).await;
        })
        .await;
}

/// Clients that run until they are stopped.
#[derive(Debug, Default)]
pub struct Load {
    stop: Arc<AtomicBool>,
    workers: JoinSet<()>,
    done: Arc<AtomicUsize>,
}

impl Load {
    /// Spawns a worker that keeps logging in with fresh OTPs, round-robin across the nodes.
    pub fn logins(&mut self, tokens: Vec<Token>, sites: &[Site]) {
        let (stop, sites, done) = (self.stop.clone(), sites.to_vec(), self.done.clone());
        self.workers.spawn(async move {
            let mut turn = sites.iter().cycle();
            let mut users: Vec<(Token, u64)> = tokens.into_iter().map(|token| (token, 0)).collect();
            while !stop.load(Ordering::Relaxed) {
                for (token, counter) in &mut users {
                    let Some(site) = turn.next() else { return };
                    if site.login(token, *counter).await != Outcome::NotSent {
                        // Whatever the answer was, the OTP counts as used (client crate, `outcome_is_unknown`).
                        *counter = counter.saturating_add(1);
                        done.fetch_add(1, Ordering::Relaxed);
                    } else {
                        wait::pause(PAUSE_AFTER_FAILURE).await;
                    }
                }
            }
        });
    }

    /// Like [`Load::logins`], but each login is repeated under its `Idempotency-Key` until it is answered.
    pub fn insistent_logins(&mut self, tokens: Vec<Token>, sites: &[Site]) {
        let (stop, sites, done) = (self.stop.clone(), sites.to_vec(), self.done.clone());
        self.workers.spawn(async move {
            let mut turn = sites.iter().cycle();
            for counter in 0.. {
                for token in &tokens {
                    let Some(site) = turn.next() else { return };
                    if stop.load(Ordering::Relaxed) {
                        return;
                    }
                    site.insistent_login(token, counter).await;
                    done.fetch_add(1, Ordering::Relaxed);
                }
            }
        });
    }

    /// Spawns a worker that cycles through the tokens and sends each OTP to all nodes concurrently.
    pub fn simultaneous_logins(&mut self, tokens: Vec<Token>, sites: &[Site]) {
        let (stop, sites, done) = (self.stop.clone(), sites.to_vec(), self.done.clone());
        self.workers.spawn(async move {
            for counter in 0.. {
                for token in &tokens {
                    if stop.load(Ordering::Relaxed) {
                        return;
                    }
                    everywhere(&sites, token, counter).await;
                    done.fetch_add(1, Ordering::Relaxed);
                }
            }
        });
    }

    /// Spawns a worker that sends each token's current TOTP to all nodes concurrently, repeating it before it expires.
    pub fn simultaneous_timed_logins(&mut self, tokens: Vec<Token>, sites: &[Site]) {
        let (stop, sites, done) = (self.stop.clone(), sites.to_vec(), self.done.clone());
        self.workers.spawn(async move {
            for token in tokens.iter().cycle() {
                if stop.load(Ordering::Relaxed) {
                    return;
                }
                everywhere(&sites, token, oracle::time_step()).await;
                done.fetch_add(1, Ordering::Relaxed);
                wait::pause(PAUSE_OF_THE_CURIOUS).await;
            }
        });
    }

    /// Spawns a worker that starts push logins and confirms every other one. The confirmation and the final request
    /// each go to all nodes concurrently.
    pub fn confirmed_logins(&mut self, phone: Phone, sites: &[Site]) {
        let (stop, sites, done) = (self.stop.clone(), sites.to_vec(), self.done.clone());
        self.workers.spawn(async move {
            for (number, site) in sites.iter().cycle().enumerate() {
                if stop.load(Ordering::Relaxed) {
                    return;
                }
                let about = number.to_string();
                let Some(transaction) = phone.asked(site, &about).await else {
                    wait::pause(PAUSE_AFTER_FAILURE).await;
                    continue;
                };
                let mut sent = Sent::Wrong;
                let shown = phone
                    .shows(site)
                    .await
                    .into_iter()
                    .find(|(question, _)| question.lines().next() == Some(&about));
                if let Some((_, nonce)) = shown.filter(|_| number % 2 == 0) {
                    sent = Sent::Right(0);
                    join_all(sites.iter().map(|site| phone.confirms(site, &nonce))).await;
                }
                let login = format!("{}/{transaction}", phone.serial);
                join_all(sites.iter().map(|site| site.go_on(&login, sent))).await;
                done.fetch_add(1, Ordering::Relaxed);
            }
        });
    }

    /// Spawns a worker that keeps reading tokens, round-robin across the nodes.
    pub fn looks(&mut self, tokens: Vec<Token>, sites: &[Site]) {
        let (stop, sites, done) = (self.stop.clone(), sites.to_vec(), self.done.clone());
        self.workers.spawn(async move {
            let mut turn = sites.iter().cycle();
            for token in tokens.iter().cycle() {
                let Some(site) = turn.next() else { return };
                if stop.load(Ordering::Relaxed) {
                    return;
                }
                if site.look(token).await {
                    done.fetch_add(1, Ordering::Relaxed);
                }
                wait::pause(PAUSE_OF_THE_CURIOUS).await;
            }
        });
    }

    /// Spawns a worker that sends only wrong OTPs.
    pub fn guesses(&mut self, tokens: Vec<Token>, sites: &[Site]) {
        let (stop, sites, done) = (self.stop.clone(), sites.to_vec(), self.done.clone());
        self.workers.spawn(async move {
            let wrong: Vec<(Token, String)> =
                tokens.into_iter().map(|token| (token.clone(), token.wrong(0))).collect();
            let mut turn = sites.iter().cycle();
            for (token, digits) in wrong.iter().cycle() {
                let Some(site) = turn.next() else { return };
                if stop.load(Ordering::Relaxed) {
                    return;
                }
                site.wrong_login(token, digits).await;
                done.fetch_add(1, Ordering::Relaxed);
            }
        });
    }

    /// Spawns a worker that keeps enrolling new tokens.
    pub fn enrolments(&mut self, prefix: &str, seed: u64, sites: &[Site]) {
        let (stop, sites, done) = (self.stop.clone(), sites.to_vec(), self.done.clone());
        let prefix = prefix.to_owned();
        self.workers.spawn(async move {
            let mut choices = Choices::new(seed);
            for (number, site) in sites.iter().cycle().enumerate() {
                if stop.load(Ordering::Relaxed) {
                    return;
                }
                let token = Token::new(format!("{prefix}{number:05}"), Kind::Hotp, &mut choices);
                if site.enrol(&token).await {
                    done.fetch_add(1, Ordering::Relaxed);
                } else {
                    wait::pause(PAUSE_AFTER_FAILURE).await;
                }
            }
        });
    }

    /// Returns the number of requests with an outcome (for enrollments: acknowledged ones).
    pub fn done(&self) -> usize {
        self.done.load(Ordering::Relaxed)
    }

    /// Waits until every client has finished its current request.
    pub async fn stop(mut self) -> Result<()> {
        self.stop.store(true, Ordering::Relaxed);
        while let Some(ended) = self.workers.join_next().await {
            ended?;
        }
        Ok(())
    }
}
