//! `admin/show`: the token list.
//!
//! The state is scanned once and filtered before anything is copied; then the page is cut out. Owners are looked up only for
//! the rows of the page, unless the filter is about owners. A long page is kept as serials, and its rows are made while they
//! are sent.

mod filter;
mod group;
mod long;
mod names;
mod order;
mod page;
mod row;

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::ops::{ControlFlow, Deref};
use std::sync::Arc;

use crate::configuration::Configuration;
use crate::context::{Context, Request};
use crate::decide::directory::user::UserParams;
use crate::decide::rights::{Granted, granted};
use crate::decision::{Refusal, Stop};
use crate::facts::{FoundPage, LongList, Question};
use crate::pattern::matches_pattern;
use crate::record::{HeldText, Key, OwnerHead, TokenHead, UsageV1};
use crate::resolver_name::name_in;
use crate::state::ReadUsage;
use crate::time::UnixMillis;
use crate::user::{Owner, Serial};

pub use group::{Group, Groups};
pub use long::{Listing, LongPage, NextRows, ROWS_MAX, Rows};
pub use row::{InfoView, RowUser, TokenRow};

pub(crate) use filter::NO_USER_INFO;
use filter::{Owners, Realms, Text};
use names::Names;
use order::SortBy;

/// Lists tokens. Texts are taken as sent; empty ones count as absent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Show {
    /// `serial`, possibly with `*`.
    pub serial: Option<String>,
    /// `user` with `realm` and `resConf`; the user may be a pattern or one of the special values.
    pub user: UserParams,
    /// `viewrealm`; wins over `realm` as the realm filter.
    pub view_realm: Option<String>,
    /// `filter`.
    pub filter: Option<String>,
    /// `sortby`.
    pub sort_by: Option<String>,
    /// `sortdir` is `desc`.
    pub descending: bool,
    /// `page`, counted from 1; anything but a positive number counts as 1.
    pub page: Option<String>,
    /// `pagesize`; ignored without `page`.
    pub page_size: Option<String>,
    /// `user_fields`: owner attributes to add to each row.
    pub user_fields: Vec<String>,
    /// Only tokens of owners with exactly this id.
    pub owner_id: Option<String>,
    /// Only tokens of owners in the resolver of this name.
    pub resolver_name: Option<String>,
    /// Refuses a realm that the administrator may not see, instead of ignoring it.
    pub strict: bool,
    /// A page after the last one is empty instead of refused.
    pub any_page: bool,
    /// Only tokens in these states, or in all if there are none; and the numbers of all states.
    pub groups: Option<Vec<Group>>,
    /// Owners whose tokens fit the text filter too: those whose names do.
    pub named: Vec<Owner>,
}

/// A page of tokens with the numbers of `resultset`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenPage<R = Vec<TokenRow>> {
    /// The rows.
    pub rows: R,
    /// Number of pages.
    pub pages: u64,
    /// Rows per page.
    pub page_size: u64,
    /// Number of tokens on all pages.
    pub tokens: u64,
    /// This page, counted from 1.
    pub page: u64,
    /// The numbers of tokens in each state, if asked for.
    pub groups: Groups,
}

/// What logins have left behind. It is read when something depends on it: most filters need nothing of it.
type LazyUsage<'a> = &'a dyn Deref<Target = UsageV1>;

/// A token that passed the filters; its texts are borrowed from the state.
struct Candidate<'a> {
    serial: &'a str,
    created: u64,
    owner: Option<OwnerHead<'a>>,
    /// Its place in the order, as far as a number can tell.
    rank: u64,
    /// Settles the order of equal numbers if tokens are sorted by a text.
    text: Option<HeldText<'a>>,
}

impl Request for Show {
    type Reply = TokenPage;
    const LISTS: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<TokenPage, Stop> {
        let page = self.find(cx, false)?;
        let rows = row::rows(cx, &page.serials, &self.user_fields, Some(&page), &Names::default())?;
        Ok(TokenPage::of(&page, rows))
    }
}

impl<R> TokenPage<R> {
    const fn of(page: &FoundPage, rows: R) -> Self {
        Self {
            rows,
            pages: page.pages,
            page_size: page.size,
            tokens: page.tokens,
            page: page.number,
            groups: Groups(page.groups),
        }
    }

