//! The payload of a log entry: a batch of commands, each encoded by the node that proposed it.
//!
//! The leader concatenates encoded commands without decoding them, so each command is encoded only once, regardless
//! of the cluster size.

use std::fmt;
use std::ops::RangeInclusive;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tessera_core::audit::GenericAuditLogRow;
use tessera_core::state::txn::{Outcome, Txn, TxnId};
use tessera_core::time::UnixMillis;

use crate::format::codec::zero_copy::{MalformedInput, Reader};
use crate::format::codec::{self, CodecError, EnvelopeKind};

/// Large enough to encode a login command without reallocating.
const INITIAL_CAPACITY: usize = 384;

/// A shorter batch repeats too little. A longer one is an import, whose compression would hold up the Raft thread.
const COMPRESSED_BYTES: RangeInclusive<usize> = 512..=128 * 1024;

/// A state machine command. Append new variants only: the variant index is part of the stored format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// A transaction within a node's session.
    Txn {
        /// The transaction ID. Retries reuse it as long as the outcome is unknown.
        id: TxnId,
        /// The session's lowest pending sequence number. Cached outcomes below it are discarded.
        acked_below: u64,
        txn: Txn,
    },
    /// Opens a client session for a node, so that its transactions are applied at most once.
    OpenSession {
        node: u64,
        /// Chosen at random by the node, which makes this command idempotent.
        incarnation: [u8; 16],
    },
    /// Removes idle sessions.
    ExpireSessions {
        /// Sessions that were last used before this time are removed.
        idle_since: UnixMillis,
    },
    /// A no-op after which every node computes a state digest, to detect divergence.
    Checkpoint,
    /// Rewinds the replicated time if it is ahead of most nodes' clocks. Requires format level 3.
    SetTimeBack {
        /// The current cluster time.
        time: UnixMillis,
    },
}

/// The result of a command, for the node that proposed it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CommandReply {
    /// Reply to [`Command::Txn`].
    Txn(Outcome),
    /// Reply to [`Command::OpenSession`].
    Session(u64),
    /// Reply to [`Command::ExpireSessions`] and [`Command::SetTimeBack`].
    Done,
    /// Reply to [`Command::Checkpoint`]: the index of the entry.
    Checkpoint(u64),
}

/// The storage and wire representation of a batch of commands.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Batch {
    /// Cluster time at which the leader created the batch. Applying the batch advances the replicated time to it.
    pub time: UnixMillis,
    /// Encoded commands ([`encode_command`]).
    pub commands: Vec<Bytes>,
}

pub fn encode_command(command: &Command) -> Result<Bytes, CodecError> {
    let mut bytes = Vec::with_capacity(INITIAL_CAPACITY);
    codec::write_plain(command, &mut bytes)?;
    Ok(bytes.into())
}

/// Decodes a command, including its audit log rows.
pub fn decode_command(bytes: &[u8]) -> Result<Command, CodecError> {
    let ParsedCommand { mut command, rows } = ParsedCommand::read(bytes)?;
    if let Command::Txn { txn, .. } = &mut command {
        txn.audit_rows = rows.into_iter().map(codec::decode_plain).collect::<Result<_, _>>()?;
    }
    Ok(command)
}

/// A command ready to be applied. Audit log rows stay encoded, because they are hashed and stored as bytes.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct ParsedCommand<'a> {
    /// The command without its audit log rows.
    pub(crate) command: Command,
    pub(crate) rows: Vec<&'a [u8]>,
}

impl<'a> ParsedCommand<'a> {
    /// Parses and validates a command. The leader must do this before proposing a forwarded command, because an
    /// undecodable entry stops every node that applies it.
    pub(crate) fn read(bytes: &'a [u8]) -> Result<Self, MalformedInput> {
        Self::parse_with_string_type::<&str>(bytes)
    }

