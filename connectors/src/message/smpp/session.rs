//! Sessions with an SMS centre, or SMSC (SMPP 3.4, sections 2 and 3).
//!
//! Operators allow only a few concurrent sessions per account, often just one, so a node sends all messages over one
//! session. Because other nodes may be waiting to open a session for the same account, the session is closed once it is
//! idle or a few seconds old.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rustls::pki_types::ServerName;
use tessera_core::configuration::fields::transport::Encryption;
use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, interval, sleep, timeout, timeout_at};
use tokio_rustls::TlsConnector;
use zeroize::Zeroizing;

use super::super::ProviderError;
use super::super::settings::Settings;
use super::{Concern, put_c_string, refused_error, rejection, status_error};
use crate::tls::{self, client_config, describe_tls_error};

/// Command IDs. A response has the request's ID with the highest bit set.
const BIND_TRANSMITTER: u32 = 0x02;
const BIND_TRANSCEIVER: u32 = 0x09;
pub(super) const SUBMIT_SM: u32 = 0x04;
const DELIVER_SM: u32 = 0x05;
const UNBIND: u32 = 0x06;
pub(super) const ENQUIRE_LINK: u32 = 0x15;
const RESPONSE_BIT: u32 = 0x8000_0000;
/// The response to an invalid PDU.
const GENERIC_NACK: u32 = 0x8000_0000;

/// SMPP 3.4.
const SMPP_VERSION: u8 = 0x34;
/// The header has four fields: length, command ID, status and sequence number.
const HEADER_LEN: usize = 16;
/// Maximum size of an incoming PDU.
const PDU_MAX: u32 = 16 * 1024;

/// Transient errors: already bound (sometimes reported as "bind failed"), queue full, and throttled.
const BUSY_STATUSES: [u32; 4] = [0x05, BIND_FAILED, 0x14, 0x58];
/// The "bind failed" status code. Some SMSCs also return it if the account may not use the requested bind type.
const BIND_FAILED: u32 = 0x0d;
const RETRY_DELAY: Duration = Duration::from_millis(500);
/// Another attempt is made only if at least this much time is left before the deadline.
const ATTEMPT_TIME_MIN: Duration = Duration::from_secs(1);

/// Maximum number of messages in flight. SMSCs allow ten or more.
const IN_FLIGHT_MAX: usize = 10;
/// Idle time after which a session is closed. Shorter than the time that other nodes wait for a session.
const IDLE_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum session lifetime. The node then stays disconnected for `COOLDOWN`, so that other nodes can connect.
const SESSION_AGE_MAX: Duration = Duration::from_secs(3);
const COOLDOWN: Duration = Duration::from_secs(1);
const IDLE_CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// Timeout for reading or writing one PDU. In addition, if a request times out and the SMSC has sent nothing for this
/// long, the session is closed.
const IO_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum number of accounts to track before evicting those that have no session.
const ACCOUNTS_MAX: usize = 100;

/// This node's sessions, one per account.
#[derive(Default, derive_more::Debug)]
#[debug("Sessions")]
pub(crate) struct Sessions(Mutex<Vec<(Arc<Account>, SharedSlot)>>);

type Stream = BufReader<Box<dyn tls::Stream>>;
type SharedSlot = Arc<tokio::sync::Mutex<SessionSlot>>;

struct SessionSlot {
    session: Option<Session>,
    /// The bind type that this account used last.
    last_bind_type: u32,
}

impl Default for SessionSlot {
    fn default() -> Self {
        Self { session: None, last_bind_type: BIND_TRANSMITTER }
    }
}

impl SessionSlot {
    /// Returns the session if it is still open.
    fn live_session(&self) -> Option<&Session> {
        self.session.as_ref().filter(|session| !session.0.is_closed())
    }
}

/// The SMSC's address and the body of the bind request.
#[derive(PartialEq, Eq)]
struct Account {
    host: String,
    port: u16,
    uses_tls: bool,
    login: Zeroizing<Vec<u8>>,
}

