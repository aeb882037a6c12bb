//! Sessions with SMS centres (SMPP 3.4, sections 2 and 3).
//!
//! Operators allow an account few sessions at a time, often one. So all messages of a node go through one, which is given up
//! soon after the last of them, and after some seconds in any case: other nodes may wait for it.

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

/// Names of requests; the answer to one has the highest bit set as well.
const BIND_TRANSMITTER: u32 = 0x02;
const BIND_TRANSCEIVER: u32 = 0x09;
pub(super) const SUBMIT_SM: u32 = 0x04;
const DELIVER_SM: u32 = 0x05;
const UNBIND: u32 = 0x06;
pub(super) const ENQUIRE_LINK: u32 = 0x15;
const ANSWER: u32 = 0x8000_0000;
/// The answer to what was not understood.
const GENERIC_NACK: u32 = 0x8000_0000;

/// SMPP 3.4.
const VERSION: u8 = 0x34;
/// Length, name, status and number.
const HEAD: usize = 16;
/// The largest message of a centre that is read.
const PDU_MAX: u32 = 16 * 1024;

/// Statuses of a centre that takes no login or no message only at the moment: the account has its sessions already (also as
/// "bind failed"), the queue is full, the rate is exceeded.
const BUSY: [u32; 4] = [0x05, BIND_FAILED, 0x14, 0x58];
/// Some centres say so, too, if an account may not log in this way.
const BIND_FAILED: u32 = 0x0d;
/// How long after the time before a busy centre is asked again.
const PAUSE: Duration = Duration::from_millis(500);
/// What has to be left of a provider's time for another attempt.
const ATTEMPT: Duration = Duration::from_secs(1);

/// Messages on their way at the same time. Centres allow ten or more.
const WINDOW: usize = 10;
/// How long a session is kept that nobody uses. Less than other nodes wait for one.
const IDLE: Duration = Duration::from_secs(2);
/// How long a session is kept that is in use all the time, and how long this node then leaves the account to others. They look
/// more often than that.
const AGE: Duration = Duration::from_secs(3);
const REST: Duration = Duration::from_secs(1);
/// How often a session looks whether it is still needed.
const TICK: Duration = Duration::from_millis(500);
/// How long a message may take to be read or written once it has begun, and how long a centre may say nothing at all while
/// somebody waits in vain.
const SILENCE: Duration = Duration::from_secs(3);
/// Accounts remembered; beyond it those without a session are forgotten.
const ACCOUNTS_MAX: usize = 100;

/// The sessions of a node, one for each account.
#[derive(Default)]
pub(crate) struct Sessions(Mutex<Vec<(Arc<Account>, Place)>>);

/// Where the session of an account is.
type Place = Arc<tokio::sync::Mutex<Line>>;

struct Line {
    session: Option<Session>,
    /// How the account has logged in last.
    bind: u32,
}

impl Default for Line {
    fn default() -> Self {
        Self { session: None, bind: BIND_TRANSMITTER }
    }
}

impl Line {
    /// The session, unless it has ended.
    fn open(&self) -> Option<&Session> {
        self.session.as_ref().filter(|session| !session.0.is_closed())
    }
}

impl std::fmt::Debug for Sessions {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Sessions").finish_non_exhaustive()
    }
}

/// Whom to connect with, and what to say to be let in.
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
        // Any kind of numbers, and no range of them.
        login.extend([VERSION, 0, 0, 0]);
        let host = settings.required("server")?.to_owned();
        Ok(Self { host, port: settings.port_or_default("port"), login })
    }
}

impl Sessions {
    /// Sends a request and waits for the answer, which has to be a yes.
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
                    let problem = || format!("it takes no more messages at the moment (status {status:#x})");
                    pause(settings, || Problem::Busy(problem())).await?;
                }
                Fate::Answered(status) => {
                    return Err(refused(format!("it does not take the message (status {status:#x})")));
                }
                Fate::Lost if is_new => return Err(refused("the connection broke")),
                Fate::Unsent if is_new => {
                    pause(settings, || Problem::Unavailable("it ends each session at once".to_owned()))
                        .await?;
                }
                // The session was there before and may have ended unnoticed. A message that was lost with it may arrive
                // twice now, which is better than not at all.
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

/// Waits before a busy centre is asked again, unless this provider's time is nearly over.
async fn pause(settings: &Settings, problem: impl FnOnce() -> Problem) -> Result<(), Problem> {
    if Instant::now() + PAUSE + ATTEMPT > settings.end {
        return Err(problem());
    }
    sleep(PAUSE).await;
    Ok(())
}

