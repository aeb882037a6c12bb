//! Selects tokens by serial, wildcard or owner.

use crate::audit::account::account_of;
use crate::text::wildcard::matches_pattern;
use std::ops::ControlFlow;

use super::{GrantedRealms, granted_realms};
use crate::audit::AuditRowV1;
use crate::decide::directory::user::{
    UserLookup, UserParams, UserResolution, identify_user, tokens_of, user_by_id,
};
use crate::decide::prelude::*;
use crate::policy::catalogue::{Action, admin};
use crate::record::TokenHead;

/// Tokens changed per transaction, chosen so that their records, notices and preconditions fit in one log entry.
const BATCH_SIZE: usize = 2500;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Selection {
    /// The `serial` parameter, which may contain `*` wildcards. An empty string is treated as absent.
    pub serial: Option<String>,
    pub user: UserParams,
    /// Restricts wildcard matches to this range.
    pub range: Option<SerialRange>,
}

/// A range of tokens by serial: those after `after`, up to and including `last`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SerialRange {
    /// `None` to start at the beginning.
    pub after: Option<Serial>,
    /// The last serial of the range, or `None` if the range has no upper bound.
    pub last: Option<Serial>,
}

pub trait ChangesTokens: Request {
    /// Returns the permissions required for each token.
    fn actions(&self) -> Vec<&'static Action<bool>>;
}

/// Splits a selection into batches that each fit in a transaction, since a wildcard may match every token.
#[derive(Clone, Debug)]
pub struct SplitSelection {
    pub selection: Selection,
    /// The required permissions; see [`ChangesTokens`]. If the caller lacks any of these permissions for a selected
    /// token, the result is a single batch with just that token, so that the request fails before anything is changed.
    pub actions: Vec<&'static Action<bool>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SelectedTokens {
    /// Serials of existing tokens; a token selected by serial and by user occurs twice.
    pub serials: Vec<Serial>,
    pub user: UserResolution,
}

/// The number of tokens that an operation changed, with an explanation if it is 0.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ChangeCount {
    pub tokens: u32,
    /// Set if a serial or user was given but no token was changed.
    pub missing: Option<UnmatchedSelector>,
    pub user_change: Option<UserChange>,
}

/// What an operation has changed for the selected user, apart from their tokens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UserChange {
    Blocked,
    Unblocked,
    RequirementLifted,
}

/// The selector that matched no tokens, reported in `detail.message`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UnmatchedSelector {
    Serial(String),
    User(String),
}

impl ChangeCount {
    /// Adds up the results of several batches.
    #[must_use]
    pub fn sum(parts: Vec<Self>) -> Self {
        let tokens = parts.iter().fold(0, |sum: u32, part| sum.saturating_add(part.tokens));
        let user_change = parts.iter().find_map(|part| part.user_change);
        Self {
            tokens,
            user_change,
            missing: parts.into_iter().find_map(|part| part.missing).filter(|_| tokens == 0),
        }
    }
}

impl Request for SplitSelection {
    /// Batches that together cover the selection.
    type Reply = Vec<Selection>;
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<Selection>, Stop> {
        let full_selection = &self.selection;
        let pattern = full_selection.serial_pattern().filter(|_| full_selection.has_wildcard());
        let Some(pattern) = pattern else { return Ok(vec![full_selection.clone()]) };
        let mut rights = Vec::new();
        for action in &self.actions {
            rights.push((action.name, granted_realms(cx, &[action.name])?));
        }
        let (mut parts, mut part) = (Vec::new(), SerialRange::default());
        let mut forbidden = None;
        let mut count = 0;
        scan(cx, pattern, None, &mut |serial, token| {
            if forbidden.is_none()
                && !rights.iter().all(|(action, granted)| may_change(action, granted, token))
            {
                forbidden = Some(SerialRange { after: part.last.clone(), last: Some(serial.into()) });
            }
            if count == BATCH_SIZE {
                count = 0;
                parts.push(part.clone());
                part.after = part.last.take();
            }
            count += 1;
            part.last = Some(serial.into());
        });
        if parts.is_empty() {
            return Ok(vec![full_selection.clone()]);
        }
        parts.push(part);
        let parts = forbidden.map_or(parts, |forbidden| vec![forbidden]);
        let selection = |(index, part)| Selection {
            range: Some(part),
            // Only the first batch includes the user's tokens.
            user: if index == 0 { full_selection.user.clone() } else { UserParams::default() },
            ..full_selection.clone()
        };
        Ok(parts.into_iter().enumerate().map(selection).collect())
    }
}

