//! Read access to the replicated state, with tracking of every read.
//!
//! Everything that a decision reads through a [`View`], including absent records, automatically becomes a precondition
//! of its transaction.

mod small_map;

use std::collections::BTreeSet;
use std::sync::Arc;

use self::small_map::SmallMap;
use crate::configuration::Configuration;
use crate::policy::PolicySet;
use crate::record::token_info::{self, FORWARD_SERIAL};
use crate::record::{IndexKey, Key, Record, TokenTrustV1, TokenType, TokenV1, TypedKey, UsageV1, key};
use crate::state::txn::{Dependency, Expectation, LARGE_TXN_BYTES_MAX, Revision, TXN_BYTES_MAX};
use crate::state::{Slot, StateRead, serials};
use crate::user::{Owner, Serial};

/// A token's definition before and after a decision.
#[derive(Clone, Debug)]
pub struct TokenChange {
    pub serial: Serial,
    /// `None` if the token is new.
    pub before: Option<Arc<TokenV1>>,
    /// `None` if the token is deleted.
    pub after: Option<Arc<TokenV1>>,
}

/// A view of the state that records reads and overlays pending writes.
#[derive(derive_more::Debug)]
#[debug("View({} reads, {} writes)", reads.iter().count(), writes.iter().count())]
pub struct View<'a> {
    state: &'a dyn StateRead,
    configuration: Arc<Configuration>,
    /// The configuration revision, once read. Tracked separately because a login reads it dozens of times.
    configuration_read: Option<Revision>,
    /// All other reads with their revisions. Also serves as a record cache.
    reads: SmallMap<Dependency, (Revision, Option<Slot>)>,
    writes: SmallMap<Key, Option<Record>>,
}

pub(crate) struct SavedWrites(SmallMap<Key, Option<Record>>);

impl<'a> View<'a> {
    /// Creates a view of a pinned state. `configuration` must have been loaded from the same state.
    #[must_use]
    pub fn new(state: &'a dyn StateRead, configuration: Arc<Configuration>) -> Self {
        Self {
            state,
            configuration,
            configuration_read: None,
            reads: SmallMap::new(),
            writes: SmallMap::new(),
        }
    }

    /// Returns the compiled configuration, and adds a precondition that it is unchanged when the transaction commits.
    pub fn configuration(&mut self) -> Arc<Configuration> {
        self.configuration_read = Some(self.configuration.revision);
        self.configuration.clone()
    }

    /// Replaces the configuration, to preview the effect of a change.
    pub(crate) fn override_configuration(&mut self, configuration: Arc<Configuration>) {
        self.configuration = configuration;
    }

    /// Like [`Self::override_configuration`], for a small change. Other decisions are not affected.
    pub(crate) fn configuration_mut(&mut self) -> &mut Configuration {
        Arc::make_mut(&mut self.configuration)
    }

    /// Compiles the configuration with the pending writes. `policies` replaces the stored and pending policies.
    pub(crate) fn pending_configuration(&mut self, policies: Option<PolicySet>) -> Configuration {
        let mut keys = BTreeSet::from_iter(self.index(&IndexKey::Configuration));
        keys.extend(self.written_keys().cloned());
        keys.retain(|key| policies.is_none() || !matches!(key, Key::Policy(_)));
        let revision = self.configuration().revision;
        let state = self.state;
        let records = keys.into_iter().filter_map(|key| self.get(&key).map(|record| (key, record)));
        Configuration::compile(state, revision, records, policies)
    }

    /// Returns a record, taking pending writes into account.
    pub fn get<K: TypedKey>(&mut self, key: &K) -> Option<K::Value> {
        match self.writes.get(&key.clone().into()) {
            Some(written) => K::value(written.clone()?),
            None => self.committed(key),
        }
    }

    /// Like [`Self::get`], without recording a precondition.
    pub(crate) fn peek<K: TypedKey>(&self, key: &K) -> Option<K::Value> {
        match self.writes.get(&key.clone().into()) {
            Some(written) => K::value(written.clone()?),
            None => self.state.stored(key),
        }
    }