    /// The same page with its rows in another form.
    pub fn map<T>(self, form: impl FnOnce(R) -> T) -> TokenPage<T> {
        let Self { rows, pages, page_size, tokens, page, groups } = self;
        TokenPage { rows: form(rows), pages, page_size, tokens, page, groups }
    }
}

impl Show {
    /// Finds the tokens of the page. A page that may be long waits for its turn, if the caller can handle that.
    fn find(&self, cx: &mut Context<'_>, takes_turns: bool) -> Result<Arc<FoundPage>, Stop> {
        let sort_by = SortBy::parse(self.sort_by.as_deref())?;
        let realm = self.view_realm.as_deref().filter(|text| !text.is_empty()).or_else(|| self.user.realm());
        let text = self.filter.as_deref().filter(|text| !text.is_empty());
        cx.note(&format!("realm: {}, filter: {}", realm.unwrap_or("*"), text.unwrap_or_default()));
        let granted = granted(cx, &[])?;
        if granted.is_nothing() {
            return Err(Refusal::NotAllowed("you do not have any right in scope admin".to_owned()).into());
        }
        let configuration = cx.view.configuration();
        let realms = self.visible(Realms::parse(realm), &configuration, &granted)?;
        let owners = Owners::parse(cx, &self.user)?;
        let page = match known(cx) {
            Some(page) => page,
            None => {
                let text = Text::parse(text, &configuration);
                let named: BTreeSet<OwnerHead<'_>> = self.named.iter().map(OwnerHead::from).collect();
                let passes = |serial: &str, token: &TokenHead<'_>| {
                    realms.passes(token)
                        && owners.may_pass(token)
                        && self.is_owned_as_wanted(token)
                        && (text.passes(serial, token)
                            || token.owner.is_some_and(|owner| named.contains(&owner)))
                        && granted.has_listed(token)
                };
                let waits = takes_turns && self.may_be_long(cx) && !cx.has_turn(LongList::Tokens);
                let limit = if waits { ROWS_MAX } else { usize::MAX };
                let mut groups = Groups::default();
                let mut found = self.candidates(cx, &owners, (sort_by, limit), &passes, &mut groups);
                if found.len() > limit {
                    return Err(Stop::Ask(Question::Turn { list: LongList::Tokens, page: None }));
                }
                owners.narrow(cx, &mut found)?;
                let page = self.page(cx, found.len())?;
                let range = page.range(found.len());
                let order = (sort_by, self.descending);
                order::cut(&configuration, &mut found, order, range.clone());
                Arc::new(page.with(found.get(range).unwrap_or_default(), groups))
            }
        };
        cx.audit.success = true;
        Ok(page)
    }
}

/// The page that was found before its owners were asked for.
///
/// A decision starts again with every answer; scanning a hundred thousand tokens again, only to add names to fifty of them,
/// would double the cost of a page.
fn known(cx: &Context<'_>) -> Option<Arc<FoundPage>> {
    cx.facts.answers.iter().find_map(|(question, _)| {
        let (Question::UsersById { page, .. } | Question::Turn { page, .. }) = question else { return None };
        page.clone()
    })
}

/// A token as administrators see it, without its owner's name; `None` if there is no such token.
pub(crate) fn bare_row(cx: &mut Context<'_>, serial: &Serial) -> Option<TokenRow> {
    let slot = cx.view.read(&Key::Token(serial.clone()))?;
    let shown = row::Shown::new(serial, slot)?;
    Some(row::row(cx, &shown, None, &[]))
}

impl Show {
    /// The realm filter, limited to realms the administrator may see. If they may see none of them, they get all they may see,
    /// or a refusal.
    fn visible(
        &self,
        realms: Realms,
        configuration: &Configuration,
        granted: &Granted,
    ) -> Result<Realms, Refusal> {
        let mut named = configuration.realms.keys().filter(|realm| realms.names(realm)).peekable();
        // A realm that does not exist is out of reach as well, or the answer would tell which ones do.
        let asks_in_vain = named.peek().is_none() && !(self.strict && realms.names_any());
        if *granted == Granted::Everywhere || realms.is_everything() || asks_in_vain {
            return Ok(realms);
        }
        match named.any(|realm| granted.has_realm(realm)) {
            true => Ok(realms),
            false if self.strict => {
                Err(Refusal::NotAllowed("you do not have any right in this realm".to_owned()))
            }
            false => Ok(Realms::everything()),
        }
    }