/// The session of an account, and whether it was begun for this.
async fn session_of(
    settings: &Settings,
    account: &Account,
    place: &Place,
) -> Result<(Session, bool), Problem> {
    // Who is first logs in for all.
    let Ok(mut line) = timeout_at(settings.end - ATTEMPT, place.lock()).await else {
        return Err(Problem::Busy("others wait for a session, too".to_owned()));
    };
    if let Some(session) = line.open() {
        return Ok((session.clone(), false));
    }
    let session = Session::begin(settings, account, &mut line.bind).await?;
    line.session = Some(session.clone());
    Ok((session, true))
}

/// What became of a request.
enum Fate {
    /// The centre's status.
    Answered(u32),
    /// The session has ended and the centre may have it.
    Lost,
    /// The session has ended before it was sent.
    Unsent,
}

/// A request, and where its answer goes: nowhere if it is not sent.
struct Request {
    name: u32,
    body: Zeroizing<Vec<u8>>,
    answer: oneshot::Sender<Fate>,
}

/// A session whose connection belongs to a task of its own, so that nobody who gives up leaves half a message in it.
#[derive(Clone)]
struct Session(mpsc::Sender<Request>);

impl Session {
    /// Connects and logs in. A centre that has too many sessions already may have room in a moment. One that does not let the
    /// account send may let it send and receive.
    async fn begin(settings: &Settings, account: &Account, bind: &mut u32) -> Result<Self, Problem> {
        let mut refusal = None;
        loop {
            let connecting = TcpStream::connect((account.host.as_str(), account.port));
            let mut stream = timeout(settings.connect, connecting)
                .await
                .map_err(|_| Problem::Unavailable("no connection in time".to_owned()))?
                .map_err(|error| Problem::Unavailable(error.to_string()))?;
            // No message has been sent yet: another provider may have it.
            let status = log_in(&mut stream, *bind, &account.login)
                .await
                .map_err(|error| Problem::Unavailable(format!("the connection broke: {error}")))?;
            if status == 0 {
                let (session, requests) = mpsc::channel(WINDOW);
                tokio::spawn(serve(stream, requests));
                return Ok(Self(session));
            }
            let is_busy = BUSY.contains(&status);
            if is_busy {
                let problem = || format!("it does not accept the login at the moment (status {status:#x})");
                pause(settings, || Problem::Busy(problem())).await?;
            } else if let Some(first) = refusal.replace(status) {
                return Err(refused(format!("it does not accept the login (status {first:#x})")));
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

/// What a centre sends: name, status and number.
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

/// Keeps a session until its time is over or it breaks. What is queued then goes over the next one.
async fn serve(mut stream: TcpStream, mut requests: mpsc::Receiver<Request>) {
    let mut waiting = BTreeMap::new();
    let rest = talk(&mut stream, &mut requests, &mut waiting).await;
    for answer in waiting.into_values() {
        let _ = answer.send(Fate::Lost);
    }
    drop(stream);
    sleep(rest).await;
}

/// Passes requests and answers on. Returns how long the account is to be left to others.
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
    // All messages are taken; whatever the centre makes of the goodbye, nobody waits for it.
    write(stream, &pdu(UNBIND, number + 1, &[])).await;
    rest
}

/// Answers a request of the centre; whether the session goes on.
async fn reply(stream: &mut TcpStream, (name, _, number): Heard) -> bool {
    match name {
        ENQUIRE_LINK => write(stream, &pdu(ENQUIRE_LINK | ANSWER, number, &[])).await,
        // A receipt, or an SMS to the account: nobody here waits for it, and the centre would send it again and again. The
        // answer has an empty id.
        DELIVER_SM => write(stream, &pdu(DELIVER_SM | ANSWER, number, &[0])).await,
        UNBIND => {
            write(stream, &pdu(UNBIND | ANSWER, number, &[])).await;
            false
        }
        _ => true,
    }
}

/// The number of the request that is answered, and the status.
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
        return Err(std::io::Error::other("it does not speak SMPP"));
    };
    stream.read_exact(&mut vec![0; rest]).await?;
    Ok(head)
}

fn pdu(name: u32, number: u32, body: &[u8]) -> Zeroizing<Vec<u8>> {
    let length = u32::try_from(HEAD + body.len()).unwrap_or(u32::MAX);
    let head: Vec<u8> = [length, name, 0, number].into_iter().flat_map(u32::to_be_bytes).collect();
    [&head, body].concat().into()
}