    /// Like [`Self::get`], ignoring pending writes.
    pub(crate) fn committed<K: TypedKey>(&mut self, key: &K) -> Option<K::Value> {
        K::value(self.read(key)?.record)
    }

    /// Returns the committed record with its metadata, ignoring pending writes.
    pub fn read(&mut self, key: &impl TypedKey) -> Option<Slot> {
        let key: Key = key.clone().into();
        let dependency = Dependency::Record(key.clone());
        if let Some((_, slot)) = self.reads.get(&dependency) {
            return slot.clone();
        }
        let slot = self.state.record(&key);
        let revision = slot.as_ref().map_or(Revision(0), |slot| slot.revision);
        self.reads.insert(dependency, (revision, slot.clone()));
        slot
    }

    /// Returns an index's committed members, ignoring pending writes.
    pub fn index(&mut self, index: &IndexKey) -> Vec<Key> {
        let (revision, members) = self.state.index(index);
        self.reads.insert(Dependency::Index(index.clone()), (revision, None));
        members
    }

    /// Returns the records of an index's committed members, with their pending writes.
    pub(crate) fn members<K: TypedKey>(&mut self, index: &IndexKey) -> Vec<(K, K::Value)> {
        let keys = self.index(index);
        keys.iter()
            .filter_map(K::from_key)
            .filter_map(|key| self.get(&key).map(|value| (key, value)))
            .collect()
    }

    /// Adds an index to the preconditions without loading its members, since there may be a million of them.
    pub(crate) fn depend_on(&mut self, index: IndexKey) {
        let revision = self.state.index_revision(&index);
        self.reads.insert(Dependency::Index(index), (revision, None));
    }

    pub fn token(&mut self, serial: &Serial) -> Option<Arc<TokenV1>> {
        self.get(&key::Token(serial.clone()))
    }

    /// Like [`Self::token`], ignoring pending writes.
    pub(crate) fn committed_token(&mut self, serial: &Serial) -> Option<Arc<TokenV1>> {
        self.committed(&key::Token(serial.clone()))
    }

    /// Returns those of the tokens that exist.
    pub(crate) fn tokens(&mut self, serials: Vec<Serial>) -> Vec<(Serial, Arc<TokenV1>)> {
        serials.into_iter().filter_map(|serial| self.token(&serial).map(|token| (serial, token))).collect()
    }

    /// Returns the tokens that an account had before this request, with their pending writes.
    pub(crate) fn owned_tokens(&mut self, owner: &Owner) -> impl Iterator<Item = (Serial, Arc<TokenV1>)> {
        let keys = self.index(&IndexKey::TokensOfOwner(owner.clone()));
        serials(keys).filter_map(move |serial| self.token(&serial).map(|token| (serial, token)))
    }

    /// Returns the token to which a `forward` token refers, whatever its state.
    pub(crate) fn forward_target(&mut self, token: &TokenV1) -> Option<(Serial, Arc<TokenV1>)> {
        let serial =
            token_info::text(&token.info, FORWARD_SERIAL).filter(|_| token.token_type == TokenType::Forward);
        let serial = Serial::from(serial?);
        self.token(&serial).map(|target| (serial, target))
    }

    /// Returns a token's usage, or the default if it has never been used.
    pub fn usage(&mut self, serial: &Serial) -> Arc<UsageV1> {
        self.get(&key::Usage(serial.clone())).unwrap_or_default()
    }

    /// Stores a record, replacing any pending write to the same key.
    pub fn put<K: TypedKey>(&mut self, key: K, value: impl Into<K::Value>) {
        self.writes.insert(key.into(), Some(K::record(value.into())));
    }

    pub fn put_token(&mut self, serial: &Serial, token: TokenV1) {
        self.put(key::Token(serial.clone()), token);
    }

    pub fn put_usage(&mut self, serial: &Serial, usage: UsageV1) {
        self.put(key::Usage(serial.clone()), usage);
    }