    /// `owner_id` and `resolver_name`.
    fn is_owned_as_wanted<'a>(&self, token: &TokenHead<'a>) -> bool {
        let owner = token.owner.as_ref();
        let fits = |wanted: &Option<String>, of: fn(&OwnerHead<'a>) -> &'a str| {
            wanted.as_deref().is_none_or(|wanted| owner.is_some_and(|owner| of(owner) == wanted))
        };
        fits(&self.owner_id, |owner| owner.user_id.as_str())
            && fits(&self.resolver_name, |owner| name_in(owner.resolver.as_str()))
    }

    /// Counts the state of a token, and says whether it is one of those to be shown.
    fn has_wanted_group(
        &self,
        token: &TokenHead<'_>,
        usage: LazyUsage<'_>,
        now: UnixMillis,
        groups: &mut Groups,
    ) -> bool {
        let Some(wanted) = &self.groups else { return true };
        let group = Group::of(token, usage, now);
        groups.add(group);
        wanted.is_empty() || wanted.contains(&group)
    }

    /// The tokens that fit `serial`, the owner if one is named, and `passes`; ordered by serial. Stops at the first one beyond
    /// the limit.
    fn candidates<'a>(
        &self,
        cx: &Context<'a>,
        owners: &Owners,
        (sort_by, limit): (SortBy, usize),
        passes: &dyn Fn(&str, &TokenHead<'_>) -> bool,
        groups: &mut Groups,
    ) -> Vec<Candidate<'a>> {
        let (state, now) = (cx.view.unrecorded(), cx.facts.now);
        let wanted = self.serial.as_deref().filter(|serial| !serial.is_empty());
        let mut found = Vec::new();
        let mut consider = |serial: &'a str, created: u64, token: &TokenHead<'a>, read: ReadUsage<'_>| {
            let usage = LazyCell::new(read);
            let usage: LazyUsage<'_> = &usage;
            if wanted.is_none_or(|pattern| matches_pattern(pattern, serial))
                && passes(serial, token)
                && self.has_wanted_group(token, usage, now, groups)
            {
                let (rank, text) = sort_by.place(token, usage, now);
                found.push(Candidate { serial, created, owner: token.owner, rank, text });
            }
            if found.len() > limit { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };
        let listed: Option<BTreeSet<&str>> = match (owners.serials(), wanted) {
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
        let prefix = wanted.and_then(|pattern| pattern.split('*').next()).unwrap_or_default();
        state.tokens(prefix, &mut |serial, created, token, usage| {
            // Comparing with an empty text can take longer than everything else.
            if !prefix.is_empty() && !serial.starts_with(prefix) {
                return ControlFlow::Break(());
            }
            consider(serial, created, &token, usage)
        });
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::sample::{add_policy, add_token, root};
    use crate::record::{AutoResync, InfoValue};
    use crate::test_state::TestState;
    use crate::user::UserId;

    /// A1 and A2 belong to alice, B1 to bob, C1 to carol, E1 to a deleted user, N1 and N2 to nobody.
    fn state() -> TestState {
        let mut state = TestState::with_users();
        let mut add = |serial: &str, owner: Option<(&str, &str)>, realms: &[&str], description: &str| {
            add_token(&mut state, serial, owner, realms);
            state.change_token(serial, |token| token.description = description.into());
        };
        add("N1", None, &[], "Spare");
        add("A1", Some(("staff", "u1")), &["corp"], "phone");
        add("A2", Some(("staff", "u1")), &["corp", "lab"], "KEY");
        add("B1", Some(("staff", "u2")), &["corp"], "key ring");
        add("C1", Some(("guests", "u3")), &["lab"], "");
        add("E1", Some(("staff", "gone")), &["corp"], "old");
        add("N2", None, &["lab"], "spare 2");
        state.change_token("B1", |token| token.active = false);
        state
    }

    fn serials(page: &TokenPage) -> Vec<&str> {
        page.rows.iter().map(|row| row.serial.as_str()).collect()
    }

    #[track_caller]
    fn check(request: &Show, expected: &[&str]) {
        let mut state = state();
        let request = Show { sort_by: Some("TokenSerialnumber".into()), ..request.clone() };
        let page = state.run(&request).unwrap();
        assert_eq!(serials(&page), expected, "{request:?}");
        assert_eq!((page.pages, page.page), (1, 1));
        assert_eq!((page.page_size, page.tokens), (expected.len() as u64, expected.len() as u64));
    }

    const ALL: [&str; 7] = ["A1", "A2", "B1", "C1", "E1", "N1", "N2"];

    #[test]
    fn tokens_are_filtered_by_serial() {
        let table: [(&str, &[&str]); 6] = [
            ("", &ALL),
            ("A1", &["A1"]),
            ("a1", &[]),
            ("A*", &["A1", "A2"]),
            ("*1", &["A1", "B1", "C1", "E1", "N1"]),
            ("X", &[]),
        ];
        for (serial, expected) in table {
            check(&Show { serial: Some(serial.into()), ..Show::default() }, expected);
        }
    }

    #[test]
    fn tokens_are_filtered_by_owner() {
        let table: [(&str, &str, &[&str]); 19] = [
            ("alice", "", &["A1", "A2"]),
            ("alice", "corp", &["A1", "A2"]),
            ("alice", "lab", &[]),
            ("carol@lab", "", &["C1"]),
            ("carol", "lab", &["C1"]),
            ("carol", "*", &["C1"]),
            ("carol@lab", "*", &["C1"]),
            ("nobody@lab", "*", &[]),
            ("nobody", "", &[]),
            ("*", "", &["A1", "A2", "B1", "C1", "E1"]),
            ("A*", "", &["A1", "A2"]),
            ("*o*", "", &["B1", "C1", "E1"]),
            ("*o*", "lab", &["C1"]),
            ("/:no user info:/", "", &["E1"]),
            ("/:no user*", "", &["E1"]),
            ("/:no user:/", "", &["N1", "N2"]),
            ("/:none:/", "", &["N1", "N2"]),
            ("''", "", &["N1", "N2"]),
            ("\"\"", "", &["N1", "N2"]),
        ];
        for (user, realm, expected) in table {
            let user = UserParams { user: user.into(), realm: Some(realm.into()), res_conf: None };
            check(&Show { user, ..Show::default() }, expected);
        }
    }

    /// A login that several users have belongs to nobody in a list of all realms; in one realm that is an error.
    #[test]
    fn an_ambiguous_login_is_left_out_of_all_realms() {
        let (one, two) = ("m\u{fc}ller", "mu\u{308}ller");
        let mut state = state();
        state.add_realm("corp", &["staff", "guests"]);
        state.add_user("guests", "bob", "u9");
        state.add_user("staff", one, "u10");
        state.add_user("staff", two, "u11");
        state.delete(Key::Realm("lab".into()));
        let mut show = |user: &str, realm: &str| {
            let user = UserParams { user: user.into(), realm: Some(realm.into()), res_conf: None };
            state.run(&Show { user, ..Show::default() })
        };
        for login in ["bob", one, two] {
            assert_eq!(show(login, "*").map(|page| page.tokens), Ok(0), "{login}");
            assert!(matches!(show(login, "corp"), Err(Refusal::AmbiguousUser(_))), "{login}");
        }
        assert_eq!(show("alice", "*").map(|page| page.tokens), Ok(2));
    }

    #[test]
    fn tokens_are_filtered_by_realm() {
        let table: [(&str, &str, &[&str]); 11] = [
            ("", "corp", &["A1", "A2", "B1", "E1"]),
            ("LAB", "corp", &["A2", "C1", "N2"]),
            ("lab", "", &["A2", "C1", "N2"]),
            ("l*", "", &["A2", "C1", "N2"]),
            ("?orp", "", &["A1", "A2", "B1", "E1"]),
            ("*", "", &ALL),
            ("corp, lab", "", &["A1", "A2", "B1", "C1", "E1", "N2"]),
            ("/:no realm:/", "", &["N1"]),
            ("''", "", &["N1"]),
            ("lab,/:no realm:/", "", &["A2", "C1", "N1", "N2"]),
            ("nowhere", "", &[]),
        ];
        for (view_realm, realm, expected) in table {
            let user = UserParams { realm: Some(realm.into()), ..UserParams::default() };
            check(&Show { user, view_realm: Some(view_realm.into()), ..Show::default() }, expected);
        }
    }

    #[test]
    fn tokens_are_filtered_by_text_and_state() {
        let active = ["A1", "A2", "C1", "E1", "N1", "N2"];
        let table: [(&str, &[&str]); 15] = [
            ("key", &["A2", "B1"]),
            ("SPARE", &["N1", "N2"]),
            ("n2", &["N2"]),
            ("IdResolver.guests", &["C1"]),
            ("u1", &["A1", "A2"]),
            ("hmac", &ALL),
            ("nothing", &[]),
            ("/:active:/", &active),
            ("/:enabled:/", &active),
            ("/:token is active:/", &active),
            ("/:token is enabled:/", &active),
            ("/:inactive:/", &["B1"]),
            ("/:disabled:/", &["B1"]),
            ("/:token is inactive:/", &["B1"]),
            ("/:token is disabled:/", &["B1"]),
        ];
        for (filter, expected) in table {
            check(&Show { filter: Some(filter.into()), ..Show::default() }, expected);
        }
    }

    #[test]
    fn tokens_are_sorted_by_linotps_columns() {
        let mut state = state();
        for (serial, count) in [("A1", 5), ("A2", 9), ("B1", 7)] {
            state.change_usage(serial, |usage| {
                usage.next_counter = count;
                usage.fail_count = 10 - u32::try_from(count).unwrap();
                usage.last_match_at = Some(UnixMillis(count));
                usage.last_success_at = Some(UnixMillis(10 - count));
            });
            state.change_token(serial, |token| token.created_at = UnixMillis(count));
        }
        let table: [(&str, &[&str]); 13] = [
            ("TokenDesc", &["C1", "A2", "N1", "B1", "E1", "A1", "N2"]),
            ("TokenId", &["N1", "A1", "A2", "B1", "C1", "E1", "N2"]),
            ("TokenType", &["N1", "A1", "A2", "B1", "C1", "E1", "N2"]),
            ("TokenSerialnumber", &ALL),
            ("IdResolver", &["N1", "A1", "A2", "B1", "C1", "E1", "N2"]),
            ("IdResClass", &["N1", "N2", "C1", "A1", "A2", "B1", "E1"]),
            ("Userid", &["N1", "N2", "E1", "A1", "A2", "B1", "C1"]),
            ("FailCount", &["N1", "C1", "E1", "N2", "A2", "B1", "A1"]),
            ("Count", &["N1", "C1", "E1", "N2", "A1", "B1", "A2"]),
            ("Isactive", &["B1", "N1", "A1", "A2", "C1", "E1", "N2"]),
            ("CreationDate", &["A1", "B1", "A2", "N1", "C1", "E1", "N2"]),
            ("LastAuthMatch", &["N1", "C1", "E1", "N2", "A1", "B1", "A2"]),
            ("LastAuthSuccess", &["N1", "C1", "E1", "N2", "A2", "B1", "A1"]),
        ];
        for (column, expected) in table {
            let request = Show { sort_by: Some(column.into()), ..Show::default() };
            assert_eq!(serials(&state.run(&request).unwrap()), expected, "{column}");
            let reversed: Vec<&str> = expected.iter().rev().copied().collect();
            let request = Show { descending: true, ..request };
            assert_eq!(serials(&state.run(&request).unwrap()), reversed, "{column} desc");
        }
        let by_default = state.run(&Show::default()).unwrap();
        assert_eq!(serials(&by_default), table[0].1);
        let unknown = Show { sort_by: Some("Seed".into()), ..Show::default() };
        assert!(matches!(state.run(&unknown), Err(Refusal::InvalidParameter { .. })));
    }

    #[test]
    fn pages_are_cut_and_counted() {
        let table = [
            ("1", "3", Some((3, 3, 1, 3))),
            ("3", "3", Some((3, 3, 3, 1))),
            ("4", "3", None),
            ("0", "3", Some((3, 3, 1, 3))),
            ("-1", "3", Some((3, 3, 1, 3))),
            ("x", "3", Some((3, 3, 1, 3))),
            ("1", "", Some((1, 50, 1, 7))),
            ("1", "x", Some((1, 20, 1, 7))),
            ("1", "0", Some((1, 20, 1, 7))),
            ("2", "", None),
            ("99999999999999999999", "3", Some((3, 3, 1, 3))),
        ];
        for (page, size, expected) in table {
            let request = Show { page: Some(page.into()), page_size: Some(size.into()), ..Show::default() };
            let reply = state().run(&request);
            let shown = reply.as_ref().map(|page| (page.pages, page.page_size, page.page, page.rows.len()));
            assert_eq!(shown.ok(), expected, "page {page} size {size}");
        }
        let mut state = state();
        state.set("pagesize", "2");
        let request = Show { page: Some("2".into()), ..Show::default() };
        let page = state.run(&request).unwrap();
        assert_eq!((page.pages, page.page_size, page.tokens, page.page), (4, 2, 7, 2));
        let unpaged = Show { page_size: Some("1".into()), ..Show::default() };
        assert_eq!(state.run(&unpaged).unwrap().rows.len(), 7);
        let mut empty = TestState::new();
        let page = empty.run(&Show { page: Some("1".into()), ..Show::default() }).unwrap();
        assert_eq!((page.pages, page.tokens, page.page, page.rows.len()), (0, 0, 1, 0));
        assert!(empty.run(&request).is_err());
        let page = empty.run(&Show::default()).unwrap();
        assert_eq!((page.pages, page.page_size, page.page), (1, 0, 1));
    }

    #[test]
    fn rows_name_the_owner() {
        let mut state = state();
        let fields = vec!["userid".to_owned(), "shoesize".to_owned()];
        let mut one = |serial: &str| {
            let request =
                Show { serial: Some(serial.into()), user_fields: fields.clone(), ..Show::default() };
            state.run(&request).unwrap().rows.remove(0)
        };
        let known = one("A1");
        assert_eq!((known.user.username.as_str(), known.user.user_id.as_str()), ("alice", "u1"));
        assert_eq!(known.user.fields, [("userid".into(), "u1".into()), ("shoesize".into(), String::new())]);
        assert_eq!((known.token_type, known.id), ("HMAC", one("N1").id + 1));
        let gone = one("E1");
        assert_eq!(gone.user.username, "/:no user info:/");
        assert_eq!((gone.user.user_id.as_str(), gone.user.description.as_str()), ("/:no user info:/", ""));
        let unassigned = one("N1");
        assert_eq!((unassigned.owner, unassigned.user.username.as_str()), (None, ""));
    }

    /// A realm the administrator may not see does not narrow the list.
    #[test]
    fn a_realm_out_of_sight_is_passed_over_or_refused() {
        let mut state = state();
        state.caller.administrator = Some(root());
        add_policy(&mut state, "p", "admin", "enable", "lab");
        let mut shown = |view_realm: &str, strict: bool| {
            let view_realm = Some(view_realm.to_owned());
            let sort_by = Some("TokenSerialnumber".to_owned());
            let page = state.run(&Show { view_realm, sort_by, strict, ..Show::default() })?;
            Ok(serials(&page).join(" "))
        };
        for (realm, strict, expected) in [
            ("lab", false, Some("A2 C1 N2")),
            ("corp", false, Some("A2 C1 N2")),
            ("corp,lab", true, Some("A2 C1 N2")),
            ("nowhere", false, Some("")),
            ("corp", true, None),
            ("nowhere", true, None),
            ("no*", true, None),
            ("''", true, Some("")),
        ] {
            let found: Result<String, Refusal> = shown(realm, strict);
            assert_eq!(found.ok().as_deref(), expected, "{realm} {strict}");
        }
    }

    #[test]
    fn owners_are_chosen_by_id_and_resolver() {
        for (owner_id, resolver_name, expected) in [
            (Some("u1"), None, vec!["A1", "A2"]),
            (None, Some("guests"), vec!["C1"]),
            (Some("u1"), Some("guests"), vec![]),
        ] {
            let (owner_id, resolver_name) = (owner_id.map(str::to_owned), resolver_name.map(str::to_owned));
            check(&Show { owner_id, resolver_name, ..Show::default() }, &expected);
        }
    }

    #[test]
    fn owners_are_asked_for_the_rows_of_the_page_only() {
        let mut state = state();
        let request = Show {
            sort_by: Some("TokenSerialnumber".into()),
            page: Some("1".into()),
            page_size: Some("2".into()),
            ..Show::default()
        };
        state.run(&request).unwrap();
        assert_eq!(state.asked.len(), 1);
        let Some(Question::UsersById { user_ids, .. }) = state.asked.first() else {
            panic!("{:?}", state.asked)
        };
        assert_eq!(*user_ids, [UserId::from("u1")]);
    }

    #[test]
    fn many_owners_cost_one_question_per_resolver() {
        let mut state = TestState::with_users();
        for number in 0..200 {
            let id = format!("id{number}");
            state.add_user("staff", &format!("user{number}"), &id);
            add_token(&mut state, &format!("S{number:03}"), Some(("staff", &id)), &["corp"]);
        }
        let page = state.run(&Show::default()).unwrap();
        assert_eq!(page.rows.len(), 200);
        assert_eq!(page.rows[150].user.username, "user150");
        assert_eq!(state.asked.len(), 1);
    }

    /// The text is what Python's `json.dumps(info, indent=0)` prints.
    #[test]
    fn token_information_joins_definition_and_usage() {
        let mut state = state();
        assert_eq!(state.run(&Show::default()).unwrap().rows[0].info.text(), "");
        state.change_token("A1", |token| {
            for (key, value) in [
                ("hashlib", InfoValue::Text("sha256".into())),
                ("note", InfoValue::Text("a\"b\\ä😀\n".into())),
                ("scope", InfoValue::Json("{\"path\": [\"validate\"]}".into())),
                ("validity_period_end", InfoValue::Text("31/12/26 23:59".into())),
            ] {
                token.info.insert(key.into(), value);
            }
        });
        state.change_usage("A1", |usage| {
            usage.count_auth = Some(2);
            usage.time_shift = -30;
            usage.auto_resync = Some(AutoResync { counter: 9, due_at: Some(100) });
        });
        let request = Show { serial: Some("A1".into()), ..Show::default() };
        let row = state.run(&request).unwrap().rows.remove(0);
        let expected = "{\n\"count_auth\": 2,\n\"dueDate\": 100,\n\"hashlib\": \"sha256\",\n\
                        \"note\": \"a\\\"b\\\\\\u00e4\\ud83d\\ude00\\n\",\n\"otp1c\": 9,\n\
                        \"scope\": {\"path\": [\"validate\"]},\n\"timeShift\": -30,\n\
                        \"validity_period_end\": \"31/12/26 23:59\"\n}";
        assert_eq!(row.info.text(), expected);
        let object = row.info.object();
        assert_eq!(object["validity_period_end"], "2026-12-31T23:59:00");
        assert_eq!(object["scope"]["path"][0], "validate");
        assert_eq!(object["count_auth"], 2);
    }

    #[test]
    fn totp_tokens_always_show_their_time_shift() {
        let mut state = state();
        state.change_token("N1", |token| token.token_type = crate::record::TokenType::Totp);
        let request = Show { serial: Some("N1".into()), ..Show::default() };
        let row = state.run(&request).unwrap().rows.remove(0);
        assert_eq!((row.token_type, row.info.text().as_str()), ("TOTP", "{\n\"timeShift\": 0\n}"));
    }

    #[test]
    fn the_audit_row_says_what_was_listed() {
        let mut state = state();
        let request = Show { view_realm: Some("lab".into()), filter: Some("key".into()), ..Show::default() };
        state.run(&request).unwrap();
        assert_eq!(&*state.last_audit().info, "realm: lab, filter: key");
        assert!(state.last_audit().success);
    }
}
