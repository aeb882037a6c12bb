//! `admin/show`: the token list.
//!
//! The state is scanned once and filtered before anything is copied, then paginated. Owners are looked up only for the
//! current page, unless the filter needs them. For a large page, only the serials are kept in memory, and the rows are
//! built while the response is streamed.

mod filter;
mod leaver_filter;
mod owner_names;
mod row;
mod sorting;
mod streaming;

use std::cell::LazyCell;
use std::ops::{ControlFlow, Deref, Range};

use super::state::{StateCounts, TokenState, TokenStates};
use crate::decide::directory::user::UserParams;
use crate::decide::prelude::*;
use crate::decide::rights::{GrantedRealms, granted_realms};
use crate::decision::facts::{LongList, SerialPage};
use crate::record::{OwnerHead, RawStr, TokenHead};
use crate::resolver::resolver_name::name_from_spec;
use crate::state::ReadUsage;
use crate::text::wildcard::matches_pattern;

pub use row::{InfoView, OWNER_UNAVAILABLE, RowUser, TokenRow};
pub use streaming::{LargePage, NextRows, ROWS_MAX, Rows, StreamTokens};

pub(crate) use filter::NO_USER_INFO;
use filter::{OwnerFilter, RealmFilter, TextFilter};
use leaver_filter::LeaverFilter;
use owner_names::{OwnerName, OwnerNames};
use sorting::SortBy;

/// Lists tokens. The fields are raw request parameters, and empty strings are treated as absent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShowTokens {
    /// The serial filter, which may contain `*` wildcards.
    pub serial: Option<String>,
    /// `user` with `realm` and `resConf`; the user may be a pattern or one of the special values.
    pub user: UserParams,
    /// `viewrealm`, which overrides `realm` as the realm filter.
    pub view_realm: Option<String>,
    pub filter: Option<String>,
    pub sort_by: Option<String>,
    /// Whether the `sortdir` parameter is `desc`.
    pub descending: bool,
    /// `page`: the 1-based page number. Invalid values default to 1.
    pub page: Option<String>,
    /// The `pagesize` parameter. It is ignored unless `page` is also set.
    pub page_size: Option<String>,
    /// `user_fields`: owner attributes to add to each row.
    pub user_fields: Vec<String>,
    /// Restricts the list to tokens whose owner has this user id.
    pub owner_id: Option<String>,
    /// Restricts the list to tokens whose owner is in this resolver.
    pub resolver_name: Option<String>,
    /// Restricts the list to tokens of this type.
    pub token_type: Option<TokenType>,
    /// Rejects a realm that the administrator cannot access, instead of ignoring it.
    pub strict: bool,
    /// Returns an empty page instead of an error if `page` is past the end.
    pub allow_page_past_end: bool,
    /// If set, tokens are counted by state, and only tokens in these states are listed. An empty list selects all
    /// states.
    pub states: Option<Vec<TokenState>>,
    /// Owners whose names match the text filter. Their tokens match as well.
    pub matching_owners: Vec<Owner>,
}

/// A page of tokens, with the pagination fields of `resultset`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenPage<R = Vec<TokenRow>> {
    pub rows: R,
    pub pages: u64,
    pub page_size: u64,
    /// Total number of tokens across all pages.
    pub tokens: u64,
    /// The 1-based number of this page.
    pub page: u64,
    /// Token counts by state, if requested.
    pub counts: StateCounts,
    /// Says why owners or tokens may be missing.
    pub warnings: Vec<String>,
}

/// A token's usage record, loaded lazily because most filters do not need it.
type LazyUsage<'a> = &'a dyn Deref<Target = UsageV1>;

/// A token that passed the filters. Its strings are borrowed from the state.
struct Candidate<'a> {
    serial: &'a str,
    created: u64,
    owner: Option<OwnerHead<'a>>,
    /// The numeric sort key.
    rank: u64,
    /// Breaks ties in `rank` when sorting by a string.
    text: Option<RawStr<'a>>,
}

impl Request for ShowTokens {
    type Reply = TokenPage;
    const NEEDS_READ_BARRIER: bool = true;

