//! A mock SMS gateway that hangs on the first attempt to send each message, so that a node can be killed mid-delivery.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Context as _, Result};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;

use crate::http;
use crate::timeline::Timeline;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReceivedMessage {
    /// Time since the start of the timeline.
    pub at: Duration,
    pub text: String,
}

type Inbox = Arc<Mutex<BTreeMap<String, Vec<ReceivedMessage>>>>;

/// The running gateway; it stops when dropped.
#[derive(Debug)]
pub struct SmsGateway {
    address: SocketAddr,
    inbox: Inbox,
    task: JoinHandle<()>,
}

impl Drop for SmsGateway {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl SmsGateway {
    pub async fn start(timeline: Arc<Timeline>) -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await.context("failed to bind the SMS gateway")?;
        let address = listener.local_addr()?;
        let messages = Inbox::default();
        let received = Arc::clone(&messages);
        let task = tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                // Errors are expected, because nodes are killed mid-request.
                tokio::spawn(handle_connection(stream, Arc::clone(&received), Arc::clone(&timeline)));
            }
        });
        Ok(Self { address, inbox: messages, task })
    }

    pub fn url(&self) -> String {
        format!("http://{}/", self.address)
    }

    /// Returns the messages sent to a phone number, oldest first.
    pub fn messages_to(&self, phone: &str) -> Vec<ReceivedMessage> {
        let inbox = self.inbox.lock().unwrap_or_else(PoisonError::into_inner);
        inbox.get(phone).cloned().unwrap_or_default()
    }
}

/// Records and acknowledges a message. For the first message to each phone number, the gateway does not reply and waits
/// until the sender disconnects.
async fn handle_connection(mut stream: TcpStream, inbox: Inbox, timeline: Arc<Timeline>) -> Result<()> {
    let body = http::read_request_body(&mut stream).await?;
    let (phone, text) =
        body.trim_start_matches("phone=").split_once("&sms=").context("no message in the request")?;
    let count = {
        let mut inbox = inbox.lock().unwrap_or_else(PoisonError::into_inner);
        let received = inbox.entry(phone.to_owned()).or_default();
        received.push(ReceivedMessage { at: timeline.now(), text: text.to_owned() });
        received.len()
    };
    if count > 1 {
        stream.write_all(http::EMPTY_OK_RESPONSE).await?;
    }
    stream.read_to_end(&mut Vec::new()).await?;
    Ok(())
}
