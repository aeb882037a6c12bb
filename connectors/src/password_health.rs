//! Remembers the resolvers that fail to check passwords, so that unknown names can get the same reply as known ones.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use tessera_core::decision::facts::Answer;
use tessera_core::user::ResolverSpec;

/// How long a failure is remembered if no check follows it.
const FORGET_AFTER: Duration = Duration::from_secs(300);

#[derive(Default)]
pub(crate) struct PasswordHealth(Mutex<BTreeMap<ResolverSpec, Instant>>);

impl PasswordHealth {
    pub(crate) fn record(&self, spec: &ResolverSpec, is_answered: bool) {
        let mut failures = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if is_answered {
            failures.remove(spec);
        } else {
            failures.insert(spec.clone(), Instant::now());
        }
    }

    pub(crate) fn answer(&self, spec: &ResolverSpec) -> Answer {
        let mut failures = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        failures.retain(|_, failed_at| failed_at.elapsed() < FORGET_AFTER);
        if failures.contains_key(spec) {
            Answer::Unavailable("the latest password check failed".to_owned())
        } else {
            Answer::Loaded
        }
    }
}