    fn needs_long_timeout(&self) -> bool {
        leaver_filter::needs_rosters(self.filter.as_deref())
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<TokenPage, Stop> {
        let page = self.find(cx, false)?;
        let rows = row::rows(cx, &page.serials, &self.user_fields, Some(&page), &OwnerNames::default())?;
        Ok(TokenPage::new(cx, &page, rows))
    }
}

impl<R> TokenPage<R> {
    fn new(cx: &Context<'_>, page: &SerialPage, rows: R) -> Self {
        Self {
            rows,
            pages: page.pages,
            page_size: page.size,
            tokens: page.tokens,
            page: page.number,
            counts: StateCounts(page.counts_by_state),
            warnings: cx.outage_warnings(),
        }
    }

    /// Converts the rows, keeping the pagination fields.
    pub fn map<T>(self, convert: impl FnOnce(R) -> T) -> TokenPage<T> {
        let Self { rows, pages, page_size, tokens, page, counts, warnings } = self;
        TokenPage { rows: convert(rows), pages, page_size, tokens, page, counts, warnings }
    }
}

impl ShowTokens {
    /// Finds the tokens on the page. If `use_permits` is set, large pages first wait for a concurrency permit.
    fn find(&self, cx: &mut Context<'_>, use_permits: bool) -> Result<Arc<SerialPage>, Stop> {
        let sort_by = SortBy::parse(self.sort_by.as_deref())?;
        let realm = self.view_realm.as_deref().filter(|text| !text.is_empty()).or_else(|| self.user.realm());
        let text = self.filter.as_deref().filter(|text| !text.is_empty());
        cx.note(&format!("realm: {}, filter: {}", realm.unwrap_or("*"), text.unwrap_or_default()));
        let (granted, configuration) = (granted_realms(cx, &[])?, cx.view.configuration());
        let realms = self.restrict_realms(realm, &configuration, &granted)?;
        let owners = OwnerFilter::parse(cx, &self.user, &granted)?;
        if let Some(page) = cached_page(cx) {
            cx.outages.clone_from(&page.outages);
            cx.audit.success = true;
            return Ok(page);
        }
        let (leavers, state) = (LeaverFilter::parse(cx, text)?, cx.view.untracked_state());
        let text = TextFilter::parse(text.filter(|_| leavers.is_none()), &configuration);
        let owner_hits: BTreeSet<OwnerHead<'_>> = self.matching_owners.iter().map(OwnerHead::from).collect();
        let passes = |serial: &str, token: &TokenHead<'_>| {
            realms.matches_token(token)
                && owners.may_match(token)
                && self.matches_owner(token)
                && self.token_type.is_none_or(|requested| requested == token.token_type)
                && (text.matches_token(serial, token)
                    || token.owner.is_some_and(|owner| owner_hits.contains(&owner)))
                && granted.covers_token_head(token)
                && leavers.is_none_or(|filter| filter.may_match(state, serial, token))
        };
        let orphans = match leavers {
            Some(filter @ (LeaverFilter::Orphaned | LeaverFilter::Suspended)) => {
                let owned =
                    self.candidates(cx, &owners, (sort_by, usize::MAX), &passes, &mut StateCounts::default());
                Some(leaver_filter::confirm(cx, filter, owned)?)
            }
            Some(LeaverFilter::Unused(_)) | None => None,
        };
        let passes = |serial: &str, token: &TokenHead<'_>| {
            orphans.as_ref().map_or_else(|| passes(serial, token), |orphans| orphans.contains(serial))
        };
        let needs_permit = use_permits && self.may_be_large(cx) && !cx.has_permit(LongList::Tokens);
        let limit = if needs_permit { ROWS_MAX } else { usize::MAX };
        let mut counts = StateCounts::default();
        let mut found = self.candidates(cx, &owners, (sort_by, limit), &passes, &mut counts);
        if found.len() > limit {
            return Err(Stop::Ask(Question::ListPermit { list: LongList::Tokens, page: None }));
        }
        owners.retain_matching(cx, &mut found)?;
        let page = self.page(cx, found.len())?;
        let range = range(&page, found.len());
        let order = (sort_by, self.descending);
        sorting::sort_page(&configuration, &mut found, order, range.clone());
        let serials = found.get(range).unwrap_or_default().iter().map(|token| token.serial.into()).collect();
        cx.audit.success = true;
        Ok(Arc::new(SerialPage { serials, counts_by_state: counts.0, outages: cx.outages.clone(), ..page }))
    }
}