    /// Like [`Self::read`], but skips UTF-8 validation of the rows, which the leader has already done.
    pub(crate) fn from_log(bytes: &'a [u8]) -> Result<Self, MalformedInput> {
        Self::parse_with_string_type::<&[u8]>(bytes)
    }

    fn parse_with_string_type<Text: Deserialize<'a> + Default>(
        bytes: &'a [u8],
    ) -> Result<Self, MalformedInput> {
        // 0 is the variant index of `Command::Txn`.
        let Some(fields) = bytes.strip_prefix(&[0]) else {
            let command = Reader::new(bytes).decode_exact()?;
            // Reject a transaction whose variant index is not encoded as a single zero byte. No node produces one.
            let is_txn = matches!(command, Command::Txn { .. });
            return if is_txn { Err(MalformedInput) } else { Ok(Self { command, rows: Vec::new() }) };
        };
        let mut reader = Reader::new(fields);
        let (id, acked_below, now, expects, writes, count): (_, _, _, _, _, u64) = reader.next()?;
        let rows =
            (0..count).map(|_| reader.next_raw::<GenericAuditLogRow<Text>>()).collect::<Result<_, _>>()?;
        reader.decode_exact::<()>()?;
        let txn = Txn { now, expects, writes, audit_rows: Vec::new() };
        Ok(Self { command: Command::Txn { id, acked_below, txn }, rows })
    }
}

impl Batch {
    /// Returns the batch's time and encoded commands without copying them. `payload` must be [`Payload::expanded`].
    pub(crate) fn read(payload: &Payload) -> Result<(UnixMillis, Vec<&[u8]>), CodecError> {
        Ok(Reader::new(codec::body(EnvelopeKind::Batch, &payload.0)?).decode_exact()?)
    }

    pub fn encode(&self) -> Result<Payload, CodecError> {
        // A varint takes at most nine bytes.
        let capacity = self.commands.iter().map(|command| command.len() + 9).sum::<usize>() + 2 * 9;
        codec::encode_with_capacity(EnvelopeKind::Batch, self, capacity)
            .map(|bytes| Payload(Bytes::from(bytes)))
    }

    pub fn decode(payload: &Payload) -> Result<Self, CodecError> {
        let payload = payload.expanded()?;
        let (time, commands) = Self::read(&payload)?;
        Ok(Self { time, commands: commands.into_iter().map(Bytes::copy_from_slice).collect() })
    }
}

/// An encoded batch of commands.
///
/// The leader encodes it once. The log cache, write-ahead log, transport and state machine share the same bytes.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, derive_more::Debug)]
#[debug("Payload({} bytes)", _0.len())]
pub struct Payload(pub Bytes);

impl Payload {
    /// Compresses the batch if that pays. Logins repeat their owner, their keys and each other's texts.
    #[must_use]
    pub fn compressed(self) -> Self {
        if !COMPRESSED_BYTES.contains(&self.0.len()) {
            return self;
        }
        let block = Bytes::from(lz4_flex::block::compress(&self.0));
        let capacity = block.len() + 2 * 9;
        match codec::encode_with_capacity(EnvelopeKind::CompressedBatch, &(self.0.len(), block), capacity) {
            Ok(bytes) if bytes.len() < self.0.len() => Self(bytes.into()),
            Ok(_) | Err(_) => self,
        }
    }

    pub(crate) fn expanded(&self) -> Result<Self, CodecError> {
        if !codec::has_kind(EnvelopeKind::CompressedBatch, &self.0) {
            return Ok(self.clone());
        }
        let (len, block): (u64, &[u8]) =
            Reader::new(codec::body(EnvelopeKind::CompressedBatch, &self.0)?).decode_exact()?;
        let len =
            usize::try_from(len).ok().filter(|len| *len <= codec::MAX_BODY).ok_or(CodecError::Malformed)?;
        lz4_flex::block::decompress(block, len)
            .map(|bytes| Self(bytes.into()))
            .map_err(|_| CodecError::Malformed)
    }
}

impl fmt::Display for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}