impl Account {
    fn from_settings(settings: &Settings) -> Result<Self, ProviderError> {
        let mut login = Zeroizing::new(Vec::new());
        put_c_string(&mut login, settings.required("system_id")?)?;
        put_c_string(&mut login, settings.text("password").unwrap_or_default())?;
        put_c_string(&mut login, settings.text("system_type").unwrap_or_default())?;
        // The three zero bytes leave the type of number (TON), the numbering plan (NPI) and the address range
        // unspecified.
        login.extend([SMPP_VERSION, 0, 0, 0]);
        let host = settings.required("server")?.to_owned();
        Ok(Self {
            host,
            port: settings.port_or_default("port"),
            uses_tls: settings.encryption() != Encryption::None,
            login,
        })
    }
}

impl Sessions {
    /// Sends a request and waits for a successful response.
    pub(super) async fn request(
        &self,
        settings: &Settings,
        command: u32,
        body: &Zeroizing<Vec<u8>>,
    ) -> Result<(), ProviderError> {
        let (account, slot) = self.slot_for(Account::from_settings(settings)?);
        loop {
            let (session, is_new) = get_or_bind(settings, &account, &slot).await?;
            match session.request(command, body).await {
                RequestOutcome::Answered(0) => return Ok(()),
                RequestOutcome::Answered(status) if BUSY_STATUSES.contains(&status) => {
                    let problem =
                        format!("the SMSC is not accepting messages at the moment (status {status:#x})");
                    wait_for_retry(settings, ProviderError::Busy(problem, Concern::Account)).await?;
                }
                RequestOutcome::Answered(status) => return Err(status_error(status)),
                RequestOutcome::Lost if is_new => return Err(rejection(Concern::Unclear, "connection lost")),
                RequestOutcome::Unsent if is_new => {
                    let problem = "the SMSC closes every session immediately".to_owned();
                    wait_for_retry(settings, ProviderError::Unavailable(problem)).await?;
                }
                // The reused session may have been stale. Retrying may deliver the message twice, which is better
                // than losing it.
                RequestOutcome::Lost | RequestOutcome::Unsent => {}
            }
        }
    }

    fn slot_for(&self, account: Account) -> (Arc<Account>, SharedSlot) {
        let mut known = self.0.lock();
        if let Some((account, slot)) = known.iter().find(|(known, _)| **known == account) {
            return (Arc::clone(account), Arc::clone(slot));
        }
        if known.len() >= ACCOUNTS_MAX {
            known.retain(|(_, slot)| slot.try_lock().map_or(true, |line| line.live_session().is_some()));
        }
        let new = (Arc::new(account), SharedSlot::default());
        known.push((Arc::clone(&new.0), Arc::clone(&new.1)));
        new
    }
}

/// Waits before retrying a busy SMSC, or fails if the deadline is too close.
async fn wait_for_retry(settings: &Settings, problem: ProviderError) -> Result<(), ProviderError> {
    if Instant::now() + RETRY_DELAY + ATTEMPT_TIME_MIN > settings.deadline {
        return Err(problem);
    }
    sleep(RETRY_DELAY).await;
    Ok(())
}

/// Returns the account's session, and whether it was newly opened.
async fn get_or_bind(
    settings: &Settings,
    account: &Account,
    shared: &SharedSlot,
) -> Result<(Session, bool), ProviderError> {
    // Only the first caller binds; the others wait and then share its session.
    let Ok(mut slot) = timeout_at(settings.deadline - ATTEMPT_TIME_MIN, shared.lock()).await else {
        return Err(ProviderError::Busy("timed out waiting for a session".to_owned(), Concern::Account));
    };
    if let Some(session) = slot.live_session() {
        return Ok((session.clone(), false));
    }
    let session = Session::connect(settings, account, &mut slot.last_bind_type).await?;
    slot.session = Some(session.clone());
    Ok((session, true))
}

enum RequestOutcome {
    /// The status returned by the SMSC.
    Answered(u32),
    /// The session ended, and the SMSC may or may not have received the request.
    Lost,
    /// The session ended before the request was sent.
    Unsent,
}

/// A queued request. Its response channel is dropped if the request is never sent.
struct Request {
    command: u32,
    body: Zeroizing<Vec<u8>>,
    answer: oneshot::Sender<RequestOutcome>,
}

/// A session handle. A dedicated task owns the connection, so a cancelled caller cannot leave a partial PDU on it.
#[derive(Clone)]
struct Session(mpsc::Sender<Request>);

