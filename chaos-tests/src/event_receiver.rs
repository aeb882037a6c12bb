//! Receivers for the cluster's event sinks, which keep every event that they get.

use std::sync::{Arc, Mutex, PoisonError};

use anyhow::{Context as _, Result};
use serde::Deserialize;
use tessera_client::SetSink;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;

use crate::test_client::{AuditRow, TestClient};
use crate::{http, wait};

#[derive(Debug, Clone, Copy)]
pub enum Protocol {
    Webhook,
    Syslog,
}

#[derive(Debug, Clone, Deserialize)]
pub struct Event {
    /// The number of the audit row.
    pub sequence: u64,
    pub data: AuditRow,
}

#[derive(Deserialize)]
struct Batch {
    data: Vec<Event>,
}

type Inbox = Arc<Mutex<Vec<Event>>>;

/// A running receiver; it stops when dropped.
#[derive(Debug)]
pub struct EventReceiver {
    pub name: &'static str,
    inbox: Inbox,
    task: JoinHandle<()>,
}

impl Drop for EventReceiver {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl EventReceiver {
    /// Starts a receiver and adds a sink for it to the cluster.
    pub async fn subscribe(protocol: Protocol, client: &TestClient) -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await.context("failed to bind the event receiver")?;
        let (name, scheme, framing) = match protocol {
            Protocol::Webhook => ("webhook", "http", None),
            Protocol::Syslog => ("syslog", "tcp", Some(tessera_client::SinkFraming::Newline)),
        };
        let url = Some(format!("{scheme}://{}", listener.local_addr()?));
        let inbox = Inbox::default();
        let receiver = Self { name, task: tokio::spawn(accept(listener, protocol, inbox.clone())), inbox };
        let change = SetSink { name: name.to_owned(), url, framing, ..SetSink::default() };
        wait::until_ok("a sink to be added", async || Ok(client.client().run(&change).await?)).await?;
        Ok(receiver)
    }

    /// Returns the events in order of arrival, including duplicates.
    pub fn events(&self) -> Vec<Event> {
        self.inbox.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Returns true if the event `sequence` or a later one has arrived.
    pub fn has_reached(&self, sequence: u64) -> bool {
        self.inbox
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .iter()
            .any(|event| event.sequence >= sequence)
    }
}

async fn accept(listener: TcpListener, protocol: Protocol, inbox: Inbox) {
    while let Ok((stream, _)) = listener.accept().await {
        // Errors are expected, because nodes are killed in the middle of a message.
        match protocol {
            Protocol::Webhook => tokio::spawn(receive_webhook(stream, inbox.clone())),
            Protocol::Syslog => tokio::spawn(receive_syslog(stream, inbox.clone())),
        };
    }
}

async fn receive_webhook(mut stream: TcpStream, inbox: Inbox) -> Result<()> {
    let batch: Batch = serde_json::from_str(&http::read_request_body(&mut stream).await?)?;
    inbox.lock().unwrap_or_else(PoisonError::into_inner).extend(batch.data);
    Ok(stream.write_all(http::EMPTY_OK_RESPONSE).await?)
}

async fn receive_syslog(stream: TcpStream, inbox: Inbox) -> Result<()> {
    let mut lines = BufReader::new(stream).lines();
    while let Some(line) = lines.next_line().await? {
        let event = serde_json::from_str(line.trim_start_matches(|character| character != '{'))?;
        inbox.lock().unwrap_or_else(PoisonError::into_inner).push(event);
    }
    Ok(())
}