/// Returns false if the request is certain to be denied for this token.
fn may_change(action: &str, granted: &GrantedRealms, token: &TokenHead<'_>) -> bool {
    let needs_every_realm =
        action == admin::SET_OTP_PIN.name || (action == admin::ENABLE.name && !token.active);
    granted.covers_token_head(token)
        && (!needs_every_realm || token.realms.iter().all(|realm| granted.has_realm(&realm.as_str().into())))
}

impl Selection {
    /// Selects by serial or wildcard pattern.
    #[must_use]
    pub fn serial(serial: &str) -> Self {
        Self { serial: Some(serial.to_owned()), ..Self::default() }
    }

    /// Returns the serial parameter, unless it is missing or empty.
    #[must_use]
    pub fn serial_pattern(&self) -> Option<&str> {
        self.serial.as_deref().filter(|serial| !serial.is_empty())
    }

    /// Returns the serial if it contains no wildcard.
    #[must_use]
    pub fn exact_serial(&self) -> Option<&str> {
        self.serial_pattern().filter(|serial| !serial.contains('*'))
    }

    /// Returns a shared queue key for wildcard changes, which would conflict if they ran concurrently.
    #[must_use]
    pub fn queue_key(&self) -> Option<String> {
        self.has_wildcard().then(|| "many tokens".to_owned())
    }

    #[must_use]
    pub fn has_wildcard(&self) -> bool {
        self.serial_pattern().is_some_and(|serial| serial.contains('*'))
    }

    /// Resolves the selection, records the tokens as read and adds them to the audit row.
    ///
    /// If both parameters are given, the result is the tokens that match the serial, followed by the user's tokens that
    /// match the serial. Fails if the login is ambiguous.
    pub fn resolve(&self, cx: &mut Context<'_>) -> Result<SelectedTokens, Stop> {
        let user = identify_user(cx, &self.user)?;
        // An outage is reported after the permission check.
        let known = if user.is_unmatched() { None } else { user.clone().into_known_user()? };
        let requested = self.serial_pattern();
        let mut serials =
            requested.map_or_else(Vec::new, |serial| select_by_serial(cx, serial, self.range.as_ref()));
        if let Some(known) = known {
            let owned = tokens_of(cx, &known);
            serials.extend(
                owned.into_iter().filter(|serial| {
                    requested.is_none_or(|pattern| matches_pattern(pattern, serial.as_str()))
                }),
            );
        }
        audit_tokens(cx, &serials)?;
        if let Some(requested) = requested.filter(|_| serials.is_empty()) {
            cx.audit.serial = requested.into();
        }
        Ok(SelectedTokens { serials, user })
    }

    /// Builds the reply for an operation that changed `tokens` tokens.
    #[must_use]
    pub fn count(&self, tokens: usize) -> ChangeCount {
        let missing = match (tokens, self.serial_pattern(), self.user.user.as_str()) {
            (0, Some(serial), _) => Some(UnmatchedSelector::Serial(serial.to_owned())),
            (0, None, user) if !user.is_empty() => Some(UnmatchedSelector::User(user.to_owned())),
            _ => None,
        };
        ChangeCount { tokens: u32::try_from(tokens).unwrap_or(u32::MAX), missing, user_change: None }
    }
}

/// Returns the existing tokens that match a serial, in which `*` is a wildcard.
fn select_by_serial(cx: &mut Context<'_>, requested: &str, range: Option<&SerialRange>) -> Vec<Serial> {
    let mut candidates = Vec::new();
    if requested.contains('*') {
        scan(cx, requested, range, &mut |serial, _| candidates.push(serial.into()));
    } else {
        candidates.push(Serial::from(requested));
    }
    candidates.into_iter().filter(|serial| cx.view.token(serial).is_some()).collect()
}

