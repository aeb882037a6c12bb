//! What the `action_detail` of a login says. It is text, which is written and read with the constants
//! here and in [`super::reason`].
//!
//! The text consists of an optional [`Step`], notes about resolvers, and messages. Text from a client or a directory
//! never comes first, and comes last only in the placeholder of a reason, so it cannot pose as either.

use std::sync::LazyLock;

use super::reason::{FailureReason, PLACEHOLDER};
use crate::named_enum;

/// The message of a login that was answered with a challenge.
pub const CHALLENGE_CREATED: &str = "challenge created";
/// The message of a sign-in that passed the password check and needs a second factor.
pub const SECOND_FACTOR_NEEDED: &str = "second factor needed";
pub(crate) const PUSH_CONFIRMED: &str = "confirmed on the phone";

const RESOLVER_NOTE: &str = "Failed to connect to:";
const TOKEN_COUNT: &str = "tokennum = ";
const SEPARATOR: &str = ", ";

/// The reasons that have a placeholder, each with the text before it.
static TEMPLATES: LazyLock<Vec<(&str, FailureReason)>> = LazyLock::new(|| {
    let start = |reason: &FailureReason| Some((reason.sentence().split_once(PLACEHOLDER)?.0, *reason));
    FailureReason::ALL.iter().filter_map(start).collect()
});

pub(crate) fn resolver_note(resolver: &str) -> String {
    [RESOLVER_NOTE, resolver, SEPARATOR].concat()
}

pub(crate) fn format_token_count(tokens: usize) -> String {
    format!("{TOKEN_COUNT}{tokens}")
}

named_enum! {
    /// Marks a row that does not decide its login, whatever its `success` and its message say.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub(crate) enum Step {
        /// The client has had this result before.
        Retry = "repeated request",
        /// The phone has not answered yet.
        Waiting = "still waiting",
        /// Another request decides the login.
        Intermediate = "another step follows",
    }
}

impl Step {
    pub(crate) fn mark(self, detail: &str) -> String {
        if detail.is_empty() { self.name().to_owned() } else { [self.name(), SEPARATOR, detail].concat() }
    }
}

/// The meaning of an `action_detail`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Detail {
    Repeat,
    Challenge,
    PushConfirmed,
    Failure(FailureReason),
    Other,
}

impl Detail {
    pub fn all() -> impl Iterator<Item = Self> {
        let failures = FailureReason::ALL.iter().copied().map(Self::Failure);
        [Self::Repeat, Self::Challenge, Self::PushConfirmed, Self::Other].into_iter().chain(failures)
    }

    #[must_use]
    pub fn parse(text: &str) -> Self {
        match Step::ALL.into_iter().find(|step| text.starts_with(step.name())) {
            Some(Step::Retry | Step::Waiting) => Self::Repeat,
            Some(Step::Intermediate) => Self::Challenge,
            None => Self::from_messages(text),
        }
    }

    fn from_messages(mut text: &str) -> Self {
        while let Some((_, rest)) =
            text.strip_prefix(RESOLVER_NOTE).and_then(|note| note.split_once(SEPARATOR))
        {
            text = rest;
        }
        // These go by their beginning, because the client or the directory controls the rest.
        if let Some((_, reason)) = TEMPLATES.iter().find(|(start, _)| text.starts_with(start)) {
            return Self::Failure(*reason);
        }
        // A shortcut for accepted logins. None of the messages below ends with a full stop.
        if text.ends_with('.') {
            return Self::Other;
        }
        let before_count =
            text.trim_end_matches(|letter: char| letter.is_ascii_digit()).strip_suffix(TOKEN_COUNT);
        text = before_count.and_then(|before| before.strip_suffix(SEPARATOR)).unwrap_or(text);
        while let Some((before, _)) =
            text.strip_suffix(SEPARATOR).and_then(|note| note.rsplit_once(RESOLVER_NOTE))
        {
            text = before;
        }
        let reasons = FailureReason::ALL.iter().map(|reason| (reason.sentence(), Self::Failure(*reason)));
        let mut messages = reasons.chain([
            (CHALLENGE_CREATED, Self::Challenge),
            (SECOND_FACTOR_NEEDED, Self::Challenge),
            (PUSH_CONFIRMED, Self::PushConfirmed),
        ]);
        messages.find(|(message, _)| text.ends_with(message)).map_or(Self::Other, |(_, detail)| detail)
    }

    pub(super) const fn reason(self) -> Option<FailureReason> {
        if let Self::Failure(reason) = self { Some(reason) } else { None }
    }
}

impl FailureReason {
    /// Decodes the `action_detail` of a failed login.
    #[must_use]
    pub fn from_detail(detail: &str) -> Option<Self> {
        Detail::from_messages(detail).reason()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn foreign_text_cannot_pose_as_a_reason_or_a_step() {
        let reasons = FailureReason::ALL.iter().map(|reason| reason.message_with_value("1"));
        let others = Step::NAMES.into_iter().chain([CHALLENGE_CREATED, PUSH_CONFIRMED]);
        for foreign in reasons.chain(others.map(str::to_owned)) {
            for &reason in FailureReason::ALL {
                let (note, message) = (resolver_note("ldap"), reason.message_with_value(&foreign));
                for text in [format!("{note}{message}"), format!("{message}{note}"), message] {
                    assert_eq!(Detail::parse(&text), Detail::Failure(reason), "{text}");
                }
            }
            for end in ["'@'corp' successfully authenticated.", "\u{2026}"] {
                assert_eq!(Detail::parse(&format!("user '{foreign}{end}")), Detail::Other);
            }
        }
    }
}
