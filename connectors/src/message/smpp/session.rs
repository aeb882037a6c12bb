//! Sessions with an SMS centre, or SMSC (SMPP 3.4, sections 2 and 3).
//!
//! Operators allow few concurrent sessions per account, often just one. So a node sends all messages over one session.
//! It closes the session when idle, and after a few seconds in any case, because other nodes may be waiting.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, interval, sleep, timeout, timeout_at};
use zeroize::Zeroizing;

use super::super::Problem;
use super::super::settings::Settings;
use super::{put, refused};

/// Command IDs. A response has the request's ID with the highest bit set.
const BIND_TRANSMITTER: u32 = 0x02;
const BIND_TRANSCEIVER: u32 = 0x09;
pub(super) const SUBMIT_SM: u32 = 0x04;
const DELIVER_SM: u32 = 0x05;
const UNBIND: u32 = 0x06;
pub(super) const ENQUIRE_LINK: u32 = 0x15;
const ANSWER: u32 = 0x8000_0000;
/// The response to an invalid PDU.
const GENERIC_NACK: u32 = 0x8000_0000;

/// SMPP 3.4.
const VERSION: u8 = 0x34;
/// Length, command ID, status and sequence number.
const HEAD: usize = 16;
/// Maximum size of an incoming PDU.
const PDU_MAX: u32 = 16 * 1024;

/// Transient errors: already bound (sometimes reported as "bind failed"), queue full, and throttled.
const BUSY: [u32; 4] = [0x05, BIND_FAILED, 0x14, 0x58];
/// Some SMSCs also return this if the account may not use the requested bind type.
const BIND_FAILED: u32 = 0x0d;
/// Delay before retrying a busy SMSC.
const PAUSE: Duration = Duration::from_millis(500);
/// Minimum time before the deadline for another attempt.
const ATTEMPT: Duration = Duration::from_secs(1);

/// Maximum number of messages in flight. SMSCs allow ten or more.
const WINDOW: usize = 10;
/// Shorter than the time that other nodes wait for a session.
const IDLE: Duration = Duration::from_secs(2);
/// Lifetime of a busy session. The node then stays unbound for `COOLDOWN`, which exceeds the other nodes' retry delay.
const AGE: Duration = Duration::from_secs(3);
const REST: Duration = Duration::from_secs(1);
/// Interval between idle checks.
const TICK: Duration = Duration::from_millis(500);
/// Timeout for reading or writing one PDU. A session also ends if a request times out after this much silence.
const SILENCE: Duration = Duration::from_secs(3);
/// Limit on tracked accounts. Above it, accounts without a session are evicted.
const ACCOUNTS_MAX: usize = 100;

/// The sessions of a node, one for each account.
#[derive(Default)]
pub(crate) struct Sessions(Mutex<Vec<(Arc<Account>, Place)>>);

type Place = Arc<tokio::sync::Mutex<Line>>;

struct Line {
    session: Option<Session>,
    /// The bind type that this account used last.
    bind: u32,
}

impl Default for Line {
    fn default() -> Self {
        Self { session: None, bind: BIND_TRANSMITTER }
    }
}

impl Line {
    /// Returns the session if it is still open.
    fn open(&self) -> Option<&Session> {
        self.session.as_ref().filter(|session| !session.0.is_closed())
    }
}

impl std::fmt::Debug for Sessions {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Sessions").finish_non_exhaustive()
    }
}

/// The SMSC's address and the body of the bind request.
#[derive(PartialEq, Eq)]
struct Account {
    host: String,
    port: u16,
    login: Zeroizing<Vec<u8>>,
}

impl Account {
    fn of(settings: &Settings) -> Result<Self, Problem> {
        let mut login = Zeroizing::new(Vec::new());
        put(&mut login, settings.required("system_id")?)?;
        put(&mut login, settings.text("password").unwrap_or_default())?;
        put(&mut login, settings.text("system_type").unwrap_or_default())?;
        // Unspecified TON and NPI, and no address range.
        login.extend([VERSION, 0, 0, 0]);
        let host = settings.required("server")?.to_owned();
        Ok(Self { host, port: settings.port_or_default("port"), login })
    }
}

impl Sessions {
    /// Sends a request and waits for a successful response.
    pub(super) async fn ask(
        &self,
        settings: &Settings,
        name: u32,
        body: &Zeroizing<Vec<u8>>,
    ) -> Result<(), Problem> {
        let (account, place) = self.place(Account::of(settings)?);
        loop {
            let (session, is_new) = session_of(settings, &account, &place).await?;
            match session.ask(name, body).await {
                Fate::Answered(0) => return Ok(()),
                Fate::Answered(status) if BUSY.contains(&status) => {
                    let problem = || format!("the SMSC is not accepting messages at the moment (status {status:#x})");
                    pause(settings, || Problem::Busy(problem())).await?;
                }
                Fate::Answered(status) => {
                    return Err(refused(format!("the SMSC rejected the message (status {status:#x})")));
                }
                Fate::Lost if is_new => return Err(refused("connection lost")),
                Fate::Unsent if is_new => {
                    pause(settings, || Problem::Unavailable("the SMSC closes every session immediately".to_owned()))
                        .await?;
                }
                // The reused session may have been stale. Retrying may deliver the message twice, which is better
                // than losing it.
                Fate::Lost | Fate::Unsent => {}
            }
        }
    }

