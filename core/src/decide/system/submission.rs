//! Applies a form once, and only to the records that it showed.
//!
//! The transaction that makes the change also stores a receipt, so that any node can answer a double click or a reload
//! with the first result.

use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};

use crate::decide::prelude::*;
use crate::record::ReplyV1;
use crate::secret::{Keyring, Sealed};

/// The parameter that a refusal names if the form is stale.
pub const REVISION: &str = "revision";
const RECEIPT_TTL_SECONDS: u64 = 600;

impl Refusal {
    /// Returns true if a form was refused because what it showed has changed.
    #[must_use]
    pub fn is_stale(&self) -> bool {
        self.parameter() == Some(REVISION)
    }
}

#[derive(Clone, Debug)]
pub struct Submission<R: Request> {
    pub request: R,
    /// All that the form sent, and a secret of the session. Submissions with the same content are repetitions.
    pub content: SecretText,
    /// The records that the form edits.
    pub records: Vec<Key>,
    /// Whether any change to the configuration counts, for a form whose records may have been deleted since.
    pub covers_configuration: bool,
    /// The configuration's revision when the form was opened. `None` if the request detects conflicts by itself.
    pub revision: Option<u64>,
    /// Finds the secret that the request has generated, if any.
    pub generated_secret: fn(&R::Reply) -> Option<SecretText>,
}

#[derive(Debug)]
pub struct Submitted<T> {
    /// `None` for a repetition, which has changed nothing.
    pub reply: Option<T>,
    pub secret: Option<SecretText>,
}

#[derive(Serialize, Deserialize)]
struct Receipt {
    /// Which of the records existed after the change.
    existing: Vec<bool>,
    /// Sealed with a key that only the submission's content yields, because application keys are otherwise only hashed.
    secret: Option<String>,
}

impl<R: Request> Request for Submission<R> {
    type Reply = Submitted<R::Reply>;
    const NEEDS_READ_BARRIER: bool = true;
    const QUESTIONS_MAX: usize = R::QUESTIONS_MAX;
    const REQUIRED_RIGHT: Option<SystemRight> = R::REQUIRED_RIGHT;

    fn needs_long_timeout(&self) -> bool {
        self.request.needs_long_timeout()
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let receipts = Receipts::new(cx, &self.content, &self.records)?;
        let last_change = self.last_change(cx);
        if let Some(repeated) = receipts.find(cx, last_change)? {
            cx.audit.success = true;
            cx.note("repeated submission; nothing changed");
            return Ok(repeated);
        }
        if self.revision.is_some_and(|opened| last_change > opened) {
            return Err(Refusal::Conflict(text!(error_changed_since_form_loaded)).about(REVISION).into());
        }
        let reply = self.request.decide(cx)?;
        let secret = (self.generated_secret)(&reply);
        receipts.store(cx, secret.as_ref())?;
        Ok(Submitted { reply: Some(reply), secret })
    }
}

impl<R: Request> Submission<R> {
    fn last_change(&self, cx: &mut Context<'_>) -> u64 {
        if self.covers_configuration {
            return cx.view.configuration().revision.0;
        }
        self.records.iter().filter_map(|key| cx.view.read(key)).map(|slot| slot.revision.0).max().unwrap_or(0)
    }
}

/// Reads and writes the receipt of one submission.
struct Receipts<'a> {
    key: key::Reply,
    keyring: Keyring,
    records: &'a [Key],
}

impl<'a> Receipts<'a> {
    fn new(cx: &Context<'_>, content: &SecretText, records: &'a [Key]) -> Result<Self, Stop> {
        let cluster = cx.facts.keyring;
        let derive = |label| {
            cluster.fingerprint(SecretText::new(format!("{label} {}", content.expose())).expose().as_bytes())
        };
        Ok(Self {
            key: key::Reply(format!("form {}", HEXLOWER.encode(&derive("receipt id")?)).into()),
            keyring: Keyring::new(cluster.active(), &derive("receipt key")?),
            records,
        })
    }

    /// Finds nothing once the records have changed again, because the first result would no longer be true.
    fn find<T>(&self, cx: &mut Context<'_>, last_change: u64) -> Result<Option<Submitted<T>>, Stop> {
        let Some(slot) = cx.view.read(&self.key) else { return Ok(None) };
        let Record::Reply(stored) = &slot.record else { return Ok(None) };
        let receipt = stored.detail.as_deref().and_then(|text| serde_json::from_str::<Receipt>(text).ok());
        let Some(receipt) = receipt.filter(|receipt| {
            stored.expires_at > cx.facts.now
                && receipt.existing == self.existing(cx)
                && last_change <= slot.revision.0
        }) else {
            return Ok(None);
        };
        let sealed = receipt.secret.as_deref().and_then(Sealed::from_text);
        let opened =
            sealed.map(|sealed| self.keyring.open(Purpose::Cluster, "receipt", &sealed)).transpose()?;
        let secret = opened.map(|bytes| SecretText::new(String::from_utf8_lossy(&bytes).into_owned()));
        Ok(Some(Submitted { reply: None, secret }))
    }

    fn store(&self, cx: &mut Context<'_>, secret: Option<&SecretText>) -> Result<(), Stop> {
        let seal = |secret: &SecretText| {
            self.keyring.seal(Purpose::Cluster, "receipt", secret.expose().as_bytes(), cx.random.bytes())
        };
        let secret = secret.map(seal).transpose()?.map(|sealed| sealed.to_text());
        let detail =
            Some(serde_json::json!(Receipt { existing: self.existing(cx), secret }).to_string().into());
        // The record's key already identifies the submission, so the hash of the request is not used.
        let marker = ReplyV1::marker(
            cx.facts.keyring.hash_pin("", cx.random.bytes())?,
            cx.facts.now.plus_seconds(RECEIPT_TTL_SECONDS),
        );
        cx.view.put(self.key.clone(), ReplyV1 { detail, ..marker });
        Ok(())
    }

    fn existing(&self, cx: &mut Context<'_>) -> Vec<bool> {
        self.records.iter().map(|key| cx.view.get(key).is_some()).collect()
    }
}
