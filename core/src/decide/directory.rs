//! User lookups. Local administrators come from the replicated state, all other users from external resolvers.

pub mod absences;
pub(crate) mod departed;
pub(crate) mod group_names;
pub mod groups;
pub(crate) mod known_logins;
pub(crate) mod links;
pub(crate) mod outage;
pub(crate) mod replaced_groups;
pub(crate) mod resolver_history;
pub(crate) mod roster_search;
pub mod subject;
pub mod user;
pub(crate) mod user_listing;

use std::borrow::Cow;

use crate::decide::prelude::*;
use crate::decision::availability::{Outage, unavailable_resolver};
use crate::decision::facts::{Answer, LongList, SearchTerm, SerialPage};
use crate::resolver::resolver_name::ResolverRef;
use crate::user::AdminLogin;
use crate::user::user_input::{has_single_unicode_form, to_nfc, to_nfd, unicode_forms};

/// A longer name is nobody's, and never reaches a resolver. A directory can need seconds to normalize a long one.
pub(crate) const NAME_BYTES_MAX: usize = 512;
/// The limit for all terms of a search together.
const SEARCH_BYTES_MAX: usize = 4096;

#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub enum UserLookup {
    Entry(Arc<UserEntry>),
    Absent,
    /// The resolver is unreachable or undefined. This is recorded in the audit row.
    Unavailable(Outage),
}

impl UserLookup {
    /// Returns the entry, if the user exists. Fails if `resolver`, which was asked, is unavailable.
    pub(crate) fn answered_by(self, resolver: &str) -> Result<Option<Arc<UserEntry>>, Refusal> {
        match self {
            Self::Entry(entry) => Ok(Some(entry)),
            Self::Absent => Ok(None),
            Self::Unavailable(_) => Err(unavailable_resolver(resolver)),
        }
    }
}

/// The users that match a login name in one resolver.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub(crate) enum LoginMatch {
    /// At most one user matches.
    One(UserLookup),
    Ambiguous,
}

/// Looks up a login name in one resolver, in any Unicode normalization form.
///
/// An unavailable resolver is recorded in the audit row and skipped. An ambiguous name is treated as not found.
pub fn user_by_login(cx: &mut Context<'_>, spec: &ResolverSpec, login: &str) -> Result<UserLookup, Stop> {
    Ok(match match_login(cx, spec, login)? {
        LoginMatch::One(found) => found,
        LoginMatch::Ambiguous => UserLookup::Absent,
    })
}

/// Like [`user_by_login`], but reports ambiguous names.
pub(crate) fn match_login(
    cx: &mut Context<'_>,
    spec: &ResolverSpec,
    login: &str,
) -> Result<LoginMatch, Stop> {
    if login.len() > NAME_BYTES_MAX {
        return Ok(LoginMatch::One(UserLookup::Absent));
    }
    if has_single_unicode_form(login) {
        return match_exact_form(cx, spec, login);
    }
    let mut found = UserLookup::Absent;
    for spelling in unicode_forms(login) {
        match (match_exact_form(cx, spec, &spelling)?, &found) {
            (LoginMatch::Ambiguous, _) => return Ok(LoginMatch::Ambiguous),
            (unavailable @ LoginMatch::One(UserLookup::Unavailable(_)), _) => return Ok(unavailable),
            (LoginMatch::One(UserLookup::Entry(other)), UserLookup::Entry(known))
                if other.user_id != known.user_id =>
            {
                return Ok(LoginMatch::Ambiguous);
            }
            (LoginMatch::One(entry @ UserLookup::Entry(_)), UserLookup::Absent) => found = entry,
            (LoginMatch::One(UserLookup::Absent | UserLookup::Entry(_)), _) => {}
        }
    }
    Ok(LoginMatch::One(found))
}

fn match_exact_form(cx: &mut Context<'_>, spec: &ResolverSpec, login: &str) -> Result<LoginMatch, Stop> {
    if is_local_admin_resolver(spec) {
        return Ok(LoginMatch::One(local_admin(cx, login)));
    }
    let Some(resolver) = resolver_ref(cx, spec) else {
        return Ok(LoginMatch::One(UserLookup::Unavailable(outage::record(cx, spec, None))));
    };
    let answer = cx.ask(Question::UserByLogin { resolver, login: login.to_owned() })?;
    if matches!(answer, Answer::Users(_)) {
        return Ok(LoginMatch::Ambiguous);
    }
    Ok(LoginMatch::One(lookup_from_answer(cx, spec, answer)?))
}

/// Queries all resolvers concurrently before [`match_login`] evaluates them in order, so that the lookup takes no
/// longer than the slowest resolver.
pub(crate) fn prefetch_login(cx: &mut Context<'_>, specs: &[&ResolverSpec], login: &str) -> Result<(), Stop> {
    let questions = login_questions(cx, specs, login);
    cx.ask_all(questions)
}

