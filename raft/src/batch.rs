//! What a log entry contains: a batch of commands, each encoded by the node that proposed it.
//!
//! The leader concatenates encoded commands without decoding them, so a command is encoded once, however many nodes
//! there are.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tessera_core::audit::HistoryRowOf;
use tessera_core::time::UnixMillis;
use tessera_core::txn::{Outcome, Txn, TxnId};

use crate::codec::reader::{Reader, Unreadable};
use crate::codec::{self, CodecError, Kind};
use crate::type_config::Payload;

/// Room for the command of a login, so that its buffer need not grow.
const USUAL_BYTES: usize = 384;

/// A change of the replicated state. Variants are appended and never changed: the position is the format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// A transaction of a node's session.
    Txn {
        /// Its identity; proposed again under the same id while its fate is unknown.
        id: TxnId,
        /// The lowest sequence number still awaited in the session; outcomes below it are forgotten.
        acked_below: u64,
        /// What to compare and write.
        txn: Txn,
    },
    /// Gives a node a session, under which its transactions are applied at most once.
    OpenSession {
        /// The node.
        node: u64,
        /// Drawn at random by the node, so that opening is idempotent too.
        incarnation: [u8; 16],
    },
    /// Forgets sessions not used since that replicated time.
    ExpireSessions {
        /// Sessions last used before this are removed.
        idle_since: UnixMillis,
    },
    /// Changes nothing. Every node computes the digest of its state right after this entry, so that nodes can compare.
    Checkpoint,
    /// Sets the state's time back when it is ahead of most nodes' clocks. Format level 3.
    SetTimeBack {
        /// The cluster's time.
        time: UnixMillis,
    },
}

/// The result of a command, for the node that proposed it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CommandReply {
    /// For [`Command::Txn`].
    Txn(Outcome),
    /// For [`Command::OpenSession`].
    Session(u64),
    /// For [`Command::ExpireSessions`] and [`Command::SetTimeBack`].
    Done,
    /// For [`Command::Checkpoint`]: the index of the entry.
    Checkpoint(u64),
}

/// A batch of commands as it is stored and sent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Batch {
    /// The cluster's time when the leader made the batch. The state's time becomes the latest it has seen.
    pub time: UnixMillis,
    /// Encoded commands ([`encode_command`]).
    pub commands: Vec<Bytes>,
}

/// Encodes a command for a batch.
///
/// # Errors
/// When a part of it has no positional encoding.
pub fn encode_command(command: &Command) -> Result<Bytes, CodecError> {
    let mut bytes = Vec::with_capacity(USUAL_BYTES);
    codec::write_plain(command, &mut bytes)?;
    Ok(bytes.into())
}

/// Decodes a command with all its parts.
///
/// # Errors
/// When the bytes are not a command this version knows.
pub fn decode_command(bytes: &[u8]) -> Result<Command, CodecError> {
    let Received { mut command, rows } = Received::read(bytes)?;
    if let Command::Txn { txn, .. } = &mut command {
        txn.history = rows.into_iter().map(codec::decode_plain).collect::<Result<_, _>>()?;
    }
    Ok(command)
}

/// A command as it is applied. The rows of a transaction are hashed and stored as bytes, so they stay as they came.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Received<'a> {
    /// Without its rows.
    pub(crate) command: Command,
    pub(crate) rows: Vec<&'a [u8]>,
}

impl<'a> Received<'a> {
    /// Reads an encoded command. A leader does so before it proposes what another node sent: an entry that cannot be read stops
    /// every node that applies it.
    pub(crate) fn read(bytes: &'a [u8]) -> Result<Self, Unreadable> {
        Self::with_texts_as::<&str>(bytes)
    }

    /// The same for a command from the log, whose leader has written or read the texts of its rows.
    pub(crate) fn from_log(bytes: &'a [u8]) -> Result<Self, Unreadable> {
        Self::with_texts_as::<&[u8]>(bytes)
    }

    fn with_texts_as<Text: Deserialize<'a>>(bytes: &'a [u8]) -> Result<Self, Unreadable> {
        // The position of `Command::Txn`.
        let Some(fields) = bytes.strip_prefix(&[0]) else {
            let command = Reader::new(bytes).whole()?;
            // That position can be spelt in longer ways, which no node does.
            let is_txn = matches!(command, Command::Txn { .. });
            return if is_txn { Err(Unreadable) } else { Ok(Self { command, rows: Vec::new() }) };
        };
        let mut reader = Reader::new(fields);
        let (id, acked_below, now, expects, writes, count): (_, _, _, _, _, u64) = reader.next()?;
        let rows = (0..count).map(|_| reader.encoded::<HistoryRowOf<Text>>()).collect::<Result<_, _>>()?;
        reader.whole::<()>()?;
        let txn = Txn { now, expects, writes, history: Vec::new() };
        Ok(Self { command: Command::Txn { id, acked_below, txn }, rows })
    }
}

impl Batch {
    /// Time and encoded commands of the payload of a log entry, in place.
    pub(crate) fn read(payload: &Payload) -> Result<(UnixMillis, Vec<&[u8]>), CodecError> {
        Ok(Reader::new(codec::body(Kind::Batch, &payload.0)?).whole()?)
    }

    /// The batch as the payload of a log entry.
    ///
    /// # Errors
    /// When the batch is longer than an envelope may be.
    pub fn encode(&self) -> Result<Payload, CodecError> {
        // A number or a length takes nine bytes at most.
        let room = self.commands.iter().map(|command| command.len() + 9).sum::<usize>() + 2 * 9;
        codec::encode_with_room(Kind::Batch, self, room).map(|bytes| Payload(Bytes::from(bytes)))
    }

    /// Reads the payload of a log entry.
    ///
    /// # Errors
    /// When it is damaged or of another version.
    pub fn decode(payload: &Payload) -> Result<Self, CodecError> {
        let (time, commands) = Self::read(payload)?;
        Ok(Self { time, commands: commands.into_iter().map(Bytes::copy_from_slice).collect() })
    }
}