impl Session {
    /// Connects and binds. Retries if the SMSC has too many sessions, and falls back to a transceiver bind if a
    /// transmitter bind is rejected.
    async fn connect(settings: &Settings, account: &Account, bind: &mut u32) -> Result<Self, ProviderError> {
        let mut refusal = None;
        loop {
            let connect_future = TcpStream::connect((account.host.as_str(), account.port));
            let socket = timeout(settings.connect_timeout, connect_future)
                .await
                .map_err(|_| ProviderError::Unavailable("connection timed out".to_owned()))?
                .map_err(|error| ProviderError::Unavailable(error.to_string()))?;
            // Nothing has been sent yet, so another provider can safely be tried.
            let mut stream = open_stream(settings, account, socket).await?;
            let status = log_in(&mut stream, *bind, &account.login)
                .await
                .map_err(|error| ProviderError::Unavailable(format!("connection lost: {error}")))?;
            if status == 0 {
                let (session, requests) = mpsc::channel(IN_FLIGHT_MAX);
                tokio::spawn(serve(stream, requests));
                return Ok(Self(session));
            }
            let is_busy = BUSY_STATUSES.contains(&status);
            if is_busy {
                let problem = format!("the SMSC is not accepting binds at the moment (status {status:#x})");
                wait_for_retry(settings, ProviderError::Busy(problem, Concern::Account)).await?;
            } else if let Some(first) = refusal.replace(status) {
                return Err(refused_error(format!("the SMSC rejected the credentials (status {first:#x})")));
            }
            if !is_busy || (status == BIND_FAILED && refusal.is_none()) {
                *bind = if *bind == BIND_TRANSMITTER { BIND_TRANSCEIVER } else { BIND_TRANSMITTER };
            }
        }
    }

    async fn request(&self, command: u32, body: &Zeroizing<Vec<u8>>) -> RequestOutcome {
        let (answer, answered) = oneshot::channel();
        if self.0.send(Request { command, body: body.clone(), answer }).await.is_err() {
            return RequestOutcome::Unsent;
        }
        answered.await.unwrap_or(RequestOutcome::Unsent)
    }
}

/// Command ID, status and sequence number.
type PduHeader = (u32, u32, u32);

async fn open_stream(
    settings: &Settings,
    account: &Account,
    socket: TcpStream,
) -> Result<Stream, ProviderError> {
    if !account.uses_tls {
        return Ok(BufReader::new(Box::new(socket)));
    }
    let config = client_config(&settings.trust_setting().await?).map_err(refused_error)?;
    let name = ServerName::try_from(account.host.clone()).map_err(refused_error)?;
    let handshake = timeout(IO_TIMEOUT, TlsConnector::from(Arc::new(config)).connect(name, socket));
    let stream = handshake.await.unwrap_or_else(|elapsed| Err(elapsed.into())).map_err(|error| {
        let cause = describe_tls_error(&error).unwrap_or_else(|| format!("TLS failed: {error}"));
        ProviderError::Unavailable(format!("{cause}; set use_ssl=false if the SMSC has no TLS"))
    })?;
    Ok(BufReader::new(Box::new(stream)))
}

async fn log_in(stream: &mut Stream, bind: u32, login: &[u8]) -> std::io::Result<u32> {
    stream.write_all(&pdu(bind, 1, login)).await?;
    loop {
        let header = read(stream).await?;
        if let Some((1, status)) = as_response(header) {
            return Ok(status);
        }
    }
}

/// Runs a session until it expires or fails. Requests that are still queued move to the next session.
async fn serve(mut stream: Stream, mut requests: mpsc::Receiver<Request>) {
    let mut waiting = BTreeMap::new();
    let cooldown = run_session(&mut stream, &mut requests, &mut waiting).await;
    for answer in waiting.into_values() {
        let _ = answer.send(RequestOutcome::Lost);
    }
    drop(stream);
    sleep(cooldown).await;
}