/// Returns the queries needed to look up a login name in these resolvers.
pub(crate) fn login_questions(cx: &mut Context<'_>, specs: &[&ResolverSpec], login: &str) -> Vec<Question> {
    if login.len() > NAME_BYTES_MAX {
        return Vec::new();
    }
    let forms = unicode_forms(login);
    let mut questions = Vec::new();
    for spec in specs.iter().filter(|spec| !is_local_admin_resolver(spec)) {
        let Some(resolver) = resolver_ref(cx, spec) else { continue };
        questions.extend(forms.iter().map(|spelling| Question::UserByLogin {
            resolver: resolver.clone(),
            login: spelling.to_string(),
        }));
    }
    questions
}

pub fn user_by_id(cx: &mut Context<'_>, owner: &Owner) -> Result<UserLookup, Stop> {
    if is_local_admin_resolver(&owner.resolver) {
        return Ok(local_admin(cx, owner.user_id.as_str()));
    }
    let Some(resolver) = resolver_ref(cx, &owner.resolver) else {
        return Ok(UserLookup::Unavailable(outage::record(cx, &owner.resolver, None)));
    };
    let answer = cx.ask(Question::UserById { resolver, user_id: owner.user_id.clone() })?;
    lookup_from_answer(cx, &owner.resolver, answer)
}

/// Like [`user_by_id`], in a resolver whose outage is not an outage of the request's realm.
pub(crate) fn look_up_elsewhere(cx: &mut Context<'_>, account: &Owner) -> Result<UserLookup, Stop> {
    Ok(cx.isolating_outages(|cx| user_by_id(cx, account))?.0)
}

/// Looks up users by ID. If the resolver is unavailable, notes that in the audit row.
pub(crate) fn users_by_id(
    cx: &mut Context<'_>,
    spec: &ResolverSpec,
    user_ids: Vec<UserId>,
    page: Option<Arc<SerialPage>>,
) -> Result<Availability<Vec<Arc<UserEntry>>>, Stop> {
    if is_local_admin_resolver(spec) {
        let mut found = search_local_admins(cx, &[]);
        found.retain(|entry| user_ids.contains(&entry.user_id));
        return Ok(Availability::Available(found));
    }
    let Some(resolver) = resolver_ref(cx, spec) else {
        return Ok(Availability::Unavailable(outage::record(cx, spec, None)));
    };
    query_users(cx, &resolver, Question::UsersById { resolver: resolver.clone(), user_ids, page })
}

/// Returns the users that match all terms, in any Unicode normalization form. If the resolver is unavailable, notes
/// that in the audit row.
pub fn search_users(
    cx: &mut Context<'_>,
    spec: &ResolverSpec,
    terms: &[SearchTerm],
) -> Result<Availability<Vec<Arc<UserEntry>>>, Stop> {
    if is_local_admin_resolver(spec) {
        return Ok(Availability::Available(search_local_admins(cx, terms)));
    }
    let Some(resolver) = resolver_ref(cx, spec) else {
        return Ok(Availability::Unavailable(outage::record(cx, spec, None)));
    };
    search_resolver(cx, &resolver, terms)
}

/// Returns true if the search is for an exact login name or id, and so matches few users.
fn is_narrow_search(terms: &[SearchTerm]) -> bool {
    terms.iter().any(|term| {
        matches!(&*term.field, "username" | "userid")
            && !term.pattern.is_empty()
            && !term.pattern.contains(['*', '%', '<', '>', '='])
    })
}

/// Like [`search_users`], but also works with an unsaved resolver definition.
pub(crate) fn search_resolver(
    cx: &mut Context<'_>,
    resolver: &ResolverRef,
    terms: &[SearchTerm],
) -> Result<Availability<Vec<Arc<UserEntry>>>, Stop> {
    if terms.iter().map(|term| term.field.len() + term.pattern.len()).sum::<usize>() > SEARCH_BYTES_MAX {
        return Err(
            Refusal::Invalid(text!(error_user_search_may_at, search_bytes_max = SEARCH_BYTES_MAX)).into()
        );
    }
    if !is_narrow_search(terms) {
        cx.acquire_permit(LongList::Users, None)?;
    }
    let question = |terms| Question::SearchUsers { resolver: resolver.clone(), terms };
    let questions: Vec<Question> = normalized_variants(terms).into_iter().map(question).collect();
    cx.ask_all(questions.clone())?;
    let mut found: Vec<Arc<UserEntry>> = Vec::new();
    for question in questions {
        let mut users = match query_users(cx, resolver, question)? {
            Availability::Available(users) => users,
            unavailable @ Availability::Unavailable(_) => return Ok(unavailable),
        };
        if !found.is_empty() {
            let known: BTreeSet<UserId> = found.iter().map(|entry| entry.user_id.clone()).collect();
            users.retain(|entry| !known.contains(&entry.user_id));
        }
        found.append(&mut users);
    }
    Ok(Availability::Available(found))
}