/// Returns the page computed before the owner lookup, if any.
///
/// The decision is rerun after each resolver query. Without this cache, each run would scan all tokens again.
fn cached_page(cx: &Context<'_>) -> Option<Arc<SerialPage>> {
    cx.facts.answers.iter().find_map(|(question, _)| {
        let (Question::UsersById { page, .. } | Question::ListPermit { page, .. }) = question else {
            return None;
        };
        page.clone()
    })
}

/// Returns a token's row without looking up its owner, or `None` if the token does not exist.
pub(crate) fn row_without_owner(cx: &mut Context<'_>, serial: &Serial) -> Option<TokenRow> {
    let slot = cx.view.read(&Key::Token(serial.clone()))?;
    let token = row::PageToken::new(serial, slot)?;
    Some(row::row(cx, &token, OwnerName::Gone, &[]))
}

impl ShowTokens {
    /// Checks the realm filter against the administrator's permissions. If the filter matches no accessible realm, it
    /// is dropped (or, in strict mode, rejected).
    fn restrict_realms(
        &self,
        realm: Option<&str>,
        configuration: &Configuration,
        granted: &GrantedRealms,
    ) -> Result<RealmFilter, Refusal> {
        if granted.is_empty() {
            return Err(Refusal::NotAllowed(text!(error_no_permissions_in_admin)));
        }
        let existing_realm = realm.and_then(|name| configuration.find_realm(name));
        let realms = RealmFilter::parse(existing_realm.as_ref().map(RealmName::as_str).or(realm));
        let mut matching = configuration.realms.keys().filter(|realm| realms.matches_realm(realm)).peekable();
        // In strict mode, treat unknown realms as forbidden, so that the reply does not reveal which realms exist.
        let matches_no_realm = matching.peek().is_none() && !(self.strict && realms.has_realm_terms());
        if *granted == GrantedRealms::Everywhere || realms.is_unfiltered() || matches_no_realm {
            return Ok(realms);
        }
        match matching.any(|realm| granted.has_realm(realm)) {
            true => Ok(realms),
            false if self.strict => Err(Refusal::NotAllowed(text!(error_cannot_access_realm))),
            false => Ok(RealmFilter::unfiltered()),
        }
    }