/// Visits the tokens that match a pattern, in order. The reads are not recorded, so the caller must reread each token
/// through the view.
fn scan(
    cx: &Context<'_>,
    pattern: &str,
    part: Option<&SerialRange>,
    visit: &mut dyn FnMut(&str, &TokenHead<'_>),
) {
    let prefix = pattern.split('*').next().unwrap_or_default();
    let after = part.and_then(|part| part.after.as_ref()).map(Serial::as_str);
    let last = part.and_then(|part| part.last.as_ref()).map(Serial::as_str);
    cx.view.untracked_state().tokens(after.unwrap_or(prefix), &mut |serial, _, token, _| {
        if !serial.starts_with(prefix) || last.is_some_and(|last| serial > last) {
            return ControlFlow::Break(());
        }
        if matches_pattern(pattern, serial) && after != Some(serial) {
            visit(serial, &token);
        }
        ControlFlow::Continue(())
    });
}

/// Adds the affected tokens to the audit row.
///
/// Unless the request names a user, the owner and realms are added too, so that searching the audit log by owner finds
/// the row. They are omitted if they differ between tokens. The owner is also omitted if the resolver is unavailable.
pub(crate) fn audit_tokens(cx: &mut Context<'_>, serials: &[Serial]) -> Result<(), Stop> {
    audit_serials(cx, serials);
    if !cx.audit.user.is_empty() {
        return Ok(());
    }
    let Some(first) = serials.first().and_then(|serial| cx.view.token(serial)) else { return Ok(()) };
    let matches_first = |token: Arc<TokenV1>| token.owner == first.owner && token.realms == first.realms;
    if !serials.iter().all(|serial| cx.view.token(serial).is_none_or(matches_first)) {
        return Ok(());
    }
    audit_realms(&mut cx.audit, &first);
    if let Some(owner) = &first.owner
        && let UserLookup::Entry(entry) = user_by_id(cx, owner)?
    {
        cx.audit.user = entry.login.as_str().into();
        cx.audit.account = account_of(owner);
    }
    Ok(())
}

/// Adds the realms of a token to an audit row, unless the request specifies a realm.
pub(crate) fn audit_realms(row: &mut AuditRowV1, token: &TokenV1) {
    if row.realm.is_empty() {
        let realms: Vec<&str> = token.realms.iter().map(RealmName::as_str).collect();
        row.realm = realms.join(" ").into();
    }
}

/// Adds the serials and token types to the audit row, space-separated and deduplicated.
pub(crate) fn audit_serials(cx: &mut Context<'_>, serials: &[Serial]) {
    let mut names: Vec<&str> = Vec::new();
    let mut types: Vec<&str> = Vec::new();
    for serial in serials {
        if names.contains(&serial.as_str()) {
            continue;
        }
        names.push(serial.as_str());
        let name = cx.view.token(serial).map(|token| token.token_type.stored_name());
        types.extend(name.filter(|name| !types.contains(name)));
        // The audit column has a length limit, so further serials would be truncated anyway.
        if names.len() == AUDITED_TOKENS_MAX {
            break;
        }
    }
    cx.audit.serial = names.join(" ").into();
    cx.audit.token_type = types.join(" ").into();
}

const AUDITED_TOKENS_MAX: usize = 32;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::{add_token, selection, state_with_four_tokens};
    use crate::decision::Refusal;
    use crate::policy::catalogue::admin;
    use crate::text::wildcard::matches_ignore_case;
    use proptest::prelude::*;

    struct Probe(Selection);

    impl Request for Probe {
        type Reply = SelectedTokens;

        fn decide(&self, cx: &mut Context<'_>) -> Result<SelectedTokens, Stop> {
            self.0.resolve(cx)
        }
    }

    #[test]
    fn tokens_are_selected_by_serial_and_by_user() {
        let table: [(&str, &str, &[&str]); 16] = [
            ("", "", &[]),
            ("H1", "", &["H1"]),
            ("h1", "", &[]),
            ("H9", "", &[]),
            ("H*", "", &["H1", "H2", "H3"]),
            ("*1", "", &["H1", "X1"]),
            ("*", "", &["H1", "H2", "H3", "X1"]),
            ("H1*", "", &["H1"]),
            ("", "alice", &["H1", "H2"]),
            ("", "nobody", &[]),
            ("H1", "alice", &["H1", "H1"]),
            ("H3", "alice", &["H3"]),
            ("X1", "alice", &["X1"]),
            ("H*", "alice", &["H1", "H2", "H3", "H1", "H2"]),
            ("H9", "alice", &[]),
            ("H1", "nobody", &["H1"]),
        ];
        for (serial, user, expected) in table {
            let selected = state_with_four_tokens().run(&Probe(selection(serial, user))).unwrap();
            let serials: Vec<&str> = selected.serials.iter().map(Serial::as_str).collect();
            assert_eq!(serials, expected, "serial '{serial}' user '{user}'");
        }
    }

    #[test]
    fn batches_cover_each_token_exactly_once() {
        let mut state = state_with_four_tokens();
        for number in 0..2 * BATCH_SIZE {
            add_token(&mut state, &format!("M{number:05}"), None, &["corp"]);
        }
        let split = |serial, user| SplitSelection {
            selection: selection(serial, user),
            actions: vec![&admin::RESET],
        };
        let parts = state.run(&split("M*", "")).unwrap();
        let mut serials = Vec::new();
        for part in &parts {
            let selected = state.run(&Probe(part.clone())).unwrap();
            assert_eq!(selected.serials.len(), BATCH_SIZE);
            serials.extend(selected.serials);
        }
        serials.dedup();
        assert_eq!((parts.len(), serials.len()), (2, 2 * BATCH_SIZE));
        for (serial, user) in [("H1", ""), ("H*", "alice"), ("", "alice"), ("H*", ""), ("N*", "")] {
            assert_eq!(state.run(&split(serial, user)), Ok(vec![selection(serial, user)]));
        }
        let parts = state.run(&split("*", "alice")).unwrap();
        let users: Vec<&str> = parts.iter().map(|part| part.user.user.as_str()).collect();
        assert_eq!(users, ["alice", "", ""]);
    }

    #[test]
    fn ambiguous_login_is_rejected() {
        let mut state = state_with_four_tokens();
        state.add_realm("corp", &["staff", "guests"]);
        state.add_user("guests", "alice", "u9");
        assert_eq!(state.run(&Probe(selection("", "alice"))), Err(Refusal::AmbiguousUser("alice".into())));
        assert!(!state.last_audit().success);
    }

    #[test]
    fn the_audit_row_names_each_token_once() {
        let mut state = state_with_four_tokens();
        state.run(&Probe(selection("H*", "alice"))).unwrap();
        assert_eq!(&*state.last_audit().serial, "H1 H2 H3");
        assert_eq!(&*state.last_audit().token_type, "HMAC");
        assert_eq!(&*state.last_audit().user, "alice");
    }

    #[test]
    fn zero_count_reports_the_unmatched_selector() {
        let missing = |serial, user, tokens| selection(serial, user).count(tokens).missing;
        assert_eq!(missing("S", "u", 0), Some(UnmatchedSelector::Serial("S".into())));
        assert_eq!(missing("", "u", 0), Some(UnmatchedSelector::User("u".into())));
        assert_eq!(missing("", "", 0), None);
        assert_eq!(missing("S", "u", 1), None);
    }

    #[test]
    fn asterisk_is_the_only_wildcard() {
        let table = [
            ("a*c", "abbc", true),
            ("a*c", "ac", true),
            ("a*c", "a", false),
            ("*", "", true),
            ("a*a", "a", false),
            ("*a*", "bab", true),
            ("a*b*c", "a-c-b", false),
            ("a.c", "abc", false),
            ("", "", true),
            ("", "a", false),
            ("ä*", "äö", true),
        ];
        for (pattern, text, matches) in table {
            assert_eq!(matches_pattern(pattern, text), matches, "{pattern} {text}");
        }
        assert!(matches_ignore_case("AL*", "alice"));
    }

    proptest! {
        /// By definition, a string matches if it contains the pattern's literal parts in order.
        #[test]
        fn pattern_matches_string_built_from_its_parts(pieces in prop::collection::vec("[ab]{0,3}", 1..5), gap in "[abc]{0,4}") {
            let text = pieces.join(&gap);
            let pattern = pieces.join("*");
            prop_assert!(matches_pattern(&pattern, &text));
            prop_assert!(matches_pattern("*", &text));
            let longer = format!("{text}d");
            prop_assert!(!matches_pattern(&pattern, &longer) || pattern.ends_with('*'));
        }
    }
}
