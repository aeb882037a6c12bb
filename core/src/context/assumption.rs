//! What a [dry run](crate::decide::login::dry_run) assumes in place of a credential, and what the login then asks for.

use std::collections::BTreeMap;

use crate::message::RecipientProblem;
use crate::named_enum;
use crate::record::{FirstFactor, TokenType};
use crate::user::Serial;

#[derive(Debug, Default)]
pub(crate) struct Assumption {
    /// The token in the user's hand.
    pub(crate) token: Option<Serial>,
    /// The secret that the login has checked besides the token.
    pub(crate) first_factor: Option<FirstFactor>,
    pub(crate) is_forwarded: bool,
    pub(crate) recipient_problem: Option<RecipientProblem>,
    /// In the order in which the login has tried them.
    pub(crate) rules: Vec<TokenlessRule>,
    /// One token of each type that the login could have assigned to the user.
    pub(crate) assignable: BTreeMap<TokenType, Serial>,
}

impl Assumption {
    /// Records a token that the login could assign, and returns true if the user is holding it.
    pub(crate) fn offer(&mut self, serial: &Serial, token_type: TokenType) -> bool {
        self.assignable.entry(token_type).or_insert_with(|| serial.clone());
        self.token.as_ref() == Some(serial)
    }
}

named_enum! {
    /// A rule that lets in someone who has no token.
    /// Each is named like its setting, policy action or application field.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum TokenlessRule {
        AssignmentByCode = "autoassignment_without_password",
        Assignment = "autoassignment",
        Enrollment = "autoenrollment",
        NoTokenSetting = "PassOnUserNoToken",
        Passthru = "passthru",
        NoTokenPolicy = "passOnNoToken",
        Forwarding = "forward_server",
        UnknownUser = "PassOnUserNotFound",
        GracePeriod = "grace_until",
    }
}
