//! Streams large pages of the token list.
//!
//! Half a million rows would take gigabytes, so a large page is kept as a list of serials. Its rows are built in
//! batches from the same version of the state.

use std::ops::ControlFlow;

use super::owner_names::{ID_LOOKUPS_MAX, OwnerIds, OwnerNames};
use super::row::{TokenRow, rows};
use super::{ShowTokens, TokenPage};
use crate::decide::prelude::*;
use crate::decision::facts::SerialPage;

/// Pages with more rows than this are streamed.
pub const ROWS_MAX: usize = 1000;
/// Rows per batch. A batch is small enough that its owners can be looked up by ID.
const BATCH_ROWS: usize = 500;

/// Like `ShowTokens`, for callers that can stream a large page. A request for a large page must first acquire a
/// concurrency permit.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StreamTokens(pub ShowTokens);

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Rows {
    All(Vec<TokenRow>),
    /// The page exceeds [`ROWS_MAX`], so its rows must be fetched with [`NextRows`].
    Deferred(Arc<LargePage>),
}

/// A large page whose rows have not been built yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LargePage {
    page: Arc<SerialPage>,
    user_fields: Vec<String>,
    /// Owner names that have already been looked up.
    names: OwnerNames,
}

impl Request for StreamTokens {
    type Reply = TokenPage<Rows>;
    const NEEDS_READ_BARRIER: bool = true;

    fn needs_long_timeout(&self) -> bool {
        self.0.needs_long_timeout()
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let Self(show) = self;
        let page = show.find(cx, true)?;
        let found = if page.serials.len() > ROWS_MAX {
            let names = look_up_owner_names(cx, &page, &show.user_fields)?;
            let user_fields = show.user_fields.clone();
            Rows::Deferred(Arc::new(LargePage { page: Arc::clone(&page), user_fields, names }))
        } else {
            Rows::All(rows(cx, &page.serials, &show.user_fields, Some(&page), &OwnerNames::default())?)
        };
        Ok(TokenPage::new(cx, &page, found))
    }
}

/// Looks up the names of all token owners on the page before streaming starts.
///
/// Looking them up batch by batch could send half a million queries to an LDAP or SQL server. Passwd resolvers with
/// many owners are skipped here: their data is in memory, so per-batch lookups are cheap.
fn look_up_owner_names(
    cx: &mut Context<'_>,
    page: &Arc<SerialPage>,
    fields: &[String],
) -> Result<OwnerNames, Stop> {
    let state = cx.view.untracked_state();
    let mut owners = OwnerIds::default();
    for serial in &page.serials {
        state.tokens(serial.as_str(), &mut |found, _, token, _| {
            if let Some(owner) = token.owner.filter(|_| found == serial.as_str()) {
                owners.add(owner.resolver.as_str(), owner.user_id.as_str());
            }
            ControlFlow::Break(())
        });
    }
    let configuration = cx.view.configuration();
    owners.0.retain(|spec, ids| {
        let kind = configuration.sources.get(spec).map(|source| source.definition.kind);
        ids.len() <= ID_LOOKUPS_MAX || kind != Some(ResolverKind::Passwd)
    });
    OwnerNames::look_up(cx, &owners, fields, Some(page))
}

/// Builds the next batch of rows. Must run on the same version of the state that produced the page.
#[derive(Clone, Debug)]
pub struct NextRows {
    pub page: Arc<LargePage>,
    pub from: usize,
}

impl Request for NextRows {
    /// The next offset, unless this is the last batch, and the rows.
    type Reply = (Option<usize>, Vec<TokenRow>);
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let LargePage { page, user_fields, names } = &*self.page;
        let until = self.from.saturating_add(BATCH_ROWS).min(page.serials.len());
        let serials = page.serials.get(self.from..until).unwrap_or_default();
        Ok(((until < page.serials.len()).then_some(until), rows(cx, serials, user_fields, None, names)?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::add_token;
    use crate::decide::test_state::TestState;
    use crate::decision::facts::Question;

    /// Creates a state with a few token owners in `guests`, and with more owners in `staff` than can be looked up by
    /// ID.
    fn state() -> TestState {
        let mut state = TestState::with_users();
        for number in 0..ID_LOOKUPS_MAX + 200 {
            let (resolver, realm) = if number % 10 == 0 { ("guests", "lab") } else { ("staff", "corp") };
            let id = format!("id{number}");
            state.add_user(resolver, &format!("user{number}"), &id);
            add_token(&mut state, &format!("S{number:04}"), Some((resolver, &id)), &[realm]);
        }
        add_token(&mut state, "GONE", Some(("staff", "gone")), &["corp"]);
        add_token(&mut state, "NOBODY", None, &[]);
        state
    }

    #[test]
    fn streamed_rows_match_the_full_list() {
        let mut state = state();
        let show = ShowTokens {
            sort_by: Some("Userid".to_owned()),
            descending: true,
            user_fields: vec!["userid".to_owned(), "shoesize".to_owned()],
            ..ShowTokens::default()
        };
        let full_list = state.run(&show).unwrap();
        state.questions.clear();
        let long = state.run(&StreamTokens(show)).unwrap();
        assert_eq!(
            (long.tokens, long.page_size, long.pages),
            (full_list.tokens, full_list.page_size, full_list.pages)
        );
        let Rows::Deferred(page) = long.rows else { panic!("expected deferred rows") };
        assert_eq!(state.questions.len(), 1, "owners in a large file are looked up later");
        let (mut offset, mut rows) = (Some(0), Vec::new());
        while let Some(from) = offset {
            let (until, next) = state.run(&NextRows { page: Arc::clone(&page), from }).unwrap();
            assert!((1..=BATCH_ROWS).contains(&next.len()));
            offset = until;
            rows.extend(next);
        }
        assert_eq!(rows, full_list.rows);
        assert!(state.questions.iter().all(|question| matches!(question, Question::UsersById { .. })));
    }

    #[test]
    fn only_large_pages_wait_for_a_permit() {
        let mut state = state();
        let some = |text: &str| Some(text.to_owned());
        for (show, waits) in [
            (ShowTokens::default(), true),
            (ShowTokens { page: some("1"), page_size: some("2000"), ..ShowTokens::default() }, true),
            (ShowTokens { page: some("1"), ..ShowTokens::default() }, false),
            (ShowTokens { page: some("1"), page_size: some("1000"), ..ShowTokens::default() }, false),
            (ShowTokens { filter: some("S01"), ..ShowTokens::default() }, false),
            (ShowTokens { serial: some("S0001"), ..ShowTokens::default() }, false),
        ] {
            state.permits.clear();
            let page = state.run(&StreamTokens(show.clone())).unwrap();
            assert_eq!(state.permits.contains(&crate::decision::facts::LongList::Tokens), waits, "{show:?}");
            assert_eq!(matches!(page.rows, Rows::Deferred(_)), waits, "{show:?}");
        }
    }
}
