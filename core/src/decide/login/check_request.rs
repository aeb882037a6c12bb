//! Login request parameters.

use crate::algo::chap::{ChapResponse, MsChapSession};
use crate::decide::auth_context::LoginSource;
use crate::decide::directory::user::{UserParams, non_empty};
use crate::decide::prelude::*;
use crate::decision::upstream_request::PluginRequest;
use crate::secret::constant_time_eq;

/// Keywords that a user can enter to request a challenge from a specific token type.
pub(super) const METHODS: [(&str, TokenType); 4] = [
    ("push", TokenType::Push),
    ("sms", TokenType::Sms),
    ("email", TokenType::Email),
    ("phone", TokenType::Voice),
];

/// `validate/check` and related endpoints: authenticates a user.
#[derive(Clone, Debug, Default)]
pub struct Check {
    /// The user. If absent, `serial` must identify the token.
    pub user: UserParams,
    /// The submitted credential. If absent, it is treated as incorrect.
    pub pass: Option<SecretText>,
    pub form: CredentialForm,
    /// Restricts the check to this token, which must belong to the user. Without a user, `*` is a wildcard, but all
    /// matches must have the same owner.
    pub serial: Option<String>,
    /// The client's restriction to a token type (case-insensitive).
    pub token_type: Option<String>,
    /// The token type that the user's input asks for. It is never forwarded, because an upstream server may treat a user
    /// without such a token as having none.
    pub chosen_type: Option<TokenType>,
    /// The challenge being answered (`state`, or else `transactionid`).
    pub transaction_id: Option<String>,
    /// Whether to report the PIN and OTP lengths (`auth_info=true`, case-insensitive).
    pub auth_info: bool,
    /// All remaining parameters, which are passed to the token type.
    pub options: BTreeMap<String, String>,
    /// `Idempotency-Key`: a retry with the same key gets the same reply.
    pub idempotency_key: Option<String>,
    /// Whether the node has waited for the phone, so that an unanswered push is a rejection.
    pub follows_wait: bool,
    pub source: LoginSource,
    /// Read only if the login is forwarded.
    pub plugin: Option<Box<PluginRequest>>,
}

impl Check {
    pub(super) fn cancels_enrollment(&self) -> bool {
        self.plugin.as_ref().is_some_and(|plugin| plugin.cancels_enrollment)
    }

    pub(super) fn relies_on_transaction(&self) -> bool {
        self.plugin.as_ref().is_some_and(|plugin| plugin.relies_on_transaction())
    }

    /// Returns the type of the local tokens to check. The user's choice does not override the client's restriction.
    pub(super) fn local_token_type(&self) -> Option<&str> {
        non_empty(self.token_type.as_deref()).or(self.chosen_type.map(TokenType::name))
    }
}

/// How the client sent the credential.
#[derive(Clone, Debug, Default)]
pub enum CredentialForm {
    /// `pass` is the user's input.
    #[default]
    Plain,
    /// The PIN or password arrived separately from the OTP and the two were joined to form `pass`, so there is no need
    /// to guess where to split it.
    Separate { password: SecretText },
    /// The client cannot ask the user for anything, and `pass` is empty.
    PushOnly,
    /// A CHAP response: the client sends only a hash of the credential instead of `pass`.
    Chap(Box<ChapResponse>),
    /// `pass` was recovered from a CHAP or MS-CHAP response by trying the credentials of `tokens`.
    RecoveredFromHash { tokens: Vec<Serial>, session: Option<Box<MsChapSession>> },
}

impl CredentialForm {
    /// Returns the password if the user entered it separately.
    pub(crate) const fn password(&self) -> Option<&SecretText> {
        if let Self::Separate { password } = self { Some(password) } else { None }
    }

    /// Returns false if `candidate` is known not to be what the user entered as the password.
    pub(crate) fn allows_password(&self, candidate: &str) -> bool {
        self.password()
            .is_none_or(|entered| constant_time_eq(entered.expose().as_bytes(), candidate.as_bytes()))
    }

    /// Returns whether challenges can be issued. CHAP has no second round trip in which the user could answer a
    /// challenge.
    pub(crate) const fn allows_challenges(&self) -> bool {
        matches!(self, Self::Plain | Self::Separate { .. } | Self::PushOnly)
    }

    pub(super) fn session(&self) -> Option<Box<MsChapSession>> {
        if let Self::RecoveredFromHash { session, .. } = self { session.clone() } else { None }
    }
}