/// Relays requests and responses. Returns how long to wait before binding again, which gives other nodes a chance to
/// use the SMPP account.
async fn run_session(
    stream: &mut Stream,
    requests: &mut mpsc::Receiver<Request>,
    waiting: &mut BTreeMap<u32, oneshot::Sender<RequestOutcome>>,
) -> Duration {
    let mut tick = interval(IDLE_CHECK_INTERVAL);
    let (started, mut number, mut last_used, mut last_received) =
        (Instant::now(), 1, Instant::now(), Instant::now());
    let cooldown = loop {
        let is_expired = started.elapsed() >= SESSION_AGE_MAX;
        if is_expired && waiting.is_empty() {
            break COOLDOWN;
        }
        tokio::select! {
            request = requests.recv(), if !is_expired && waiting.len() < IN_FLIGHT_MAX => {
                let Some(Request { command: name, body, answer }) = request else { break Duration::ZERO };
                number += 1;
                last_used = Instant::now();
                waiting.insert(number, answer);
                if !write(stream, &pdu(name, number, &body)).await {
                    return Duration::ZERO;
                }
            }
            _ = stream.fill_buf() => {
                let Ok(Ok(message)) = timeout(IO_TIMEOUT, read(stream)).await else { return Duration::ZERO };
                last_received = Instant::now();
                if let Some((number, status)) = as_response(message) {
                    if let Some(answer) = waiting.remove(&number) {
                        let _ = answer.send(RequestOutcome::Answered(status));
                    }
                } else if !reply(stream, message).await {
                    return Duration::ZERO;
                }
            }
            _ = tick.tick() => {
                let all = waiting.len();
                waiting.retain(|_, answer| !answer.is_closed());
                if waiting.len() < all && last_received.elapsed() >= IO_TIMEOUT {
                    return Duration::ZERO;
                }
                if waiting.is_empty() && last_used.elapsed() >= IDLE_TIMEOUT {
                    break Duration::ZERO;
                }
            }
        }
    };
    // No messages are outstanding, so there is no need to wait for the unbind response.
    write(stream, &pdu(UNBIND, number + 1, &[])).await;
    cooldown
}

/// Responds to a request from the SMSC. Returns false if the session has ended.
async fn reply(stream: &mut Stream, (command, _, number): PduHeader) -> bool {
    match command {
        ENQUIRE_LINK => write(stream, &pdu(ENQUIRE_LINK | RESPONSE_BIT, number, &[])).await,
        // A delivery receipt or an inbound SMS. Acknowledge it with an empty message ID, or the SMSC keeps resending
        // it.
        DELIVER_SM => write(stream, &pdu(DELIVER_SM | RESPONSE_BIT, number, &[0])).await,
        UNBIND => {
            write(stream, &pdu(UNBIND | RESPONSE_BIT, number, &[])).await;
            false
        }
        _ => true,
    }
}

/// Returns the sequence number and status if the PDU is a response.
pub(super) fn as_response((command, status, sequence): PduHeader) -> Option<(u32, u32)> {
    let is_unexpected = command == GENERIC_NACK && status == 0;
    (command & RESPONSE_BIT != 0).then_some((sequence, if is_unexpected { u32::MAX } else { status }))
}

async fn write(stream: &mut Stream, bytes: &[u8]) -> bool {
    matches!(timeout(IO_TIMEOUT, stream.write_all(bytes)).await, Ok(Ok(())))
}

pub(super) async fn read(stream: &mut (impl AsyncRead + Unpin)) -> std::io::Result<PduHeader> {
    let length = stream.read_u32().await?;
    let head = (stream.read_u32().await?, stream.read_u32().await?, stream.read_u32().await?);
    let rest = usize::try_from(length.min(PDU_MAX)).unwrap_or(HEADER_LEN).checked_sub(HEADER_LEN);
    let (Some(rest), true) = (rest, length <= PDU_MAX) else {
        return Err(std::io::Error::other("the server does not speak SMPP"));
    };
    stream.read_exact(&mut vec![0; rest]).await?;
    Ok(head)
}

fn pdu(command: u32, sequence: u32, body: &[u8]) -> Zeroizing<Vec<u8>> {
    let length = u32::try_from(HEADER_LEN + body.len()).unwrap_or(u32::MAX);
    let head: Vec<u8> = [length, command, 0, sequence].into_iter().flat_map(u32::to_be_bytes).collect();
    [&head, body].concat().into()
}