/// Returns the terms in each distinct Unicode normalization form. Usually there is only one.
fn normalized_variants(terms: &[SearchTerm]) -> Vec<Vec<SearchTerm>> {
    let forms: [fn(&str) -> Cow<'_, str>; 3] = [to_nfc, to_nfd, |text| text.into()];
    let mut all: Vec<Vec<SearchTerm>> = Vec::new();
    for form in forms {
        let normalize = |term: &SearchTerm| SearchTerm {
            field: term.field.clone(),
            pattern: form(&term.pattern).into_owned(),
        };
        let terms = terms.iter().map(normalize).collect();
        if !all.contains(&terms) {
            all.push(terms);
        }
    }
    all
}

fn query_users(
    cx: &mut Context<'_>,
    resolver: &ResolverRef,
    question: Question,
) -> Result<Availability<Vec<Arc<UserEntry>>>, Stop> {
    let answer = cx.ask(question)?;
    Ok(match answer.users()? {
        Availability::Available(users) => {
            Availability::Available(users.iter().map(with_normalized_login).collect())
        }
        Availability::Unavailable(_) => {
            Availability::Unavailable(outage::record(cx, &resolver.spec, answer.resolver_failure()))
        }
    })
}

fn lookup_from_answer(
    cx: &mut Context<'_>,
    spec: &ResolverSpec,
    answer: &Answer,
) -> Result<UserLookup, Stop> {
    Ok(match answer.user()? {
        Availability::Available(Some(entry)) => UserLookup::Entry(with_normalized_login(entry)),
        Availability::Available(None) => UserLookup::Absent,
        Availability::Unavailable(_) => {
            UserLookup::Unavailable(outage::record(cx, spec, answer.resolver_failure()))
        }
    })
}

/// Normalizes the login name to NFC, because policies and searches compare it with user input.
fn with_normalized_login(entry: &Arc<UserEntry>) -> Arc<UserEntry> {
    match to_nfc(&entry.login) {
        Cow::Borrowed(_) => entry.clone(),
        Cow::Owned(login) => Arc::new(UserEntry { login, ..UserEntry::clone(entry) }),
    }
}

pub(crate) fn resolver_ref(cx: &mut Context<'_>, spec: &ResolverSpec) -> Option<ResolverRef> {
    let mut resolver = cx.view.configuration().sources.get(spec).cloned()?;
    if !cx.may_use_cache() {
        resolver.max_age = resolver.max_age.map(|_| 0);
    }
    Some(resolver)
}

/// Returns true if an administrator has deleted the resolver, and its users with it.
pub(crate) fn is_deleted(cx: &mut Context<'_>, spec: &ResolverSpec) -> bool {
    !is_local_admin_resolver(spec) && !cx.view.configuration().sources.contains_key(spec)
}

/// Looks up a local administrator in the replicated state.
fn local_admin(cx: &mut Context<'_>, login: &str) -> UserLookup {
    let login = AdminLogin::from(login);
    match cx.view.get(&Key::Admin(login.clone())) {
        Some(_) => UserLookup::Entry(admin_entry(&login)),
        None => UserLookup::Absent,
    }
}

fn admin_entry(login: &AdminLogin) -> Arc<UserEntry> {
    let mut attributes = BTreeMap::new();
    for field in ["description", "email", "givenname", "mobile", "phone", "surname"] {
        attributes.insert(field.to_owned(), String::new());
    }
    attributes.insert("username".to_owned(), login.as_str().to_owned());
    attributes.insert("userid".to_owned(), login.as_str().to_owned());
    Arc::new(UserEntry::new(UserId::from(login.as_str()), login.as_str().to_owned(), attributes))
}

fn search_local_admins(cx: &mut Context<'_>, terms: &[SearchTerm]) -> Vec<Arc<UserEntry>> {
    let mut users = Vec::new();
    for key in cx.view.index(&IndexKey::Admins) {
        let Key::Admin(login) = key else { continue };
        let entry = admin_entry(&login);
        if terms.iter().all(|term| admin_matches(&entry, term)) {
            users.push(entry);
        }
    }
    users
}

fn admin_matches(entry: &UserEntry, term: &SearchTerm) -> bool {
    let matches = |value: &String| crate::text::wildcard::matches_ignore_case(&term.pattern, value);
    if term.field == "searchTerm" {
        return entry.attributes.values().any(matches);
    }
    entry.attributes.get(&term.field).is_none_or(matches)
}
