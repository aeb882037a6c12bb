//! Fetches rosters, and parses the text of a user search.

use super::{outage, resolver_ref};
use crate::decide::prelude::*;
use crate::decision::facts::SearchTerm;
use crate::resolver::roster::{Freshness, Roster};
use crate::text::text_search::fold;

/// The pseudo-field that matches any searchable field.
const ANY_FIELD: &str = "searchTerm";
/// Limit on a search text or group name, in characters.
const TEXT_LEN_MAX: usize = 500;

pub(crate) fn check_length(parameter: &str, text: &str) -> Result<(), Refusal> {
    if text.chars().count() > TEXT_LEN_MAX {
        return Err(Refusal::invalid(parameter, text!(error_at_most_text_len, text_len_max = TEXT_LEN_MAX)));
    }
    Ok(())
}

/// The words of a search in one realm. A user matches if every word occurs in one of the user's fields.
pub(crate) struct SearchWords {
    /// The words for searching a roster.
    pub(crate) folded: Vec<String>,
    /// The search terms for querying the resolver directly.
    pub(crate) terms: Vec<SearchTerm>,
    /// Whether a word had the form `login@realm` for this realm.
    pub(crate) has_realm_suffix: bool,
}

impl SearchWords {
    /// Removes the suffix from `login@realm`. Any other suffix is kept, because the word may be an email address.
    pub(crate) fn new(configuration: &Configuration, text: &str, realm: &RealmName) -> Self {
        let mut words = Self { folded: Vec::new(), terms: Vec::new(), has_realm_suffix: false };
        for mut word in text.replace('*', "").split_whitespace() {
            if let Some((login, suffix)) = word.rsplit_once('@')
                && !login.is_empty()
                && configuration.canonical_realm(suffix) == *realm
            {
                (word, words.has_realm_suffix) = (login, true);
            }
            words.folded.push(fold(word));
            words.terms.push(SearchTerm { field: ANY_FIELD.to_owned(), pattern: format!("*{word}*") });
        }
        words
    }
}

fn question(cx: &mut Context<'_>, spec: &ResolverSpec, freshness: Freshness) -> Option<Question> {
    let resolver = resolver_ref(cx, spec).filter(|_| !is_local_admin_resolver(spec))?;
    Some(Question::Roster { resolver, freshness })
}

/// Requests several rosters concurrently, so that the waiting times do not add up.
pub(crate) fn prefetch_rosters<'s, S: IntoIterator<Item = &'s ResolverSpec>>(
    cx: &mut Context<'_>,
    specs: S,
    freshness: Freshness,
) -> Result<(), Stop> {
    let questions = specs.into_iter().filter_map(|spec| question(cx, spec, freshness)).collect();
    cx.ask_all(questions)
}

pub(crate) fn roster(
    cx: &mut Context<'_>,
    spec: &ResolverSpec,
    freshness: Freshness,
) -> Result<Availability<Arc<Roster>>, Stop> {
    if is_local_admin_resolver(spec) {
        return Ok(Availability::Available(Arc::new(Roster::from_entries(&super::search_local_admins(
            cx,
            &[],
        )))));
    }
    let Some(question) = question(cx, spec, freshness) else {
        return Ok(Availability::Unavailable(outage::record(cx, spec, None)));
    };
    Ok(cx.ask(question)?.roster()?.map(Arc::clone))
}