    pub fn delete(&mut self, key: impl TypedKey) {
        self.writes.insert(key.into(), None);
    }

    /// Deletes a record, but writes nothing if there is none.
    pub(crate) fn delete_existing(&mut self, key: Key) {
        if self.get(&key).is_some() {
            self.delete(key);
        }
    }

    pub(crate) fn delete_members(&mut self, index: &IndexKey) {
        self.index(index).into_iter().for_each(|key| self.delete(key));
    }

    /// Returns the underlying state, for lists and estimates. Reads are **not recorded**, so they never cause a
    /// conflict and must not affect correctness.
    #[must_use]
    pub fn untracked_state(&self) -> &'a dyn StateRead {
        self.state
    }

    /// Returns a token's ownership record before this request. Needs no precondition, because it changes only together
    /// with the token, or to admit a login that was rejected.
    pub(crate) fn stored_trust(&self, serial: &Serial) -> Option<Arc<TokenTrustV1>> {
        self.state.stored(&key::TokenTrust(serial.clone()))
    }

    pub(crate) fn token_changes(&self) -> Vec<TokenChange> {
        // Token keys sort first, so stop at the first key of another kind.
        let changes = self.writes.iter().map_while(|(key, record)| {
            let Key::Token(serial) = key else { return None };
            let after = record.clone().and_then(key::Token::value);
            Some(TokenChange { serial: serial.clone(), before: self.state.stored_token(serial), after })
        });
        changes.collect()
    }

    /// Returns the keys of all pending writes and deletions.
    pub(crate) fn written_keys(&self) -> impl Iterator<Item = &Key> {
        self.writes.iter().map(|(key, _)| key)
    }

    /// Like [`Self::written_keys`], for one kind of key.
    pub(crate) fn written<K: TypedKey>(&self) -> Vec<K> {
        self.written_keys().filter_map(K::from_key).collect()
    }

    /// See [`crate::state::txn::Txn::bytes_max`].
    pub(crate) fn bytes_max(&self) -> usize {
        if self.is_written(&Key::ResolverLinks) { LARGE_TXN_BYTES_MAX } else { TXN_BYTES_MAX }
    }

    /// Estimates how much more this decision can write.
    pub(crate) fn spare_bytes(&self) -> usize {
        /// For the audit row, and for the records derived from the writes.
        const RESERVE: usize = 300_000;
        let mut size = bincode::enc::write::SizeWriter::default();
        let measured = self.pending_records().try_for_each(|(key, record)| {
            let precondition = (key, u64::MAX);
            bincode::serde::encode_into_writer(
                (key, record, precondition),
                &mut size,
                bincode::config::standard(),
            )
        });
        measured.map_or(0, |()| (self.bytes_max() - RESERVE).saturating_sub(size.bytes_written))
    }

    pub(crate) fn is_written(&self, key: &impl TypedKey) -> bool {
        self.writes.get(&key.clone().into()).is_some()
    }

    /// Returns the pending writes, excluding deletions.
    pub(crate) fn pending_records(&self) -> impl Iterator<Item = (&Key, &Record)> {
        self.writes.iter().filter_map(|(key, record)| Some((key, record.as_ref()?)))
    }

    /// Returns true if the pending writes include an encrypted secret.
    pub(crate) fn has_sealed_writes(&self) -> bool {
        self.writes.iter().any(|(key, record)| record.as_ref().is_some_and(|record| record.has_sealed(key)))
    }

    pub(crate) fn discard_write(&mut self, key: &Key) {
        self.writes.remove(key);
    }

    pub(crate) fn save_writes(&self) -> SavedWrites {
        SavedWrites(self.writes.clone())
    }

    /// Discards the writes since `saved`, but keeps the preconditions.
    pub(crate) fn restore_writes(&mut self, saved: SavedWrites) {
        self.writes = saved.0;
    }

    /// Discards the pending writes but keeps the preconditions.
    pub(crate) fn discard_writes(&mut self) {
        self.writes = SmallMap::new();
    }

    /// Returns the preconditions and the writes.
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