    fn place(&self, account: Account) -> (Arc<Account>, Place) {
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((account, place)) = known.iter().find(|(known, _)| **known == account) {
            return (Arc::clone(account), Arc::clone(place));
        }
        if known.len() >= ACCOUNTS_MAX {
            known.retain(|(_, place)| place.try_lock().map_or(true, |line| line.open().is_some()));
        }
        let new = (Arc::new(account), Place::default());
        known.push((Arc::clone(&new.0), Arc::clone(&new.1)));
        new
    }
}

/// Waits before retrying a busy SMSC, or fails if the deadline is too close.
async fn pause(settings: &Settings, problem: impl FnOnce() -> Problem) -> Result<(), Problem> {
    if Instant::now() + PAUSE + ATTEMPT > settings.end {
        return Err(problem());
    }
    sleep(PAUSE).await;
    Ok(())
}

/// Returns the account's session, and whether it was newly opened.
async fn session_of(
    settings: &Settings,
    account: &Account,
    place: &Place,
) -> Result<(Session, bool), Problem> {
    // The first caller binds on behalf of all others.
    let Ok(mut line) = timeout_at(settings.end - ATTEMPT, place.lock()).await else {
        return Err(Problem::Busy("timed out waiting for a session".to_owned()));
    };
    if let Some(session) = line.open() {
        return Ok((session.clone(), false));
    }
    let session = Session::begin(settings, account, &mut line.bind).await?;
    line.session = Some(session.clone());
    Ok((session, true))
}

enum Fate {
    /// The status returned by the SMSC.
    Answered(u32),
    /// The session ended, and the SMSC may or may not have received the request.
    Lost,
    /// The session ended before the request was sent.
    Unsent,
}

/// A queued request. Its response channel is dropped if the request is never sent.
struct Request {
    name: u32,
    body: Zeroizing<Vec<u8>>,
    answer: oneshot::Sender<Fate>,
}

/// A session handle. A dedicated task owns the connection, so a cancelled caller cannot leave a partial PDU on it.
#[derive(Clone)]
struct Session(mpsc::Sender<Request>);

impl Session {
    /// Connects and binds. Retries if the SMSC has too many sessions, and falls back to a transceiver bind if a
    /// transmitter bind is rejected.
    async fn begin(settings: &Settings, account: &Account, bind: &mut u32) -> Result<Self, Problem> {
        let mut refusal = None;
        loop {
            let connecting = TcpStream::connect((account.host.as_str(), account.port));
            let mut stream = timeout(settings.connect, connecting)
                .await
                .map_err(|_| Problem::Unavailable("connection timed out".to_owned()))?
                .map_err(|error| Problem::Unavailable(error.to_string()))?;
            // Nothing has been sent yet, so another provider can safely be tried.
            let status = log_in(&mut stream, *bind, &account.login)
                .await
                .map_err(|error| Problem::Unavailable(format!("connection lost: {error}")))?;
            if status == 0 {
                let (session, requests) = mpsc::channel(WINDOW);
                tokio::spawn(serve(stream, requests));
                return Ok(Self(session));
            }
            let is_busy = BUSY.contains(&status);
            if is_busy {
                let problem = || format!("the SMSC is not accepting binds at the moment (status {status:#x})");
                pause(settings, || Problem::Busy(problem())).await?;
            } else if let Some(first) = refusal.replace(status) {
                return Err(refused(format!("the SMSC rejected the credentials (status {first:#x})")));
            }
            if !is_busy || (status == BIND_FAILED && refusal.is_none()) {
                *bind = if *bind == BIND_TRANSMITTER { BIND_TRANSCEIVER } else { BIND_TRANSMITTER };
            }
        }
    }

    async fn ask(&self, name: u32, body: &Zeroizing<Vec<u8>>) -> Fate {
        let (answer, answered) = oneshot::channel();
        if self.0.send(Request { name, body: body.clone(), answer }).await.is_err() {
            return Fate::Unsent;
        }
        answered.await.unwrap_or(Fate::Unsent)
    }
}

/// Command ID, status and sequence number.
type Heard = (u32, u32, u32);

