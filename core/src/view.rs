//! Read access to the replicated state that records what was read.
//!
//! Whatever a decision looks at through a [`View`] becomes a precondition of its transaction, absence included. Nobody
//! writes preconditions by hand, so none can be forgotten.

mod few;

use std::sync::Arc;

use self::few::Few;
use crate::configuration::Configuration;
use crate::record::{IndexKey, Key, Record, TokenV1, UsageV1};
use crate::state::{Slot, StateRead};
use crate::txn::{Dependency, Expectation, Revision};
use crate::user::Serial;

/// A token's definition before and after a decision.
#[derive(Clone, Debug)]
pub struct TokenChange {
    /// The token.
    pub serial: Serial,
    /// As it was; `None` if it is new.
    pub before: Option<Arc<TokenV1>>,
    /// As it will be; `None` if it is deleted.
    pub after: Option<Arc<TokenV1>>,
}

/// A recording view, with the writes made so far on top of the state.
pub struct View<'a> {
    state: &'a dyn StateRead,
    configuration: Arc<Configuration>,
    /// The revision of the configuration, once that was read. A login does so dozens of times, so it is kept apart.
    configuration_read: Option<Revision>,
    /// What else was read: its revision, and the record if it is one. Nothing is looked up twice.
    reads: Few<Dependency, (Revision, Option<Slot>)>,
    writes: Few<Key, Option<Record>>,
}

impl std::fmt::Debug for View<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "View({} reads, {} writes)", self.reads.iter().count(), self.writes.iter().count())
    }
}

impl<'a> View<'a> {
    /// A view of a pinned state. `configuration` must have been loaded from the same state.
    #[must_use]
    pub fn new(state: &'a dyn StateRead, configuration: Arc<Configuration>) -> Self {
        Self { state, configuration, configuration_read: None, reads: Few::new(), writes: Few::new() }
    }

    /// The compiled configuration; the decision depends on it from now on.
    pub fn configuration(&mut self) -> Arc<Configuration> {
        self.configuration_read = Some(self.configuration.revision);
        self.configuration.clone()
    }

    /// Goes on as if the configuration were another one, to find out what it would do.
    pub(crate) fn suppose(&mut self, configuration: Arc<Configuration>) {
        self.configuration = configuration;
    }

    /// The record under a key as this decision sees it: its own write if there is one, else the state's.
    pub fn get(&mut self, key: &Key) -> Option<Record> {
        if let Some(written) = self.writes.get(key) {
            return written.clone();
        }
        self.read(key).map(|slot| slot.record)
    }

    /// The record as the state holds it, with its revision and creation number; ignores own writes.
    pub fn read(&mut self, key: &Key) -> Option<Slot> {
        let dependency = Dependency::Record(key.clone());
        if let Some((_, slot)) = self.reads.get(&dependency) {
            return slot.clone();
        }
        let slot = self.state.record(key);
        let revision = slot.as_ref().map_or(Revision(0), |slot| slot.revision);
        self.reads.insert(dependency, (revision, slot.clone()));
        slot
    }

    /// The members of an index as the state holds it; ignores own writes.
    pub fn index(&mut self, index: &IndexKey) -> Vec<Key> {
        let (revision, members) = self.state.index(index);
        self.reads.insert(Dependency::Index(index.clone()), (revision, None));
        members
    }

    /// Makes an index a precondition without listing its members, which may be a million.
    pub(crate) fn depend_on(&mut self, index: IndexKey) {
        let revision = self.state.index_revision(&index);
        self.reads.insert(Dependency::Index(index), (revision, None));
    }

    /// A token's definition.
    pub fn token(&mut self, serial: &Serial) -> Option<Arc<TokenV1>> {
        match self.get(&Key::Token(serial.clone())) {
            Some(Record::Token(token)) => Some(token),
            _ => None,
        }
    }

    /// A token's usage; a token without one has never been used.
    pub fn usage(&mut self, serial: &Serial) -> Arc<UsageV1> {
        match self.get(&Key::Usage(serial.clone())) {
            Some(Record::Usage(usage)) => usage,
            _ => Arc::default(),
        }
    }

    /// Stores a record; replaces an earlier write of this decision.
    pub fn put(&mut self, key: Key, record: Record) {
        self.writes.insert(key, Some(record));
    }

    /// Stores a token's definition.
    pub fn put_token(&mut self, serial: &Serial, token: TokenV1) {
        self.put(Key::Token(serial.clone()), Record::Token(Arc::new(token)));
    }

    /// Stores a token's usage.
    pub fn put_usage(&mut self, serial: &Serial, usage: UsageV1) {
        self.put(Key::Usage(serial.clone()), Record::Usage(Arc::new(usage)));
    }

    /// Removes a record.
    pub fn delete(&mut self, key: Key) {
        self.writes.insert(key, None);
    }

    /// The pinned state itself, for listings and estimates. **Not recorded**: a decision that must not be overtaken
    /// must not depend on it.
    #[must_use]
    pub fn unrecorded(&self) -> &'a dyn StateRead {
        self.state
    }

    /// The tokens whose definitions are to be written.
    pub(crate) fn token_changes(&self) -> Vec<TokenChange> {
        let token = |record: Option<Record>| match record {
            Some(Record::Token(token)) => Some(token),
            _ => None,
        };
        // Tokens come first among the keys.
        let written = self.writes.iter().map_while(|(key, record)| {
            let Key::Token(serial) = key else { return None };
            Some((key, serial, record))
        });
        written
            .map(|(key, serial, record)| TokenChange {
                serial: serial.clone(),
                before: token(self.state.record(key).map(|slot| slot.record)),
                after: token(record.clone()),
            })
            .collect()
    }

    /// The keys that are to be stored or removed.
    pub(crate) fn written_keys(&self) -> impl Iterator<Item = &Key> {
        self.writes.iter().map(|(key, _)| key)
    }

    /// The records that are to be stored.
    pub(crate) fn written(&self) -> impl Iterator<Item = (&Key, &Record)> {
        self.writes.iter().filter_map(|(key, record)| Some((key, record.as_ref()?)))
    }

    /// Whether the pending writes include a sealed secret.
    pub(crate) fn writes_sealed(&self) -> bool {
        self.writes.iter().any(|(key, record)| record.as_ref().is_some_and(|record| record.has_sealed(key)))
    }

    /// Forgets the writes made so far; what was read stays a precondition.
    pub(crate) fn discard_writes(&mut self) {
        self.writes = Few::new();
    }

    /// Everything read, as preconditions, and everything to be written.
    #[must_use]
    pub fn finish(mut self) -> (Vec<Expectation>, Vec<(Key, Option<Record>)>) {
        if let Some(revision) = self.configuration_read {
            self.reads.insert(Dependency::Index(IndexKey::Configuration), (revision, None));
        }
        let reads = self.reads.into_list().into_iter();
        let expects = reads.map(|(dependency, (revision, _))| Expectation { dependency, revision });
        (expects.collect(), self.writes.into_list())
    }
}