    /// Applies the `owner_id` and `resolver_name` filters.
    fn matches_owner<'a>(&self, token: &TokenHead<'a>) -> bool {
        let owner = token.owner.as_ref();
        let is_match = |requested: &Option<String>, of: fn(&OwnerHead<'a>) -> &'a str| {
            requested.as_deref().is_none_or(|requested| owner.is_some_and(|owner| of(owner) == requested))
        };
        is_match(&self.owner_id, |owner| owner.user_id.as_str())
            && is_match(&self.resolver_name, |owner| name_from_spec(owner.resolver.as_str()))
    }

    /// Returns the tokens that match `serial`, the owner filter and the `passes` predicate, sorted by serial. Stops
    /// once `limit` is exceeded.
    fn candidates<'a>(
        &self,
        cx: &Context<'a>,
        owners: &OwnerFilter,
        (sort_by, limit): (SortBy, usize),
        passes: &dyn Fn(&str, &TokenHead<'_>) -> bool,
        counts: &mut StateCounts,
    ) -> Vec<Candidate<'a>> {
        let (state, now) = (cx.view.untracked_state(), cx.facts.now);
        let requested = self.serial.as_deref().filter(|serial| !serial.is_empty());
        let (mut found, states) = (Vec::new(), LazyCell::new(|| TokenStates::for_scan(state, now)));
        let mut consider = |serial: &'a str, created: u64, token: &TokenHead<'a>, read: ReadUsage<'_>| {
            let usage = LazyCell::new(read);
            let usage: LazyUsage<'_> = &usage;
            let token_state =
                LazyCell::new(|| states.of((serial, token), usage, states.has_departure(serial)));
            if requested.is_none_or(|pattern| matches_pattern(pattern, serial))
                && passes(serial, token)
                && self.states.as_ref().is_none_or(|listed| {
                    counts.add(*token_state);
                    listed.is_empty() || listed.contains(&token_state)
                })
            {
                let (rank, text) = sort_by.sort_key(token, usage, &token_state, now);
                found.push(Candidate { serial, created, owner: token.owner, rank, text });
            }
            if found.len() > limit { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };
        let listed: Option<BTreeSet<&str>> = match (owners.serials(), requested) {
            (Some(serials), _) => Some(serials.iter().map(Serial::as_str).collect()),
            (None, Some(serial)) if !serial.contains('*') => Some(BTreeSet::from([serial])),
            (None, _) => None,
        };
        if let Some(serials) = listed {
            for serial in serials {
                state.tokens(serial, &mut |next, created, token, usage| {
                    if next == serial {
                        let _ = consider(next, created, &token, usage);
                    }
                    ControlFlow::Break(())
                });
            }
            return found;
        }
        let prefix = requested.and_then(|pattern| pattern.split('*').next()).unwrap_or_default();
        state.tokens(prefix, &mut |serial, created, token, usage| {
            // Skip the comparison if the prefix is empty, because the comparison can account for most of the scan time.
            if !prefix.is_empty() && !serial.starts_with(prefix) {
                return ControlFlow::Break(());
            }
            consider(serial, created, &token, usage)
        });
        found
    }
}

/// Rows per page if `pagesize` was sent but is not a positive number.
const PAGE_SIZE_FALLBACK: u64 = 20;

/// Returns the page's index range within all matches.
fn range(page: &SerialPage, found: usize) -> Range<usize> {
    let first =
        usize::try_from(page.number.saturating_sub(1).saturating_mul(page.size)).unwrap_or(usize::MAX);
    let size = usize::try_from(page.size).unwrap_or(usize::MAX);
    let end = first.saturating_add(size).min(found);
    first.min(end)..end
}

fn parse_positive(text: &str) -> Option<u64> {
    text.trim().parse().ok().filter(|number| *number > 0)
}

impl ShowTokens {
    /// Returns the page size, or `None` if the request is not paginated.
    fn effective_page_size(&self, cx: &mut Context<'_>) -> Option<u64> {
        self.page.as_ref()?;
        Some(match self.page_size.as_deref().filter(|text| !text.is_empty()) {
            Some(size) => parse_positive(size).unwrap_or(PAGE_SIZE_FALLBACK),
            None => u64::from(cx.view.configuration().settings.page_size().max(1)),
        })
    }

    /// Returns true if the page can have more than [`ROWS_MAX`] rows.
    fn may_be_large(&self, cx: &mut Context<'_>) -> bool {
        self.effective_page_size(cx)
            .and_then(|size| usize::try_from(size).ok())
            .is_none_or(|size| size > ROWS_MAX)
    }

    /// Computes the pagination for `found` matches. Without `page`, all matches are returned on a single page.
    fn page(&self, cx: &mut Context<'_>, found: usize) -> Result<SerialPage, Refusal> {
        let tokens = u64::try_from(found).unwrap_or(u64::MAX);
        let (Some(number), Some(size)) = (self.page.as_deref(), self.effective_page_size(cx)) else {
            return Ok(SerialPage { number: 1, size: tokens, pages: 1, tokens, ..SerialPage::default() });
        };
        let number = parse_positive(number).unwrap_or(1);
        let pages = tokens.div_ceil(size);
        if number > pages.max(1) && !self.allow_page_past_end {
            let problem = text!(error_page_number_out_range, number, pages);
            return Err(Refusal::invalid("page", problem));
        }
        Ok(SerialPage { number, size, pages, tokens, ..SerialPage::default() })
    }
}

#[cfg(test)]
mod tests;