async fn log_in(stream: &mut TcpStream, bind: u32, login: &[u8]) -> std::io::Result<u32> {
    stream.write_all(&pdu(bind, 1, login)).await?;
    loop {
        let heard = read(stream).await?;
        if let Some((1, status)) = answer_of(heard) {
            return Ok(status);
        }
    }
}

/// Runs a session until it expires or fails. Requests that are still queued move to the next session.
async fn serve(mut stream: TcpStream, mut requests: mpsc::Receiver<Request>) {
    let mut waiting = BTreeMap::new();
    let rest = talk(&mut stream, &mut requests, &mut waiting).await;
    for answer in waiting.into_values() {
        let _ = answer.send(Fate::Lost);
    }
    drop(stream);
    sleep(rest).await;
}

/// Relays requests and responses. Returns how long to stay unbound so that other nodes can use the account.
async fn talk(
    stream: &mut TcpStream,
    requests: &mut mpsc::Receiver<Request>,
    waiting: &mut BTreeMap<u32, oneshot::Sender<Fate>>,
) -> Duration {
    let mut tick = interval(TICK);
    let (begun, mut number, mut used, mut heard) = (Instant::now(), 1, Instant::now(), Instant::now());
    let rest = loop {
        let is_old = begun.elapsed() >= AGE;
        if is_old && waiting.is_empty() {
            break REST;
        }
        let mut next = [0];
        tokio::select! {
            request = requests.recv(), if !is_old && waiting.len() < WINDOW => {
                let Some(Request { name, body, answer }) = request else { break Duration::ZERO };
                number += 1;
                used = Instant::now();
                waiting.insert(number, answer);
                if !write(stream, &pdu(name, number, &body)).await {
                    return Duration::ZERO;
                }
            }
            _ = stream.peek(&mut next) => {
                let Ok(Ok(message)) = timeout(SILENCE, read(stream)).await else { return Duration::ZERO };
                heard = Instant::now();
                if let Some((number, status)) = answer_of(message) {
                    if let Some(answer) = waiting.remove(&number) {
                        let _ = answer.send(Fate::Answered(status));
                    }
                } else if !reply(stream, message).await {
                    return Duration::ZERO;
                }
            }
            _ = tick.tick() => {
                let all = waiting.len();
                waiting.retain(|_, answer| !answer.is_closed());
                if waiting.len() < all && heard.elapsed() >= SILENCE {
                    return Duration::ZERO;
                }
                if waiting.is_empty() && used.elapsed() >= IDLE {
                    break Duration::ZERO;
                }
            }
        }
    };
    // No messages are outstanding, so there is no need to wait for the unbind response.
    write(stream, &pdu(UNBIND, number + 1, &[])).await;
    rest
}

/// Responds to a request from the SMSC. Returns false if the session has ended.
async fn reply(stream: &mut TcpStream, (name, _, number): Heard) -> bool {
    match name {
        ENQUIRE_LINK => write(stream, &pdu(ENQUIRE_LINK | ANSWER, number, &[])).await,
        // A delivery receipt or an inbound SMS. Acknowledge it with an empty message ID, or the SMSC keeps resending
        // it.
        DELIVER_SM => write(stream, &pdu(DELIVER_SM | ANSWER, number, &[0])).await,
        UNBIND => {
            write(stream, &pdu(UNBIND | ANSWER, number, &[])).await;
            false
        }
        _ => true,
    }
}

/// Returns the sequence number and status if the PDU is a response.
fn answer_of((name, status, number): Heard) -> Option<(u32, u32)> {
    let is_odd = name == GENERIC_NACK && status == 0;
    (name & ANSWER != 0).then_some((number, if is_odd { u32::MAX } else { status }))
}

async fn write(stream: &mut TcpStream, bytes: &[u8]) -> bool {
    matches!(timeout(SILENCE, stream.write_all(bytes)).await, Ok(Ok(())))
}

async fn read(stream: &mut TcpStream) -> std::io::Result<Heard> {
    let length = stream.read_u32().await?;
    let head = (stream.read_u32().await?, stream.read_u32().await?, stream.read_u32().await?);
    let rest = usize::try_from(length.min(PDU_MAX)).unwrap_or(HEAD).checked_sub(HEAD);
    let (Some(rest), true) = (rest, length <= PDU_MAX) else {
        return Err(std::io::Error::other("the server does not speak SMPP"));
    };
    stream.read_exact(&mut vec![0; rest]).await?;
    Ok(head)
}

fn pdu(name: u32, number: u32, body: &[u8]) -> Zeroizing<Vec<u8>> {
    let length = u32::try_from(HEAD + body.len()).unwrap_or(u32::MAX);
    let head: Vec<u8> = [length, name, 0, number].into_iter().flat_map(u32::to_be_bytes).collect();
    [&head, body].concat().into()
}
